//! Adjustments and their reversals (accounting 4.3), and settlements (5.5), with maker-checker approval. Makers also
//! try to approve their own requests, and checkers approve twice.

use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::balancing::{Decision, Way};
use mpss_domain::accounting::reconciliation::Class;
use mpss_domain::command::{Adjust, DecideAct, ReverseAdjustment, Settle};
use mpss_domain::{ActId, BusinessDay, Outcome, State, Verb};
use mpss_runtime::Clock;

use super::{CHECKER, FinanceDesk, MAKER};
use crate::world::{Midnight, SeededRandom};

impl FinanceDesk {
    /// Waits until a file is matched, and resolves some of its differences one by one.
    pub(super) async fn decide_differences(&self, party: &Counterparty, day: BusinessDay) {
        let matched = self.wait_for(|state| {
            let run = state.run_of(party, day).filter(|run| run.result.is_some())?;
            // The agreement resolves calls in doubt.
            let items = state.suspense_items().filter(|row| row.run == Some(run.id) && row.class != Class::InDoubt);
            let items: Vec<_> = items.filter(|row| row.class != Class::UndoneHere).map(|row| row.id).collect();
            Some((items, state.sps().next().map(|sp| sp.id)))
        });
        let Some((items, sp)) = matched.await else { return };
        for difference in items {
            let key = difference.to_string();
            let random = self.random(&format!("decision {key}"));
            self.pause(&random, 1_000).await;
            let way = *random.pick(&[Way::WriteOff, Way::WriteOff, Way::WriteOff, Way::SpBears, Way::Claim]);
            let decisions = vec![Decision { difference, way, note: "looked at".to_owned(), sp }];
            let asked = self.ask_as(MAKER, &key, Verb::Adjust(Adjust { decisions })).await;
            let Some(Outcome::Adjustment(adjustment)) = asked else { continue };
            self.check(&key, &random, |state| Some(state.adjustment(adjustment)?.approval)).await;
            if random.happens(250_000) {
                let key = format!("{key} undone");
                let undo = ReverseAdjustment { adjustment, note: "a mistake".to_owned() };
                if let Some(Outcome::Adjustment(reversal)) =
                    self.ask_as(MAKER, &key, Verb::ReverseAdjustment(undo)).await
                {
                    self.check(&key, &random, |state| Some(state.adjustment(reversal)?.approval)).await;
                }
            }
        }
    }

    /// Settles with some counterparties up to a day, soon after it has ended.
    pub(super) async fn settle(&self, Midnight { day, at }: Midnight) {
        let random = self.random(&format!("settling {day}"));
        self.country().clock().sleep_until(at).await;
        self.pause(&random, 10_000).await;
        let parties = self.wait_for(|state| {
            let parties = state.parties().map(|party| party.counterparty.clone()).filter(Counterparty::is_settled);
            (state.open_day() > day).then(|| parties.collect::<Vec<_>>())
        });
        for counterparty in parties.await.unwrap_or_default() {
            if random.happens(500_000) {
                continue;
            }
            let key = format!("settle {counterparty} {day}");
            let asked = self.ask_as(MAKER, &key, Verb::Settle(Settle { counterparty, upto_day: day })).await;
            let Some(Outcome::Settlement(settlement)) = asked else { continue };
            self.check(&key, &random, |state| Some(state.settlement(settlement)?.approval)).await;
        }
    }

    /// Decides the approval request of a row, if it has one; mostly approves. `find` returns `None` until the row exists.
    async fn check(&self, key: &str, random: &SeededRandom, find: impl Fn(&State) -> Option<Option<ActId>>) {
        let Some(act) = self.wait_for(find).await.flatten() else { return };
        let decision = |approved| Verb::DecideAct(Box::new(DecideAct { act, approved, reason: String::new() }));
        if random.happens(400_000) {
            self.ask_as(MAKER, &format!("{key} own"), decision(true)).await;
        }
        self.ask_as(CHECKER, &format!("{key} decision"), decision(random.happens(850_000))).await;
        self.ask_as(CHECKER, &format!("{key} decision again"), decision(true)).await;
    }
}
