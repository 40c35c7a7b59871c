//! Reference model of a province. It applies the committed log alongside the real state machine and reports every difference.
//!
//! ```text
//!  log entry ──▶ real State::apply ──▶ replies, journal
//!        │                                  │
//!        └─────▶ Reference::apply ◀─────────┘  the same replies, records, postings?
//!                     │
//!                     └─ compare(&State)       the same rows, effects, ledger at the end?
//! ```
//!
//! The model is written from the specification and shares only plain data types with the domain: no rules and no indexes. It
//! stores nothing that it can recompute. A balance is the sum of its movements, and a status is derived from a timeline.
//!
//! Where the specification does not say *when* a reply or row is pruned, the model follows the real state machine
//! (`reference/replies.rs`, `reference/pruning.rs`).

mod accounting;
mod accounts;
mod bill_limits;
mod bills;
mod busy_sps;
mod compare;
mod days;
mod difference;
mod draws;
mod ids;
mod number_rows;
mod numbers;
mod opening_codes;
mod orders;
mod outbox;
mod password;
mod payments;
mod pin_cards;
mod products;
mod pruning;
mod publications;
mod purchase;
mod refunds;
mod replies;
mod reversals;
mod rules;
mod scope;
mod shipping;
mod sp_events;
mod staff;
mod tickets;
mod timers;
mod transfers;
mod wallet;

use mpss_domain::command::{PaymentKind, PurchaseKind};
use mpss_domain::{EffectId, EffectRow, command};
use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::accounts::policy::Policy;
use mpss_domain::accounts::transfer::IncomingTransfer;
use mpss_domain::base::ids::DrawId;
use mpss_domain::fulfilment::lottery::Draw;
use mpss_domain::nation::{Publication, Version};
use mpss_domain::products::{Product, Terms};
use mpss_domain::sps::Sp;
use mpss_domain::state::journal::{JournalBody, ManualChange};
use mpss_domain::{
    AccountId, Batch, Command, CommandEnvelope, JournalRecord, LedgerAccount, LogTime, Msisdn, OrderId, Outcome,
    PaymentId, ProductId, ProvinceId, RecordPosition, Refusal, Reply, SpId, StateVersion, Transfer, TransferId,
};

use self::accounts::SubscriberModel;
use self::bill_limits::{Authorization, BillRules};
use self::ids::IdGenerator;
use self::number_rows::Numbers;
use self::orders::Sale;
use self::payments::Decision;
use self::pin_cards::Vault;
use self::pruning::Pruning;
use self::replies::{Lookup, Replies, still_known};
use self::wallet::{Turnover, Wallet};

/// Ids count milliseconds since 2020 in 41 bits. Log time ends one day before they overflow.
const LOG_TIME_MAX: LogTime = LogTime(1_577_836_800_000 + (1 << 41) - 86_400_000);

/// Number of records after which a bulk command leaves the rest for the next entry.
const RECORDS_SOFT_MAX: usize = 24_000;

/// Maximum length of a command quoted in a difference, in characters.
const QUOTED_MAX: usize = 400;

/// The reference model of one province.
#[derive(Debug, Clone)]
pub struct Reference {
    province: ProvinceId,
    now: LogTime,
    index: u64,
    /// The active state version.
    version: StateVersion,
    ids: IdGenerator,
    policy: Policy,
    numbers: Numbers,
    subscribers: BTreeMap<Msisdn, SubscriberModel>,
    /// Times of the password attempts for numbers that have no password.
    guesses: BTreeMap<Msisdn, Vec<LogTime>>,
    opening_codes: BTreeMap<Msisdn, OpeningCodes>,
    wallets: BTreeMap<AccountId, Wallet>,
    frozen: BTreeSet<AccountId>,
    sps: BTreeMap<SpId, Sp>,
    products: BTreeMap<ProductId, Product>,
    /// Products by SP and the SP's own product number.
    listed: BTreeMap<(SpId, String), (ProductId, Terms)>,
    national: NationalProducts,
    draws: BTreeMap<ProductId, Draw>,
    /// Current closing time of each draw.
    closing: BTreeMap<(ProductId, DrawId), LogTime>,
    sp_events: SpEventCounts,
    bills: BillRules,
    orders: BTreeMap<OrderId, Sale>,
    /// Orders whose shipment is in transit.
    in_transit: BTreeSet<OrderId>,
    /// Orders that are not final.
    waiting: BTreeSet<OrderId>,
    payments: BTreeMap<PaymentId, Decision>,
    transfers: BTreeMap<TransferId, Transfer>,
    /// Transfers that are not final.
    crediting: BTreeSet<TransferId>,
    incoming: BTreeMap<TransferId, IncomingTransfer>,
    vault: Vault,
    approvals: BTreeMap<mpss_domain::ApprovalId, staff::ApprovalRequest>,
    staff_numbers: BTreeMap<mpss_domain::staff::Name, u32>,
    /// The authenticated actor of the current command; `None` for the node itself.
    actor: Option<mpss_domain::staff::Name>,
    outbox: Outbox,
    replies: Replies,
    /// Turnover of all ledger accounts except wallets.
    books: BTreeMap<LedgerAccount, Turnover>,
    all_wallets: Turnover,
    pruning: Pruning,
    /// Records that the current entry must produce, each with the index of its command.
    records: Vec<(usize, JournalRecord)>,
    command: usize,
    /// Offsets of the unmodelled records in the current entry's journal, ascending.
    reserved_offsets: Vec<usize>,
    /// The day of each settlement between provinces in the current entry whose id is not issued yet.
    position_days: Vec<mpss_domain::BusinessDay>,
}

