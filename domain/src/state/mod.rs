//! The replicated state of a province.

pub mod effect;
pub mod entry;
pub mod journal;
pub(crate) mod outbox;
pub mod outcome;
mod pruned;
mod replies;
pub mod requests;
pub(crate) mod retention;
pub(crate) mod timer;

use std::sync::Arc;

use mpss_mutants::mutant;
use serde::{Deserialize, Serialize};

use crate::accounting::AccountingRows;
use crate::accounts::policy::Policy;
use crate::accounts::transfer::{IncomingTransfer, Transfer};
use crate::accounts::{Account, AccountRows, AccountSelector, Subscriber};
use crate::alarms::Acknowledgements;
use crate::audit::AuditRows;
use crate::base::digest::{ContentDigest, DigestRing};
use crate::base::hidden_reason::HiddenReason;
use crate::base::id_source::IdSource;
use crate::base::ids::{
    AccountId, EffectId, IssuedId, Msisdn, OrderId, PaymentId, ProductId, ProvinceId, SpId, TransferId,
};
use crate::base::refusal::Refusal;
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::base::version::StateVersion;
use crate::cold::ColdRows;
use crate::compliance::ComplianceRows;
use crate::corporate::CorporateRows;
use crate::directory::{Directory, Disconnections};
use crate::fulfilment::bills::Bills;
use crate::fulfilment::lottery::LotteryRows;
use crate::fulfilment::payment_codes::PaymentCodes;
use crate::fulfilment::pin_cards::Vault;
use crate::fulfilment::shipping::Shipping;
use crate::fulfilment::tickets::Tickets;
use crate::jobs::FailedJobs;
use crate::ledger::TrialBalance;
use crate::ledger::books::Books;
use crate::migration::MigrationRows;
use crate::nation::NationRows;
use crate::number_plan::visibility::visible;
use crate::number_plan::{NumberPlan, NumberPlanRows};
use crate::orders::payment::Payment;
use crate::orders::{Order, OrderRows};
use crate::partners::Partner;
use crate::partners::queue::PartnerQueue;
use crate::policy::PolicyRows;
use crate::products::{Product, ProductRows, ProductStatus, Terms};
use crate::quarantine::QuarantineRows;
use crate::quotas::QuotaRows;
use crate::rails::RailRows;
use crate::restore::RestoreRows;
use crate::sms::SmsRows;
use crate::sps::{Sp, SpRows};
use crate::staff::StaffRows;
use crate::state::effect::{EffectRow, OutboxRows};
use crate::state::entry::Entry;
use crate::state::outcome::{Outcome, Reply};
use crate::state::requests::{Request, RequestLookup, Requests};
use crate::state::retention::Retention;
use crate::state::timer::Timers;
use crate::statistics::StatisticsRows;
use crate::support::SupportRows;

/// The replicated state of a province. Large tables are copy-on-write, so a clone is a cheap, consistent view that does
/// not block `apply`.
///
/// # Examples
///
/// ```
/// use mpss_domain::{Batch, Command, CommandEnvelope, LogTime, Outcome, State, command::AdmitSp};
///
/// let admit = AdmitSp { name: "南粤彩票".into(), webhook_url: "https://sp.example/webhooks".into() };
/// let commands = vec![CommandEnvelope::internal(Command::AdmitSp(admit))];
/// let batch = Batch { at: LogTime(1_800_000_000_000), commands };
///
/// // Two replicas that apply the same log entry compute the same reply, including the new id.
/// let mut leader = State::new("44".parse().unwrap());
/// let mut follower = leader.clone();
/// let replies = leader.apply(1, &batch).replies;
/// assert_eq!(follower.apply(1, &batch).replies, replies);
///
/// let Outcome::Sp(id) = replies[0].outcome else { panic!("refused") };
/// assert_eq!(follower.sp(id).unwrap().name, "南粤彩票");
/// ```
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct State {
    pub(crate) province: ProvinceId,
    /// The active state version, by whose rules the next command is applied.
    pub(crate) version: StateVersion,
    pub(crate) now: LogTime,
    pub(crate) index: u64,
    pub(crate) digest: u128,
    pub(crate) digests: DigestRing,
    pub(crate) ids: IdSource,
    pub(crate) policy: Arc<Policy>,
    pub(crate) requests: Requests,
    pub(crate) timers: Timers,
    pub(crate) retention: Retention,
    pub(crate) outbox: OutboxRows,

    // One field for each module.
    pub(crate) books: Books,
    pub(crate) number_plan: NumberPlanRows,
    pub(crate) accounts: AccountRows,
    pub(crate) sps: SpRows,
    pub(crate) partner_queues: Table<Partner, PartnerQueue, 32>,
    pub(crate) quotas: QuotaRows,
    pub(crate) products: ProductRows,
    pub(crate) nation: NationRows,
    pub(crate) orders: OrderRows,
    pub(crate) rails: RailRows,
    pub(crate) bills: Bills,
    pub(crate) lottery: LotteryRows,
    pub(crate) payment_codes: PaymentCodes,
    pub(crate) pin_cards: Vault,
    pub(crate) shipping: Shipping,
    pub(crate) tickets: Tickets,
    pub(crate) sms: SmsRows,
    pub(crate) accounting: AccountingRows,
    pub(crate) staff: StaffRows,
    pub(crate) audit: AuditRows,
    pub(crate) directory: Arc<Directory>,
    pub(crate) cold: ColdRows,
    pub(crate) restore: RestoreRows,
    pub(crate) statistics: StatisticsRows,
    pub(crate) acknowledgements: Arc<Acknowledgements>,
    /// This province's own disconnections. Those of the national platform are in `directory`.
    pub(crate) disconnections: Arc<Disconnections>,
    pub(crate) support: SupportRows,
    pub(crate) corporate: CorporateRows,
    pub(crate) compliance: ComplianceRows,
    pub(crate) policy_rows: Arc<PolicyRows>,
    pub(crate) failed_jobs: Arc<FailedJobs>,
    pub(crate) quarantine: Arc<QuarantineRows>,
    pub(crate) migration: MigrationRows,

    #[serde(skip)]
    pub(crate) entry: Entry,
}

