//! Properties that compare a province's books with those of its custody bank (accounting 5.7, 6.5). The workload checks
//! them after each statement, before staff process it.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::days::DayStatus;
use mpss_domain::accounting::days::custody::Coverage;
use mpss_domain::alarms::AlarmCode;
use mpss_domain::{BusinessDay, LedgerAccount, Money, State};
use mpss_partners::bank::CustodyEntry;

/// The name and the source of a property.
type Label = (&'static str, &'static str);
/// A violated property, with the details.
pub(crate) type Failure = (Label, String);

pub(crate) const CERTIFIED: Label = ("every day is certified", "accounting 6.1");
pub(crate) const CLEARED: Label = ("suspense ends empty and all is paid", "accounting 4.2 and 5.7");
pub(crate) const BALANCE: Label = ("the custody account equals the bank's", "accounting 5.7");
pub(crate) const PAID_ONCE: Label = ("no payee is paid twice", "accounting 5.6");
pub(crate) const THEFTS: Label = ("exactly the thefts are reported", "accounting 6.5");
pub(crate) const WORK: Label = ("routine work succeeds", "accounting 3 to 5");
pub(super) const ALL: [Label; 6] = [CERTIFIED, CLEARED, BALANCE, PAID_ONCE, THEFTS, WORK];

/// A debit of a custody account that the platform has not ordered.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Theft {
    pub(crate) day: BusinessDay,
    pub(crate) amount: Money,
    /// `true` if the amount is certainly more than the company's own money.
    pub(crate) takes_client_money: bool,
}

/// Checks the ledger against the closing balance of the newest statement.
pub(crate) fn check_balance(state: &State, day: BusinessDay, closing: Money) -> Result<(), Failure> {
    let (ours, theirs) = (state.balance(LedgerAccount::SettlementAccount), i128::from(closing.as_fen()));
    if ours == theirs {
        return Ok(());
    }
    Err((BALANCE, format!("after the statement of {day}, the ledger has {ours} fen and the bank {theirs}")))
}

/// Checks the custody figures of a day. `theft` is the one that staff have not resolved, if any.
pub(crate) fn check_day(state: &State, day: BusinessDay, closing: Money, theft: Option<Theft>) -> Result<(), Failure> {
    let figures = state.custody(day);
    let Some(found) = figures.as_ref().filter(|found| found.balance == Some(closing)) else {
        return Err((BALANCE, format!("the bank closed {day} with {closing}: {figures:?}")));
    };
    let theft = theft.filter(|theft| theft.day <= day);
    let reported = found.unexplained_debits.iter().map(|debit| (debit.day, -debit.amount));
    let is_coverage_right = match theft {
        None => found.with_due == Coverage::Passed,
        Some(theft) => found.with_due == Coverage::Failed || !theft.takes_client_money,
    };
    if is_coverage_right && reported.eq(theft.map(|theft| (theft.day, theft.amount))) {
        return Ok(());
    }
    Err((THEFTS, format!("the theft up to {day} is {theft:?}, but its figures are {found:?}")))
}

/// Checks the custody alarms against the unresolved theft that the statements show, if any.
pub(crate) fn check_alarms(state: &State, theft: Option<Theft>) -> Result<(), Failure> {
    use AlarmCode::{CustodyDebitUnexplained, CustodyShort, CustodyStatementGap};
    let mut alarms = state.alarms(state.now(), 0);
    alarms.retain(|alarm| matches!(alarm.code, CustodyDebitUnexplained | CustodyShort | CustodyStatementGap));
    let is_right = theft.map_or(alarms.is_empty(), |theft| {
        alarms.iter().any(|alarm| alarm.code == CustodyDebitUnexplained && alarm.since.business_day() == theft.day)
            && (!theft.takes_client_money || alarms.iter().any(|alarm| alarm.code == CustodyShort))
    });
    if is_right { Ok(()) } else { Err((THEFTS, format!("the theft is {theft:?}, but the alarms are {alarms:?}"))) }
}

/// Returns the payouts that the bank has made and not returned, by the settlement id in their remittance text. Fails if
/// a settlement ever had two.
pub(crate) fn kept_payouts(entries: &[CustodyEntry]) -> Result<BTreeMap<&str, &CustodyEntry>, Failure> {
    let mut kept = BTreeMap::<&str, &CustodyEntry>::new();
    for entry in entries {
        let booking = &entry.booking;
        if booking.note.starts_with("退汇") {
            kept.retain(|_, payout| !booking.note.ends_with(payout.booking.reference.as_str()));
        } else if booking.movement.is_debit() && !booking.reference.is_empty() {
            let settlement = booking.note.split(' ').find(|word| *word != booking.reference).unwrap_or_default();
            if let Some(first) = kept.insert(settlement, entry) {
                let (first, second) = (&first.bank_reference, &entry.bank_reference);
                return Err((PAID_ONCE, format!("the bank's entries {first} and {second} both pay {settlement}")));
            }
        }
    }
    Ok(kept)
}