impl Reference {
    /// Creates the model of a province before its first log entry.
    #[must_use]
    pub fn new(province: ProvinceId) -> Self {
        Self {
            province,
            now: LogTime(0),
            index: 0,
            version: StateVersion::FIRST,
            ids: IdGenerator::default(),
            policy: Policy::default(),
            numbers: Numbers::default(),
            subscribers: BTreeMap::new(),
            guesses: BTreeMap::new(),
            opening_codes: BTreeMap::new(),
            wallets: BTreeMap::new(),
            frozen: BTreeSet::new(),
            sps: BTreeMap::new(),
            products: BTreeMap::new(),
            listed: BTreeMap::new(),
            national: NationalProducts::default(),
            draws: BTreeMap::new(),
            closing: BTreeMap::new(),
            sp_events: SpEventCounts::default(),
            bills: BillRules::default(),
            orders: BTreeMap::new(),
            in_transit: BTreeSet::new(),
            waiting: BTreeSet::new(),
            payments: BTreeMap::new(),
            transfers: BTreeMap::new(),
            crediting: BTreeSet::new(),
            incoming: BTreeMap::new(),
            vault: Vault::default(),
            approvals: BTreeMap::new(),
            staff_numbers: BTreeMap::new(),
            actor: None,
            outbox: Outbox::default(),
            replies: Replies::default(),
            books: BTreeMap::new(),
            all_wallets: Turnover::default(),
            pruning: Pruning::default(),
            records: Vec::new(),
            command: 0,
            reserved_offsets: Vec::new(),
            position_days: Vec::new(),
        }
    }

    /// Returns the province of the model.
    #[must_use]
    pub fn province(&self) -> ProvinceId {
        self.province
    }

    /// Returns the index of the last applied entry.
    #[must_use]
    pub fn index(&self) -> u64 {
        self.index
    }

    /// Applies one committed entry and describes each difference from the real replies and journal. Later differences
    /// may be consequences of the first.
    pub fn apply(&mut self, index: u64, batch: &Batch, replies: &[Reply], journal: &[JournalRecord]) -> Vec<String> {
        let mut differences = Vec::new();
        if index <= self.index {
            differences.push(format!("entry {index} comes after entry {}", self.index));
        }
        if replies.len() != batch.commands.len() {
            let (requested, responded) = (batch.commands.len(), replies.len());
            differences.push(format!("entry {index}: expected {requested} replies, found {responded}"));
        }
        self.index = index;
        // Log time never decreases, even if the leader's clock does.
        self.now = self.now.max(batch.at).min(LOG_TIME_MAX);
        self.replies.set_time(self.now, self.policy.duplicate_window_ms);
        self.records.clear();
        let journal = &self.follow_accounting(journal);

        for (position, (command, found)) in batch.commands.iter().zip(replies).enumerate() {
            self.command = position;
            self.follow_pruning(&command.command, found, journal);
            let expected = self.reply(command, found);
            if expected != *found {
                differences.push(format!(
                    "entry {index}, command {position}, {}: expected {}, found {}",
                    quoted(&command.command),
                    describe_reply(&expected),
                    describe_reply(found)
                ));
            }
        }
        differences.extend(self.compare_journal(batch, journal));
        differences
    }

