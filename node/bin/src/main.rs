//! The `mpss` binary: the server, the operator commands and, with the `devtools` feature, the development tools.

use std::process::ExitCode;

#[cfg(not(feature = "devtools"))]
use mpss_cli::run;
#[cfg(feature = "devtools")]
use mpss_tools::run;

/// Small allocations from many threads dominate under load.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    mpss_server::build::set_commit(env!("MPSS_COMMIT"));
    run()
}
