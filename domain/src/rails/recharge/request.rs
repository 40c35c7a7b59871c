//! Life cycle of a top-up by recharge card, from the request to the credit.

use mpss_mutants::{Mutant, is_planted, mutant};
use serde::{Deserialize, Serialize};

use crate::accounting::balancing::suspense;
use crate::accounting::events as accounting;
use crate::accounts::movement::{self, Movement, OpenOrders, Step};
use crate::accounts::{AccountKind, AccountStatus};
use crate::base::encrypted::EncryptedPin;
use crate::base::ids::{AccountId, Msisdn, RailName, TopUpId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::controls::step::{MovementRequest, Party};
use crate::controls::{MovementKind, Permit};
use crate::ledger::LedgerAccount;
use crate::number_plan::home_check;
use crate::partners::admission;
use crate::rails::call::{Call, CallStep, Phase, Subject};
use crate::rails::recharge::{PIN_FAILURES_MAX, Recharge, RechargeCard, RechargeStatus};
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::journal::PostingReason;
use crate::state::outcome::Outcome;
use crate::{rails, sms};

const RAIL: RailName = RailName::Recharge;

/// Command to top up by recharge card (充值卡充值). Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TopUpByCard {
    /// The stored-value account to credit.
    pub account: AccountId,
    /// Keyed digest of the card's PIN, computed before the command is proposed.
    pub card: RechargeCard,
    /// The card's PIN, encrypted for the account.
    pub pin: EncryptedPin,
    /// The authenticated subscriber who entered the PIN, if any.
    pub requester: Option<Msisdn>,
}

/// Accepts a top-up and queues a hold on the card at the recharge platform.
///
/// Only the owner learns the account's state. For other callers, a frozen or full account is refused after the hold,
/// and any other unusable account is not found.
///
/// # Errors
/// In this order: [`Refusal::RechargeCardUnknown`] if the encrypted PIN is malformed; account unknown, inactive or of
/// an unsupported kind; number not homed here; [`Refusal::RechargeLocked`]; [`Refusal::RechargeCardUsed`] or
/// [`Refusal::RechargeCardInUse`] if another top-up has the card; [`Refusal::TooManyRecharges`];
/// [`Refusal::BalanceLimitExceeded`] if the account is already at its cap.
pub(crate) fn top_up_by_card(
    state: &mut State,
    &TopUpByCard { account: id, card, ref pin, requester }: &TopUpByCard,
) -> Result<Outcome, Refusal> {
    if !pin.is_well_formed() {
        return Err(Refusal::RechargeCardUnknown);
    }
    let account = state.account(id).ok_or(Refusal::AccountNotFound)?;
    let msisdn = account.msisdn;
    let by_owner = requester == Some(msisdn);
    let disclosed = |refusal| if by_owner { refusal } else { Refusal::AccountNotFound };
    if by_owner || !matches!(account.status, AccountStatus::Frozen { .. }) {
        account.check_active().map_err(disclosed)?;
    }
    if account.kind != AccountKind::StoredValue {
        return Err(disclosed(Refusal::AccountKindUnsupported));
    }
    home_check::check_home_is_here(state, msisdn).map_err(disclosed)?;
    let by_owner = by_owner || is_planted(Mutant::PinFailuresShared);
    let wrong = wrong_pins(state, msisdn, by_owner);
    if wrong >= PIN_FAILURES_MAX {
        return Err(Refusal::RechargeLocked(state.now.business_day().next().start()));
    }
    if let Some(other) = state.rails.recharges.cards.get(&card) {
        let credited = state.recharge(*other).is_some_and(|row| row.status == RechargeStatus::Credited);
        return Err(if credited { Refusal::RechargeCardUsed } else { Refusal::RechargeCardInUse });
    }
    // Count unchecked PINs as wrong, so that parallel requests do not allow more guesses.
    let checking = state
        .recharges_open(id)
        .filter(|row| row.status == RechargeStatus::Checking && row.by_owner == by_owner)
        .count();
    if usize::from(wrong) + checking >= usize::from(PIN_FAILURES_MAX) {
        return Err(Refusal::TooManyRecharges);
    }
    if by_owner && !movement::fits_balance_limit(state, id, Money::fen(1)) {
        return Err(Refusal::BalanceLimitExceeded);
    }
    admission::check_rail(state, RAIL)?;

    // All checks have passed; nothing below may fail.
    let top_up: TopUpId = state.ids.issue(state.now, state.province);
    let row = Recharge {
        id: top_up,
        account: id,
        msisdn,
        by_owner,
        card,
        pin: pin.clone(),
        status: RechargeStatus::Checking,
        amount: Money::ZERO,
        balance: Money::ZERO,
        at: state.now,
        index: state.index,
        final_at: None,
        calls: Vec::new(),
    };
    state.entry.digest.feed(&row);
    let rows = &mut state.rails.recharges;
    rows.cards.insert(card, top_up);
    rows.open.insert((id, top_up), ());
    rows.rows.insert(top_up, row);
    // Count the top-up as an open order, so that the account cannot be closed before the credit.
    state.accounts.update(id, |row| row.open_orders += 1);
    rails::calls::add_call(state, Permit::INQUIRY, RAIL, CallStep::Hold, Subject::Recharge(top_up), Money::ZERO, None);
    Ok(Outcome::TopUpAccepted(top_up))
}

