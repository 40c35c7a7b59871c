//! Applies the results of calls to their sweeps.

use crate::accounting::balancing::suspense;
use crate::accounting::cdrs::CdrKind;
use crate::accounting::events as accounting;
use crate::accounts::{movement, transfer_money};
use crate::base::ids::TransferId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::compliance::persons::hooks::{self, Route};
use crate::controls::Permit;
use crate::ledger::LedgerAccount;
use crate::rails::call::{Call, CallStep, Phase};
use crate::rails::calls;
use crate::sms::notify;
use crate::sms::templates::SmsContent;
use crate::sms::upp_wallet::UppWalletSms;
use crate::state::State;
use crate::state::journal::PostingReason;

/// Handles a call that the UPP approved.
pub(crate) fn approved(state: &mut State, id: TransferId, call: &Call) {
    let clearing = LedgerAccount::clearing(call.rail);
    match call.step {
        CallStep::Credit => {
            end_flight(state, call);
            state.rails.sweeps.declined.remove(&call.account);
            let returning = LedgerAccount::RailReturning(call.rail);
            movement::post(
                state,
                Permit::COMPLETION,
                PostingReason::Settled(call.id),
                returning,
                clearing,
                call.amount,
            );
        }
        CallStep::Hold => {
            calls::add_call(
                state,
                Permit::COMPLETION,
                call.rail,
                CallStep::Capture,
                call.subject,
                call.amount,
                Some(call.as_original()),
            );
        }
        CallStep::Capture => fund_transfer(state, id, call, clearing),
        _ => {}
    }
}

/// Handles a call that was declined, never arrived, or was abandoned.
pub(crate) fn failed(state: &mut State, id: TransferId, call: &Call) {
    let returning = LedgerAccount::RailReturning(call.rail);
    match (call.step, call.phase) {
        (CallStep::Credit, Phase::Declined(_)) => {
            end_flight(state, call);
            movement::sweep(
                state,
                Permit::COMPENSATION,
                call.account,
                PostingReason::Settled(call.id),
                returning,
                call.amount,
            );
            accounting::swept(state, CdrKind::SweptFromUpp, id, call.id);
            if state.former_owner_of(call.account).is_none() {
                hooks::uncount_debit(state, call.msisdn, Route::ToUpp, call.amount, call.keys.at);
            }
            // All retries of a day share one timer.
            movement::schedule_sweep(state, call.account, state.now.business_day().next().start());
            if state.rails.sweeps.declined.get(&call.account).is_none() {
                state.rails.sweeps.declined.insert(call.account, ());
                let sms = UppWalletSms::CreditDeclined { amount: call.amount };
                notify::notify_owner(state, call.account, SmsContent::UppWallet(sms));
            }
        }
        // The UPP may have credited the account, so only its file can release the money.
        (CallStep::Credit, _) => {
            end_flight(state, call);
            movement::post(
                state,
                Permit::COMPLETION,
                PostingReason::Settled(call.id),
                returning,
                LedgerAccount::Suspense,
                call.amount,
            );
            suspense::open_doubt(state, call, call.amount);
        }
        (CallStep::Hold, Phase::Declined(refusal)) => transfer_money::fail_transfer(state, id, refusal),
        (CallStep::Hold, _) => transfer_money::fail_transfer(state, id, Refusal::RailUnavailable),
        (CallStep::Capture, Phase::Declined(refusal)) => {
            calls::add_call(
                state,
                Permit::COMPENSATION,
                call.rail,
                CallStep::Release,
                call.subject,
                call.amount,
                call.original.clone(),
            );
            transfer_money::fail_transfer(state, id, refusal);
        }
        // The amount is held for us and may have been captured. Reconciliation recovers it from the UPP.
        (CallStep::Capture, _) => {
            fund_transfer(state, id, call, LedgerAccount::Suspense);
            suspense::open_doubt(state, call, -call.amount);
        }
        // A hold expires by itself, and a call that the UPP never saw needs no reversal.
        _ => {}
    }
}

/// Fails a transfer whose hold has an unknown result and is being reversed.
pub(crate) fn abandoned(state: &mut State, id: TransferId, _: &Call) {
    transfer_money::fail_transfer(state, id, Refusal::Unresolved);
}

fn fund_transfer(state: &mut State, id: TransferId, capture: &Call, against: LedgerAccount) {
    movement::sweep(
        state,
        Permit::COMPLETION,
        capture.account,
        PostingReason::Settled(capture.id),
        against,
        capture.amount,
    );
    accounting::swept(state, CdrKind::SweptFromUpp, id, capture.id);
    if let Err(refusal) = transfer_money::resume_transfer(state, id) {
        transfer_money::fail_transfer(state, id, refusal);
        movement::schedule_sweep(state, capture.account, state.now);
    }
}

fn end_flight(state: &mut State, credit: &Call) {
    let in_flight = &mut state.rails.sweeps.in_flight;
    let left = in_flight.remove(&credit.account).expect("an open credit is in flight") - credit.amount;
    if left != Money::ZERO {
        in_flight.insert(credit.account, left);
    }
}
