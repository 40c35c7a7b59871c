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
//! (`reference/answers.rs`, `reference/forgetting.rs`).

mod accounting;
mod accounts;
mod answers;
mod bill_ceilings;
mod bills;
mod busy_sps;
mod compare;
mod days;
mod difference;
mod draws;
mod forgetting;
mod goods;
mod identities;
mod national_goods;
mod numbers;
mod orders;
mod outbox;
mod password;
mod payments;
mod pin_cards;
mod purchase;
mod refunds;
mod reversals;
mod rules;
mod scope;
mod shipping;
mod sp_events;
mod staff;
mod tickets;
mod time_passes;
mod transfers;
mod wallet;

use mpss_domain::command::{PaymentKind, PurchaseKind};
use mpss_domain::{EffectId, EffectRow, command};
use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::accounts::policy::Policy;
use mpss_domain::accounts::transfer::IncomingTransfer;
use mpss_domain::base::ids::DrawId;
use mpss_domain::fulfilment::lottery::Draw;
use mpss_domain::products::national_goods::GoodsChange;
use mpss_domain::products::{Product, Terms};
use mpss_domain::sps::Sp;
use mpss_domain::state::journal::{JournalBody, OrderedChange};
use mpss_domain::{
    AccountId, Batch, Command, JournalRecord, LedgerAccount, LogTime, Msisdn, NumberPlan, OrderId, Outcome, PaymentId,
    ProductId, ProvinceId, RecordPosition, Refusal, Reply, SpId, StateVersion, Transfer, TransferId, Verb,
};

