//! Catalogue, and the rules that are data: number plans and policies.

use mpss_domain::accounts::policy::Policy;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::bills::{BillLimits, BillPolicy};
use mpss_domain::number_plan::NumberRange;
use mpss_domain::products::{Application, ProductStatus, Terms};
use mpss_domain::{AccountKind, Command, Money, NumberPlan, Operator, Outcome, ProductId, Scope, SpId, command};

use super::draw::Draw;
use super::payments::{msisdn, province_of, verifier};
use super::walk::{CODES, Walk};

const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;

impl Walk {
    /// Creates SPs, published products and funded accounts.
    pub(crate) fn set_up(&mut self, at: usize, draw: &mut Draw) {
        let code = CODES[at];
        let province = &mut self.provinces[at];
        let Outcome::Sp(sp) = province.propose_internal(Command::AdmitSp(command::AdmitSp {
            name: "SP".into(),
            webhook_url: "http://sp.example".into(),
        })) else {
            unreachable!("anybody is admitted")
        };
        let scopes: &[Scope] = if code == 0 { &[Scope::National] } else { &[Scope::Local, Scope::Roaming] };
        for scope in scopes {
            for application in [
                draw.of(&Application::ALL),
                Application::CardSale,
                Application::Ticketing,
                Application::BillPayment,
                Application::Shopping,
                Application::Lottery,
            ] {
                let has_open_amount = application == Application::PayPerUse;
                let terms = Terms { application, has_open_amount, ..terms(draw, sp, *scope, Money::yuan(10)) };
                let Outcome::Product(product) =
                    province.propose_internal(Command::UploadProduct(command::UploadProduct {
                        target: command::UploadTarget::New,
                        terms,
                    }))
                else {
                    unreachable!("the terms are right")
                };
                province.propose_internal(Command::ReviewProduct(command::ReviewProduct {
                    product,
                    rejected: None,
                    version: None,
                }));
                province.propose_internal(Command::PublishProduct(command::PublishProduct { product }));
            }
        }
        if code == 0 {
            return;
        }
        for n in 0..3 {
            let opening = Command::OpenAccount(command::OpenAccount {
                msisdn: msisdn(code, n),
                kind: AccountKind::StoredValue,
                tier: Default::default(),
                language: Default::default(),
                verifier: verifier(draw),
                password_check: mpss_domain::PasswordCheck { verifier_version: 0, matches: true, by_owner: false },
                per_payment_limit: None,
                daily_limit: (n == 0).then_some(Money::yuan(90)),
                funding: None,
            });
            if let Outcome::Account(view) = province.propose_internal(opening) {
                let (account, amount) = (view.account.id, Money::yuan(400));
                province.propose_internal(Command::TopUpCash(command::TopUpCash { account, amount }));
            }
        }
    }

    pub(crate) fn change_products(&mut self, at: usize, draw: &mut Draw) {
        let code = CODES[at];
        let province = &mut self.provinces[at];
        let unknown_number = SpId::issue(province.at, province.id, 9_999);
        let sp = if draw.one_in(10) { unknown_number } else { draw.recent(&province.sps).unwrap_or(unknown_number) };
        let unknown = ProductId::issue(province.at, province.id, 9_999);
        let product = if draw.one_in(12) { unknown } else { draw.recent(&province.products).unwrap_or(unknown) };
        let by = draw.of(&["u", "r"]).parse().expect("a name");
        // Usually the next step of the workflow, so that some products stay on sale.
        let status = province.state.product(product).map(|product| product.status.clone());
        let suspended = province.state.sp(sp).is_some_and(|sp| sp.suspended);
        let command = match draw.below(12) {
            0 => Command::AdmitSp(command::AdmitSp {
                name: "another SP".into(),
                webhook_url: "http://sp.example".into(),
            }),
            1..=2 => Command::SetSpSuspended(command::SetSpSuspended {
                sp,
                suspended: if draw.one_in(4) { suspended } else { !suspended },
            }),
            3 => {
                let scope = draw.of(&[Scope::Local, Scope::Roaming, Scope::National]);
                let changed = draw.one_in(2).then_some(product);
                let price = Money::fen(i64::try_from(draw.below(3_000)).expect("small"));
                Command::UploadProduct(command::UploadProduct {
                    target: changed.into(),
                    terms: terms(draw, sp, scope, price),
                })
            }
            4 => {
                let scope = if code == 0 { Scope::National } else { draw.of(&[Scope::Local, Scope::Roaming]) };
                let price = Money::fen(i64::try_from(draw.below(3_000)).expect("small") + 1);
                Command::UploadProduct(command::UploadProduct {
                    target: command::UploadTarget::Existing(product),
                    terms: terms(draw, sp, scope, price),
                })
            }
            5 => Command::WithdrawProduct(command::WithdrawProduct { product }),
            6 => Command::PublishProduct(command::PublishProduct { product }),
            7 => Command::ReviewProduct(command::ReviewProduct { product, rejected: Some("no".into()), version: None }),
            _ => match status {
                Some(ProductStatus::Approved) => Command::PublishProduct(command::PublishProduct { product }),
                Some(ProductStatus::InReview) | None => {
                    Command::ReviewProduct(command::ReviewProduct { product, rejected: None, version: None })
                }
                Some(ProductStatus::Published) if !suspended => return,
                Some(ProductStatus::Published) => {
                    Command::SetSpSuspended(command::SetSpSuspended { sp, suspended: false })
                }
                Some(ProductStatus::Deleted) => return,
                Some(ProductStatus::Withdrawn | ProductStatus::Rejected { .. }) if draw.one_in(6) => {
                    Command::DeleteProduct(command::DeleteProduct { product })
                }
                Some(ProductStatus::Withdrawn | ProductStatus::Rejected { .. }) => {
                    let scope = if code == 0 { Scope::National } else { draw.of(&[Scope::Local, Scope::Roaming]) };
                    let sp = province.state.product(product).map_or(sp, |product| product.terms().sp);
                    Command::UploadProduct(command::UploadProduct {
                        target: command::UploadTarget::Existing(product),
                        terms: terms(draw, sp, scope, Money::yuan(7)),
                    })
                }
            },
        };
        province.propose(draw, mpss_domain::CommandEnvelope::named(by, command));
    }

