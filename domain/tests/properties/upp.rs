//! The UPP's books agree with a home province's, despite duplicated, late, reordered or lost requests, rails that
//! respond late or never, duplicate notifications, and a crash after every command.
//!
//! The UPP retries each request under its own number until it gets a response. At the end nothing is open, and the
//! UPP's view of each order equals the amount that the payer paid.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use mpss_domain::accounts::Tier;
use mpss_domain::rails::call::{Call, CallReport, CallResult, CallStep, Phase};
use mpss_domain::rails::funding::{Billing, Card, FundingSource};
use mpss_domain::rails::upp::{PayUpp, UppResult};
use mpss_domain::{
    AccountKind, CallId, Command, Effect, EffectId, LogTime, Money, Outcome, PaymentStatus, Refusal, UppNumber, command,
};
use mpss_mutants::Mutant;

use crate::properties::card_rush::Draw;
use crate::properties::crashing::CrashingReplica;
use crate::properties::world::{RIGHT, World, msisdn};

const KINDS: [AccountKind; 3] = [AccountKind::StoredValue, AccountKind::Communication, AccountKind::Bank];

/// A model of the system behind a rail. It executes each call once by its id, even if duplicated or late.
#[derive(Default)]
struct Peer {
    responses: BTreeMap<CallId, CallResult>,
    /// Calls that were undone, and are refused from then on.
    forbidden: BTreeSet<CallId>,
    /// The net amount that each call debited, in fen.
    moved: BTreeMap<CallId, i64>,
}

impl Peer {
    fn work(&mut self, call: &Call, declines: bool) -> CallResult {
        if let Some(known) = self.responses.get(&call.id) {
            return known.clone();
        }
        let fen = call.amount.as_fen();
        let of = call.original.as_ref().map(|original| original.call);
        let response = if call.step.is_authorization() && (declines || self.forbidden.contains(&call.id)) {
            CallResult::Declined(Refusal::DeclinedByProvider)
        } else {
            let moved = match call.step {
                CallStep::Debit | CallStep::Capture => fen,
                CallStep::Void | CallStep::Refund | CallStep::Credit => -fen,
                CallStep::Hold | CallStep::Release | CallStep::Mandate | CallStep::EndMandate => 0,
                CallStep::Undo => {
                    let of = of.expect("it is about a call");
                    self.forbidden.insert(of);
                    -self.moved.get(&of).copied().unwrap_or_default()
                }
            };
            self.moved.insert(call.id, moved);
            CallResult::Approved { reference: "X".into() }
        };
        self.responses.insert(call.id, response.clone());
        response
    }
}

/// One order in the UPP's books.
struct UppSide {
    request: PayUpp,
    reversal: Option<UppNumber>,
    /// Each refund the UPP has decided on, and whether it was acknowledged.
    refunds: Vec<(UppNumber, Money, bool)>,
    /// `true` once a response reported the payment as pending.
    pending: bool,
    /// Whether the payment succeeded, according to the last response or a notification.
    paid: Option<bool>,
    reversed: bool,
    notifications: Vec<UppResult>,
}

struct Race {
    replica: CrashingReplica,
    draw: Draw,
    peer: Peer,
    orders: Vec<UppSide>,
    /// Requests that have no response yet. They are delivered in random order.
    wants: Vec<(usize, Command)>,
    late: VecDeque<CallReport>,
    put_in: i64,
    counts: BTreeMap<&'static str, u32>,
}

fn number(text: &str) -> UppNumber {
    text.parse().expect("a number")
}

impl Race {
    fn new(seed: u64, orders: usize) -> Self {
        let mut world = World::new(44);
        let mut put_in = 0;
        for n in 0..4 {
            let phone = msisdn(44, n);
            let account = world.open(phone, None);
            let yuan = if n == 3 { 10 } else { 900 };
            world.top_up(account, yuan);
            put_in += yuan * 100;
            let card = Card {
                bank: "01020000".into(),
                token: "6200000000000000001".into(),
                last_four: "1234".into(),
                bank_name: None,
                pre_freeze: n % 2 == 0,
            };
            for source in [FundingSource::PhoneBill(Billing::Postpaid), FundingSource::Card(Box::new(card))] {
                world.open_external(phone, Tier::Basic, source);
            }
        }
        let mut race = Self {
            replica: CrashingReplica::of(world),
            draw: Draw(seed),
            peer: Peer::default(),
            orders: Vec::new(),
            wants: Vec::new(),
            late: VecDeque::new(),
            put_in,
            counts: BTreeMap::new(),
        };
        for order in 0..orders {
            race.order(order);
        }
        race
    }

