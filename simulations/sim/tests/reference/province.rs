//! One province: the real state, its reference model, and the ids that the walk has seen.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::pin_cards::card::{CardLine, CardNumber, CardResult};
use mpss_domain::orders::{OrderEvent, ReversalReason};
use mpss_domain::state::journal::{AccountChange, JournalBody};
use mpss_domain::{
    AccountId, Batch, Command, CommandEnvelope, JournalRecord, LogTime, OrderId, Outcome, PasswordCheck, ProductId,
    ProvinceId, RefundId, Refusal, Reply, Request, SpId, State, TransferId, command,
};
use mpss_sim::reference::Reference;

use super::draw::Draw;

/// 2026-11-23 10:00 in China.
pub(crate) const START: LogTime = LogTime(1_795_399_200_000);

/// Prefix of the events that count the model's omissions.
pub(crate) const OMITTED: &str = "not compared: ";

pub(crate) struct Province {
    pub(crate) id: ProvinceId,
    pub(crate) state: State,
    pub(crate) reference: Reference,
    /// The leader's clock.
    pub(crate) at: LogTime,
    pub(crate) accounts: Vec<AccountId>,
    pub(crate) sps: Vec<SpId>,
    pub(crate) products: Vec<ProductId>,
    pub(crate) orders: Vec<OrderId>,
    pub(crate) refunds: Vec<(OrderId, RefundId)>,
    pub(crate) transfers: Vec<TransferId>,
    /// Card batches that were submitted.
    pub(crate) loads: Vec<Command>,
    /// Numbers of loaded cards.
    numbers: BTreeSet<(SpId, CardNumber)>,
    /// Requests that were sent, and when.
    pub(crate) sent: Vec<(Request, LogTime)>,
    applied_commands: Vec<Command>,
    pub(crate) commands: u64,
    pub(crate) seen: BTreeMap<String, u64>,
    pub(crate) difference: Option<String>,
}

impl Province {
    pub(crate) fn new(code: u8) -> Self {
        let id = ProvinceId::new(code).expect("a province");
        Self {
            id,
            state: State::new(id),
            reference: Reference::new(id),
            at: START,
            accounts: Vec::new(),
            sps: Vec::new(),
            products: Vec::new(),
            orders: Vec::new(),
            refunds: Vec::new(),
            transfers: Vec::new(),
            loads: Vec::new(),
            numbers: BTreeSet::new(),
            sent: Vec::new(),
            applied_commands: Vec::new(),
            commands: 0,
            seen: BTreeMap::new(),
            difference: None,
        }
    }

    /// Applies one log entry to the state and the model.
    pub(crate) fn entry(&mut self, commands: Vec<CommandEnvelope>) -> Vec<Reply> {
        let (index, batch) = (self.state.index() + 1, Batch { at: self.at, commands });
        let applied = self.state.apply(index, &batch);
        let comparison = self.reference.compare(&batch, &applied.replies, &applied.journal, &self.state);
        comparison.omissions.iter().for_each(|what| self.note(&format!("{OMITTED}{what}")));
        let mut differences = comparison.differences.into_iter().chain(comparison.unexplained);
        if let Some(first) = differences.next().or_else(|| self.reference.check_state().pop()) {
            self.difference.get_or_insert(format!("province {}: {first}", self.id));
        }
        self.commands += batch.commands.len() as u64;
        for (command, reply) in batch.commands.iter().zip(&applied.replies) {
            self.harvest(command, reply);
        }
        let only_time = batch.commands.iter().all(|command| command.command == Command::Tick);
        for record in &applied.journal {
            self.harvest_record(record, only_time);
        }
        applied.replies
    }

    /// Applies one command, with or without a request id.
    pub(crate) fn propose(&mut self, draw: &mut Draw, command: impl Into<CommandEnvelope>) -> Outcome {
        let command: CommandEnvelope = command.into();
        let request = (!draw.one_in(3)).then(|| self.new_request(draw, &command.command));
        self.entry(vec![CommandEnvelope { request, ..command }]).remove(0).outcome
    }

    /// Applies one command that is idempotent without a request id.
    pub(crate) fn propose_internal(&mut self, command: Command) -> Outcome {
        self.entry(vec![CommandEnvelope::internal(command)]).remove(0).outcome
    }

    fn new_request(&mut self, draw: &mut Draw, command: &Command) -> Request {
        let request = Request { key: u128::from(draw.bits()), content: draw.bits() };
        self.sent.push((request, self.at));
        self.applied_commands.push(command.clone());
        request
    }

