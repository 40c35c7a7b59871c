//! Corporate pay (集团代付): a company pays all or part of its employees' phone bills, and is collected from once a
//! month.
//!
//! ```text
//!  customer ─mandate─▶ payer account ◀── coverage of a member or a corporate product
//!                           │                       │
//!  bank ◀─ collection ── settlement ◀─ clearing ◀─ bill ◀── billing's monthly file
//!                                                   └─ credit ─▶ the member's phone bill (ISMP)
//! ```
//!
//! The files with a plural name declare rows and import no rule. The other files hold the rules.

// Customers and mandates.
pub mod admission;
pub mod customer_changes;
pub(crate) mod customer_check;
pub mod customers;
pub(crate) mod mandate_calls;

// Payer accounts, their funds and their collections.
pub mod collect;
pub(crate) mod cycles;
pub(crate) mod funds;
pub mod lost_transfers;
pub mod payer_accounts;
pub(crate) mod payer_check;
pub(crate) mod payer_queries;
pub mod payers;
pub mod prepay;

// Members and corporate products.
pub(crate) mod coverage_check;
pub(crate) mod coverage_ends;
mod coverage_queries;
pub(crate) mod coverage_writes;
pub mod coverages;
pub(crate) mod invitations;
pub(crate) mod member_notices;
pub mod members;
pub mod products;

// Phone bills.
pub(crate) mod bill_check;
pub(crate) mod bill_credit;
mod bill_decision;
pub(crate) mod bill_import;
mod bill_queries;
pub(crate) mod bill_refunds;
pub mod bills;
pub mod split;
pub(crate) mod uncoverable;

// Accounting.
pub(crate) mod differences;
pub(crate) mod postings;
mod statement_queries;
pub mod statements;

use serde::{Deserialize, Serialize};

/// The tables of corporate pay.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct CorporateRows {
    pub(crate) customers: customers::CustomerRows,
    pub(crate) payers: payers::PayerRows,
    pub(crate) coverages: coverages::CoverageRows,
    pub(crate) bills: bills::BillRows,
    pub(crate) statements: statements::StatementRows,
}
