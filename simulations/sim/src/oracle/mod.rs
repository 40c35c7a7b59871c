//! Properties that are checked at every log entry, Raft response and message, and at the end of the run. Each has its
//! own file.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use mpss_cluster::inspect::{DurableLog, LogPosition};
use mpss_cluster::scrub::DataKind;
use mpss_cluster::{AppliedEntry, ApplyObserver};
use mpss_domain::rails::call::Subject;
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{Money, ProvinceId, State};
use mpss_gateways::sp::Webhook;
use parking_lot::Mutex;

use self::cold_rows::{ShadowEntry, Shadows};
use self::expected_data::ExpectedData;
use crate::country::Country;
use crate::record::Violation;
use crate::tally::Tally;
use crate::workload::ClientLog;
use crate::world::network::NetworkObserver;
use crate::world::{Calendar, SimClock, Trace};

mod accounting;
mod acknowledged;
mod after_commit;
mod agreement;
pub(crate) mod attacks;
mod awards;
mod balance_reads;
mod bill_payers;
mod bills;
mod card_buyers;
pub(crate) mod clearing;
mod cold_rows;
pub(crate) mod compliance;
pub(crate) mod corporate;
mod debits_at_home;
mod delegation;
mod deliveries;
pub(crate) mod dispute_progress;
mod dispute_refunds;
mod durability;
pub(crate) mod expected_data;
pub(crate) mod finality;
pub(crate) mod forgeries;
mod group;
mod idempotency;
mod late_debits;
mod limits;
mod log_ids;
mod log_time;
mod milestones;
mod money;
pub(crate) mod money_commands;
pub(crate) mod month;
mod one_debit;
mod payment_codes;
mod rail_work;
mod rails;
mod recharges;
pub(crate) mod recovery;
mod registry;
mod replay;
mod rests;
mod reversals;
mod sms;
mod sp_work;
mod stock;
pub(crate) mod storage;
pub(crate) mod takeovers;
mod ticket_checks;
mod upp;
mod used_products;
mod versions;
mod visibility;
pub(crate) mod work;

pub(crate) use registry::all_properties;
pub use registry::{catalogue, is_idle};

/// Stands in place of a clause when the simulator has failed, not the product.
pub(crate) const SIMULATOR: &str = "the simulator";
/// Maximum number of event log lines shown with a violation.
const CONTEXT_LINES_MAX: usize = 60;

/// An event that properties can observe.
#[derive(Debug, Clone, Copy)]
pub enum Observation<'a> {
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
    /// A province is about to start again from its backup.
    Restored {
        /// The province.
        province: ProvinceId,
    },
    /// A replica sends entries to another.
    Appending {
        /// The province whose log it is.
        province: ProvinceId,
        /// The entries, with the hash of each payload.
        entries: &'a [(LogPosition, u64)],
    },
    /// An HTTP request to a province, or its response.
    Http {
        /// The sender.
        from: &'a str,
        /// The receiver.
        to: ProvinceId,
        /// Path and query.
        path: &'a str,
        /// Body of the request or the response.
        body: &'a Bytes,
        /// `true` for a response.
        is_response: bool,
    },
    /// Entries became durable on a machine.
    Durable {
        /// The province whose log it is.
        province: ProvinceId,
        /// The entries, with the hash of each payload.
        entries: &'a [(LogPosition, u64)],
    },
    /// A replica is about to respond to another.
    Responding {
        /// The machine.
        machine: &'a str,
        /// The request.
        request: &'a Bytes,
        /// The response.
        response: &'a Bytes,
        /// The machine's durable log.
        durable: &'a DurableLog,
        /// The last entry of its newest durable snapshot.
        snapshot: Option<LogPosition>,
    },
    /// The SMSC received an SMS over HTTP.
    SmsSubmitted {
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
    WebhookReceived {
        /// The webhook.
        webhook: &'a Webhook,
    },
    /// The holder of a number under attack agreed to be debited. The first consent, of zero, marks the number.
    Consent {
        /// The number.
        msisdn: mpss_domain::Msisdn,
        /// The amount, in addition to earlier consents.
        amount: Money,
    },
    /// The bank collected a top-up, which it is about to push.
    BankPush {
        /// The bank's reference.
        reference: &'a str,
        /// The amount.
        amount: Money,
    },
    /// A process crashed.
    Crashed {
        /// The machine.
        machine: &'a str,
        /// `true` if it considered itself the leader.
        was_leader: bool,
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
pub struct FinalState<'a> {
    /// The country.
    pub country: &'a Country,
    /// Responses that clients received.
    pub client_log: &'a ClientLog,
}

/// A property that every run must satisfy.
pub trait Property: Send {
    /// Returns the name shown with a violation.
    fn name(&self) -> &'static str;

    /// Returns the section of the specification that requires the property.
    fn clause(&self) -> &'static str;

    /// Returns `true` if the property must also hold after a restore has lost transactions.
    fn survives_rollback(&self) -> bool {
        false
    }

    /// Observes an event and returns the violations that it reveals.
    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let _ = seen;
        Vec::new()
    }

    /// Returns the violations in the final state.
    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let _ = rest;
        Vec::new()
    }
}

