//! Reconciliation after the benchmark: every acknowledged purchase exists, and the ledger holds exactly the
//! acknowledged amount. More would mean a duplicate purchase, less a lost one.

use std::collections::BTreeSet;
use std::time::Duration;

use mpss_client::yuan;
use mpss_harness::launcher::{Ledgers, TrialBalance};

use super::http_load::{self, REFUND, UNKNOWN};
use super::http1::ID_BYTES;
use super::latency::figure;
use super::processes::Province;
use super::proposer::RunResult;
use super::shop::Shop;
use crate::command_line::{Failure, Paint, Printer};

/// Number of connections that read the orders.
const READERS: usize = 192;
/// Number of orders that are read with one token of the auditor, which expires after 15 minutes.
const ORDERS_PER_TOKEN: usize = 50_000;
/// Time for the replicas to reach one log index, and for the clearing to net to zero.
const SETTLING_TIMEOUT: Duration = Duration::from_secs(30);

/// The acknowledged purchases, to be compared with the ledger.
#[derive(Default)]
pub(super) struct AcknowledgedPurchases {
    purchases: u64,
    refunds: u64,
    /// Number of purchases without a final response, each of which may have been applied.
    unknown: u64,
    orders: Vec<[u8; ID_BYTES]>,
}

impl AcknowledgedPurchases {
    /// Adds one measurement.
    pub(super) fn bought(&mut self, done: &RunResult, orders: Vec<[u8; ID_BYTES]>) {
        self.purchases += done.acknowledged;
        self.refunds += done.by_kind.get(REFUND).unwrap_or(&0);
        self.unknown += UNKNOWN.iter().filter_map(|name| done.errors.get(*name)).sum::<u64>();
        self.orders.extend(orders);
    }

    pub(super) const fn purchases(&self) -> u64 {
        self.purchases
    }

    /// Returns the acknowledged orders that their groups do not show as paid, each with the name of its response.
    async fn unconfirmed(
        &self,
        province: &Province,
        printer: &mut Printer,
    ) -> std::io::Result<Vec<([u8; ID_BYTES], String)>> {
        let mut unconfirmed = Vec::new();
        let mut unread = self.orders.clone();
        for group in province.groups() {
            let issuer = format!("-{}-", group.id);
            let orders: Vec<_> = unread.extract_if(.., |id| String::from_utf8_lossy(id).contains(&issuer)).collect();
            for (round, part) in orders.chunks(ORDERS_PER_TOKEN).enumerate() {
                if round > 0 {
                    let [done, all] = [round * ORDERS_PER_TOKEN, orders.len()].map(|count| figure(count as u64));
                    printer.line(format!("  {done} of {all} orders of {} are read", group.id));
                }
                let endpoints: Vec<_> =
                    group.nodes.iter().cycle().take(READERS).map(|node| group.as_auditor(node)).collect();
                unconfirmed.extend(http_load::unconfirmed(&endpoints, part).await?);
            }
        }
        unconfirmed.extend(unread.into_iter().map(|order| (order, "unknown_issuer".to_owned())));
        Ok(unconfirmed)
    }

    /// Reads all orders and the trial balance, and compares them with the acknowledged purchases.
    pub(super) async fn check(&self, province: &Province, shop: &Shop, printer: &mut Printer) -> Result<(), Failure> {
        let mut violations = Vec::new();
        let distinct: BTreeSet<_> = self.orders.iter().collect();
        if distinct.len() != self.orders.len() {
            violations.push(format!("{} acknowledged orders have only {} ids", self.orders.len(), distinct.len()));
        }
        match self.unconfirmed(province, printer).await.as_deref() {
            Ok([]) if self.orders.is_empty() => {}
            Ok([]) => printer.line(format!(
                "  {} orders acknowledged over HTTP were read: none is missing",
                figure(self.orders.len() as u64)
            )),
            Ok(all @ [(order, response), ..]) => violations.push(format!(
                "{} of {} acknowledged orders are not shown as paid, such as {}: {response}",
                all.len(),
                self.orders.len(),
                String::from_utf8_lossy(order)
            )),
            Err(error) => violations.push(format!("orders could not be looked up: {error}")),
        }
        let ledgers = Ledgers::settled(&province.cluster, SETTLING_TIMEOUT).await;
        violations.extend(ledgers.permanent_violations());
        violations.extend(ledgers.clearing.iter().cloned());
        violations.extend(self.ledger_violations(ledgers.trial_balances.values(), shop));
        if violations.is_empty() {
            let [purchases, refunds] = [self.purchases, self.refunds].map(figure);
            printer.line(format!("  debits = credits; SPs are owed {purchases} purchases, less {refunds} refunds"));
            return Ok(());
        }
        for what in &violations {
            let what = printer.paint(Paint::Error, what);
            printer.line(format!("  ✗ {what}"));
        }
        Err(Failure::check(violations.join("\n")))
    }

    /// Compares what the SPs are owed with the acknowledged purchases.
    fn ledger_violations<'a>(&self, groups: impl IntoIterator<Item = &'a TrialBalance>, shop: &Shop) -> Option<String> {
        let sps: BTreeSet<String> = shop.sps.iter().map(|sp| format!("sp_payable:{sp}")).collect();
        let owed: i128 = groups.into_iter().map(|group| -group.balance(|name| sps.contains(name))).sum();
        let price = i128::from(shop.price);
        let least = (i128::from(self.purchases) - i128::from(self.refunds)) * price;
        let most = least + i128::from(self.unknown) * price;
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
        let shop = Shop { price: 1, sps: vec!["S1".into()], ..Shop::default() };
        let trial_balance = |credit: i128| TrialBalance {
            accounts: [("sp_payable:S1".to_owned(), (0, credit)), ("sp_payable:S2".to_owned(), (0, 900))].into(),
            ..TrialBalance::default()
        };
        let ten = AcknowledgedPurchases { purchases: 12, refunds: 2, ..AcknowledgedPurchases::default() };
        assert!(ten.ledger_violations([&trial_balance(10)], &shop).is_none());
        assert!(ten.ledger_violations([&trial_balance(9)], &shop).is_some(), "lost");
        assert!(ten.ledger_violations([&trial_balance(11)], &shop).is_some(), "twice");
        let one_unknown = AcknowledgedPurchases { purchases: 10, unknown: 1, ..AcknowledgedPurchases::default() };
        assert!(one_unknown.ledger_violations([&trial_balance(11)], &shop).is_none());
    }
}
