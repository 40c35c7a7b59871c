//! Queries of risk cases, and the alarm for a search that lags.

use mpss_mutants::mutant;

use crate::alarms::{Alarm, AlarmCode};
use crate::base::ids::{IssuedId, Msisdn, WorkOrderId};
use crate::base::month::Month;
use crate::base::time::LogTime;
use crate::compliance::CompliancePolicy;
use crate::compliance::risk::hit::Hit;
use crate::compliance::risk::policy::Thresholds;
use crate::compliance::risk::{Backtest, CaseStatus, Pattern, RiskCase, RiskSubject, RuleCounts};
use crate::staff::{ApprovalRequest, Permission, Principal};
use crate::state::State;

/// The lag of the search, beyond the time for reversals, from which the alarm is raised, in ms.
const LAG_MS_MAX: u64 = 3_600_000;

impl CompliancePolicy {
    /// Returns the parts of this policy that a search for patterns depends on.
    #[must_use]
    pub fn risk_thresholds(&self) -> Thresholds {
        Thresholds { policy: self.risk.clone(), step_up_limit: self.step_up.enabled.then_some(self.step_up.sms_above) }
    }
}

impl State {
    /// Returns a risk case, unless it was removed after its retention period.
    #[must_use]
    pub fn risk_case(&self, id: WorkOrderId) -> Option<&RiskCase> {
        self.compliance.risk.cases.get(&id)
    }

    /// Returns a risk case if it exists for `reader`.
    #[must_use]
    pub fn visible_risk_case(&self, reader: &Principal, id: WorkOrderId) -> Option<&RiskCase> {
        self.risk_case(id).filter(|case| self.may_see_risk_subject(reader, case.subject))
    }

    /// Returns `true` if `reader` may learn of a suspicion about `subject`, which excludes the subject.
    #[must_use]
    pub fn may_see_risk_subject(&self, reader: &Principal, subject: RiskSubject) -> bool {
        let is_subject = |own| subject == RiskSubject::Number(own) || subject == self.risk_subject_of(own);
        reader.may_initiate(Permission::RiskCaseRead)
            && reader.delegating_province().is_none()
            && !reader.msisdn.is_some_and(is_subject)
    }

    /// Returns `true` if an approval request is about a risk case that does not exist for `reader`, or about the
    /// reader's own blocklist entry or identity.
    #[must_use]
    pub fn is_about_hidden_risk_case(&self, reader: &Principal, row: &ApprovalRequest) -> bool {
        let permission = Permission::from_name(&row.permission);
        if matches!(permission, Some(Permission::BlocklistSet | Permission::PersonAccess)) {
            let case = row.case(self);
            return reader.msisdn.is_some_and(|own| case.customer == Some(own) || case.customers.contains(&own));
        }
        matches!(permission, Some(Permission::RiskCaseReport | Permission::RiskCaseRelax)) && {
            let case = row.case(self).about.first().and_then(|id| self.risk_case(id.parse().ok()?));
            case.is_some_and(|case| !self.may_see_risk_subject(reader, case.subject))
        }
    }

    /// Returns all risk cases, oldest first.
    pub fn risk_cases(&self) -> impl Iterator<Item = &RiskCase> {
        self.compliance.risk.cases.iter().map(|(_, case)| case)
    }

    /// Returns the risk cases before `end`, or all, newest first.
    pub fn risk_cases_before(&self, end: Option<WorkOrderId>) -> impl Iterator<Item = &RiskCase> {
        self.compliance.risk.cases.iter_before(end.unwrap_or(WorkOrderId::from_bits(u64::MAX))).map(|(_, case)| case)
    }

    /// Returns the open risk cases, oldest first. Reads the open work orders.
    pub fn open_risk_cases(&self) -> impl Iterator<Item = &RiskCase> {
        self.open_work_orders().filter_map(|row| self.risk_case(row.id))
    }

    /// Returns the risk cases about a subject, oldest first.
    pub fn risk_cases_of(&self, subject: RiskSubject) -> impl Iterator<Item = &RiskCase> {
        let keys = self.compliance.risk.by_subject.iter_from((subject, WorkOrderId::from_bits(0)));
        keys.take_while(move |((of, _), ())| *of == subject).filter_map(|((_, id), ())| self.risk_case(*id))
    }

    /// Returns the person who has a number, or the number itself if it has no verified person.
    #[must_use]
    pub fn risk_subject_of(&self, msisdn: Msisdn) -> RiskSubject {
        self.person_of(msisdn).map_or(RiskSubject::Number(msisdn), RiskSubject::Person)
    }

