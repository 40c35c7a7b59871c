//! Basic types that all rules use: money, ids, time, tables, digests and refusals. Contains no payment logic.

pub mod bank_name;
pub mod billed_number;
pub mod credit_code;
pub mod customer_code;
pub mod digest;
mod digits;
pub mod encoding;
pub mod encrypted;
pub mod hidden_reason;
pub(crate) mod id_source;
pub mod ids;
pub mod money;
pub mod month;
pub(crate) mod named_enum;
pub(crate) mod packed_table;
pub mod policy_problem;
pub(crate) mod policy_section;
pub mod policy_value;
pub mod product_code;
pub mod quota;
pub mod refusal;
pub mod refusal_macro;
pub mod table;
pub mod time;
pub mod version;
