//! External accounts, providers that respond in every possible way, confirmations, payment codes, the UPP and awards.

use mpss_domain::base::encrypted::EncryptedCode;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::lottery::awards::AwardPolicy;
use mpss_domain::fulfilment::payment_codes::PaymentCode;
use mpss_domain::orders::confirmation::ConfirmationRequest;
use mpss_domain::policy::ApplyPolicy;
use mpss_domain::products::Application;
use mpss_domain::rails::call::{Call, CallReport, CallResult, CallStep};
use mpss_domain::rails::funding::{Billing, Card, FundingSource};
use mpss_domain::{
    AccountKind, AccountSelector, Channel, Command, CommandEnvelope, Money, Order, OrderStatus, Outcome, PasswordCheck,
    PaymentId, Purchase, PurchaseKind, RailName, Refusal, Scope, UppNumber, command,
};

use super::draw::Draw;
use super::payments::{KINDS, amount, msisdn, province_of, verifier};
use super::walk::{CODES, Walk};

impl Walk {
    /// Creates a walk whose subscribers have accounts on every rail. The OCS charges the phone bills of one province.
    pub(crate) fn on_rails() -> Self {
        let mut walk = Self::new();
        let mut draw = Draw::new(11);
        walk.provinces[2].propose_internal(Command::ApplyPolicy(Box::new(ApplyPolicy::of("rails.phone_bill=ocs"))));
        for province in &mut walk.provinces {
            let policy = AwardPolicy { version: 1, tax_free_up_to: Money::yuan(40), ..AwardPolicy::default() };
            province.propose_internal(Command::SetAwardPolicy(Box::new(policy)));
            let sp = province.sps[0];
            province.propose_internal(Command::FundPool(command::FundPool {
                sp,
                amount: Money::yuan(900),
                out: false,
            }));
        }
        for province in &mut walk.provinces[1..] {
            let mut open = |n: u64, funding: FundingSource| {
                let msisdn = msisdn(province.id.code(), n);
                let version = province.state.subscriber(msisdn).map_or(0, |row| row.credential.version);
                province.propose_internal(Command::OpenAccount(command::OpenAccount {
                    msisdn,
                    kind: funding.account_kind(),
                    tier: Default::default(),
                    language: Default::default(),
                    verifier: verifier(&mut draw),
                    password_check: PasswordCheck { verifier_version: version, matches: true, by_owner: true },
                    per_payment_limit: None,
                    daily_limit: None,
                    funding: Some(funding),
                }));
            };
            open(3, FundingSource::Upp);
            for n in 0..3 {
                open(n, FundingSource::PhoneBill(Billing::Prepaid));
                open(n, FundingSource::Card(Box::new(card(n == 1))));
            }
        }
        walk
    }

    pub(crate) fn step_on_rails(&mut self, step: u64) {
        let mut draw = Draw::new(step);
        let at = draw.of(&[0, 1, 1, 2, 2]);
        let home = draw.of(&[1, 2]);
        match draw.below(48) {
            0..=6 => self.buy(at, &mut draw),
            7..=19 => self.call_providers(home, &mut draw),
            20..=22 => self.confirm(home, &mut draw),
            23..=24 => self.charge(at, &mut draw),
            25..=27 => self.respond_to_webhooks(at, &mut draw),
            28..=29 => self.return_order(at, &mut draw),
            30..=32 => self.upp(home, &mut draw),
            33..=34 => self.award(at, &mut draw),
            35 => self.pay_by_code(home, &mut draw),
            36..=41 => {
                self.send(at, &mut draw);
                self.deliver(&mut draw);
                self.deliver(&mut draw);
            }
            42..=44 => self.wait(&mut draw),
            _ => self.step(draw.bits()),
        }
    }

    /// Advances time by about the timeout of a call, or rarely past its deadline.
    fn wait(&mut self, draw: &mut Draw) {
        let ms = if draw.one_in(25) { draw.below(30 * 3_600_000) } else { draw.below(12_000) };
        for province in &mut self.provinces {
            province.at = province.at.plus_ms(ms);
            province.entry(vec![CommandEnvelope::internal(Command::Tick)]);
        }
    }

