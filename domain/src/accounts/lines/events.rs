//! Line events from the ISMP: termination (拆机), new owner (过户), new number (改号), new SIM (补换卡) and ports (携号转网).
//!
//! An event reports a fact, so neither a balance nor an open order can refuse it. Transactions in flight complete on
//! the closed accounts.

use mpss_mutants::mutant;
use serde::{Deserialize, Serialize};

use crate::accounts::lines::{EARLIER_NUMBERS_MAX, EarlierNumber, FormerOwner, Line, NumberHistory};
use crate::accounts::{
    Account, AccountKind, AccountStatus, Subscriber, attempts, default_account, freeze_account, movement, sms_code,
};
use crate::base::ids::{AccountId, Msisdn};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::compliance::{automatic_limits, blocklist, persons, step_up};
use crate::corporate::coverages::EndReason;
use crate::corporate::{coverage_ends, uncoverable};
use crate::fulfilment::lottery::awards::credit;
use crate::fulfilment::payment_codes;
use crate::number_plan::home_check;
use crate::number_plan::{Operator, Port};
use crate::orders::by_phone_steps;
use crate::orders::confirmation::reply;
use crate::quotas::{Owner, Quota};
use crate::rails::binding;
use crate::rails::binding_request::{BindingRequestStatus, commands};
use crate::sms::notify;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::journal::AccountChange;
use crate::state::outcome::Outcome;
use crate::support::recovery::line_changes;

/// Time after a SIM change in which payments need the password, in ms. It lets the victim of a SIM swap notice it.
const NEW_SIM_MS: u64 = 24 * 3_600_000;

/// A change of a phone line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum LineEvent {
    /// The line was terminated.
    Terminated,
    /// The line was transferred to another person.
    NewOwner,
    /// The subscriber has this number instead. For a number of another province this equals a termination.
    NewNumber(Msisdn),
    /// The SIM card was replaced.
    NewSim,
    /// The number was ported to this operator. A port to another operator than China Telecom ends the line.
    Ported(Operator),
}

/// Records a change of a phone line. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordLineEvent {
    /// The number before the event.
    pub msisdn: Msisdn,
    /// The ISMP's sequence number, which is higher for each later event.
    pub sequence: u64,
    /// The change.
    pub event: LineEvent,
}

/// Applies a line event.
///
/// # Errors
/// [`Refusal::UnknownNumber`]; [`Refusal::NotHome`]; [`Refusal::LineEventOutdated`]; [`Refusal::QuotaExceeded`].
pub(crate) fn record_line_event(state: &mut State, command: &RecordLineEvent) -> Result<Outcome, Refusal> {
    let &RecordLineEvent { msisdn, sequence, event } = command;
    match home_check::check_home_is_here(state, msisdn) {
        // The event may have overtaken a port, or be one.
        Ok(()) | Err(Refusal::ForeignOperator) => {}
        Err(refusal) => return Err(refusal),
    }
    if is_outdated(state, msisdn, command) {
        return Err(Refusal::LineEventOutdated);
    }
    let keeps_line = matches!(event, LineEvent::NewSim | LineEvent::Ported(Operator::ChinaTelecom));
    // A change of number also ends the line that had the new number.
    let replaced = if let LineEvent::NewNumber(new) = event { state.subscriber(new) } else { None };
    let ended = u32::from(!keeps_line && state.subscriber(msisdn).is_some()) + u32::from(replaced.is_some());
    if ended > 0 {
        Quota::IsmpLineEnds.take(state, Owner::Ismp, ended)?;
    }

    // All checks have passed; nothing below may fail.
    state.entry.digest.feed(command);
    match event {
        LineEvent::NewSim => change_sim(state, msisdn, sequence),
        LineEvent::Ported(operator) => {
            line_mut(state, msisdn).port_sequence = sequence;
            let day = state.now.business_day();
            port(state, msisdn, Port { operator, day, is_event: true }, Some(sequence));
        }
        LineEvent::NewNumber(new)
            if home_check::check_home_is_here(state, new).is_ok() && !is_outdated(state, new, command) =>
        {
            coverage_ends::on_line_lost(state, new, EndReason::Terminated, new);
            change_number(state, msisdn, new, sequence);
        }
        LineEvent::Terminated | LineEvent::NewOwner | LineEvent::NewNumber(_) => terminate(state, msisdn, sequence),
    }
    match event {
        LineEvent::NewSim | LineEvent::Ported(_) => {}
        LineEvent::Terminated => coverage_ends::on_line_lost(state, msisdn, EndReason::Terminated, msisdn),
        LineEvent::NewOwner => coverage_ends::on_line_lost(state, msisdn, EndReason::NewOwner, msisdn),
        LineEvent::NewNumber(new) => coverage_ends::on_line_lost(state, msisdn, EndReason::NewNumber, new),
    }
    Ok(Outcome::Done)
}

