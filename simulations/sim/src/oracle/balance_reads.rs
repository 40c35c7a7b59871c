//! Balance reads are linearizable. Every change and read reports its log index, so the history is checked in one pass:
//! a read reflects everything that was acknowledged before it was sent, a reader never goes back in time, and the
//! balance is the account's balance at that index.

use std::collections::BTreeMap;

use mpss_domain::base::ids::IssuedId;
use mpss_domain::state::journal::{AccountChange, JournalBody};
use mpss_domain::{AccountId, Money, ProvinceId};

use super::{FinalState, Observation, Property};
use crate::workload::{Ack, BalanceRead};

#[derive(Default)]
pub(super) struct BalanceReads {
    /// Each account's balance from each entry on.
    balances: BTreeMap<(AccountId, u64), Money>,
    /// The log index at which each wallet moved to the UPP.
    migrated_at: BTreeMap<AccountId, u64>,
}

/// Describes the reads whose index is older than a change or read that was acknowledged in the same province before
/// they were sent.
pub(crate) fn out_of_order(acks: &[Ack], reads: &[BalanceRead]) -> Vec<String> {
    // The highest acknowledged index, by response time.
    let mut known: BTreeMap<ProvinceId, Vec<(u64, u64)>> = BTreeMap::new();
    for ack in acks {
        known.entry(ack.province).or_default().push((ack.at_ms, ack.index));
    }
    for read in reads {
        known.entry(read.province).or_default().push((read.responded_ms, read.index));
    }
    for positions in known.values_mut() {
        positions.sort_unstable();
        let mut highest = 0;
        for (_, index) in positions {
            highest = highest.max(*index);
            *index = highest;
        }
    }
    let mut violations = Vec::new();
    for read in reads {
        let positions = &known[&read.province];
        let before = positions.partition_point(|(at, _)| *at < read.sent_ms);
        let must = before.checked_sub(1).map_or(0, |last| positions[last].1);
        if read.index < must {
            violations.push(format!(
                "{} read {} at entry {} of {}, sent at {} ms, after entry {must} was acknowledged",
                read.caller, read.balance, read.index, read.province, read.sent_ms
            ));
        }
    }
    violations
}

impl Property for BalanceReads {
    fn name(&self) -> &'static str {
        "balance reads are linearizable"
    }

    fn clause(&self) -> &'static str {
        "source §5.2: query"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Observation::Applied { entry, first: true, .. } = seen else { return Vec::new() };
        for record in entry.journal {
            if let JournalBody::Posted { statement: Some(line), .. } = &record.body {
                self.balances.insert((line.account, entry.index), line.balance);
            }
            if let JournalBody::AccountChanged { account, change: AccountChange::MovedToUpp } = &record.body {
                self.migrated_at.insert(*account, entry.index);
            }
        }
        Vec::new()
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let mut violations = out_of_order(&rest.client_log.acks, &rest.client_log.reads);
        for read in &rest.client_log.reads {
            let Ok(account) = read.account.parse::<AccountId>() else { continue };
            let then = self.balances.range((account, 0)..=(account, read.index)).next_back();
            // The UPP reports the balance of its accounts, regardless of the log.
            let elsewhere = account.province().is_some_and(|home| rest.country.plan().upp_accounts.contains(&home))
                || self.migrated_at.get(&account).is_some_and(|index| *index <= read.index);
            let then = then.map_or(Money::ZERO, |(_, balance)| *balance).to_string();
            if !elsewhere && then != read.balance {
                violations.push(format!(
                    "{} was shown {} of account {account} at entry {}; it was {then}",
                    read.caller, read.balance, read.index
                ));
            }
        }
        violations
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn province() -> ProvinceId {
        ProvinceId::new(44).expect("Guangdong")
    }

    fn read(sent_ms: u64, responded_ms: u64, index: u64) -> BalanceRead {
        let caller = "a".to_owned();
        let account = String::new();
        let balance = "1.00".to_owned();
        BalanceRead { caller, province: province(), account, balance, index, sent_ms, responded_ms }
    }

    fn ack(at_ms: u64, index: u64) -> Ack {
        Ack { province: province(), key: String::new(), index, at_ms }
    }

    #[test]
    fn read_older_than_acknowledged_change_is_detected() {
        assert!(out_of_order(&[ack(10, 7)], &[read(11, 20, 7)]).is_empty());
        assert_eq!(out_of_order(&[ack(10, 7)], &[read(11, 20, 6)]).len(), 1);
        // The read was sent before the change was acknowledged, so either index is valid.
        assert!(out_of_order(&[ack(10, 7)], &[read(9, 20, 6)]).is_empty());
    }

    #[test]
    fn read_older_than_earlier_read_is_detected() {
        assert_eq!(out_of_order(&[], &[read(0, 5, 9), read(6, 8, 8)]).len(), 1);
        assert!(out_of_order(&[], &[read(0, 5, 9), read(4, 8, 8)]).is_empty());
    }
}