    /// Places an order that passes the serving province's checks, with the password or a confirmation.
    fn buy(&mut self, at: usize, draw: &mut Draw) {
        let home = draw.of(&[1, 2]);
        let buyer = msisdn(CODES[home], draw.below(4));
        let password_check = Some(self.provinces[home].password_check_of(draw, Some(buyer)));
        let province = &mut self.provinces[at];
        let application = draw.of(&[Application::Lottery, Application::Lottery, Application::Ticketing]);
        let is_on_sale = |(product, visibility): &(&mpss_domain::products::Product, Result<(), _>)| {
            visibility.is_ok() && product.terms().application == application
        };
        let mut catalogue = province.state.catalogue(province_of(CODES[home]), province.id);
        let Some(product) = catalogue.find(is_on_sale).map(|(product, _)| product.id) else { return };
        drop(catalogue);
        let confirmation = ConfirmationRequest { code: 7, reserve: draw.one_in(2) };
        let purchase = Purchase {
            msisdn: buyer,
            home: province_of(CODES[home]),
            epoch: province.state.plan().epoch,
            location: province.id,
            product,
            quantity: draw.of(&[1, 2, 3]),
            amount: None,
            reference: None,
            account: AccountSelector::Kind(if buyer == msisdn(CODES[home], 3) {
                AccountKind::StoredValue
            } else {
                draw.of(&KINDS)
            }),
            channel: Channel::Isag,
            password_check,
            kind: if draw.one_in(3) { PurchaseKind::Confirmed(confirmation) } else { PurchaseKind::Plain },
        };
        if let Outcome::Order(order) = province.propose(draw, Command::PlaceOrder(purchase)) {
            self.send_to_home(at, order, draw);
        }
    }

    /// Sends the due calls, and reports results for recent ones in any phase.
    fn call_providers(&mut self, home: usize, draw: &mut Draw) {
        let province = &mut self.provinces[home];
        let open = province.state.calls().filter(|call| !call.phase.is_final());
        let mut calls: Vec<_> = open.map(|call| call.id).filter(|_| !draw.one_in(4)).collect();
        province.propose_internal(Command::BeginCalls(command::BeginCalls { calls: calls.clone() }));
        calls.retain(|_| !draw.one_in(4));
        calls.extend(draw.recent(&province.state.calls().map(|call| call.id).collect::<Vec<_>>()));
        let rows = calls.into_iter().filter_map(|id| province.state.call(id));
        let results = rows.map(|call| CallReport { call: call.id, result: result_of(call, draw) }).collect();
        province.propose_internal(Command::RecordCalls(command::RecordCalls { results }));
    }

    fn confirm(&mut self, home: usize, draw: &mut Draw) {
        let province = &mut self.provinces[home];
        let open: Vec<_> = province.state.confirmations().map(|row| (row.msisdn, row.order, row.code)).collect();
        let Some((msisdn, order, code)) = draw.recent(&open) else { return };
        let order = draw.one_in(2).then_some(order);
        let code = code + u32::from(draw.one_in(4));
        let agreed = !draw.one_in(8);
        province.propose(draw, Command::Confirm(command::Confirm { msisdn, order, code, agreed }));
    }

    /// Charges a reservation or, as the ISAG does, returns an order with one operation.
    fn charge(&mut self, at: usize, draw: &mut Draw) {
        let province = &mut self.provinces[at];
        let reserved = province.state.orders().find(|order| order.status == OrderStatus::Reserved);
        let order = reserved.map_or_else(|| province.some_order(draw), |order| order.id);
        let command = if reserved.is_some() || draw.one_in(4) {
            let parts = [
                command::ReservedPart::All,
                command::ReservedPart::Units(1),
                command::ReservedPart::Amount(amount(draw)),
            ];
            let part = draw.of(&parts);
            Command::ChargeReservation(command::ChargeReservation {
                order,
                part,
                home_check: Some(Ok(())),
                reference: None,
            })
        } else {
            let amount = province.state.order(order).map_or(Money::ZERO, |order| order.amount);
            Command::ReverseOrRefundOrder(command::RefundOrder { order, amount, note: String::new() })
        };
        province.propose(draw, command);
    }