/// Creates the properties that a run checks.
pub(crate) type PropertyFactory = fn(&Tally, &Shadows) -> Vec<Box<dyn Property>>;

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
    shadows: Option<Shadows>,
    expected: Arc<Mutex<std::collections::BTreeMap<ProvinceId, ExpectedData>>>,
    is_final_check: Arc<AtomicBool>,
    has_rolled_back: Arc<AtomicBool>,
}

/// Reports requests that reach an external system to a run's trace and oracles. The default reports nothing.
#[derive(Debug, Clone, Default)]
pub struct Monitor(pub Option<Oracles>);

impl Monitor {
    pub(crate) fn report(&self, tag: u8, id: &str, event: Option<&Observation<'_>>) {
        let Some(oracles) = &self.0 else { return };
        oracles.trace.mark(tag, id.as_bytes());
        if let Some(event) = event {
            oracles.observe(event);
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
        let twins = Shadows::new(tally.clone());
        let properties = properties(tally, &twins);
        let inner = Inner { properties, applied: std::collections::BTreeMap::new(), violations: Vec::new() };
        Self {
            inner: Arc::new(Mutex::new(inner)),
            clock,
            calendar,
            trace,
            shadows: has_cold_rows.then_some(twins),
            expected: Arc::default(),
            is_final_check: Arc::default(),
            has_rolled_back: Arc::default(),
        }
    }

    /// Returns a province's shadow state during the final check, if eviction is enabled.
    pub(crate) fn final_shadow(&self, province: ProvinceId) -> Option<State> {
        self.shadows
            .as_ref()
            .filter(|_| self.is_final_check.load(Ordering::Relaxed) && !self.has_rolled_back())?
            .state(province)
    }

    /// Calls `access` with what the disks of `province` must hold. `access` must not call the oracles.
    pub(crate) fn expected<R>(&self, province: ProvinceId, access: impl FnOnce(&mut ExpectedData) -> R) -> R {
        access(self.expected.lock().entry(province).or_default())
    }

    /// Notes that a fault may have damaged these kinds of data in `province`.
    pub(crate) fn expect_repairs(&self, province: ProvinceId, kinds: &[DataKind]) {
        self.expected(province, |data| data.damaged_kinds.extend(kinds));
    }

    /// Returns `true` if injected damage has destroyed the last copy of any journal record.
    pub(crate) fn has_excused_records(&self) -> bool {
        self.expected.lock().values().any(|data| data.excused().next().is_some())
    }

    /// Drops the properties that a restore to an earlier entry breaks.
    pub(crate) fn note_rollback(&self, province: ProvinceId) {
        self.has_rolled_back.store(true, Ordering::Relaxed);
        self.inner.lock().properties.retain(|property| property.survives_rollback());
        self.observe(&Observation::Restored { province });
    }

    /// Returns `true` once a province has been restored.
    pub(crate) fn has_rolled_back(&self) -> bool {
        self.has_rolled_back.load(Ordering::Relaxed)
    }

    /// Adds a property that observes only the events from now on.
    pub(crate) fn add_property(&self, property: Box<dyn Property>) {
        self.inner.lock().properties.push(property);
    }

    /// Passes an event to all properties.
    pub fn observe(&self, seen: &Observation<'_>) {
        let mut inner = self.inner.lock();
        let Inner { properties, violations, .. } = &mut *inner;
        for property in properties {
            let errors = property.observe(seen);
            if !errors.is_empty() {
                self.note(violations, property.name(), property.clause(), errors);
            }
        }
    }

    fn observe_applied(&self, machine: &str, province: ProvinceId, entry: &AppliedEntry<'_>) {
        let first = {
            let mut inner = self.inner.lock();
            let last = inner.applied.entry(province).or_default();
            let first = entry.index > *last;
            *last = entry.index.max(*last);
            first
        };
        if first {
            self.expected(province, |data| data.append(province, entry.journal));
        }
        let digest = entry.state.digest();
        let Some(twins) = self.shadows.as_ref().filter(|_| first && !self.has_rolled_back()) else {
            return self.observe_entry(machine, province, entry, digest, first);
        };
        let ShadowEntry { batch, applied, state, violations } = twins.follow(province, entry);
        let (property, clause) = cold_rows::SAME_REPLIES;
        violations.into_iter().for_each(|what| self.report_violation(property, clause, what));
        let warm = AppliedEntry {
            batch: &batch,
            replies: &applied.replies,
            journal: &applied.journal,
            state: &state,
            ..*entry
        };
        self.observe_entry(machine, province, &warm, digest, first);
        twins.put_back(state);
    }

    fn observe_entry(&self, machine: &str, province: ProvinceId, entry: &AppliedEntry<'_>, digest: u128, first: bool) {
        if first {
            self.log_calls(province, entry);
        }
        let at_ms = self.clock.elapsed_ms();
        self.observe(&Observation::Applied {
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
    fn log_calls(&self, province: ProvinceId, entry: &AppliedEntry<'_>) {
        for record in entry.journal {
            let JournalBody::CallMoved { call, step, phase } = record.body else { continue };
            let order_of = |payment| entry.state.payment(payment).and_then(|payment| payment.order);
            let about = match entry.state.call(call).map(|call| call.subject) {
                Some(Subject::Payment(payment) | Subject::Refund(payment, _) | Subject::Remainder(payment)) => {
                    order_of(payment).map_or_else(|| payment.to_string(), |order| order.to_string())
                }
                Some(Subject::Award(award)) => award.to_string(),
                Some(Subject::Sweep(sweep)) => sweep.to_string(),
                Some(Subject::Recharge(top_up) | Subject::BankTopUp(top_up)) => top_up.to_string(),
                Some(Subject::AdjustmentRefund(difference)) => difference.to_string(),
                Some(Subject::Withdrawal(refund)) => refund.to_string(),
                Some(Subject::Payout(settlement)) => settlement.to_string(),
                Some(Subject::Mandate(customer)) => customer.to_string(),
                Some(Subject::Collection((payer, cycle))) => format!("{payer} in {cycle}"),
                Some(Subject::Prepayment((payer, number))) => format!("prepayment {number} of {payer}"),
                Some(Subject::BillCredit((period, number))) => format!("the bill of {number} for {period}"),
                None => "a pruned row".to_owned(),
            };
            self.trace.log(format!("{province}: call {call} for {about}: {} is {}", step.name(), phase.name()));
        }
    }

    /// Runs the final check of every property.
    pub fn check_final(&self, rest: &FinalState<'_>) {
        let mut inner = self.inner.lock();
        let Inner { properties, violations, .. } = &mut *inner;
        self.is_final_check.store(true, Ordering::Relaxed);
        for property in properties {
            let errors = property.check_final(rest);
            self.note(violations, property.name(), property.clause(), errors);
        }
    }

    /// Records a violation that was detected outside the properties.
    pub fn report_violation(&self, property: &str, clause: &str, what: String) {
        let mut inner = self.inner.lock();
        self.note(&mut inner.violations, property, clause, vec![what]);
    }

    fn note(&self, violations: &mut Vec<Violation>, property: &str, clause: &str, errors: Vec<String>) {
        for what in errors {
            self.trace.log(format!("VIOLATED {property}: {what}"));
            let violation = Violation {
                property: property.to_owned(),
                clause: clause.to_owned(),
                at_ms: self.clock.elapsed_ms(),
                context: self.trace.around(&names_in(&what), CONTEXT_LINES_MAX),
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
        Arc::new(MachineObserver { oracles: self.clone(), machine: machine.to_owned(), province })
    }
}

/// Returns the ids, numbers and machine names in a violation, for finding related log lines.
fn names_in(what: &str) -> Vec<String> {
    let words = what.split(|letter: char| !(letter.is_ascii_alphanumeric() || letter == '-'));
    words.filter(|word| word.len() >= 4 && word.bytes().any(|byte| byte.is_ascii_digit())).map(str::to_owned).collect()
}

struct MachineObserver {
    oracles: Oracles,
    machine: String,
    province: ProvinceId,
}

impl ApplyObserver for MachineObserver {
    fn applied(&self, entry: &AppliedEntry<'_>) {
        self.oracles.observe_applied(&self.machine, self.province, entry);
    }

    fn installed(&self, state: &State) {
        self.oracles.observe(&Observation::Installed { machine: &self.machine, province: self.province, state });
    }
}

/// The command that an approval runs; any other command itself. A request that waits for approval has the
/// outcome `ApprovalPending`, and an approval that has run its command has `Done`.
fn executed<'a>(command: &'a mpss_domain::Command, state: &State) -> std::borrow::Cow<'a, mpss_domain::Command> {
    use std::borrow::Cow;

    use mpss_domain::Command;
    match command {
        Command::DecideApproval(decision) if decision.approved => state
            .approval_request(decision.approval)
            .and_then(|row| row.command())
            .map_or(Cow::Borrowed(command), Cow::Owned),
        _ => Cow::Borrowed(command),
    }
}

/// Returns the amount if a record captures a hold on a wallet. Its statement line is zero, because the hold has shown
/// the debit. The line of a free order is zero too, but that has no postings.
fn captured_amount(body: &JournalBody) -> Option<Money> {
    let JournalBody::Posted { reason: PostingReason::Purchase(_), postings, statement: Some(line) } = body else {
        return None;
    };
    postings.iter().map(|(_, amount)| *amount).max().filter(|_| line.amount == Money::ZERO)
}

/// Reports traffic between replicas to the properties, with each sender's durable log.
pub(crate) struct ReplicaTraffic {
    pub(crate) oracles: Oracles,
    pub(crate) disks: crate::country::Disks,
}

impl NetworkObserver for ReplicaTraffic {
    fn on_request(&self, from: &str, _to: &str, request: &Bytes) {
        if let Some(mpss_cluster::inspect::RpcRequest::Append { entries, .. }) =
            mpss_cluster::inspect::rpc_request(request)
            && !entries.is_empty()
            && let Some(province) = crate::country::province_of(from)
        {
            self.oracles.observe(&Observation::Appending { province, entries: &entries });
        }
    }

    fn on_http(&self, from: &str, to: &str, path: &str, body: &Bytes, responded: bool) {
        if let Some(to) = crate::country::province_of(to) {
            self.oracles.observe(&Observation::Http { from, to, path, body, is_response: responded });
        }
    }

    fn on_response(&self, machine: &str, request: &Bytes, response: &Bytes) {
        self.disks.inspect(machine, |durable, snapshot| {
            self.oracles.observe(&Observation::Responding { machine, request, response, durable, snapshot });
        });
    }
}

impl std::fmt::Debug for Oracles {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Oracles")
    }
}
