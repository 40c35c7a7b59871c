//! The steps that state a race: faults at named messages, requests that start together, and the end of a day.

use std::time::Duration;

use futures::future::{Either, select};
use mpss_client::endpoints;
use mpss_domain::LogTime;
use mpss_domain::accounting::days::DayStatus;
use mpss_routing::PeerReply;
use mpss_runtime::BoxFuture;
use tokio::sync::oneshot;

use super::{Interpreter, Verdict};
use crate::interception::{Action, Carriage, MessageKind, MessageName, Route, Rule, RuleId, Selector};
use crate::result::Party;
use crate::script::step::Step;
use crate::test_bed::{ApiCall, Caller, Fault};

/// The time after which the sender of a step's request tries again, if a rule has held or dropped it.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the messages named `name` between the provinces that `step` gives.
fn selector(step: &Step, name: MessageName) -> Selector {
    Selector { name, from: step.province("from"), to: step.province("to") }
}

/// Describes a step that has waited for a message in vain.
pub(super) fn never_sent(step: &Step) -> String {
    let skipped = step.count("skip").map(|count| format!(" after the {count} that it skips")).unwrap_or_default();
    let name = step.get("at").unwrap_or(step.name());
    match step.count("times") {
        Some(times @ 2..) => format!("{name} was sent fewer than {times} times{skipped}"),
        _ => format!("no {name} was sent{skipped}"),
    }
}

impl<'a> Interpreter<'a> {
    /// Returns the result of `future`, or `None` after `timeout`.
    pub(super) async fn within<T>(&self, timeout: Duration, future: impl Future<Output = T> + Send) -> Option<T> {
        match select(Box::pin(future), self.bed.clock().sleep(timeout)).await {
            Either::Left((result, _)) => Some(result),
            Either::Right(_) => None,
        }
    }