    /// Changes the number plan or a policy.
    pub(crate) fn change_rules(&mut self, at: usize, draw: &mut Draw) {
        let command = match draw.below(9) {
            0..=4 => Command::InstallNumberPlan(Box::new(self.plan(at, draw).into())),
            _ if draw.one_in(3) => Command::SetBillPolicy(Box::new(self.bill_policy(at, draw))),
            _ => Command::SetPolicy(Box::new(self.policy(at, draw))),
        };
        self.provinces[at].propose(draw, command);
    }

    /// Returns a policy with limits low enough to be reached; occasionally invalid or outdated.
    fn bill_policy(&self, at: usize, draw: &mut Draw) -> BillPolicy {
        let mut policy = self.provinces[at].state.bill_policy().clone();
        policy.version += draw.below(3);
        let limits = |per_payment: u64, times: u64| {
            let yuan = |amount: u64| Money::yuan(i64::try_from(amount).expect("small"));
            BillLimits { per_payment: yuan(per_payment), daily: yuan(per_payment * times) }
        };
        for of in policy.limits.iter_mut().flatten() {
            *of = limits(draw.below(60), draw.below(4));
        }
        policy.without_password = limits(draw.below(30), 1 + draw.below(3));
        policy.known_for_ms = 1 + draw.below(48 * HOUR_MS);
        policy
    }

    /// Returns a plan: usually correct, sometimes with moved, missing or unordered ranges.
    fn plan(&self, at: usize, draw: &mut Draw) -> NumberPlan {
        let range = |code: u8, province: u8, operator| {
            let first = 1_890_000 + u32::from(code);
            NumberRange { first, last: first, province: province_of(province), operator }
        };
        let telecom = Operator::ChinaTelecom;
        let mut ranges = vec![range(0, 44, telecom), range(44, 44, telecom), range(51, 51, telecom)];
        match draw.below(24) {
            0 => ranges[1] = range(44, 51, telecom),
            1 => ranges[2] = range(51, 51, Operator::ChinaMobile),
            2 => drop(ranges.remove(1)),
            3 => ranges.reverse(),
            _ => {}
        }
        let old = self.provinces[at].state.plan();
        NumberPlan { epoch: old.epoch + u64::from(!draw.one_in(5)), ranges }
    }

    fn policy(&self, at: usize, draw: &mut Draw) -> Policy {
        let mut policy = Policy { version: self.provinces[at].state.policy().version, ..Policy::default() };
        policy.version += u32::from(!draw.one_in(6));
        policy.retention_ms = draw.of(&[2, 4, 10, 90]) * DAY_MS;
        policy.duplicate_window_ms = draw.of(&[HOUR_MS, 30 * HOUR_MS, 2 * DAY_MS, 4 * DAY_MS, 11 * DAY_MS]);
        policy.reversal_window_ms = draw.of(&[HOUR_MS, DAY_MS, 2 * DAY_MS]);
        policy.payment_takeover_ms = draw.of(&[0, 5_000]);
        policy.payment_timeout_ms = draw.of(&[4_000, 30_000, 30_000, HOUR_MS]);
        policy.password_failures_max = u8::try_from(draw.of(&[0, 2, 3, 5, 5])).expect("small");
        let basic = &mut policy.limits[1][1];
        match draw.below(6) {
            0 => basic.per_payment = Money::yuan(30),
            1 => basic.daily = Money::yuan(1_000),
            2 => basic.balance = Money::yuan(500),
            3 => basic.per_payment = Money::yuan(50_000_000),
            _ => {}
        }
        policy
    }
}

fn terms(draw: &mut Draw, sp: SpId, scope: Scope, price: Money) -> Terms {
    let application = draw.of(&Application::ALL);
    Terms {
        sp,
        title: draw.of(&["goods", "双色球"]).to_owned(),
        application,
        scope,
        price,
        has_open_amount: draw.one_in(if application == Application::PayPerUse { 2 } else { 20 }),
        delivery_deadline_ms: draw.of(&[0, 20_000, 90_000]),
    }
}
