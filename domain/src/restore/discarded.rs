//! The credits to subscribers in the log entries that a restore to an earlier point discards. The restored state owes
//! their money again, so it keeps a record of them, and does not depend on the providers' files to find them.
//!
//! ```text
//!  withdrawal, sweep   its amount is reserved in the wallet ─▶ its line in a file names the wallet ─▶ finance charges it
//!  void, refund        the next ones of its payment take its result, up to its amount, and are not sent
//!  an open credit      it is repeated with its original keys, and can no longer be declined as unsent
//! ```

use crate::accounting::balancing::{CallCase, Difference, DoubtOutcome, suspense};
use crate::accounting::clearing::ClearingKind;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::reconciliation::{coverage, unmatched};
use crate::base::ids::{AccountId, AnyId, CallId, DifferenceId, IssuedId, Msisdn, PaymentId, RailName};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::BusinessDay;
use crate::rails::call::{Call, Phase, Subject};
use crate::restore::files::{are_files_matched, listing_days_of};
use crate::restore::lines::is_unmatched_credit;
use crate::restore::{DiscardedCredits, DiscardedRefund, DiscardedWithdrawal, PayoutHold, SentRefund};
use crate::state::State;

impl DiscardedCredits {
    /// Records the phase that `call` has in `state`, which has applied a discarded entry. `last_serial` is that of the
    /// newest call at the restore point.
    pub(super) fn observe(&mut self, state: &State, call: &Call, last_serial: u64) {
        if !call.step.is_credit() {
            return;
        }
        let (purpose, is_correction) = state.purpose_of(call);
        let withdrawal = |wallet| DiscardedWithdrawal {
            wallet,
            rail: call.rail,
            serial: call.keys.serial,
            amount: call.amount,
            lines: Vec::new(),
        };
        match purpose {
            _ if call.keys.serial <= last_serial => update(&mut self.open, call.id, (), call),
            Subject::Withdrawal(id) if let Some(row) = state.withdrawal(id) => {
                update(&mut self.withdrawals, call.id, withdrawal(row.wallet), call);
            }
            Subject::Sweep(_) => update(&mut self.withdrawals, call.id, withdrawal(call.account), call),
            // A discarded payment is debited again if it is repeated, so its refunds are due again too.
            _ if let Some(payment) = purpose.payment()
                && state.calls_of(payment).next().is_some_and(|first| first.keys.serial <= last_serial) =>
            {
                let approval = (call.phase == Phase::Approved).then(|| call.reference.clone());
                let sent = SentRefund { id: call.id, serial: call.keys.serial, amount: call.amount };
                let refund =
                    DiscardedRefund { sent, amount: call.amount, sent_at: call.first_sent_at, approval, is_correction };
                update(&mut self.refunds, (payment, call.id), refund, call);
            }
            _ => {}
        }
    }

    /// Forgets the credits that the providers' files have shown to be unexecuted by the end of the discarded entries.
    pub(super) fn drop_unexecuted(&mut self, state: &State) {
        let is_unexecuted = |id| state.doubt_of(id).is_some_and(|row| row.doubt_outcome == DoubtOutcome::NotDone);
        remove_if(&mut self.open, is_unexecuted);
        remove_if(&mut self.withdrawals, is_unexecuted);
        remove_if(&mut self.refunds, |(_, id)| is_unexecuted(id));
    }

    /// Adds these credits to those that a restored state has from earlier restores.
    pub(super) fn carry_to(&self, state: &mut State) {
        for (&id, row) in self.withdrawals.iter() {
            // A wallet that is opened again is another account.
            if state.account(row.wallet).is_some() {
                let kept = &mut state.restore.discarded;
                kept.withdrawals.insert(id, row.clone());
                kept.by_wallet.insert((row.wallet, id), ());
                kept.by_serial.insert(row.serial, id);
            }
        }
        for (&key, row) in self.refunds.iter() {
            state.restore.discarded.refunds.insert(key, row.clone());
        }
        for (&id, ()) in self.open.iter() {
            state.restore.discarded.open.insert(id, ());
        }
    }

