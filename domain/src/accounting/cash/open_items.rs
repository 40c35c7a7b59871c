//! Matching of a statement entry with open items, by payer and sum.

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};

use crate::accounting::cash::batches::{Batches, open_batches};
use crate::accounting::cash::queries::open_amount;
use crate::accounting::cash::{Allocation, CashTarget, StatementEntry, WINDOW_DAYS, remittance};
use crate::accounting::clearing::ClearingKind;
use crate::accounting::counterparty::{Counterparty, PartyKey};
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
        Self { groups, rows: rows + payers.len(), payers, batches: open_batches(state) }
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
        let quoted: Vec<_> = remittance::ids::<SettlementId>(line)
            .into_iter()
            .filter(|id| state.settlement(*id).is_some())
            .map(CashTarget::Settlement)
            .collect();
        if rest.is_positive()
            && let Some(allocations) =
                self.quoted_less_fees(state, &quoted, rest).or_else(|| oldest_first(state, quoted.iter(), rest))
        {
            return Some(allocations);
        }
        let payers = self.payers_of(entry);
        let is_charge = rest.is_negative() && remittance::is_charge(line);
        if payers.is_empty() {
            let is_plain = rest == entry.amount && (quoted.is_empty() || is_charge);
            return if is_plain { self.by_sum_alone(state, entry, is_charge) } else { None };
        }
        let groups = self.groups.values().filter(|group| {
            group.named_by.is_some_and(|key| payers.binary_search(&key).is_ok())
                && (!is_charge || group.series == Series::Fees)
        });
        let exact = only(groups.filter_map(|group| self.exact(state, group, rest, BusinessDay(u32::MAX))));
        exact.map(|(allocations, _)| allocations).or_else(|| {
            let series = if rest.is_positive() { Series::Settlements } else { Series::Fees };
            let group = self.groups.get(&(only(payers.iter().copied())?, series))?;
            oldest_first(state, group.targets.iter().map(|(_, target)| target), rest)
        })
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
    fn quoted_less_fees(&self, state: &State, quoted: &[CashTarget], credit: Money) -> Option<Vec<Allocation>> {
        let CashTarget::Settlement(id) = quoted.first()? else { return None };
        let open: Money = quoted.iter().map(|target| open_amount(state, target).max(Money::ZERO)).sum();
        let deductions = self.fee_deductions(state, &state.settlement(*id)?.counterparty);
        let (_, fees) = deductions.into_iter().find(|(total, _)| credit + *total == open)?;
        Some([oldest_first(state, quoted.iter(), open)?, fees].concat())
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
        if has_rival { None } else { oldest_first(state, items.iter().map(|(target, _)| target), entry.amount) }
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
        let is_named = |party: &Counterparty| match party {
            Counterparty::Agent(name) => remittance::mentions(&entry.line, name),
            Counterparty::Sp(sp) => state.sp(*sp).is_some_and(|row| remittance::mentions(&entry.line, &row.name)),
            _ => false,
        };
        if let Some((_, (allocations, _))) = only(found.iter().filter(|(party, _)| is_named(party))) {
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
    let (mut starts, mut total, mut ranges) = (BTreeMap::new(), Money::ZERO, Vec::new());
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

/// Spreads `rest` over the targets in order. A shortfall within the payer's `write_off_auto` is written off.
fn oldest_first<'a>(
    state: &State,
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
        let row = if let CashTarget::Settlement(id) = target { state.settlement(*id) } else { None };
        let limit = row.map(|row| state.terms_on(&row.counterparty, state.open_day()).write_off_auto);
        if part != open && Some(open - part) <= limit {
            allocations.extend([(target.clone(), open), (CashTarget::WrittenOff, part - open)]);
        } else {
            allocations.push((target.clone(), part));
        }
        rest -= part;
    }
    (!allocations.is_empty()).then_some(allocations)
}
