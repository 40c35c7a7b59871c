//! The credits to subscribers in the log entries that a restore to an earlier point discards. The restored state owes
//! their money again, so it keeps a record of them, and does not depend on the providers' files to find them.
//!
//! ```text
//!  withdrawal, sweep   its amount is reserved in the wallet ─▶ its line in a file names the wallet ─▶ finance charges it
//!  void, refund        the next ones of its payment count as approved, up to its amount, and are not sent
//!  an open credit      it is repeated with its original keys, and can no longer be declined as unsent
//! ```

use serde::{Deserialize, Serialize};

use crate::accounting::balancing::suspense;
use crate::accounting::clearing::ClearingKind;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::reconciliation::{Run, unmatched};
use crate::base::ids::{AccountId, AnyId, CallId, DifferenceId, IssuedId, PaymentId, RailName};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::rails::call::{Call, Phase, Subject};
use crate::restore::files::{are_files_matched, listing_days_of};
use crate::restore::lines::may_be_lost_withdrawal;
use crate::state::State;

/// The credits that lost groups have sent in discarded log entries.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct DiscardedCredits {
    /// The withdrawals and sweeps that may have been executed, by wallet.
    withdrawals: Table<(AccountId, CallId), DiscardedWithdrawal, 64>,
    /// The keys of `withdrawals`, by the names that a provider's file may use.
    names: Table<CallName, (AccountId, CallId), 64>,
    /// The approved voids and refunds, until later ones of the same payment have taken their place.
    refunds: Table<(PaymentId, CallId), DiscardedRefund, 64>,
    /// The credits that were open at the restore point and may have been executed since.
    open: Table<CallId, (), 64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum CallName {
    Id(CallId),
    Serial(u64),
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct DiscardedWithdrawal {
    rail: RailName,
    /// In fen.
    amount: Money,
    /// The difference of its line in the provider's file.
    line: Option<DifferenceId>,
}

/// A void or refund that its provider has approved.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct DiscardedRefund {
    /// In fen.
    pub(crate) amount: Money,
    pub(crate) sent_at: LogTime,
    /// The provider's reference; may be empty.
    pub(crate) reference: String,
}

impl DiscardedCredits {
    /// Records the phase that `call` has in `state`, which has applied a discarded entry. `last_serial` is that of the
    /// newest call at the restore point.
    pub(super) fn observe(&mut self, state: &State, call: &Call, last_serial: u64) {
        if !call.step.is_credit() {
            return;
        }
        match state.purpose_of(call).0 {
            _ if call.keys.serial <= last_serial => {
                if may_be_executed(call) {
                    self.open.insert(call.id, ());
                } else {
                    self.open.remove(&call.id);
                }
            }
            Subject::Withdrawal(id) if let Some(row) = state.withdrawal(id) => {
                self.observe_withdrawal(row.wallet, call)
            }
            Subject::Sweep(_) => self.observe_withdrawal(call.account, call),
            purpose if let Some(payment) = purpose.payment() => {
                // A discarded payment is debited again if it is repeated, so its refunds are due again too.
                let is_kept = state.calls_of(payment).next().is_some_and(|first| first.keys.serial <= last_serial);
                if is_kept && may_be_executed(call) && call.phase == Phase::Approved {
                    let reference = call.reference.clone();
                    let refund = DiscardedRefund { amount: call.amount, sent_at: call.first_sent_at, reference };
                    self.refunds.insert((payment, call.id), refund);
                }
            }
            _ => {}
        }
    }

    fn observe_withdrawal(&mut self, wallet: AccountId, call: &Call) {
        let key = (wallet, call.id);
        let names = [CallName::Id(call.id), CallName::Serial(call.keys.serial)];
        if may_be_executed(call) {
            self.withdrawals.insert(key, DiscardedWithdrawal { rail: call.rail, amount: call.amount, line: None });
            names.into_iter().for_each(|name| _ = self.names.insert(name, key));
        } else {
            self.withdrawals.remove(&key);
            names.iter().for_each(|name| _ = self.names.remove(name));
        }
    }

