//! The replicated state of one province: everything its replicas agree on.

pub mod effect;
pub mod entry;
mod forgotten;
pub mod journal;
pub(crate) mod outbox;
pub mod outcome;
mod remembering;
pub mod requests;
pub(crate) mod retention;
pub mod rows;
mod rows_v3;
mod rows_v4;
mod rows_v5;
mod rows_v6;
mod rows_v7;
pub(crate) mod timer;

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::accounting::AccountingRows;
use crate::accounts::policy::Policy;
use crate::accounts::transfer::{IncomingTransfer, Transfer};
use crate::accounts::{Account, AccountSelector, Subscriber};
use crate::base::digest::{ContentDigest, DigestRing};
use crate::base::id_source::IdSource;
use crate::base::ids::{
    AccountId, EffectId, IssuedId, Msisdn, OrderId, PaymentId, ProductId, ProvinceId, RefundId, SpId, TransferId,
};
#[cfg(feature = "mutants")]
use crate::base::mutant::Mutant;
use crate::base::refusal::{HiddenBecause, Refusal};
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::base::version::StateVersion;
use crate::cold::ColdRows;
use crate::ledger::TrialBalance;
use crate::ledger::books::Books;
use crate::number_plan::NumberPlan;
use crate::number_plan::visibility::visible;
use crate::orders::Order;
use crate::orders::payment::Payment;
use crate::products::{Product, ProductStatus, Terms};
use crate::sps::Sp;
use crate::state::effect::EffectRow;
use crate::state::entry::Entry;
use crate::state::outcome::{Outcome, Reply};
use crate::state::requests::{Known, Request, Requests};
use crate::state::retention::Retention;
use crate::state::rows::{ReadRows, WriteRows};
use crate::state::rows_v3::RowsV3;
use crate::state::rows_v4::RowsV4;
use crate::state::rows_v5::RowsV5;
use crate::state::rows_v6::RowsV6;
use crate::state::rows_v7::RowsV7;
use crate::state::timer::Timers;

/// Everything the replicas of one province agree on. Cloning it is cheap: big tables are
/// copy-on-write, so a clone is a consistent view that never stops `apply`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct State {
    pub(crate) province: ProvinceId,
    pub(crate) now: LogTime,
    pub(crate) index: u64,
    pub(crate) digest: u128,
    pub(crate) digests: DigestRing,
    pub(crate) policy: Arc<Policy>,
    pub(crate) plan: Arc<NumberPlan>,
    pub(crate) ids: IdSource,
    pub(crate) customers: u64,
    pub(crate) subscribers: Table<Msisdn, Subscriber, 64>,
    pub(crate) accounts: Table<AccountId, Account, 32>,
    pub(crate) sps: Table<SpId, Sp, 32>,
    pub(crate) products: Table<ProductId, Product, 32>,
    pub(crate) orders: Table<OrderId, Order, 64>,
    pub(crate) payments: Table<PaymentId, Payment, 64>,
    pub(crate) transfers: Table<TransferId, Transfer, 64>,
    pub(crate) incoming: Table<TransferId, IncomingTransfer, 64>,
    pub(crate) effects: Table<EffectId, EffectRow, 64>,
    pub(crate) last_effect: EffectId,
    /// The effect that forwards each refund under way.
    pub(crate) refund_effects: Table<RefundId, EffectId, 64>,
    pub(crate) timers: Timers,
    pub(crate) requests: Requests,
    pub(crate) books: Books,
    pub(crate) retention: Retention,
    /// State version that the next command is decided by; what holds rows names it beside them.
    #[serde(skip, default = "first_version")]
    pub(crate) version: StateVersion,
    /// Rows of state version 3, written apart.
    #[serde(skip)]
    pub(crate) outside: RowsV3,
    /// Rows of state version 4, written apart.
    #[serde(skip)]
    pub(crate) doors: RowsV4,
    /// Rows of state version 5, written apart.
    #[serde(skip)]
    pub(crate) safeguards: RowsV5,
    /// Rows of state version 6, written apart.
    #[serde(skip)]
    pub(crate) bounds: RowsV6,
    /// Rows of state version 7, written apart.
    #[serde(skip)]
    pub(crate) access: RowsV7,
    /// Rows of state version 8, written apart.
    #[serde(skip)]
    pub(crate) accounting: AccountingRows,
    /// Rows of state version 9, written apart.
    #[serde(skip)]
    pub(crate) cold: ColdRows,
    #[serde(skip)]
    pub(crate) entry: Entry,
    #[cfg(feature = "mutants")]
    #[serde(skip, default = "crate::base::mutant::planted")]
    pub(crate) mutant: Option<crate::base::mutant::Mutant>,
}

