//! Wallets that move to the UPP amid their owners' orders, transfers and refunds.

use mpss_client::{Request, endpoints};
use mpss_core::amount::yuan;
use mpss_domain::Msisdn;
use mpss_runtime::{Clock, Random};
use serde_json::json;

use super::fixtures::SimSubscriber;
use super::flows::Flow;
use super::newcomers::{BALANCE, SETTLING};
use super::subscriber::SubscriberWorkload;
use crate::world::SeededRandom;

impl SubscriberWorkload {
    /// Moves the subscriber's wallet, a batch with it, or the wallet of a newcomer. A wallet may have moved before.
    pub(super) async fn migrate(&mut self, key: &str, random: &SeededRandom) {
        match random.below(5) {
            0 | 1 => self.migrate_own(key).await,
            2 => self.migrate_batch(key, random).await,
            _ => drop(Box::pin(self.migrate_and_leave(key, random)).await),
        }
    }

    fn open_at_upp(&self, owner: &SimSubscriber) {
        let upp = self.session.country().rails().upp();
        let msisdn: Msisdn = owner.msisdn.parse().expect("a number");
        if upp.debited_from(msisdn).is_none() {
            upp.open_account(msisdn);
        }
    }

    async fn migrate_own(&mut self, key: &str) {
        self.open_at_upp(&self.me);
        let migration = endpoints::migrate_wallet(&self.me.account, self.password);
        if let Some(response) = self.send(Flow::Migrate, self.me.home, key, &migration).await {
            self.track_password(&response);
        }
    }

    /// Has staff move the subscriber's wallet and those of some neighbours, with one approval.
    async fn migrate_batch(&self, key: &str, random: &SeededRandom) {
        let mut accounts = Vec::new();
        for owner in self.fixtures.subscribers.iter().filter(|owner| owner.home == self.me.home) {
            if owner.account == self.me.account || random.chance(300_000) {
                self.open_at_upp(owner);
                accounts.push(owner.account.as_str());
            }
        }
        let batch: Request = Request::post("/v1/wallet-migrations", json!({ "account_ids": accounts }));
        self.send(Flow::Migrate, self.me.home, key, &batch).await;
    }

    /// Has a newcomer move the wallet, and lose the line while a freeze keeps money from the UPP. A refund of the
    /// newcomer's purchase follows.
    async fn migrate_and_leave(&self, key: &str, random: &SeededRandom) -> Option<()> {
        let mut leaver = Box::pin(self.newcomer(key, random)).await?;
        leaver.migrate_own(&format!("{key}-move")).await;
        self.session.country().clock().sleep(SETTLING).await;
        let freeze = endpoints::freeze_account(&leaver.me.account, leaver.password, None);
        leaver.send(Flow::Migrate, self.me.home, &format!("{key}-freeze"), &freeze).await;
        self.as_staff(&format!("{key}-more"), &endpoints::top_up_in_cash(&leaver.me.account, &yuan(BALANCE))).await;
        Box::pin(leaver.return_order(Flow::Refund, &format!("{key}-early"), random)).await;
        Box::pin(leaver.lose_line(key)).await;
        Box::pin(leaver.return_order(Flow::Refund, &format!("{key}-late"), random)).await;
        Some(())
    }
}
