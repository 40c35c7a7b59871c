//! Maker-checker (双人复核): permission checks for staff commands, and decisions on approval requests.

use mpss_mutants::{Mutant, is_planted};

use crate::accounting::balancing::adjust;
use crate::accounting::settlement::{automatic, settle};
use crate::audit::record::{self, AuditOutcome, AuditRecord};
use crate::base::encoding;
use crate::base::ids::{ApprovalId, EffectId, IssuedId, ProvinceId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::{DAY_MS, LogTime};
use crate::cold::{Pin, pins};
use crate::fulfilment::lottery::awards::request as awards;
use crate::machine::command::{Command, DecideApproval};
use crate::orders::{held_refund, refund};
use crate::quotas::{Owner, Quota};
use crate::restore::gate;
use crate::staff::case::{Case, check_not_maker};
use crate::staff::{
    Actor, Approval, ApprovalRequest, ApprovalStatus, ApprovalSubject, Name, Permission, Principal, Role,
    UncheckedKind, delegation, requests, thresholds, tokens,
};
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::journal::JournalRecord;
use crate::state::outcome::Outcome;

/// The permissions that stop the whole business of another party. They need no checker, because stopping an attack
/// must not wait.
const SUSPENSIONS: [Permission; 6] = [
    Permission::SpSuspend,
    Permission::SpKeyRevoke,
    Permission::UserSuspend,
    Permission::ChannelRevoke,
    Permission::CorporateSuspend,
    Permission::ProvinceDisconnect,
];
/// The permissions that stop a part of it.
const STOPS: [Permission; 4] =
    [Permission::ProductWithdraw, Permission::ProductDelete, Permission::TokenRevoke, Permission::TerminalBlock];
/// A digest that no values have.
const OUTDATED: [u8; 32] = [0; 32];

/// The consequences of an approval, computed on a copy of the state.
#[derive(Debug)]
pub struct Preview {
    /// The journal records, including postings.
    pub journal: Vec<JournalRecord>,
    /// The SMS, webhooks and other messages that would be sent.
    pub effects: Vec<Effect>,
}

/// Applies a command with a staff origin: checks the permission, runs the command or stores it for approval, and writes
/// the audit record.
pub(crate) fn execute(state: &mut State, actor: Actor, reason: &str, command: &Command) -> Result<Outcome, Refusal> {
    if !gate::admits(state, &actor) {
        let permission = command.case(state).map_or(Permission::ApprovalDecide, |case| case.permission);
        return record::record(state, AuditRecord::new(permission, actor), Err(Refusal::ProvinceClosed));
    }
    if let Command::DecideApproval(decision) = command {
        return decide(state, actor, decision);
    }
    let principal = state.principal_of(actor, state.now);
    let mut case = command.case(state).ok_or(Refusal::NotPermitted)?;
    // Users of an SP deliver, reverse and refund its orders without a checker.
    let is_open_to_sp =
        matches!(case.permission, Permission::OrderSettleDelivery | Permission::OrderReverse | Permission::OrderRefund);
    if is_open_to_sp && case.order.is_some() && principal.as_ref().is_some_and(|principal| principal.sp.is_some()) {
        case.permission = Permission::OwnOrder;
    }
    let corporate = principal.as_ref().and_then(|principal| principal.corporate);
    case.needs_checker |= case.permission.needs_approval_unless_administrator() && corporate.is_none();
    // Another province can invent users, so a threshold for each user would not limit it.
    case.needs_checker |= case.granted.is_some() && matches!(actor, Actor::Delegate(_));
    let caller = principal.as_ref().map_or_else(|| actor.to_string(), Principal::to_string);
    let record = audit_record(&case, caller, case.reason.as_deref().unwrap_or(reason));
    let result = check_maker(state, principal, &case).and_then(|maker| {
        if let Actor::Delegate(delegate) = &actor {
            delegation::remember(state, delegate);
        }
        (state.entry.actor, state.entry.staff) = (Some(maker), Some((actor, reason.to_owned())));
        state.entry.corporate = corporate;
        within_quota(state, maker, &case, |state| match command {
            Command::TopUpCash(cash) => {
                tokens::within_cash_limit(state, (maker, cash.amount), |state| command.decide(state))
            }
            Command::FundPool(_) if is_planted(Mutant::PoolFundedAlone) => command.decide(state),
            Command::SetPayoutAccount(_) if is_planted(Mutant::PayoutRedirectedAlone) => command.decide(state),
            Command::ResetPassword(_) if is_planted(Mutant::ResetWithoutChecker) => command.decide(state),
            _ if case.permission.always_needs_approval() || case.needs_checker => defer(state, maker, command, &case),
            _ => run_or_defer(state, maker, command, &case),
        })
    });
    record::record(state, record, result)
}

/// Runs a command within the quota that bounds the harm of one employee, if it has one.
fn within_quota(
    state: &mut State,
    maker: Name,
    case: &Case,
    run: impl FnOnce(&mut State) -> Result<Outcome, Refusal>,
) -> Result<Outcome, Refusal> {
    let quota = match outside_employer(state) {
        None if SUSPENSIONS.contains(&case.permission) => Quota::UserSuspensions,
        None if STOPS.contains(&case.permission) => Quota::UserStops,
        _ => return run(state),
    };
    let owner = Owner::Named(maker);
    quota.check(state, owner, 1)?;
    run(state).inspect(|_| quota.count(state, owner, 1))
}

/// Returns the SP, company or other province whose user has sent the current command.
fn outside_employer(state: &State) -> Option<Owner> {
    let (actor, _) = state.entry.staff.as_ref()?;
    let user = state.principal_of(*actor, state.now)?;
    user.sp.map(Owner::Sp).or(user.corporate.map(Owner::Company)).or(user.delegating_province().map(Owner::Province))
}

/// Runs a command and counts what it grants, or stores it if that would take its maker to the threshold.
fn run_or_defer(state: &mut State, maker: Name, command: &Command, case: &Case) -> Result<Outcome, Refusal> {
    let Some(granted) = case.granted else { return command.decide(state) };
    if thresholds::spent(state, maker, UncheckedKind::Grants) + granted.amount >= granted.threshold {
        return defer(state, maker, command, case);
    }
    let outcome = command.decide(state)?;
    thresholds::try_spend_as(state, maker, UncheckedKind::Grants, granted.amount, granted.threshold);
    Ok(outcome)
}

fn audit_record(case: &Case, caller: impl ToString, reason: &str) -> AuditRecord {
    let Case { permission, about, customer, before, after, .. } = case.clone();
    AuditRecord { about, customer, before, after, reason: reason.to_owned(), ..AuditRecord::new(permission, caller) }
}

/// Checks that the caller may issue the command, and returns the name of the responsible user or channel.
fn check_maker(state: &State, principal: Option<Principal>, case: &Case) -> Result<Name, Refusal> {
    let principal =
        principal.filter(|principal| principal.may_initiate(case.permission)).ok_or(Refusal::NotPermitted)?;
    let is_for_second_line = case.permission == Permission::DisputeDecide;
    if !state.may_delegate_change(&principal, case) || is_for_second_line && !state.is_second_line(&principal) {
        return Err(Refusal::NotPermitted);
    }
    match case.owner {
        Some(owner) if owner != principal.name => return Err(Refusal::NotPermitted),
        None if principal.sp.is_some() && principal.sp != case.sp => return Err(Refusal::SpNotFound),
        // An administrator represents the company and is usually a member, which is no conflict of interest.
        None if principal.corporate.is_some() => {
            return if principal.corporate == case.corporate {
                Ok(principal.name)
            } else {
                Err(Refusal::CorporateNotFound)
            };
        }
        _ => {}
    }
    check_no_conflict_of_interest(&principal, case).map(|()| principal.name)
}

fn check_no_conflict_of_interest(principal: &Principal, case: &Case) -> Result<(), Refusal> {
    let is_affected = principal.msisdn.is_some_and(|own| case.customer == Some(own) || case.customers.contains(&own));
    if is_affected { Err(Refusal::ConflictOfInterest) } else { Ok(()) }
}

/// Stores a command for approval, if it would succeed now.
fn defer(state: &mut State, maker: Name, deferred: &Command, case: &Case) -> Result<Outcome, Refusal> {
    dry_run(state, maker, |state| deferred.decide(state))?;
    // Another province chooses the names of its delegates, so their requests are added up by province.
    let province = state.entry.delegating_province();
    let is_recent = |row: &&ApprovalRequest| {
        let is_of_province = province.is_some() && row.delegating_province() == province;
        (row.maker == maker || is_of_province)
            && matches!(row.pending, ApprovalSubject::Command(_))
            && state.now.ms_since(row.at) < DAY_MS
    };
    let first = ApprovalId::issue(LogTime(state.now.0.saturating_sub(DAY_MS)), ProvinceId::NATIONAL, 0);
    let recent = || state.staff.requests.iter_from(first).map(|(_, row)| row).filter(is_recent);
    let pending = recent().filter(|row| row.maker == maker && row.status == ApprovalStatus::Pending);
    Quota::UserPendingApprovals.check_beside(state, pending.count())?;
    let earlier =
        recent().filter(|row| !matches!(row.status, ApprovalStatus::Rejected(..) | ApprovalStatus::Failed(..)));
    let total = earlier.fold(case.returned, |sum, row| sum + returned_to_same(state, row, case));
    let is_large = case.returned.is_positive() && total >= state.approval_policy().finance_from;
    let approvers = if is_large { &[Role::Finance][..] } else { case.permission.rule().checkers };
    if let Some(employer) = outside_employer(state) {
        Quota::OutsideApprovals.take(state, employer, 1)?;
    }
    let mut command = Vec::new();
    encoding::encode_onto(deferred, &mut command);
    let id = requests::open_for(state, ApprovalSubject::Command(command.into()), case, approvers);
    pins::pin(state, deferred, Pin::Approval(id));
    Ok(Outcome::ApprovalPending(id))
}

/// Returns the amount that an earlier request returns to the subscribers of `case`, in fen. Two incidents with several
/// buyers count in full, so that splitting an incident does not avoid the threshold.
fn returned_to_same(state: &State, earlier: &ApprovalRequest, case: &Case) -> Money {
    if earlier.customer == case.customer || !earlier.returned.is_positive() {
        return earlier.returned;
    }
    match earlier.customer {
        Some(customer) if case.customers.contains(&customer) => earlier.returned,
        Some(_) => Money::ZERO,
        None => match earlier.command() {
            Some(Command::RefundIncident(incident)) => {
                incident.total(|id| state.order(id).map(|order| order.msisdn) == case.customer)
            }
            _ => Money::ZERO,
        },
    }
}

fn decide(state: &mut State, actor: Actor, decision: &DecideApproval) -> Result<Outcome, Refusal> {
    let principal = state.principal_of(actor, state.now);
    let caller = principal.as_ref().map_or_else(|| actor.to_string(), Principal::to_string);
    let attempt = AuditRecord {
        reason: decision.reason.clone(),
        ..AuditRecord::new(Permission::ApprovalDecide, caller).about(decision.approval)
    };
    let checked = state.approval_request(decision.approval).cloned().ok_or(Refusal::ApprovalNotFound).and_then(|row| {
        let principal = principal.ok_or(Refusal::NotPermitted)?;
        state.check_decision(&row, &principal, decision.approved).map(|()| (row, principal.name))
    });
    let (row, checker) = match checked {
        Ok(checked) => checked,
        Err(refusal) => return record::record(state, attempt, Err(refusal)),
    };
    if let Actor::Delegate(delegate) = &actor {
        delegation::remember(state, delegate);
    }
    state.entry.work_order = row.work_order.or(state.entry.work_order);
    let case = row.case(state);
    let record =
        AuditRecord { checker: Some(checker.to_string()), ..audit_record(&case, row.maker, &row.reason).about(row.id) };
    // Set before the command runs, because the command may expire its own maker's pending requests.
    let status = if decision.approved {
        ApprovalStatus::Approved(checker, state.now)
    } else {
        ApprovalStatus::Rejected(checker, state.now)
    };
    state.staff.requests.insert(row.id, ApprovalRequest { status, ..row.clone() });
    state.entry.actor = Some(row.maker);
    state.entry.approval = Some((row.id, checker));
    let result = apply_decision(state, &row, checker, decision.approved);
    if !decision.approved && result.is_ok() {
        record::append(
            state,
            AuditRecord { reason: decision.reason.clone(), ..record },
            AuditOutcome::Refused("rejected"),
        );
    } else if let Err(refusal) = record::record(state, record, result) {
        if refusal.is_transient() {
            state.staff.requests.insert(row.id, row);
        } else {
            fail(state, row, checker, refusal);
        }
        return Err(refusal);
    } else if let Some((order, customer)) = case.order.zip(case.customer) {
        let approval = Approval { maker: row.maker, checker, index: state.index };
        // A refused delivery has no effect on an unpaid order, so only its reversal notifies the subscriber.
        let is_returned = case.returned.is_positive() && case.permission != Permission::OrderSettleDelivery;
        requests::record_approval(state, (order, row.id), approval, is_returned.then_some(customer));
    }
    if decision.approved && !(case.before.is_null() && case.undone.is_empty()) {
        outdate_competing(state, &row);
    }
    requests::schedule_removal(state, &row);
    Ok(Outcome::Done)
}

/// Marks the pending requests that were to replace the same values as `approved`. They stay outdated even if those
/// values return, so that a spare request to lift a suspension cannot lift the next one.
fn outdate_competing(state: &mut State, approved: &ApprovalRequest) {
    let competing = state.approval_requests().filter(|row| {
        row.status == ApprovalStatus::Pending
            && row.replaces == approved.replaces
            && row.permission == approved.permission
            && row.command().is_some_and(|command| is_outdated(state, row, &command))
    });
    for id in competing.map(|row| row.id).collect::<Vec<_>>() {
        state.staff.requests.get_mut(&id).expect("just found").replaces = Some(OUTDATED);
    }
}

fn is_outdated(state: &State, row: &ApprovalRequest, command: &Command) -> bool {
    row.replaces.is_some() && command.case(state).and_then(|case| case.replaced_digest()) != row.replaces
}

/// Ends a request whose rule refused it, and releases what its award, adjustment or settlement holds.
fn fail(state: &mut State, row: ApprovalRequest, checker: Name, refusal: Refusal) {
    // A rejection is refused only if the row is gone, and then nothing is held.
    let _ = apply_decision(state, &row, checker, false);
    requests::schedule_removal(state, &row);
    let (id, status) = (row.id, ApprovalStatus::Failed(checker, state.now, refusal));
    state.staff.requests.insert(id, ApprovalRequest { status, ..row });
    store_result(state, id, &Outcome::Refused(refusal));
}

/// Runs the stored command if approved, or applies the decision to the pending award, adjustment or settlement.
fn apply_decision(state: &mut State, row: &ApprovalRequest, checker: Name, approved: bool) -> Result<Outcome, Refusal> {
    match row.pending {
        ApprovalSubject::Command(ref command) if approved => return run_stored_command(state, row, command),
        ApprovalSubject::Command(_) => {}
        ApprovalSubject::Refund(ref held) => held_refund::decide(state, held, approved),
        ApprovalSubject::Award(id) => awards::decide_award(state, id, checker, approved)?,
        ApprovalSubject::Adjustment(id) => adjust::decide_adjustment(state, id, checker, approved)?,
        ApprovalSubject::Settlement(id) => settle::decide_settlement(state, id, checker, approved)?,
    }
    Ok(Outcome::Done)
}

/// Runs an approved command and stores its outcome for the maker, unless it would overwrite a later change.
fn run_stored_command(state: &mut State, row: &ApprovalRequest, command: &[u8]) -> Result<Outcome, Refusal> {
    let command = decode(command);
    if is_outdated(state, row, &command) {
        // The command's own refusal is more specific.
        dry_run(state, row.maker, |state| command.decide(state))?;
        return Err(Refusal::ApprovalOutdated);
    }
    let outcome = command.decide(state)?;
    store_result(state, row.id, &outcome);
    Ok(outcome)
}

fn store_result(state: &mut State, id: ApprovalId, outcome: &Outcome) {
    let mut encoded = Vec::new();
    encoding::encode_onto(outcome, &mut encoded);
    if let Some(row) = state.staff.requests.get_mut(&id) {
        row.result = Some((encoded.into(), state.index));
    }
}

fn decode(command: &[u8]) -> Command {
    encoding::decode_prefix(command).expect("encoded by `defer`").0
}

/// Runs `change` on a copy of the state, on behalf of `maker`.
fn dry_run(
    state: &State,
    maker: Name,
    change: impl FnOnce(&mut State) -> Result<Outcome, Refusal>,
) -> Result<Preview, Refusal> {
    let mut copy = state.clone();
    copy.entry.is_dry_run = true;
    (copy.entry.index, copy.entry.at, copy.entry.actor) = (state.index, state.now, Some(maker));
    if let Outcome::Refused(refusal) = change(&mut copy)? {
        return Err(refusal);
    }
    let effects = copy.effects_from(EffectId(state.outbox.last_effect.0 + 1)).map(|row| row.effect.clone()).collect();
    Ok(Preview { journal: copy.entry.journal, effects })
}

impl ApprovalRequest {
    /// Returns the permission and audit fields of the request, computed from the current state.
    #[must_use]
    pub fn case(&self, state: &State) -> Case {
        let case = match self.pending {
            ApprovalSubject::Command(ref command) => decode(command).case(state),
            ApprovalSubject::Award(id) => state.award(id).map(awards::approval_case),
            ApprovalSubject::Adjustment(id) => state.adjustment(id).map(|row| adjust::approval_case(state, row)),
            ApprovalSubject::Settlement(id) => state.settlement(id).map(settle::approval_case),
            ApprovalSubject::Refund(ref held) => Some(refund::approval_case(state, held)),
        };
        // The award, adjustment or settlement of a decided request may have been pruned.
        case.unwrap_or_else(|| {
            Case::new(Permission::from_name(&self.permission).unwrap_or(Permission::ApprovalDecide), self.id)
        })
    }

    /// Returns the maker's province if the maker is a delegate.
    const fn delegating_province(&self) -> Option<ProvinceId> {
        if let Some(Actor::Delegate(maker)) = &self.by { Some(maker.province) } else { None }
    }

    /// Returns the command that runs on approval, or `None` if the request is for a pending row.
    #[must_use]
    pub fn command(&self) -> Option<Command> {
        if let ApprovalSubject::Command(command) = &self.pending { Some(decode(command)) } else { None }
    }

    /// Returns the outcome of the command and the log index at which it ran, or `None` if it has not run.
    #[must_use]
    pub fn result(&self) -> Option<(Outcome, u64)> {
        let (outcome, index) = self.result.as_ref()?;
        Some((encoding::decode_prefix(outcome).ok()?.0, *index))
    }
}

impl State {
    /// Checks a decision against the current permissions of the maker and the checker.
    ///
    /// # Errors
    /// The refusal that [`DecideApproval`] would return before it applies the decision.
    pub fn check_decision(&self, row: &ApprovalRequest, checker: &Principal, approves: bool) -> Result<(), Refusal> {
        if approves {
            check_not_maker(Some(checker.name), [row.maker.to_string().as_str()])?;
            if has_makers_phone(self, row, checker) {
                return Err(Refusal::DecidedByMaker);
            }
            if let (ApprovalSubject::Settlement(id), None) = (&row.pending, row.by) {
                check_not_maker(Some(checker.name), automatic::uploaders(self, *id))?;
            }
        }
        // A delegate who makes such a request is the second line, and needs a checker of another province.
        let needs_second_line = row.delegating_province().is_none()
            && Permission::from_name(&row.permission).is_some_and(Permission::needs_second_line_checker);
        let is_approver = checker.has_any(&row.approvers) && (!needs_second_line || self.is_second_line(checker));
        if !(checker.may_initiate(Permission::ApprovalDecide)
            && (checker.name == row.maker || is_approver)
            && self.may_delegate_see_request(checker, row))
        {
            return Err(Refusal::NotPermitted);
        }
        match row.status {
            ApprovalStatus::Pending if row.expires_at.is_none_or(|at| self.now < at) => {}
            ApprovalStatus::Approved(..) if mutant_approves_again(&row.pending) => {}
            ApprovalStatus::Pending | ApprovalStatus::Expired => return Err(Refusal::ApprovalExpired),
            ApprovalStatus::Approved(..) | ApprovalStatus::Rejected(..) | ApprovalStatus::Failed(..) => {
                return Err(Refusal::ApprovalDecided);
            }
        }
        // A user cannot reject their own suspension either.
        if checker.name != row.maker
            && matches!(row.command(), Some(Command::ChangeUser(change)) if change.name == checker.name)
        {
            return Err(Refusal::ConflictOfInterest);
        }
        if !approves {
            return Ok(());
        }
        // Another province can invent both users.
        if checker.delegating_province().is_some_and(|province| row.delegating_province() == Some(province)) {
            return Err(Refusal::CheckerInMakersProvince);
        }
        let case = row.case(self);
        // A request that does not expire may outlive its maker's token. Revocation and loss of a role still count.
        let token_time = if row.expires_at.is_some() { self.now } else { row.at };
        if row.by.is_some_and(|actor| check_maker(self, self.principal_of(actor, token_time), &case) != Ok(row.maker)) {
            return Err(Refusal::MakerLostPermission);
        }
        check_no_conflict_of_interest(checker, &case)
    }

    /// Returns `true` unless `principal` is a delegate who could not have made or decided a request of this kind for
    /// its subscribers.
    #[must_use]
    pub fn may_delegate_see_request(&self, principal: &Principal, row: &ApprovalRequest) -> bool {
        if principal.delegating_province().is_none() {
            return true;
        }
        // The order of a decided request may have been evicted.
        let case = row.case(self);
        let case = Case { customer: case.customer.or(row.customer), ..case };
        case.permission.is_decidable_by_delegate() && self.may_delegate_change(principal, &case)
    }

    /// Returns what the approval of a pending request would post and send.
    ///
    /// # Errors
    /// The refusal that the command or the pending row would get now.
    pub fn preview(&self, row: &ApprovalRequest) -> Result<Preview, Refusal> {
        dry_run(self, row.maker, |state| apply_decision(state, row, row.maker, true))
    }
}

/// Returns `true` if the maker and `checker` are users of two provinces with the same phone number, and therefore
/// one person.
fn has_makers_phone(state: &State, row: &ApprovalRequest, checker: &Principal) -> bool {
    let is_across_provinces = row.delegating_province() != checker.delegating_province();
    let maker = row.by.and_then(|actor| state.principal_of(actor, row.at));
    is_across_provinces && checker.msisdn.is_some() && maker.is_some_and(|maker| maker.msisdn == checker.msisdn)
}

fn mutant_approves_again(subject: &ApprovalSubject) -> bool {
    is_planted(Mutant::CorrectionPostedTwice) && matches!(subject, ApprovalSubject::Adjustment(_))
}
