//! Faults after which finance staff repair the books by hand: a cut of more than a week, and a restore.

use std::time::Duration;

use mpss_domain::command::{CorrectPosition, ResolveTransfer};
use mpss_domain::{Command, Money, ProvinceId, State, Transfer, TransferStatus};
use mpss_runtime::Clock;
use tokio::sync::watch;

use super::Injector;
use crate::scenario::{Injection, Target};
use crate::workload::FinanceWorkload;

/// The jumps of the clocks during a long cut. One of more than three days would raise an alarm.
const JUMPS: u32 = 3;
const JUMP_MS: u64 = 60 * 3_600_000;
/// Time before each jump and after the last one, and between two polls.
const PAUSE: Duration = Duration::from_secs(1);
/// Maximum number of polls for a restore.
const POLLS_MAX: u32 = 30;

impl Injector {
    /// Cuts a province off while the days pass. Staff then end the transfers that have waited for a response.
    pub(super) async fn cut_for_a_week(&self, injection: &Injection) {
        let Target::Province(province) = injection.target else { return self.skip(injection) };
        // The cut outlasts the other faults, because staff rely on it.
        let (end, healed) = watch::channel(false);
        let mut cutter = Self { healed, ..self.clone() };
        let endless = Injection { lasts_ms: u64::MAX, ..injection.clone() };
        let week = async {
            let before: Vec<_> = self.crediting().into_iter().map(|(_, row)| row.id).collect();
            self.country.clock().sleep(Duration::from_millis(injection.lasts_ms)).await;
            let calendar = self.country.calendar();
            for _ in 0..JUMPS {
                calendar.advance_to(calendar.now_in(ProvinceId::NATIONAL).plus_ms(JUMP_MS));
                self.country.clock().sleep(PAUSE).await;
            }
            for (home, row) in self.crediting() {
                let is_credited = |state: &State| state.incoming_transfer(row.id).is_some_and(|row| row.result.is_ok());
                let Some(is_credited) = self.read(row.payee_home, is_credited) else { continue };
                // A request that was sent before the cut may still be applied.
                if is_credited || ([home, row.payee_home].contains(&province) && !before.contains(&row.id)) {
                    let command = Command::ResolveTransfer(ResolveTransfer { transfer: row.id, is_credited });
                    Box::pin(FinanceWorkload::new(&self.session, home).execute(&row.id.to_string(), command)).await;
                }
            }
            end.send_replace(true);
        };
        tokio::join!(Box::pin(cutter.cut_province(&endless, province)), Box::pin(week));
    }

    /// Waits for a restore and a day cut. The national platform and a province then add the same amount to their position.
    pub(super) async fn correct_positions(&self, injection: &Injection) {
        let pair = [ProvinceId::NATIONAL, *self.random.pick(&self.country.plan().provinces[1..])];
        let last_day =
            |state: &State| state.days().last().filter(|_| state.closed_at().is_none()).map(|day| day.cut.day);
        for _ in 0..POLLS_MAX {
            self.country.clock().sleep(PAUSE).await;
            let days = pair.map(|province| self.read(province, last_day).flatten());
            let [Some(one), Some(other)] = days else { continue };
            if !self.country.oracles().has_rolled_back() {
                continue;
            }
            let amount = Money::fen(injection.strength.cast_signed());
            let span = self.begin_span(injection, &pair[1].to_string(), amount.to_string());
            let sides = [(pair[0], pair[1], amount, Money::ZERO), (pair[1], pair[0], Money::ZERO, amount)];
            for (province, peer, due_to, due_from) in sides {
                let command = Command::CorrectPosition(CorrectPosition { peer, day: one.min(other), due_to, due_from });
                Box::pin(FinanceWorkload::new(&self.session, province).execute("correction", command)).await;
            }
            return self.end_span(span);
        }
        self.skip(injection);
    }

    fn read<R>(&self, province: ProvinceId, read: impl FnOnce(&State) -> R) -> Option<R> {
        self.country.read(&self.country.leader(province)?, read)
    }

    /// Returns the transfers that wait for the payee's province, each with the payer's.
    fn crediting(&self) -> Vec<(ProvinceId, Transfer)> {
        let mut all = Vec::new();
        for &home in &self.country.plan().provinces {
            self.read(home, |state| {
                let open = state.transfers().filter(|row| row.status == TransferStatus::Crediting);
                all.extend(open.map(|row| (home, row.clone())));
            });
        }
        all
    }
}
