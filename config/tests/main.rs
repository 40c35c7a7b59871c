//! Tests of loading and validating settings.
//!
//! All files of this directory form one test program, which is faster to build than several.

mod errors;
mod good;
mod loading;
mod mangled;
mod outside_errors;
