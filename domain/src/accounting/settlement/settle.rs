//! Drawing and approval of settlements (accounting 5.2 to 5.5, 5.8). They are computed from daily totals, never from
//! orders.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounting::clearing::{Party, Sums, write};
use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::accounting::fees::part_of;
use crate::accounting::posting;
use crate::accounting::settlement::withhold::withhold;
use crate::accounting::settlement::{Settlement, SettlementKind, SettlementStatus, cut_off, expected};
use crate::accounting::terms::{Period, SettleTerms};
use crate::base::ids::{IssuedId, ProvinceId, RailName, SettlementId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::ledger::LedgerAccount;
use crate::staff::case::{Case, StaffCommand};
use crate::staff::{ApprovalSubject, Name, Permission, UncheckedKind, requests, thresholds};
use crate::state::State;
use crate::state::journal::PostingReason;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};

/// Retry interval for releasing a matured reserve while a settlement awaits approval, in ms.
const RETRY_MS: u64 = 3_600_000;

/// Command that settles all unsettled days of a counterparty up to a given day.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Settle {
    /// The counterparty.
    pub counterparty: Counterparty,
    /// The last day to settle. Its period must have ended.
    pub upto_day: BusinessDay,
}

impl StaffCommand for Settle {
    fn case(&self, _: &State) -> Case {
        Case::new(Permission::SettlementCreate, &self.counterparty)
            .after(json!({ "upto_day": self.upto_day.to_string() }))
    }
}

impl State {
    /// Computes a settlement up to `upto_day`, including open days, without id and maker. Returns `None` for a
    /// counterparty that has no balances or takes no part in settlement.
    #[must_use]
    pub fn settlement_preview(&self, counterparty: &Counterparty, upto_day: BusinessDay) -> Option<Settlement> {
        let party = self.party(counterparty).filter(|_| counterparty.is_settled())?;
        let terms = self.terms_on(counterparty, self.open_day()).settle;
        let mut row = blank(self, party, SettlementKind::Period, upto_day);
        let mut days = self.unsettled(counterparty).take_while(|(day, _)| *day <= upto_day).peekable();
        row.from_day =
            party.settled_upto.map(BusinessDay::next).or(days.peek().map(|(day, _)| *day)).unwrap_or(upto_day);
        days.for_each(|(_, sums)| row.sums.add(sums));
        row.sums.pre_freeze += party.carried_pre_freeze;
        row.due_on = self.accounting_policy().pay_day(&terms, upto_day);
        if let Counterparty::Sp(_) = counterparty {
            let net = row.sums.owed_to(counterparty) + party.carried;
            // A shortfall is covered by this period's sales first, then by the reserve, and otherwise becomes debt.
            let wanted =
                part_of((row.sums.sales - row.sums.returns).max(Money::ZERO), terms.reserve_ppm.into(), 1_000_000);
            row.reserve = wanted.min(net).max(-party.reserve());
            row.memos = (party.last_settled_memo + 1, party.last_memo);
            return Some(paying(row, net, &terms));
        }
        let runs = self.runs_of(counterparty).take_while(|run| run.day <= upto_day);
        let fees = runs.map(|run| (run.id, run.posted.fees - run.fees_settled));
        row.run_fees = fees.filter(|(_, fees)| *fees != Money::ZERO).collect();
        // A channel pays file by file, so the postings for later files wait for the settlements of their days.
        let later: Money =
            self.runs_of(counterparty).filter(|run| run.day > upto_day).map(|run| run.posted.carried).sum();
        let file_fees = row.file_fees();
        row.sums.fees += file_fees;
        row.carried_in -= later + file_fees;
        row.charged_fees = cut_off::charged_fees(self, &row);
        row.carried = cut_off::deferred(self, counterparty, upto_day);
        let net = row.sums.owed_to(counterparty) + row.carried_in - row.carried;
        row.expected = (-net).max(Money::ZERO);
        Some(paying(row, net.max(Money::ZERO), &terms))
    }
}

