//! Tests of the business rules: scripts and properties.
//!
//! All files in this directory form one test binary, which builds faster than several.

mod business_scripts;
mod payout_release;
mod properties;
mod script;