// One line for each state version that brought rows: the version, where they stand in the state, their type.
rows::later_rows! {
    3 outside RowsV3;
    4 doors RowsV4;
    5 safeguards RowsV5;
    6 bounds RowsV6;
    7 access RowsV7;
    8 accounting AccountingRows;
    9 cold ColdRows;
}

/// Rows alone say nothing of their version.
const fn first_version() -> StateVersion {
    StateVersion::FIRST
}

/// Number of rows in the big tables.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct RowCounts {
    /// Accounts, closed ones included.
    pub accounts: usize,
    /// Orders in memory.
    pub orders: usize,
    /// Payments in memory.
    pub payments: usize,
    /// Effects in the outbox.
    pub effects: usize,
    /// Request ids whose answer is in memory.
    pub requests: usize,
}

impl State {
    /// The state before the first log entry of `province`.
    #[must_use]
    pub fn new(province: ProvinceId) -> Self {
        Self {
            province,
            now: LogTime(0),
            index: 0,
            digest: 0,
            digests: DigestRing::default(),
            policy: Arc::default(),
            plan: Arc::default(),
            ids: IdSource::default(),
            customers: 0,
            subscribers: Table::default(),
            accounts: Table::default(),
            sps: Table::default(),
            products: Table::default(),
            orders: Table::default(),
            payments: Table::default(),
            transfers: Table::default(),
            incoming: Table::default(),
            effects: Table::default(),
            last_effect: EffectId(0),
            refund_effects: Table::default(),
            timers: Timers::default(),
            requests: Requests::default(),
            books: Books::default(),
            retention: Retention::default(),
            version: StateVersion::FIRST,
            outside: RowsV3::default(),
            doors: RowsV4::default(),
            safeguards: RowsV5::default(),
            bounds: RowsV6::default(),
            access: RowsV7::default(),
            accounting: AccountingRows::default(),
            cold: ColdRows::default(),
            entry: Entry::default(),
            #[cfg(feature = "mutants")]
            mutant: crate::base::mutant::planted(),
        }
    }

    /// The province that this state belongs to.
    #[must_use]
    pub fn province(&self) -> ProvinceId {
        self.province
    }

    /// Log time of the last entry.
    #[must_use]
    pub fn now(&self) -> LogTime {
        self.now
    }

    /// Index of the last log entry applied.
    #[must_use]
    pub fn index(&self) -> u64 {
        self.index
    }

    /// The running digest: equal on all replicas at equal index.
    #[must_use]
    pub fn digest(&self) -> u128 {
        self.digest
    }

    /// The running digest after an earlier entry; `None` for one too long ago, or from before this state's history.
    #[must_use]
    pub fn digest_at(&self, index: u64) -> Option<u128> {
        self.digests.at(index)
    }

    /// The digest of every row, in one fixed order, and of the version: what a snapshot is verified
    /// with. It walks the whole state; take it on a clone.
    #[must_use]
    pub fn content_digest(&self) -> u128 {
        let mut digest = ContentDigest::default();
        digest.feed(self);
        if self.version > StateVersion::FIRST {
            digest.feed(&self.version);
        }
        let Ok(()) = self.write_later_rows(&mut digest);
        digest.finish()
    }

