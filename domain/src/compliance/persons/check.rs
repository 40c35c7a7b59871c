//! Invariants of persons.

use crate::compliance::persons::queries::person_head;
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};

/// Checks that a person's numbers are exactly the subscribers with the person's code and have the person's tier, that
/// each person is indexed and has its timer, that the counts by tier are right, and that all spending has an owner.
pub(crate) fn check_persons(state: &State) -> Result<(), String> {
    let rows = &state.compliance.persons;
    let (mut by_tier, mut spenders) = ([0_u64; 3], 0);
    for (code, person) in rows.by_code.iter() {
        let is_own =
            |msisdn| state.subscriber(msisdn).is_some_and(|row| row.customer_code == code && row.tier == person.tier());
        if !person.numbers.iter().copied().all(is_own) {
            return Err(format!("a number of the person {code} has another code or tier"));
        }
        let is_indexed = person.identity.national_code.is_none_or(|national| rows.by_national_code.contains(&national));
        if rows.codes.get(&person.identity.key) != Some(code) || !is_indexed {
            return Err(format!("the person {code} is not indexed"));
        }
        let head = person_head(state, code).map(|head| (head.is_lapsed, head.key, head.national_code));
        if head != Some((person.is_lapsed, person.identity.key, person.identity.national_code)) {
            return Err(format!("the first fields of the person {code} are misread"));
        }
        let has_timer = |due| state.timers.get(&Timer::new(due, TimerKind::Person(code))).is_some();
        if !person.review_at.map_or(person.closed_at.is_none(), has_timer)
            || person.numbers.is_empty() && person.closed_at.is_none()
        {
            return Err(format!("the person {code} would never be reviewed or erased"));
        }
        by_tier[person.tier() as usize] += u64::from(!person.numbers.is_empty());
        spenders += usize::from(rows.spending.contains(&code));
    }
    let mut unverified = 0;
    for (msisdn, subscriber) in state.accounts.subscribers.iter() {
        let code = subscriber.customer_code;
        match rows.by_code.get(&code) {
            Some(person) if person.numbers.contains(&msisdn) => {}
            Some(_) => return Err(format!("the person {code} lacks a number that has the same code")),
            None => {
                unverified += 1;
                spenders += usize::from(rows.spending.contains(&code));
            }
        }
    }
    if unverified != rows.unverified {
        return Err(format!("{unverified} subscribers are unverified, but {} were counted", rows.unverified));
    }
    if by_tier != rows.by_tier {
        return Err(format!("the persons by tier are {by_tier:?}, but were counted as {:?}", rows.by_tier));
    }
    if rows.codes.len() != rows.by_code.len() || spenders != rows.spending.len() {
        return Err("a digest or a sum of spending belongs to no customer".into());
    }
    match rows.spending.iter().find(|(_, row)| row.in_year.is_negative() || row.in_year > row.total) {
        Some((code, row)) => Err(format!("the spending of {code} is inconsistent: {row:?}")),
        None => Ok(()),
    }
}
