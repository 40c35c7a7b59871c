//! `mpss simulate compose`: sets up and uses the nation of `deploy/compose/compose.yaml`, whose images have no shell.
//!
//! It has no privileged access to the nodes: it runs an administrator's commands, and then calls the API over TLS.

use mpss_client::endpoints;

use self::nation::{GROUPS, Group, wait_for};
use crate::command_line::stop_signal::StopSignal;
use crate::command_line::{ComposeArguments, ComposeStep, Failure, Printer, client_runtime};

mod buy;
mod nation;
mod seed;
mod setup;
mod staff;
mod state;

/// Runs one step.
pub(crate) fn run(arguments: &ComposeArguments, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(arguments.json);
    let admin = arguments.dir.join("admin");
    match &arguments.step {
        ComposeStep::Setup { owner, set } => setup::run(&arguments.dir, *owner, set, printer),
        ComposeStep::Seed => until_stopped(seed::run(&admin, printer)),
        ComposeStep::Buy { rate, seconds } => until_stopped(buy::run(&admin, *rate, *seconds, printer)),
        ComposeStep::Leader { group } => {
            let plan = GROUPS.into_iter().find(|plan| plan.name == group.as_str()).expect("clap has checked the name");
            until_stopped(async { leader(&Group::open(&admin, plan)?, printer).await })
        }
    }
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

/// Prints the node that reports itself as the leader.
async fn leader(group: &Group, printer: &mut Printer) -> Result<(), Failure> {
    let find = async || {
        let views = group.probe_all(&endpoints::cluster()).await;
        let leaders = views.into_iter().filter(|(number, view)| view.leader == Some(*number));
        leaders.max_by_key(|(_, view)| view.term).map(|(number, _)| number).ok_or("no node leads")
    };
    let number = wait_for(&format!("a leader of {}", group.plan.name), find).await?;
    printer.conclude(group.plan.host(number));
    Ok(())
}
