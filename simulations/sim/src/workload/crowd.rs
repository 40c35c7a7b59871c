//! The random workload beside a workload of whole business days, which may move the clocks only while nothing is pending.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;

use super::api_session::ApiSession;
use super::fixtures::Fixtures;
use super::subscriber::{SubscriberWorkload, WorkloadOptions};

/// Number of days on which the subscribers take turns. The later days are left to what they have started.
const DAYS: u32 = 3;

/// Random subscribers who take a fixed number of turns on each day.
pub(crate) struct Crowd {
    subscribers: Vec<SubscriberWorkload>,
    turns_a_day: u32,
    day: u32,
}

impl Crowd {
    pub(crate) fn new(
        session: &ApiSession,
        fixtures: &Arc<Fixtures>,
        rules: &WorkloadOptions,
        turns_a_day: u32,
    ) -> Self {
        let mut subscribers = Vec::new();
        for me in &fixtures.subscribers {
            subscribers.push(SubscriberWorkload::new(session.clone(), me.clone(), fixtures.clone(), rules.clone()));
        }
        Self { subscribers, turns_a_day, day: 0 }
    }

    /// Runs the turns of the next day.
    pub(super) async fn run_day(&mut self) {
        if self.day == DAYS {
            return;
        }
        let turns = self.day * self.turns_a_day..(self.day + 1) * self.turns_a_day;
        self.day += 1;
        let mut days = Vec::new();
        for subscriber in &mut self.subscribers {
            days.push(Box::pin(subscriber.run(turns.clone(), Duration::MAX)));
        }
        join_all(days).await;
    }
}
