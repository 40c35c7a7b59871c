//! What the model remembers, because the state does not expose it.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::base::ids::BatchId;
use mpss_domain::fulfilment::bills::BillCustomer;
use mpss_domain::fulfilment::lottery::awards::AwardStatus;
use mpss_domain::fulfilment::pin_cards::card::CardResult;
use mpss_domain::nation::Publication;
use mpss_domain::sps::events::SpEvent;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{BusinessDay, Command, JournalRecord, LogTime, Msisdn, OrderId, PaymentId, ProductId};

use super::cash::CashShares;
use super::plan_history::PlanHistory;

/// A kind of event that is limited per number and day.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Attempt {
    /// A password for a number that has none.
    Guess,
    FreeOrder,
    /// An opening code that was sent and not used; `true` if the phone's owner requested it.
    OpeningSms(bool),
    /// A wrong opening code; `true` if the phone's owner sent it.
    WrongOpeningCode(bool),
}

/// A loaded batch of cards.
#[derive(Debug, Clone)]
pub(super) struct LoadedBatch {
    pub(super) content: u64,
    pub(super) at: LogTime,
    pub(super) results: Vec<CardResult>,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Memory {
    /// Whether a restore, an import or the end of a line may have made the other fields wrong.
    pub(super) has_gaps: bool,
    /// Whether the model has missed log entries. It then has gaps too.
    pub(super) has_missed_entries: bool,
    /// Whether a quarantine or the grace period after a restore may keep due timers from firing.
    pub(super) may_park_timers: bool,
    /// `None` once blocks may keep their home for a reason that the model does not know.
    pub(super) plan: Option<PlanHistory>,
    pub(super) cash: CashShares,
    pub(super) attempts: BTreeMap<(BusinessDay, Msisdn, Attempt), usize>,
    /// Each number's unused opening code, with its expiry.
    pub(super) opening_codes: BTreeMap<Msisdn, (u32, LogTime)>,
    /// The time and password version of each subscriber's last bill with the password, by customer.
    pub(super) known_customers: BTreeMap<Msisdn, BTreeMap<BillCustomer, (LogTime, u32)>>,
    pub(super) bills_without_password: BTreeSet<PaymentId>,
    /// The time at which each hold is captured without a request.
    pub(super) hold_deadlines: BTreeMap<PaymentId, LogTime>,
    /// The orders whose hold another province has not been asked to capture.
    pub(super) uncaptured: BTreeSet<OrderId>,
    /// Whether each bet's newest award stands. An award is evicted and pruned apart from its bet.
    pub(super) awarded_bets: BTreeMap<OrderId, bool>,
    /// The time of the last award for each lottery that has no draws.
    pub(super) last_awards: BTreeMap<ProductId, LogTime>,
    pub(super) batches: BTreeMap<(ProductId, BatchId), LoadedBatch>,
    /// Orders that became final before this time may have been pruned.
    pub(super) prunable_before: LogTime,
    /// Issue time of the newest payment that has been pruned.
    pub(super) newest_pruned: Option<LogTime>,
    /// The bits of the ids of the rows that can be pruned, each with `prunable_before` from when that was first so.
    pub(super) prunable_rows: BTreeMap<u64, LogTime>,
    /// The retention period under which `prunable_rows` was collected, in ms.
    pub(super) retention_ms: u64,
    /// The bits of the highest id that an earlier command has issued.
    pub(super) newest_id: u64,
}

impl Memory {
    /// Returns the memory of a model that starts with the first entry.
    pub(super) fn complete() -> Self {
        Self { plan: Some(PlanHistory::default()), ..Self::default() }
    }

    pub(super) fn with_gaps() -> Self {
        Self { has_gaps: true, has_missed_entries: true, may_park_timers: true, ..Self::default() }
    }

    /// Notes the effects that any command, implemented or not, has on this memory.
    pub(super) fn follow(&mut self, command: &Command, journal: &[JournalRecord]) {
        self.cash.follow(journal);
        for record in journal {
            if let JournalBody::SpEventPublished { event: SpEvent::Award { order, status, .. }, .. } = record.body {
                self.awarded_bets.insert(order, !matches!(status, AwardStatus::Rejected | AwardStatus::Returned(_)));
            }
        }
        let changes_accounts =
            || journal.iter().any(|record| matches!(record.body, JournalBody::AccountChanged { .. }));
        match command {
            Command::ApplyPorts(_) if !changes_accounts() => {}
            Command::RecordLineEvent(_) | Command::ApplyPorts(_) | Command::ApplyImportPage(_) => {
                self.has_gaps = true;
                self.plan = None;
            }
            Command::Quarantine(_) => self.may_park_timers = true,
            Command::ImportPublications(page)
                if page.publications.iter().any(|one| matches!(one, Publication::BlocklistEntry(..))) =>
            {
                self.plan = None;
            }
            Command::SetMembers(_) | Command::AddBlocklistEntry(_) | Command::RemoveProvince(_) => self.plan = None,
            _ => {}
        }
    }
}
