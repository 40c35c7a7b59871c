//! Tests of loading and validating settings.
//!
//! All files of this directory form one test binary, which is faster to build than several.

mod errors;
mod external_errors;
mod loading;
mod mangled;
mod valid;