pub(super) fn blank(state: &State, party: &Party, kind: SettlementKind, day: BusinessDay) -> Settlement {
    Settlement {
        id: SettlementId::from_bits(0),
        counterparty: party.counterparty.clone(),
        kind,
        from_day: day,
        upto_day: day,
        status: SettlementStatus::Drawn,
        sums: Sums::default(),
        carried_in: party.carried,
        reserve: Money::ZERO,
        carried: Money::ZERO,
        payout: Money::ZERO,
        expected: Money::ZERO,
        due_on: day,
        paid_on: None,
        payout_reference: None,
        by: String::new(),
        decided_by: String::new(),
        approval: None,
        at: state.now,
        calls: Vec::new(),
        charged_fees: Money::ZERO,
        run_fees: Vec::new(),
        memos: (1, 0),
    }
}

/// Pays out `net` less the reserve, or carries it forward if it is a debt or below the payout minimum.
fn paying(row: Settlement, net: Money, terms: &SettleTerms) -> Settlement {
    let left = net - row.reserve;
    if left >= terms.payout_min {
        Settlement { payout: left, ..row }
    } else {
        Settlement { carried: row.carried + left, ..row }
    }
}

fn drawn<'a>(state: &'a State, party: &Party) -> Option<&'a Settlement> {
    state.settlement(party.last_settlement?).filter(|row| row.status == SettlementStatus::Drawn)
}

/// Draws a settlement, and approves it if its amount needs no checker.
///
/// # Errors
/// In this order: [`Refusal::SpNotFound`], [`Refusal::SettledByCollection`], [`Refusal::NoAgreement`],
/// [`Refusal::DayOpen`], [`Refusal::PeriodSettled`] (also while another settlement with the counterparty awaits
/// approval), [`Refusal::NothingToSettle`].
pub(crate) fn settle(state: &mut State, command: &Settle) -> Result<Outcome, Refusal> {
    state.check_counterparty(&command.counterparty)?;
    if command.counterparty.is_corporate() {
        return Err(Refusal::SettledByCollection);
    }
    let terms = state.agreement_on(&command.counterparty, state.open_day()).ok_or(Refusal::NoAgreement)?;
    let approval_from = terms.approval_from;
    if terms.settle.period.end_of(command.upto_day) >= state.open_day() {
        return Err(Refusal::DayOpen);
    }
    if state
        .party(&command.counterparty)
        .is_some_and(|party| party.settled_upto >= Some(command.upto_day) || drawn(state, party).is_some())
    {
        return Err(Refusal::PeriodSettled);
    }
    let moves = |row: &Settlement| {
        row.sums.entries.0 != 0 || [row.payout, row.expected, row.reserve, row.sums.fees] != [Money::ZERO; 4]
    };
    let row = state
        .settlement_preview(&command.counterparty, command.upto_day)
        .filter(moves)
        .ok_or(Refusal::NothingToSettle)?;
    // No refusal is possible after this point.
    let row = Settlement { id: state.ids.issue(state.now, state.province), by: state.entry.actor_name(), ..row };
    let id = row.id;
    write::party_mut(state, &command.counterparty).last_settlement = Some(id);
    let kind = UncheckedKind::Settlements(command.counterparty.key().0);
    // One user can forge a file whose fees cancel the counterparty's whole debt, so these fees count too.
    let file_fees: Money = row.run_fees.iter().map(|(_, fees)| fees.abs()).sum();
    let needs_checker = !thresholds::try_spend(state, kind, row.payout + row.expected + file_fees, approval_from);
    if needs_checker {
        let approval = Some(requests::open(state, ApprovalSubject::Settlement(id), &approval_case(&row)));
        expected::store(state, Settlement { approval, ..row });
    } else {
        approve(state, row);
    }
    Ok(Outcome::Settlement(id))
}

/// Describes a settlement to its checker and to the audit log.
pub(crate) fn approval_case(row: &Settlement) -> Case {
    let about = vec![row.id.to_string(), row.counterparty.to_string()];
    Case { about, ..Case::new(Permission::SettlementCreate, row.id) }.after(json!({
        "expected": row.expected.to_string(), "fees": row.sums.fees.to_string(), "from_day": row.from_day.to_string(),
        "payout": row.payout.to_string(), "upto_day": row.upto_day.to_string(),
    }))
}

