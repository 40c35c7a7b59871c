//! Request parsing and validation, and the problem document when that fails.
//!
//! ```text
//!  bytes ─▶ json (strict, names the field) ─▶ field (one check a kind of value) ─▶ typed request
//!                        │                                   │
//!                        └───────────▶ Problem ◀─────────────┘   code, number, field, nothing moved
//! ```
//!
//! Nothing here decides about money: what is well formed goes on, what is not is answered at once
//! with a stable code. The edge's own codes have the numbers 100 to 999 ([`crate::error_code`]); everything
//! from 1000 on is a refusal of the domain.

pub mod amount;
pub mod csv_file;
pub mod field;
pub mod json;
pub mod request_id;
pub mod text;
