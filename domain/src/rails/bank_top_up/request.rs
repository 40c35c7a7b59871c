//! Life cycle of a top-up by bank card, from the request to the credit.

use mpss_mutants::mutant;

use crate::accounting::balancing::suspense;
use crate::accounting::events as accounting;
use crate::accounts::movement::{self, Movement, OpenOrders, Step};
use crate::accounts::{AccountKind, AccountSelector, AccountStatus, password_check};
use crate::base::ids::{AccountId, TopUpId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::compliance::blocklist;
use crate::controls::step::{MovementRequest, Party};
use crate::controls::{MovementKind, Permit};
use crate::ledger::LedgerAccount;
use crate::number_plan::home_check;
use crate::partners::admission;
use crate::quotas::{Owner, Quota};
use crate::rails::bank_top_up::{BankTopUp, BankTopUpStatus, TopUpByBank};
use crate::rails::call::{Call, CallStep, Phase, Subject};
use crate::rails::{self, payment_calls};
use crate::sms;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::journal::PostingReason;
use crate::state::outcome::Outcome;

/// Accepts a top-up and queues the call to the bank. The amount counts towards the bank account's limits and the
/// balance cap immediately, so that concurrent pending top-ups cannot exceed them.
///
/// # Errors
/// In this order: invalid amount; unknown account; number not homed here; password
/// ([`password_check::check_password`]); unsupported account kind; inactive account;
/// [`Refusal::NoBankAccount`]; [`Refusal::TransactionNotAllowed`]; the bank account's status and limits
/// ([`crate::accounts::Account::check_debit`]); [`Refusal::AutomaticLimitExceeded`];
/// [`Refusal::RestrictedAfterReset`]; [`Refusal::BalanceLimitExceeded`]; [`Refusal::QuotaExceeded`].
pub(crate) fn top_up_by_bank(state: &mut State, command: &TopUpByBank) -> Result<Outcome, Refusal> {
    let &TopUpByBank { account: id, amount, password_check } = command;
    amount.check_request()?;
    let msisdn = state.account(id).ok_or(Refusal::AccountNotFound)?.msisdn;
    home_check::check_home_is_here(state, msisdn)?;
    password_check::owner_of(state, id, password_check)?;
    let account = state.account(id).expect("just found");
    if account.kind != AccountKind::StoredValue {
        return Err(Refusal::AccountKindUnsupported);
    }
    account.check_active()?;
    let bank = state.select_account(msisdn, AccountSelector::Kind(AccountKind::Bank));
    let bank = bank.filter(|row| row.status != AccountStatus::Closed).ok_or(Refusal::NoBankAccount)?;
    let rail = state.rail_of(bank.id).ok_or(Refusal::AccountKindUnsupported)?;
    let permit = MovementRequest {
        kind: MovementKind::CardTopUp,
        payer: Party::Account(&bank),
        payee: Party::Account(&account),
        amount,
    }
    .check(state)?;
    admission::check_rail(state, rail)?;
    let today = state.now.business_day();
    let bank = bank.id;
    Quota::SubscriberBankRequests.take(state, Owner::Subscriber(msisdn), 1)?;

    // All checks have passed; nothing below may fail.
    let top_up: TopUpId = state.ids.issue(state.now, state.province);
    let row = BankTopUp {
        id: top_up,
        account: id,
        bank,
        msisdn,
        rail,
        amount,
        day: today,
        status: BankTopUpStatus::Pending,
        balance: Money::ZERO,
        at: state.now,
        index: state.index,
        final_at: None,
        calls: Vec::new(),
    };
    state.entry.digest.feed(&row);
    state.rails.bank_top_ups.open.insert((id, top_up), ());
    state.rails.bank_top_ups.rows.insert(top_up, row);
    state.accounts.update(bank, |row| row.count_use(amount, today));
    for account in [id, bank] {
        state.accounts.update(account, |row| row.open_orders += 1);
    }
    blocklist::hooks::alert_account(state, bank);
    let step = if rail.profile().holds { CallStep::Hold } else { CallStep::Debit };
    rails::calls::add_call(state, permit, rail, step, Subject::BankTopUp(top_up), amount, None);
    mutant!(BankTopUpCreditedEarly if step == CallStep::Debit, mutant_credit(state, top_up, rail));
    Ok(Outcome::TopUpAccepted(top_up))
}

/// Handles a top-up call that the bank approved.
pub(crate) fn approved(state: &mut State, id: TopUpId, call: &Call) {
    let step = call.step;
    let rail = call.rail;
    let amount = call.amount;
    let original = call.as_original();
    match step {
        CallStep::Hold => {
            change_bank_top_up(state, id, |row| row.status = BankTopUpStatus::Capturing);
            rails::calls::add_call(
                state,
                Permit::COMPLETION,
                rail,
                CallStep::Capture,
                Subject::BankTopUp(id),
                amount,
                Some(original),
            );
        }
        CallStep::Debit | CallStep::Capture => {
            credit_bank_top_up(state, id, LedgerAccount::clearing(rail));
            accounting::top_up_credited(state, id, call);
        }
        _ => {}
    }
}

/// Handles a top-up call that was declined, never arrived, or was abandoned.
pub(crate) fn failed(state: &mut State, id: TopUpId, call: &Call) {
    let rail = call.rail;
    let amount = call.amount;
    let original = call.original.clone();
    match (call.step, call.phase) {
        (CallStep::Hold | CallStep::Debit, Phase::Declined(refusal)) => refuse_bank_top_up(state, id, refusal),
        (CallStep::Hold | CallStep::Debit, _) => refuse_bank_top_up(state, id, Refusal::RailUnavailable),
        // The bank still holds the amount: release it now instead of waiting for the hold to expire.
        (CallStep::Capture, Phase::Declined(refusal)) => {
            rails::calls::add_call(
                state,
                Permit::COMPENSATION,
                rail,
                CallStep::Release,
                Subject::BankTopUp(id),
                amount,
                original,
            );
            refuse_bank_top_up(state, id, refusal);
        }
        // The amount is held for us and may have been captured. Credit the subscriber; reconciliation recovers the
        // money from the bank.
        (CallStep::Capture, _) => {
            credit_bank_top_up(state, id, LedgerAccount::Suspense);
            accounting::top_up_credited(state, id, call);
            suspense::open_doubt(state, call, -amount);
        }
        // A hold expires by itself, and a call that the bank never saw needs no reversal.
        _ => {}
    }
}

/// Refuses a top-up whose hold or debit has an unknown result and is being reversed.
pub(crate) fn abandoned(state: &mut State, id: TopUpId, _: &Call) {
    refuse_bank_top_up(state, id, Refusal::Unresolved);
}

fn credit_bank_top_up(state: &mut State, id: TopUpId, against: LedgerAccount) {
    let row = state.bank_top_up(id).expect("the caller has found it");
    let account = row.account;
    let bank = row.bank;
    let amount = row.amount;
    mutant!(BankTopUpCreditedEarly if row.status.is_final(), return);
    let reason = PostingReason::TopUp(id);
    let balance = movement::move_money(
        state,
        account,
        Movement {
            permit: Permit::COMPLETION,
            step: Step::Credit,
            amount,
            reason: reason.clone(),
            against,
            counterparty: None,
            open_orders: OpenOrders::Same,
        },
    );
    payment_calls::journal_with_statement(state, bank, reason, Vec::new(), -amount);
    change_bank_top_up(state, id, |row| row.balance = balance);
    finish_bank_top_up(state, id, BankTopUpStatus::Credited);
    sms::notify::notify_owner(state, account, SmsContent::ToppedUpByBank { amount, balance });
}

fn refuse_bank_top_up(state: &mut State, id: TopUpId, refusal: Refusal) {
    let row = state.bank_top_up(id).expect("the caller has found it");
    let bank = row.bank;
    let day = row.day;
    let amount = row.amount;
    mutant!(BankTopUpCreditedEarly if row.status.is_final(), return);
    payment_calls::uncount(state, bank, day, amount);
    finish_bank_top_up(state, id, BankTopUpStatus::Refused(refusal));
    sms::notify::notify_owner(state, bank, SmsContent::BankTopUpRefused { amount, reason: refusal });
}

fn finish_bank_top_up(state: &mut State, id: TopUpId, status: BankTopUpStatus) {
    let end = (state.now, state.index);
    let (account, bank): (AccountId, AccountId) = change_bank_top_up(state, id, |row| {
        row.status = status;
        row.final_at = Some(end);
        (row.account, row.bank)
    });
    state.rails.bank_top_ups.open.remove(&(account, id));
    payment_calls::decrement_open_orders(state, account);
    payment_calls::decrement_open_orders(state, bank);
}

fn change_bank_top_up<R>(state: &mut State, id: TopUpId, change: impl FnOnce(&mut BankTopUp) -> R) -> R {
    let row = state.rails.bank_top_ups.rows.get_mut(&id).expect("a top-up is retained until it is final");
    let result = change(row);
    state.entry.digest.feed(row);
    result
}

fn mutant_credit(state: &mut State, id: TopUpId, rail: crate::base::ids::RailName) {
    credit_bank_top_up(state, id, LedgerAccount::clearing(rail));
}
