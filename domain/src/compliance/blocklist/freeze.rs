//! A compliance officer's freeze (冻结): a blocklist entry on the customer, which one officer adds from a risk case.
//!
//! It applies to every account that the customer has, had or opens later, and never to a number's next owner.

use crate::base::ids::CustomerCode;
use crate::compliance::blocklist::change::{self, AddBlocklistEntry, RemoveBlocklistEntry};
use crate::compliance::blocklist::{BlocklistMode, BlocklistTarget, DAYS_MAX, Party, queries};
use crate::compliance::risk::{RiskCase, RiskSubject};
use crate::state::State;

// Customer service can read an entry's reasons, so the officer's own stay in the case.
const FROZEN: &str = "合规冻结，请勿向用户透露 / Frozen by a compliance officer. Do not tell the subscriber";
const UNFROZEN: &str = "解除合规冻结 / The freeze was lifted";

/// Returns the customer that a case is about, also after a change or the end of the number.
fn subject_of(state: &State, case: &RiskCase) -> Option<CustomerCode> {
    match case.subject {
        RiskSubject::Person(key) => Some(state.person(key)?.code),
        RiskSubject::Number(msisdn) => match state.former_owner_at(msisdn, case.id) {
            Some(owner) => state.customer_of(owner.wallet),
            None => Some(state.subscriber(msisdn)?.customer_code),
        },
        RiskSubject::Sp(_) => None,
    }
}

/// Returns the numbers of the active freezes of a case's subject, or `None` if the subject is not a customer.
pub(crate) fn active(state: &State, case: &RiskCase) -> Option<Vec<u64>> {
    let parties: Vec<Party> = queries::parties_of_customer(state, subject_of(state, case)?).collect();
    let entries = state.compliance.blocklist.active_of(&parties, state.now);
    let mut numbers: Vec<u64> = entries.into_iter().filter(|entry| entry.is_freeze).map(|entry| entry.number).collect();
    numbers.sort_unstable();
    numbers.dedup();
    Some(numbers)
}

/// Freezes the customer that a case is about. A full blocklist does not prevent it.
pub(crate) fn freeze(state: &mut State, case: &RiskCase) {
    let code = subject_of(state, case).expect("the rule has found the customer");
    let person = state.person_by_code(code);
    let target = match case.subject {
        RiskSubject::Number(msisdn) if person.is_none() => BlocklistTarget::Number(msisdn),
        _ => BlocklistTarget::Person(code),
    };
    let entry = AddBlocklistEntry {
        target,
        mode: BlocklistMode::Both,
        days: DAYS_MAX,
        reason: FROZEN.to_owned(),
        case: Some(case.id),
    };
    let number = change::insert(state, &entry, Party::Customer(code), None);
    // A person who is erased and verified again gets a new code, but has the same key.
    if let Some(key) = person {
        state.compliance.blocklist.attach(number, Party::Person(key));
    }
}

/// Lifts the freezes of the customer that a case is about.
pub(crate) fn unfreeze(state: &mut State, case: &RiskCase) {
    for entry in active(state, case).unwrap_or_default() {
        change::remove_entry(state, &RemoveBlocklistEntry { entry, reason: UNFROZEN.to_owned() })
            .expect("the entry is active");
    }
}
