//! Reconciliation after the benchmark: every acknowledged purchase exists, and the ledger holds exactly the
//! acknowledged amount. More would mean a duplicate purchase, less a lost one.

use std::collections::BTreeSet;

use mpss_client::yuan;
use mpss_harness::launcher::{Ledgers, TrialBalance};

use super::http_load;
use super::http1::ID_BYTES;
use super::latency::figure;
use super::processes::Province;
use super::proposer::RunResult;
use super::shop::Shop;
use crate::command_line::{Failure, Paint, Printer};

/// Number of connections that read the orders.
const READERS: usize = 192;

/// The acknowledged purchases, to be compared with the ledger.
#[derive(Default)]
pub(super) struct AcknowledgedPurchases {
    purchases: u64,
    /// Number of purchases that timed out, each of which may have been applied.
    unknown: u64,
    orders: Vec<[u8; ID_BYTES]>,
}

impl AcknowledgedPurchases {
    /// Adds one measurement.
    pub(super) fn bought(&mut self, done: &RunResult, orders: Vec<[u8; ID_BYTES]>) {
        self.purchases += done.acknowledged;
        self.unknown += done.errors.get("timed_out").copied().unwrap_or(0);
        self.unknown += done.errors.get("no_response").copied().unwrap_or(0);
        self.orders.extend(orders);
    }

    /// Reads all orders and the trial balance, and compares them with the acknowledged purchases.
    pub(super) async fn check(
        &self,
        province: &Province,
        shop: &Shop,
        price: i64,
        printer: &mut Printer,
    ) -> Result<(), Failure> {
        let mut violations = Vec::new();
        let distinct: BTreeSet<_> = self.orders.iter().collect();
        if distinct.len() != self.orders.len() {
            violations.push(format!("{} acknowledged orders have only {} ids", self.orders.len(), distinct.len()));
        }
        let endpoints: Vec<_> =
            province.nodes.iter().cycle().take(READERS).map(|node| province.as_auditor(node)).collect();
        let missing = http_load::missing(&endpoints, &self.orders).await;
        match missing {
            Ok(0) => printer.line(format!(
                "  {} orders acknowledged over HTTP were read: none is missing",
                figure(self.orders.len() as u64)
            )),
            Ok(missing) => violations
                .push(format!("{missing} of {} acknowledged orders are missing or not paid", self.orders.len())),
            Err(error) => violations.push(format!("orders could not be looked up: {error}")),
        }
        let ledgers = Ledgers::read(&province.cluster).await;
        let trial_balance =
            ledgers.trial_balances.get(&province.id).ok_or_else(|| Failure::check(ledgers.lagging.join("\n")))?;
        violations.extend(ledgers.permanent_violations());
        violations.extend(self.ledger_violations(trial_balance, shop, price));
        if violations.is_empty() {
            let (debits, purchases) = (yuan(trial_balance.debits), figure(self.purchases));
            printer.line(format!("  debits = credits = {debits}; SPs are owed exactly {purchases} purchases"));
            return Ok(());
        }
        for what in &violations {
            let what = printer.paint(Paint::Error, what);
            printer.line(format!("  ✗ {what}"));
        }
        Err(Failure::check(violations.join("\n")))
    }

    /// Compares what the SPs are owed with the acknowledged purchases.
    fn ledger_violations(&self, trial_balance: &TrialBalance, shop: &Shop, price: i64) -> Option<String> {
        let sps: BTreeSet<String> = shop.sps.iter().map(|sp| format!("sp_payable:{sp}")).collect();
        let owed = -trial_balance.balance(|name| sps.contains(name));
        let least = i128::from(self.purchases) * i128::from(price);
        let most = least + i128::from(self.unknown) * i128::from(price);
        (owed < least || owed > most).then(|| {
            let owed = yuan(owed);
            let least = yuan(least);
            let most = yuan(most);
            format!("SPs are owed {owed}; expected {least}, or up to {most} with unknown outcomes")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lost_or_duplicate_purchase_is_detected() {
        let shop = Shop { products: Vec::new(), roaming_products: Vec::new(), sps: vec!["S1".into()] };
        let trial_balance = |credit: i128| TrialBalance {
            accounts: [("sp_payable:S1".to_owned(), (0, credit)), ("sp_payable:S2".to_owned(), (0, 900))].into(),
            ..TrialBalance::default()
        };
        let ten = AcknowledgedPurchases { purchases: 10, ..AcknowledgedPurchases::default() };
        assert!(ten.ledger_violations(&trial_balance(10), &shop, 1).is_none());
        assert!(ten.ledger_violations(&trial_balance(9), &shop, 1).is_some(), "lost");
        assert!(ten.ledger_violations(&trial_balance(11), &shop, 1).is_some(), "twice");
        let one_unknown = AcknowledgedPurchases { purchases: 10, unknown: 1, ..AcknowledgedPurchases::default() };
        assert!(one_unknown.ledger_violations(&trial_balance(11), &shop, 1).is_none());
    }
}