    /// The policy in force.
    #[must_use]
    pub fn policy(&self) -> &Policy {
        &self.policy
    }

    /// The number plan in force; epoch 0 before the first was installed.
    #[must_use]
    pub fn plan(&self) -> &Arc<NumberPlan> {
        &self.plan
    }

    /// A subscriber of this province.
    #[must_use]
    pub fn subscriber(&self, msisdn: Msisdn) -> Option<&Subscriber> {
        self.subscribers.get(&msisdn)
    }

    /// An account.
    #[must_use]
    pub fn account(&self, id: AccountId) -> Option<&Account> {
        self.accounts.get(&id)
    }

    /// All accounts, closed ones included, by id.
    pub fn accounts(&self) -> impl Iterator<Item = &Account> {
        self.accounts.iter().map(|(_, account)| account)
    }

    /// The account a subscriber's request names.
    #[must_use]
    pub fn select_account(&self, msisdn: Msisdn, selector: AccountSelector) -> Option<&Account> {
        match selector {
            AccountSelector::Id(id) => self.account(id).filter(|account| account.msisdn == msisdn),
            AccountSelector::Kind(kind) => self.account(self.subscriber(msisdn)?.accounts[kind as usize]?),
        }
    }

    /// An order taken here, while it is in memory: see [`crate::cold`].
    #[must_use]
    pub fn order(&self, id: OrderId) -> Option<&Order> {
        self.orders.get(&id)
    }

    /// All orders in memory, oldest first.
    pub fn orders(&self) -> impl Iterator<Item = &Order> {
        self.orders.iter().map(|(_, order)| order)
    }

    /// Orders taken at `from` or later, oldest first: ids sort by time.
    pub fn orders_since(&self, from: LogTime) -> impl Iterator<Item = &Order> {
        self.orders.iter_from(OrderId::issue(from, ProvinceId::NATIONAL, 0)).map(|(_, order)| order)
    }

    /// All payments in memory, oldest first.
    pub fn payments(&self) -> impl Iterator<Item = &Payment> {
        self.payments.iter().map(|(_, payment)| payment)
    }

    /// All transfers that left here and are kept, oldest first.
    pub fn transfers(&self) -> impl Iterator<Item = &Transfer> {
        self.transfers.iter().map(|(_, transfer)| transfer)
    }

    /// A payment made here, while it is in memory: see [`crate::cold`].
    #[must_use]
    pub fn payment(&self, id: PaymentId) -> Option<&Payment> {
        self.payments.get(&id)
    }

    /// A transfer that left here.
    #[must_use]
    pub fn transfer(&self, id: TransferId) -> Option<&Transfer> {
        self.transfers.get(&id)
    }

    /// A transfer that came from another province.
    #[must_use]
    pub fn incoming_transfer(&self, id: TransferId) -> Option<&IncomingTransfer> {
        self.incoming.get(&id)
    }

    /// An SP admitted here.
    #[must_use]
    pub fn sp(&self, id: SpId) -> Option<&Sp> {
        self.sps.get(&id)
    }

    /// All SPs admitted here, by id.
    pub fn sps(&self) -> impl Iterator<Item = &Sp> {
        self.sps.iter().map(|(_, sp)| sp)
    }

    /// A product uploaded here.
    #[must_use]
    pub fn product(&self, id: ProductId) -> Option<&Product> {
        self.products.get(&id)
    }

    /// A product uploaded here that was not deleted.
    #[must_use]
    pub fn listed_product(&self, id: ProductId) -> Option<&Product> {
        self.product(id).filter(|product| product.status != ProductStatus::Deleted)
    }

    /// All products uploaded here, by id, deleted ones included.
    pub fn products(&self) -> impl Iterator<Item = &Product> {
        self.products.iter().map(|(_, product)| product)
    }

