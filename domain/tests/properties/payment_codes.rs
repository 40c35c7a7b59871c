//! One-time payment codes (source §4.4 付费) under concurrent use: a code pays once, within its minute, up to its
//! amount and from its own account. A retry gets the first response.

use std::collections::BTreeMap;

use mpss_domain::base::encrypted::EncryptedCode;
use mpss_domain::base::ids::{IssuedId, TerminalId};
use mpss_domain::compliance::tills::{TerminalKind, TerminalTerms, TillSale};
use mpss_domain::fulfilment::payment_codes::{IssueCode, OPEN_MAX, PaymentCode, VALIDITY_MS};
use mpss_domain::orders::pay_request::PayRequest;
use mpss_domain::{
    AccountId, AccountSelector, Channel, Command, CommandEnvelope, LogTime, Money, OrderId, Outcome, PaymentId,
    ProductId, Purchase, Request, Scope, command,
};
use mpss_mutants::Mutant;
use proptest::prelude::*;

use crate::properties::world::{RIGHT, World, msisdn, province};

/// One random step.
#[derive(Debug, Clone)]
enum Step {
    /// Subscriber `payer` requests the code `code` for up to `yuan`.
    Issue { payer: u8, code: u8, yuan: i64 },
    /// A local terminal presents a code for a number of rides.
    Buy { code: u8, rides: u32, key: u8 },
    /// A terminal in another province presents a code.
    Pay { code: u8, yuan: i64, payment: u8 },
    /// Another province's payment is reversed, possibly before it arrives.
    Reverse { payment: u8 },
    /// Log time advances and due timers fire.
    Wait { ms: u64 },
}

fn step() -> impl Strategy<Value = Step> {
    let code = 0..6_u8;
    prop_oneof![
        3 => (0..2_u8, code.clone(), 1..20_i64).prop_map(|(payer, code, yuan)| Step::Issue { payer, code, yuan }),
        4 => (code.clone(), 1..6_u32, 0..8_u8).prop_map(|(code, rides, key)| Step::Buy { code, rides, key }),
        4 => (code, 1..20_i64, 0..8_u8).prop_map(|(code, yuan, payment)| Step::Pay { code, yuan, payment }),
        1 => (0..8_u8).prop_map(|payment| Step::Reverse { payment }),
        2 => prop_oneof![Just(1_000), Just(30_000), Just(VALIDITY_MS), Just(11 * 60_000)].prop_map(|ms| Step::Wait { ms }),
    ]
}

/// A payment code in the model.
#[derive(Debug, Clone)]
struct ModelCode {
    payer: u8,
    yuan: i64,
    until: LogTime,
    paid: bool,
}

struct Fixture {
    world: World,
    product: ProductId,
    terminal: TerminalId,
    accounts: [AccountId; 2],
    codes: BTreeMap<u8, ModelCode>,
    /// The first response to each purchase; `paid` holds those of payments.
    bought: BTreeMap<(u8, u8, u32), Outcome>,
    keys: BTreeMap<u8, (u8, u32)>,
    paid: BTreeMap<u8, (u8, u8, i64, Outcome)>,
    reversed: Vec<u8>,
}

impl Fixture {
    fn new() -> Self {
        let mut world = World::new(44);
        let sp = world.admit();
        let product = world.publish(sp, Scope::Local, Money::yuan(2));
        let terms =
            TerminalTerms { sp, name: "gate".into(), kind: TerminalKind::Portal, product, roaming_product: None };
        let Outcome::Terminal(terminal) = world.submit(Command::RegisterTerminal(Box::new(terms))) else {
            panic!("no till")
        };
        let accounts = [0, 1].map(|payer| {
            let account = world.open(msisdn(44, payer), None);
            world.top_up(account, 200);
            account
        });
        let (codes, bought, keys, paid) = Default::default();
        Self { world, product, terminal, accounts, codes, bought, keys, paid, reversed: Vec::new() }
    }

    fn now(&self) -> LogTime {
        self.world.state.now()
    }

    /// Returns `true` if the model allows the code to pay this amount now.
    fn is_valid(&self, code: u8, yuan: i64) -> bool {
        self.codes.get(&code).is_some_and(|known| !known.paid && self.now() < known.until && yuan <= known.yuan)
    }

    fn owner(&self, code: u8) -> u8 {
        self.codes.get(&code).map_or(0, |known| known.payer)
    }