use self::accounts::Person;
use self::answers::{Answers, Known, still_known};
use self::bill_ceilings::{BillRules, By};
use self::forgetting::Forgetting;
use self::identities::Identities;
use self::orders::Sale;
use self::payments::Decision;
use self::pin_cards::Vault;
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
    identities: Identities,
    policy: Policy,
    plan: NumberPlan,
    people: BTreeMap<Msisdn, Person>,
    wallets: BTreeMap<AccountId, Wallet>,
    frozen: BTreeSet<AccountId>,
    sps: BTreeMap<SpId, Sp>,
    goods: BTreeMap<ProductId, Product>,
    /// Products by SP and the SP's own product number.
    listed: BTreeMap<(SpId, String), (ProductId, Terms)>,
    national: NationalGoods,
    draws: BTreeMap<ProductId, Draw>,
    /// Current closing time of each draw.
    closing: BTreeMap<(ProductId, DrawId), LogTime>,
    told: Told,
    bills: BillRules,
    orders: BTreeMap<OrderId, Sale>,
    /// Orders whose shipment is in transit.
    on_the_way: BTreeSet<OrderId>,
    /// Orders that are not final.
    waiting: BTreeSet<OrderId>,
    payments: BTreeMap<PaymentId, Decision>,
    transfers: BTreeMap<TransferId, Transfer>,
    /// Transfers that are not final.
    crediting: BTreeSet<TransferId>,
    incoming: BTreeMap<TransferId, IncomingTransfer>,
    vault: Vault,
    approvals: BTreeMap<mpss_domain::ActId, staff::ApprovalRequest>,
    /// The authenticated actor of the current command; `None` for the node itself.
    actor: Option<mpss_domain::staff::Name>,
    outbox: Outbox,
    answers: Answers,
    /// Turnover of all ledger accounts except wallets.
    books: BTreeMap<LedgerAccount, Turnover>,
    all_wallets: Turnover,
    forgetting: Forgetting,
    /// Records that the current entry must produce, each with the index of its command.
    records: Vec<(usize, JournalRecord)>,
    command: usize,
    /// Offsets of the unmodelled records in the current entry's journal, ascending.
    taken_places: Vec<usize>,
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
            identities: Identities::default(),
            policy: Policy::default(),
            plan: NumberPlan::default(),
            people: BTreeMap::new(),
            wallets: BTreeMap::new(),
            frozen: BTreeSet::new(),
            sps: BTreeMap::new(),
            goods: BTreeMap::new(),
            listed: BTreeMap::new(),
            national: NationalGoods::default(),
            draws: BTreeMap::new(),
            closing: BTreeMap::new(),
            told: Told::default(),
            bills: BillRules::default(),
            orders: BTreeMap::new(),
            on_the_way: BTreeSet::new(),
            waiting: BTreeSet::new(),
            payments: BTreeMap::new(),
            transfers: BTreeMap::new(),
            crediting: BTreeSet::new(),
            incoming: BTreeMap::new(),
            vault: Vault::default(),
            approvals: BTreeMap::new(),
            actor: None,
            outbox: Outbox::default(),
            answers: Answers::default(),
            books: BTreeMap::new(),
            all_wallets: Turnover::default(),
            forgetting: Forgetting::default(),
            records: Vec::new(),
            command: 0,
            taken_places: Vec::new(),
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
            let (asked, answered) = (batch.commands.len(), replies.len());
            differences.push(format!("entry {index}: expected {asked} replies, found {answered}"));
        }
        self.index = index;
        // Log time never decreases, even if the leader's clock does.
        self.now = self.now.max(batch.at).min(LOG_TIME_MAX);
        self.answers.time_is(self.now, self.policy.duplicate_window_ms);
        self.records.clear();
        let journal = &self.follow_accounting(journal);

        for (place, (command, found)) in batch.commands.iter().zip(replies).enumerate() {
            self.command = place;
            self.settle_what_was_forgotten(&command.verb, found, journal);
            let expected = self.answer(command, found);
            if expected != *found {
                differences.push(format!(
                    "entry {index}, command {place}, {}: expected {}, found {}",
                    quoted(&command.verb),
                    told(&expected),
                    told(found)
                ));
            }
        }
        differences.extend(self.compare_journal(batch, journal));
        differences
    }

    /// Returns the expected reply: a replay for a known request id, or else the command's outcome.
    fn answer(&mut self, command: &Command, found: &Reply) -> Reply {
        let now = |outcome, index| Reply { outcome, index, replayed: false };
        if found.outcome == Outcome::Refused(Refusal::SpBusy) && self.may_be_busy(&command.verb) {
            return now(Outcome::Refused(Refusal::SpBusy), self.index);
        }
        if is_of_the_close(&command.verb) || staff::is_unmodelled(&command.verb) {
            return found.clone();
        }
        let Some(request) = command.request else {
            return now(self.outcome(command), self.index);
        };
        // A request on an order is remembered as long as the order.
        let order = match command.verb {
            Verb::ReverseOrder(command::ReverseOrder { order, .. })
            | Verb::RefundOrder(command::RefundOrder { order, .. })
            | Verb::RevealCards(command::RevealCards { order, .. }) => Some(order),
            _ => None,
        };
        let order_known = order.filter(|order| still_known(found) || !self.order_may_be_gone(*order));
        match self.answers.look_up(request, order_known, found) {
            Known::Same(outcome, index) => return Reply { outcome, index, replayed: true },
            Known::OtherContent => return now(Outcome::Refused(Refusal::DuplicateRequest), self.index),
            Known::Nothing => {}
        }
        let outcome = self.outcome(command);
        if !matches!(outcome, Outcome::Refused(refusal) if tells_of_a_race(refusal)) {
            let kept = order.filter(|order| self.orders.contains_key(order));
            self.answers.remember(request, kept, self.now, self.index, &outcome);
        }
        now(outcome, self.index)
    }

    fn outcome(&mut self, command: &Command) -> Outcome {
        // A command of a newer state version is refused.
        if command.verb.since() > self.version {
            return Outcome::Refused(Refusal::NotYet);
        }
        self.execute(command).unwrap_or_else(Outcome::Refused)
    }

    fn decide(&mut self, verb: &Verb) -> Result<Outcome, Refusal> {
        match verb {
            Verb::DecideAct(_) => Err(Refusal::NotPermitted),
            Verb::PermitGroupChange(_) => Ok(Outcome::Done),
            Verb::CheckPassword(request) => self.sign_in(request.msisdn, request.verdict),
            Verb::OpenAccount(_) => self.open_account(verb),
            Verb::ChangeAccount(command::ChangeAccount {
                account,
                verdict,
                verifier,
                per_payment_limit,
                daily_limit,
            }) => self.change_account(*account, *verdict, verifier.as_ref(), *per_payment_limit, *daily_limit),
            Verb::CloseAccount(command::CloseAccount { account, verdict, pay_out_agent }) => {
                self.close_account(*account, *verdict, pay_out_agent.as_deref())
            }
            Verb::FreezeAccount(command::FreezeAccount { account, verdict, until }) => {
                self.freeze_account(*account, *verdict, *until)
            }
            Verb::UnfreezeAccount(command::UnfreezeAccount { account, verdict }) => {
                self.unfreeze_account(*account, *verdict)
            }
            Verb::TopUpCash(command::TopUpCash { account, amount }) => {
                self.top_up(*account, *amount, &self.actor_name())
            }

            Verb::AdmitSp(command::AdmitSp { name, notice_url }) => Ok(self.admit_sp(name, notice_url)),
            // The model keeps no keys, and assumes that each is valid and new.
            Verb::SetSpKey(key) => self.sps.get(&key.sp).map(|_| Outcome::Sp(key.sp)).ok_or(Refusal::SpNotFound),
            Verb::SetSpSuspended(command::SetSpSuspended { sp, suspended }) => self.set_sp_suspended(*sp, *suspended),
            Verb::UploadProduct(upload) => match upload.target {
                command::UploadTarget::New => self.upload(None, &upload.terms),
                command::UploadTarget::Existing(product) => self.upload(Some(product), &upload.terms),
                command::UploadTarget::Referenced(reference) => self.upload_listed(reference, upload),
            },
            Verb::ReviewProduct(command::ReviewProduct { product, rejected }) => {
                self.review(*product, rejected.as_ref())
            }
            Verb::PublishProduct(command::PublishProduct { product }) => self.publish(*product),
            Verb::WithdrawProduct(command::WithdrawProduct { product }) => self.withdraw(*product),
            Verb::DeleteProduct(command::DeleteProduct { product }) => self.delete(*product),
            Verb::TakeNationalGoods(take) => self.take_national_goods(take),

            Verb::PlaceOrder(purchase) => {
                let by = match &purchase.kind {
                    PurchaseKind::Bill { bill, without_password } => {
                        let verdict = purchase.verdict.filter(|_| !without_password);
                        (*without_password || verdict.is_some()).then_some(By::Bill(bill.customer, verdict))
                    }
                    _ => None,
                };
                self.place_order(purchase, (purchase.kind.bill(), purchase.kind.recipient()), by)
            }
            Verb::SetBillPolicy(policy) => self.set_bill_policy(policy),
            Verb::RecordShipment(command::RecordShipment { order, carrier, tracking }) => {
                self.record_shipment(*order, carrier, *tracking)
            }
            Verb::SetDraw(command::SetDraw { product, draw }) => self.set_draw(*product, *draw),
            Verb::RecordReceipt(command::RecordReceipt { order, buyer }) => self.record_receipt(*order, *buyer),
            Verb::RecordPayment(command::RecordPayment { order, result }) => self.record_payment(*order, *result),
            Verb::GiveUpPayment(command::GiveUpPayment { order }) => self.give_up_payment(*order),
            Verb::RecordDeliveries(command::RecordDeliveries { answers }) => Ok(self.record_deliveries(answers)),
            Verb::ReverseOrder(command::ReverseOrder { order, reason, note }) => {
                self.reverse_order(*order, *reason, note)
            }
            Verb::RefundOrder(command::RefundOrder { order, amount, note }) => self.refund_order(*order, *amount, note),
            Verb::RecordReversal(command::RecordReversal { order }) => self.record_reversal(*order),
            Verb::RecordRefund(command::RecordRefund { order, refund, result }) => {
                self.record_refund(*order, *refund, *result)
            }

            Verb::Pay(request) => match request.kind {
                PaymentKind::Bill { customer, without_password } => {
                    self.pay(request, By::Bill(customer, (!without_password).then_some(request.verdict)))
                }
                _ => self.pay(request, By::Password(request.verdict)),
            },
            Verb::ReversePayment(command::ReversePayment { payment, reversal, order }) => {
                self.reverse_payment(*payment, *reversal, *order)
            }
            Verb::RefundPayment(command::RefundPayment { payment, refund, amount }) => {
                self.refund_payment(*payment, *refund, *amount)
            }

            Verb::Transfer(command::TransferOrder { payer, payee, payee_home, epoch, amount, verdict }) => {
                self.transfer(*payer, (*payee, *payee_home, *epoch), *amount, *verdict)
            }
            Verb::CreditTransfer(command::CreditTransfer { transfer, payer, payee, amount, epoch }) => {
                self.credit_transfer(*transfer, (*payer, *payee), *amount, *epoch)
            }
            Verb::RecordTransferCredit(command::RecordTransferCredit { transfer, result }) => {
                self.record_transfer_credit(*transfer, *result)
            }

            Verb::AcknowledgeEffects(command::AcknowledgeEffects { effects }) => Ok(self.acknowledge(effects)),
            // The model follows an SMS only until its first submission. The SMS property checks that it arrives.
            Verb::RecordTexts(record) => {
                Ok(self.acknowledge(&Vec::from_iter(record.news.iter().map(|news| news.text))))
            }
            Verb::Tick => Ok(self.tick()),
            // Digests concern only replication.
            Verb::CompareDigest(_) => Ok(Outcome::Done),
            Verb::InstallNumberPlan(plan) => self.install_number_plan(plan),
            Verb::PortNumber(command::PortNumber { msisdn, operator, from }) => {
                self.port_number(*msisdn, *operator, *from)
            }
            Verb::SetPolicy(policy) => self.set_policy(policy),
            // The version never decreases.
            Verb::RaiseVersion(command::RaiseVersion { to }) => {
                self.version = self.version.max(*to);
                Ok(Outcome::Done)
            }
            Verb::LoadCards(command::LoadCards { product, batch, content, lines }) => {
                self.load_cards(*product, *batch, *content, lines)
            }
            Verb::RevealCards(command::RevealCards { order, buyer }) => self.reveal_cards(*order, *buyer),
            Verb::CheckTicket(command::CheckTicket { ticket, gate }) => self.check_ticket(*ticket, *gate),
            // Unreachable for the commands that `knows` accepts.
            _ => Err(Refusal::NotYet),
        }
    }

    /// Appends an expected journal record and returns its position.
    fn record(&mut self, previous: Option<RecordPosition>, body: JournalBody) -> RecordPosition {
        let place = u16::try_from(self.next_place()).expect("commands and records of an entry are bounded");
        let position = RecordPosition::new(self.index, place);
        self.records.push((self.command, JournalRecord { position, at: self.now, previous, body }));
        position
    }

    /// Records who ordered a change and why, if either is given.
    fn ordered(&mut self, change: OrderedChange, by: &str, reason: &str) {
        if !by.is_empty() || !reason.is_empty() {
            let (by, reason) = (by.to_owned(), reason.to_owned());
            self.record(None, JournalBody::Ordered { change, by, reason });
        }
    }

    fn has_room(&self) -> bool {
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
        let verb = batch.commands.get(command).map(|command| quoted(&command.verb)).unwrap_or_default();
        let name = |record: Option<&JournalRecord>| record.map_or("nothing".to_owned(), |record| format!("{record:?}"));
        Some(format!(
            "entry {}, command {command}, {verb}: expected record {same} to be {}, found {}",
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
fn tells_of_a_race(refusal: Refusal) -> bool {
    [Refusal::PasswordChanged, Refusal::NotHome, Refusal::NotYet, Refusal::SpBusy].contains(&refusal)
}

fn quoted(verb: &Verb) -> String {
    let mut text = format!("{verb:?}");
    if let Some((end, _)) = text.char_indices().nth(QUOTED_MAX) {
        text.truncate(end);
        text.push('…');
    }
    text
}

fn told(reply: &Reply) -> String {
    let again = if reply.replayed { " once more" } else { "" };
    format!("{:?}{again} (entry {})", reply.outcome, reply.index)
}

/// Returns `true` for the leader's own commands for CDR files and the day-end close. None of them issues an id.
const fn is_of_the_close(verb: &Verb) -> bool {
    matches!(
        verb,
        Verb::RecordCdrFiles(_)
            | Verb::RecordDayCheck(_)
            | Verb::RecordNetting(_)
            | Verb::PostPositions(_)
            | Verb::CertifyDay(_)
    )
}

/// Changes to national products, as received from the national platform.
#[derive(Debug, Clone, Default)]
struct NationalGoods {
    told: Vec<GoodsChange>,
    upto: u64,
}

/// Pending effects.
#[derive(Debug, Clone, Default)]
struct Outbox {
    last: u64,
    told: BTreeMap<EffectId, EffectRow>,
    asked: BTreeMap<EffectId, EffectRow>,
}

/// Number of events of each SP.
#[derive(Debug, Clone, Default)]
struct Told(BTreeMap<SpId, u64>);
