//! The numbering of publications at the national platform.

use crate::nation::Subject;
use crate::state::State;

/// Gives the next number to a subject that has changed. Does nothing in a province.
pub(crate) fn publish(state: &mut State, subject: Subject) {
    if !state.province.is_national() {
        return;
    }
    if state.nation.version.number == 0 {
        begin_series(state);
    }
    append(state, subject);
}

/// Makes every province load all publications again.
pub(crate) fn begin_series(state: &mut State) {
    state.nation.version.series = state.now;
    // These replace a province's copies even if this platform has never changed them.
    for subject in [Subject::Directory, Subject::Policies, Subject::CustodyAccounts] {
        append(state, subject);
    }
}

fn append(state: &mut State, subject: Subject) {
    let rows = &mut state.nation;
    rows.version.number += 1;
    if let Some(earlier) = rows.numbers.insert(subject, rows.version.number) {
        rows.feed.remove(&earlier);
    }
    rows.feed.insert(rows.version.number, (subject, state.now));
    state.entry.digest.feed(&(rows.version, subject));
}

/// Checks that numbers and subjects map one to one, and that the platform has published all that it sells.
pub(crate) fn check_feed(state: &State) -> Result<(), String> {
    let rows = &state.nation;
    let is_indexed = rows.feed.iter().all(|(number, (subject, _))| rows.numbers.get(subject) == Some(number));
    if !is_indexed || rows.feed.len() != rows.numbers.len() {
        return Err("the publications and their index differ".to_owned());
    }
    if !state.province.is_national() {
        return if rows.feed.is_empty() { Ok(()) } else { Err("a province has made a publication".to_owned()) };
    }
    let products = state.catalogue(state.province, state.province).map(|(product, _)| Subject::Product(product.id));
    let mut subjects = products.chain(state.sps().map(|sp| Subject::Sp(sp.id)));
    let missing = subjects.find(|subject| rows.numbers.get(subject).is_none());
    missing.map_or(Ok(()), |subject| Err(format!("{subject:?} is not published")))
}
