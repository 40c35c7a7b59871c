//! Accounting hooks for business events. Each records an event's CDR, clearing entries, and pending or in-flight
//! amounts. The business rules call them along with their ledger postings.

use mpss_mutants::{Mutant, is_planted};

use crate::accounting::cdrs::{Cdr, CdrKind, Source, write as cdrs};
use crate::accounting::clearing::{ClearingEntry, ClearingKind, Detail, provinces, write};
use crate::accounting::counterparty::Counterparty;
use crate::accounting::fees::accrue;
use crate::accounting::notes::Note;
use crate::accounting::settlement::expected;
use crate::accounts::transfer::Transfer;
use crate::base::ids::{
    AccountId, AnyId, AwardId, CallId, IssuedId, Msisdn, OrderId, PaymentId, ProvinceId, RailName, SpId, TopUpId,
    TransferId, WithdrawalId,
};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::compliance::automatic_limits;
use crate::corporate::{bill_refunds, uncoverable};
use crate::ledger::LedgerAccount;
use crate::orders::{Order, OrderEvent, OrderStatus};
use crate::rails::call::{Call, CallStep, Subject};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::statistics::{PurchaseResult, count};

/// Runs a command with its note, and stores the data that later CDRs need.
pub(crate) fn with_note(state: &mut State, note: Note, run: impl FnOnce(&mut State) -> Outcome) -> Outcome {
    let is_known = |state: &State, id| state.payment(id).is_some() || state.confirmation(id).is_some();
    // Only the message that creates a payment or a prize may describe it.
    let notes = match note {
        Note::Product(id, product_details) if !is_known(state, id) => (Some((id, product_details)), None),
        Note::Tax(id, tax) if state.prize(id).is_none() && tax.check_request().is_ok() => (None, Some((id, tax))),
        Note::Days(days) => {
            state.entry.notes.days = days;
            (None, None)
        }
        Note::CaptureBy(at) => {
            state.entry.notes.capture_by = Some(at);
            (None, None)
        }
        Note::Product(..) | Note::Tax(..) => (None, None),
    };
    (state.entry.notes.product_details, state.entry.notes.tax) = notes;
    let outcome = run(state);
    if !matches!(outcome, Outcome::Refused(_)) {
        state.entry.digest.feed(&notes);
        notes.0.map(|(id, product_details)| state.accounting.cdrs.product_details.insert(id, product_details));
        notes.1.map(|(id, tax)| state.accounting.cdrs.taxes.insert(id, tax));
    }
    outcome
}

/// Saves the product details of `order` for this command's CDRs, while the order is removed from its table.
pub(crate) fn note_product_details(state: &mut State, order: &Order) {
    state.entry.notes.product_details =
        state.product_details_of(order).map(|product_details| (order.payment, product_details));
}

/// The effect of a payment on the account of its creditor.
#[derive(Debug, Clone, Copy)]
pub(crate) enum PayableChange {
    /// Posted and captured in one step.
    Debited,
    /// Posted while a rail only holds the money.
    Held,
    /// A held amount is captured, less `rest`.
    Captured { rest: Money },
    /// A held amount is released.
    Released,
    /// A captured amount is reversed.
    Reversed(AnyId),
    /// Part of a captured amount is refunded.
    Refunded(AnyId),
    /// The part of a captured hold that this order has not charged is returned.
    RestReturned(OrderId),
}