/// Row counts of the large tables.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct RowCounts {
    /// Accounts, closed ones included.
    pub accounts: usize,
    /// Orders in memory.
    pub orders: usize,
    /// Payments in memory.
    pub payments: usize,
    /// Transactions of all kinds in memory. An order counts once with its payment.
    pub transactions: usize,
    /// Effects in the outbox.
    pub effects: usize,
    /// Request ids whose stored reply is in memory.
    pub requests: usize,
}

impl State {
    /// Returns the state of `province` before its first log entry.
    #[must_use]
    pub fn new(province: ProvinceId) -> Self {
        Self {
            province,
            version: StateVersion::FIRST,
            now: LogTime(0),
            index: 0,
            digest: 0,
            digests: DigestRing::default(),
            ids: IdSource::default(),
            policy: Arc::default(),
            requests: Requests::default(),
            timers: Timers::default(),
            retention: Retention::default(),
            outbox: OutboxRows::default(),
            books: Books::default(),
            number_plan: NumberPlanRows::default(),
            accounts: AccountRows::default(),
            sps: SpRows::default(),
            partner_queues: Table::default(),
            quotas: QuotaRows::default(),
            products: ProductRows::default(),
            nation: NationRows::default(),
            orders: OrderRows::default(),
            rails: RailRows::default(),
            bills: Bills::default(),
            lottery: LotteryRows::default(),
            payment_codes: PaymentCodes::default(),
            pin_cards: Vault::default(),
            shipping: Shipping::default(),
            tickets: Tickets::default(),
            sms: SmsRows::default(),
            accounting: AccountingRows::default(),
            staff: StaffRows::default(),
            audit: AuditRows::default(),
            directory: Arc::default(),
            cold: ColdRows::default(),
            restore: RestoreRows::default(),
            statistics: StatisticsRows::default(),
            acknowledgements: Arc::default(),
            disconnections: Arc::default(),
            support: SupportRows::default(),
            corporate: CorporateRows::default(),
            compliance: ComplianceRows::default(),
            policy_rows: Arc::default(),
            failed_jobs: Arc::default(),
            quarantine: Arc::default(),
            migration: MigrationRows::default(),
            entry: Entry::default(),
        }
    }

    /// Returns the province that this state belongs to.
    #[must_use]
    pub fn province(&self) -> ProvinceId {
        self.province
    }

    /// Returns the log time of the last applied entry.
    #[must_use]
    pub fn now(&self) -> LogTime {
        self.now
    }

    /// Returns the index of the last applied entry.
    #[must_use]
    pub fn index(&self) -> u64 {
        self.index
    }

    /// Returns the running digest, which is equal on all replicas at the same index.
    #[must_use]
    pub fn digest(&self) -> u128 {
        self.digest
    }

    /// Returns the running digest after entry `index`, or `None` if it is no longer or was never in this state.
    #[must_use]
    pub fn digest_at(&self, index: u64) -> Option<u128> {
        self.digests.at(index)
    }

    /// Returns the digest of the entire state, used to verify snapshots. This scans all rows, so call it on a clone.
    #[must_use]
    pub fn content_digest(&self) -> u128 {
        let mut digest = ContentDigest::default();
        digest.feed(self);
        digest.finish()
    }

    /// Returns the active policy.
    #[must_use]
    pub fn policy(&self) -> &Policy {
        &self.policy
    }