    fn available(&self, payer: u8) -> Money {
        self.world.state.account(self.accounts[usize::from(payer)]).expect("opened").available
    }

    fn run(&mut self, step: &Step) -> Result<(), TestCaseError> {
        match *step {
            Step::Issue { payer, code, yuan } => {
                let open = self.codes.values().filter(|known| known.payer == payer && !known.paid);
                let open = open.filter(|known| self.now() < known.until).count();
                let remembered = self.world.state.payment_code(digest(code)).is_some();
                let outcome = self.world.submit(Command::IssueCode(Box::new(IssueCode {
                    account: self.accounts[usize::from(payer)],
                    password_check: RIGHT,
                    amount: Money::yuan(yuan),
                    code: digest(code),
                    encrypted: EncryptedCode::new(vec![1]),
                })));
                let issued = matches!(outcome, Outcome::PaymentCode(_));
                prop_assert_eq!(issued, open < OPEN_MAX && !remembered, "{:?}", outcome);
                if issued {
                    let until = self.now().plus_ms(VALIDITY_MS);
                    self.codes.insert(code, ModelCode { payer, yuan, until, paid: false });
                }
            }
            Step::Buy { code, rides, key } => {
                let payer = self.owner(code);
                let price = i64::from(rides) * 2;
                let known = self.keys.get(&key).copied();
                let valid = self.is_valid(code, price) && self.available(payer) >= Money::yuan(price);
                let before = self.available(payer);
                let outcome = self.buy(code, rides, key);
                let debited = before - self.available(payer);
                match known {
                    Some(first) if first == (code, rides) => {
                        prop_assert_eq!(&outcome, &self.bought[&(key, code, rides)], "the first response again");
                        prop_assert_eq!(debited, Money::ZERO);
                    }
                    Some(_) => {
                        prop_assert_eq!(code_of(&outcome), "duplicate_request");
                        prop_assert_eq!(debited, Money::ZERO);
                    }
                    None => {
                        prop_assert_eq!(matches!(outcome, Outcome::Order(_)), valid, "{:?}", outcome);
                        prop_assert_eq!(debited, if valid { Money::yuan(price) } else { Money::ZERO });
                        self.spent(code, valid);
                        self.keys.insert(key, (code, rides));
                        self.bought.insert((key, code, rides), outcome);
                    }
                }
            }
            Step::Pay { code, yuan, payment } => {
                let payer = self.owner(code);
                let valid = self.is_valid(code, yuan) && self.available(payer) >= Money::yuan(yuan);
                let before = self.available(payer);
                let outcome = self.pay(code, yuan, payment);
                let debited = before - self.available(payer);
                let first = self.paid.get(&payment).cloned();
                if self.reversed.contains(&payment) {
                    prop_assert!(!matches!(outcome, Outcome::Paid(_)), "{:?}", outcome);
                    prop_assert_eq!(debited, Money::ZERO);
                } else if let Some((first_payer, of, amount, response)) = first {
                    if (first_payer, of, amount) == (payer, code, yuan) {
                        prop_assert_eq!(outcome, response, "the first response again, though the code is used");
                    }
                    prop_assert_eq!(debited, Money::ZERO);
                } else {
                    prop_assert_eq!(matches!(outcome, Outcome::Paid(_)), valid, "{:?}", outcome);
                    prop_assert_eq!(debited, if valid { Money::yuan(yuan) } else { Money::ZERO });
                    self.spent(code, valid);
                    self.paid.insert(payment, (payer, code, yuan, outcome));
                }
            }
            Step::Reverse { payment } => {
                let (id, order) = ids(payment);
                let reversal =
                    mpss_domain::ReversalId::issue(crate::properties::world::START, province(51), u16::from(payment));
                self.world.submit(Command::ReversePayment(command::ReversePayment { payment: id, reversal, order }));
                self.reversed.push(payment);
            }
            Step::Wait { ms } => {
                self.world.at = self.world.at.plus_ms(ms);
                self.world.submit(Command::Tick);
                let now = self.now();
                self.codes.retain(|_, known| now.ms_since(known.until) <= 10 * 60_000);
            }
        }
        prop_assert_eq!(self.world.state.check_all(), Ok(()));
        Ok(())
    }

    fn spent(&mut self, code: u8, valid: bool) {
        if let (true, Some(known)) = (valid, self.codes.get_mut(&code)) {
            known.paid = true;
        }
    }

