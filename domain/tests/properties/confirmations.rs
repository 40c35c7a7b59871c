//! Purchases confirmed by SMS (source §6.3.1) under random operations: money moves only with the
//! subscriber's own code, only once, and a reservation is never charged above the confirmed amount.

use mpss_domain::command;
use std::collections::BTreeMap;

use mpss_domain::base::ids::IssuedId;
use mpss_domain::orders::ReversalReason;
use mpss_domain::orders::confirmation::{CODE_FAILURES_MAX, CONFIRM_WITHIN_MS, ConfirmationRequest, OPEN_MAX};
use mpss_domain::orders::paid::RESERVED_MS;
use mpss_domain::orders::pay_request::PayRequest;
use mpss_domain::{
    BusinessDay, Channel, Command, LogTime, Money, OrderId, OrderStatus, Outcome, PaymentId, PaymentStatus, ProductId,
    Purchase, Refusal, ReversalId, Scope,
};
use proptest::prelude::*;

use crate::properties::world::{RIGHT, STORED_VALUE, World, msisdn, province};

const PRICE: i64 = 10;

/// One random step. Subscribers are 0 and 1; confirmations are indexed in order of request.
#[derive(Debug, Clone)]
enum Step {
    /// An SP of this province initiates a purchase.
    Request {
        payer: u64,
        pieces: u32,
        reserve: bool,
    },
    /// Another province initiates a purchase.
    RequestFor {
        payer: u64,
        pieces: u32,
        reserve: bool,
    },
    /// A subscriber replies with the code of a confirmation, which may belong to the other subscriber.
    Reply {
        payer: u64,
        which: usize,
        agreed: bool,
    },
    /// A subscriber replies with a code that was never sent.
    Guess {
        payer: u64,
    },
    /// The SP charges a part of a reservation.
    Charge {
        which: usize,
        pieces: u32,
    },
    /// The order is reversed, or its reservation released.
    Undo {
        which: usize,
    },
    /// The SP responds to a delivery request.
    Deliver {
        which: usize,
        accepted: bool,
    },
    Wait {
        ms: u64,
    },
}

fn step() -> impl Strategy<Value = Step> {
    let payer = 0..2_u64;
    let which = 0..12_usize;
    prop_oneof![
        4 => (payer.clone(), 1..4_u32, any::<bool>()).prop_map(|(payer, pieces, reserve)| Step::Request { payer, pieces, reserve }),
        2 => (payer.clone(), 1..4_u32, any::<bool>())
            .prop_map(|(payer, pieces, reserve)| Step::RequestFor { payer, pieces, reserve }),
        6 => (payer.clone(), which.clone(), prop::bool::weighted(0.8))
            .prop_map(|(payer, which, agreed)| Step::Reply { payer, which, agreed }),
        1 => payer.prop_map(|payer| Step::Guess { payer }),
        3 => (which.clone(), 0..4_u32).prop_map(|(which, pieces)| Step::Charge { which, pieces }),
        2 => which.clone().prop_map(|which| Step::Undo { which }),
        3 => (which, prop::bool::weighted(0.7)).prop_map(|(which, accepted)| Step::Deliver { which, accepted }),
        2 => prop_oneof![Just(1_000), Just(CONFIRM_WITHIN_MS), Just(RESERVED_MS)].prop_map(|ms| Step::Wait { ms }),
    ]
}

/// The status of a purchase in the model.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ModelStatus {
    Requested {
        wrong: u8,
        until: LogTime,
    },
    /// Reserved until this time; `None` for another province's order, which this province does not expire.
    Held {
        until: Option<LogTime>,
    },
    /// Debited, or charged from the reservation, and awaiting delivery.
    Paid,
    Delivered,
    Cancelled,
}

#[derive(Debug, Clone)]
struct ModelConfirmation {
    payer: u64,
    code: u32,
    pieces: u32,
    reserve: bool,
    payment: PaymentId,
    order: OrderId,
    here: bool,
    status: ModelStatus,
}

struct Fixture {
    world: World,
    product: ProductId,
    requests: Vec<ModelConfirmation>,
    serial: u16,
    /// Confirmations without a reply, by payer and day.
    unanswered: BTreeMap<(u64, BusinessDay), usize>,
    /// Comparisons with a wrong code, by payer and day.
    compared: BTreeMap<(u64, BusinessDay), usize>,
}

