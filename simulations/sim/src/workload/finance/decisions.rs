//! Adjustments and their reversals (accounting 4.3), and settlements (5.5), with maker-checker approval. Makers also
//! try to approve their own requests, and checkers approve twice.

use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::balancing::{Decision, Resolution};
use mpss_domain::accounting::reconciliation::Class;
use mpss_domain::command::{Adjust, DecideApproval, ReverseAdjustment, Settle};
use mpss_domain::{ApprovalId, BusinessDay, Command, Outcome, State};
use mpss_runtime::Clock;

use super::{CHECKER, FinanceWorkload, MAKER};
use crate::world::{Midnight, SeededRandom};

impl FinanceWorkload {
    /// Waits until a file is matched, and resolves some of its differences one by one.
    pub(super) async fn decide_differences(&self, party: &Counterparty, day: BusinessDay) {
        let matched = self.wait_for(|state| {
            let run = state.run_of(party, day).filter(|run| run.result.is_some())?;
            // The agreement resolves calls in doubt.
            let items = state.suspense_items().filter(|row| row.run == Some(run.id) && row.class != Class::InDoubt);
            let items: Vec<_> =
                items.filter(|row| row.class != Class::UndoneHere).map(|row| (row.id, row.class)).collect();
            Some((items, state.sps().next().map(|sp| sp.id)))
        });
        let Some((items, sp)) = matched.await else { return };
        for (difference, class) in items {
            let key = difference.to_string();
            let random = self.random(&format!("decision {key}"));
            self.pause(&random, 1_000).await;
            let resolution = *random.pick(&[
                Resolution::WriteOff,
                Resolution::WriteOff,
                Resolution::WriteOff,
                // Only top-ups are charged back, and they have no SP.
                if class == Class::Chargeback { Resolution::Claim } else { Resolution::ChargeSp },
                Resolution::Claim,
            ]);
            let decisions = vec![Decision { difference, resolution, note: "looked at".to_owned(), sp, msisdn: None }];
            let requested = self.propose_as(MAKER, &key, Command::Adjust(Adjust { decisions })).await;
            let Some(Outcome::Adjustment(adjustment)) = requested else { continue };
            self.check(&key, &random, |state| Some(state.adjustment(adjustment)?.approval)).await;
            if random.chance(250_000) {
                let key = format!("{key} undone");
                let undo = ReverseAdjustment { adjustment, note: "a mistake".to_owned() };
                if let Some(Outcome::Adjustment(reversal)) =
                    self.propose_as(MAKER, &key, Command::ReverseAdjustment(undo)).await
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
            if random.chance(500_000) {
                continue;
            }
            let key = format!("settle {counterparty} {day}");
            let command = Command::Settle(Settle { counterparty: counterparty.clone(), upto_day: day });
            if let Some(Outcome::Settlement(settlement)) = self.propose_as(MAKER, &key, command).await {
                self.check(&key, &random, |state| Some(state.settlement(settlement)?.approval)).await;
            } else {
                // The node may have drawn it first.
                let newest =
                    |state: &State| Some(state.settlements_of(&counterparty).last().and_then(|row| row.approval));
                self.check(&key, &random, newest).await;
            }
        }
    }

    /// Decides the approval request of a row, if it has one; mostly approves. `find` returns `None` until the row exists.
    async fn check(&self, key: &str, random: &SeededRandom, find: impl Fn(&State) -> Option<Option<ApprovalId>>) {
        let Some(approval) = self.wait_for(find).await.flatten() else { return };
        let decision =
            |approved| Command::DecideApproval(Box::new(DecideApproval { approval, approved, reason: String::new() }));
        if random.chance(400_000) {
            self.propose_as(MAKER, &format!("{key} own"), decision(true)).await;
        }
        self.propose_as(CHECKER, &format!("{key} decision"), decision(random.chance(850_000))).await;
        self.propose_as(CHECKER, &format!("{key} decision again"), decision(true)).await;
    }
}