    /// Repeats an earlier request id, with the same or other content.
    pub(crate) fn again(&mut self, draw: &mut Draw) {
        let Some(position) = self.sent.len().checked_sub(1) else { return };
        let back = if draw.one_in(2) { draw.below(8) } else { draw.below(position as u64 + 1) };
        let position = position.saturating_sub(usize::try_from(back).expect("small"));
        let ((mut request, sent_at), mut command) = (self.sent[position], self.applied_commands[position].clone());
        match draw.below(6) {
            0 => request.content ^= 1,
            1 => {
                command = self.applied_commands
                    [usize::try_from(draw.below(self.applied_commands.len() as u64)).expect("small")]
                .clone()
            }
            _ => {}
        }
        let age = self.state.now().ms_since(sent_at);
        let window = self.state.policy().duplicate_window_ms;
        let reply = self.entry(vec![CommandEnvelope::new(Some(request), command)]).remove(0);
        let after = age > window;
        if after {
            self.note(if reply.replayed { "again after the window" } else { "pruned after the window" });
        }
        if !reply.replayed {
            self.sent[position].1 = self.at;
        }
    }

    /// Returns a password check: usually correct, sometimes wrong or for an old password.
    pub(crate) fn password_check(&self, draw: &mut Draw, account: Option<AccountId>) -> PasswordCheck {
        let owner = account.and_then(|id| self.state.account(id)).map(|account| account.msisdn);
        self.password_check_of(draw, owner)
    }

    pub(crate) fn password_check_of(&self, draw: &mut Draw, owner: Option<mpss_domain::Msisdn>) -> PasswordCheck {
        let subscriber = owner.and_then(|msisdn| self.state.subscriber(msisdn));
        let version = subscriber.map_or(0, |subscriber| subscriber.credential.version);
        let stale = u32::from(version > 0 && draw.one_in(15));
        PasswordCheck { verifier_version: version - stale, matches: !draw.one_in(7), by_owner: draw.one_in(2) }
    }

    /// Submits a series of wrong passwords; the last may be correct.
    pub(crate) fn guess(&mut self, draw: &mut Draw, account: AccountId) {
        let PasswordCheck { verifier_version, by_owner, .. } = self.password_check(draw, Some(account));
        let times = 4 + draw.below(4);
        for time in 1..=times {
            let matches = time == times && draw.one_in(2);
            let check_result = PasswordCheck { verifier_version, matches, by_owner };
            self.propose(
                draw,
                Command::UnfreezeAccount(command::UnfreezeAccount { account, password_check: check_result }),
            );
        }
    }

    pub(crate) fn note(&mut self, what: &str) {
        *self.seen.entry(what.to_owned()).or_default() += 1;
    }

    fn harvest(&mut self, command: &CommandEnvelope, reply: &Reply) {
        let what = match &reply.outcome {
            Outcome::Refused(refusal) => refusal.code(),
            Outcome::OrderDeclined(..) => "order_declined",
            Outcome::Account(_) => "account",
            Outcome::ToppedUp { .. } => "topped_up",
            Outcome::Sp(_) => "sp",
            Outcome::Product(_) => "product",
            Outcome::Order(_) => "order",
            Outcome::Refund(..) => "refund",
            Outcome::Paid(_) => "paid",
            Outcome::Reversed => "reversed",
            Outcome::Refunded => "refunded",
            Outcome::Transfer(_) => "transfer",
            Outcome::Credited(_) => "credited",
            Outcome::PaymentPending(_) => "pending",
            Outcome::Held(_) => "held",
            Outcome::Binding(_) => "binding",
            Outcome::Award(_) => "award",
            Outcome::Pool { .. } => "pool",
            Outcome::CardsLoaded(_) => "cards loaded",
            Outcome::CardsRevealed(_) => "cards revealed",
            Outcome::TicketChecked(..) => "ticket checked",
            Outcome::TopUpAccepted(_) => "top-up accepted",
            Outcome::BindingRequest(_) => "binding request",
            Outcome::PaymentCode(_) => "payment code",
            Outcome::Upp(_) => "order of the UPP",
            Outcome::ConfirmationRequested(_) => "confirmation requested",
            Outcome::StepUpRequested(_) => "step-up requested",
            Outcome::ConfirmationReply(_) => "word",
            Outcome::InboundSms { .. } => "inbound SMS",
            Outcome::DeadlineChanged { .. } => "deadline changed",
            Outcome::SpApplication(_) => "application",
            Outcome::Corporate(_) => "corporate customer",
            Outcome::WorkOrder(_) | Outcome::CallRouted(_) => "work order",
            Outcome::Dispute(_) => "dispute",
            Outcome::Backtest(_) => "backtest",
            Outcome::SmsAccepted(_) => "texts of an SP",
            Outcome::Payer(_) | Outcome::Prepayment(..) => "payer account",
            Outcome::ApprovalPending(_) => "approval pending",
            Outcome::FileImported { .. }
            | Outcome::Adjustment(_)
            | Outcome::Settlement(_)
            | Outcome::PayoutFile(_)
            | Outcome::CdrFile(_) => "accounting",
            Outcome::IncidentRefunded(_) => "incident refunded",
            Outcome::MembersSet(_) => "members set",
            Outcome::Terminal(_) => "terminal",
            Outcome::PhoneOrderRefused(_) => "phone order refused",
            Outcome::Done => "done",
            Outcome::CredentialEnded => "credential ended",
            Outcome::NotInMemory => "not in memory",
        };
        self.note(what);
        if reply.replayed {
            self.note("again");
            return;
        }
        let named = match command.command {
            Command::ReverseOrder(command::ReverseOrder { order, .. })
            | Command::RefundOrder(command::RefundOrder { order, .. }) => Some(order),
            _ => None,
        };
        let ours = named.is_some_and(|order| self.orders.contains(&order));
        if ours && reply.outcome == Outcome::Refused(Refusal::OrderNotFound) {
            self.note("pruned row");
        }
        match (&command.command, &reply.outcome) {
            (Command::LoadCards(command::LoadCards { product, lines, .. }), Outcome::CardsLoaded(results)) => {
                let sp = self.state.product(*product).map(|product| product.terms().sp);
                for (line, result) in lines.iter().zip(results) {
                    self.harvest_card(sp, line, *result);
                }
            }
            (Command::OpenAccount(_), Outcome::Account(view)) => self.accounts.push(view.account.id),
            (Command::AdmitSp(_), Outcome::Sp(id)) => self.sps.push(*id),
            (
                Command::UploadProduct(command::UploadProduct { target: command::UploadTarget::New, .. }),
                Outcome::Product(id),
            ) => self.products.push(*id),
            (Command::PlaceOrder(purchase), Outcome::Order(id)) => {
                match purchase.kind {
                    mpss_domain::PurchaseKind::Shipped(..) => self.note("product to be shipped"),
                    mpss_domain::PurchaseKind::Bill { .. } => self.note("bill"),
                    _ => {}
                }
                if self.state.draw_of(*id).is_some() {
                    self.note("bet on a draw");
                }
                self.orders.push(*id);
            }
            (Command::RefundOrder(_), Outcome::Refund(order, refund)) => self.refunds.push((*order, *refund)),
            (Command::Transfer(_), Outcome::Transfer(id)) => self.transfers.push(*id),
            _ => {}
        }
    }