    /// Returns the expected reply: a replay for a known request id, or else the command's outcome.
    fn reply(&mut self, command: &CommandEnvelope, found: &Reply) -> Reply {
        let now = |outcome, index| Reply { outcome, index, replayed: false };
        // The model has no credentials. It expects that the command of an ended one changes nothing.
        if found.outcome == Outcome::CredentialEnded && matches!(command.origin, mpss_domain::Origin::Credential(_)) {
            return now(Outcome::CredentialEnded, self.index);
        }
        if let Outcome::Refused(refusal) = found.outcome
            && self.may_be_busy(&command.command, refusal)
        {
            return now(Outcome::Refused(refusal), self.index);
        }
        if let (Command::PostPositions(positions), Outcome::Done) = (&command.command, &found.outcome) {
            self.follow_positions(positions.day);
        }
        if is_day_close(&command.command) || staff::is_unmodelled(&command.command) {
            self.number_user(&command.command, &found.outcome);
            return found.clone();
        }
        let Some(request) = command.request else {
            return now(self.outcome(command), self.index);
        };
        // A request on an order is remembered as long as the order.
        let order = match command.command {
            Command::ReverseOrder(command::ReverseOrder { order, .. })
            | Command::RefundOrder(command::RefundOrder { order, .. })
            | Command::RevealCards(command::RevealCards { order, .. }) => Some(order),
            _ => None,
        };
        let order_known = order.filter(|order| still_known(found) || !self.order_may_be_gone(*order));
        match self.replies.look_up(request, order_known, found) {
            Lookup::Same(outcome, index) => return Reply { outcome, index, replayed: true },
            Lookup::OtherContent => return now(Outcome::Refused(Refusal::DuplicateRequest), self.index),
            Lookup::Unknown => {}
        }
        let outcome = self.outcome(command);
        if !matches!(outcome, Outcome::Refused(refusal) if is_transient(refusal)) {
            let kept = order.filter(|order| self.orders.contains_key(order));
            self.replies.remember(request, kept, self.now, self.index, &outcome);
        }
        now(outcome, self.index)
    }

    fn outcome(&mut self, command: &CommandEnvelope) -> Outcome {
        // A command of a newer state version is refused.
        if command.command.since() > self.version {
            return Outcome::Refused(Refusal::UpgradeInProgress);
        }
        self.execute(command).unwrap_or_else(Outcome::Refused)
    }