    /// Returns the active number plan; its epoch is 0 until a plan is installed.
    #[must_use]
    pub fn plan(&self) -> &Arc<NumberPlan> {
        &self.number_plan.active
    }

    /// Returns the subscriber of this province with this number.
    #[must_use]
    pub fn subscriber(&self, msisdn: Msisdn) -> Option<Subscriber> {
        self.accounts.subscribers.get(&msisdn)
    }

    /// Returns the account with this id.
    #[must_use]
    pub fn account(&self, id: AccountId) -> Option<Account> {
        self.accounts.by_id.get(&id)
    }

    /// Returns an account that another row refers to.
    ///
    /// # Panics
    /// If there is no such account.
    pub(crate) fn known_account(&self, id: AccountId) -> Account {
        self.account(id).expect("an account is never removed")
    }

    /// Returns all accounts, including closed ones, in id order.
    pub fn accounts(&self) -> impl Iterator<Item = Account> {
        self.accounts.by_id.iter().map(|(_, account)| account)
    }

    /// Returns the subscriber's account that `selector` refers to.
    #[must_use]
    pub fn select_account(&self, msisdn: Msisdn, selector: AccountSelector) -> Option<Account> {
        match selector {
            AccountSelector::Id(id) => self.account(id).filter(|account| account.msisdn == msisdn),
            AccountSelector::Kind(_) | AccountSelector::Default => {
                self.account(self.subscriber(msisdn)?.account_id(selector)?)
            }
        }
    }

    /// Returns an order served by this province, unless it was evicted ([`crate::cold`]).
    #[must_use]
    pub fn order(&self, id: OrderId) -> Option<&Order> {
        self.orders.by_id.get(&id)
    }

    /// Returns all orders in memory, oldest first.
    pub fn orders(&self) -> impl Iterator<Item = &Order> {
        self.orders.by_id.iter().map(|(_, order)| order)
    }

    /// Returns the orders in memory that were created before `end`, newest first.
    pub fn orders_before(&self, end: LogTime) -> impl Iterator<Item = &Order> {
        // An id cannot hold an arbitrary time.
        let end =
            if end > self.now { OrderId::from_bits(u64::MAX) } else { OrderId::issue(end, ProvinceId::NATIONAL, 0) };
        self.orders.by_id.iter_before(end).map(|(_, order)| order)
    }

    /// Returns all payments in memory, oldest first.
    pub fn payments(&self) -> impl Iterator<Item = &Payment> {
        self.orders.payments.iter().map(|(_, payment)| payment)
    }

    /// Returns all outgoing transfers in memory, oldest first.
    pub fn transfers(&self) -> impl Iterator<Item = &Transfer> {
        self.accounts.transfers.iter().map(|(_, transfer)| transfer)
    }

    /// Returns a payment made in this province, unless it was evicted ([`crate::cold`]).
    #[must_use]
    pub fn payment(&self, id: PaymentId) -> Option<&Payment> {
        self.orders.payments.get(&id)
    }

    /// Returns the outgoing transfer with this id.
    #[must_use]
    pub fn transfer(&self, id: TransferId) -> Option<&Transfer> {
        self.accounts.transfers.get(&id)
    }

    /// Returns a transfer received from another province.
    #[must_use]
    pub fn incoming_transfer(&self, id: TransferId) -> Option<&IncomingTransfer> {
        self.accounts.incoming.get(&id)
    }

    /// Returns an SP admitted in this province.
    #[must_use]
    pub fn sp(&self, id: SpId) -> Option<&Sp> {
        self.sps.by_id.get(&id)
    }

    /// Returns all SPs admitted in this province, in id order.
    pub fn sps(&self) -> impl Iterator<Item = &Sp> {
        self.sps.by_id.iter().map(|(_, sp)| sp)
    }

    /// Returns a product uploaded in this province, even if it was deleted.
    #[must_use]
    pub fn product(&self, id: ProductId) -> Option<&Product> {
        self.products.by_id.get(&id)
    }

    /// Returns a product uploaded in this province, unless it was deleted.
    #[must_use]
    pub fn listed_product(&self, id: ProductId) -> Option<&Product> {
        self.product(id).filter(|product| product.status != ProductStatus::Deleted)
    }

    /// Returns all products uploaded in this province, including deleted ones, in id order.
    pub fn products(&self) -> impl Iterator<Item = &Product> {
        self.products.by_id.iter().map(|(_, product)| product)
    }

    /// Like [`Self::products`], from the id `first` on.
    pub fn products_from(&self, first: Option<ProductId>) -> impl Iterator<Item = &Product> {
        let table = &self.products.by_id;
        let first = first.or_else(|| table.first().map(|(id, _)| *id));
        first.into_iter().flat_map(|first| table.iter_from(first)).map(|(_, product)| product)
    }

