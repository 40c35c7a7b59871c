//! The ledger checker: reads the trial balance of every replica over the API and checks the invariants between them.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use mpss_cli::TrialBalance;
use mpss_client::{endpoints, yuan};
use mpss_domain::ProvinceId;

use super::cluster::Cluster;
use super::poll::Backoff;

/// The trial balances of a cluster, and one message for each violation.
///
/// Replicas are not read atomically, so while money moves `lagging` and `clearing` can have transient entries.
#[derive(Debug, Default)]
pub struct Ledgers {
    /// The newest trial balance of each province that responded.
    pub trial_balances: BTreeMap<ProvinceId, TrialBalance>,
    /// Number of replicas that responded.
    pub replicas: usize,
    /// Trial balances whose debits and credits, or whose accounts and totals, differ.
    pub unbalanced: Vec<String>,
    /// Replicas with different digests at one log index.
    pub diverged: Vec<String>,
    /// Running replicas that did not respond, and provinces whose replicas are not at one log index.
    pub lagging: Vec<String>,
    /// Clearing accounts that do not net to zero with those of the other province.
    pub clearing: Vec<String>,
}

impl Ledgers {
    /// Reads every running replica once.
    pub async fn read(cluster: &Cluster) -> Self {
        let (mut nodes, mut reads) = (cluster.nodes(), Vec::new());
        nodes.retain(|node| node.is_running());
        for node in &nodes {
            reads.push(cluster.probe(node, endpoints::trial_balance()));
        }
        let bodies = futures::future::join_all(reads).await;
        let replicas = nodes.iter().zip(bodies).map(|(node, body)| {
            let trial_balance = body.map(TrialBalance::of);
            (node.province_id(), node.number, trial_balance)
        });
        Self::check(&cluster.province_ids(), replicas)
    }

    /// Reads until there is no violation, there is one that cannot be transient, or `timeout` has passed.
    pub async fn settled(cluster: &Cluster, timeout: Duration) -> Self {
        let (deadline, mut backoff) = (Instant::now() + timeout, Backoff::default());
        loop {
            let ledgers = Self::read(cluster).await;
            let is_final = ledgers.violations().is_empty() || !ledgers.permanent_violations().is_empty();
            if is_final || Instant::now() > deadline {
                return ledgers;
            }
            backoff.wait().await;
        }
    }

    /// Returns all violations.
    #[must_use]
    pub fn violations(&self) -> Vec<String> {
        [self.permanent_violations(), self.lagging.clone(), self.clearing.clone()].concat()
    }

    /// Returns the violations that money in flight cannot explain.
    #[must_use]
    pub fn permanent_violations(&self) -> Vec<String> {
        [self.unbalanced.as_slice(), self.diverged.as_slice()].concat()
    }

    /// Checks the trial balances of `replicas`, each given with its province and number.
    pub fn check(
        provinces: &[ProvinceId],
        replicas: impl IntoIterator<Item = (ProvinceId, u64, Result<TrialBalance, String>)>,
    ) -> Self {
        let mut ledgers = Self::default();
        let mut by_index = BTreeMap::<ProvinceId, BTreeMap<u64, TrialBalance>>::new();
        for (province, number, trial_balance) in replicas {
            let replica = format!("{}: replica {province}-{number}", title(province));
            match trial_balance {
                Ok(trial_balance) => {
                    ledgers.replicas += 1;
                    ledgers.unbalanced.extend(trial_balance.unbalanced(province));
                    let first = by_index
                        .entry(province)
                        .or_default()
                        .entry(trial_balance.index)
                        .or_insert(trial_balance.clone());
                    if first.digest != trial_balance.digest {
                        ledgers
                            .diverged
                            .push(format!("{replica} has another digest at log position {}", trial_balance.index));
                    }
                }
                Err(reason) => ledgers.lagging.push(format!("{replica} does not return its trial balance: {reason}")),
            }
        }
        ledgers.unbalanced.dedup();
        for province in provinces {
            let mut exchanges = by_index.remove(province).unwrap_or_default();
            if exchanges.len() != 1 {
                ledgers.lagging.push(format!(
                    "{}: replicas are at log positions {:?}",
                    title(*province),
                    exchanges.keys()
                ));
            }
            ledgers.trial_balances.extend(exchanges.pop_last().map(|(_, trial_balance)| (*province, trial_balance)));
        }
        ledgers.clearing = clearing_violations(provinces, &ledgers.trial_balances);
        ledgers
    }
}