impl Fixture {
    fn new() -> Self {
        let mut world = World::new(44);
        let sp = world.admit();
        let product = world.publish(sp, Scope::Local, Money::yuan(PRICE));
        for payer in [0, 1] {
            let account = world.open(msisdn(44, payer), Some((1_000, 1_000)));
            world.top_up(account, 100);
        }
        Self { world, product, requests: Vec::new(), serial: 0, unanswered: BTreeMap::new(), compared: BTreeMap::new() }
    }

    /// Returns a subscriber's available balance: the top-up less the amounts held, paid or delivered.
    fn available(&self, payer: u64) -> i64 {
        let of = self.requests.iter().filter(|requested| requested.payer == payer);
        let gone =
            of.filter(|requested| !matches!(requested.status, ModelStatus::Requested { .. } | ModelStatus::Cancelled));
        100 - gone.map(|requested| i64::from(requested.pieces) * PRICE).sum::<i64>()
    }

    fn open(&self, payer: u64) -> impl Iterator<Item = &ModelConfirmation> {
        self.requests.iter().filter(move |requested| {
            requested.payer == payer && matches!(requested.status, ModelStatus::Requested { .. })
        })
    }

    fn may_request(&self, payer: u64) -> Result<(), Refusal> {
        if self.unanswered.get(&self.today(payer)) == Some(&20) {
            return Err(Refusal::SmsLimitReached);
        }
        if self.open(payer).count() >= OPEN_MAX { Err(Refusal::ConfirmationsOpen) } else { Ok(()) }
    }

    /// Returns the confirmation code of a payment.
    fn code_of(&self, payment: PaymentId) -> u32 {
        self.world.state.confirmation(payment).expect("it was requested").code
    }

    fn today(&self, payer: u64) -> (u64, BusinessDay) {
        (payer, self.now().business_day())
    }

    fn now(&self) -> LogTime {
        self.world.state.now()
    }