    fn decide(&mut self, command: &Command) -> Result<Outcome, Refusal> {
        match command {
            Command::DecideApproval(_) => Err(Refusal::NotPermitted),
            Command::PermitGroupChange(_) | Command::AcceptJournalLoss(_) => Ok(Outcome::Done),
            Command::CountReplay(replay) => self.count_replay(replay),
            Command::CheckPassword(request) => self.sign_in(request.msisdn, request.password_check),
            Command::OpenAccount(_) => self.open_account(command),
            Command::OpenAccountByCode(request) => self.open_account_by_code(request),
            Command::ChangeAccount(command::ChangeAccount {
                account, password_check, is_from_number: true, ..
            }) => self.owner(*account, *password_check).and(Err(Refusal::PasswordFromNumber)),
            Command::ChangeAccount(command::ChangeAccount {
                account,
                password_check,
                verifier,
                is_from_number: false,
                per_payment_limit,
                daily_limit,
            }) => self.change_account(*account, *password_check, verifier.as_ref(), *per_payment_limit, *daily_limit),
            Command::CloseAccount(command::CloseAccount { account, password_check, pay_out_agent }) => {
                self.close_account(*account, *password_check, pay_out_agent.as_deref())
            }
            Command::FreezeAccount(command::FreezeAccount { account, password_check, until }) => {
                self.freeze_account(*account, *password_check, *until)
            }
            Command::UnfreezeAccount(command::UnfreezeAccount { account, password_check }) => {
                self.unfreeze_account(*account, *password_check)
            }
            Command::TopUpCash(command::TopUpCash { account, amount }) => {
                self.top_up(*account, *amount, &self.actor_name())
            }

            Command::AdmitSp(command::AdmitSp { name, webhook_url }) => Ok(self.admit_sp(name, webhook_url)),
            // The model keeps no keys, and assumes that each is valid and new.
            Command::SetSpKey(key) => self.sps.get(&key.sp).map(|_| Outcome::Sp(key.sp)).ok_or(Refusal::SpNotFound),
            Command::SetSpSuspended(command::SetSpSuspended { sp, suspended }) => {
                self.set_sp_suspended(*sp, *suspended)
            }
            Command::UploadProduct(upload) => match upload.target {
                command::UploadTarget::New => self.upload(None, &upload.terms),
                command::UploadTarget::Existing(product) => self.upload(Some(product), &upload.terms),
                command::UploadTarget::Referenced(reference) => self.upload_listed(reference, upload),
            },
            Command::ReviewProduct(command::ReviewProduct { product, rejected, version }) => {
                self.review(*product, rejected.as_ref(), *version)
            }
            Command::PublishProduct(command::PublishProduct { product }) => self.publish(*product),
            Command::WithdrawProduct(command::WithdrawProduct { product }) => self.withdraw(*product),
            Command::DeleteProduct(command::DeleteProduct { product }) => self.delete(*product),
            Command::ImportPublications(page) => self.import_publications(page),
            Command::RecordReport(report) => Ok(self.record_report(report)),
            Command::SetNationalKey(_) | Command::AdoptCustodyAccount(_) => Ok(Outcome::Done),

            Command::PlaceOrder(purchase) => {
                let by = match &purchase.kind {
                    PurchaseKind::Bill { bill, without_password } => {
                        let password_check = purchase.password_check.filter(|_| !without_password);
                        (*without_password || password_check.is_some())
                            .then_some(Authorization::Bill(bill.customer, password_check))
                    }
                    _ => None,
                };
                self.place_order(purchase, (purchase.kind.bill(), purchase.kind.recipient()), by)
            }
            Command::SetBillPolicy(policy) => self.set_bill_policy(policy),
            Command::RecordShipment(command::RecordShipment { order, carrier, tracking }) => {
                self.record_shipment(*order, carrier, *tracking)
            }
            Command::SetDraw(command::SetDraw { product, draw }) => self.set_draw(*product, *draw),
            Command::RecordReceipt(command::RecordReceipt { order, buyer }) => self.record_receipt(*order, *buyer),
            Command::RecordPayment(command::RecordPayment { order, result }) => self.record_payment(*order, *result),
            Command::AbandonPayment(command::AbandonPayment { order }) => self.abandon_payment(*order),
            Command::RecordDeliveries(command::RecordDeliveries { responses }) => Ok(self.record_deliveries(responses)),
            Command::ReverseOrder(command::ReverseOrder { order, reason, note }) => {
                self.reverse_order(*order, *reason, note)
            }
            Command::RefundOrder(command::RefundOrder { order, amount, note }) => {
                self.refund_order(*order, *amount, note)
            }
            Command::RecordReversal(command::RecordReversal { order }) => self.record_reversal(*order),
            Command::RecordRefund(command::RecordRefund { order, refund, result }) => {
                self.record_refund(*order, *refund, *result)
            }

            Command::Pay(request) => match request.kind {
                PaymentKind::Bill { customer, without_password } => self
                    .pay(request, Authorization::Bill(customer, (!without_password).then_some(request.password_check))),
                _ => self.pay(request, Authorization::Password(request.password_check)),
            },
            Command::ReversePayment(command::ReversePayment { payment, reversal, order }) => {
                self.reverse_payment(*payment, *reversal, *order)
            }
            Command::RefundPayment(command::RefundPayment { payment, refund, amount }) => {
                self.refund_payment(*payment, *refund, *amount)
            }

            Command::Transfer(command::TransferOrder { payer, payee, payee_home, epoch, amount, password_check }) => {
                self.transfer(*payer, (*payee, *payee_home, *epoch), *amount, *password_check)
            }
            Command::CreditTransfer(command::CreditTransfer { transfer, payer, payee, amount, epoch }) => {
                self.credit_transfer(*transfer, (*payer, *payee), *amount, *epoch)
            }
            Command::RecordTransferCredit(command::RecordTransferCredit { transfer, result }) => {
                self.record_transfer_credit(*transfer, *result)
            }

            Command::AcknowledgeEffects(command::AcknowledgeEffects { effects }) => Ok(self.acknowledge(effects)),
            // The model follows an SMS only until its first submission. The SMS property checks that it arrives.
            Command::RecordSmsResults(record) => {
                Ok(self.acknowledge(&Vec::from_iter(record.updates.iter().map(|news| news.sms))))
            }
            Command::Tick => Ok(self.tick()),
            // Digests concern only replication.
            Command::CompareDigest(_) => Ok(Outcome::Done),
            Command::InstallNumberPlan(plan) => self.install_number_plan(plan),
            Command::ImportPortFile(_) => Ok(self.import_port_file()),
            Command::ApplyPorts(page) => Ok(self.apply_ports(page)),
            Command::SetPolicy(policy) => self.set_policy(policy),
            // The version never decreases.
            Command::RaiseVersion(command::RaiseVersion { to }) => {
                self.version = self.version.max(*to);
                Ok(Outcome::Done)
            }
            Command::LoadCards(command::LoadCards { product, batch, content, lines }) => {
                self.load_cards(*product, *batch, *content, lines)
            }
            Command::RevealCards(command::RevealCards { order, buyer }) => self.reveal_cards(*order, *buyer),
            Command::CheckTicket(command::CheckTicket { ticket, gate }) => self.check_ticket(*ticket, *gate),
            // Unreachable for the commands that `knows` accepts.
            _ => Err(Refusal::UpgradeInProgress),
        }
    }