fn is_outdated(state: &State, msisdn: Msisdn, command: &RecordLineEvent) -> bool {
    let last = |line: &Line| match command.event {
        LineEvent::NewSim => line.owner_sequence.max(line.sim_sequence),
        LineEvent::Ported(_) if state.subscriber(msisdn).is_none() => line.port_sequence,
        LineEvent::Ported(_) => line.owner_sequence.max(line.port_sequence),
        LineEvent::Terminated | LineEvent::NewOwner | LineEvent::NewNumber(_) => line.owner_sequence,
    };
    state.accounts.lines.get(&msisdn).is_some_and(|line| command.sequence <= last(line))
}

/// Records a port. A line of a file has no `sequence`.
pub(crate) fn port(state: &mut State, msisdn: Msisdn, port: Port, sequence: Option<u64>) {
    state.number_plan.ports.insert(msisdn, port);
    if port.operator == Operator::ChinaTelecom {
        return;
    }
    if state.subscriber(msisdn).is_some() {
        // Unlike after a termination, the owner still has the number.
        notify::notify(state, msisdn, SmsContent::PortedOut);
        let sequence = sequence.unwrap_or_else(|| line_mut(state, msisdn).owner_sequence);
        terminate(state, msisdn, sequence);
    }
    coverage_ends::on_line_lost(state, msisdn, EndReason::Ported, msisdn);
}

fn line_mut(state: &mut State, msisdn: Msisdn) -> &mut Line {
    state.accounts.lines.get_or_insert_with(msisdn, Line::default)
}

/// Revokes everything that the phone alone could use. The password stays valid.
fn change_sim(state: &mut State, msisdn: Msisdn, sequence: u64) {
    let now = state.now;
    let line = line_mut(state, msisdn);
    (line.sim_sequence, line.sim_is_new_until, line.changed_at) = (sequence, now.plus_ms(NEW_SIM_MS), Some(now));
    expire_sms_codes(state, msisdn);
    payment_codes::issue::expire_codes_of(state, msisdn);
    line_changes::change_sim(state, msisdn);
    // Sessions, and bills without a password, are valid for one version.
    state.accounts.subscribers.update(&msisdn, |subscriber| subscriber.credential.version += 1);
}

fn terminate(state: &mut State, msisdn: Msisdn, sequence: u64) {
    mutant!(FormerOwnerKeepsAccess, return);
    if let Some((former, wallet)) = end_ownership(state, msisdn, sequence) {
        binding::end_active_bindings(state, msisdn);
        for account in former.accounts.into_iter().flatten().filter(|account| *account != wallet) {
            close(state, account);
        }
        automatic_limits::hooks::leave_number(state, msisdn, None);
        blocklist::hooks::follow_wallet(state, &former, wallet);
        close(state, wallet);
        step_up::hooks::leave_number(state, msisdn, None);
        persons::rows::on_owner_left(state, &former);
    }
}

/// Moves the subscriber, the password and the accounts. A wallet at the UPP ends, because the UPP keeps it under the old
/// number and gets no line events.
fn change_number(state: &mut State, old: Msisdn, new: Msisdn, sequence: u64) {
    let password_number = state.password_number(old);
    let sim_is_new_until = line_mut(state, old).sim_is_new_until;
    let recovery = line_changes::leave_number(state, old);
    let NumberHistory { since, mut earlier, .. } = state.number_history(old);
    earlier.push(EarlierNumber { msisdn: old, since, until: state.now });
    earlier.drain(..earlier.len().saturating_sub(EARLIER_NUMBERS_MAX));
    let moving = end_ownership(state, old, sequence);
    // The termination of the new number's previous line may not have arrived yet.
    terminate(state, new, sequence);
    let Some((mut subscriber, wallet)) = moving else { return };
    subscriber.msisdn = new;
    if let Some(at_upp) =
        subscriber.accounts[AccountKind::StoredValue as usize].replace(wallet).filter(|id| *id != wallet)
    {
        close(state, at_upp);
    }
    let accounts = subscriber.accounts.into_iter().flatten();
    // The version always rises, so that a password which was verified under the old number proves nothing here.
    subscriber.credential.version = state.password_version(new).max(subscriber.credential.version + 1);
    subscriber.credential.has_unproven_number = true;
    let line = line_mut(state, new);
    line.moved_password = Some((subscriber.credential.verifier.salt, password_number));
    line.moved_accounts.extend(accounts.clone().map(|account| (account, line.former_owners.len() as u64)));
    line.earlier_numbers = earlier;
    line.sim_is_new_until = line.sim_is_new_until.max(sim_is_new_until);
    for account in accounts {
        state.accounts.update(account, |row| row.msisdn = new);
    }
    binding::move_active_bindings(state, old, new);
    let code = subscriber.customer_code;
    state.accounts.subscribers.insert(new, &subscriber);
    default_account::replace_if_closed(state, new);
    step_up::hooks::leave_number(state, old, Some(new));
    persons::rows::on_number_changed(state, code, old, new);
    if let Some(recovery) = recovery {
        line_changes::take_number(state, new, recovery);
    }
    automatic_limits::hooks::leave_number(state, old, Some(new));
    blocklist::hooks::follow_number(state, old, new);
    uncoverable::follow_number(state, old, new);
    notify::notify(state, new, SmsContent::NumberChanged { old });
}