    fn run(&mut self, step: &Step) -> Result<(), TestCaseError> {
        match *step {
            Step::Request { payer, pieces, reserve } => {
                // Use few distinct codes, so that some collide.
                let purchase = Purchase {
                    msisdn: msisdn(44, payer),
                    home: province(44),
                    epoch: 0,
                    location: province(44),
                    product: self.product,
                    quantity: pieces,
                    amount: None,
                    reference: None,
                    account: STORED_VALUE,
                    channel: Channel::Web,
                    password_check: None,
                    kind: command::PurchaseKind::Confirmed(ConfirmationRequest { code: pieces, reserve }),
                };
                let may = self.may_request(payer);
                match (self.world.submit(Command::PlaceOrder(purchase)), may) {
                    (Outcome::Order(order), Ok(())) => {
                        let payment = self.world.state.order(order).expect("accepted").payment;
                        self.note(payer, pieces, reserve, payment, order, true);
                    }
                    (Outcome::Refused(is), Err(must)) => prop_assert_eq!(is, must),
                    other => prop_assert!(false, "{other:?}"),
                }
            }
            Step::RequestFor { payer, pieces, reserve } => {
                self.serial += 1;
                let at = self.now().max(LogTime(1));
                let (payment, order) =
                    (PaymentId::issue(at, province(51), self.serial), OrderId::issue(at, province(51), self.serial));
                let request = PayRequest {
                    payment,
                    order,
                    serving: province(51),
                    msisdn: msisdn(44, payer),
                    epoch: 0,
                    scope: Scope::Roaming,
                    location: province(51),
                    account: STORED_VALUE,
                    amount: Money::yuan(i64::from(pieces) * PRICE),
                    title: "a thing".into(),
                    password_check: RIGHT,
                    kind: command::PaymentKind::Confirmed {
                        merchant: "a shop".into(),
                        confirmation: ConfirmationRequest { code: pieces, reserve },
                    },
                };
                let may = self.may_request(payer);
                match (self.world.submit(Command::Pay(Box::new(request.clone()))), may) {
                    (Outcome::ConfirmationRequested(id), Ok(())) => {
                        prop_assert_eq!(id, payment);
                        self.note(payer, pieces, reserve, payment, order, false);
                    }
                    (Outcome::Refused(is), Err(must)) => prop_assert_eq!(is, must),
                    other => prop_assert!(false, "{other:?}"),
                }
                // A retry sends no second SMS.
                let sms = self.world.state.row_counts().effects;
                self.world.submit(Command::Pay(Box::new(request)));
                prop_assert_eq!(self.world.state.row_counts().effects, sms);
            }
            Step::Reply { payer, which, agreed } => {
                let Some(code) = self.requests.get(which).map(|requested| requested.code) else { return Ok(()) };
                self.reply(payer, code, agreed)?;
            }
            Step::Guess { payer } => self.reply(payer, 999_999, true)?,
            Step::Charge { which, pieces } => {
                let Some(requested) = self.requests.get(which).filter(|requested| requested.here).cloned() else {
                    return Ok(());
                };
                let outcome = self.world.submit(Command::ChargeReservation(command::ChargeReservation {
                    order: requested.order,
                    part: command::ReservedPart::Units(pieces),
                    home_check: None,
                    reference: None,
                }));
                let may =
                    matches!(requested.status, ModelStatus::Held { .. }) && (1..=requested.pieces).contains(&pieces);
                prop_assert_eq!(matches!(outcome, Outcome::Order(_)), may, "{:?}", outcome);
                if may {
                    let row = &mut self.requests[which];
                    (row.pieces, row.status) = (pieces, ModelStatus::Paid);
                }
            }
            Step::Undo { which } => {
                let Some(requested) = self.requests.get(which).cloned() else { return Ok(()) };
                if requested.here {
                    let command = Command::ReverseOrder(command::ReverseOrder {
                        order: requested.order,
                        reason: ReversalReason::SpRequested,
                        note: "x".into(),
                    });
                    let outcome = self.world.submit(command);
                    let may = requested.status != ModelStatus::Cancelled;
                    prop_assert_eq!(matches!(outcome, Outcome::Order(_)), may, "{:?}", outcome);
                } else {
                    let reversal = ReversalId::issue(self.now(), province(51), 1);
                    let command = Command::ReversePayment(command::ReversePayment {
                        payment: requested.payment,
                        reversal,
                        order: requested.order,
                    });
                    prop_assert_eq!(self.world.submit(command), Outcome::Reversed);
                }
                self.requests[which].status = ModelStatus::Cancelled;
            }
            Step::Deliver { which, accepted } => {
                let Some(requested) = self.requests.get(which).filter(|requested| requested.here).cloned() else {
                    return Ok(());
                };
                self.world.submit(Command::RecordDeliveries(command::RecordDeliveries {
                    responses: vec![(requested.order, accepted)],
                }));
                if requested.status == ModelStatus::Paid {
                    self.requests[which].status =
                        if accepted { ModelStatus::Delivered } else { ModelStatus::Cancelled };
                }
            }
            Step::Wait { ms } => {
                self.world.at = self.world.at.plus_ms(ms);
                self.world.submit(Command::Tick);
                let now = self.now();
                for requested in &mut self.requests {
                    let over = match requested.status {
                        ModelStatus::Requested { until, .. } | ModelStatus::Held { until: Some(until) } => until <= now,
                        // The delivery deadline is one minute, which every wait but the shortest exceeds.
                        ModelStatus::Paid => requested.here && ms >= 60_000,
                        _ => false,
                    };
                    if over {
                        requested.status = ModelStatus::Cancelled;
                    }
                }
            }
        }
        Ok(())
    }

    fn note(&mut self, payer: u64, pieces: u32, reserve: bool, payment: PaymentId, order: OrderId, here: bool) {
        let (code, today) = (self.code_of(payment), self.today(payer));
        *self.unanswered.entry(today).or_default() += 1;
        let status = ModelStatus::Requested { wrong: 0, until: self.now().plus_ms(CONFIRM_WITHIN_MS) };
        self.requests.push(ModelConfirmation { payer, code, pieces, reserve, payment, order, here, status });
    }

    fn reply(&mut self, payer: u64, code: u32, agreed: bool) -> Result<(), TestCaseError> {
        let outcome = self.world.submit(Command::Confirm(command::Confirm {
            msisdn: msisdn(44, payer),
            order: None,
            code,
            agreed,
        }));
        let now = self.now();
        if self.open(payer).next().is_none() {
            prop_assert_eq!(outcome, Outcome::Refused(Refusal::NothingToConfirm));
            return Ok(());
        }
        let today = self.today(payer);
        let compared = self.compared.get(&today).copied().unwrap_or(0) + self.open(payer).count();
        if compared > 15 {
            prop_assert_eq!(outcome, Outcome::Refused(Refusal::SmsCodesLocked));
            return Ok(());
        }
        let has_code = |requested: &ModelConfirmation| {
            requested.payer == payer
                && requested.code == code
                && matches!(requested.status, ModelStatus::Requested { .. })
        };
        let Some(which) = self.requests.iter().position(has_code) else {
            prop_assert_eq!(outcome, Outcome::Refused(Refusal::WrongCode));
            self.compared.insert(today, compared);
            for requested in self.requests.iter_mut().filter(|requested| requested.payer == payer) {
                if let ModelStatus::Requested { wrong, until } = requested.status {
                    let wrong = wrong + 1;
                    requested.status = if wrong >= CODE_FAILURES_MAX {
                        ModelStatus::Cancelled
                    } else {
                        ModelStatus::Requested { wrong, until }
                    };
                }
            }
            return Ok(());
        };
        self.unanswered.entry(today).and_modify(|count| *count = count.saturating_sub(1));
        let funds = self.available(payer);
        let requested = &mut self.requests[which];
        let enough = funds >= i64::from(requested.pieces) * PRICE;
        let is_reply = matches!(outcome, Outcome::ConfirmationReply(_));
        prop_assert_eq!(is_reply, !agreed || enough, "{:?}", outcome);
        requested.status = match (agreed && enough, requested.reserve) {
            (false, _) => ModelStatus::Cancelled,
            (true, true) => ModelStatus::Held { until: requested.here.then(|| now.plus_ms(RESERVED_MS)) },
            (true, false) => ModelStatus::Paid,
        };
        Ok(())
    }

