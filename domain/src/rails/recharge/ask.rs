//! Life cycle of a top-up by recharge card, from the request to the credit.

use crate::accounting::balancing::suspense;
use crate::accounting::events as accounting;
use crate::accounts::AccountKind;
use crate::accounts::movement;
use crate::accounts::movement::{Movement, OpenOrders, Step};
use crate::base::ids::{AccountId, Msisdn, RailName, TopUpId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::sealed::SealedPin;
use crate::base::time::LogTime;
use crate::ledger::LedgerAccount;
use crate::number_plan::home_check;
use crate::rails::call::{Call, CallStep, Phase, Subject};
use crate::rails::recharge::{Recharge, RechargeCard, RechargeStatus, WRONG_PINS_MAX};
use crate::sms::templates::SmsText;
use crate::state::State;
use crate::state::journal::PostingReason;
use crate::state::outcome::Outcome;
use crate::{rails, sms};
use serde::{Deserialize, Serialize};

const RAIL: RailName = RailName::Recharge;

/// 充值卡充值, top-up by recharge card. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TopUpByCard {
    /// The stored-value account to credit.
    pub account: AccountId,
    /// Keyed digest of the card's PIN, made at the edge.
    pub card: RechargeCard,
    /// The card's PIN, sealed for the account.
    pub pin: SealedPin,
}