    /// Creates a UPP order and queues its requests, some of them twice.
    fn order(&mut self, at: usize) {
        let payer = u64::try_from(self.draw.below(4)).expect("small");
        let request = PayUpp {
            number: number(&format!("N{at}")),
            msisdn: msisdn(44, payer),
            kind: Some(KINDS[self.draw.below(3)]),
            amount: Money::fen(100 + i64::try_from(self.draw.below(500)).expect("small")),
            title: "national product".into(),
            password_check: RIGHT,
        };
        let (order, phone) = (request.number, request.msisdn);
        let mut wants = vec![Command::PayUpp(Box::new(request.clone()))];
        let reversal = self.draw.percent(35).then(|| number(&format!("V{at}")));
        if let Some(reversal) = reversal {
            wants.push(Command::ReverseUpp(command::ReverseUpp {
                number: order,
                msisdn: phone,
                reversal,
                note: String::new(),
            }));
        }
        let mut refunds = Vec::new();
        for part in 0..self.draw.below(3) {
            let refund = number(&format!("R{at}-{part}"));
            let amount = Money::fen(1 + i64::try_from(self.draw.below(300)).expect("small"));
            wants.push(Command::RefundUpp(command::RefundUpp { number: order, msisdn: phone, refund, amount }));
            refunds.push((refund, amount, false));
        }
        if self.draw.percent(60) {
            wants.push(Command::ConfirmUpp(command::ConfirmUpp { number: order, msisdn: phone }));
        }
        for command in wants {
            for _ in 0..1 + self.draw.below(2) {
                self.wants.push((at, command.clone()));
            }
        }
        let pending = false;
        let paid = None;
        let reversed = false;
        let webhooks = Vec::new();
        self.orders.push(UppSide { request, reversal, refunds, pending, paid, reversed, notifications: webhooks });
    }

    fn submit_request(&mut self) {
        let index = self.draw.below(self.wants.len());
        if self.draw.percent(10) {
            return;
        }
        let (at, command) = self.wants[index].clone();
        let outcome = self.replica.submit(command.clone());
        if self.draw.percent(10) {
            // The command is committed but its response is lost, so the UPP retries.
            return;
        }
        let side = &mut self.orders[at];
        let what = match (&command, &outcome) {
            // The payment is still pending, so the request is retried later.
            (Command::RefundUpp(_) | Command::ConfirmUpp(_), Outcome::Refused(Refusal::WrongOrderStatus)) => return,
            (Command::PayUpp(_), Outcome::Upp(view)) => {
                assert!(!side.reversed, "{} was reversed, but the response is {:?}", view.number, view.status);
                if view.status == PaymentStatus::Pending {
                    side.pending = true;
                } else {
                    side.paid = Some(true);
                }
                view.status.name()
            }
            (Command::PayUpp(_), Outcome::Refused(refusal)) => {
                side.paid = Some(false);
                refusal.code()
            }
            (Command::ReverseUpp(_), Outcome::Upp(_)) => {
                (side.reversed, side.paid) = (true, Some(false));
                "reversal"
            }
            (Command::RefundUpp(command::RefundUpp { refund, .. }), Outcome::Upp(_)) => {
                side.refunds.iter_mut().filter(|(known, ..)| known == refund).for_each(|(.., done)| *done = true);
                "refund"
            }
            (Command::ConfirmUpp(_), Outcome::Upp(_)) => "confirmation",
            (_, Outcome::Refused(refusal)) => refusal.code(),
            other => panic!("{other:?}"),
        };
        *self.counts.entry(what).or_default() += 1;
        self.wants.swap_remove(index);
    }

    fn drive(&mut self, id: CallId) {
        self.replica.submit(Command::BeginCalls(command::BeginCalls { calls: vec![id] }));
        let call = self.replica.state.call(id).expect("it is retained").clone();
        let declines = self.draw.percent(15);
        let response = match (call.phase, self.draw.below(100)) {
            (Phase::Sent | Phase::Querying, 0..30) => CallResult::NoResponse,
            (Phase::Sent, 30..45) => {
                let response = self.peer.work(&call, declines);
                self.late.push_back(CallReport { call: id, result: response });
                CallResult::NoResponse
            }
            (Phase::Sent, _) => self.peer.work(&call, declines),
            (Phase::Querying, _) => self.peer.responses.get(&id).cloned().unwrap_or(CallResult::NotFound),
            _ => return,
        };
        if !self.draw.percent(10) {
            self.replica.submit(Command::RecordCalls(command::RecordCalls {
                results: vec![CallReport { call: id, result: response }],
            }));
        }
    }

    /// Delivers one notification to the UPP. The acknowledgement is sometimes lost.
    fn notify(&mut self) {
        let webhooks = self.replica.state.effects_from(EffectId(0)).filter_map(|row| match row.effect {
            Effect::NotifyUpp { payment, number, result } => Some((row.id, payment, number, result)),
            _ => None,
        });
        let webhooks: Vec<_> = webhooks.collect();
        let Some((id, payment, number, result)) = webhooks.get(self.draw.below(webhooks.len().max(1))).copied() else {
            return;
        };
        let side = self.orders.iter_mut().find(|side| side.request.number == number).expect("an order of the UPP");
        assert_eq!(self.replica.state.upp_order(number).map(|row| row.payment), Some(payment));
        side.notifications.push(result);
        if side.paid.is_none() {
            side.paid = Some(result == UppResult::Paid);
        }
        if self.draw.percent(70) {
            self.replica.submit(Command::AcknowledgeEffects(command::AcknowledgeEffects { effects: vec![id] }));
        }
    }

