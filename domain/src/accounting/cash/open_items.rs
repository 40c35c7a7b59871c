//! Matching of a statement entry with open items, by payer and sum.

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};

use crate::accounting::cash::batches::{Batches, open_batches};
use crate::accounting::cash::queries::{open_amount, open_payouts};
use crate::accounting::cash::{Allocation, CashTarget, StatementEntry, WINDOW_DAYS, remittance};
use crate::accounting::clearing::ClearingKind;
use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::accounting::settlement::Payout;
use crate::base::ids::{DifferenceId, IssuedId, SettlementId};
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::state::State;

/// Maximum number of candidates that one search examines.
pub(super) const CANDIDATES_MAX: usize = 500;
/// Largest shortfall of a credit that is recognized by its amount alone.
const SHORTFALL_MAX: Money = Money::yuan(1);
/// Such a shortfall is also at most the credit divided by this number.
const SHORTFALL_DIVISOR: i64 = 1_000;

/// Returns the item if there is exactly one.
pub(super) fn only<T>(items: impl IntoIterator<Item = T>) -> Option<T> {
    let mut items = items.into_iter();
    let first = items.next()?;
    items.next().is_none().then_some(first)
}

/// Returns the entries of `amount` in the days around `entry`, or none if there are too many to examine.
pub(super) fn entries_near<'a>(state: &'a State, entry: &StatementEntry, amount: Money) -> Vec<&'a StatementEntry> {
    let from = (amount, BusinessDay(entry.day.0.saturating_sub(WINDOW_DAYS)), DifferenceId::from_bits(0));
    let keys = state.accounting.cash.by_amount.iter_from(from).map(|(key, ())| *key);
    let keys = keys.take_while(|(of, day, _)| *of == amount && day.0 <= entry.day.0 + WINDOW_DAYS);
    let found: Vec<_> = keys.take(CANDIDATES_MAX).filter_map(|(.., id)| state.statement_entry(id)).collect();
    if found.len() < CANDIDATES_MAX { found } else { Vec::new() }
}

/// Returns the debit of `fees` that was taken for a bank charge before `entry` was known to be a gross payment.
pub(super) fn early_fee_debit(state: &State, entry: &StatementEntry, fees: Money) -> Option<DifferenceId> {
    let debits = entries_near(state, entry, -fees).into_iter();
    let charges = debits.filter(|other| other.charged == fees && other.applied_by.is_none());
    charges.min_by_key(|other| other.day.0.abs_diff(entry.day.0)).map(|other| other.id)
}

fn quoted_settlements(state: &State, entry: &StatementEntry) -> Vec<CashTarget> {
    let ids = remittance::ids::<SettlementId>(&entry.line).into_iter();
    ids.filter(|id| state.settlement(*id).is_some()).map(CashTarget::Settlement).collect()
}

/// Returns `true` if an entry would pay settlements that it neither quotes nor equals.
pub(super) fn is_inexact(state: &State, entry: &StatementEntry, allocations: &[Allocation]) -> bool {
    let paid = allocations.iter().filter(|(target, _)| *target != CashTarget::WrittenOff);
    let is_whole = paid.map(|(_, amount)| *amount).sum::<Money>() == state.unapplied(entry.id);
    let differs = allocations.iter().any(|(target, amount)| {
        matches!(target, CashTarget::Settlement(_)) && (!is_whole || *amount != open_amount(state, target))
    });
    differs && quoted_settlements(state, entry).is_empty()
}

fn names_party(state: &State, entry: &StatementEntry, party: &Counterparty) -> bool {
    match party {
        Counterparty::Agent(name) => remittance::mentions(&entry.line, name),
        Counterparty::Sp(sp) => state.sp(*sp).is_some_and(|row| remittance::mentions(&entry.line, &row.name)),
        _ => false,
    }
}

/// A kind of items that one transfer may combine.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Series {
    Settlements,
    Fees,
    /// Movements that staff have recorded ahead of the statement.
    Recorded,
}

/// One counterparty's items of one series, oldest first, each with the first day on which it can be paid.
struct Group {
    party: Counterparty,
    series: Series,
    /// The counterparty or class whose agreement gives the payer's name, if there is a name.
    named_by: Option<PartyKey>,
    targets: Vec<(BusinessDay, CashTarget)>,
}

/// The targets that were open when a step began. Their amounts are always read from the current state.
pub(super) struct OpenItems {
    groups: BTreeMap<(PartyKey, Series), Group>,
    payers: Vec<(PartyKey, String)>,
    pub(super) batches: Batches,
    /// The references of the payouts that no statement has debited, by amount.
    undebited: BTreeMap<Money, Vec<u64>>,
    /// The number of rows that the search for one entry may visit.
    pub(super) rows: usize,
}

