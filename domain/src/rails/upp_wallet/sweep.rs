//! Start, queries and invariants of sweeps.

use std::collections::{BTreeMap, BTreeSet};

use crate::accounting::balancing::queries::wallet_debt;
use crate::accounting::cdrs::CdrKind;
use crate::accounting::events as accounting;
use crate::accounts::movement::{Movement, OpenOrders, Step};
use crate::accounts::{Account, AccountStatus, movement};
use crate::base::ids::{AccountId, CallId, RailName, TransferId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::compliance::debit_facts::DebitFacts;
use crate::compliance::persons;
use crate::controls::step::{MovementRequest, Party};
use crate::controls::{MovementKind, Permit};
use crate::ledger::LedgerAccount;
use crate::rails::call::{CallStep, Subject};
use crate::rails::calls;
use crate::rails::funding::FundingSource;
use crate::rails::upp_wallet::Sweep;
use crate::state::State;
use crate::state::journal::PostingReason;
use crate::state::timer::{Timer, TimerKind};

/// Interval at which a sweep checks whether the hold after a restore has ended, in ms.
const HELD_RETRY_MS: u64 = 10 * 60_000;

impl State {
    /// Returns `true` if `account` is a wallet that the UPP keeps.
    #[must_use]
    pub fn is_kept_by_upp(&self, account: AccountId) -> bool {
        self.link(account).is_some_and(|link| link.source == FundingSource::Upp)
    }

    /// Returns the amount that was sent to a wallet's account at the UPP and is not acknowledged yet, in fen.
    #[must_use]
    pub fn in_flight_to_upp(&self, account: AccountId) -> Money {
        self.rails.sweeps.in_flight.get(&account).copied().unwrap_or_default()
    }
}

/// Sweeps a wallet's available balance to the UPP when its timer fires.
pub(crate) fn on_timer(state: &mut State, timer: Timer, account: AccountId) {
    state.timers.remove(&timer);
    let row = state.known_account(account);
    let msisdn = row.msisdn;
    // A charged-back top-up or a discarded withdrawal waits without delaying other money.
    let free = row.available - wallet_debt(state, account);
    let amount = Money::REQUEST_MAX.min(if free.is_positive() { free } else { row.available });
    if !amount.is_positive() {
        return;
    }
    let checked = match state.former_owner_of(account) {
        Some(_) => Ok(Permit::CONSOLIDATION),
        None => MovementRequest { kind: MovementKind::Sweep, payer: Party::Account(&row), payee: Party::Other, amount }
            .check(state),
    };
    let permit = match checked {
        Ok(permit) => permit,
        Err(refusal) => return wait(state, account, refusal),
    };
    let facts = DebitFacts::of_sweep(&row, amount);
    if row.available > amount {
        movement::schedule_sweep(state, account, state.now);
    }
    // The UPP identifies accounts by number, so a former owner's money goes to the wallet that the owner can claim.
    if let Some(wallet) = state.former_owner_of(account).map(|owner| owner.wallet) {
        let reason = PostingReason::PayOut(account);
        let pay_out = Movement {
            permit,
            step: Step::PayOut,
            amount,
            reason: reason.clone(),
            against: LedgerAccount::Wallet(wallet),
            counterparty: None,
            open_orders: OpenOrders::Same,
        };
        state.accounting.balancing.follow_balance(account, wallet);
        state.restore.discarded.follow_balance(account, wallet);
        movement::move_money(state, account, pay_out);
        movement::credit_from_wallet(state, wallet, amount, reason, msisdn);
        return;
    }
    let id: TransferId = state.ids.issue(state.now, state.province);
    persons::hooks::count_debit(state, &facts);
    let call = begin(state, permit, id, account, CallStep::Credit, amount);
    *state.rails.sweeps.in_flight.get_or_insert_with(account, Money::default) += amount;
    movement::sweep(
        state,
        permit,
        account,
        PostingReason::Settled(call),
        LedgerAccount::RailReturning(RailName::Upp),
        -amount,
    );
    accounting::swept(state, CdrKind::SweptToUpp, id, call);
}

/// Schedules the next attempt of a refused sweep. The wallets that wait share a due time.
fn wait(state: &mut State, account: AccountId, refusal: Refusal) {
    let again = match refusal {
        // The end of the freeze schedules another sweep.
        Refusal::AccountFrozen => return,
        Refusal::IdentityRequired | Refusal::YearlyLimitExceeded => state.now.business_day().next().start(),
        _ => LogTime((state.now.0 + 1).next_multiple_of(HELD_RETRY_MS)),
    };
    movement::schedule_sweep(state, account, again);
}

fn is_frozen(account: &Account) -> bool {
    matches!(account.status, AccountStatus::Frozen { .. })
}

/// Creates the sweep `id` and queues its first call: a credit, or the hold that funds a transfer.
pub(crate) fn begin(
    state: &mut State,
    permit: Permit,
    id: TransferId,
    account: AccountId,
    step: CallStep,
    amount: Money,
) -> CallId {
    state.rails.sweeps.rows.insert(id, Sweep { account, calls: Vec::new() });
    calls::add_call(state, permit, RailName::Upp, step, Subject::Sweep(id), amount, None)
}

/// Checks that the amounts in flight equal the open credits, and that every unfrozen balance awaits a sweep.
pub(crate) fn check_sweeps(state: &State) -> Result<(), String> {
    let mut open = BTreeMap::<AccountId, Money>::new();
    for call in state.calls().filter(|call| matches!(call.subject, Subject::Sweep(_))) {
        if call.step == CallStep::Credit && !call.phase.is_final() {
            *open.entry(call.account).or_default() += call.amount;
        }
    }
    if !open.iter().eq(state.rails.sweeps.in_flight.iter()) {
        return Err(format!("the amounts in flight to the UPP differ from its open credits: {open:?}"));
    }
    let scheduled: BTreeSet<AccountId> = state
        .timers
        .iter()
        .filter_map(|(timer, ())| if let TimerKind::Sweep(account) = timer.kind { Some(account) } else { None })
        .collect();
    let stranded = state
        .accounts()
        .filter(|row| row.available.is_positive() && !is_frozen(row))
        .find(|row| state.is_kept_by_upp(row.id) && !scheduled.contains(&row.id));
    stranded.map_or(Ok(()), |row| Err(format!("{} has {} and no sweep timer", row.id, row.available)))
}