/// Home province: records that a payment moved `amount` on the account `against`.
pub(crate) fn payment_moved(
    state: &mut State,
    id: PaymentId,
    against: LedgerAccount,
    how: PayableChange,
    amount: Money,
) {
    match how {
        PayableChange::Debited | PayableChange::Captured { .. } => automatic_limits::hooks::count_purchase(state, id),
        PayableChange::Reversed(_) => automatic_limits::hooks::uncount_purchase(state, id),
        PayableChange::Refunded(_) => automatic_limits::hooks::uncount_if_refunded(state, id),
        PayableChange::Held | PayableChange::Released | PayableChange::RestReturned(_) => {}
    }
    let payment = AnyId::of(id);
    match against {
        LedgerAccount::SpPayable(sp) => {
            write::party_mut(state, &Counterparty::Sp(sp)).pending += match how {
                PayableChange::Debited | PayableChange::Held => amount,
                PayableChange::Captured { rest } => -rest,
                PayableChange::Released
                | PayableChange::Reversed(_)
                | PayableChange::Refunded(_)
                | PayableChange::RestReturned(_) => -amount,
            };
        }
        LedgerAccount::DueTo(peer) => {
            provinces::clear_in_flight(state, payment);
            match how {
                PayableChange::Debited | PayableChange::Captured { .. } => {
                    provinces::record_inbound(state, peer, ClearingKind::Purchase, payment, amount)
                }
                PayableChange::Held => provinces::mark_in_flight(state, payment, against, amount),
                PayableChange::Released => {}
                PayableChange::Reversed(reversal) => {
                    provinces::record_inbound(state, peer, ClearingKind::Reversal, reversal, amount)
                }
                PayableChange::RestReturned(order) => {
                    provinces::record_inbound(state, peer, ClearingKind::Reversal, AnyId::of(order), amount)
                }
                PayableChange::Refunded(refund) => {
                    provinces::record_inbound(state, peer, ClearingKind::Refund, refund, amount)
                }
            }
        }
        // A held payment is also reported to the UPP as `paid`, and the UPP always captures the full amount.
        _ => {
            let kind = match how {
                PayableChange::Debited | PayableChange::Held => ClearingKind::Payment,
                PayableChange::Captured { .. } => return,
                PayableChange::Released | PayableChange::Reversed(_) | PayableChange::RestReturned(_) => {
                    ClearingKind::Reversal
                }
                PayableChange::Refunded(_) => ClearingKind::Refund,
            };
            let number = state
                .entry
                .notes
                .upp_event
                .or(state.entry.notes.upp)
                .or_else(|| state.rails.upp.numbers.get(&id).copied());
            let theirs = number.map(|number| number.to_string()).unwrap_or_default();
            write::write(
                state,
                ClearingEntry { theirs, ..write::plain(state, Counterparty::Upp, kind, Some(payment), amount) },
            );
        }
    }
}

/// Home province: records the debit, reversal or refund of a stored-value payment, or of a free order.
pub(crate) fn wallet_payment(
    state: &mut State,
    id: PaymentId,
    against: LedgerAccount,
    how: PayableChange,
    amount: Money,
) {
    let (kind, event) = match how {
        PayableChange::Reversed(reversal) => (CdrKind::Reversal, Some(reversal)),
        PayableChange::Refunded(refund) => (CdrKind::Refund, Some(refund)),
        PayableChange::RestReturned(_) => (CdrKind::Reversal, None),
        _ if amount == Money::ZERO => (CdrKind::Free, None),
        _ => (CdrKind::Charge, None),
    };
    cdrs::charge(state, |state| {
        let row = state.payment(id).expect("a payment that moves money is retained");
        let plain = cdrs::plain(state, kind, row.msisdn.expect("the payment has a payer"), amount);
        // Only a free order comes here from another kind of account.
        let payer = row.account.filter(|_| amount == Money::ZERO).and_then(|payer| state.account(payer));
        let account = payer.map_or(plain.account, |payer| payer.kind);
        Cdr { event, order: row.order, account, ..plain }.for_payment(state, id)
    });
    payment_moved(state, id, against, how, amount);
}

/// Returns the kind of clearing entry for a successful call of `step`, or `None` if the step has no entry.
#[must_use]
pub(crate) const fn kind_of(step: CallStep) -> Option<ClearingKind> {
    match step {
        CallStep::Debit => Some(ClearingKind::Debit),
        CallStep::Capture => Some(ClearingKind::Capture),
        CallStep::Void => Some(ClearingKind::Void),
        CallStep::Refund => Some(ClearingKind::Refund),
        CallStep::Credit => Some(ClearingKind::Credit),
        CallStep::Hold | CallStep::Release | CallStep::Undo | CallStep::Mandate | CallStep::EndMandate => None,
    }
}

/// Writes the clearing entry of an approved call. `their_day` is the settlement day in the rail's response, if any.
pub(crate) fn call_approved(state: &mut State, id: CallId, their_day: Option<BusinessDay>) {
    let call = state.call(id).expect("the call has just completed");
    // A payout's clearing entry was already written when it was instructed.
    let Some(kind) = kind_of(call.step).filter(|_| call.rail != RailName::Custody) else { return };
    let original = call.original.as_ref().map(|original| (original.call, original.keys.serial));
    let detail = Detail::Call { rail: call.rail, serial: call.keys.serial, original, their_day };
    let plain = write::plain(state, Counterparty::of_rail(call.rail), kind, Some(AnyId::of(call.id)), call.amount);
    write::write(state, ClearingEntry { theirs: call.reference.clone(), detail, ..plain });
}

