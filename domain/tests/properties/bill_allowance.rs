//! Bill payment limits and payment without a password (source §4.4), compared with a simple model under random
//! payments, reversals, declines, pruning and crashes.

use std::collections::BTreeMap;

use mpss_domain::accounts::Tier;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::bills::{BillCustomer, BillLimits, BillPolicy, BillUsage};
use mpss_domain::orders::pay_request::PayRequest;
use mpss_domain::rails::call::{CallReport, CallResult, CallStep, Phase};
use mpss_domain::rails::funding::{Billing, FundingSource};
use mpss_domain::{
    AccountId, AccountKind, AccountSelector, BusinessDay, Command, LogTime, Money, OrderId, PasswordCheck, PaymentId,
    RefundId, Refusal, ReversalId, Scope, command,
};
use mpss_mutants::Mutant;
use proptest::prelude::*;

use crate::properties::versions::restored;
use crate::properties::world::{RIGHT, World, code_of, msisdn, province, verifier};

const KINDS: [AccountKind; 2] = [AccountKind::StoredValue, AccountKind::Communication];
/// Per-payment and daily limits in yuan: for stored value, for the phone bill, and for both without the password.
const LIMITS: [(i64, i64); 3] = [(300, 700), (150, 400), (100, 250)];
const KNOWN_FOR_MS: u64 = 3 * 86_400_000;

#[derive(Debug, Clone)]
enum Move {
    Pay {
        payer: usize,
        kind: usize,
        customer: usize,
        yuan: i64,
        with_password: bool,
    },
    Reverse(usize),
    Refund(usize),
    /// The ISMP responds to the oldest open call.
    Respond {
        approves: bool,
    },
    NewPassword(usize),
    Crash,
    Pass(u64),
}

fn moves() -> impl Strategy<Value = Vec<Move>> {
    let yuan = prop_oneof![Just(40_i64), Just(100), Just(101), Just(150), Just(300), Just(301)];
    let pay = (0..2_usize, 0..2_usize, 0..3_usize, yuan, any::<bool>());
    let one = prop_oneof![
        12 => pay.prop_map(|(payer, kind, customer, yuan, with_password)| {
            Move::Pay { payer, kind, customer, yuan, with_password }
        }),
        3 => (0..6_usize).prop_map(Move::Reverse),
        1 => (0..6_usize).prop_map(Move::Refund),
        4 => prop::bool::weighted(0.7).prop_map(|approves| Move::Respond { approves }),
        1 => (0..2_usize).prop_map(Move::NewPassword),
        1 => Just(Move::Crash),
        2 => prop_oneof![Just(1_000_u64), Just(3_600_000), Just(86_400_000), Just(200 * 86_400_000)]
            .prop_map(Move::Pass),
    ];
    prop::collection::vec(one, 1..80)
}

/// A bill payment that is completed or waiting for the ISMP.
struct ModelPayment {
    payment: PaymentId,
    payer: usize,
    kind: usize,
    yuan: i64,
    with_password: bool,
    day: BusinessDay,
    in_effect: bool,
}

struct Fixture {
    world: World,
    accounts: [AccountId; 2],
    passwords: [u32; 2],
    paid: Vec<ModelPayment>,
    /// The time and password version of each subscriber's last payment with the password for each customer.
    known: BTreeMap<(usize, usize), (LogTime, u32)>,
    issued: u16,
}

fn of(yuan: (i64, i64)) -> BillLimits {
    BillLimits { per_payment: Money::yuan(yuan.0), daily: Money::yuan(yuan.1) }
}

impl Fixture {
    fn new() -> Self {
        let mut world = World::new(44);
        let accounts = [0, 1].map(|n| {
            let account = world.open(msisdn(44, n), None);
            world.top_up(account, 2_500);
            world.open_external(msisdn(44, n), Tier::Basic, FundingSource::PhoneBill(Billing::Prepaid));
            account
        });
        let mut policy = BillPolicy { version: 1, known_for_ms: KNOWN_FOR_MS, ..BillPolicy::default() };
        for (kind, limits) in KINDS.iter().zip(LIMITS) {
            policy.limits[*kind as usize][Tier::Basic as usize] = of(limits);
        }
        policy.without_password = of(LIMITS[2]);
        assert_eq!(code_of(&world.submit(Command::SetBillPolicy(Box::new(policy)))), "ok");
        Self { world, accounts, passwords: [1; 2], paid: Vec::new(), known: BTreeMap::new(), issued: 0 }
    }