    fn selector(&self, code: u8) -> AccountSelector {
        AccountSelector::Id(self.accounts[usize::from(self.owner(code))])
    }

    fn buying(&self, code: u8, rides: u32, key: u8) -> CommandEnvelope {
        let home = province(44);
        let purchase = Purchase {
            msisdn: msisdn(44, u64::from(self.owner(code))),
            home,
            epoch: 0,
            location: home,
            product: self.product,
            quantity: rides,
            amount: None,
            reference: Some(Box::new(key.to_string().parse().expect("a reference"))),
            account: self.selector(code),
            channel: Channel::Pos,
            password_check: None,
            kind: command::PurchaseKind::Plain,
        };
        let sale = TillSale { terminal: self.terminal, code: Some(digest(code)) };
        let content = (u64::from(code) << 32) | u64::from(rides);
        let command =
            Command::PlaceOrder(command::Purchase { kind: command::PurchaseKind::Till(Box::new(sale)), ..purchase });
        CommandEnvelope::new(Some(Request { key: u128::from(key), content }), command)
    }

    fn buy(&mut self, code: u8, rides: u32, key: u8) -> Outcome {
        let command = self.buying(code, rides, key);
        self.world.batch(vec![command]).replies.remove(0).outcome
    }

    fn paying(&self, code: u8, yuan: i64, payment: u8) -> Command {
        let (payment, order) = ids(payment);
        let request = PayRequest {
            payment,
            order,
            serving: province(51),
            msisdn: msisdn(44, u64::from(self.owner(code))),
            epoch: 0,
            scope: Scope::Roaming,
            location: province(51),
            account: self.selector(code),
            amount: Money::yuan(yuan),
            title: "a ride".into(),
            password_check: RIGHT,
            kind: command::PaymentKind::Code(digest(code)),
        };
        Command::Pay(Box::new(request))
    }

    fn pay(&mut self, code: u8, yuan: i64, payment: u8) -> Outcome {
        let command = self.paying(code, yuan, payment);
        self.world.submit(command)
    }
}

fn digest(code: u8) -> PaymentCode {
    PaymentCode::new(0x1000 + u128::from(code))
}

/// Returns the ids that the other province issued for a payment.
fn ids(payment: u8) -> (PaymentId, OrderId) {
    let at = crate::properties::world::START;
    (PaymentId::issue(at, province(51), u16::from(payment)), OrderId::issue(at, province(51), u16::from(payment)))
}

fn code_of(outcome: &Outcome) -> &'static str {
    match outcome {
        Outcome::Refused(refusal) => refusal.code(),
        _ => "ok",
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 256, ..ProptestConfig::default() })]

    #[test]
    fn payment_code_pays_once_before_expiry(steps in proptest::collection::vec(step(), 1..60)) {
        let mut fixture = Fixture::new();
        for step in &steps {
            fixture.run(step)?;
        }
    }
}

/// A hundred terminals, half of them in another province, present one code in one log entry.
#[test]
fn concurrent_uses_of_one_code_debit_once() {
    let mut fixture = Fixture::new();
    fixture.run(&Step::Issue { payer: 0, code: 1, yuan: 10 }).expect("a code");
    let commands = (0..100_u8).map(|machine| {
        if machine % 2 == 0 {
            fixture.buying(1, 5, machine)
        } else {
            CommandEnvelope::internal(fixture.paying(1, 10, machine))
        }
    });
    let commands = commands.collect();
    let replies = fixture.world.batch(commands).replies;
    let paid = replies.iter().filter(|reply| matches!(reply.outcome, Outcome::Order(_) | Outcome::Paid(_))).count();
    let used = replies.iter().filter(|reply| code_of(&reply.outcome) == "payment_code_used").count();
    assert_eq!((paid, used), (1, 99));
    assert_eq!(fixture.available(0), Money::yuan(190), "one debit");
    assert_eq!(fixture.world.state.check_all(), Ok(()));
}

/// Runs steps that expose `mutant`.
pub(crate) fn run_with(mutant: Mutant) {
    let mut fixture = Fixture::new();
    mutant.plant();
    let buy = |key| Step::Buy { code: 1, rides: 1, key };
    for step in [Step::Issue { payer: 0, code: 1, yuan: 10 }, buy(1), buy(2)] {
        fixture.run(&step).unwrap_or_else(|error| panic!("{error}"));
    }
}
