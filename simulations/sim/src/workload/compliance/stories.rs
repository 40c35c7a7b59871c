//! Five suspicious stories, and the crashes that are aimed at their cases. The stories consist of local transfers and
//! payments at a local sign, which no fault can reverse.

use std::time::Duration;

use futures::future::try_join_all;
use mpss_client::compliance::risk;
use mpss_client::endpoints;
use mpss_domain::compliance::risk::{Pattern, RiskSubject};
use mpss_domain::{Money, State};
use mpss_runtime::Clock;
use parking_lot::Mutex;

use super::persons::Role;
use super::scene::{End, HOME, Scene};
use super::{Site, Task};
use crate::oracle::compliance::{Case, Model, STORIES, cases_in};
use crate::oracle::month::{Failure, WORK};
use crate::workload::client::STAFF;

/// Time in which a new leader has searched the journal of a day.
const SEARCH_TIME: Duration = Duration::from_secs(1);
/// Interval between polls of a replica's cases, and their maximum number.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
const POLLS_MAX: u32 = 150;

/// Makes a payment of a story, and returns its id.
async fn paid(payment: Task<'_, End>) -> Result<String, Failure> {
    payment.await?.map_err(|code| (WORK, format!("a payment of a suspicious story gets {code}")))
}

impl Scene<'_> {
    /// Plays all stories. The payers of the last one first finish their own parts.
    pub(super) async fn play_stories(&self) -> Result<(), Failure> {
        let parts: [Task<'_>; 4] = [
            Box::pin(self.pay_large_amounts()),
            Box::pin(self.pay_steadily()),
            Box::pin(self.structure()),
            Box::pin(self.fake_trade()),
        ];
        try_join_all(Vec::from(parts)).await?;
        let mule = self.number(Role::Mule, 0);
        for payer in [Role::Large, Role::Steady, Role::Structurer, Role::FakeBuyer] {
            paid(self.transfer(self.number(payer, 0), mule, Money::yuan(1_300))).await?;
        }
        paid(self.transfer(mule, self.number(Role::Frequent, 0), Money::yuan(4_700))).await?;
        self.expect(Pattern::ManyToOne, mule.msisdn.clone());
        self.expect(Pattern::PassThrough, mule.msisdn.clone());
        Ok(())
    }

    /// Sends three amounts just within the step-up limit. Neither number alone completes the pattern.
    async fn structure(&self) -> Result<(), Failure> {
        let (first, second) = (self.number(Role::Structurer, 0), self.number(Role::Structurer, 1));
        for (payer, yuan) in [(first, 900), (second, 950), (first, 1_000)] {
            paid(self.transfer(payer, self.number(Role::Frequent, 0), Money::yuan(yuan))).await?;
        }
        self.expect(Pattern::Structuring, format!("{} {}", first.msisdn, second.msisdn));
        Ok(())
    }

    /// Makes ten equal payments to the shop, which refunds a part of three.
    async fn fake_trade(&self) -> Result<(), Failure> {
        for nth in 0..10 {
            let order = paid(self.pay_at_sign(self.number(Role::FakeBuyer, 0), HOME, Money::fen(777))).await?;
            if nth < 3 {
                let refund = endpoints::refund_order(&order, "1.00", "buyer asked");
                Box::pin(self.sites[HOME].client.call(STAFF, &refund)).await?;
            }
        }
        self.expect(Pattern::FakeTrade, self.shops[HOME].sp.to_string());
        self.expect(Pattern::MerchantRefunds, self.shops[HOME].sp.to_string());
        Ok(())
    }

    fn expect(&self, pattern: Pattern, subject: String) {
        self.model.lock().stories.entry(self.sites[HOME].client.province).or_default().insert((pattern, subject, 1));
    }

    /// Crashes the leader before and after the last cases are raised. Each new leader searches the journal again.
    pub(super) async fn raise_cases(&self) -> Result<(), Failure> {
        const COUNTER: &str = "crashes during the search for patterns";
        let (site, sp) = (self.sites[HOME], self.shops[HOME].sp);
        let planted = self.model.lock().stories[&site.client.province].len();
        Box::pin(site.client.crash_when(COUNTER, &|_: &State| true)).await?;
        Box::pin(site.client.crash_when(COUNTER, &move |state: &State| state.risk_cases().count() >= planted)).await?;

        let state = site.client.idle_state().await?;
        let case = state.risk_cases_of(RiskSubject::Sp(sp)).next().map(|case| case.id.to_string());
        if let Some(case) = case {
            Box::pin(site.client.call(STAFF, &risk::decide(&case, "confirmed", "the orders are not real"))).await?;
            site.wait_until("a grade for the shop", &move |state: &State| state.grade_of(sp).is_some()).await?;
            self.country().tally().count("grades lowered by a case");
        }
        self.country().clock().sleep(SEARCH_TIME).await;
        Ok(())
    }
}

impl Site {
    /// Checks that every replica has one case with one hit for each story, and no other case.
    pub(super) async fn check_cases(&self, model: &Mutex<Model>) -> Result<(), Failure> {
        let (country, province) = (self.client.country(), self.client.province);
        let expected: Vec<Case> = model.lock().stories.get(&province).into_iter().flatten().cloned().collect();
        // The random workload may return enough of its orders for a case of its own.
        let found_in = |state: &State| {
            let mut cases = cases_in(state);
            cases.retain(|(_, subject, _)| !self.crowd_sps.contains(subject));
            cases
        };
        for machine in country.names_of(province) {
            // The replica may be down or behind.
            let mut polls = 0;
            while country.read(&machine, found_in).as_ref() != Some(&expected) {
                polls += 1;
                if polls > POLLS_MAX {
                    let found = country.read(&machine, found_in);
                    return Err((STORIES, format!("{machine} has the cases {found:?}, not {expected:?}")));
                }
                country.clock().sleep(POLL_INTERVAL).await;
            }
        }
        Ok(())
    }
}
