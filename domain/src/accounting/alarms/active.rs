//! Computation of the active alarms.

use std::collections::BTreeMap;

use crate::accounting::Counterparty;
use crate::accounting::alarms::PER_CODE_MAX;
use crate::accounting::days::DayStatus;
use crate::accounting::days::custody::Custody;
use crate::accounting::exposure;
use crate::accounting::reconciliation::bank_statements::BalanceStatus;
use crate::accounting::reconciliation::coverage;
use crate::accounts::resolve_transfer::overdue_transfers;
use crate::alarms::{Alarm, AlarmCode};
use crate::base::ids::IssuedId;
use crate::base::money::Money;
use crate::base::time::{BusinessDay, LogTime};
use crate::corporate::payers::Collection;
use crate::restore::hold;
use crate::state::State;

fn describe_shortfall(day: BusinessDay, custody: &Custody) -> String {
    let mut parts = vec![format!("{day} -{}", custody.shortfall)];
    let missing = custody.accounts.iter().filter(|one| one.status == BalanceStatus::Missing);
    parts.extend(missing.map(|one| format!("{} has no statement", one.account)));
    let largest = custody.money.receivables.iter().take(10);
    parts.extend(largest.map(|row| format!("{} {} ({})", row.counterparty, row.amount, row.since)));
    parts.join("; ")
}

/// Returns the object of an alarm: the leading words of its description, which name it and do not change.
fn object_of(state: &State, code: AlarmCode, about: &str) -> String {
    let words = match code {
        AlarmCode::CustodyShort | AlarmCode::PayoutsHeld => {
            return format!("province:{}", state.province);
        }
        AlarmCode::CdrReceiptMissing => return format!("cdr_file:{about}"),
        AlarmCode::SpOwes | AlarmCode::ReturnWithoutReceipt | AlarmCode::CloseFailed => 1,
        AlarmCode::RunBlocked | AlarmCode::CustodyStatementGap => 2,
        _ => usize::MAX,
    };
    let subject = about.split_once(": ").map_or(about, |(subject, _)| subject);
    subject.split(' ').take(words).collect::<Vec<_>>().join(" ")
}