    fn today(&self) -> BusinessDay {
        self.world.at.business_day()
    }

    /// Returns the total of the current day's payments that are still in effect, in yuan.
    fn used(&self, which: impl Fn(&ModelPayment) -> bool) -> i64 {
        let today = self.paid.iter().filter(|paid| paid.in_effect && paid.day == self.today());
        today.filter(|paid| which(paid)).map(|paid| paid.yuan).sum()
    }

    fn expected(&self, payer: usize, kind: usize, customer: usize, yuan: i64, with_password: bool) -> &'static str {
        if !with_password {
            let known = self.known.get(&(payer, customer)).is_some_and(|(at, version)| {
                *version == self.passwords[payer] && self.world.at.ms_since(*at) < KNOWN_FOR_MS
            });
            let used = self.used(|paid| paid.payer == payer && !paid.with_password);
            if !known || yuan > LIMITS[2].0 || used + yuan > LIMITS[2].1 {
                return "password_needed";
            }
        }
        // Without the password, a refusal reveals nothing about the account.
        let refused = |code: &'static str| if with_password { code } else { "password_needed" };
        if yuan > LIMITS[kind].0 {
            return refused("per_payment_limit_exceeded");
        }
        if self.used(|paid| paid.payer == payer && paid.kind == kind) + yuan > LIMITS[kind].1 {
            return refused("daily_limit_exceeded");
        }
        let available = self.world.state.account(self.accounts[payer]).expect("opened").available;
        if kind == 0 && Money::yuan(yuan) > available { refused("insufficient_funds") } else { "ok" }
    }

    fn pay(&mut self, payer: usize, kind: usize, customer: usize, yuan: i64, with_password: bool) {
        self.issued += 1;
        let payment = PaymentId::issue(self.world.at, province(51), self.issued);
        let expected = self.expected(payer, kind, customer, yuan, with_password);
        let request = PayRequest {
            payment,
            order: OrderId::issue(self.world.at, province(51), self.issued),
            serving: province(51),
            msisdn: msisdn(44, payer as u64),
            epoch: 0,
            scope: Scope::Roaming,
            location: province(51),
            account: AccountSelector::Kind(KINDS[kind]),
            amount: Money::yuan(yuan),
            title: "power".into(),
            password_check: PasswordCheck { verifier_version: self.passwords[payer], ..RIGHT },
            kind: command::PaymentKind::Bill {
                customer: Some(BillCustomer::new(customer as u128)),
                without_password: !with_password,
            },
        };
        for _ in 0..2 {
            // A retry must get the same outcome.
            let outcome = self.world.submit(Command::Pay(Box::new(request.clone())));
            assert_eq!(code_of(&outcome), expected, "{yuan} yuan of {payer} by {:?}: {request:?}", KINDS[kind]);
        }
        if expected == "ok" {
            let day = self.today();
            self.paid.push(ModelPayment { payment, payer, kind, yuan, with_password, day, in_effect: true });
            if with_password {
                self.known.insert((payer, customer), (self.world.at, self.passwords[payer]));
            }
        }
    }

    fn respond(&mut self, approves: bool) {
        let open = self.world.state.calls().find(|call| !call.phase.is_final()).cloned();
        let Some(call) = open else { return };
        if call.phase == Phase::Ready {
            self.world.submit(Command::BeginCalls(command::BeginCalls { calls: vec![call.id] }));
        }
        let approved = CallResult::Approved { reference: "X".into() };
        let requested = call.step == CallStep::Hold;
        let response = if approves || !requested { approved } else { CallResult::Declined(Refusal::InsufficientFunds) };
        let is_too_late = self.world.state.call(call.id).is_some_and(|call| call.phase == Phase::NotDone);
        let declined = is_too_late || matches!(response, CallResult::Declined(_));
        self.world.submit(Command::RecordCalls(command::RecordCalls {
            results: vec![CallReport { call: call.id, result: response }],
        }));
        let about = self.paid.iter_mut().find(|paid| Some(paid.payment) == call.subject.payment());
        if let (true, Some(paid)) = (declined, about) {
            paid.in_effect = false;
        }
    }

    fn step(&mut self, step: &Move) {
        match *step {
            Move::Pay { payer, kind, customer, yuan, with_password } => {
                self.pay(payer, kind, customer, yuan, with_password);
            }
            Move::Reverse(back) => {
                let Some(index) = self.paid.len().checked_sub(1 + back) else { return };
                let (payment, order) = self.names_of(index);
                let reversal = ReversalId::issue(self.world.at, province(51), self.issued);
                let outcome =
                    self.world.submit(Command::ReversePayment(command::ReversePayment { payment, reversal, order }));
                if code_of(&outcome) == "ok" {
                    self.paid[index].in_effect = false;
                }
            }
            Move::Refund(back) => {
                let Some(index) = self.paid.len().checked_sub(1 + back) else { return };
                let (payment, amount) = (self.paid[index].payment, Money::yuan(self.paid[index].yuan));
                let refund = RefundId::issue(self.world.at, province(51), self.issued);
                self.world.submit(Command::RefundPayment(command::RefundPayment { payment, refund, amount }));
            }
            Move::Respond { approves } => self.respond(approves),
            Move::NewPassword(payer) => {
                self.world.submit(Command::ChangeAccount(command::ChangeAccount {
                    account: self.accounts[payer],
                    password_check: PasswordCheck { verifier_version: self.passwords[payer], ..RIGHT },
                    verifier: Some(verifier()),
                    is_from_number: false,
                    per_payment_limit: None,
                    daily_limit: None,
                }));
                self.passwords[payer] += 1;
            }
            Move::Crash => self.world.state = restored(&self.world.state),
            Move::Pass(ms) => {
                self.world.at = self.world.at.plus_ms(ms);
                self.world.submit(Command::Tick);
                // A payment without a response from the ISMP times out, and no longer counts as usage.
                for paid in &mut self.paid {
                    let status = self.world.state.payment(paid.payment).map(|payment| payment.status.name());
                    paid.in_effect &= !matches!(status, Some("declined" | "reversed" | "released"));
                }
            }
        }
        assert_eq!(self.world.state.check_all(), Ok(()));
        for payer in 0..2 {
            for (kind, name) in KINDS.iter().enumerate() {
                let actual = self.world.state.bill_usage(msisdn(44, payer as u64), *name, self.today());
                let all = self.used(|paid| paid.payer == payer && paid.kind == kind);
                let without = self.used(|paid| paid.payer == payer && paid.kind == kind && !paid.with_password);
                let counted = BillUsage { all: Money::yuan(all), without_password: Money::yuan(without) };
                assert_eq!(actual, counted, "of {payer} by {}", name.name());
            }
        }
    }

    fn names_of(&self, index: usize) -> (PaymentId, OrderId) {
        let payment = self.paid[index].payment;
        let order = self.world.state.payment(payment).and_then(|payment| payment.order);
        (payment, order.unwrap_or_else(|| OrderId::issue(self.world.at, province(51), 1)))
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1_000, ..ProptestConfig::default() })]

    #[test]
    fn bill_limits_and_password_rules_match_model(moves in moves()) {
        let mut fixture = Fixture::new();
        for step in &moves {
            fixture.step(step);
        }
    }
}

/// Runs steps that expose `mutant`.
pub(crate) fn run_with(mutant: Mutant) {
    let mut fixture = Fixture::new();
    mutant.plant();
    let pay = |with_password| Move::Pay { payer: 0, kind: 0, customer: 0, yuan: 100, with_password };
    for step in [pay(false), pay(true), pay(false), Move::Reverse(0)] {
        fixture.step(&step);
    }
}
