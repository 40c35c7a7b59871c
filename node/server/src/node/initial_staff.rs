//! The initial users and monitoring tokens of a province. The leader proposes them while the state accepts them.

use std::time::Duration;

use mpss_cluster::Role;
use mpss_core::actors::worker::worker;
use mpss_core::context::Context;
use mpss_domain::{Command, CommandEnvelope, Outcome, State};

/// Backoff after a failed proposal.
const RETRY_BACKOFF: Duration = Duration::from_millis(500);

/// Starts a task that creates the users and tokens in the settings, if there are any. It ends once the group has a user.
pub(super) fn start_creating(context: &Context) {
    if !context.settings.initial_users.is_empty() {
        worker("initial users", context, create).detach();
    }
}

async fn create(context: Context) {
    let mut changes = context.replica.watch();
    loop {
        let leads = changes.borrow_and_update().role == Role::Leader;
        if !context.replica.read(State::accepts_initial_staff) {
            return;
        }
        if leads {
            let mut salt = [0; 16];
            context.env.random.fill(&mut salt);
            let command = Box::new(context.settings.initial_staff(u128::from_be_bytes(salt)));
            match context.replica.propose(CommandEnvelope::internal(Command::CreateInitialStaff(command))).await {
                Ok(reply) if matches!(reply.outcome, Outcome::Done) => {
                    tracing::info!(users = context.settings.initial_users.len(), "the initial users are invited");
                    return;
                }
                // After a restart, the state may have lacked the log entry that created them.
                Ok(reply) => {
                    tracing::info!(outcome = ?reply.outcome, "initial_users has no effect on this group");
                    return;
                }
                Err(error) => {
                    tracing::warn!(%error, "the initial users do not exist yet");
                    context.env.clock.sleep(RETRY_BACKOFF).await;
                }
            }
        } else if changes.changed().await.is_err() {
            return;
        }
    }
}