/// Takes a card for an account and has the platform asked for it.
///
/// # Errors
/// In this order: [`Refusal::RechargeCardUnknown`] for a PIN that is not even sealed; the account, its
/// status, its kind, the number; [`Refusal::RechargeLocked`]; [`Refusal::RechargeCardUsed`] or
/// [`Refusal::RechargeCardInUse`] when the card is with another top-up;
/// [`Refusal::RechargesUnderWay`]; the ceiling, when not a fen more fits.
pub(crate) fn top_up_by_card(
    state: &mut State,
    &TopUpByCard { account: id, card, ref pin }: &TopUpByCard,
) -> Result<Outcome, Refusal> {
    if !pin.is_well_formed() {
        return Err(Refusal::RechargeCardUnknown);
    }
    let account = state.account(id).ok_or(Refusal::AccountNotFound)?;
    account.check_active()?;
    if account.kind != AccountKind::StoredValue {
        return Err(Refusal::AccountKindUnsupported);
    }
    rails::calls::check_kept_here(state, id)?;
    let msisdn = account.msisdn;
    home_check::check_home_is_here(state, msisdn)?;
    let wrong = wrong_pins(state, msisdn);
    if wrong >= WRONG_PINS_MAX {
        return Err(Refusal::RechargeLocked(state.now.business_day().next().start()));
    }
    if let Some(other) = state.rails.recharges.cards.get(&card) {
        let credited = state.recharge(*other).is_some_and(|row| row.status == RechargeStatus::Credited);
        return Err(if credited { Refusal::RechargeCardUsed } else { Refusal::RechargeCardInUse });
    }
    // What is being checked may be wrong: nobody guesses faster by asking in parallel.
    let checking = state.recharges_open(id).filter(|row| row.status == RechargeStatus::Checking).count();
    if usize::from(wrong) + checking >= usize::from(WRONG_PINS_MAX) {
        return Err(Refusal::RechargesUnderWay);
    }
    if !movement::fits_under_ceiling(state, id, Money::fen(1)) {
        return Err(Refusal::BalanceCeilingExceeded);
    }

    // From here it must succeed.
    let top_up: TopUpId = state.ids.issue(state.now, state.province);
    let row = Recharge {
        id: top_up,
        account: id,
        msisdn,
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
    // It counts as an order: an account is not closed while money is on its way to it.
    state.accounts.by_id.get_mut(&id).expect("just found").open_orders += 1;
    rails::calls::add_call(state, RAIL, CallStep::Hold, Subject::Recharge(top_up), Money::ZERO, None);
    Ok(Outcome::TopUpTaken(top_up))
}

/// The platform has approved a call of a top-up.
pub(crate) fn approved(state: &mut State, id: TopUpId, call: &Call) {
    let (step, amount, original) = (call.step, call.amount, call.as_original());
    match step {
        CallStep::Hold => {
            change_recharge(state, id, |row| {
                row.amount = amount;
                row.pin.wipe();
            });
            match check_coming(state, id) {
                Ok(()) => {
                    change_recharge(state, id, |row| row.status = RechargeStatus::Using);
                    rails::calls::add_call(
                        state,
                        RAIL,
                        CallStep::Capture,
                        Subject::Recharge(id),
                        amount,
                        Some(original),
                    );
                    #[cfg(feature = "mutants")]
                    if state.is_mutant(crate::base::mutant::Mutant::RechargeCreditedBeforeUse) {
                        credit_recharge(state, id, LedgerAccount::RailClearing(RAIL));
                    }
                }
                Err(refusal) => {
                    rails::calls::add_call(
                        state,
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

/// The platform has declined a call of a top-up, or its result is unknown.
pub(crate) fn failed(state: &mut State, id: TopUpId, call: &Call) {
    match (call.step, call.phase) {
        (CallStep::Hold, Phase::Declined(refusal)) => refuse_recharge(state, id, refusal),
        // It is still set aside for us there, and would be for ever.
        (CallStep::Capture, Phase::Declined(refusal)) => {
            let (amount, original) = (call.amount, call.original.clone());
            rails::calls::add_call(state, RAIL, CallStep::Release, Subject::Recharge(id), amount, original);
            refuse_recharge(state, id, refusal);
        }
        (CallStep::Hold, _) => refuse_recharge(state, id, Refusal::RailUnavailable),
        // The card is set aside for us and nobody else can use it: it is the subscriber's money, and
        // reconciliation has the platform pay for it.
        (CallStep::Capture, _) => {
            #[cfg(feature = "mutants")]
            if state.is_mutant(crate::base::mutant::Mutant::RechargeLostPastBound) {
                refuse_recharge(state, id, Refusal::Unresolved);
                return;
            }
            credit_recharge(state, id, LedgerAccount::Suspense);
            accounting::top_up_credited(state, id, call);
            suspense::open_doubt(state, call, -call.amount);
        }
        _ => free_card(state, id),
    }
}

/// It stays unknown whether the platform holds the card: the reversal is under way.
pub(crate) fn given_up(state: &mut State, id: TopUpId, _: &Call) {
    refuse_recharge(state, id, Refusal::Unresolved);
}

/// Checks that the value of the card may be credited. After that, it lands.
fn check_coming(state: &State, id: TopUpId) -> Result<(), Refusal> {
    let row = state.recharge(id).expect("the caller has found it");
    row.amount.check_request()?;
    state.account(row.account).expect("an account is kept for ever").check_active()?;
    if movement::fits_under_ceiling(state, row.account, row.amount) {
        Ok(())
    } else {
        Err(Refusal::BalanceCeilingExceeded)
    }
}

fn credit_recharge(state: &mut State, id: TopUpId, against: LedgerAccount) {
    let row = state.recharge(id).expect("the caller has found it");
    let (account, msisdn, amount) = (row.account, row.msisdn, row.amount);
    #[cfg(feature = "mutants")]
    if row.status.is_final() {
        return;
    }
    let balance = movement::move_money(
        state,
        account,
        Movement {
            step: Step::Credit,
            amount,
            reason: PostingReason::TopUp(id),
            against,
            counterparty: None,
            open_orders: OpenOrders::OneLess,
        },
    );
    change_recharge(state, id, |row| row.balance = balance);
    end_recharge(state, id, RechargeStatus::Credited);
    sms::tell::tell(state, msisdn, SmsText::RechargedByCard { amount, balance });
}

fn refuse_recharge(state: &mut State, id: TopUpId, refusal: Refusal) {
    let row = state.recharge(id).expect("the caller has found it");
    let (account, msisdn) = (row.account, row.msisdn);
    #[cfg(feature = "mutants")]
    if row.status.is_final() {
        return;
    }
    let account = state.accounts.by_id.get_mut(&account).expect("an account is kept for ever");
    account.open_orders = account.open_orders.checked_sub(1).expect("every open top-up was counted");
    end_recharge(state, id, RechargeStatus::Refused(refusal));
    free_card(state, id);
    let locked = refusal == Refusal::RechargeCardUnknown && count_wrong_pin(state, msisdn);
    if locked {
        let until = state.now.business_day().next().start();
        sms::tell::tell(state, msisdn, SmsText::RechargeLocked { until });
    } else {
        sms::tell::tell(state, msisdn, SmsText::RechargeRefused { why: refusal });
    }
}

fn end_recharge(state: &mut State, id: TopUpId, status: RechargeStatus) {
    let end = (state.now, state.index);
    let account = change_recharge(state, id, |row| {
        row.status = status;
        row.final_at = Some(end);
        row.pin.wipe();
        row.account
    });
    state.rails.recharges.open.remove(&(account, id));
}

/// The card may be asked for again once it was not used here and nothing is open about it.
fn free_card(state: &mut State, id: TopUpId) {
    let row = state.recharge(id).expect("the caller has found it");
    let open = state.calls_about(Subject::Recharge(id)).any(|call| !call.phase.is_final());
    let card = row.card;
    if matches!(row.status, RechargeStatus::Refused(_)) && !open {
        state.rails.recharges.cards.remove(&card);
    }
}

/// Number of wrong PINs of a subscriber today.
fn wrong_pins(state: &State, msisdn: Msisdn) -> u8 {
    state.rails.recharges.wrong.get(&(state.now.business_day(), msisdn)).copied().unwrap_or_default()
}

/// Counts a wrong PIN. True when this one locks.
fn count_wrong_pin(state: &mut State, msisdn: Msisdn) -> bool {
    let wrong = wrong_pins(state, msisdn).saturating_add(1);
    let key = (state.now.business_day(), msisdn);
    state.entry.digest.feed(&(key, wrong));
    state.rails.recharges.wrong.insert(key, wrong);
    wrong == WRONG_PINS_MAX
}

fn change_recharge<R>(state: &mut State, id: TopUpId, change: impl FnOnce(&mut Recharge) -> R) -> R {
    let row = state.rails.recharges.rows.get_mut(&id).expect("a top-up is kept until it is final");
    let result = change(row);
    state.entry.digest.feed(row);
    result
}

/// Log time at which [`State::prune_recharges`] has something to do next; rows are kept for `longer` ms.
pub(crate) fn prune_recharges_due(state: &State, longer: u64) -> Option<LogTime> {
    use crate::base::ids::IssuedId;
    let row = state.rails.recharges.rows.first().map(|(id, _)| id.issued_at().plus_ms(longer));
    let day = state.rails.recharges.wrong.first().map(|((day, _), _)| day.next().start());
    [row, day].into_iter().flatten().min()
}

/// Forgets top-ups issued before `before` that are over, and wrong PINs of other days.
pub(crate) fn prune_recharges(state: &mut State, before: LogTime, rows_max: usize) {
    use crate::base::ids::IssuedId;
    let over = |row: &&Recharge| {
        let open = row.calls.iter().any(|call| state.call(*call).is_some_and(|call| !call.phase.is_final()));
        row.final_at.is_some_and(|(at, _)| at < before) && !open
    };
    let old = state.recharges().take_while(|row| row.id.issued_at() < before);
    for id in old.filter(over).map(|row| row.id).take(rows_max).collect::<Vec<_>>() {
        let by_clearing = used_at_platform(state, id);
        let rows = &mut state.rails.recharges;
        let Some(row) = rows.rows.remove(&id) else { continue };
        if by_clearing {
            rows.forgotten += row.amount;
        }
        if rows.cards.get(&row.card) == Some(&id) {
            rows.cards.remove(&row.card);
        }
        for call in row.calls {
            state.rails.calls.remove(&call);
        }
    }
    let today = state.now.business_day();
    let old = state.rails.recharges.wrong.iter().map(|(key, _)| *key).take_while(|(day, _)| *day < today);
    for key in old.take(rows_max).collect::<Vec<_>>() {
        state.rails.recharges.wrong.remove(&key);
    }
}

/// True when the platform has said that the card of a top-up is used.
pub(crate) fn used_at_platform(state: &State, id: TopUpId) -> bool {
    let mut calls = state.calls_about(Subject::Recharge(id));
    calls.any(|call| call.step == CallStep::Capture && call.phase == Phase::Approved)
}
