//! The server and operator subcommands of `mpss`. Start at [`dispatch`], which names the module of each.
//!
//! The public items other than [`run`] are for `mpss-tools`, which adds its own subcommands to these.

#![expect(clippy::disallowed_methods, reason = "the command line does not run in the simulator")]

use std::process::ExitCode;

use clap::Parser;

use self::arguments::machine::{ConfigSubcommand, MachineSubcommand};

mod account;
mod alarm;
mod approval;
mod arguments;
mod audit;
mod backup;
mod backup_choice;
mod backup_now;
mod books;
mod ca;
mod change_secrets;
mod check;
mod clearing;
pub mod client_runtime;
mod config_check;
mod drain;
mod exit;
mod export;
mod group;
mod health;
mod import;
mod init;
mod initial_staff;
mod install;
mod join_group;
mod keys;
mod known_secrets;
mod leader_wait;
mod local_link;
mod manual;
mod nation;
mod nodes_dir;
mod numbers;
mod policy;
mod printer;
mod product;
mod province_secrets;
mod quarantine;
mod read_file;
pub mod ready_file;
mod recon;
mod risk;
mod rollback;
mod rows;
mod sealing;
pub mod secret_files;
mod secrets;
pub mod serve;
mod settings_file;
mod sites;
mod sp;
mod staff;
mod staff_link;
mod status;
pub mod stop_signal;
mod storage;
mod systemd;
mod target;
mod verify;
pub mod verify_close;

pub use arguments::paths::{with_local_path, with_local_paths};
pub use arguments::{
    AlarmSubcommand, Arguments, BackupSubcommand, CaSubcommand, CheckSubcommand, ClearingArguments, ClientArguments,
    CrlSubcommand, EXIT_CODES, JoinGroupArguments, JoinSubcommand, KeysSubcommand, PointArguments, QuarantineArguments,
    ReadFileArguments, ReconArguments, RestoreArguments, RootArguments, ServeArguments, StatusArguments, Subcommand,
    VerifyArguments, VerifyCloseArguments, VerifyDirectoriesArguments,
};
pub use audit::verify::verify as verify_audit_export;
pub use backup::start_backup;
pub use books::TrialBalance;
pub use client_runtime::client_runtime;
pub use exit::{Exit, Failure, error_chain};
pub use printer::{Align, Paint, Printer, Table, pad, width, wrap};
pub use staff::settings_of;

/// Parses the process arguments and runs the subcommand.
#[must_use]
pub fn run() -> ExitCode {
    Arguments::try_parse().map_or_else(|error| exit_for_usage(&error), |arguments| dispatch(arguments.subcommand))
}

/// Prints the parser's error or help, and with `--json` also the JSON result of a failure. Returns the exit code.
#[must_use]
pub fn exit_for_usage(error: &clap::Error) -> ExitCode {
    let _ = error.print();
    if !error.use_stderr() {
        return ExitCode::SUCCESS;
    }
    let mut printer = Printer::stdout();
    printer.set_json(std::env::args_os().any(|argument| argument == "--json"));
    let text = error.to_string();
    let words: Vec<&str> = text.split("\n\n").next().unwrap_or_default().split_whitespace().collect();
    printer.write_result(false, words.join(" ").trim_start_matches("error: "));
    Exit::Usage.into()
}

/// Runs `subcommand`, printing to standard output.
#[must_use]
pub fn dispatch(subcommand: Subcommand) -> ExitCode {
    let mut printer = Printer::stdout();
    let done = match subcommand {
        Subcommand::Init(arguments) => init::run(&arguments, &mut printer),
        Subcommand::Install(arguments) => install::run(&arguments, &mut printer),
        Subcommand::Ca(subcommand) => ca::run(&subcommand, &mut printer),
        Subcommand::Join(JoinSubcommand::Nation { chain, root, key, config, json }) => {
            printer.set_json(json);
            ca::province::join(&chain, root.as_deref(), key.as_deref(), &config, &mut printer)
        }
        Subcommand::Join(JoinSubcommand::Group(arguments)) => join_group::run(&arguments, &mut printer),
        Subcommand::Secrets(subcommand) => change_secrets::run(&subcommand, &mut printer),
        Subcommand::Keys(subcommand) => keys::run(&subcommand, &mut printer),
        Subcommand::Staff(subcommand) => staff::run(&subcommand, &mut printer),
        Subcommand::Storage(subcommand) => storage::run(&subcommand, &mut printer),
        Subcommand::Statistics(subcommand) => storage::statistics(&subcommand, &mut printer),
        Subcommand::Alarm(subcommand) => alarm::run(&subcommand, &mut printer),
        Subcommand::Check(subcommand) => check::run(&subcommand, &mut printer),
        Subcommand::Machine(subcommand) => match subcommand {
            MachineSubcommand::Config(ConfigSubcommand::Check { file, json }) => {
                config_check::run_for(&file, json, &mut printer)
            }
            MachineSubcommand::Health(arguments) => health::run(&arguments, &mut printer),
            MachineSubcommand::Completion { shell } => manual::print_completion(shell, &mut printer),
            MachineSubcommand::Man { dir } => manual::write(&dir, &mut printer),
        },
        Subcommand::Serve(arguments) => serve::run(&arguments, &mut (), &mut printer),
        Subcommand::Status(arguments) => status::run(&arguments, &mut printer),
        Subcommand::Drain(arguments) => drain::drain(&arguments, &mut printer),
        Subcommand::Undrain(arguments) => drain::undrain(&arguments, &mut printer),
        Subcommand::Backup(BackupSubcommand::Now(arguments)) => backup_now::run(&arguments, &mut printer),
        Subcommand::Verify(arguments) => verify::run(&arguments, &mut printer),
        Subcommand::Backup(BackupSubcommand::Verify(arguments)) => backup::check(&arguments, &mut printer),
        Subcommand::Restore(arguments) => backup::restore_replica(&arguments, &mut printer),
        Subcommand::Import(arguments) => import::run(&arguments, &mut printer),
        Subcommand::Export(arguments) => export::run(&arguments, &mut printer),
        Subcommand::Quarantine(arguments) => quarantine::run(&arguments, &mut printer),
        Subcommand::Clearing(arguments) => clearing::run(&arguments, &mut printer),
        Subcommand::Recon(arguments) => recon::run(&arguments, &mut printer),
        Subcommand::Risk(command) => risk::run(&command, &mut printer),
        Subcommand::ReadFile(arguments) => read_file::run(&arguments, &mut printer),
        Subcommand::VerifyClose(arguments) => verify_close::run(&arguments, &mut printer),
    };
    exit_code(done, &mut printer)
}

/// Converts the result of a subcommand to an exit code, and prints a failure to standard error.
#[must_use]
pub fn exit_code(done: Result<(), Failure>, printer: &mut Printer) -> ExitCode {
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            printer.write_result(false, &failure.message);
            printer.flush();
            eprintln!("mpss: {failure}");
            failure.exit.into()
        }
    }
}
