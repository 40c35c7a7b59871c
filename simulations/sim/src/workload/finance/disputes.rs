//! Cardholders' disputes, which appear in the bank's files as chargebacks and reversals.

use std::time::Duration;

use mpss_domain::BusinessDay;
use mpss_domain::accounting::Counterparty;
use mpss_domain::rails::call::Subject;
use mpss_runtime::Clock;

use super::FinanceWorkload;
use super::files::is_approved_as;
use crate::world::Midnight;

impl FinanceWorkload {
    /// Shortly before midnight, makes the bank charge back some of the day's top-ups and reverse some chargebacks.
    ///
    /// Purchases are left alone: a chargeback stops their refunds, which the oracles expect to be paid.
    pub(super) async fn dispute(&self, Midnight { day, at }: Midnight) {
        let (rails, random) = (self.country().rails(), self.random(&format!("disputes {day}")));
        self.country().clock().sleep_until(at.saturating_sub(Duration::from_secs(1))).await;
        let top_ups = self.wait_for(|state| {
            let calls = state.calls().filter(|call| matches!(call.subject, Subject::BankTopUp(_)));
            Some(calls.cloned().collect::<Vec<_>>())
        });
        let top_ups = top_ups.await.unwrap_or_default();
        let books = |day: BusinessDay| rails.books_of(&Counterparty::Bank, self.province, day);
        for line in books(day) {
            if top_ups.iter().any(|call| is_approved_as(call, &line))
                && random.chance(600_000)
                && rails.with_bank(|bank| bank.charge_back(self.province, &line.our_id, None)).is_some()
            {
                self.country().tally().count("chargebacks");
            }
        }
        for line in [BusinessDay(day.0 - 1), day].into_iter().flat_map(books) {
            if line.kind == "chargeback"
                && random.chance(300_000)
                && rails.with_bank(|bank| bank.reverse_chargeback(self.province, &line.our_id)).is_some()
            {
                self.country().tally().count("chargebacks reversed");
            }
        }
    }
}
