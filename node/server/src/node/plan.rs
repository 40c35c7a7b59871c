//! The initial number plan of a province. The leader proposes it while the state has none.

use std::time::Duration;

use mpss_cluster::Role;
use mpss_config::Settings;
use mpss_core::actors::worker::worker;
use mpss_core::context::Context;
use mpss_domain::{Command, CommandEnvelope, NumberPlan};
use mpss_routing::{national_plan, parse_plan_bytes};

use super::NodeError;

/// Backoff after a failed proposal.
const RETRY_BACKOFF: Duration = Duration::from_millis(500);

/// Loads the configured plan, or else the built-in national one.
pub(super) async fn initial_plan(settings: &Settings) -> Result<NumberPlan, NodeError> {
    let named = &settings.number_plan;
    Ok(match read("number_plan.file", &named.file).await? {
        Some(text) => parse_plan_bytes(&text, named.epoch)?,
        None => NumberPlan { epoch: named.epoch, ..national_plan() },
    })
}

async fn read(setting: &'static str, path: &str) -> Result<Option<Vec<u8>>, NodeError> {
    if path.is_empty() {
        return Ok(None);
    }
    let unreadable = |source| NodeError::Unreadable { setting, path: path.to_owned(), source };
    tokio::fs::read(path).await.map(Some).map_err(unreadable)
}

/// Starts a task that installs `plan`. It ends once any plan is active.
pub(super) fn start_installing(context: &Context, plan: NumberPlan) {
    worker("number plan", context, move |context| install(context, plan.clone())).detach();
}

async fn install(context: Context, plan: NumberPlan) {
    let mut changes = context.replica.watch();
    loop {
        let leads = changes.borrow_and_update().role == Role::Leader;
        if context.replica.read(|state| state.plan().epoch) > 0 {
            return;
        }
        if leads {
            let command = Command::InstallNumberPlan(Box::new(plan.clone().into()));
            match context.replica.propose(CommandEnvelope::internal(command)).await {
                Ok(reply) => tracing::info!(epoch = plan.epoch, outcome = ?reply.outcome, "number plan proposed"),
                Err(error) => {
                    tracing::warn!(%error, "the number plan is not active yet");
                    context.env.clock.sleep(RETRY_BACKOFF).await;
                }
            }
        } else if changes.changed().await.is_err() {
            return;
        }
    }
}
