//! The `mpss-chaos` binary. It cannot be a subcommand of `mpss-sim`, which freezes the system clocks.

use std::process::ExitCode;

use clap::Parser;
use mpss_sim::chaos;

/// The run itself went wrong: that is no pass.
const INCONCLUSIVE: u8 = 2;

fn main() -> ExitCode {
    match chaos::command(&chaos::Arguments::parse()) {
        Ok(code) => ExitCode::from(code),
        Err(reason) => {
            eprintln!("error: {reason}");
            ExitCode::from(INCONCLUSIVE)
        }
    }
}
