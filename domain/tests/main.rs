//! Tests of the business rules: scripts and properties.
//!
//! All files of this directory form one test program, which is faster to build than several.

mod business_scripts;
mod properties;
mod script;
