//! Accounts, purchases, reversals, refunds and transfers.

use mpss_domain::accounts::{Language, Tier};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::orders::ReversalReason;
use mpss_domain::{
    AccountKind, AccountSelector, Channel, Command, CommandEnvelope, Money, Msisdn, PasswordVerifier, ProductId,
    ProvinceId, Purchase, command,
};

use super::draw::Draw;
use super::walk::{CODES, Walk};

/// Number of subscribers per province.
const SUBSCRIBERS: u64 = 4;

/// The `n`-th subscriber of a province.
pub(crate) fn msisdn(code: u8, n: u64) -> Msisdn {
    Msisdn::new(18_900_000_000 + u64::from(code) * 10_000 + n).expect("valid")
}

/// Returns a subscriber, usually of province `code`.
pub(crate) fn any_subscriber(draw: &mut Draw, code: u8) -> Msisdn {
    let code = if draw.one_in(30) { draw.of(&[0, 44, 51, 99]) } else { code };
    msisdn(code, draw.below(SUBSCRIBERS))
}

pub(crate) fn amount(draw: &mut Draw) -> Money {
    let fen = match draw.below(30) {
        0 => 0,
        1 => -100,
        2 => 1_000_000_001,
        3..=5 => draw.below(300_000) as i64,
        _ => draw.below(9_000) as i64 + 1,
    };
    Money::fen(fen)
}

fn limit(draw: &mut Draw) -> Option<Money> {
    match draw.below(8) {
        0 => Some(Money::fen(0)),
        1 => Some(Money::yuan(100_000)),
        2..=5 => Some(Money::yuan(i64::try_from(draw.below(150) + 20).expect("small"))),
        _ => None,
    }
}

impl Walk {
    pub(crate) fn account_moves(&mut self, at: usize, draw: &mut Draw) {
        let province = &mut self.provinces[at];
        let account = province.some_account(draw);
        if draw.one_in(8) {
            province.guess(draw, account);
            return;
        }
        let check_result = province.password_check(draw, Some(account));
        let command = match draw.below(12) {
            0..=3 => {
                let msisdn = any_subscriber(draw, CODES[at]);
                let kind = if draw.one_in(10) { draw.of(&KINDS) } else { AccountKind::StoredValue };
                let (per_payment_limit, daily_limit) = (limit(draw), limit(draw));
                Command::OpenAccount(command::OpenAccount {
                    msisdn,
                    kind,
                    tier: draw.of(&[Tier::Anonymous, Tier::Basic, Tier::Full]),
                    language: draw.of(&[Language::Chinese, Language::English]),
                    verifier: verifier(draw),
                    password_check: province.password_check_of(draw, Some(msisdn)),
                    per_payment_limit,
                    daily_limit,
                    funding: None,
                })
            }
            4..=5 => {
                let verifier = draw.one_in(3).then(|| verifier(draw));
                let (per_payment_limit, daily_limit) = (limit(draw), limit(draw));
                Command::ChangeAccount(command::ChangeAccount {
                    account,
                    password_check: check_result,
                    verifier,
                    is_from_number: false,
                    per_payment_limit,
                    daily_limit,
                })
            }
            6..=7 => Command::CloseAccount(command::CloseAccount {
                account,
                password_check: check_result,
                pay_out_agent: (!draw.one_in(3)).then(|| "agent".into()),
            }),
            8..=9 => {
                let late = province.at.plus_ms(draw.below(3 * 86_400_000));
                let early = mpss_domain::LogTime(province.at.0 - draw.below(10_000));
                let until = draw.of(&[None, Some(late), Some(late), Some(early)]);
                Command::FreezeAccount(command::FreezeAccount { account, password_check: check_result, until })
            }
            _ => Command::UnfreezeAccount(command::UnfreezeAccount { account, password_check: check_result }),
        };
        province.propose(draw, command);
    }

    pub(crate) fn top_up(&mut self, at: usize, draw: &mut Draw) {
        let province = &mut self.provinces[at];
        let account = province.some_account(draw);
        let amount = match draw.below(12) {
            0 => amount(draw),
            1 => Money::yuan(9_999),
            _ => Money::fen(i64::try_from(draw.below(60_000) + 1).expect("small")),
        };
        province.propose(draw, Command::TopUpCash(command::TopUpCash { account, amount }));
    }

    /// Places an order here, for a local or roaming subscriber.
    pub(crate) fn order(&mut self, at: usize, draw: &mut Draw) {
        self.order_of(at, None, draw);
    }