/// Removes the subscriber of a number, if any. Returns the subscriber, and the wallet that receives late credits.
fn end_ownership(state: &mut State, msisdn: Msisdn, sequence: u64) -> Option<(Subscriber, AccountId)> {
    let now = state.now;
    let line = line_mut(state, msisdn);
    (line.owner_sequence, line.changed_at) = (sequence, Some(now));
    line.owner_changed_at = Some(now);
    line.earlier_numbers.clear();
    if line.sim_sequence < sequence {
        line.sim_is_new_until = LogTime(0);
    }
    by_phone_steps::leave_number(state, msisdn);
    expire_sms_codes(state, msisdn);
    attempts::reset(state, msisdn);
    line_changes::leave_number(state, msisdn);
    if let Some(request) = state.rails.binding_requests.open.get(&msisdn).copied() {
        commands::close_binding_request(state, request, BindingRequestStatus::Expired);
    }
    let subscriber = state.accounts.subscribers.remove(&msisdn)?;

    let wallet = subscriber.accounts[AccountKind::StoredValue as usize].filter(|id| state.link(*id).is_none());
    let wallet = wallet.unwrap_or_else(|| create_closed_wallet(state, &subscriber));
    let last_account = subscriber.accounts.into_iter().flatten().fold(wallet, AccountId::max);
    let owner = FormerOwner {
        until: state.now,
        customer: subscriber.customer_code,
        wallet,
        card: subscriber.accounts[AccountKind::Bank as usize],
        last_account,
    };
    let line = line_mut(state, msisdn);
    line.former_owners.push(owner);
    (line.password_version, line.moved_password) = (subscriber.credential.session_version(), None);
    credit::wake_prizes(state, msisdn);
    Some((subscriber, wallet))
}

/// Ends the SMS codes, the purchase confirmations and the waiting card binding of a number.
pub(crate) fn expire_sms_codes(state: &mut State, msisdn: Msisdn) {
    sms_code::revoke(state, msisdn);
    for payment in state.confirmations_of(msisdn).map(|row| row.payment).collect::<Vec<_>>() {
        reply::expire_confirmation(state, payment);
    }
    if let Some(waiting) = state.waiting_binding(msisdn).map(|row| row.id) {
        binding::expire_binding(state, waiting);
    }
}

/// Closes an account without an SMS, which would reach the next owner.
fn close(state: &mut State, id: AccountId) {
    if state.account(id).is_some_and(|account| account.status != AccountStatus::Closed) {
        freeze_account::clear_freeze(state, id);
        state.accounts.back_office_freezes.remove(&id);
        state.accounts.update(id, |row| row.status = AccountStatus::Closed);
        movement::record_change(state, id, AccountChange::Closed);
        movement::schedule_sweep(state, id, state.now);
    }
}

/// Creates an account for money that arrives later for a subscriber who had no wallet.
fn create_closed_wallet(state: &mut State, owner: &Subscriber) -> AccountId {
    let id: AccountId = state.ids.issue(state.now, state.province);
    let limits = state.policy.limits(AccountKind::StoredValue, owner.tier);
    let account = Account {
        id,
        msisdn: owner.msisdn,
        kind: AccountKind::StoredValue,
        status: AccountStatus::Closed,
        available: Money::ZERO,
        held: Money::ZERO,
        per_payment_limit: limits.per_payment,
        daily_limit: limits.daily,
        used: Money::ZERO,
        used_day: state.now.business_day(),
        open_orders: 0,
        opened_at: state.now,
        accepted_agreement: None,
        last_record: None,
    };
    state.accounts.by_id.insert(id, &account);
    movement::record_change(state, id, AccountChange::Closed);
    id
}