    /// Returns the numbers that the subject of a case has now. They exclude a number that has changed hands.
    #[must_use]
    pub fn risk_numbers(&self, case: &RiskCase) -> Vec<Msisdn> {
        match case.subject {
            RiskSubject::Number(msisdn) if self.former_owner_at(msisdn, case.id).is_none() => {
                self.person_of(msisdn).map_or_else(|| vec![msisdn], |person| self.numbers_of(person))
            }
            RiskSubject::Person(person) => self.numbers_of(person),
            RiskSubject::Number(_) | RiskSubject::Sp(_) => Vec::new(),
        }
    }

    /// Returns the end of the period in which a subject is ignored at `at`, if there is one.
    #[must_use]
    pub fn ignored_until(&self, subject: RiskSubject, at: LogTime) -> Option<LogTime> {
        let periods = self.risk_cases_of(subject).filter_map(|case| case.ignored);
        periods.filter(|(from, until)| (*from..*until).contains(&at)).map(|(_, until)| until).max()
    }

    /// Returns the number of cases about a number's owner or its person that were confirmed or reported since `since`.
    #[must_use]
    pub fn confirmed_cases_since(&self, msisdn: Msisdn, since: LogTime) -> u32 {
        let of_number = self.risk_cases_of(RiskSubject::Number(msisdn));
        let of_owner = of_number.filter(|case| self.former_owner_at(msisdn, case.id).is_none());
        let of_person = self.person_of(msisdn).into_iter().flat_map(|key| self.risk_cases_of(RiskSubject::Person(key)));
        let is_confirmed =
            |case: &&RiskCase| case.status != CaseStatus::FalseAlarm && case.closed_at.is_some_and(|at| at >= since);
        of_owner.chain(of_person).filter(is_confirmed).count() as u32
    }

    /// Returns the cases that were reported to the regulator in a month, oldest first. Scans all cases.
    #[must_use]
    pub fn reported_cases(&self, month: Month) -> Vec<&RiskCase> {
        let is_of_month = |case: &&RiskCase| case.decided_at.is_some_and(|at| Month::at(at) == month);
        self.risk_cases().filter(|case| case.status == CaseStatus::Reported).filter(is_of_month).collect()
    }

    /// Returns the hits and the cases of a pattern.
    #[must_use]
    pub fn risk_rule_counts(&self, pattern: Pattern) -> RuleCounts {
        self.compliance.risk.counts[pattern as usize]
    }

    /// Returns the time before which all hits are raised, or `None` while the patterns are disabled.
    #[must_use]
    pub fn risk_checked_until(&self) -> Option<LogTime> {
        self.compliance.risk.checked_until
    }

    /// Returns `true` if a hit has been raised, or never will be because the patterns were disabled at its time.
    #[must_use]
    pub fn is_risk_hit_raised(&self, hit: &Hit) -> bool {
        let rows = &self.compliance.risk;
        mutant!(RiskHitRaisedTwice, return rows.checked_until.is_none() || Some(hit.key()) == rows.last_hit);
        rows.checked_until.is_none_or(|until| hit.at < until) || Some(hit.key()) <= rows.last_hit
    }

    /// Returns `true` unless so many cases are open that the search pauses.
    #[must_use]
    pub fn has_room_for_risk_cases(&self) -> bool {
        let open: u64 = self.compliance.risk.counts.iter().map(|rule| rule.cases[CaseStatus::Open as usize]).sum();
        open < u64::from(self.compliance.policy.risk.open_cases_max)
    }

    /// Returns the latest backtests, oldest first. Only the last can be running.
    pub fn backtests(&self) -> impl Iterator<Item = &Backtest> {
        self.compliance.risk.backtests.iter().map(|(_, row)| row)
    }

    /// Returns the alarm for a search that lags at `now`, if it does.
    #[must_use]
    pub fn risk_alarms(&self, now: LogTime) -> Vec<Alarm> {
        let alarm = self.risk_checked_until().and_then(|until| {
            let since = until.plus_ms(self.compliance.policy.risk.settle_ms + LAG_MS_MAX);
            let cause = if self.has_room_for_risk_cases() { "" } else { "; too many cases are open" };
            let about = format!("transactions since {until} are not examined{cause}");
            (since < now).then(|| Alarm::new(AlarmCode::RiskSearchBehind, "patterns".to_owned(), about, since))
        });
        alarm.into_iter().collect()
    }
}