    /// Like [`Walk::order`], for a given product.
    pub(crate) fn order_of(&mut self, at: usize, product: Option<ProductId>, draw: &mut Draw) {
        let home = match draw.below(25) {
            0 => 0,
            1..=12 if at > 0 => CODES[at],
            _ => draw.of(&[44, 51]),
        };
        let buyer = any_subscriber(draw, home);
        let location = if draw.one_in(4) { draw.of(&CODES) } else { CODES[at] };
        let account = match draw.below(8) {
            0 => AccountSelector::Kind(draw.of(&KINDS)),
            1 => AccountSelector::Id(self.provinces[at].some_account(draw)),
            2..=4 => AccountSelector::Default,
            _ => AccountSelector::Kind(AccountKind::StoredValue),
        };
        let check_result = self.provinces[at].password_check_of(draw, Some(buyer));
        let province = &mut self.provinces[at];
        let unknown = ProductId::issue(province.at, province.id, 9_999);
        let any = if draw.one_in(20) { None } else { draw.recent(&province.products) };
        let product = product.or(any).unwrap_or(unknown);
        let quantity = match draw.below(20) {
            0 => 0,
            1 => 2_000_000_000,
            2 => u32::try_from(draw.below(2_000)).expect("small"),
            _ => u32::try_from(draw.below(4)).expect("small") + 1,
        };
        let purchase = Purchase {
            msisdn: buyer,
            home: province_of(home),
            epoch: self.epoch(at, draw),
            location: province_of(location),
            product,
            quantity,
            amount: None,
            reference: None,
            account,
            channel: draw.of(&[Channel::Web, Channel::Sms, Channel::App, Channel::Api]),
            password_check: (!draw.one_in(20)).then_some(check_result),
            kind: command::PurchaseKind::Plain,
        };
        let mut command = self.with_or_without(at, purchase, draw);
        if let Command::PlaceOrder(purchase @ Purchase { kind: command::PurchaseKind::Plain, .. }) = &mut command {
            if draw.one_in(4) {
                purchase.reference = Some(Box::new(draw.below(6).to_string().parse().expect("a reference")));
            }
            if draw.one_in(8) {
                purchase.amount = Some(mpss_domain::Money::fen(draw.of(&[0, 1, 999, 1_000, 1_001])));
                purchase.quantity = draw.of(&[1, 1, 1, purchase.quantity]);
            }
        }
        let placed = self.provinces[at].propose(draw, command);
        if let mpss_domain::Outcome::Order(order) = placed {
            self.send_to_home(at, order, draw);
            // Some SPs respond at once.
            if draw.one_in(3) {
                let responses = vec![(order, true)];
                self.provinces[at].entry(vec![CommandEnvelope::internal(Command::RecordDeliveries(
                    command::RecordDeliveries { responses },
                ))]);
            }
        }
    }

    /// Returns the current epoch, an older one or a newer one.
    pub(crate) fn epoch(&self, at: usize, draw: &mut Draw) -> u64 {
        let ours = self.provinces[at].state.plan().epoch;
        match draw.below(12) {
            0 => ours + 1,
            1 => ours.saturating_sub(1),
            _ => ours,
        }
    }

    /// Requests a reversal or a refund.
    pub(crate) fn return_order(&mut self, at: usize, draw: &mut Draw) {
        let province = &mut self.provinces[at];
        let order = province.some_order(draw);
        let reasons = [ReversalReason::SpRequested, ReversalReason::Requested, ReversalReason::SpRefused];
        let worth = province.state.order(order).map_or(1, |order| order.amount.as_fen());
        let command = if draw.one_in(3) {
            Command::ReverseOrder(command::ReverseOrder { order, reason: draw.of(&reasons), note: String::new() })
        } else {
            let part = match draw.below(10) {
                0 => amount(draw),
                1 => Money::fen(worth + 1),
                2..=4 => Money::fen(worth),
                _ => Money::fen(worth / i64::try_from(draw.below(4) + 2).expect("small")),
            };
            Command::RefundOrder(command::RefundOrder { order, amount: part, note: "as asked".into() })
        };
        province.propose(draw, command);
    }

    pub(crate) fn transfer(&mut self, at: usize, draw: &mut Draw) {
        let payer = any_subscriber(draw, CODES[at]);
        let payee_home = if draw.one_in(15) { 0 } else { draw.of(&[44, 51]) };
        let payee = if draw.one_in(15) { payer } else { any_subscriber(draw, payee_home) };
        let check_result = self.provinces[at].password_check_of(draw, Some(payer));
        let command = Command::Transfer(command::TransferOrder {
            payer,
            payee,
            payee_home: province_of(payee_home),
            epoch: self.epoch(at, draw),
            amount: amount(draw),
            password_check: check_result,
        });
        self.provinces[at].propose(draw, command);
    }
}

pub(crate) const KINDS: [AccountKind; 3] = [AccountKind::Communication, AccountKind::StoredValue, AccountKind::Bank];

pub(crate) fn province_of(code: u8) -> ProvinceId {
    ProvinceId::new(code).expect("a province")
}

pub(crate) fn verifier(draw: &mut Draw) -> PasswordVerifier {
    let byte = u8::try_from(draw.below(256)).expect("a byte");
    PasswordVerifier { pepper: 1, salt: [byte; 16], tag: [byte; 32], legacy: None }
}
