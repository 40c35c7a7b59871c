//! Starts real nodes with their simulated partners, and checks their ledgers.
//!
//! Start at [`launcher::Plan`], which describes a cluster. [`processes`] adds what the system tests and `mpss-chaos`
//! need: a record of every acknowledged request, and its comparison with the nodes.

pub mod launcher;
pub mod processes;
pub mod set_up;
