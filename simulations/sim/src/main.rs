//! The `mpss-sim` binary: parses the arguments and calls [`mpss_sim::command_line`].

use std::process::ExitCode;

use clap::Parser;
use mpss_sim::command_line::{self, Arguments};
use rand::SeedableRng;
use rand::rngs::StdRng;

/// The simulation makes many small allocations, for which mimalloc is fast.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    command_line::run(Arguments::parse(), |seed| mad_turmoil::rand::set_rng(StdRng::seed_from_u64(seed)))
}
