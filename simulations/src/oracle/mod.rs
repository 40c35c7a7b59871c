//! Properties that are checked at every log entry, Raft response and message, and at the end of the run. Each has its
//! own file.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use mpss_cluster::inspect::{DurableLog, Place};
use mpss_cluster::{AppliedEntry, ApplyObserver};
use mpss_domain::rails::call::Subject;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{ProvinceId, State};
use mpss_gateways::sp::Notice;
use parking_lot::Mutex;

use self::cold_rows::{Followed, Twins};
use crate::country::Country;
use crate::people::Told;
use crate::record::Violation;
use crate::tally::Tally;
use crate::world::network::Eavesdropper;
use crate::world::{Calendar, SimClock, Trace};

mod accounting;
mod acknowledged;
mod after_commit;
mod agreement;
mod awards;
mod balance_reads;
mod bill_payers;
mod bills;
mod card_buyers;
pub(crate) mod clearing;
mod cold_rows;
mod debits_at_home;
mod deliveries;
pub(crate) mod finality;
mod group;
mod late_debits;
mod limits;
mod log_ids;
mod log_time;
mod milestones;
mod money;
mod one_answer;
mod one_debit;
mod payment_codes;
mod promises;
mod rails;
mod recharges;
mod registry;
mod replay;
mod reversals;
pub(crate) mod rights;
mod sp_work;
mod stock;
mod texts;
mod ticket_checks;
mod upp;
mod used;
mod versions;
mod visibility;

pub(crate) use registry::all_properties;
pub use registry::{catalogue, quiet};

/// Maximum number of event log lines shown with a violation.
const AROUND_MAX: usize = 60;

/// An event that properties can observe.
#[derive(Debug, Clone, Copy)]
pub enum Seen<'a> {
    /// A replica applied an entry.
    Applied {
        /// Time in milliseconds since the start.
        at_ms: u64,
        /// Offset of the province's business time, in ms.
        moved_ms: u64,
        /// The machine.
        machine: &'a str,
        /// The province whose log it is.
        province: ProvinceId,
        /// The entry.
        entry: &'a AppliedEntry<'a>,
        /// The replica's running digest after it.
        digest: u128,
        /// `true` if no replica had applied it before.
        first: bool,
    },
    /// A replica installed a snapshot.
    Installed {
        /// The machine.
        machine: &'a str,
        /// The province whose state it is.
        province: ProvinceId,
        /// The state.
        state: &'a State,
    },
    /// A replica sends entries to another.
    Appending {
        /// The province whose log it is.
        province: ProvinceId,
        /// The entries, with the hash of each payload.
        entries: &'a [(Place, u64)],
    },
    /// An HTTP request to a province, or its response.
    OverHttp {
        /// The sender.
        from: &'a str,
        /// The receiver.
        to: ProvinceId,
        /// Path and query.
        path: &'a str,
        /// Body of the request or the response.
        body: &'a Bytes,
        /// `true` for a response.
        answered: bool,
    },
    /// Entries became durable on a machine.
    Durable {
        /// The province whose log it is.
        province: ProvinceId,
        /// The entries, with the hash of each payload.
        entries: &'a [(Place, u64)],
    },
    /// A replica is about to respond to another.
    Answering {
        /// The machine.
        machine: &'a str,
        /// The request.
        request: &'a Bytes,
        /// The response.
        answer: &'a Bytes,
        /// The machine's durable log.
        durable: &'a DurableLog,
        /// The last entry of its newest durable snapshot.
        snapshot: Option<Place>,
    },
    /// The SMSC received an SMS over HTTP.
    Text {
        /// Its id.
        message_id: &'a str,
    },
    /// An SMS that was submitted over SMPP, and so has no id of ours, reached its handset.
    SmsDelivered {
        /// The recipient's number.
        to: mpss_domain::Msisdn,
        /// The complete text.
        text: &'a str,
    },
    /// An SP received a webhook.
    Noticed {
        /// The webhook.
        notice: &'a Notice,
    },
    /// A process crashed.
    Crashed {
        /// The machine.
        machine: &'a str,
        /// `true` if it considered itself the leader.
        led: bool,
        /// Bytes that were not synced.
        unsynced: u64,
    },
    /// A process shut down cleanly.
    Stopped {
        /// The machine.
        machine: &'a str,
    },
}

/// The idle country at the end of a run, with the responses that clients received.
pub struct AtRest<'a> {
    /// The country.
    pub country: &'a Country,
    /// Responses that clients received.
    pub told: &'a Told,
}

/// A property that every run must satisfy.
pub trait Property: Send {
    /// Returns the name shown with a violation.
    fn name(&self) -> &'static str;

    /// Returns the section of the specification that requires the property.
    fn clause(&self) -> &'static str;

    /// Observes an event and returns the violations that it reveals.
    fn see(&mut self, seen: &Seen<'_>) -> Vec<String> {
        let _ = seen;
        Vec::new()
    }