    /// Sends a request once. Unless it only observes the flow, it is the message `request`.
    pub(super) async fn transmit(&self, call: ApiCall) -> Option<PeerReply> {
        let bed = self.bed;
        if call.is_check {
            return bed.send(call).await;
        }
        let route = Route { kind: MessageKind::Request, from: call.caller.party(), to: Party::province(call.province) };
        let send = move || -> BoxFuture<'a, _> {
            let response = bed.send(call.clone());
            Box::pin(async move { response.await.ok_or(()) })
        };
        let carriage = Carriage { send: Box::new(send), late: Box::new(|_| ()), timeout: REQUEST_TIMEOUT };
        let response: BoxFuture<'_, _> =
            Box::pin(self.interceptor.carry(route, carriage, |task| drop(self.background.spawn(task))));
        response.await?.ok()
    }

    /// Adds the rule of a step that waits for a message. The result says whether its fault has begun.
    pub(super) fn arm(&mut self, step: &'a Step) -> oneshot::Receiver<Result<(), String>> {
        let name = step.awaited_message().expect("the step has a message");
        let lasts = step.duration("for");
        let action = match step.keyword() {
            "hold" => Action::Hold,
            "drop" => Action::Drop,
            "duplicate" if step.get("copy").is_some() => Action::DuplicateLate,
            "duplicate" => Action::Duplicate,
            _ => Action::Trigger,
        };
        let hits_all = action == Action::Hold || (action == Action::Drop && lasts.is_some());
        let times = step.count("times");
        let id = self.interceptor.add(Rule {
            selector: selector(step, name),
            action,
            skip: step.count("skip").unwrap_or(0),
            times: times.or((!hits_all).then_some(1)),
            text: step.text.clone(),
        });
        match (action, lasts) {
            (Action::Hold, Some(_)) => self.delays.push(id),
            (Action::Hold | Action::DuplicateLate, None) => self.holds.push((step, id)),
            _ => {}
        }
        if matches!(action, Action::Duplicate | Action::DuplicateLate) {
            self.duplicates.push((step, id));
        }
        let this = self.clone();
        self.background.spawn(async move {
            if !this.interceptor.has_hit(id, 1).await {
                return Err(never_sent(step));
            }
            if action == Action::Trigger {
                let started = this.start_fault(step).await;
                this.end_after(id, Duration::ZERO);
                return started;
            }
            if let Some(lasts) = lasts {
                this.end_after(id, lasts);
            }
            if this.interceptor.has_hit(id, times.unwrap_or(1)).await { Ok(()) } else { Err(never_sent(step)) }
        })
    }

    fn end_after(&self, id: RuleId, lasts: Duration) {
        let due = self.bed.clock().sleep(lasts);
        let interceptor = self.interceptor.clone();
        drop(self.background.spawn(async move {
            due.await;
            interceptor.end(&[id]).await
        }));
    }

    /// Starts the fault of a `cut`, `crash`, `pause` or `outage` step.
    pub(super) async fn start_fault(&self, step: &Step) -> Result<(), String> {
        let lasts = step.duration("for");
        if let Some(fault) = step.fault() {
            if let Fault::Cut(province) = fault {
                self.interceptor.note_cut(province, lasts);
            }
            return self.bed.inject(fault, lasts).await;
        }
        let partner = match step.name() {
            "bank" => Party::Bank,
            "ismp" => Party::Ismp,
            "recharge" => Party::RechargePlatform,
            "smsc" => Party::Smsc,
            _ => Party::Upp,
        };
        let id = self.interceptor.begin_outage(partner, format!("outage {}", step.name()));
        if let Some(due) = lasts.map(|lasts| self.bed.clock().sleep(lasts)) {
            let interceptor = self.interceptor.clone();
            drop(self.background.spawn(async move {
                due.await;
                interceptor.end_outages(Some(id));
            }));
        }
        Ok(())
    }

    /// Ends the faults that have begun. The nodes are back before the held messages arrive.
    pub(super) async fn heal(&self, step: &Step) -> Result<(), String> {
        self.bed.heal().await?;
        let released = self.within(self.timeout_of(step), self.interceptor.end_begun(&self.delays)).await;
        released.ok_or_else(|| "a released message has got no response".to_owned())
    }

    /// Waits until the messages are held, releases them, and waits until their receivers have responded.
    pub(super) async fn release(&mut self, step: &Step) -> Verdict {
        let name = step.name();
        let timeout = self.timeout_of(step);
        let mut ids = Vec::new();
        for (hold, id) in Vec::from_iter(self.holds.extract_if(.., |(hold, _)| hold.name() == name)) {
            if self.within(timeout, self.interceptor.has_hit(id, hold.count("times").unwrap_or(1))).await != Some(true)
            {
                return Err(never_sent(hold));
            }
            ids.push(id);
        }
        match self.within(timeout, self.interceptor.end(&ids)).await {
            None => Err(format!("the released {name} has got no response; is its sender paused?")),
            Some(0) => Err(format!(
                "no {name} has arrived: its sender has crashed, its receiver is unreachable, or heal has released it"
            )),
            Some(count) => Ok(format!("{count} arrived")),
        }
    }

    /// Waits until a message has been sent since the last request began.
    pub(super) async fn await_message(&self, step: &Step) -> Verdict {
        let selector = selector(step, step.name().parse().expect("validated"));
        let sent = self.within(self.timeout_of(step), self.interceptor.sent(selector)).await;
        sent.map(|()| "sent".to_owned()).ok_or_else(|| never_sent(step))
    }

    /// Does for the steps of a `together` block what each would otherwise do first, and two of them twice.
    pub(super) async fn prepare(&mut self, block: &[Step]) -> Result<(), String> {
        for step in block {
            match step.keyword() {
                "upp-pay" | "upp-reverse" => drop(self.upp_order(step)),
                "sp-charge" | "sp-reverse" | "sp-refund" | "award" => drop(self.signing_sp(step).await?),
                _ => {}
            }
        }
        Ok(())
    }

    /// Takes over what a copy of this interpreter has learnt from its request.
    pub(super) fn merge(&mut self, fork: Self) {
        for (name, theirs) in fork.subscribers {
            let ours = self.subscribers.entry(name).or_insert_with(|| theirs.clone());
            for account in theirs.accounts {
                if !ours.accounts.contains(&account) {
                    ours.accounts.push(account);
                }
            }
            ours.first_balances.extend(theirs.first_balances);
        }
        self.sps.extend(fork.sps);
        self.objects.extend(fork.objects);
        self.offers.extend(fork.offers);
        self.names.extend(fork.names);
        self.codes.extend(fork.codes);
        self.read_codes.extend(fork.read_codes);
    }

    /// Moves the business clocks to midnight and waits for the certificates or, with `after=`, to that long before it.
    pub(super) async fn close_day(&mut self, step: &Step) -> Verdict {
        let now = LogTime(self.bed.clock().wall_ms());
        let day = now.business_day();
        let early_ms = step.duration("after").map_or(0, |after| u64::try_from(after.as_millis()).unwrap_or(u64::MAX));
        self.bed.advance_clocks(LogTime(day.next().start().0.saturating_sub(early_ms)).max(now))?;
        self.closed_day = Some(day);
        if step.get("after").is_some() {
            return Ok(String::new());
        }
        let deadline = self.deadline(step);
        loop {
            let verdict = self.check_day(DayStatus::Certified.name()).await;
            if verdict.is_ok() || !deadline.pause().await {
                return verdict;
            }
        }
    }

    /// Checks that the day of the last `close-day` has one of `statuses`, separated by `|`, in every province.
    pub(super) async fn check_day(&self, statuses: &str) -> Verdict {
        let day = self.closed_day.expect("validated").to_string();
        let mut holds = true;
        let mut actual = Vec::new();
        for &province in self.provinces {
            let body = self.read(province, Caller::Staff, endpoints::accounting_day(&day)).await?;
            let status = body["status"].as_str().unwrap_or("(none)");
            holds &= statuses.split('|').any(|wanted| wanted == status);
            actual.push(format!("{status} in {province}"));
        }
        let actual = format!("{day} is {}", actual.join(", "));
        if holds { Ok(actual) } else { Err(actual) }
    }
}
