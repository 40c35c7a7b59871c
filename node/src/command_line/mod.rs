//! The command line. `main.rs` only parses; here each subcommand gets a runtime, is carried out, and becomes an exit
//! code.

use std::process::ExitCode;

mod arguments;
mod audit;
mod backup;
mod ca;
mod check;
mod clearing;
mod exit;
mod group;
mod init;
mod join_group;
mod keys;
mod known_secrets;
mod portal_password;
mod printer;
pub(crate) mod ready_file;
mod recon;
mod secrets;
mod serve;
mod simulate;
mod staff;
mod staff_link;
mod status;
pub(crate) mod stop_signal;
mod test_clock;
pub(crate) mod verify_close;
mod waiting;

pub use arguments::{
    Arguments, BackupSubcommand, BenchArguments, BenchTarget, Breakage, CaSubcommand, CheckSubcommand,
    ClearingArguments, ClientArguments, ConformanceArguments, CrlSubcommand, DemoArguments, JoinGroupArguments,
    JoinSubcommand, KeysSubcommand, PointArguments, ReconArguments, RestoreArguments, RootArguments, SandboxArguments,
    ServeArguments, SimulateArguments, Simulator, StatusArguments, Subcommand, VerifyArguments, VerifyCloseArguments,
};
pub use exit::{Exit, Failure};
pub use printer::{Align, Paint, Printer, Table, pad, width, wrap};

/// Carries out what was typed.
#[must_use]
pub fn run(arguments: Arguments) -> ExitCode {
    let mut printer = Printer::stdout();
    let done = match arguments.subcommand {
        Subcommand::Demo(arguments) => crate::demo::run(&arguments, &mut printer),
        Subcommand::Init(arguments) => init::run(&arguments, &mut printer),
        Subcommand::Ca(subcommand) => ca::run(&subcommand, &mut printer),
        Subcommand::Join(JoinSubcommand::Nation { answer, root, key, config }) => {
            ca::province::join(&answer, root.as_deref(), key.as_deref(), &config, &mut printer)
        }
        Subcommand::Join(JoinSubcommand::Group(arguments)) => join_group::run(&arguments, &mut printer),
        Subcommand::Keys(subcommand) => keys::run(&subcommand, &mut printer),
        Subcommand::Staff(subcommand) => staff::run(&subcommand, &mut printer),
        Subcommand::Check(subcommand) => check::run(&subcommand, &mut printer),
        Subcommand::Serve(arguments) => serve::run(&arguments, &mut printer),
        Subcommand::Bench(arguments) => crate::bench::run(&arguments, &mut printer),
        Subcommand::Status(arguments) => status::run(&arguments, &mut printer),
        Subcommand::Sandbox(arguments) => crate::sandbox::run(&arguments, &mut printer),
        Subcommand::SpConformance(arguments) => crate::conformance::run(&arguments, &mut printer),
        Subcommand::PortalPassword => portal_password::run(&mut printer),
        Subcommand::Backup(BackupSubcommand::Verify(arguments)) => backup::check(&arguments, &mut printer),
        Subcommand::Restore(arguments) => backup::put_back(&arguments, &mut printer),
        Subcommand::Clearing(arguments) => clearing::run(&arguments, &mut printer),
        Subcommand::Recon(arguments) => recon::run(&arguments, &mut printer),
        Subcommand::VerifyClose(arguments) => verify_close::run(&arguments, &mut printer),
        Subcommand::Simulate(arguments) => simulate::run(&arguments, &mut printer),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            printer.flush();
            eprintln!("mpss: {failure}");
            failure.exit.into()
        }
    }
}

/// A runtime for a subcommand that is no node: a client, a simulator, the demo's own part.
pub(crate) fn client_runtime() -> Result<tokio::runtime::Runtime, Failure> {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .thread_name("mpss-client")
        .enable_all()
        .build()
        .map_err(|error| Failure::start(format!("no threads for the runtime: {error}")))
}
