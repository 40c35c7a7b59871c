//! Request parsing and validation.
//!
//! ```text
//!  bytes ─▶ json (strict, names the field) ─▶ field (one check per value type) ─▶ typed request
//!                        │                                   │
//!                        └───────────▶ Problem ◀─────────────┘   code, number, field; not applied
//! ```
//!
//! Validation applies no business rules. Its errors have numbers from 100 to 999 ([`crate::error_code`]); business
//! refusals start at 1000.

pub mod amount;
pub mod csv_file;
pub mod field;
pub mod json;
pub mod request_id;
pub mod text;