impl OpenItems {
    pub(super) fn of(state: &State) -> Self {
        let (mut groups, mut rows) = (BTreeMap::new(), 0);
        for item in state.open_items() {
            let (series, since) = match item.target {
                CashTarget::Settlement(_) => (Series::Settlements, item.since),
                CashTarget::Fees(_) => (Series::Fees, item.since),
                CashTarget::Movement(_) => (Series::Recorded, BusinessDay(item.since.0.saturating_sub(WINDOW_DAYS))),
                // Only returns: one user could record a payout as paid to explain any debit of its amount.
                CashTarget::Payout(reference)
                    if state.payout(reference).is_some_and(|row| row.in_transit().is_positive()) =>
                {
                    (Series::Recorded, item.since)
                }
                _ => continue,
            };
            rows += 1;
            let party = item.counterparty;
            let terms = state.agreement_on(&party, state.open_day()).filter(|terms| !terms.payer.is_empty());
            let named_by = terms.map(|terms| terms.counterparty.key());
            let group =
                groups.entry((party.key(), series)).or_insert(Group { party, series, named_by, targets: Vec::new() });
            group.targets.push((since, item.target));
        }
        for group in groups.values_mut() {
            group.targets.sort_by_key(|(since, _)| *since);
            group.targets.truncate(CANDIDATES_MAX);
        }
        let current = state.agreements().filter_map(|terms| state.agreement_on(&terms.counterparty, state.open_day()));
        let named = current.filter(|terms| !terms.payer.is_empty() && !terms.counterparty.is_custody());
        let payers: Vec<_> = named.map(|terms| (terms.counterparty.key(), terms.payer.clone())).collect();
        let mut undebited = BTreeMap::<Money, Vec<u64>>::new();
        for payout in open_payouts(state).filter(|row| row.paid_on.is_none() && !row.is_cancelled) {
            undebited.entry(payout.amount).or_default().push(payout.reference);
        }
        rows += payers.len() + undebited.values().map(Vec::len).max().unwrap_or_default();
        Self { groups, payers, batches: open_batches(state), undebited, rows }
    }