/// Builds the CDR of a payment or prize call that moved money on an external account. `subject` is the call's purpose.
pub(crate) fn record_of_call(state: &State, call: &Call, subject: Subject) -> Cdr {
    let plain = |kind| cdrs::plain(state, kind, call.msisdn, call.amount).via_external(state, call);
    let (kind, id, event) = match subject {
        Subject::Payment(id) if matches!(call.step, CallStep::Debit | CallStep::Capture) => (CdrKind::Charge, id, None),
        Subject::Payment(id) => (CdrKind::Reversal, id, state.payment(id).and_then(|row| row.reversal).map(AnyId::of)),
        Subject::Remainder(id) => (CdrKind::Reversal, id, None),
        Subject::Refund(id, refund) => (CdrKind::Refund, id, Some(AnyId::of(refund))),
        Subject::Award(id) => return plain(CdrKind::Prize).for_prize(state, id),
        other => unreachable!("{other:?} moves stored value, or no subscriber's money"),
    };
    Cdr { event, ..plain(kind) }.for_payment(state, id)
}

/// Writes the CDR of a payment or prize call that moved money on an external account.
pub(crate) fn call_charged(state: &mut State, call: &Call) {
    let cdr = record_of_call(state, call, call.subject);
    uncoverable::count(state, call, &cdr);
    bill_refunds::count(state, call, &cdr);
    cdrs::charge(state, |_| cdr);
}

/// Serving province: records an order event, which `order` already reflects.
pub(crate) fn order_moved(state: &mut State, order: &Order, event: OrderEvent) {
    let event = if is_planted(Mutant::SaleClearedBeforeDelivery) { mutant_swap(event) } else { event };
    match event {
        OrderEvent::Created => count::placed(state, order),
        OrderEvent::Delivered => accrue::sold(state, order),
        OrderEvent::Refunded(id, amount) => accrue::returned(state, order, ClearingKind::Refund, AnyId::of(id), amount),
        OrderEvent::Reversed if order.was_delivered() => {
            accrue::returned(state, order, ClearingKind::Reversal, AnyId::of(order.id), order.amount);
        }
        OrderEvent::Reversed => {
            let (_, reason) = order.reversal().expect("a reversed order has a reversal request");
            count::failed(state, order, PurchaseResult::Undelivered(reason));
        }
        _ => {}
    }
}

/// Serving province: records that the SP was credited after the home province debited or held the money.
pub(crate) fn order_booked(state: &mut State, order: &Order) {
    write::party_mut(state, &Counterparty::Sp(order.sp)).pending += order.amount;
    if !order.booked {
        return;
    }
    if state.orders.holds.get(&order.id).is_some() {
        provinces::mark_in_flight(state, AnyId::of(order.payment), LedgerAccount::DueFrom(order.home), order.amount);
    } else {
        provinces::record_purchase(state, order, order.amount);
    }
}

/// Serving province: records the response to a capture. For an order being reversed, nothing may have been captured.
///
/// `rest` is the part of the hold that was not charged, in fen. If the response has a day for its return, the home
/// province had captured the whole hold, and both provinces have two entries.
pub(crate) fn on_capture_response(state: &mut State, order: &Order, rest: Money) {
    let is_in_use = state.entry.notes.days.purchase.is_some() || order.status != OrderStatus::Reversing;
    if is_in_use && provinces::clear_in_flight(state, AnyId::of(order.payment)) {
        // As for a reversal, a response without a day is from a home province that has lost the payment.
        state.entry.notes.days.purchase.get_or_insert(state.accounting.days.open.day);
        let returned = state.entry.notes.days.event.map_or(Money::ZERO, |_| rest);
        provinces::record_purchase(state, order, order.amount + returned);
        provinces::record_return(state, order, ClearingKind::Reversal, AnyId::of(order.id), returned);
    }
}

/// Serving province: records a refund that the home province has completed.
pub(crate) fn on_refund_response(state: &mut State, order: &Order, refund: AnyId, amount: Money) {
    write::party_mut(state, &Counterparty::Sp(order.sp)).pending -= amount;
    on_capture_response(state, order, Money::ZERO);
    provinces::record_return(state, order, ClearingKind::Refund, refund, amount);
}