/// Applies the decision on a settlement's approval request.
///
/// # Errors
/// [`Refusal::SettlementNotFound`].
pub(crate) fn decide_settlement(
    state: &mut State,
    id: SettlementId,
    checker: Name,
    approved: bool,
) -> Result<(), Refusal> {
    let row = state.settlement(id).ok_or(Refusal::SettlementNotFound)?;
    let row = Settlement { decided_by: checker.to_string(), ..row.clone() };
    if approved {
        // Later periods may have ended while this one awaited its checker.
        schedule_draw(state, &row.counterparty);
        approve(state, row);
    } else {
        let remaining = state
            .settlements_of(&row.counterparty)
            .filter(|other| other.id != row.id && other.status != SettlementStatus::Rejected);
        let last = remaining.last().map(|other| other.id);
        write::party_mut(state, &row.counterparty).last_settlement = last;
        expected::store(state, Settlement { status: SettlementStatus::Rejected, ..row });
    }
    Ok(())
}

/// Posts a settlement as it was drawn. Later suspense postings and adjustments are carried to the next one.
pub(crate) fn approve(state: &mut State, row: Settlement) {
    let (counterparty, today) = (&row.counterparty, state.open_day());
    let account = row.account();
    let mut post =
        |debit, credit, amount| posting::post(state, PostingReason::Settlement(row.id), debit, credit, amount);
    if let Counterparty::Sp(sp) = counterparty {
        post(account, LedgerAccount::SpReserve(*sp), row.reserve);
    } else {
        // The bank pays one sum for both of its rails.
        post(account, LedgerAccount::RailClearing(RailName::BankPreFreeze), row.sums.pre_freeze);
    }
    post(account, LedgerAccount::PayoutsInFlight, row.payout);
    state.accounting.settlements.in_flight += row.payout;
    for (run, fees) in &row.run_fees {
        state.accounting.runs.runs.get_mut(run).into_iter().for_each(|run| run.fees_settled += *fees);
    }
    let is_period = row.kind == SettlementKind::Period;
    let mut by_lines = Money::ZERO;
    for day in state
        .unsettled(counterparty)
        .map(|(day, _)| day)
        .take_while(|day| is_period && *day <= row.upto_day)
        .collect::<Vec<_>>()
    {
        by_lines += state
            .accounting
            .clearing
            .unsettled
            .remove(&(counterparty.key(), day))
            .map_or(Money::ZERO, |sums| sums.pre_freeze);
    }
    let returns_on = BusinessDay(today.0 + u32::from(state.terms_on(counterparty, today).settle.reserve_days));
    write::add_carried(state, counterparty, row.carried - row.carried_in - row.file_fees());
    let party = write::party_mut(state, counterparty);
    party.carried_pre_freeze -= row.sums.pre_freeze - by_lines;
    party.expected += row.expected;
    party.last_settled_memo = party.last_settled_memo.max(row.memos.1);
    party.last_settlement = Some(row.id);
    if is_period {
        party.settled_upto = Some(row.upto_day);
    }
    if row.reserve.is_positive() {
        add_reserve(state, counterparty, returns_on, row.reserve);
    } else {
        let mut wanted = -row.reserve;
        party.reserves.retain_mut(|(_, part)| {
            let portion = wanted.min(*part);
            (wanted, *part) = (wanted - portion, *part - portion);
            part.is_positive()
        });
    }
    state.entry.digest.feed(state.accounting.clearing.parties.get(&counterparty.key()).expect("just changed"));
    expected::expect(state, counterparty.clone(), row.expected, Some(row.id));
    let payee = counterparty.clone();
    expected::store(state, Settlement { status: SettlementStatus::Approved, ..row });
    if let Counterparty::Sp(sp) = payee {
        withhold(state, sp);
    }
}

/// Creates and posts a settlement that a checker has just approved, due on the first working day from today.
pub(crate) fn pay(
    state: &mut State,
    payee: &Counterparty,
    kind: SettlementKind,
    payout: Money,
    carried_in: Money,
) -> SettlementId {
    let party = write::party_mut(state, payee).clone();
    let (id, today) = (state.ids.issue(state.now, state.province), state.open_day());
    let row = Settlement {
        id,
        carried_in,
        payout,
        due_on: state.accounting_policy().first_working_day_from(today),
        by: state.entry.actor_name(),
        decided_by: state.entry.approval.map(|(_, checker)| checker.to_string()).unwrap_or_default(),
        approval: state.entry.approval.map(|(approval, _)| approval),
        ..blank(state, &party, kind, today)
    };
    approve(state, row);
    id
}