    /// Adds the credits of a further restore.
    pub(super) fn extend(&mut self, other: &Self) {
        other.withdrawals.iter().for_each(|(key, row)| _ = self.withdrawals.insert(*key, *row));
        other.names.iter().for_each(|(name, key)| _ = self.names.insert(*name, *key));
        other.refunds.iter().for_each(|(key, row)| _ = self.refunds.insert(*key, row.clone()));
        other.open.iter().for_each(|(id, ())| _ = self.open.insert(*id, ()));
    }

    /// Returns `true` if a discarded entry has sent a call that the restored state has as unsent.
    pub(crate) fn has_sent(&self, call: CallId) -> bool {
        self.open.get(&call).is_some()
    }

    /// Returns one line of text for each kind of credit that there is, with amounts in yuan.
    pub(super) fn lines(&self) -> impl Iterator<Item = String> {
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

/// Returns `true` if a provider may have executed `call`. A call that stands for a lost one ends without being sent.
fn may_be_executed(call: &Call) -> bool {
    call.sent > 0 && (call.phase == Phase::Approved || call.phase.may_have_happened())
}

impl State {
    /// Returns the part of a wallet's balance that discarded withdrawals and sweeps have paid out, in fen. It cannot be
    /// spent.
    #[must_use]
    pub fn discarded_withdrawals(&self, wallet: AccountId) -> Money {
        let rows = self.restore.discarded.withdrawals.iter_from((wallet, CallId::from_bits(0)));
        rows.take_while(|((of, _), _)| *of == wallet).map(|((_, id), row)| unrecovered(self, *id, row)).sum()
    }
}

/// Returns the part of a withdrawal that the wallet may still have to bear, in fen.
fn unrecovered(state: &State, id: CallId, row: &DiscardedWithdrawal) -> Money {
    if let Some(line) = row.line {
        return state.difference(line).map_or(Money::ZERO, |line| (-line.item).clamp(Money::ZERO, row.amount));
    }
    let party = Counterparty::of_rail(row.rail);
    let mut released = state.restore.released.iter().copied();
    // The release has booked a sweep. A withdrawal that no file lists counts as not executed, as without a restore.
    let is_settled = released.find(|hold| id.issued_at() <= hold.until).is_some_and(|hold| {
        row.rail == RailName::Upp || are_files_matched(state, hold, &party, listing_days_of(state, hold, &party))
    });
    if is_settled { Money::ZERO } else { row.amount }
}

/// Assigns a difference of `run` to a wallet, if its line names a discarded withdrawal.
pub(crate) fn identify_line(state: &mut State, run: &Run, id: DifferenceId) {
    let row = state.difference(id).expect("the caller has found it");
    let Some(line) = row.theirs.as_deref().filter(|_| may_be_lost_withdrawal(state, row) && row.fen.is_negative())
    else {
        return;
    };
    let (call, serial, _) = unmatched::referenced_by(run, ClearingKind::Credit, line);
    let name = call.and_then(AnyId::as_id).map(CallName::Id).or(serial.map(CallName::Serial));
    let credits = &mut state.restore.discarded;
    let Some(&key) = name.and_then(|name| credits.names.get(&name)) else { return };
    let withdrawal = credits.withdrawals.get_mut(&key).expect("a name has a row");
    if Counterparty::of_rail(withdrawal.rail) == run.counterparty {
        withdrawal.line = Some(id);
        suspense::change(state, id, |row| _ = row.wallet.get_or_insert(key.0));
    }
}

/// Returns the key of the discarded refund whose place `call` takes: an earlier one of its payment, preferably with its
/// amount.
fn refund_key(state: &State, call: &Call) -> Option<(PaymentId, CallId)> {
    let payment = state.purpose_of(call).0.payment().filter(|_| call.step.is_credit())?;
    let rows = state.restore.discarded.refunds.iter_from((payment, CallId::from_bits(0)));
    let earlier = rows.take_while(|(key, _)| **key < (payment, call.id));
    earlier.min_by_key(|(_, row)| row.amount != call.amount).map(|(key, _)| *key)
}

/// Returns `true` if a discarded refund has paid all or a part of `call`.
pub(super) fn has_refund_for(state: &State, call: &Call) -> bool {
    refund_key(state, call).is_some()
}

/// Removes up to `amount` fen from a discarded refund that has paid `call`, and returns that part.
pub(crate) fn take_refund(state: &mut State, call: &Call, amount: Money) -> Option<DiscardedRefund> {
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
