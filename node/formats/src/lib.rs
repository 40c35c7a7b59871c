//! Counterparties' files: reconciliation files, bank statements, payout instructions and CDR receipts.
//!
//! ```text
//! file ─ Layout ─┬─ canonical CSV ──────────────┐
//!                ├─ table (delimited, fixed, ZIP) ├─ Line, Line, … ─ Summary, or the first Fault
//!                └─ camt.053, MT940 ────────────┘
//! ```
//!
//! The crate knows form only. It never decides what a line means for the books, and has no clock, disk or thread: the
//! same bytes give the same lines on every replica. `docs/LAYOUTS.md` describes the formats.

pub mod amount;
mod canonical;
pub mod csv;
mod fault;
mod intake;
mod layout;
mod line;
pub mod payout;
mod reading;
pub mod receipt;
pub mod statement;
mod table;
mod text_lines;
mod time;
mod xml;

pub use canonical::CanonicalWriter;
pub use fault::{Fault, LayoutError, ReadError, Unwritable};
pub use intake::{Bounds, Expected, Summary};
pub use layout::Layout;
pub use line::{KINDS, Line, Status};
pub use reading::{Checked, check, read};
pub use time::china_time;

#[cfg(test)]
mod tests;
