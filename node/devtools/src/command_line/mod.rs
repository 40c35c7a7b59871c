//! Adds the subcommands of the development tools to those of [`mpss_node::command_line`].

use std::process::ExitCode;

use clap::FromArgMatches;
use mpss_node::command_line as server;
pub(crate) use mpss_node::command_line::secret_files::pepper;
pub(crate) use mpss_node::command_line::{
    Align, Failure, Paint, Printer, Table, client_runtime, pad, ready_file, stop_signal, told, verify_close, wrap,
};

mod arguments;
mod serve;
mod simulate;
mod test_clock;

use arguments::{Arguments, Subcommand};
pub(crate) use arguments::{
    BenchArguments, BenchTarget, Breakage, ConformanceArguments, DemoArguments, SandboxArguments,
};

/// Parses the process arguments and runs the subcommand.
#[must_use]
pub fn run() -> ExitCode {
    let arguments =
        Arguments::from_arg_matches(&arguments::command().get_matches()).unwrap_or_else(|error| error.exit());
    let mut printer = Printer::stdout();
    let done = match arguments.subcommand {
        Subcommand::Demo(arguments) => crate::demo::run(&arguments, &mut printer),
        Subcommand::Bench(arguments) => crate::bench::run(&arguments, &mut printer),
        Subcommand::Sandbox(arguments) => crate::sandbox::run(&arguments, &mut printer),
        Subcommand::SpConformance(arguments) => crate::conformance::run(&arguments, &mut printer),
        Subcommand::Simulate(arguments) => simulate::run(&arguments, &mut printer),
        Subcommand::BenchNode(arguments) => {
            server::serve::run(&arguments, &mut serve::BenchNode::default(), &mut printer)
        }
        Subcommand::TestNode(arguments) => server::serve::run(&arguments, &mut serve::TestNode, &mut printer),
        Subcommand::Server(server::Subcommand::Serve(arguments)) => {
            server::serve::run(&arguments, &mut serve::TestClock, &mut printer)
        }
        Subcommand::Server(subcommand) => return server::dispatch(subcommand),
    };
    server::exit_code(done, &mut printer)
}