impl State {
    /// Returns the alarms active at `now`, sorted by cause. Scans all open rows. `receipt_due_ms` is billing's deadline
    /// for a receipt.
    #[must_use]
    pub fn alarms(&self, now: LogTime, receipt_due_ms: u64) -> Vec<Alarm> {
        let (today, mut all) = (now.business_day(), self.accounting.raised.clone());
        let mut add = |code, found: &mut dyn Iterator<Item = (String, LogTime)>| {
            let found = found.filter(|(_, since)| *since <= now).take(PER_CODE_MAX);
            all.extend(found.map(|(about, since)| Alarm::new(code, object_of(self, code, &about), about, since)));
        };
        let after = |day: BusinessDay, days: u16| BusinessDay(day.0 + u32::from(days) + 1).start();
        add(
            AlarmCode::FileMissing,
            &mut self
                .runs()
                .filter(|run| run.files.is_empty() && self.is_file_needed(&run.counterparty, run.day))
                .filter(|run| coverage::run_for(self, &run.counterparty, run.day).is_none())
                .filter_map(|run| {
                    Some((
                        format!("{} {}", run.counterparty, run.day),
                        self.agreement_on(&run.counterparty, run.day)?.file_due_at(run.day)?,
                    ))
                }),
        );
        add(
            AlarmCode::RunBlocked,
            &mut self.runs().filter_map(|run| {
                let obstacle = self.run_obstacle(run)?;
                let since = run.active_files().map(|(_, at, _)| *at).max()?;
                Some((format!("{} {} {obstacle}", run.counterparty, run.day), since))
            }),
        );
        let without_receipt = self.cdr_files_after(0).filter(|row| row.receipt.is_none());
        add(
            AlarmCode::CdrReceiptMissing,
            &mut without_receipt
                .map(|row| (row.closed_at.plus_ms(receipt_due_ms), row))
                .take_while(|(due, _)| *due <= now)
                .map(|(due, row)| (row.file.number.to_string(), due)),
        );
        let mut old = BTreeMap::<&Counterparty, (usize, Money, LogTime)>::new();
        for item in self.suspense_items() {
            let since = after(item.since.business_day(), self.terms_on(&item.counterparty, today).suspense_days);
            if since <= now {
                let (count, sum, _) = old.entry(&item.counterparty).or_insert((0, Money::ZERO, since));
                (*count, *sum) = (*count + 1, *sum + item.item);
            }
        }
        add(
            AlarmCode::SuspenseOld,
            &mut old.into_iter().map(|(party, (count, sum, since))| (format!("{party}: {count} × {sum}"), since)),
        );
        let sp_due = |party: &Counterparty, since: BusinessDay| {
            matches!(party, Counterparty::Sp(_)).then(|| after(since, self.terms_on(party, today).settle.debt_days))
        };
        add(AlarmCode::SpOwes, &mut debts(self, sp_due));
        add(AlarmCode::ReturnWithoutReceipt, &mut debts(self, |party, since| party.is_sender().then(|| since.start())));
        add(AlarmCode::SettlementLate, &mut crate::accounting::settlement::late::late_settlements(self, now));
        add(
            AlarmCode::CloseFailed,
            &mut self.days().filter(|row| row.status == DayStatus::Cut).filter_map(|row| {
                let failed = row.report.as_ref()?.checks.iter().find(|check| !check.ok)?;
                Some((format!("{} K{}: {}", row.cut.day, failed.number, failed.detail), row.cut_at))
            }),
        );
        let ours = self.days().filter_map(|row| {
            row.disagreements
                .iter()
                .find(|(peer, _)| row.status < DayStatus::Netted || self.pair_day(*peer, row.cut.day).is_some())
                .map(|(peer, _)| (format!("{} province:{peer}: {}", row.cut.day, row.disagreements.len()), row.cut_at))
        });
        let netted = self.nettings().last().into_iter().flat_map(|netting| {
            netting.differing.iter().map(|(one, other)| {
                (format!("{} province:{one} province:{other}", netting.day), netting.day.next().start())
            })
        });
        add(AlarmCode::ClearingDiffers, &mut ours.chain(netted));
        let describe = |(debtor, debt, limit)| (format!("{debtor}: {debt} / {limit}"), self.now.min(now));
        add(AlarmCode::ExposureHigh, &mut exposure::high_exposures(self).map(describe));
        let mut held = BTreeMap::new();
        for (_, (row, _)) in self.orders.held_refunds.iter() {
            held.entry(row.sp).or_insert((Money::ZERO, row.refund.issued_at())).0 += row.amount;
        }
        add(AlarmCode::RefundHeld, &mut held.into_iter().map(|(sp, (sum, since))| (format!("sp:{sp}: {sum}"), since)));
        let mut unanswered = overdue_transfers(self, now)
            .map(|(row, since)| (format!("{}: {} province:{}", row.id, row.amount, row.payee_home), since));
        add(AlarmCode::TransferUnanswered, &mut unanswered);
        // Only the latest statement matters: an earlier shortfall either persists in it or is resolved.
        let short = self.custody_shortfall();
        add(
            AlarmCode::CustodyShort,
            &mut short.into_iter().map(|(day, custody)| (describe_shortfall(day, &custody), day.next().start())),
        );
        // Newest first, so that old debits cannot keep a new one off the list.
        let mut debits: Vec<_> = self.unexplained_entries().filter(|entry| entry.amount.is_negative()).collect();
        debits.sort_by_key(|entry| (std::cmp::Reverse(entry.day), entry.amount));
        add(
            AlarmCode::CustodyDebitUnexplained,
            &mut debits.iter().map(|entry| {
                (format!("{} {} {} {}", entry.account, entry.day, entry.amount, entry.difference), entry.day.start())
            }),
        );
        add(AlarmCode::CustodyStatementGap, &mut self.statement_gaps().map(|(about, day)| (about, day.start())));
        add(AlarmCode::PayoutsHeld, &mut hold::payout_hold_alarm(self).into_iter());
        let describe = |row: &Collection| format!("corporate:{} {}: {}", row.payer, row.cycle, row.amount);
        let mut overdue = self.unpaid_collections().filter_map(|row| Some((describe(row), row.overdue_since?)));
        add(AlarmCode::CollectionOverdue, &mut overdue);
        let held = self.unpaid_collections().filter(|row| self.is_collection_held(row));
        add(AlarmCode::CollectionHeld, &mut held.filter_map(|row| Some((describe(row), row.next_attempt_at?))));
        all.sort_by_key(|alarm| (alarm.code, alarm.since));
        all
    }
}

/// Describes each carried debt for which `alarm_at` returns a time, given the debtor and the debt's first day.
fn debts(
    state: &State,
    alarm_at: impl Fn(&Counterparty, BusinessDay) -> Option<LogTime>,
) -> impl Iterator<Item = (String, LogTime)> {
    state.parties().filter_map(move |party| {
        let since = alarm_at(&party.counterparty, party.debt_since?)?;
        Some((format!("{} {}", party.counterparty, -party.carried), since))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::accounting::days::custody::{ClientMoney, Coverage};

    #[test]
    fn object_has_no_figure_that_changes() {
        let state = State::new("44".parse().expect("a province"));
        for (code, about, object) in [
            (AlarmCode::CustodyShort, "2026-11-23 -236.02", "province:44"),
            (AlarmCode::SpOwes, "sp:S1 12.00", "sp:S1"),
            (AlarmCode::SuspenseOld, "bank: 3 × 7.00", "bank"),
            (AlarmCode::RunBlocked, "bank 2026-11-23 no_agreement", "bank 2026-11-23"),
            (AlarmCode::SettlementLate, "sp:S1 N1 due 2026-11-23: not paid", "sp:S1 N1 due 2026-11-23"),
            (AlarmCode::ClearingDiffers, "2026-11-23 province:51: 4", "2026-11-23 province:51"),
        ] {
            assert_eq!(object_of(&state, code, about), object);
        }
    }

    #[test]
    fn shortfall_without_receivables_has_no_separator() {
        let (day, client) = (BusinessDay(20_000), Money::fen(23_602));
        let custody = Custody {
            money: ClientMoney { client, liabilities: Vec::new(), due: Money::ZERO, receivables: Vec::new() },
            accounts: Vec::new(),
            balance: Some(Money::ZERO),
            provisional: false,
            strict: Coverage::Failed,
            unverified_income: Money::ZERO,
            with_due: Coverage::Failed,
            shortfall: client,
            unexplained: Money::ZERO,
            unexplained_debits: Vec::new(),
        };
        assert_eq!(describe_shortfall(day, &custody), format!("{day} -236.02"));
    }
}