    /// Returns the payouts of an entry's amount that were instructed by its day, and are neither debited nor cancelled.
    pub(super) fn undebited<'a>(&self, state: &'a State, entry: &StatementEntry) -> Vec<&'a Payout> {
        let references = self.undebited.get(&entry.amount.abs()).into_iter().flatten();
        let payouts = references.filter_map(|reference| state.payout(*reference));
        payouts.filter(|payout| payout.paid_on.is_none() && payout.day <= entry.day).collect()
    }

    /// Returns `true` if an entry names a payer or quotes a settlement.
    pub(super) fn is_identified(&self, state: &State, entry: &StatementEntry) -> bool {
        !self.payers_of(entry).is_empty() || !quoted_settlements(state, entry).is_empty()
    }

    /// Returns the agreements whose payer an entry names, other than as part of another payer's name.
    fn payers_of(&self, entry: &StatementEntry) -> Vec<PartyKey> {
        let found: Vec<_> = self.payers.iter().filter(|(_, name)| remittance::mentions(&entry.line, name)).collect();
        let longest = found.iter().map(|(_, name)| name.as_str()).max_by_key(|name| name.len()).unwrap_or_default();
        let whole = found.iter().filter(|(_, name)| name == longest || !longest.contains(name.as_str()));
        let mut keys: Vec<_> = whole.map(|(key, _)| *key).collect();
        keys.sort_unstable();
        keys
    }

    /// Returns `true` if `credit` is within a factor of two of an open item, or of the sum of a payer's oldest items.
    pub(super) fn resembles_receipt(&self, state: &State, credit: Money) -> bool {
        let is_near = |open: Money| credit <= open + open && open <= credit + credit;
        self.groups.values().any(|group| {
            let mut total = Money::ZERO;
            group.targets.iter().any(|(_, target)| {
                let open = open_amount(state, target).max(Money::ZERO);
                total += open;
                is_near(open) || is_near(total)
            })
        })
    }

    pub(super) fn propose(&self, state: &State, entry: &StatementEntry) -> Option<Vec<Allocation>> {
        let (line, rest) = (&entry.line, state.unapplied(entry.id));
        if line.kind == ClearingKind::Interest.name() || rest.is_positive() && remittance::is_interest(line) {
            return None;
        }
        let fees = gross_fees(state, entry);
        if fees.iter().map(|(_, amount)| *amount).sum::<Money>() == rest {
            return Some(fees);
        }
        let quoted = quoted_settlements(state, entry);
        if rest.is_positive()
            && let Some(allocations) =
                self.quoted_less_fees(state, entry, &quoted).or_else(|| oldest_first(state, entry, quoted.iter(), rest))
        {
            return Some(allocations);
        }
        let payers = self.payers_of(entry);
        if let Some(allocations) = self.direct_debit(state, entry, &quoted, &payers) {
            return Some(allocations);
        }
        let is_charge = rest.is_negative() && remittance::is_charge(line);
        if payers.is_empty() {
            let is_plain = rest == entry.amount && (quoted.is_empty() || is_charge);
            return if is_plain { self.by_sum_alone(state, entry, is_charge) } else { None };
        }
        // A payer's name may also be that of the sender's bank, so other named counterparties compete.
        let groups = self.groups.values().filter(|group| {
            (group.is_of(&payers) || group.named_by.is_none() && names_party(state, entry, &group.party))
                && (!is_charge || group.series == Series::Fees)
        });
        let exact: Vec<_> = groups.filter_map(|group| self.exact(state, group, rest, BusinessDay(u32::MAX))).collect();
        if !exact.is_empty() {
            return only(exact).map(|(allocations, _)| allocations);
        }
        self.combined(state, &payers, rest).or_else(|| {
            let series = if rest.is_positive() { Series::Settlements } else { Series::Fees };
            let group = self.groups.get(&(only(payers.iter().copied())?, series))?;
            oldest_first(state, entry, group.targets.iter().map(|(_, target)| target), rest)
        })
    }

    /// Applies one credit to all that the counterparties of `payers` owe for consecutive days.
    fn combined(&self, state: &State, payers: &[PartyKey], credit: Money) -> Option<Vec<Allocation>> {
        let groups = self.groups.values().filter(|group| group.series == Series::Settlements && group.is_of(payers));
        let mut days = BTreeMap::<BusinessDay, Vec<Allocation>>::new();
        for (since, target) in groups.flat_map(|group| &group.targets) {
            let open = open_amount(state, target);
            if open.is_positive() {
                days.entry(*since).or_default().push((target.clone(), open));
            }
        }
        let totals = days.values().map(|items| items.iter().map(|(_, amount)| *amount).sum::<Money>());
        let paid = ranges_with_sum(totals, credit).into_iter().next()?;
        Some(days.into_values().take(paid.end).skip(paid.start).flatten().collect())
    }

    /// Applies a debit with which a channel collects our approved settlements itself.
    fn direct_debit(
        &self,
        state: &State,
        entry: &StatementEntry,
        quoted: &[CashTarget],
        payers: &[PartyKey],
    ) -> Option<Vec<Allocation>> {
        if entry.amount.is_positive() || state.unapplied(entry.id) != entry.amount {
            return None;
        }
        // A name alone does not tell it from a charge, or from a payout that has lost its reference.
        if quoted.is_empty() && (remittance::is_charge(&entry.line) || !self.undebited(state, entry).is_empty()) {
            return None;
        }
        let groups = self.groups.values().filter(|group| {
            group.series == Series::Settlements
                && group.party.is_channel()
                && (!quoted.is_empty() || group.is_of(payers))
        });
        only(groups.filter_map(|group| {
            let mut owed = group.open(state, entry.day);
            owed.retain(|(target, amount)| amount.is_negative() && (quoted.is_empty() || quoted.contains(target)));
            let paid = ranges_with_sum(owed.iter().map(|(_, amount)| *amount), entry.amount).into_iter().next()?;
            Some(owed[paid].to_vec())
        }))
    }

    /// Returns what a payer may have deducted for the fees of earlier gross payments: all of them, or the oldest. Each
    /// choice has its positive total and its allocations.
    fn fee_deductions(&self, state: &State, payer: &Counterparty) -> Vec<(Money, Vec<Allocation>)> {
        let Some(group) = self.groups.get(&(payer.key(), Series::Fees)) else { return Vec::new() };
        let mut fees = group.open(state, BusinessDay(u32::MAX));
        fees.retain(|(_, amount)| amount.is_negative());
        let Some(oldest) = fees.first().cloned() else { return Vec::new() };
        let total: Money = fees.iter().map(|(_, amount)| *amount).sum();
        vec![(-total, fees), (-oldest.1, vec![oldest])]
    }

    /// Like [`Group::exact`], but a credit may also be net of the fees of earlier gross payments.
    fn exact(&self, state: &State, group: &Group, sum: Money, day: BusinessDay) -> Option<(Vec<Allocation>, usize)> {
        let plain = group.exact(state, sum, day);
        if plain.is_some() || group.series != Series::Settlements || !sum.is_positive() {
            return plain;
        }
        self.fee_deductions(state, &group.party).into_iter().find_map(|(total, fees)| {
            let (paid, ways) = group.exact(state, sum + total, day)?;
            Some(([paid, fees].concat(), ways))
        })
    }

    /// Pays the quoted settlements in full, if only the fees of earlier gross payments are missing.
    fn quoted_less_fees(
        &self,
        state: &State,
        entry: &StatementEntry,
        quoted: &[CashTarget],
    ) -> Option<Vec<Allocation>> {
        let credit = state.unapplied(entry.id);
        let CashTarget::Settlement(id) = quoted.first()? else { return None };
        let open: Money = quoted.iter().map(|target| open_amount(state, target).max(Money::ZERO)).sum();
        let deductions = self.fee_deductions(state, &state.settlement(*id)?.counterparty);
        let (_, fees) = deductions.into_iter().find(|(total, _)| credit + *total == open)?;
        Some([oldest_first(state, entry, quoted.iter(), open)?, fees].concat())
    }

    /// Applies a credit that is slightly short of what only one counterparty owes, unless another credit is as close.
    fn slightly_short(&self, state: &State, entry: &StatementEntry) -> Option<Vec<Allocation>> {
        if !entry.amount.is_positive() || remittance::is_coded(&entry.line) {
            return None;
        }
        let margin = SHORTFALL_MAX.min(Money::fen(entry.amount.as_fen() / SHORTFALL_DIVISOR));
        let sums = entry.amount..=entry.amount + margin;
        let (group, items) =
            only(self.groups.values().filter_map(|group| Some((group, group.within(state, &sums, entry.day)?))))?;
        if group.series != Series::Settlements || group.named_by.is_some() {
            return None;
        }
        let has_rival = state.suspense_items().any(|other| {
            other.id != entry.id && other.counterparty.is_custody() && (other.item - entry.amount).abs() <= margin
        });
        if has_rival { None } else { oldest_first(state, entry, items.iter().map(|(target, _)| target), entry.amount) }
    }

    /// Applies an entry that names no payer, if only one counterparty expects the sum and no other entry competes.
    fn by_sum_alone(&self, state: &State, entry: &StatementEntry, is_charge: bool) -> Option<Vec<Allocation>> {
        let policy = state.accounting_policy();
        let own = policy.custody_account_of(&entry.custody);
        let mut accounts =
            policy.additional_custody_accounts.iter().map(|(_, row)| row).chain([&policy.custody_account]);
        if accounts.any(|account| Some(account) != own && remittance::mentions(&entry.line, &account.number)) {
            return None;
        }
        let groups = self
            .groups
            .values()
            .filter(|group| if is_charge { group.series == Series::Fees } else { group.named_by.is_none() });
        let found: Vec<_> = groups
            .filter_map(|group| Some((&group.party, self.exact(state, group, entry.amount, entry.day)?)))
            .collect();
        if found.is_empty() {
            return self.slightly_short(state, entry);
        }
        if let Some((_, (allocations, _))) = only(found.iter().filter(|(party, _)| names_party(state, entry, party))) {
            return Some(allocations.clone());
        }
        let (_, (allocations, ways)) = only(found)?;
        let rivals = entries_near(state, entry, entry.amount).into_iter().filter(|other| {
            other.day == entry.day && other.line.note != entry.line.note && state.unapplied(other.id) == entry.amount
        });
        (is_charge || rivals.count() < ways).then_some(allocations)
    }
}