/// Serving province: records an acknowledged reversal. `order.booked` still has its value from before the reversal.
pub(crate) fn on_reversal_response(state: &mut State, order: &Order) {
    if order.booked {
        write::party_mut(state, &Counterparty::Sp(order.sp)).pending -= order.amount;
    }
    let day = state.entry.notes.days.event;
    if provinces::clear_in_flight(state, AnyId::of(order.payment)) || !order.booked {
        // The response to the debit may have been lost. The home province then has both entries, possibly on different
        // days.
        if day.is_none() {
            return;
        }
        provinces::record_purchase(state, order, order.amount);
    }
    // A home province that has lost the payment in a restore has no entry, and names no day. The comparison can repair
    // our entry only if it has one.
    state.entry.notes.days.event.get_or_insert(state.accounting.days.open.day);
    let (reversal, _) = order.reversal().expect("a reversed order has a reversal request");
    provinces::record_return(state, order, ClearingKind::Reversal, AnyId::of(reversal), order.amount);
}

fn transfer_record(
    state: &mut State,
    kind: CdrKind,
    id: TransferId,
    (msisdn, other): (Msisdn, Msisdn),
    amount: Money,
    reason: &str,
) {
    cdrs::charge(state, |state| Cdr {
        other: Some(other),
        reason: reason.to_owned(),
        ..cdrs::plain(state, kind, msisdn, amount).about(id)
    });
}

/// Records the debit of a transfer's payer.
pub(crate) fn transfer_sent(state: &mut State, transfer: &Transfer) {
    let &Transfer { id, payer, payee, payee_home, amount, .. } = transfer;
    transfer_record(state, CdrKind::TransferOut, id, (payer, payee), amount, "");
    if payee_home != state.province {
        provinces::mark_in_flight(state, AnyId::of(id), LedgerAccount::DueTo(payee_home), amount);
    }
}

/// Records the credit to a transfer's payee.
pub(crate) fn transfer_credited(state: &mut State, id: TransferId, (payer, payee): (Msisdn, Msisdn), amount: Money) {
    transfer_record(state, CdrKind::TransferIn, id, (payee, payer), amount, "");
    if let Some(peer) = id.province().filter(|peer| *peer != state.province) {
        provinces::record_inbound(state, peer, ClearingKind::Transfer, AnyId::of(id), amount);
    }
}

/// Records the response of the payee's province. After a refusal, the payer has already been repaid.
pub(crate) fn on_transfer_response(state: &mut State, transfer: &Transfer, result: Result<(), Refusal>) {
    let &Transfer { id, payer, payee, payee_home, amount, .. } = transfer;
    provinces::clear_in_flight(state, AnyId::of(id));
    match result {
        Ok(()) => provinces::record_outbound(
            state,
            payee_home,
            ClearingKind::Transfer,
            AnyId::of(id),
            amount,
            state.entry.notes.days.event,
        ),
        Err(refusal) => transfer_record(state, CdrKind::TransferReturned, id, (payer, payee), amount, refusal.code()),
    }
}

/// Home province: records that a prize is owed to its winner.
pub(crate) fn prize_accepted(state: &mut State, id: AwardId, serving: ProvinceId, amount: Money) {
    if serving != state.province {
        provinces::record_inbound(state, serving, ClearingKind::Prize, AnyId::of(id), amount);
    }
}

/// Home province: records that a prize was credited to the winner's stored value.
pub(crate) fn prize_in_wallet(state: &mut State, id: AwardId, msisdn: Msisdn, amount: Money) {
    cdrs::charge(state, |state| cdrs::plain(state, CdrKind::Prize, msisdn, amount).for_prize(state, id));
}

/// Serving province: records that the winner's home province accepted an award.
pub(crate) fn award_accepted(state: &mut State, id: AwardId) {
    let award = state.award(id).expect("the caller has found it");
    let sp = award.sp;
    let home = award.home;
    let prize = award.prize;
    let tax = award.tax;
    let ours = AnyId::of(id);
    let theirs = award.reference.clone();
    write::write(
        state,
        ClearingEntry { theirs, ..write::plain(state, Counterparty::Sp(sp), ClearingKind::Prize, Some(ours), prize) },
    );
    state.accounting.clearing.tax_withheld += tax;
    count::awarded(state, id);
    if home != state.province {
        provinces::record_outbound(state, home, ClearingKind::Prize, ours, prize - tax, state.entry.notes.days.event);
    }
}