    fn withdrawals_of(&self, wallet: AccountId) -> impl Iterator<Item = CallId> {
        let keys = self.by_wallet.iter_from((wallet, CallId::from_bits(0))).map(|(key, ())| *key);
        keys.take_while(move |key| key.0 == wallet).map(|key| key.1)
    }

    /// Moves the withdrawals of the wallet `from` to the wallet that gets its balance.
    pub(crate) fn follow_balance(&mut self, from: AccountId, to: AccountId) {
        for id in self.withdrawals_of(from).collect::<Vec<_>>() {
            self.by_wallet.remove(&(from, id));
            self.by_wallet.insert((to, id), ());
            self.withdrawals.get_mut(&id).expect("an index has rows").wallet = to;
        }
    }

    /// Returns `true` if a discarded entry has sent a call that the restored state has as unsent.
    pub(crate) fn has_sent(&self, call: CallId) -> bool {
        self.open.get(&call).is_some()
    }

    /// Returns `true` if the line of a difference has named a discarded withdrawal or sweep.
    pub(crate) fn has_line(&self, line: DifferenceId) -> bool {
        self.lines.get(&line).is_some()
    }

    /// Returns `true` if a discarded sweep has `amount` fen.
    pub(super) fn has_sweep(&self, amount: Money) -> bool {
        self.withdrawals.iter().any(|(_, row)| row.rail == RailName::Upp && row.amount == amount)
    }

    /// Returns one line of text for each kind of credit that there is, with amounts in yuan.
    pub(super) fn totals(&self) -> impl Iterator<Item = String> {
        let withdrawn = self.withdrawals.iter().map(|(_, row)| row.amount).sum::<Money>();
        let refunded = self.refunds.iter().map(|(_, row)| row.amount).sum::<Money>();
        let kinds = [
            ("withdrawals and sweeps, reserved in their wallets", self.withdrawals.len(), withdrawn),
            ("refunds of earlier purchases, not sent again", self.refunds.len(), refunded),
        ];
        let kinds = kinds.into_iter().filter(|(_, count, _)| *count > 0);
        kinds.map(|(description, count, total)| format!("  {description}: {count}, {total} yuan"))
    }
}

/// Stores `row` if a provider may have executed `call`, and removes it otherwise.
fn update<K: Ord + Copy, V: Clone>(table: &mut Table<K, V, 64>, key: K, row: V, call: &Call) {
    // A call that stands for a lost one ends without being sent.
    if call.sent > 0 && (call.phase == Phase::Approved || call.phase.may_have_happened()) {
        table.insert(key, row);
    } else {
        table.remove(&key);
    }
}

fn remove_if<K: Ord + Copy, V: Clone>(table: &mut Table<K, V, 64>, is_removed: impl Fn(K) -> bool) {
    for key in table.iter().map(|(key, _)| *key).filter(|key| is_removed(*key)).collect::<Vec<_>>() {
        table.remove(&key);
    }
}

impl State {
    /// Returns the part of a wallet's balance that discarded withdrawals and sweeps have paid out, in fen. It cannot be
    /// spent.
    #[must_use]
    pub fn discarded_withdrawals(&self, wallet: AccountId) -> Money {
        self.restore.discarded.withdrawals_of(wallet).map(|id| unrecovered(self, id)).sum()
    }
}

/// Returns the part of a withdrawal that its wallet may still have to bear, in fen.
fn unrecovered(state: &State, id: CallId) -> Money {
    let row = state.restore.discarded.withdrawals.get(&id).expect("an index has rows");
    // A corrected file may have withdrawn a line.
    let mut named =
        row.lines.iter().filter_map(|id| state.difference(*id)).filter(|line| line.fen.is_negative()).peekable();
    let amount = if named.peek().is_some() {
        // Staff charge one of several lines, and write the duplicates off.
        let charged_or_open = named.filter(|line| line.recovered.is_positive() || !line.status.is_final());
        charged_or_open.map(unresolved).min().unwrap_or(Money::ZERO)
    } else {
        let hold = state.restore.released.iter().find(|hold| id.issued_at() <= hold.until);
        hold.and_then(|hold| unresolved_unnamed(state, *hold, row)).unwrap_or(row.amount)
    };
    amount.clamp(Money::ZERO, row.amount)
}