    /// Appends an expected journal record and returns its position.
    fn record(&mut self, previous: Option<RecordPosition>, body: JournalBody) -> RecordPosition {
        let slot = u16::try_from(self.next_offset()).expect("commands and records of an entry are bounded");
        let position = RecordPosition::new(self.index, slot);
        self.records.push((self.command, JournalRecord { position, at: self.now, previous, body }));
        position
    }

    /// Records who ordered a change and why, if either is given.
    fn ordered(&mut self, change: ManualChange, by: &str, reason: &str) {
        if !by.is_empty() || !reason.is_empty() {
            let (by, reason) = (by.to_owned(), reason.to_owned());
            self.record(None, JournalBody::ChangeInitiated { change, by, reason });
        }
    }

    fn has_capacity(&self) -> bool {
        self.records.len() < RECORDS_SOFT_MAX
    }

    /// Describes the first record that differs. Later ones would only be shifted.
    fn compare_journal(&self, batch: &Batch, journal: &[JournalRecord]) -> Option<String> {
        let same = self.records.iter().zip(journal).take_while(|((_, expected), found)| equal(expected, found)).count();
        let (expected, found) = (self.records.get(same), journal.get(same));
        if expected.is_none() && found.is_none() {
            return None;
        }
        let command = expected.map_or(batch.commands.len().saturating_sub(1), |(command, _)| *command);
        let inner_command = batch.commands.get(command).map(|command| quoted(&command.command)).unwrap_or_default();
        let name = |record: Option<&JournalRecord>| record.map_or("nothing".to_owned(), |record| format!("{record:?}"));
        Some(format!(
            "entry {}, command {command}, {inner_command}: expected record {same} to be {}, found {}",
            self.index,
            name(expected.map(|(_, record)| record)),
            name(found)
        ))
    }
}

/// Compares two records, ignoring the order of postings.
fn equal(expected: &JournalRecord, found: &JournalRecord) -> bool {
    if expected == found {
        return true;
    }
    let sorted = |record: &JournalRecord| {
        let mut record = record.clone();
        if let JournalBody::Posted { postings, .. } = &mut record.body {
            postings.sort_unstable();
        }
        record
    };
    sorted(expected) == sorted(found)
}

/// Returns `true` for transient refusals, which are not stored because a retry may succeed at once.
fn is_transient(refusal: Refusal) -> bool {
    [Refusal::PasswordChanged, Refusal::NotHome, Refusal::UpgradeInProgress, Refusal::SpBusy, Refusal::ProvinceBusy]
        .contains(&refusal)
}

fn quoted(command: &Command) -> String {
    let mut text = format!("{command:?}");
    if let Some((end, _)) = text.char_indices().nth(QUOTED_MAX) {
        text.truncate(end);
        text.push('…');
    }
    text
}

fn describe_reply(reply: &Reply) -> String {
    let again = if reply.replayed { " once more" } else { "" };
    format!("{:?}{again} (entry {})", reply.outcome, reply.index)
}

/// Returns `true` for the commands for CDR files and the day-end close. Only positions issue ids.
const fn is_day_close(command: &Command) -> bool {
    matches!(
        command,
        Command::CloseCdrFile(_)
            | Command::RecordCdrFiles(_)
            | Command::RecordDayCheck(_)
            | Command::RecordNetting(_)
            | Command::PostPositions(_)
            | Command::CertifyDay(_)
    )
}

/// Changes to national products, as received from the national platform.
#[derive(Debug, Clone, Default)]
struct NationalProducts {
    changes: Vec<Publication>,
    upto: Version,
}

/// The SMS codes for opening an account of one number.
#[derive(Debug, Clone, Default)]
struct OpeningCodes {
    /// The last code, unless it has opened an account, and its expiry.
    current: Option<(u32, LogTime)>,
    /// Times of the SMS that have not led to an account, for strangers and for the phone's owner.
    unanswered: [Vec<LogTime>; 2],
    /// Times of the wrong codes, likewise.
    wrong: [Vec<LogTime>; 2],
}

/// Pending effects.
#[derive(Debug, Clone, Default)]
struct Outbox {
    last: u64,
    notifications: BTreeMap<EffectId, EffectRow>,
    requests: BTreeMap<EffectId, EffectRow>,
}

/// Number of events of each SP.
#[derive(Debug, Clone, Default)]
struct SpEventCounts(BTreeMap<SpId, u64>);