    /// Returns the violations in the final state.
    fn at_rest(&mut self, rest: &AtRest<'_>) -> Vec<String> {
        let _ = rest;
        Vec::new()
    }
}

/// Creates the properties that a run checks.
pub(crate) type PropertyFactory = fn(&Tally, &Twins) -> Vec<Box<dyn Property>>;

struct Inner {
    properties: Vec<Box<dyn Property>>,
    /// The last entry of each province that any replica has applied.
    applied: std::collections::BTreeMap<ProvinceId, u64>,
    violations: Vec<Violation>,
}

/// The properties of a run and their violations. Cheap to clone.
#[derive(Clone)]
pub struct Oracles {
    inner: Arc<Mutex<Inner>>,
    clock: SimClock,
    calendar: Calendar,
    trace: Trace,
    /// Shadow states that keep every row; `None` if eviction is disabled.
    twins: Option<Twins>,
    is_judging: Arc<AtomicBool>,
}

/// Reports requests that reach an external system to a run's trace and oracles. The default reports nothing.
#[derive(Debug, Clone, Default)]
pub struct Monitor(pub Option<Oracles>);

impl Monitor {
    pub(crate) fn report(&self, tag: u8, id: &str, event: Option<&Seen<'_>>) {
        let Some(oracles) = &self.0 else { return };
        oracles.trace.mark(tag, id.as_bytes());
        if let Some(event) = event {
            oracles.see(event);
        }
    }
}

impl Oracles {
    /// Creates the properties of a run.
    #[must_use]
    pub(crate) fn new(
        clock: SimClock,
        calendar: Calendar,
        trace: Trace,
        tally: &Tally,
        has_cold_rows: bool,
        properties: PropertyFactory,
    ) -> Self {
        let twins = Twins::new(tally.clone());
        let properties = properties(tally, &twins);
        let inner = Inner { properties, applied: std::collections::BTreeMap::new(), violations: Vec::new() };
        Self {
            inner: Arc::new(Mutex::new(inner)),
            clock,
            calendar,
            trace,
            twins: has_cold_rows.then_some(twins),
            is_judging: Arc::default(),
        }
    }

    /// Returns a province's shadow state during the final check, if eviction is enabled.
    pub(crate) fn judged_twin(&self, province: ProvinceId) -> Option<State> {
        self.twins.as_ref().filter(|_| self.is_judging.load(Ordering::Relaxed))?.state(province)
    }

    /// Passes an event to all properties.
    pub fn see(&self, seen: &Seen<'_>) {
        let mut inner = self.inner.lock();
        let Inner { properties, violations, .. } = &mut *inner;
        for property in properties {
            let wrong = property.see(seen);
            if !wrong.is_empty() {
                self.note(violations, property.name(), property.clause(), wrong);
            }
        }
    }

    fn see_applied(&self, machine: &str, province: ProvinceId, entry: &AppliedEntry<'_>) {
        let first = {
            let mut inner = self.inner.lock();
            let last = inner.applied.entry(province).or_default();
            let first = entry.index > *last;
            *last = entry.index.max(*last);
            first
        };
        let digest = entry.state.digest();
        let Some(twins) = self.twins.as_ref().filter(|_| first) else {
            return self.see_entry(machine, province, entry, digest, first);
        };
        let Followed { batch, applied, state, wrong } = twins.follow(province, entry);
        let (property, clause) = cold_rows::SAME_ANSWERS;
        wrong.into_iter().for_each(|what| self.object(property, clause, what));
        let warm = AppliedEntry {
            batch: &batch,
            replies: &applied.replies,
            journal: &applied.journal,
            state: &state,
            ..*entry
        };
        self.see_entry(machine, province, &warm, digest, first);
        twins.take_back(state);
    }

    fn see_entry(&self, machine: &str, province: ProvinceId, entry: &AppliedEntry<'_>, digest: u128, first: bool) {
        if first {
            self.tell_calls(province, entry);
        }
        let at_ms = self.clock.elapsed_ms();
        self.see(&Seen::Applied {
            at_ms,
            moved_ms: self.calendar.moved_ms(province),
            machine,
            province,
            entry,
            digest,
            first,
        });
    }

    /// Logs the status changes of calls on payment rails.
    fn tell_calls(&self, province: ProvinceId, entry: &AppliedEntry<'_>) {
        for record in entry.journal {
            let JournalBody::CallMoved { call, step, phase } = record.body else { continue };
            let order_of = |payment| entry.state.payment(payment).and_then(|payment| payment.order);
            let about = match entry.state.call(call).map(|call| call.subject) {
                Some(Subject::Payment(payment) | Subject::Refund(payment, _) | Subject::Rest(payment)) => {
                    order_of(payment).map_or_else(|| payment.to_string(), |order| order.to_string())
                }
                Some(Subject::Award(award)) => award.to_string(),
                Some(Subject::Recharge(top_up) | Subject::BankTopUp(top_up)) => top_up.to_string(),
                Some(Subject::GiveBack(difference)) => difference.to_string(),
                Some(Subject::Payout(settlement)) => settlement.to_string(),
                None => "a pruned row".to_owned(),
            };
            self.trace.tell(format!("{province}: call {call} for {about}: {} is {}", step.name(), phase.name()));
        }
    }