impl Group {
    /// Returns `true` if the group's payer is among the sorted `payers`.
    fn is_of(&self, payers: &[PartyKey]) -> bool {
        self.named_by.is_some_and(|key| payers.binary_search(&key).is_ok())
    }

    /// Returns the items that can be paid on `day`, with their open amounts.
    fn open(&self, state: &State, day: BusinessDay) -> Vec<Allocation> {
        let targets = self.targets.iter().filter(|(since, _)| *since <= day);
        let items = targets.map(|(_, target)| (target.clone(), open_amount(state, target)));
        items.filter(|(_, amount)| *amount != Money::ZERO).collect()
    }

    /// Returns the oldest receivables whose total is in `sums`, or else the first single one that is.
    fn within(&self, state: &State, sums: &RangeInclusive<Money>, day: BusinessDay) -> Option<Vec<Allocation>> {
        let (mut items, mut total) = (self.open(state, day), Money::ZERO);
        items.retain(|(_, amount)| amount.is_positive());
        for (index, (_, amount)) in items.iter().enumerate() {
            total += *amount;
            if sums.contains(&total) {
                return Some(items[..=index].to_vec());
            }
        }
        items.into_iter().find(|(_, amount)| sums.contains(amount)).map(|item| vec![item])
    }

    /// Returns the oldest consecutive items that add up to `sum`, and the number of such sequences. Settlements are
    /// tried net of fees, then gross, then less what we owe the payer.
    fn exact(&self, state: &State, sum: Money, day: BusinessDay) -> Option<(Vec<Allocation>, usize)> {
        let is_settlements = self.series == Series::Settlements;
        if is_settlements && sum.is_negative() {
            return None;
        }
        let all = self.open(state, day);
        let alike: Vec<_> =
            all.iter().filter(|(_, amount)| amount.is_positive() == sum.is_positive()).cloned().collect();
        let search = |items: &[Allocation], is_gross: bool| {
            let fees = |target: &CashTarget| if is_gross { fees_of(state, target) } else { None };
            let amounts = items.iter().map(|(target, net)| fees(target).map_or(*net, |(_, fee)| *net + fee));
            let ranges = ranges_with_sum(amounts, sum);
            let paid = &items[ranges.first()?.clone()];
            let with_fees = paid.iter().cloned().chain(paid.iter().filter_map(|(target, _)| fees(target)));
            Some((with_fees.collect::<Vec<_>>(), ranges.len()))
        };
        search(&alike, false)
            .or_else(|| search(&alike, true))
            .or_else(|| search(&all, false).filter(|_| is_settlements))
    }
}

