//! Audit records from listeners. A read is logged before it is served; refusals are batched for one second.

use std::time::Duration;

use mpss_domain::Verb;
use mpss_domain::audit::UNKNOWN;
use mpss_domain::audit::notes::{Note, NoteActs};
use mpss_domain::staff::Name;

use super::Staff;
use crate::request_error::RequestError;

const BATCH_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum refusals logged individually per caller and batch. Unauthenticated callers count as one caller, so they
/// cannot crowd out the others.
const PER_CALLER_MAX: usize = 100;

impl Staff {
    /// Writes a read or a request to the audit log, before it is served.
    ///
    /// # Errors
    /// Fails if the proposal fails. The caller must not serve the request in that case.
    pub async fn note_before(&self, note: Note) -> Result<(), RequestError> {
        self.propose(Verb::NoteActs(NoteActs { notes: vec![note], ..NoteActs::default() })).await.map(drop)
    }

    /// Queues a refusal for the audit log. For [`UNKNOWN`] callers, the note's rows include the caller's address.
    pub fn note_refusal(&self, note: Note) {
        metrics::counter!("mpss_callers_refused_total", "proved" => if note.who == UNKNOWN { "no" } else { "yes" })
            .increment(1);
        self.gather(|all| {
            if all.notes.iter().filter(|known| known.who == note.who).count() < PER_CALLER_MAX {
                all.notes.push(note);
            } else {
                all.more += 1;
            }
        });
    }

    /// Queues a record of a token's use.
    pub fn note_use(&self, token: Name) {
        self.gather(|all| {
            if !all.used.contains(&token) {
                all.used.push(token);
            }
        });
    }

    fn gather(&self, add: impl FnOnce(&mut NoteActs)) {
        let mut gathered = self.gathered.lock();
        if gathered.is_none() {
            self.context.seams.spawner.spawn("audit notes", Box::pin(self.clone().propose_gathered()));
        }
        add(gathered.get_or_insert_default());
    }

    async fn propose_gathered(self) {
        self.context.seams.clock.sleep(BATCH_INTERVAL).await;
        let all = self.gathered.lock().take().unwrap_or_default();
        let refusals = all.notes.len();
        if let Err(error) = self.propose(Verb::NoteActs(all)).await {
            tracing::warn!(%error, refusals, "refused requests may be missing from the audit log");
        }
    }
}
