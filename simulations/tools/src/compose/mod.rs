//! `mpss simulate compose`: sets up the nation of `deploy/compose/compose.yaml`, whose images have no shell.
//!
//! It has no privileged access to the nodes: it runs an administrator's commands, and then calls the API over TLS.

use std::path::Path;

use self::state::SeedState;
use crate::command_line::stop_signal::StopSignal;
use crate::command_line::{AcceptArguments, ComposeArguments, ComposeStep, Failure, Printer, client_runtime};

mod environment;
mod nation;
mod seed;
mod setup;
mod staff;
mod state;

/// The flow of the roaming purchase.
const FIRST_FLOW: &str = "6.3.3";

/// Runs one step.
pub(crate) fn run(arguments: &ComposeArguments, printer: &mut Printer) -> Result<(), Failure> {
    match &arguments.step {
        ComposeStep::Setup { owner, set } => setup::run(&arguments.dir, *owner, set, printer),
        ComposeStep::Seed => seed_and_accept(&arguments.dir.join("admin"), printer),
    }
}

/// Creates what is missing, runs the first flow unless it has passed before, and prints the credentials.
fn seed_and_accept(admin: &Path, printer: &mut Printer) -> Result<(), Failure> {
    let mut state = SeedState::load(admin)?;
    until_stopped(seed::run(admin, &mut state, printer))?;
    if !state.is_accepted {
        let arguments = AcceptArguments {
            environment: environment::write(admin, &mut state)?,
            flow: vec![FIRST_FLOW.to_owned()],
            dry_run: false,
            yes: true,
            no_skips: true,
            report: admin.join("acceptance.html"),
            junit: None,
        };
        crate::accept::run(&arguments, printer)?;
        state.is_accepted = true;
        state.save()?;
    }
    seed::print_access(&mut state, printer);
    printer.line(format!("The nation is ready, and has passed the roaming purchase (flow {FIRST_FLOW})."));
    Ok(())
}

/// Runs `step` until it ends or a stop signal arrives. The first process of a container ignores unhandled signals.
fn until_stopped(step: impl Future<Output = Result<(), Failure>>) -> Result<(), Failure> {
    let step = Box::pin(step);
    client_runtime()?.block_on(async {
        let mut stop = StopSignal::listen()?;
        tokio::select! {
            done = step => done,
            _ = stop.wait() => Err(Failure::check("stopped by a signal; the command can be repeated")),
        }
    })
}
