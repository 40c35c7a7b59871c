//! The import of one subscriber with all accounts. It sends no SMS.

use crate::accounting::cdrs::{Cdr, CdrKind, Source, write as cdrs};
use crate::accounts::movement::{self, Movement, OpenOrders, Step};
use crate::accounts::open_account::{self, NewAccount};
use crate::accounts::{AccountStatus, Tier, untraced};
use crate::base::ids::{AccountId, AnyId, Msisdn, StaffName};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::{BusinessDay, LogTime};
use crate::compliance::automatic_limits;
use crate::compliance::persons::{self, Spending};
use crate::controls::Permit;
use crate::ledger::LedgerAccount;
use crate::migration::{FrozenBy, Import, ImportTotals, ImportedAccount, ImportedSubscriber, LegacyKey, SkipReason};
use crate::number_plan::home_check;
use crate::rails::binding;
use crate::rails::funding::{FundingSource, Link};
use crate::state::State;
use crate::state::journal::{AccountChange, PostingReason};
use crate::support::recovery::loss;

impl ImportedSubscriber {
    /// Returns the counts and the balance of this subscriber.
    #[must_use]
    pub fn totals(&self) -> ImportTotals {
        let wallets = self.accounts.iter().map(|account| account.balance).sum();
        ImportTotals { subscribers: 1, accounts: self.accounts.len() as u64, wallets, ..ImportTotals::default() }
    }

    fn is_valid(&self) -> bool {
        let differs_from_earlier = |(at, account): (usize, &ImportedAccount)| {
            let is_alike =
                |other: &ImportedAccount| other.kind() == account.kind() || other.legacy_id == account.legacy_id;
            !self.accounts[..at].iter().any(is_alike)
        };
        self.accounts.iter().any(|account| account.kind() == self.default_kind)
            && self.accounts.iter().enumerate().all(differs_from_earlier)
            && self.accounts.iter().all(ImportedAccount::is_valid)
            && (Money::ZERO..=self.spent).contains(&self.spent_in_year)
            && self.spent <= Money::INPUT_MAX
    }
}

impl ImportedAccount {
    fn is_valid(&self) -> bool {
        let balance_max = if self.funding.is_some() { Money::ZERO } else { Money::REQUEST_MAX };
        (Money::ZERO..=self.balance).contains(&self.cash)
            && self.balance <= balance_max
            && self
                .per_payment_limit
                .into_iter()
                .chain(self.daily_limit)
                .all(|limit| limit.is_positive() && limit.is_valid_limit())
            && self.per_payment_limit.zip(self.daily_limit).is_none_or(|(per_payment, daily)| per_payment <= daily)
    }
}

pub(super) fn skip_reason(
    state: &State,
    source: StaffName,
    cut_off: LogTime,
    row: &ImportedSubscriber,
) -> Option<SkipReason> {
    if !row.is_valid() {
        return Some(SkipReason::Invalid);
    }
    let earlier = |account: &ImportedAccount| state.account(state.imported_account(source, &account.legacy_id)?);
    if row.accounts.iter().any(|account| earlier(account).is_some()) {
        let had_number = |current: Msisdn| {
            current == row.msisdn || state.number_history(current).earlier.iter().any(|old| old.msisdn == row.msisdn)
        };
        let is_same = |account: &ImportedAccount| {
            earlier(account).is_some_and(|known| had_number(known.msisdn) && known.kind == account.kind())
        };
        let is_repeat = row.accounts.iter().all(is_same);
        return Some(if is_repeat { SkipReason::AlreadyImported } else { SkipReason::LegacyIdTaken });
    }
    match home_check::check_home_is_here(state, row.msisdn) {
        Ok(()) => {}
        Err(Refusal::ForeignOperator) => return Some(SkipReason::ForeignOperator),
        Err(_) => return Some(SkipReason::NotHome),
    }
    if state.subscriber(row.msisdn).is_some() {
        return Some(SkipReason::SubscriberExists);
    }
    // The number's new owner must not get the balance.
    if state.owner_changed_at(row.msisdn).is_some_and(|at| at >= cut_off) {
        return Some(SkipReason::LineChanged);
    }
    let policy = &state.compliance.policy.persons;
    let Some(identity) = &row.identity else {
        return (row.tier > policy.unverified_tier_max()).then_some(SkipReason::TierNotEarned);
    };
    let person = state.person(identity.key)?;
    (person.numbers.len() >= usize::from(policy.numbers_max)).then_some(SkipReason::TooManyNumbers)
}

