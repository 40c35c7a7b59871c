//! Tests of the simulator and of the reference model.
//!
//! All files of this directory form one test binary, which is faster to build than several.

mod chaos;
mod command;
mod reference;
mod simulator;
