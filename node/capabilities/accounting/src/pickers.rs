//! The choices that the forms of finance share.

use mpss_domain::accounting::Counterparty;
use mpss_pages::task::Options;

/// Returns the counterparties for which a task `can_work`.
pub(crate) fn counterparties(can_work: fn(&Counterparty) -> bool) -> Options {
    Options::counterparties().only(move |_, party| party.parse().is_ok_and(|party| can_work(&party)))
}