/// Handles a top-up call that the platform approved.
pub(crate) fn approved(state: &mut State, id: TopUpId, call: &Call) {
    let step = call.step;
    let amount = call.amount;
    let original = call.as_original();
    match step {
        CallStep::Hold => {
            change_recharge(state, id, |row| {
                row.amount = amount;
                row.pin.wipe();
            });
            match check_creditable(state, id) {
                Ok(permit) => {
                    change_recharge(state, id, |row| row.status = RechargeStatus::Using);
                    rails::calls::add_call(
                        state,
                        permit,
                        RAIL,
                        CallStep::Capture,
                        Subject::Recharge(id),
                        amount,
                        Some(original),
                    );
                    mutant!(RechargeCreditedBeforeUse, credit_recharge(state, id, LedgerAccount::RailClearing(RAIL)));
                }
                Err(refusal) => {
                    rails::calls::add_call(
                        state,
                        Permit::COMPENSATION,
                        RAIL,
                        CallStep::Release,
                        Subject::Recharge(id),
                        amount,
                        Some(original),
                    );
                    refuse_recharge(state, id, refusal);
                }
            }
        }
        CallStep::Capture => {
            credit_recharge(state, id, LedgerAccount::RailClearing(RAIL));
            accounting::top_up_credited(state, id, call);
        }
        _ => free_card(state, id),
    }
}

/// Handles a top-up call that was declined, never arrived, or was abandoned.
pub(crate) fn failed(state: &mut State, id: TopUpId, call: &Call) {
    match (call.step, call.phase) {
        (CallStep::Hold, Phase::Declined(refusal)) => refuse_recharge(state, id, refusal),
        // The platform's hold on the card never expires, so release it.
        (CallStep::Capture, Phase::Declined(refusal)) => {
            let (amount, original) = (call.amount, call.original.clone());
            rails::calls::add_call(
                state,
                Permit::COMPENSATION,
                RAIL,
                CallStep::Release,
                Subject::Recharge(id),
                amount,
                original,
            );
            refuse_recharge(state, id, refusal);
        }
        (CallStep::Hold, _) => refuse_recharge(state, id, Refusal::RailUnavailable),
        // The card is held for us and cannot be redeemed elsewhere. Credit the subscriber; reconciliation recovers the
        // money from the platform.
        (CallStep::Capture, _) => {
            mutant!(RechargeLostAfterTimeout, return refuse_recharge(state, id, Refusal::Unresolved));
            credit_recharge(state, id, LedgerAccount::Suspense);
            accounting::top_up_credited(state, id, call);
            suspense::open_doubt(state, call, -call.amount);
        }
        _ => free_card(state, id),
    }
}

/// Refuses a top-up whose hold has an unknown result and is being reversed.
pub(crate) fn abandoned(state: &mut State, id: TopUpId, _: &Call) {
    refuse_recharge(state, id, Refusal::Unresolved);
}

/// Checks that the card's value can be credited. The account is not checked again after this.
fn check_creditable(state: &State, id: TopUpId) -> Result<Permit, Refusal> {
    let row = state.recharge(id).expect("the caller has found it");
    row.amount.check_request()?;
    MovementRequest {
        kind: MovementKind::TopUp,
        payer: Party::Other,
        payee: Party::Account(&state.known_account(row.account)),
        amount: row.amount,
    }
    .check(state)
}

