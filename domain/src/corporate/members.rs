//! Commands with which a company, or staff on its behalf, invite, change and remove members.
//!
//! Each addition and change sends the member an SMS, so an administrator has a monthly quota of them. A removal needs
//! no quota, because it follows an addition.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::base::billed_number::BilledNumber;
use crate::base::ids::{CorporateId, Msisdn, PayerId};
use crate::base::month::Month;
use crate::base::refusal::Refusal;
use crate::corporate::coverages::{Consent, Coverage, CoverageRule, ENDED_RETENTION_MS};
use crate::corporate::{admission, coverage_writes, invitations, member_notices};
use crate::number_plan::home_check;
use crate::quotas::{Owner, Quota};
use crate::sms::members::MemberSms;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// The requested coverage of one member.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct MemberLine {
    /// The member's number, which needs no account.
    pub msisdn: Msisdn,
    /// The payer account.
    pub payer: PayerId,
    /// The part that it pays.
    pub rule: CoverageRule,
    /// The first month: by default the current one. Staff may also name the previous one.
    pub since: Option<Month>,
    /// The way in which the number's owner consents, unless it is a member already.
    pub consent: Consent,
    /// The ISMP's answer to whether the number is in a family plan. Needed only with [`Consent::Signed`].
    pub is_in_family_plan: bool,
}

/// Invites or adds members, or changes their coverage. A line that asks for the current terms succeeds and changes
/// nothing.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SetMembers {
    /// The customer.
    pub customer: CorporateId,
    /// At most [`Self::LINES_MAX`] lines, and exactly one unless they come from a file.
    pub lines: Vec<MemberLine>,
    /// Whether each line gets its own result. Otherwise the refusal of the line is that of the command.
    pub is_file: bool,
}

impl SetMembers {
    /// Maximum number of lines in one command, and therefore in one approval request.
    pub const LINES_MAX: usize = 1_000;
}

fn describe(payer: PayerId, rule: &CoverageRule, since: Option<Month>) -> String {
    format!("{payer} {rule}{}", since.map(|month| format!(" since {month}")).unwrap_or_default())
}

/// Returns the terms that `line` would replace. An invitation counts, so that its acceptance changes nothing. So does
/// the departure of a member whose line repeats their terms, unless a signed consent would make them a member again.
fn replaced_terms<'a>(
    state: &'a State,
    customer: CorporateId,
    line: &MemberLine,
) -> Option<(PayerId, &'a CoverageRule)> {
    let invited = || Some(&state.coverage_invitation(customer, line.msisdn)?.coverage);
    let current = state.coverage_by(customer, BilledNumber::Mobile(line.msisdn)).or_else(invited)?;
    let terms = (current.payer, &current.rule);
    (line.consent == Consent::Signed || terms != (line.payer, &line.rule)).then_some(terms)
}

impl StaffCommand for SetMembers {
    /// Lists the masked numbers under their terms, which most lines of a file share.
    fn case(&self, state: &State) -> Case {
        let [mut before, mut after]: [BTreeMap<String, Vec<String>>; 2] = Default::default();
        for line in &self.lines {
            if let Some(current) = state.coverage_by(self.customer, BilledNumber::Mobile(line.msisdn)) {
                before.entry(describe(current.payer, &current.rule, None)).or_default().push(line.msisdn.masked());
            }
            after.entry(describe(line.payer, &line.rule, line.since)).or_default().push(line.msisdn.masked());
            if line.consent == Consent::Signed {
                after.entry("signed_consent".to_owned()).or_default().push(line.msisdn.masked());
            }
        }
        let numbers = self.lines.iter().map(|line| line.msisdn).collect();
        let replaced: Vec<_> = self.lines.iter().map(|line| replaced_terms(state, self.customer, line)).collect();
        let case = Case::of_corporate(Permission::MemberSet, self.customer).customers(numbers);
        case.before(before).after(after).depends_only_on(replaced)
    }
}