/// Returns the part of a credit line that staff have not resolved, in fen. A line that is not parked has no item yet.
fn unresolved(line: &Difference) -> Money {
    if line.status.is_final() { Money::ZERO } else { line.parked - line.fen - line.item }
}

/// Returns the unresolved part of the lines that may be a withdrawal although they do not name it, in fen, or `None`
/// until the provider's files of its lost period are complete. Without such a line it counts as not executed, as it
/// would without a restore.
fn unresolved_unnamed(state: &State, hold: PayoutHold, row: &DiscardedWithdrawal) -> Option<Money> {
    let party = Counterparty::of_rail(row.rail);
    let days = listing_days_of(state, hold, &party);
    let retained = (days.start().0..=days.end().0).map(BusinessDay).filter(|day| *day >= state.rows_retained_from());
    let run_of = |day| coverage::run_for(state, &party, day).filter(|run| run.trusted().is_some()).map(|run| run.id);
    let runs = retained.map(run_of).collect::<Option<Vec<_>>>()?;
    // An open line outlives its run, and a run may cover several days.
    let may_be_it = |line: &&Difference| {
        is_line_like(line, row)
            && (days.contains(&line.day) || line.run.is_some_and(|run| runs.contains(&run)))
            && line.wallet.is_none_or(|wallet| wallet == row.wallet)
            && line.claim_due.is_none()
    };
    are_files_matched(state, hold, &party, days.clone())
        .then(|| state.open_differences().filter(may_be_it).map(unresolved).sum())
}

/// Returns `true` for an unmatched credit with the provider and the amount of a withdrawal.
fn is_line_like(line: &Difference, row: &DiscardedWithdrawal) -> bool {
    line.fen == -row.amount && line.counterparty == Counterparty::of_rail(row.rail) && is_unmatched_credit(line)
}

/// Returns the wallet of a discarded withdrawal that `line` may be, if it has or last had the number `msisdn`.
pub(crate) fn wallet_with_number(state: &State, line: &Difference, msisdn: Msisdn) -> Option<AccountId> {
    let alike = state.restore.discarded.withdrawals.iter().filter(|(_, row)| is_line_like(line, row));
    alike.map(|(_, row)| row.wallet).find(|wallet| state.known_account(*wallet).msisdn == msisdn)
}

/// Returns the id or the serial number of the call that the line of a difference names.
fn names_in(state: &State, row: &Difference) -> Option<(Option<CallId>, Option<u64>)> {
    let (id, serial, _) = unmatched::referenced_by(state.run(row.run?)?, ClearingKind::Credit, row.theirs.as_deref()?);
    Some((id.and_then(AnyId::as_id), serial))
}

/// Returns the discarded withdrawal or sweep that the line of a difference names.
fn withdrawal_named_by(state: &State, row: &Difference) -> Option<CallId> {
    let credits = &state.restore.discarded;
    let (id, serial) = is_unmatched_credit(row).then(|| names_in(state, row))??;
    let id = id.or_else(|| credits.by_serial.get(&serial?).copied())?;
    (Counterparty::of_rail(credits.withdrawals.get(&id)?.rail) == row.counterparty).then_some(id)
}

/// Assigns a difference to a wallet, if its line names a discarded withdrawal or sweep.
pub(crate) fn identify_line(state: &mut State, line: DifferenceId) {
    let Some(id) = state.difference(line).and_then(|row| withdrawal_named_by(state, row)) else { return };
    let credits = &mut state.restore.discarded;
    if credits.lines.insert(line, ()).is_none() {
        let withdrawal = credits.withdrawals.get_mut(&id).expect("just found");
        withdrawal.lines.push(line);
        let wallet = withdrawal.wallet;
        suspense::change(state, line, |row| row.wallet = Some(wallet));
    }
}

