//! Status queries for messages whose delivery receipt is overdue.

use std::time::Duration;

use mpss_domain::LogTime;
use mpss_domain::sms::receipt::Receipt;
use ractor::ActorRef;

use super::{DispatcherMessage, DispatcherState};
use crate::actors::tasks::{CompletionGuard, Task};

/// Maximum number of messages queried in one pass.
const QUERIES_MAX: usize = 16;

/// Interval between two scans for overdue receipts.
const SCAN_INTERVAL: Duration = Duration::from_secs(5);

impl DispatcherState {
    /// Queries the SMSC about the messages whose receipts are most overdue.
    pub(super) fn query_overdue(&mut self, myself: &ActorRef<DispatcherMessage>) {
        let now = self.now();
        let any_waits = self.context.replica.read(|state| state.awaited_parts().next().is_some());
        if self.querying.is_some() || !any_waits {
            return;
        }
        if now < self.query_from {
            self.timer.set(&self.context.env, self.query_from, myself, DispatcherMessage::Timer);
            return;
        }
        let overdue_ms = self.context.settings.smpp.receipt_overdue_ms;
        let interval = SCAN_INTERVAL.min(Duration::from_millis(overdue_ms));
        self.query_from = now + interval;
        let wall = LogTime(self.context.env.clock.wall_ms());
        let found: Vec<_> = self.context.replica.read(|state| {
            let late = state.awaited_parts().take_while(|(since, ..)| wall.ms_since(*since) >= overdue_ms);
            let named = late.filter_map(|(_, id, at)| {
                let record = state.sms_record(id)?;
                let message = record.parts.get(usize::from(at))?.message.clone()?;
                Some((id, at, record.to, message))
            });
            named.take(QUERIES_MAX).collect()
        });
        self.timer.set(&self.context.env, self.query_from, myself, DispatcherMessage::Timer);
        if found.is_empty() {
            return;
        }
        let queries: Vec<_> =
            found.into_iter().map(|(id, at, to, message)| (self.source_of(id, at), to, message)).collect();
        let report = CompletionGuard::new(myself.clone(), DispatcherMessage::Queried(Vec::new()));
        let smsc = self.smsc.clone();
        let work = async move {
            let mut receipts = Vec::new();
            for (source, to, message) in queries {
                // Without a response the message is queried again later.
                if let Ok(status) = smsc.query(source, message.clone()).await {
                    receipts.push(Receipt { to, message, reference: None, status });
                }
            }
            report.send(DispatcherMessage::Queried(receipts));
        };
        self.querying = Some(Task::start(&self.context.env, "query_sm", Box::pin(work)));
    }
}
