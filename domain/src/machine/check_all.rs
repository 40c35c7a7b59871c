//! Whole-state invariant checks, for tests, snapshots and ledger verification. Each command also checks the rows that
//! it changes.

use std::collections::BTreeMap;

use crate::accounts::AccountStatus;
use crate::accounts::transfer::TransferStatus;
use crate::base::ids::{AccountId, EffectId, RailName};
use crate::base::money::Money;
use crate::fulfilment::lottery::awards::{AwardStatus, PrizeStatus};
use crate::ledger::LedgerAccount;
use crate::machine::hooks::{MODULE_HOOKS, OpenOrders};
use crate::orders::OrderStatus;
use crate::orders::payment::PaymentStatus;
use crate::rails::call::{CallStep, Phase, Subject};
use crate::rails::funding::BindingStatus;
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::timer::{Timer, TimerKind};

fn ensure(holds: bool, otherwise: impl FnOnce() -> String) -> Result<(), String> {
    if holds { Ok(()) } else { Err(otherwise()) }
}

impl State {
    /// Checks all invariants between rows. This scans the whole state, so call it on a clone.
    ///
    /// # Errors
    /// A description of the first violated invariant.
    pub fn check_all(&self) -> Result<(), String> {
        check_books(self)?;
        let mut open = BTreeMap::new();
        check_orders(self, &mut open)?;
        check_payments(self)?;
        check_transfers(self, &mut open)?;
        check_calls(self)?;
        check_awards(self)?;
        for capability in MODULE_HOOKS {
            (capability.check)(self, &mut open)?;
        }
        check_accounts(self, &open)
    }
}

fn check_books(state: &State) -> Result<(), String> {
    let books = state.trial_balance();
    let (debits, credits) =
        books.lines.iter().fold((0, 0), |(debits, credits), line| (debits + line.debit, credits + line.credit));
    ensure((debits, credits) == (books.debits, books.credits), || "the lines do not add up to the totals".into())?;
    ensure(debits == credits, || format!("debits are {debits} fen, credits {credits} fen"))?;
    let hold: i128 = state
        .accounts
        .by_id
        .iter()
        .map(|(_, account)| i128::from(account.available.as_fen()) + i128::from(account.held.as_fen()))
        .sum();
    ensure(hold == state.books.wallets_total(), || {
        format!("wallets hold {hold} fen, the ledger has {}", state.books.wallets_total())
    })?;
    // Trade alone never makes an SP a debtor, because refunds and reversals cannot exceed sales.
    for (id, _) in state.sps.by_id.iter() {
        ensure(state.traded(LedgerAccount::SpPayable(*id)) <= 0, || format!("the SP {id} owes us"))?;
    }
    Ok(())
}

fn check_orders(state: &State, open: &mut OpenOrders) -> Result<(), String> {
    for (id, order) in state.orders.by_id.iter() {
        let then = order.as_of(state.index);
        ensure(
            (then.status, then.refunded, then.refund_pending) == (order.status, order.refunded, order.refund_pending),
            || format!("the timeline of {id} does not lead to its row"),
        )?;
        let here = order.home == state.province;
        let waits = match order.status {
            OrderStatus::Delivering => Some(TimerKind::DeliveryDeadline(*id)),
            OrderStatus::Paying => Some(TimerKind::PaymentTimeout(*id)),
            OrderStatus::AwaitingConfirmation if !here => Some(TimerKind::PaymentTimeout(*id)),
            OrderStatus::Reserved => Some(TimerKind::ReservationExpiry(*id)),
            _ => None,
        };
        if let Some(kind) = waits {
            ensure(state.timers.get(&Timer::new(order.wait_deadline, kind)).is_some(), || {
                format!("{id} is {:?} and has no timer", order.status)
            })?;
        }
        let effect = state.outbox.effects.get(&order.pending_effect).map(|row| &row.effect);
        let effect_matches = match (order.status, effect) {
            (OrderStatus::Delivering, Some(Effect::DeliveryWebhook { order, .. }))
            | (OrderStatus::Paying, Some(Effect::ResolvePayment { order, .. }))
            | (OrderStatus::AwaitingConfirmation, Some(Effect::RequestConfirmation { order, .. }))
            | (OrderStatus::Reversing, Some(Effect::ReversePayment { order, .. })) => order == id,
            // A payment from an external account is driven by its calls, not by an effect of the order.
            (OrderStatus::Paying, None) => here && state.rail_payment(order.payment).is_some(),
            (OrderStatus::AwaitingConfirmation, None) => here && state.confirmation(order.payment).is_some(),
            (OrderStatus::Reserved, None) => order.pending_effect == EffectId(0),
            (status, None) => status.is_final() && order.pending_effect == EffectId(0),
            _ => false,
        };
        ensure(effect_matches, || format!("{id} is {:?} and waits for {effect:?}", order.status))?;
        let paid = order.paid_at().is_some();
        let in_books = match order.status {
            OrderStatus::Created
            | OrderStatus::AwaitingConfirmation
            | OrderStatus::Paying
            | OrderStatus::Reserved
            | OrderStatus::Declined
            | OrderStatus::Expired
            | OrderStatus::Reversed => false,
            OrderStatus::Reversing => paid,
            OrderStatus::Paid
            | OrderStatus::Delivering
            | OrderStatus::Delivered
            | OrderStatus::PartlyRefunded
            | OrderStatus::Refunded => true,
        };
        ensure(order.booked == in_books, || format!("{id} is {:?} and booked: {}", order.status, order.booked))?;
        let awaits = order.status == OrderStatus::AwaitingConfirmation;
        ensure(!here || awaits || state.orders.payments.get(&order.payment).is_some(), || {
            format!("{id} has lost its payment")
        })?;
        let holds_open = matches!(order.status, OrderStatus::Delivering | OrderStatus::Paying | OrderStatus::Reserved);
        if here && holds_open {
            let account = state.orders.payments.get(&order.payment).and_then(|payment| payment.account);
            *open.entry(account.ok_or_else(|| format!("{id} was paid without an account"))?).or_default() += 1;
        }
    }
    Ok(())
}