/// Creates a subscriber who has no [`skip_reason`].
pub(super) fn create(state: &mut State, import: &Import, row: &ImportedSubscriber) {
    let msisdn = row.msisdn;
    // A known person keeps the tier. Refusing another one would let the check reveal it.
    let known = row.identity.as_ref().and_then(|identity| state.person(identity.key));
    let tier = known.map_or(row.tier, |person| person.granted);
    open_account::register(state, msisdn, tier, row.language, &row.verifier, row.default_kind);
    let mut kept_frozen = Vec::new();
    for account in &row.accounts {
        let id = create_account(state, import, msisdn, tier, account);
        if account.frozen_by.is_some() || row.is_lost {
            state.accounts.update(id, |row| row.status = AccountStatus::Frozen { until: None });
            movement::record_change(state, id, AccountChange::Frozen { until: None });
        }
        match account.frozen_by {
            Some(FrozenBy::BackOffice) => drop(state.accounts.back_office_freezes.insert(id, "import".to_owned())),
            None if row.is_lost => kept_frozen.push(id),
            _ => {}
        }
    }
    if row.is_lost {
        loss::adopt_report(state, msisdn, import.summary.source, kept_frozen);
    }
    if row.spent.is_positive() {
        let code = state.subscriber(msisdn).expect("just registered").customer_code;
        let nothing = Spending::starting(import.summary.cut_off.business_day());
        let spending = Spending { total: row.spent, in_year: row.spent_in_year, ..nothing };
        state.compliance.persons.spending.insert(code, &spending);
    }
    if let Some(identity) = &row.identity {
        persons::verify::adopt_identity(state, msisdn, identity, tier);
    }
    automatic_limits::assess::on_account_opened(state, msisdn);
}

fn create_account(state: &mut State, import: &Import, msisdn: Msisdn, tier: Tier, row: &ImportedAccount) -> AccountId {
    let maximums = *state.policy.limits(row.kind(), tier);
    let daily_limit = row.daily_limit.unwrap_or(maximums.daily.max(row.per_payment_limit.unwrap_or_default()));
    let per_payment_limit = row.per_payment_limit.unwrap_or(maximums.per_payment.min(daily_limit));
    let id: AccountId = state.ids.issue(state.now, state.province);
    let new = NewAccount {
        id,
        msisdn,
        kind: row.kind(),
        per_payment_limit,
        daily_limit,
        used: (Money::ZERO, BusinessDay(0)),
        opened_at: row.opened_on.start(),
    };
    open_account::insert_account(state, new);
    // A limit that equals the maximum keeps following the tier.
    let chosen_per_payment = row.per_payment_limit.filter(|limit| *limit != maximums.per_payment);
    let chosen_daily = row.daily_limit.filter(|limit| *limit != maximums.daily);
    persons::rows::on_limits_chosen(state, id, chosen_per_payment, chosen_daily);
    state.migration.accounts.insert(LegacyKey::of(import.summary.source, &row.legacy_id), id);
    if let Some(source) = &row.funding {
        state.rails.links.insert(id, &Link { source: source.clone(), open_calls: 0 });
        if let FundingSource::Card(card) = source {
            binding::adopt_binding(state, msisdn, id, card);
        }
    } else {
        credit_opening_balance(state, import.number, msisdn, id, row);
    }
    id
}

fn credit_opening_balance(state: &mut State, import: u32, msisdn: Msisdn, wallet: AccountId, row: &ImportedAccount) {
    let credit = Movement {
        permit: Permit::OPENING_BALANCE,
        step: Step::Credit,
        amount: row.balance,
        reason: PostingReason::OpeningBalance(import),
        against: LedgerAccount::Migration,
        counterparty: None,
        open_orders: OpenOrders::Same,
    };
    movement::move_money(state, wallet, credit);
    untraced::set_opening_shares(state, wallet, row.balance, row.cash);
    cdrs::charge(state, |state| Cdr {
        source: Source::Migration,
        event: Some(AnyId::of(wallet)),
        external_id: row.legacy_id.clone(),
        ..cdrs::plain(state, CdrKind::OpeningBalance, msisdn, row.balance)
    });
}
