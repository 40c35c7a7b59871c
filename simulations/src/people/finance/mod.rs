//! The finance desk of a province (accounting 9.13): it agrees terms, sends the files of the parties outside, decides what
//! differs with a second person, and settles. It is there where a scenario has midnights.

mod decisions;
mod files;
mod terms;

use std::time::Duration;

use futures::future::join_all;
use mpss_core::staff::built_in;
use mpss_domain::accounting::Counterparty;
use mpss_domain::staff::Actor;
use mpss_domain::{Command, Outcome, ProvinceId, Request, State, Verb};
use mpss_runtime::Clock;
use xxhash_rust::xxh3::xxh3_128;

use super::api_session::ApiSession;
use super::proposals::propose;
use crate::country::Country;
use crate::world::{Midnight, SeededRandom};

/// The two people of a desk.
const MAKER: &str = "cai";
const CHECKER: &str = "jin";
/// How often the desk looks for what it waits for, and how many times at most.
const LOOK: Duration = Duration::from_millis(250);
const LOOKS_MAX: u32 = 240;

/// The desk of one province.
pub struct FinanceDesk {
    session: ApiSession,
    province: ProvinceId,
}

impl FinanceDesk {
    /// A desk that has done nothing yet.
    #[must_use]
    pub fn new(session: &ApiSession, province: ProvinceId) -> Self {
        Self { session: session.clone(), province }
    }

    /// Does the work of each day, all of it side by side.
    pub async fn work(self, midnights: Vec<Midnight>) {
        let days = midnights.iter().map(|midnight| async {
            let parties = self.parties_with_files();
            let files = join_all(parties.iter().map(|party| self.reconcile(party, *midnight)));
            tokio::join!(self.end_a_file_at(*midnight), files, self.settle(*midnight));
        });
        join_all(days).await;
    }

    fn country(&self) -> &Country {
        self.session.country()
    }

    /// Each piece of work draws by itself.
    fn random(&self, about: &str) -> std::sync::Arc<SeededRandom> {
        self.country().random().named(&format!("finance {} {about}", self.province))
    }

    fn parties_with_files(&self) -> Vec<Counterparty> {
        let mut parties = vec![Counterparty::Bank, Counterparty::Ismp, Counterparty::Recharge];
        parties
            .extend(self.country().plan().upp_accounts.contains(&self.province).then_some(Counterparty::UppAccounts));
        parties.retain(|_| !self.province.is_national());
        parties
    }

    /// Proposes a command as the node, under the idempotency key `key`. Returns `None` if the outcome is unknown.
    async fn ask(&self, key: &str, verb: Verb) -> Option<Outcome> {
        self.submit(key, Command::internal(verb)).await
    }

    /// Like [`Self::ask`], as a built-in staff user.
    async fn ask_as(&self, user: &str, key: &str, verb: Verb) -> Option<Outcome> {
        self.submit(key, Command::staff(Actor::Person(built_in::name(user)), verb)).await
    }

    async fn submit(&self, key: &str, command: Command) -> Option<Outcome> {
        let name = command.verb.name();
        let request = Request { key: xxh3_128(format!("finance {key}").as_bytes()), content: 0 };
        let command = Command { request: Some(request), ..command };
        let outcome = propose(self.country(), self.province, &command, &self.random(key)).await.1?.outcome;
        match &outcome {
            Outcome::Refused(refusal) => self.country().tally().count(&format!("refused: {}", refusal.code())),
            _ => self.country().tally().count(&format!("done: {name}")),
        }
        Some(outcome)
    }

    /// Looks at the leader's state until `found` gives something, for a minute at most.
    async fn wait_for<R>(&self, found: impl Fn(&State) -> Option<R>) -> Option<R> {
        for _ in 0..LOOKS_MAX {
            let leader = self.country().leader(self.province);
            if let Some(found) = leader.and_then(|leader| self.country().read(&leader, &found)).flatten() {
                return Some(found);
            }
            self.country().clock().sleep(LOOK).await;
        }
        None
    }

    async fn pause(&self, random: &SeededRandom, ms_max: u64) {
        self.country().clock().sleep(Duration::from_millis(random.between(0, ms_max))).await;
    }

    /// Ends a CDR file in the very millisecond of the province's midnight: the first entry of a day is mostly a tick, with
    /// which nobody could tell whether the cut came before it.
    async fn end_a_file_at(&self, midnight: Midnight) {
        let (clock, end) = (self.country().clock(), midnight.day.next().start());
        loop {
            // The clock may still be moved.
            match end.ms_since(self.country().calendar().now_in(self.province)) {
                0 => break,
                ms => clock.sleep(Duration::from_millis(ms.min(1_000))).await,
            }
        }
        if !self.province.is_national() {
            self.ask(&format!("end {}", midnight.day), Verb::CloseCdrFile(mpss_domain::command::CloseCdrFile)).await;
        }
    }
}