    /// Sends any message of the UPP about one of its recent orders.
    fn upp(&mut self, home: usize, draw: &mut Draw) {
        let province = &mut self.provinces[home];
        let serial = (province.state.upp_orders().count() as u64).saturating_sub(draw.below(3));
        let number = upp_number(serial);
        let msisdn = msisdn(CODES[home], (serial + u64::from(draw.one_in(20))) % 4);
        let other = upp_number(draw.below(3));
        let command = match draw.below(8) {
            0..=3 => Command::PayUpp(Box::new(command::PayUpp {
                number,
                msisdn,
                kind: KINDS.get(serial as usize % 5).copied(),
                amount: Money::yuan(9),
                title: "goods".into(),
                password_check: province.password_check_of(draw, Some(msisdn)),
            })),
            4 => Command::ConfirmUpp(command::ConfirmUpp { number, msisdn }),
            5 => Command::ReverseUpp(command::ReverseUpp { number, msisdn, reversal: other, note: String::new() }),
            _ => Command::RefundUpp(command::RefundUpp {
                number,
                msisdn,
                refund: other,
                amount: Money::yuan(draw.of(&[4, 9])),
            }),
        };
        province.propose_internal(command);
    }

    fn award(&mut self, at: usize, draw: &mut Draw) {
        let province = &mut self.provinces[at];
        let delivered = province.state.orders().filter(|order| order.status == OrderStatus::Delivered);
        let delivered: Vec<_> = delivered.collect();
        let Some(&Order { id: order, sp, msisdn, .. }) = draw.recent(&delivered) else { return };
        let serial = draw.below(30);
        let request = command::RequestAward {
            sp,
            reference: serial.to_string(),
            key: u128::from(sp.bits()) << 64 | u128::from(serial),
            order,
            msisdn,
            prize: amount(draw),
            requested_kind: draw.of(&KINDS),
        };
        province.propose(draw, Command::RequestAward(request));
    }

    /// Issues a payment code, which the national platform then presents twice.
    fn pay_by_code(&mut self, home: usize, draw: &mut Draw) {
        let province = &mut self.provinces[home];
        let Some(account) = province.state.account(province.some_account(draw)) else { return };
        let code = PaymentCode::new(draw.bits().into());
        let password_check = province.password_check(draw, Some(account.id));
        let encrypted = EncryptedCode::new(vec![1]);
        let issue = command::IssueCode { account: account.id, password_check, amount: Money::yuan(5), code, encrypted };
        province.propose(draw, Command::IssueCode(Box::new(issue)));
        for _ in 0..2 {
            let payment = PaymentId::issue(province.at, province_of(0), 10_000 + draw.below(50_000) as u16);
            province.propose_internal(Command::Pay(Box::new(command::PayRequest {
                payment,
                order: IssuedId::from_bits(payment.bits() - 1),
                serving: province_of(0),
                msisdn: account.msisdn,
                epoch: province.state.plan().epoch,
                scope: Scope::National,
                location: province.id,
                account: AccountSelector::Id(account.id),
                amount: Money::yuan(draw.of(&[2, 5, 6])),
                title: "goods".into(),
                password_check,
                kind: command::PaymentKind::Code(code),
            })));
        }
    }
}

fn card(pre_freeze: bool) -> Card {
    Card { bank: "1".into(), token: "2".into(), last_four: "1234".into(), pre_freeze, bank_name: None }
}

fn upp_number(serial: u64) -> UppNumber {
    format!("U{serial}").parse().expect("a number")
}

/// Returns a result that the call's provider may give, most often an approval.
fn result_of(call: &Call, draw: &mut Draw) -> CallResult {
    let reference = format!("R{}", draw.below(100));
    let is_ocs = call.rail == RailName::Ocs;
    let is_grant = is_ocs && call.step == CallStep::Hold;
    match draw.below(16) {
        0 => CallResult::Declined(Refusal::DeclinedByProvider),
        1..=2 => CallResult::NoResponse,
        3 if call.is_sent_once() => CallResult::Deferred { attempt: call.sent },
        3 => CallResult::NotSent,
        4 if is_grant => CallResult::GrantRejected { reference, refusal: Refusal::InsufficientFunds },
        4 if is_ocs => CallResult::Inconclusive,
        4 => CallResult::NotFound,
        _ if is_grant => CallResult::Granted { reference, valid_ms: draw.of(&[None, Some(20_000), Some(7_200_000)]) },
        _ => CallResult::Approved { reference },
    }
}
