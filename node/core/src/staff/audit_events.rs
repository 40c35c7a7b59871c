//! Audit records from listeners. A read is logged before it is served; refusals are batched for one second.

use std::time::Duration;

use mpss_domain::Command;
use mpss_domain::audit::UNKNOWN;
use mpss_domain::audit::events::{AuditEvent, RecordAuditEvents};
use mpss_domain::staff::Name;

use super::StaffAuth;
use crate::request_error::RequestError;

const BATCH_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum refusals logged individually per caller and batch. Unauthenticated callers count as one caller, so they
/// cannot crowd out the others.
const PER_CALLER_MAX: usize = 100;

impl StaffAuth {
    /// Writes a read or a request to the audit log, before it is served.
    ///
    /// # Errors
    /// Fails if the proposal fails. The caller must not serve the request in that case.
    pub async fn audit_before(&self, note: AuditEvent) -> Result<(), RequestError> {
        self.propose(Command::RecordAuditEvents(RecordAuditEvents {
            events: vec![note],
            ..RecordAuditEvents::default()
        }))
        .await
        .map(drop)
    }

    /// Queues a refusal for the audit log. For [`UNKNOWN`] callers, the note's rows include the caller's address.
    pub fn audit_refusal(&self, note: AuditEvent) {
        metrics::counter!("mpss_callers_refused_total", "authenticated" => if note.actor == UNKNOWN { "no" } else { "yes" })
            .increment(1);
        self.enqueue(|all| {
            if all.events.iter().filter(|known| known.actor == note.actor).count() < PER_CALLER_MAX {
                all.events.push(note);
            } else {
                all.more += 1;
            }
        });
    }

    /// Queues a record of a token's use.
    pub fn record_token_use(&self, token: Name) {
        self.enqueue(|all| {
            if !all.used.contains(&token) {
                all.used.push(token);
            }
        });
    }

    fn enqueue(&self, add: impl FnOnce(&mut RecordAuditEvents)) {
        let mut gathered = self.pending_events.lock();
        if gathered.is_none() {
            self.context.env.spawner.spawn("audit notes", Box::pin(self.clone().flush_events()));
        }
        add(gathered.get_or_insert_default());
    }

    async fn flush_events(self) {
        self.context.env.clock.sleep(BATCH_INTERVAL).await;
        let all = self.pending_events.lock().take().unwrap_or_default();
        let refusals = all.events.len();
        if let Err(error) = self.propose(Command::RecordAuditEvents(all)).await {
            tracing::warn!(%error, refusals, "refused requests may be missing from the audit log");
        }
    }
}