    fn check(&self) -> Result<(), TestCaseError> {
        let state = &self.world.state;
        prop_assert_eq!(state.check_all(), Ok(()));
        for payer in [0, 1] {
            let account = state.select_account(msisdn(44, payer), STORED_VALUE).expect("opened");
            prop_assert_eq!(account.available, Money::yuan(self.available(payer)), "of {}", payer);
            let open: Vec<_> = self.open(payer).map(|requested| requested.payment).collect();
            let is: Vec<_> = state.confirmations_of(msisdn(44, payer)).map(|row| row.payment).collect();
            prop_assert_eq!(is.len(), open.len(), "{:?} and {:?}", is, open);
        }
        for requested in &self.requests {
            let payment = state.payment(requested.payment).map(|payment| payment.status);
            let fits = match requested.status {
                ModelStatus::Requested { .. } => payment.is_none(),
                ModelStatus::Held { .. } => payment == Some(PaymentStatus::Reserved),
                ModelStatus::Paid => matches!(payment, Some(PaymentStatus::Captured | PaymentStatus::Reserved)),
                ModelStatus::Delivered => payment == Some(PaymentStatus::Captured),
                ModelStatus::Cancelled => {
                    let over = [PaymentStatus::Reversed, PaymentStatus::Released];
                    payment.is_some_and(|is| over.contains(&is) || matches!(is, PaymentStatus::Declined(_)))
                }
            };
            prop_assert!(fits, "{:?} and its payment is {:?}", requested, payment);
            if let Some(order) = state.order(requested.order) {
                let is_reserved = order.status == OrderStatus::Reserved;
                prop_assert_eq!(is_reserved, requested.here && matches!(requested.status, ModelStatus::Held { .. }));
            }
        }
        Ok(())
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, ..ProptestConfig::default() })]

    #[test]
    fn money_moves_only_with_the_subscribers_code(steps in prop::collection::vec(step(), 1..60)) {
        let mut fixture = Fixture::new();
        for step in &steps {
            fixture.run(step)?;
            fixture.check()?;
        }
        let codes: BTreeMap<_, _> = fixture.requests.iter().map(|requested| (requested.payment, requested.code)).collect();
        prop_assert_eq!(codes.len(), fixture.requests.len(), "each payment has one confirmation");
    }
}

#[test]
fn step_up_code_after_another_subscribers_payment_cannot_be_computed_from_an_earlier_copy() {
    let mut backup = World::new(44);
    let policy = mpss_domain::policy::ApplyPolicy::of("step_up.enabled=true step_up.sms_above=5.00");
    assert_eq!(backup.submit(Command::ApplyPolicy(Box::new(policy))), Outcome::Done);
    let (victim, other) = (msisdn(44, 0), msisdn(44, 1));
    for number in [victim, other] {
        let account = backup.open(number, None);
        backup.top_up(account, 100);
    }
    let transfer = |payer, payee, yuan| {
        Command::Transfer(command::TransferOrder {
            payer,
            payee,
            payee_home: province(44),
            epoch: 0,
            amount: Money::yuan(yuan),
            password_check: RIGHT,
        })
    };
    let [first, second] = [1, 2].map(|yuan| {
        let mut world = backup.clone();
        world.submit(transfer(other, victim, yuan));
        world.submit(transfer(victim, other, 6));
        world.state.confirmations_of(victim).next().cloned().expect("the transfer needs a code")
    });
    assert_eq!(first.payment, second.payment);
    assert_ne!(first.code, second.code);
}