    fn run(&mut self) {
        loop {
            let open: Vec<_> = self.replica.state.calls().filter(|call| call.next_at > LogTime(0)).collect();
            let due: Vec<_> = open.iter().filter(|call| call.next_at <= self.replica.at).map(|call| call.id).collect();
            let next = open.iter().map(|call| call.next_at).min();
            let has_notifications =
                self.replica.state.effects_from(EffectId(0)).any(|row| matches!(row.effect, Effect::NotifyUpp { .. }));
            match self.draw.below(10) {
                0..4 if !self.wants.is_empty() => self.submit_request(),
                4..7 if !due.is_empty() => {
                    let call = due[self.draw.below(due.len())];
                    self.drive(call);
                }
                7 if !self.late.is_empty() => {
                    let response = self.late.pop_front().expect("there is one");
                    if self.draw.percent(30) {
                        self.late.push_back(response.clone());
                    }
                    self.replica.submit(Command::RecordCalls(command::RecordCalls { results: vec![response] }));
                }
                8 if has_notifications => self.notify(),
                _ if due.is_empty() && self.wants.is_empty() && self.late.is_empty() && !has_notifications => {
                    match next {
                        Some(next) => self.replica.at = self.replica.at.max(next),
                        None => return,
                    }
                }
                _ => self.replica.at = self.replica.at.plus_ms(500),
            }
        }
    }

    /// Compares the UPP's books with the payments, order by order, and returns a summary.
    fn compare_books(&self) -> String {
        let state = &self.replica.state;
        let (mut owed, mut of_wallets) = (0, 0);
        let mut ends = BTreeMap::<&str, u32>::new();
        for side in &self.orders {
            let number = side.request.number;
            let view = state.upp_view(number).expect("every order came at last");
            *ends.entry(view.status.name()).or_default() += 1;
            let is_paid = matches!(
                view.status,
                PaymentStatus::Captured
                    | PaymentStatus::Reserved
                    | PaymentStatus::PartlyRefunded
                    | PaymentStatus::Refunded
            );
            assert_eq!(side.paid, Some(is_paid), "the UPP believes that of {view:?}");
            if let Some(reversal) = side.reversal.filter(|_| side.reversed) {
                assert_eq!((view.reversal, is_paid), (Some(reversal), false), "{view:?}");
            }
            let acknowledged: Money =
                side.refunds.iter().filter(|(.., done)| *done).map(|(_, amount, _)| *amount).sum();
            assert_eq!(view.refunded, acknowledged, "{view:?}");
            assert!(acknowledged <= side.request.amount, "{view:?}");
            if is_paid {
                assert_eq!(view.amount, side.request.amount);
                let left = (view.amount - acknowledged).as_fen();
                owed += i128::from(left);
                of_wallets += if side.request.kind == Some(AccountKind::StoredValue) { left } else { 0 };
            }
            assert!(side.notifications.windows(2).all(|pair| pair[0] == pair[1]), "{number}: {:?}", side.notifications);
            assert!(
                !side.pending || !side.notifications.is_empty() || side.reversed,
                "{number} was pending, and the UPP was never notified of the outcome"
            );
        }
        let books = state.trial_balance();
        let balance =
            |name: &str| books.lines.iter().find(|line| line.name == name).map_or(0, |line| line.debit - line.credit);
        assert_eq!(-balance("due_to:upp"), owed, "amount owed to the UPP");
        let wallets: Money = state.accounts().map(|account| account.available + account.held).sum();
        assert_eq!(wallets.as_fen(), self.put_in - of_wallets, "wallet balances");
        let clearing: i128 =
            books.lines.iter().filter(|line| line.name.starts_with("rail_")).map(|line| line.debit - line.credit).sum();
        // An unconfirmed hold is in our ledger, but the peer has not debited it yet.
        let held: i64 = state
            .upp_orders()
            .filter_map(|row| state.payment(row.payment))
            .filter(|payment| payment.status == PaymentStatus::Reserved)
            .map(|payment| payment.amount.as_fen())
            .sum();
        let debited: i64 = self.peer.moved.values().sum();
        assert_eq!(i128::from(debited + held), clearing, "external debits");
        assert_eq!(i128::from(debited + held + of_wallets), owed);
        format!("{ends:?}, {owed} fen, {:?}", self.counts)
    }
}

#[test]
#[expect(clippy::print_stdout, reason = "prints the counts")]
fn upp_books_match_payments_under_faults() {
    for seed in 1..=8 {
        let mut race = Race::new(seed, 60);
        race.run();
        let summary = race.compare_books();
        println!("seed {seed}: {} entries, {summary}", race.replica.state.index());
        for what in ["pending", "captured", "reversal", "refund", "confirmation", "already_reversed"] {
            assert!(race.counts.contains_key(what), "nothing was {what}: {summary}");
        }
    }
}

pub(crate) fn run_with(mutant: Mutant) {
    for seed in 1..=6 {
        let mut race = Race::new(seed, 60);
        mutant.plant();
        race.run();
        race.compare_books();
    }
}