fn clearing_violations(provinces: &[ProvinceId], trial_balance: &BTreeMap<ProvinceId, TrialBalance>) -> Vec<String> {
    let mut violations = Vec::new();
    for (a, of_a) in trial_balance {
        for account in of_a.accounts.keys() {
            let other = account.strip_prefix("due_to:").or_else(|| account.strip_prefix("due_from:"));
            if other.is_some_and(|other| other != "upp" && provinces.iter().all(|code| code.to_string() != other)) {
                violations.push(format!("{}: {account} names a province that is not in this cluster", title(*a)));
            }
        }
        for (b, of_b) in trial_balance.iter().filter(|(b, _)| *b > a) {
            let (ours, theirs) = (of_a.claims_on(*b), of_b.claims_on(*a));
            if ours + theirs != 0 {
                let pair = format!("{} and {}", title(*a), title(*b));
                let ours = yuan(ours);
                let theirs = yuan(theirs);
                violations.push(format!(
                    "clearing between {pair} does not net to zero: {a} books {ours}, {b} books {theirs}"
                ));
            }
        }
    }
    violations
}

fn title(province: ProvinceId) -> String {
    format!("{} {province}", province.name_zh())
}

#[cfg(test)]
mod tests {

    use super::*;

    /// Returns balanced books in which `account` has a debit balance of `fen`.
    fn trial_balances(account: &str, fen: i128) -> TrialBalance {
        let (debit, credit) = (fen.max(0), (-fen).max(0));
        let accounts = BTreeMap::from([(account.to_owned(), (debit, credit)), ("wallets".to_owned(), (credit, debit))]);
        TrialBalance { accounts, debits: fen.abs(), credits: fen.abs(), index: 7, digest: "ab".to_owned() }
    }

    /// Checks one replica of Beijing, which owes Guangdong 80 yuan, with these replicas of Guangdong.
    fn check(guangdong: impl IntoIterator<Item = Result<TrialBalance, String>>) -> Ledgers {
        let [a, b] = [11, 44].map(|code| ProvinceId::new(code).expect("a province"));
        let replicas = guangdong.into_iter().zip(1..).map(|(trial_balance, number)| (b, number, trial_balance));
        Ledgers::check(&[a, b], replicas.chain([(a, 1, Ok(trial_balances("due_to:44", -8_000)))]))
    }

    fn matching() -> TrialBalance {
        trial_balances("due_from:11", 8_000)
    }

    #[test]
    fn consistent_replicas_have_no_violation() {
        let ledgers = check([Ok(matching()), Ok(matching())]);
        assert_eq!((ledgers.violations(), ledgers.replicas, ledgers.trial_balances.len()), (Vec::new(), 3, 2));
    }

    #[test]
    fn wrong_totals_are_reported() {
        let unbalanced = check([Ok(TrialBalance { debits: 8_001, ..matching() })]).unbalanced;
        assert!(unbalanced.len() == 2 && unbalanced[0].contains("广东 44: debits 80.01"), "{unbalanced:?}");
        assert_eq!(check([Ok(TrialBalance { debits: 1, credits: 1, ..matching() })]).unbalanced.len(), 1);
    }

    #[test]
    fn clearing_that_does_not_net_to_zero_is_reported() {
        for (account, fen, count) in [("due_from:11", 7_999, 1), ("agent_cash", 8_000, 1), ("due_from:51", 8_000, 2)] {
            let clearing = check([Ok(trial_balances(account, fen))]).clearing;
            assert!(clearing.len() == count && clearing[0].contains("北京 11 and 广东 44"), "{clearing:?}");
        }
    }

    #[test]
    fn different_digest_is_divergence_only_at_the_same_index() {
        let other = |index| Ok(TrialBalance { index, digest: "cd".to_owned(), ..matching() });
        let counts = |ledgers: Ledgers| (ledgers.diverged.len(), ledgers.lagging.len());
        assert_eq!(counts(check([Ok(matching()), other(7)])), (1, 0));
        assert_eq!(counts(check([Ok(matching()), other(8)])), (0, 1));
        assert_eq!(counts(check([Ok(matching()), Err("timeout".to_owned())])), (0, 1));
        assert_eq!(counts(check([])), (0, 1));
    }
}