fn ranges_with_sum(amounts: impl Iterator<Item = Money>, sum: Money) -> Vec<Range<usize>> {
    let mut starts = BTreeMap::new();
    let mut total = Money::ZERO;
    let mut ranges = Vec::new();
    for (index, amount) in amounts.enumerate() {
        starts.insert(total, index);
        total += amount;
        ranges.extend(starts.get(&(total - sum)).map(|start| *start..index + 1));
    }
    ranges
}

/// Returns the allocation for the fees of a settlement that is paid gross.
fn fees_of(state: &State, target: &CashTarget) -> Option<Allocation> {
    let CashTarget::Settlement(id) = target else { return None };
    let row = state.settlement(*id).filter(|row| row.expected.is_positive() && row.charged_fees.is_positive())?;
    Some((CashTarget::Fees(*id), row.charged_fees))
}

/// Returns the fees of the settlements that an entry has paid, unless it has paid fees already.
fn gross_fees(state: &State, entry: &StatementEntry) -> Vec<Allocation> {
    let mut fees = BTreeMap::new();
    for (target, _) in &entry.allocations {
        match target {
            CashTarget::Fees(_) => return Vec::new(),
            CashTarget::Settlement(id) => fees.extend(fees_of(state, target).map(|fee| (*id, fee))),
            _ => {}
        }
    }
    fees.into_values().collect()
}

/// Returns `true` if a shortfall is within the payer's `write_off_auto`, and no other unapplied credit may pay it.
fn may_write_off(state: &State, entry: &StatementEntry, target: &CashTarget, shortfall: Money) -> bool {
    let CashTarget::Settlement(id) = target else { return false };
    let Some(row) = state.settlement(*id) else { return false };
    let terms = state.terms_on(&row.counterparty, state.open_day());
    let may_pay = |other: &StatementEntry| {
        let quoted = quoted_settlements(state, other);
        let is_alike = remittance::mentions(&other.line, &terms.payer) || other.amount == shortfall;
        other.applied_by.is_none() && (quoted.contains(target) || quoted.is_empty() && is_alike)
    };
    let credits = state.suspense_items().filter(|other| other.id != entry.id && other.item.is_positive());
    shortfall <= terms.write_off_auto && !credits.filter_map(|other| state.statement_entry(other.id)).any(may_pay)
}

/// Spreads `rest` over the targets in order, and writes off a shortfall if [`may_write_off`] allows it.
fn oldest_first<'a>(
    state: &State,
    entry: &StatementEntry,
    targets: impl Iterator<Item = &'a CashTarget>,
    mut rest: Money,
) -> Option<Vec<Allocation>> {
    let mut allocations = Vec::new();
    for target in targets {
        let open = open_amount(state, target);
        let part = rest.clamp(open.min(Money::ZERO), open.max(Money::ZERO));
        if part == Money::ZERO {
            continue;
        }
        if part != open && may_write_off(state, entry, target, open - part) {
            allocations.extend([(target.clone(), open), (CashTarget::WrittenOff, part - open)]);
        } else {
            allocations.push((target.clone(), part));
        }
        rest -= part;
    }
    (!allocations.is_empty()).then_some(allocations)
}