/// Schedules the automatic drawing of a counterparty's next settlement.
pub(super) fn schedule_draw(state: &mut State, counterparty: &Counterparty) {
    state.timers.insert(Timer::new(state.now, TimerKind::SettlementDraw(counterparty.key().0)), ());
}

/// Settles the netted positions of `days` with `peer`; `debt` is negative if the peer pays. No checker is needed,
/// because both provinces and the national platform agree on the amount.
pub(crate) fn settle_positions(state: &mut State, peer: ProvinceId, days: RangeInclusive<BusinessDay>, debt: Money) {
    if debt == Money::ZERO {
        return;
    }
    let party = write::party_mut(state, &Counterparty::Province(peer)).clone();
    let terms = SettleTerms { period: Period::Daily, ..state.terms_on(&party.counterparty, state.open_day()).settle };
    // The peer does not know what we carry, such as a payout that a restore lost, so only our payouts offset it.
    let carried_in = if debt.is_positive() { party.carried.max(-debt) } else { Money::ZERO };
    let row = Settlement {
        id: state.ids.issue(state.now, state.province),
        from_day: *days.start(),
        carried_in,
        payout: debt.max(Money::ZERO) + carried_in,
        expected: (-debt).max(Money::ZERO),
        due_on: state.accounting_policy().pay_day(&terms, *days.end()),
        ..blank(state, &party, SettlementKind::Positions, *days.end())
    };
    approve(state, row);
}

/// Returns the refunds of the unsettled days that their sales do not cover, in fen.
fn uncovered_refunds(state: &State, party: &Party, period: Period) -> Money {
    let mut days = state.unsettled(&party.counterparty).peekable();
    let mut balance = party.carried.max(Money::ZERO);
    while let Some((day, sums)) = days.next() {
        balance += sums.owed_to(&party.counterparty);
        // The surplus of a period is paid out, so it covers no later refund.
        if days.peek().is_some_and(|(next, _)| *next > period.end_of(day)) {
            balance = balance.min(Money::ZERO);
        }
    }
    (-balance).max(Money::ZERO)
}

/// Adds a tranche of `amount` fen to a reserve, and schedules its release.
pub(crate) fn add_reserve(state: &mut State, counterparty: &Counterparty, returns_on: BusinessDay, amount: Money) {
    let reserves = &mut write::party_mut(state, counterparty).reserves;
    reserves.insert(reserves.partition_point(|(day, _)| *day <= returns_on), (returns_on, amount));
    state.timers.insert(Timer::new(returns_on.start(), TimerKind::ReserveRelease(counterparty.key().0)), ());
}

/// Releases the matured parts of a reserve in a separate settlement, except for what unsettled refunds need.
pub(crate) fn release_reserve(state: &mut State, timer: Timer, key: u64) {
    state.timers.remove(&timer);
    let (today, Some(party)) = (state.open_day(), state.accounting.clearing.parties.get(&PartyKey(key))) else {
        return;
    };
    let due: Money = party.reserves.iter().filter(|(day, _)| *day <= today).map(|(_, part)| *part).sum();
    if !due.is_positive() {
        return;
    }
    if drawn(state, party).is_some() {
        state.timers.insert(Timer::new(state.now.plus_ms(RETRY_MS), timer.kind), ());
        return;
    }
    let terms = state.terms_on(&party.counterparty, today).settle;
    // Only a debt is offset here. A positive carried amount waits for the settlement of a period.
    let debt = party.carried.min(Money::ZERO);
    let withheld = uncovered_refunds(state, party, terms.period).min((due + debt).max(Money::ZERO));
    let row = paying(
        Settlement { reserve: withheld - due, carried_in: debt, ..blank(state, party, SettlementKind::Reserve, today) },
        debt,
        &terms,
    );
    let memos = if debt.is_negative() { (party.last_settled_memo + 1, party.last_memo) } else { row.memos };
    if withheld.is_positive() {
        state.timers.insert(Timer::new(today.next().start(), timer.kind), ());
    }
    if withheld == due {
        return;
    }
    let id = state.ids.issue(state.now, state.province);
    approve(state, Settlement { id, memos, ..row });
}