    fn harvest_card(&mut self, sp: Option<SpId>, line: &CardLine, result: CardResult) {
        self.note(&format!("card {}", result.name()));
        if let (Some(sp), CardLine::Card(card), CardResult::Loaded) = (sp, line, result)
            && !self.numbers.insert((sp, card.number))
        {
            self.note("a number again");
        }
    }

    fn harvest_record(&mut self, record: &JournalRecord, only_time: bool) {
        if let JournalBody::OrderMoved { order, event: OrderEvent::DeliveryRequested } = record.body
            && self.state.draw_of(order).is_some_and(|draw| draw.closes_at <= record.at)
        {
            self.note("paid after the close");
        }
        if let JournalBody::CallMoved { call, step, phase } = record.body
            && let Some(rail) = self.state.call(call).map(|call| call.rail)
        {
            self.note(&format!("{rail:?} {} {}", step.name(), phase.name()));
        }
        let what = match &record.body {
            JournalBody::OrderMoved { event: OrderEvent::Charged(_), .. } => "charged",
            JournalBody::AccountChanged { change: AccountChange::Unfrozen, .. } if only_time => "unfrozen by timer",
            JournalBody::OrderMoved { event: OrderEvent::Shipped, .. } => "shipped",
            JournalBody::OrderMoved { event: OrderEvent::Received, .. } if only_time => "received by timer",
            JournalBody::OrderMoved { event: OrderEvent::Received, .. } => "received",
            JournalBody::OrderMoved { event: OrderEvent::LatePayment, .. } => "late payment",
            JournalBody::OrderMoved { event: OrderEvent::LateAcceptance, .. } => "late acceptance",
            JournalBody::OrderMoved { event: OrderEvent::ReversalRequested(_, reason), .. } => match reason {
                ReversalReason::DeliveryTimedOut => "delivery timed out",
                ReversalReason::PaymentUnknown => "payment given up",
                _ => return,
            },
            _ => return,
        };
        self.note(what);
    }

    /// Returns an existing or an unknown order id.
    pub(crate) fn some_order(&self, draw: &mut Draw) -> OrderId {
        let unknown_number = OrderId::issue(self.at, self.id, 9_999);
        if draw.one_in(12) { unknown_number } else { draw.recent(&self.orders).unwrap_or(unknown_number) }
    }

    pub(crate) fn some_account(&self, draw: &mut Draw) -> AccountId {
        let unknown_number = AccountId::issue(self.at, self.id, 9_999);
        if draw.one_in(15) { unknown_number } else { draw.recent(&self.accounts).unwrap_or(unknown_number) }
    }
}
