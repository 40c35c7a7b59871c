//! The table of expected results: each flow, paid from each kind of account, with each fault that can occur on the way.
//!
//! `rail_contract` checks the table on virtual time, and `system::rails` on real processes.

#![expect(missing_docs, reason = "the `name` methods describe the variants")]

mod case;
mod outcome;

pub use case::Case;
pub use outcome::{Account, Flow, Operation, Outcome, PRICE, REFUND, Sp};

/// Position of a cell in the table.
pub type CellKey = (Flow, Account, Outcome);

/// Returns the cells of one flow: every combination of account and outcome that has an expected result.
pub fn cells_of(flow: Flow) -> Vec<CellKey> {
    let keys = Account::ALL.into_iter().flat_map(|account| Outcome::ALL.map(|outcome| (flow, account, outcome)));
    keys.filter(|(flow, account, outcome)| outcome.case(*flow, *account).is_some()).collect()
}

/// Returns the amount in fen that an order or top-up with this final status has cost.
pub fn cost(status: &str) -> i64 {
    match status {
        "delivered" | "credited" => PRICE,
        "partly_refunded" => PRICE - REFUND,
        // One of two top-ups that raced for a card.
        _ if status.starts_with("credited and ") => PRICE,
        _ => 0,
    }
}