impl State {
    /// Checks one line of a [`SetMembers`], and returns `true` if it would change anything.
    ///
    /// # Errors
    /// Checks in this order: that only staff record a signed consent, customer, payer account, rule, first month, for an
    /// administrator the member's `TC` and the quota, home province. With the member's consent, it then checks another
    /// customer's coverage, the family plan, and products that the number pays for.
    pub fn check_member(
        &self,
        customer: CorporateId,
        line: &MemberLine,
        by_administrator: bool,
    ) -> Result<bool, Refusal> {
        let rows = &self.corporate.coverages;
        let number = BilledNumber::Mobile(line.msisdn);
        let month = Month::at(self.now);
        let since = line.since.unwrap_or(month);
        let own = self.coverage_by(customer, number);
        if by_administrator && line.consent == Consent::Signed {
            return Err(Refusal::NotPermitted);
        }
        let has_consent = has_consent(self, customer, line);
        let invitation =
            self.coverage_invitation(customer, line.msisdn).filter(|row| !has_consent && row.code.is_some());
        if own
            .or(invitation.map(|row| &row.coverage))
            .is_some_and(|own| own.payer == line.payer && own.rule == line.rule && (own.since..=month).contains(&since))
        {
            return Ok(false);
        }
        admission::check_active(self, customer)?;
        coverage_writes::check_payer(self, customer, line.payer)?;
        if !line.rule.is_valid() {
            return Err(Refusal::CoverageRuleInvalid);
        }
        if since != month && (by_administrator || since != month.minus(1)) {
            return Err(Refusal::CoverageStartInvalid);
        }
        if by_administrator {
            if rows.opt_outs.get(&(line.msisdn, customer)).is_some_and(|at| self.now.ms_since(*at) < ENDED_RETENTION_MS)
            {
                return Err(Refusal::MemberOptedOut);
            }
            Quota::MemberChanges.check(self, Owner::Member(customer, line.msisdn), 1)?;
            Quota::CompanyMemberChanges.check(self, Owner::Company(customer), 1)?;
        }
        home_check::check_home_is_here(self, line.msisdn)
            .map_err(|refusal| if refusal == Refusal::NotHome { Refusal::MemberElsewhere } else { refusal })?;
        if has_consent {
            invitations::check_line(self, customer, line.msisdn, since, line.is_in_family_plan)?;
        }
        Ok(true)
    }
}

fn has_consent(state: &State, customer: CorporateId, line: &MemberLine) -> bool {
    line.consent == Consent::Signed || state.coverage_by(customer, BilledNumber::Mobile(line.msisdn)).is_some()
}

/// Applies each line, and tells its member.
///
/// # Errors
/// [`Refusal::BatchSize`]; unless the lines come from a file, those of [`State::check_member`].
pub(crate) fn set_members(state: &mut State, command: &SetMembers) -> Result<Outcome, Refusal> {
    match &command.lines[..] {
        [line] if !command.is_file => set_member(state, command.customer, line).map(|()| Outcome::Done),
        lines if command.is_file && lines.len() <= SetMembers::LINES_MAX => {
            Ok(Outcome::MembersSet(lines.iter().map(|line| set_member(state, command.customer, line).err()).collect()))
        }
        _ => Err(Refusal::BatchSize),
    }
}

fn set_member(state: &mut State, customer: CorporateId, line: &MemberLine) -> Result<(), Refusal> {
    let by_administrator = state.entry.is_by_administrator();
    if !state.check_member(customer, line, by_administrator)? {
        return Ok(());
    }

    // All checks have passed; nothing below may fail.
    let (msisdn, month) = (line.msisdn, Month::at(state.now));
    if by_administrator {
        Quota::MemberChanges.count(state, Owner::Member(customer, msisdn), 1);
        Quota::CompanyMemberChanges.count(state, Owner::Company(customer), 1);
    }
    let coverage = Coverage { payer: line.payer, rule: line.rule.clone(), since: line.since.unwrap_or(month) };
    if has_consent(state, customer, line) {
        invitations::start(state, customer, msisdn, coverage);
    } else {
        invitations::invite(state, customer, msisdn, coverage);
    }
    Ok(())
}

/// Ends a member's coverage with the previous month, or withdraws an invitation.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RemoveMember {
    /// The customer.
    pub customer: CorporateId,
    /// The member's number.
    pub msisdn: Msisdn,
}

impl StaffCommand for RemoveMember {
    fn case(&self, state: &State) -> Case {
        let current = state.coverage_by(self.customer, BilledNumber::Mobile(self.msisdn));
        Case::of_corporate(Permission::MemberRemove, self.customer)
            .customer(Some(self.msisdn))
            .before(current.map(|current| describe(current.payer, &current.rule, Some(current.since))))
    }
}

/// Removes a member, even if the customer is suspended or the payer account is overdue.
///
/// # Errors
/// [`Refusal::CoverageNotFound`], also for another customer's member.
pub(crate) fn remove_member(
    state: &mut State,
    &RemoveMember { customer, msisdn }: &RemoveMember,
) -> Result<Outcome, Refusal> {
    if coverage_writes::remove_invitation(state, customer, msisdn).is_some() {
        state.entry.digest.feed(&(customer, msisdn));
        return Ok(Outcome::Done);
    }
    let number = BilledNumber::Mobile(msisdn);
    state.coverage_by(customer, number).ok_or(Refusal::CoverageNotFound)?;
    let reason = coverage_writes::removal_reason(state);
    coverage_writes::end(state, number, reason);
    let company = member_notices::company_name(state, customer);
    member_notices::tell(state, msisdn, MemberSms::Removed { company, since: Month::at(state.now) });
    member_notices::report_end(state, customer, number, reason);
    Ok(Outcome::Done)
}