fn check_payments(state: &State) -> Result<(), String> {
    let mut held = BTreeMap::<AccountId, Money>::new();
    for (id, payment) in state.orders.payments.iter() {
        if payment.status == PaymentStatus::Reserved && state.rail_payment(*id).is_none() {
            *held.entry(payment.account.ok_or_else(|| format!("{id} is held without an account"))?).or_default() +=
                payment.amount;
        }
        let refunds: Money = payment.refunds.iter().map(|(_, amount)| *amount).sum();
        // A declined payment keeps the requested amount, even a negative one, to recognise a retry.
        ensure(refunds == payment.refunded && refunds <= payment.amount.max(Money::ZERO), || {
            format!("{id} of {} was refunded {} by refunds of {refunds}", payment.amount, payment.refunded)
        })?;
        let by_status = match payment.status {
            PaymentStatus::Captured => payment.refunded == Money::ZERO,
            PaymentStatus::PartlyRefunded => payment.refunded.is_positive() && payment.refunded < payment.amount,
            PaymentStatus::Refunded => payment.refunded == payment.amount,
            PaymentStatus::Declined(_) => payment.refunded == Money::ZERO,
            PaymentStatus::Reserved => payment.refunded == Money::ZERO,
            PaymentStatus::Pending => payment.refunded == Money::ZERO && state.rail_payment(*id).is_some(),
            PaymentStatus::Released | PaymentStatus::Reversed | PaymentStatus::Reversing => {
                payment.refunded == Money::ZERO && payment.reversal.is_some()
            }
        };
        ensure(by_status, || format!("{id} is {:?} and was refunded {}", payment.status, payment.refunded))?;
    }
    for (id, account) in state.accounts.by_id.iter() {
        let counted = held.get(&id).copied().unwrap_or_default();
        ensure(account.held == counted, || format!("{id} holds {}, its payments {counted}", account.held))?;
    }
    Ok(())
}

fn check_transfers(state: &State, open: &mut OpenOrders) -> Result<(), String> {
    for (id, transfer) in state.accounts.transfers.iter() {
        let crediting = transfer.status == TransferStatus::Crediting;
        let effect = state.outbox.effects.get(&transfer.pending_effect).map(|row| &row.effect);
        let forwarded = matches!(effect, Some(Effect::CreditTransfer { transfer, .. }) if transfer == id);
        let debiting = transfer.status == TransferStatus::Debiting;
        let is_funding = state
            .calls_about(Subject::Sweep(*id))
            .any(|call| matches!(call.step, CallStep::Hold | CallStep::Capture) && !call.phase.is_final());
        ensure(debiting == is_funding, || format!("{id} is {:?} and awaits the UPP: {is_funding}", transfer.status))?;
        let awaits = transfer.status == TransferStatus::AwaitingConfirmation;
        let has_code = state.confirmation(crate::orders::confirmation::transfer_keys(*id).0).is_some();
        ensure(awaits == has_code, || format!("{id} is {:?} and has a confirmation: {has_code}", transfer.status))?;
        ensure(crediting == forwarded && (crediting || debiting || awaits) == transfer.final_at.is_none(), || {
            format!("{id} is {:?} and waits for {effect:?}", transfer.status)
        })?;
        *open.entry(transfer.payer_account).or_default() += u32::from(crediting || debiting);
    }
    Ok(())
}