    /// Runs the final check of every property.
    pub fn judge(&self, rest: &AtRest<'_>) {
        let mut inner = self.inner.lock();
        let Inner { properties, violations, .. } = &mut *inner;
        self.is_judging.store(true, Ordering::Relaxed);
        for property in properties {
            let wrong = property.at_rest(rest);
            self.note(violations, property.name(), property.clause(), wrong);
        }
    }

    /// Records a violation that was detected outside the properties.
    pub fn object(&self, property: &str, clause: &str, what: String) {
        let mut inner = self.inner.lock();
        self.note(&mut inner.violations, property, clause, vec![what]);
    }

    fn note(&self, violations: &mut Vec<Violation>, property: &str, clause: &str, wrong: Vec<String>) {
        for what in wrong {
            self.trace.tell(format!("VIOLATED {property}: {what}"));
            let violation = Violation {
                property: property.to_owned(),
                clause: clause.to_owned(),
                at_ms: self.clock.elapsed_ms(),
                around: self.trace.around(&names_in(&what), AROUND_MAX),
                what,
            };
            violations.push(violation);
        }
    }

    /// Returns `true` if a property has been violated.
    #[must_use]
    pub fn is_violated(&self) -> bool {
        !self.inner.lock().violations.is_empty()
    }

    /// Returns all violations.
    #[must_use]
    pub fn violations(&self) -> Vec<Violation> {
        self.inner.lock().violations.clone()
    }

    /// Returns an observer for the entries that the replica on `machine` applies.
    #[must_use]
    pub fn observer(&self, machine: &str, province: ProvinceId) -> Arc<dyn ApplyObserver> {
        Arc::new(MachineWitness { oracles: self.clone(), machine: machine.to_owned(), province })
    }
}

/// Returns the ids, numbers and machine names in a violation, for finding related log lines.
fn names_in(what: &str) -> Vec<String> {
    let words = what.split(|letter: char| !(letter.is_ascii_alphanumeric() || letter == '-'));
    words.filter(|word| word.len() >= 4 && word.bytes().any(|byte| byte.is_ascii_digit())).map(str::to_owned).collect()
}

struct MachineWitness {
    oracles: Oracles,
    machine: String,
    province: ProvinceId,
}

impl ApplyObserver for MachineWitness {
    fn applied(&self, entry: &AppliedEntry<'_>) {
        self.oracles.see_applied(&self.machine, self.province, entry);
    }

    fn installed(&self, state: &State) {
        self.oracles.see(&Seen::Installed { machine: &self.machine, province: self.province, state });
    }
}

/// The command that an approval runs; any other command itself. A request that waits for approval has the
/// outcome `ActWaits`, and an approval that has run its command has `Done`.
fn executed<'a>(verb: &'a mpss_domain::Verb, state: &State) -> std::borrow::Cow<'a, mpss_domain::Verb> {
    use std::borrow::Cow;

    use mpss_domain::Verb;
    match verb {
        Verb::DecideAct(decision) if decision.approved => {
            state.asked_act(decision.act).and_then(|row| row.verb()).map_or(Cow::Borrowed(verb), Cow::Owned)
        }
        _ => Cow::Borrowed(verb),
    }
}

/// Reports traffic between replicas to the properties, with each sender's durable log.
pub(crate) struct Listener {
    pub(crate) oracles: Oracles,
    pub(crate) disks: crate::country::Disks,
}

impl Eavesdropper for Listener {
    fn asked(&self, from: &str, _to: &str, request: &Bytes) {
        if let Some(mpss_cluster::inspect::Question::Append { entries, .. }) = mpss_cluster::inspect::question(request)
            && !entries.is_empty()
            && let Some(province) = crate::country::province_of(from)
        {
            self.oracles.see(&Seen::Appending { province, entries: &entries });
        }
    }

    fn over_http(&self, from: &str, to: &str, path: &str, body: &Bytes, answered: bool) {
        if let Some(to) = crate::country::province_of(to) {
            self.oracles.see(&Seen::OverHttp { from, to, path, body, answered });
        }
    }

    fn answering(&self, machine: &str, request: &Bytes, answer: &Bytes) {
        self.disks.look(machine, |durable, snapshot| {
            self.oracles.see(&Seen::Answering { machine, request, answer, durable, snapshot });
        });
    }
}

impl std::fmt::Debug for Oracles {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Oracles")
    }
}