/// Checks that the settlements that count as paid out are those of the imported `entries`, with equal amounts.
pub(crate) fn check_payouts(state: &State, entries: &[CustodyEntry]) -> Result<(), Failure> {
    let mut kept = kept_payouts(entries)?;
    for row in state.settlements() {
        let ours = (row.is_final() && row.payout_reference.is_some()).then_some(row.payout);
        let theirs = kept.remove(row.id.to_string().as_str()).map(|entry| entry.booking.amount);
        if ours != theirs {
            return Err((PAID_ONCE, format!("the bank has paid {theirs:?} for {row:?}")));
        }
    }
    if kept.is_empty() { Ok(()) } else { Err((PAID_ONCE, format!("payouts without a settlement: {kept:?}"))) }
}

/// Lists what is not cleared yet. `proceeds` has the name of each payer, and what it owed according to its own books.
pub(crate) fn uncleared(state: &State, entries: &[CustodyEntry], proceeds: &BTreeMap<String, Money>) -> Vec<String> {
    use LedgerAccount::{CashInTransit, PayoutsInFlight, SpPayable, SpReserve, Suspense};
    let mut open: Vec<_> =
        state.suspense_items().map(|row| format!("{} has {} in suspense", row.id, row.item)).collect();
    let settlements = state.settlements().filter(|row| !row.is_final());
    open.extend(settlements.map(|row| format!("{} is {}", row.id, row.status.name())));
    let parties = state.parties().map(|party| &party.counterparty).filter(|party| **party != Counterparty::OwnFunds);
    let accounts = parties.filter_map(Counterparty::settlement_account).chain(state.sps().map(|sp| SpReserve(sp.id)));
    for account in accounts.chain([Suspense, CashInTransit, PayoutsInFlight]) {
        let debit = state.balance(account);
        // An SP's debt for a refund or a chargeback waits for its next sales.
        if debit < 0 || debit > 0 && !matches!(account, SpPayable(_)) {
            open.push(format!("{account} has a debit balance of {debit} fen"));
        }
    }
    for (payer, owed) in proceeds {
        let transfers = entries.iter().filter(|entry| entry.booking.party == *payer);
        let paid: Money = transfers.map(|entry| entry.booking.signed()).sum();
        if paid != *owed {
            open.push(format!("{payer} has collected {owed} and paid {paid}"));
        }
    }
    open
}

/// Describes the books of a province and of its bank, one row per line.
pub(crate) fn describe(state: &State, entries: &[CustodyEntry]) -> String {
    let mut text = String::new();
    let mut line = |kind: &str, what: String| {
        let _ = write!(text, "\n  {kind:<11} {what}");
    };
    for CustodyEntry { bank_reference, at, booking } in entries {
        let (day, amount) = (at.business_day(), booking.signed());
        line(
            "bank",
            format!("{bank_reference} {day} {amount} {} {} {}", booking.party, booking.reference, booking.note),
        );
    }
    for row in state.statement_entries() {
        let applied: Vec<_> = row.allocations.iter().map(|(target, amount)| format!("{target} {amount}")).collect();
        line(
            "entry",
            format!("{} {} {} {} {applied:?} {:?}", row.line.their_id, row.day, row.amount, row.id, row.applied_by),
        );
    }
    for row in state.settlements() {
        let about = format!("{} {} {} {}..{}", row.id, row.counterparty, row.kind.name(), row.from_day, row.upto_day);
        let amounts =
            format!("in {} out {} fees {} carried in {}", row.expected, row.payout, row.sums.fees, row.carried_in);
        line("settlement", format!("{about} {} due {}: {amounts}", row.status.name(), row.due_on));
    }
    for row in state.differences_after(None) {
        let about = format!("{} {} {} {} {}", row.id, row.counterparty, row.day, row.class.name(), row.status.name());
        let sides = if row.status.is_final() { String::new() } else { format!("{:?} {:?}", row.ours, row.theirs) };
        line("difference", format!("{about} {} item {} {sides}", row.fen, row.item));
    }
    for item in state.open_items() {
        line("open item", format!("{} {} {} since {}", item.target, item.counterparty, item.amount, item.since));
    }
    for row in &state.trial_balance().lines {
        line("account", format!("{} {} fen", row.name, row.debit - row.credit));
    }
    // There is no billing system, and channels send no empty files.
    for alarm in state.alarms(state.now(), 0) {
        if !matches!(alarm.code, AlarmCode::CdrReceiptMissing | AlarmCode::FileMissing) {
            line("alarm", format!("{} {}", alarm.code.name(), alarm.about));
        }
    }
    if let Some(day) = state.first_day_before(DayStatus::Certified) {
        line("day", format!("{} {} {:?} {:?}", day.cut.day, day.status.name(), day.report, day.disagreements));
    }
    text
}
