//! Audit lines of doors: a look is in the log before it is answered; refusals are gathered for a second.

use std::time::Duration;

use mpss_domain::Verb;
use mpss_domain::audit::UNKNOWN;
use mpss_domain::audit::notes::{Note, NoteActs};
use mpss_domain::staff::Name;

use super::Staff;
use crate::request_error::RequestError;

const GATHERING: Duration = Duration::from_secs(1);
/// Refusals of one caller with a line each in that time; strangers count as one caller, so they crowd nobody's out.
const OF_ONE_MAX: usize = 100;

impl Staff {
    /// Puts a look or a request into the audit log, before it is served.
    ///
    /// # Errors
    /// Those of a proposal; nothing may be shown then.
    pub async fn note_before(&self, note: Note) -> Result<(), RequestError> {
        self.propose(Verb::NoteActs(NoteActs { notes: vec![note], ..NoteActs::default() })).await.map(drop)
    }

    /// Has a refusal put into the audit log. One of [`UNKNOWN`] names the caller's address among its rows.
    pub fn note_refusal(&self, note: Note) {
        metrics::counter!("mpss_callers_refused_total", "proved" => if note.who == UNKNOWN { "no" } else { "yes" })
            .increment(1);
        self.gather(|all| {
            if all.notes.iter().filter(|known| known.who == note.who).count() < OF_ONE_MAX {
                all.notes.push(note);
            } else {
                all.more += 1;
            }
        });
    }

    /// Has the use of a token recorded.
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
        self.context.seams.clock.sleep(GATHERING).await;
        let all = self.gathered.lock().take().unwrap_or_default();
        let refusals = all.notes.len();
        if let Err(error) = self.propose(Verb::NoteActs(all)).await {
            tracing::warn!(%error, refusals, "refusals at a door may be missing in the audit log");
        }
    }
}