/// Returns the key of the discarded refund whose place `call` takes: one of its payment, preferably with its
/// amount.
fn refund_key(state: &State, call: &Call) -> Option<(PaymentId, CallId)> {
    let (purpose, is_correction) = state.purpose_of(call);
    refund_key_of(state, purpose, is_correction, call.amount).filter(|_| call.step.is_credit())
}

fn refund_key_of(state: &State, purpose: Subject, is_correction: bool, amount: Money) -> Option<(PaymentId, CallId)> {
    let payment = purpose.payment()?;
    let rows = state.restore.discarded.refunds.iter_from((payment, CallId::from_bits(0)));
    let alike = rows.take_while(|(key, _)| key.0 == payment).filter(|(_, row)| row.is_correction == is_correction);
    alike.min_by_key(|(_, row)| row.amount != amount).map(|(key, _)| *key)
}

/// Returns `true` if a discarded refund may have paid all or a part of `call`.
pub(super) fn has_refund_for(state: &State, call: &Call) -> bool {
    refund_key(state, call).is_some()
}

/// Returns `true` if a discarded refund may have paid what a difference about `case` owes.
pub(super) fn has_refund_for_case(state: &State, case: &CallCase) -> bool {
    refund_key_of(state, case.subject, case.is_correction, case.call.amount).is_some()
}

/// Lets `call` take the place of a discarded refund, and returns the part of that refund which pays it.
pub(crate) fn adopt_refund(state: &mut State, call: &Call) -> Option<DiscardedRefund> {
    let part = take_refund(state, call, call.amount)?;
    state.restore.discarded.adopted.insert(call.id, part.sent);
    Some(part)
}

/// Removes up to `amount` fen from a discarded refund that may have paid `call`, and returns that part.
fn take_refund(state: &mut State, call: &Call, amount: Money) -> Option<DiscardedRefund> {
    let key = refund_key(state, call)?;
    let refunds = &mut state.restore.discarded.refunds;
    let whole = refunds.remove(&key).expect("just found");
    if whole.amount > amount {
        refunds.insert(key, DiscardedRefund { amount: whole.amount - amount, ..whole.clone() });
    }
    Some(DiscardedRefund { amount: whole.amount.min(amount), ..whole })
}

/// Removes the discarded refunds that have paid `call`, because lines of the provider's files account for its amount.
pub(super) fn forget_refunds(state: &mut State, call: &Call) {
    let mut amount = call.amount;
    while amount.is_positive()
        && let Some(part) = take_refund(state, call, amount)
    {
        amount -= part.amount;
    }
}

/// Returns `true` if `call` has taken the place of a discarded refund that a provider's file may list: a line
/// of any day names it or has its reference, or an unresolved one has its amount.
pub(super) fn is_adopted_refund_listed(state: &State, call: &Call) -> bool {
    let Some(sent) = state.restore.discarded.adopted.get(&call.id) else { return false };
    let party = Counterparty::of_rail(call.rail);
    let is_its_line = |line: &Difference| {
        names_in(state, line).is_some_and(|names| names.0 == Some(sent.id) || names.1 == Some(sent.serial))
            || line.fen == -sent.amount && line.ours.is_none() && !line.status.is_final()
            || !call.reference.is_empty() && line.theirs.as_ref().is_some_and(|side| side.their_id == call.reference)
    };
    // A line that was offset against the refund of another payment has paid that one.
    let payment = state.purpose_of(call).0.payment();
    let is_available = |line: &&Difference| line.case.as_ref().is_none_or(|case| case.subject.payment() == payment);
    let mut lines = state.differences_after(None).filter(|line| line.counterparty == party).filter(is_available);
    lines.any(|line| line.fen.is_negative() && line.claim_due.is_none() && is_its_line(line))
}