    /// What is on sale here, with what a subscriber of `home` who is in `location` would be told of
    /// each product: visible, or why not. Products of suspended SPs are not on sale.
    pub fn catalogue(
        &self,
        home: ProvinceId,
        location: ProvinceId,
    ) -> impl Iterator<Item = (&Product, Result<(), HiddenBecause>)> {
        let on_sale = self.products().filter(|product| {
            product.status == ProductStatus::Published && self.sp(product.terms().sp).is_some_and(|sp| !sp.suspended)
        });
        on_sale.map(move |product| (product, visible(product.terms().scope, self.province, home, location)))
    }

    /// The terms an order bought.
    #[must_use]
    pub fn terms_of(&self, order: &Order) -> Option<&Terms> {
        let product = self.product(order.product.id)?;
        product.versions.get(usize::try_from(order.product.version).ok()?.checked_sub(1)?)
    }

    /// Effects that are not done, from `from` on, ascending.
    pub fn effects_from(&self, from: EffectId) -> impl Iterator<Item = &EffectRow> {
        self.effects.iter_from(from).map(|(_, row)| row)
    }

    /// One effect that is not done.
    #[must_use]
    pub fn effect(&self, id: EffectId) -> Option<&EffectRow> {
        self.effects.get(&id)
    }

    /// True when a request id that names no order is remembered with its answer.
    #[must_use]
    pub fn knows_request(&self, request: Request) -> bool {
        self.remembered(request.key).is_some()
    }

    /// The answer that was given under a request id, whatever it was asked with; while it is remembered.
    #[must_use]
    pub fn answer_to(&self, key: u128) -> Option<Reply> {
        let first = self.remembered(key)?;
        Some(Reply { outcome: first.outcome.clone(), index: first.index, replayed: true })
    }

    /// The answer that a request would get which was asked before; `None` for a new one.
    #[must_use]
    pub fn first_answer(&self, request: Request) -> Option<Reply> {
        let known = request.compare(self.remembered(request.key)?);
        Some(match known {
            Known::Same(first) => Reply { outcome: first.outcome, index: first.index, replayed: true },
            _ => Reply { outcome: Outcome::Refused(Refusal::DuplicateRequest), index: self.index, replayed: false },
        })
    }

    /// What a request came to that names no order, as long as its answer is remembered.
    pub(crate) fn outcome_of_request(&self, key: u128) -> Option<&Outcome> {
        self.remembered(key).map(|first| &first.outcome)
    }

    /// The order that a request has made, as long as its answer is remembered; its content is not looked at.
    #[must_use]
    pub fn order_of_request(&self, key: u128) -> Option<OrderId> {
        match self.outcome_of_request(key)? {
            Outcome::Order(order) | Outcome::OrderDeclined(order, _) => Some(*order),
            _ => None,
        }
    }

    /// The books.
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

    /// Number of rows in the big tables: accounts, orders, payments, effects.
    #[must_use]
    pub fn row_counts(&self) -> RowCounts {
        RowCounts {
            accounts: self.accounts.len(),
            orders: self.orders.len(),
            payments: self.payments.len(),
            effects: self.effects.len(),
            requests: self.requests.len() + self.cold.answers.len(),
        }
    }

    #[cfg(feature = "mutants")]
    /// Plants a fault, or takes it out again. It is no part of what replicas agree on.
    pub fn set_mutant(&mut self, mutant: Option<Mutant>) {
        self.mutant = mutant;
    }

    #[cfg(feature = "mutants")]
    /// Forgets which requests were answered, as a snapshot without them would.
    pub fn forget_requests(&mut self) {
        self.requests = crate::state::requests::Requests::default();
    }

    #[cfg(feature = "mutants")]
    /// True when this state has the fault.
    pub(crate) fn is_mutant(&self, mutant: Mutant) -> bool {
        self.mutant == Some(mutant)
    }

    /// The version in force.
    #[must_use]
    pub fn version(&self) -> StateVersion {
        self.version
    }
}