/// Records the funding of an SP's prize pool through the custody account; a negative `amount` is a withdrawal.
pub(crate) fn pool_funded(state: &mut State, sp: SpId, amount: Money) {
    let kind = if amount.is_positive() { ClearingKind::PoolIn } else { ClearingKind::PoolOut };
    write::write(state, write::plain(state, Counterparty::Sp(sp), kind, None, amount.abs()));
    expected::expect(state, Counterparty::Sp(sp), amount, None);
}

/// Records a cash top-up at an agent.
pub(crate) fn cash_received(state: &mut State, id: TopUpId, msisdn: Msisdn, amount: Money, agent: &str) {
    let record = cdrs::plain(state, CdrKind::TopUp, msisdn, amount).about(id);
    cash(state, Cdr { reason: agent.to_owned(), ..record }, ClearingKind::CashIn, AnyId::of(id), agent);
}

/// Records that an agent paid out the balance of a closed account.
pub(crate) fn cash_paid(state: &mut State, account: AccountId, msisdn: Msisdn, amount: Money, agent: &str) {
    cash(state, cdrs::plain(state, CdrKind::PayOut, msisdn, amount), ClearingKind::CashOut, AnyId::of(account), agent);
}

/// Records the debit of a wallet whose balance `call` credits to a bank card or a phone bill.
pub(crate) fn withdrawal_started(state: &mut State, id: WithdrawalId, msisdn: Msisdn, call: CallId) {
    cdrs::charge(state, |state| {
        let call = state.call(call).expect("the call has just been added");
        cdrs::plain(state, CdrKind::PayOut, msisdn, call.amount).about(id).via_call(call)
    });
}

/// Records the debit of a wallet whose balance a payout file sends to its owner.
pub(crate) fn claim_settled(state: &mut State, msisdn: Msisdn, amount: Money) {
    cdrs::charge(state, |state| cdrs::plain(state, CdrKind::PayOut, msisdn, amount));
}

/// Records that a withdrawal was not credited, and is in the wallet again.
pub(crate) fn withdrawal_returned(state: &mut State, id: WithdrawalId, wallet: AccountId, amount: Money) {
    cdrs::charge(state, |state| {
        let msisdn = state.known_account(wallet).msisdn;
        let record = cdrs::plain(state, CdrKind::CorrectionCredit, msisdn, amount).about(id);
        Cdr { reason: "not_executed".to_owned(), ..record }
    });
}

fn cash(state: &mut State, record: Cdr, kind: ClearingKind, id: AnyId, agent: &str) {
    let entry = write::plain(state, Counterparty::agent(agent), kind, Some(id), record.amount);
    cdrs::charge(state, |_| Cdr { source: Source::Agent, ..record });
    write::write(state, entry);
}

/// Records a top-up pushed by the bank under its own `reference`.
pub(crate) fn top_up_pushed(
    state: &mut State,
    rail: RailName,
    id: TopUpId,
    msisdn: Msisdn,
    amount: Money,
    reference: &str,
) {
    cdrs::charge(state, |state| Cdr {
        source: Source::Rail(rail),
        external_id: reference.to_owned(),
        ..cdrs::plain(state, CdrKind::TopUp, msisdn, amount).about(id)
    });
    let detail = Detail::Call { rail, serial: 0, original: None, their_day: None };
    let plain = write::plain(state, Counterparty::of_rail(rail), ClearingKind::Push, Some(AnyId::of(id)), amount);
    write::write(state, ClearingEntry { theirs: reference.to_owned(), detail, ..plain });
}

/// Records a top-up by recharge card or bank card, whose call succeeded or is in doubt.
pub(crate) fn top_up_credited(state: &mut State, id: TopUpId, call: &Call) {
    cdrs::charge(state, |state| cdrs::plain(state, CdrKind::TopUp, call.msisdn, call.amount).about(id).via_call(call));
}

/// Records that the sweep `id` has changed a wallet's row by the amount of `call`.
pub(crate) fn swept(state: &mut State, kind: CdrKind, id: TransferId, call: CallId) {
    cdrs::charge(state, |state| {
        let call = state.call(call).expect("a sweep is retained with its calls");
        cdrs::plain(state, kind, call.msisdn, call.amount).about(id).via_call(call)
    });
}

const fn mutant_swap(event: OrderEvent) -> OrderEvent {
    match event {
        OrderEvent::Paid => OrderEvent::Delivered,
        OrderEvent::Delivered => OrderEvent::Paid,
        other => other,
    }
}