fn check_calls(state: &State) -> Result<(), String> {
    let mut open = BTreeMap::<AccountId, u32>::new();
    // The expected held and returning balance of each rail, computed from the payments and calls.
    let mut expected = BTreeMap::<LedgerAccount, i128>::new();
    let mut add = |account, amount: Money| *expected.entry(account).or_default() += i128::from(amount.as_fen());
    for call in state.calls() {
        let id = call.id;
        let waits = state.outbox.effects.get(&call.pending_effect).map(|row| &row.effect);
        let forwarded = matches!(waits, Some(Effect::Call { call, .. }) if *call == id);
        let moves = !call.phase.is_final() && call.phase != Phase::Queued && call.rail != RailName::Custody;
        ensure(moves == forwarded, || format!("{id} is {:?} and waits for {waits:?}", call.phase))?;
        ensure(call.queries <= call.rail.profile().queries_max, || format!("{id} was queried {} times", call.queries))?;
        let is_at_own_bank = call.card.as_ref().is_none_or(|card| card.bank_name == call.rail.bank_name());
        ensure(is_at_own_bank, || format!("{id} is on {} with another bank's card", call.rail))?;
        if !call.phase.is_final() && call.has_link() {
            *open.entry(call.account).or_default() += 1;
        }
        // A final corporate call may outlive its subject's row.
        let is_owned = call.subject.is_corporate() && call.phase.is_final()
            || state.calls_about(call.subject).any(|other| other.id == id);
        ensure(is_owned, || format!("{id} belongs to no subject"))?;
        match (call.step, call.phase) {
            // Nothing is posted for a recharge card before it is used.
            _ if call.rail == RailName::Recharge => {}
            // Payouts have their own ledger account.
            _ if call.rail == RailName::Custody => {}
            // Nothing is posted for a top-up by bank card before the bank has debited it.
            _ if matches!(call.subject, Subject::BankTopUp(_)) => {}
            // Nor for a phone bill before the ISMP has credited it.
            _ if matches!(call.subject, Subject::BillCredit(_)) => {}
            // Nor for a transfer before the UPP has debited it.
            (CallStep::Capture, _) if matches!(call.subject, Subject::Sweep(_)) => {}
            (CallStep::Capture, phase) if !phase.is_final() => add(LedgerAccount::RailHeld(call.rail), call.amount),
            (CallStep::Void, Phase::Declined(_)) => {}
            (CallStep::Void | CallStep::Refund | CallStep::Credit, phase) if !phase.is_final() => {
                add(LedgerAccount::RailReturning(call.rail), -call.amount);
            }
            _ => {}
        }
    }
    for (id, rail_payment) in state.rails.payments.iter() {
        let payment = state.orders.payments.get(id).ok_or_else(|| format!("{id} has lost its payment"))?;
        if payment.status == PaymentStatus::Reserved && rail_payment.rail.profile().holds {
            add(LedgerAccount::RailHeld(rail_payment.rail), payment.amount);
        }
        let requested = state.calls_of(*id).any(|call| call.step.is_authorization() && !call.phase.is_final());
        ensure(requested == (payment.status == PaymentStatus::Pending), || {
            format!("{id} is {:?} and has a pending effect: {requested}", payment.status)
        })?;
        // A queued call starts when the previous call finishes.
        let queued = state.calls_of(*id).any(|call| call.phase == Phase::Queued);
        let moving = state.calls_of(*id).filter(|call| !call.phase.is_final() && call.phase != Phase::Queued).count();
        ensure(moving <= 1 && (!queued || moving == 1), || format!("{id} has {moving} calls in flight"))?;
    }
    let active = state.rails.bindings.iter().filter(|(_, row)| matches!(row.status, BindingStatus::Active(_)));
    let mut active: Vec<_> = active.map(|(id, row)| (row.msisdn, id)).collect();
    active.sort_unstable();
    let is_indexed = state.rails.active_bindings.iter().map(|(key, ())| *key).eq(active);
    ensure(is_indexed, || "the index of confirmed bindings differs from their rows".to_owned())?;
    for (id, binding) in state.rails.bindings.iter() {
        let timer = state.timers.get(&Timer::new(binding.until, TimerKind::BindingExpiry(id))).is_some();
        let waits = binding.status == BindingStatus::Waiting;
        ensure(timer == waits, || format!("{id} is {:?} and its timer is set: {timer}", binding.status))?;
        let indexed = state.rails.waiting_bindings.get(&binding.msisdn) == Some(&id);
        ensure(indexed == waits, || format!("{id} is {:?} and indexed as waiting: {indexed}", binding.status))?;
    }
    for account in state.books.balances().map(|(account, _)| account).chain(expected.keys().copied()) {
        if matches!(account, LedgerAccount::RailHeld(_) | LedgerAccount::RailReturning(_)) {
            let balance = state.books.balance(account);
            let rows = expected.get(&account).copied().unwrap_or_default();
            ensure(balance == rows, || format!("{account} is {balance} fen in the ledger and {rows} in its rows"))?;
        }
    }
    for (id, link) in state.rails.links.iter() {
        let counted = open.get(&id).copied().unwrap_or_default();
        ensure(link.open_calls == counted, || {
            format!("{id} counts {} open calls, there are {counted}", link.open_calls)
        })?;
    }
    Ok(())
}

