//! Books the lost credits that a release lists.

use crate::accounting::balancing::{DifferenceStatus, suspense};
use crate::accounting::cdrs::write as cdrs;
use crate::accounting::cdrs::{Cdr, CdrKind, Source};
use crate::accounts::{AccountKind, AccountSelector, movement};
use crate::base::money::Money;
use crate::controls::Permit;
use crate::fulfilment::lottery::awards::credit;
use crate::ledger::LedgerAccount;
use crate::rails::engine;
use crate::restore::credits::{LostCredit, Purpose, difference_of};
use crate::restore::lines::credited_by;
use crate::state::State;
use crate::state::journal::PostingReason;

/// Books a lost credit; a sweep up to the available balance of its wallet. The rest stays in `suspense` as an open
/// difference.
pub(super) fn book(state: &mut State, lost: &LostCredit, purpose: Purpose) {
    let amount = match purpose {
        Purpose::Prize(_) => lost.amount,
        Purpose::Sweep(wallet) => lost.amount.min(state.known_account(wallet).available),
        Purpose::Refund(_) | Purpose::Other => Money::ZERO,
    };
    let wallet = state.select_account(lost.msisdn, AccountSelector::Kind(AccountKind::StoredValue));
    suspense::change(state, lost.difference, |row| {
        row.msisdn = Some(lost.msisdn);
        row.wallet = row.wallet.or(wallet.map(|wallet| wallet.id).filter(|_| amount.is_positive()));
        row.item += amount;
        if row.item == Money::ZERO {
            row.status = DifferenceStatus::Decided;
        }
    });
    let (rail, account) =
        credited_by(&difference_of(state, lost).counterparty).expect("a lost credit is in a provider's file");
    let reason = PostingReason::Parked(lost.difference);
    let record = match purpose {
        Purpose::Prize(id) => {
            let waiting = LedgerAccount::AwardsWaiting;
            movement::post(state, Permit::CORRECTION, reason, waiting, LedgerAccount::Suspense, amount);
            credit::prize_was_paid_by_lost_group(state, id);
            cdrs::plain(state, CdrKind::Prize, lost.msisdn, amount).for_prize(state, id)
        }
        Purpose::Sweep(wallet) if amount.is_positive() => {
            movement::sweep(state, Permit::CORRECTION, wallet, reason, LedgerAccount::Suspense, -amount);
            cdrs::plain(state, CdrKind::SweptToUpp, lost.msisdn, amount).about(lost.difference)
        }
        Purpose::Refund(id) => return engine::offset_lost_refunds(state, id, &[lost.difference]),
        Purpose::Sweep(_) | Purpose::Other => return,
    };
    cdrs::charge(state, |_| Cdr { account, source: Source::Rail(rail), ..record });
}
