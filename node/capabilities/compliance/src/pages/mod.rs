//! The compliance pages of the console: risk cases, the blocklist, the policy and reports for staff, and the
//! supervision of merchants and their tills.

use mpss_pages::page::Page;

mod agreements;
mod approval;
mod backtests;
pub(crate) mod blocklist;
mod case;
mod cases;
mod forms;
pub(crate) mod identity;
mod labels;
pub mod merchants;
pub(crate) mod policy;
mod reports;
mod rules;
mod start;
mod subscriber;
pub mod till;

pub use approval::describe_request;
pub use policy::changes::policy_change_cells;
pub use policy::deciding_rule;
pub use subscriber::subscriber_sections;

/// Returns the route table of this crate's pages.
pub fn pages() -> Vec<Page> {
    let groups = [
        start::pages(),
        cases::pages(),
        case::pages(),
        identity::pages(),
        rules::pages(),
        backtests::pages(),
        blocklist::pages(),
        policy::pages(),
        reports::pages(),
        agreements::pages(),
        merchants::pages(),
        till::pages(),
    ];
    groups.into_iter().flatten().collect()
}