fn check_awards(state: &State) -> Result<(), String> {
    let owed = |account| {
        let turnover = state.books.turnover(account);
        turnover.credit - turnover.debit
    };
    let fen = |amount: Money| i128::from(amount.as_fen());
    let mut pending = 0;
    for award in state.awards() {
        let id = award.id;
        let effect = state.outbox.effects.get(&award.pending_effect).map(|row| &row.effect);
        let forwarded = matches!(effect, Some(Effect::CreditAward { award, .. }) if *award == id);
        let crediting = award.status == AwardStatus::Crediting;
        ensure(crediting == forwarded, || format!("{id} is {:?} and waits for {effect:?}", award.status))?;
        ensure(award.status.is_final() == award.final_at.is_some(), || format!("{id} has no deadline"))?;
        let of_bet = state.lottery.awards.bets.get(&award.order).copied();
        ensure(state.order(award.order).is_none() || award.status.is_in_effect() == (of_bet == Some(id)), || {
            format!("{id} is {:?} and its bet has {of_bet:?}", award.status)
        })?;
        if award.status.is_in_effect() && !award.status.is_final() {
            pending += fen(award.prize);
        }
        if award.status.is_in_effect()
            && let Some(order) = state.order(award.order)
        {
            let untouched = order.status == OrderStatus::Delivered && !order.refund_pending.is_positive();
            ensure(untouched, || format!("{id} was given for a bet that is {:?}", order.status))?;
        }
    }
    ensure(owed(LedgerAccount::AwardsPending) == pending, || {
        format!("awards of {pending} fen are in flight, the ledger has {}", owed(LedgerAccount::AwardsPending))
    })?;
    let mut waiting = 0;
    for prize in state.prizes() {
        let waits = prize.status == PrizeStatus::Waiting;
        let listed = state.lottery.awards.waiting.get(&(prize.msisdn, prize.id)).is_some();
        let timer = state.timers.get(&Timer::new(prize.next_at, TimerKind::PrizeDue(prize.id))).is_some();
        ensure(waits == listed && waits == timer, || {
            format!("{} is {:?} and has no retry timer", prize.id, prize.status)
        })?;
        let open = state.calls_about(Subject::Award(prize.id)).any(|call| !call.phase.is_final());
        ensure(open == matches!(prize.status, PrizeStatus::Paying(_)), || {
            format!("{} is {:?} and has an open call: {open}", prize.id, prize.status)
        })?;
        if waits {
            waiting += fen(prize.amount);
        }
    }
    ensure(owed(LedgerAccount::AwardsWaiting) == waiting, || {
        format!("prizes of {waiting} fen wait, the ledger has {}", owed(LedgerAccount::AwardsWaiting))
    })?;
    for (id, _) in state.sps.by_id.iter() {
        let pool = owed(LedgerAccount::PrizePool(*id));
        ensure(pool >= 0, || format!("the prize pool of {id} is {pool} fen"))?;
    }
    Ok(())
}

fn check_accounts(state: &State, open: &OpenOrders) -> Result<(), String> {
    for (id, account) in state.accounts.by_id.iter() {
        ensure(!account.available.is_negative() && !account.held.is_negative(), || format!("{id} is below zero"))?;
        ensure(!account.used.is_negative(), || format!("{id} has negative daily usage"))?;
        let counted = open.get(&id).copied().unwrap_or_default();
        ensure(account.open_orders == counted, || {
            format!("{id} counts {} open orders, there are {counted}", account.open_orders)
        })?;
        if state.former_owner_of(id).is_some() {
            ensure(account.status == AccountStatus::Closed, || format!("{id} is open and belongs to a former owner"))?;
        } else {
            ensure(state.accounts.subscribers.get(&account.msisdn).is_some(), || {
                format!("{id} belongs to no subscriber")
            })?;
        }
        if let AccountStatus::Frozen { until: Some(until) } = account.status {
            ensure(state.timers.get(&Timer::new(until, TimerKind::Unfreeze(id))).is_some(), || {
                format!("{id} has no unfreeze timer")
            })?;
        }
    }
    Ok(())
}
