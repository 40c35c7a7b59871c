//! Counterparty file formats: reconciliation files, bank statements, payout instructions and CDR receipts.
//!
//! Start at [`read`].
//!
//! ```text
//! file ─ Layout ─┬─ canonical CSV ──────────────┐
//!                ├─ table (delimited, fixed, ZIP) ├─ Line, Line, … ─ Summary, or the first Fault
//!                └─ camt.053, MT940 ────────────┘
//! ```
//!
//! The crate handles syntax only and never decides how a line affects the ledger. It uses no clock, disk or thread, so
//! the same bytes yield the same lines on every replica. `docs/reference/layouts.md` describes the formats.

pub mod amount;
mod archive;
mod canonical;
pub mod csv;
mod fault;
mod layout;
mod line;
pub mod migration;
pub mod payout;
pub mod phone_bills;
mod reader;
pub mod receipt;
pub mod statement;
mod table;
mod text_lines;
mod time;
mod validation;
pub mod voucher;
mod xml;

pub use canonical::CanonicalWriter;
pub use fault::{Fault, LayoutError, ReadError, WriteError};
pub use layout::Layout;
pub use line::{KINDS, Line, Status};
pub use reader::{CheckReport, check, pages, read, statement_days, statement_layout};
pub use time::china_time;
pub use validation::{FileExpectations, FileLimits, Summary};

#[cfg(test)]
mod tests;