    /// Returns the products on sale, each with its visibility to a subscriber of `home` who is in `location`. Products
    /// of suspended SPs are not on sale.
    pub fn catalogue(
        &self,
        home: ProvinceId,
        location: ProvinceId,
    ) -> impl Iterator<Item = (&Product, Result<(), HiddenReason>)> {
        let on_sale = self.products().filter(|product| {
            product.status == ProductStatus::Published && self.sp(product.terms().sp).is_some_and(|sp| !sp.suspended)
        });
        on_sale.map(move |product| (product, visible(product.terms().scope, self.province, home, location)))
    }

    /// Returns the product terms under which `order` was placed.
    #[must_use]
    pub fn terms_of(&self, order: &Order) -> Option<&Terms> {
        let product = self.product(order.product.id)?;
        product.versions.get(usize::try_from(order.product.version).ok()?.checked_sub(1)?)
    }

    /// Returns the pending effects with ids from `from` on, in id order.
    pub fn effects_from(&self, from: EffectId) -> impl Iterator<Item = &EffectRow> {
        self.outbox.effects.iter_from(from).map(|(_, row)| row)
    }

    /// Returns the pending effects, newest first.
    pub fn newest_effects(&self) -> impl Iterator<Item = &EffectRow> {
        self.outbox.effects.iter_before(EffectId(u64::MAX)).map(|(_, row)| row)
    }

    /// Returns the pending effect with this id.
    #[must_use]
    pub fn effect(&self, id: EffectId) -> Option<&EffectRow> {
        self.outbox.effects.get(&id)
    }

    /// Returns `true` if a reply is stored in memory under the request's key. Replies kept only with their order are
    /// ignored.
    #[must_use]
    pub fn knows_request(&self, request: Request) -> bool {
        self.find_reply(request.key).is_some()
    }

    /// Returns the reply stored in memory under `key`, without comparing the request's content.
    #[must_use]
    pub fn reply_to(&self, key: u128) -> Option<Reply> {
        let first = self.find_reply(key)?;
        Some(Reply { outcome: first.outcome.clone(), index: first.index, replayed: true })
    }

    /// Returns the reply that a repeated request would get, or `None` if no reply is in memory under its key.
    #[must_use]
    pub fn stored_reply(&self, request: Request) -> Option<Reply> {
        let known = request.compare(self.find_reply(request.key)?);
        Some(match known {
            RequestLookup::Duplicate(first) => Reply { outcome: first.outcome, index: first.index, replayed: true },
            _ => Reply { outcome: Outcome::Refused(Refusal::DuplicateRequest), index: self.index, replayed: false },
        })
    }

    /// Returns the outcome stored in memory under `key`.
    pub(crate) fn outcome_of_request(&self, key: u128) -> Option<&Outcome> {
        self.find_reply(key).map(|first| &first.outcome)
    }

    /// Returns the order that the request with `key` created, if its reply is in memory. The content is not compared.
    #[must_use]
    pub fn order_of_request(&self, key: u128) -> Option<OrderId> {
        match self.outcome_of_request(key)? {
            Outcome::Order(order) | Outcome::OrderDeclined(order, _) => Some(*order),
            _ => None,
        }
    }

    /// Returns the trial balance.
    #[must_use]
    pub fn trial_balance(&self) -> TrialBalance {
        let all = self.books.all();
        TrialBalance {
            lines: self.books.lines(),
            debits: all.debit,
            credits: all.credit,
            index: self.index,
            digest: self.digest,
        }
    }

    /// Returns the row counts of the large tables.
    #[must_use]
    pub fn row_counts(&self) -> RowCounts {
        let transactions = [
            self.orders.by_id.len().max(self.orders.payments.len()),
            self.rails.bank_top_ups.rows.len(),
            self.rails.recharges.rows.len(),
            self.rails.sweeps.rows.len(),
            self.accounts.transfers.len(),
            self.accounts.incoming.len(),
            self.accounts.withdrawals.rows.len(),
            self.lottery.awards.awards.len().max(self.lottery.awards.prizes.len()),
        ];
        RowCounts {
            transactions: transactions.into_iter().sum(),
            accounts: self.accounts.by_id.len(),
            orders: self.orders.by_id.len(),
            payments: self.orders.payments.len(),
            effects: self.outbox.effects.len(),
            requests: self.requests.len() + self.cold.replies.len(),
        }
    }

    /// Returns this state, or under the mutant `snapshot-omits-requests` the same without its stored replies.
    #[must_use]
    pub fn mutant_without_replies(mut self) -> Self {
        mutant!(SnapshotOmitsRequests, self.requests = crate::state::requests::Requests::default());
        self
    }

    /// Returns the active state version.
    #[must_use]
    pub fn version(&self) -> StateVersion {
        self.version
    }
}