fn credit_recharge(state: &mut State, id: TopUpId, against: LedgerAccount) {
    let row = state.recharge(id).expect("the caller has found it");
    let (account, amount) = (row.account, row.amount);
    mutant!(RechargeCreditedBeforeUse if row.status.is_final(), return);
    let balance = movement::move_money(
        state,
        account,
        Movement {
            permit: Permit::COMPLETION,
            step: Step::Credit,
            amount,
            reason: PostingReason::TopUp(id),
            against,
            counterparty: None,
            open_orders: OpenOrders::OneLess,
        },
    );
    change_recharge(state, id, |row| row.balance = balance);
    finish_recharge(state, id, RechargeStatus::Credited);
    sms::notify::notify_owner(state, account, SmsContent::RechargedByCard { amount, balance });
}

fn refuse_recharge(state: &mut State, id: TopUpId, refusal: Refusal) {
    let row = state.recharge(id).expect("the caller has found it");
    let account = row.account;
    let msisdn = row.msisdn;
    let by_owner = row.by_owner;
    mutant!(RechargeCreditedBeforeUse if row.status.is_final(), return);
    rails::payment_calls::decrement_open_orders(state, account);
    finish_recharge(state, id, RechargeStatus::Refused(refusal));
    free_card(state, id);
    let locked = refusal == Refusal::RechargeCardUnknown && count_wrong_pin(state, msisdn, by_owner);
    if locked && by_owner {
        let until = state.now.business_day().next().start();
        sms::notify::notify_owner(state, account, SmsContent::RechargeLocked { until });
    } else {
        sms::notify::notify_owner(state, account, SmsContent::RechargeRefused { reason: refusal });
    }
}

fn finish_recharge(state: &mut State, id: TopUpId, status: RechargeStatus) {
    let end = (state.now, state.index);
    let account = change_recharge(state, id, |row| {
        row.status = status;
        row.final_at = Some(end);
        row.pin.wipe();
        row.account
    });
    state.rails.recharges.open.remove(&(account, id));
}

/// Makes the card available to other top-ups if this one was refused and has no open call.
fn free_card(state: &mut State, id: TopUpId) {
    let row = state.recharge(id).expect("the caller has found it");
    let open = state.calls_about(Subject::Recharge(id)).any(|call| !call.phase.is_final());
    let card = row.card;
    if matches!(row.status, RechargeStatus::Refused(_)) && !open {
        state.rails.recharges.cards.remove(&card);
    }
}

/// Returns the number of wrong PINs entered today by the subscriber, or by others for the subscriber.
fn wrong_pins(state: &State, msisdn: Msisdn, by_owner: bool) -> u8 {
    state.rails.recharges.failures.get(&(state.now.business_day(), msisdn, by_owner)).copied().unwrap_or_default()
}

/// Counts a wrong PIN. Returns `true` if this one triggers the lockout.
fn count_wrong_pin(state: &mut State, msisdn: Msisdn, by_owner: bool) -> bool {
    let wrong = wrong_pins(state, msisdn, by_owner).saturating_add(1);
    let key = (state.now.business_day(), msisdn, by_owner);
    state.entry.digest.feed(&(key, wrong));
    state.rails.recharges.failures.insert(key, wrong);
    wrong == PIN_FAILURES_MAX
}

fn change_recharge<R>(state: &mut State, id: TopUpId, change: impl FnOnce(&mut Recharge) -> R) -> R {
    let row = state.rails.recharges.rows.get_mut(&id).expect("a top-up is retained until it is final");
    let result = change(row);
    state.entry.digest.feed(row);
    result
}

/// Returns the log time at which [`prune_failures`] next has work.
pub(crate) fn prune_failures_due(state: &State) -> Option<LogTime> {
    state.rails.recharges.failures.first().map(|((day, ..), _)| day.next().start())
}

/// Removes up to `rows_max` wrong-PIN counts of past days.
pub(crate) fn prune_failures(state: &mut State, rows_max: usize) {
    let today = state.now.business_day();
    let old = state.rails.recharges.failures.iter().map(|(key, _)| *key).take_while(|(day, ..)| *day < today);
    for key in old.take(rows_max).collect::<Vec<_>>() {
        state.rails.recharges.failures.remove(&key);
    }
}

/// Returns `true` if the platform has confirmed that the top-up's card was redeemed.
pub(crate) fn used_at_platform(state: &State, id: TopUpId) -> bool {
    let mut calls = state.calls_about(Subject::Recharge(id));
    calls.any(|call| call.step == CallStep::Capture && call.phase == Phase::Approved)
}
