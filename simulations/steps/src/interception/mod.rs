//! Holds, drops and duplicates named messages.
//!
//! ```text
//!  node ─▶ Interceptor ─▶ the node's own client ─▶ simulated or real network ─▶ province or partner
//! ```
//!
//! The simulator and real nodes [install](Interceptor::install) the same code around a node's clients, so a step means
//! the same on both. A message waits in a task of its sender: it outlives the sender's timeout, but not its crash.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{join, join_all};
use mpss_domain::ProvinceId;
use mpss_runtime::BoxFuture;
use tokio::sync::oneshot::error::RecvError;
use tokio::sync::{oneshot, watch};
use tokio::time::Instant;

use crate::result::{FaultPeriod, NamedMessage, Party};

mod links;
mod message;
#[cfg(test)]
mod tests;

pub use message::{MessageKind, MessageName};

/// The rules of the running script, and the messages that it has caused. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Interceptor {
    /// `None` between scripts.
    state: Arc<watch::Sender<Option<State>>>,
}

/// The kind of a request and its two ends.
#[derive(Debug, Clone)]
pub(crate) struct Route {
    pub(crate) kind: MessageKind,
    pub(crate) from: Party,
    pub(crate) to: Party,
}

/// The messages that a step names. The provinces are those of the request, also for a response.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Selector {
    pub(crate) name: MessageName,
    pub(crate) from: Option<ProvinceId>,
    pub(crate) to: Option<ProvinceId>,
}

impl Selector {
    fn selects(&self, name: MessageName, sender: &Party, receiver: &Party) -> bool {
        let is = |party: &Party, wanted: Option<ProvinceId>| wanted.is_none_or(|id| *party == Party::province(id));
        self.name == name && is(sender, self.from) && is(receiver, self.to)
    }
}

/// What a rule does to a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Action {
    /// The message waits until the rule ends.
    Hold,
    /// Like [`Action::Hold`], while another fault begins. It leaves the message to the other rules, too.
    Trigger,
    /// The message is lost.
    Drop,
    /// The request arrives twice at once.
    Duplicate,
    /// The request arrives a second time when the rule ends.
    DuplicateLate,
}

/// What a step asks of the interceptor. It applies to the requests that are sent after the step, and to the responses
/// to those that are sent or released after it. Of several rules, the first hits a message, and the others wait for the next.
#[derive(Debug, Clone)]
pub(crate) struct Rule {
    pub(crate) selector: Selector,
    pub(crate) action: Action,
    /// The number of selected messages that pass first.
    pub(crate) skip: u32,
    /// The number of messages that it hits; `None` for all.
    pub(crate) times: Option<u32>,
    /// Its name in the list of faults.
    pub(crate) text: String,
}

/// The position of a rule among those of its script.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RuleId(usize);

/// The position of an outage among those of its script.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct OutageId(usize);

/// Given to a message at its release. It is used once the receiver has responded, and dropped if it has not.
type Ticket = oneshot::Sender<()>;

#[derive(Debug)]
struct ActiveRule {
    rule: Rule,
    /// The number of messages that it has selected, including those that it has not hit.
    selected: u32,
    hits: u32,
    /// The number of requests that it has duplicated and whose two copies have got a response.
    duplicates: u32,
    /// The times of its first and last effect, in ms.
    period: Option<(u64, u64)>,
    has_ended: bool,
    /// The held messages, with their positions among those of the script.
    held: Vec<(usize, oneshot::Sender<Ticket>)>,
}

#[derive(Debug)]
struct State {
    start: Instant,
    /// The time of `start` on the test bed's clock, in ms.
    start_ms: u64,
    rules: Vec<ActiveRule>,
    outages: Vec<(Party, FaultPeriod)>,
    /// The provinces that are cut off, each with the end of its cut if that is known.
    cuts: Vec<(Party, Option<Instant>)>,
    messages: Vec<NamedMessage>,
    /// The line of the last [mark](Interceptor::mark).
    line: usize,
}

/// What happens to one message.
#[derive(Default)]
struct Fate {
    /// The position of the message among those of its script.
    number: usize,
    /// The action of the rule or outage that has hit it, apart from triggers.
    action: Option<Action>,
    /// The rule of that action.
    rule: Option<RuleId>,
    /// The releases that it waits for.
    holds: Vec<oneshot::Receiver<Ticket>>,
    /// The release that its copy waits for.
    late_copy: Option<oneshot::Receiver<Ticket>>,
}

impl State {
    fn now_ms(&self) -> u64 {
        self.start_ms + u64::try_from(self.start.elapsed().as_millis()).unwrap_or_default()
    }

    fn is_down(&self, partner: &Party) -> bool {
        self.outages.iter().any(|(down, period)| down == partner && period.to_ms.is_none())
    }

    fn is_cut(&self, Route { from, to, .. }: &Route) -> bool {
        let is_between_provinces = matches!((from, to), (Party::Node { .. }, Party::Node { .. }));
        let lasting = self.cuts.iter().filter(|(_, end)| end.is_none_or(|end| Instant::now() < end));
        is_between_provinces && lasting.map(|(province, _)| province).any(|province| [from, to].contains(&province))
    }

    /// Records a request, or the response to request number `request`, and applies the first `rules` to it.
    fn send(&mut self, route: &Route, request: Option<usize>, rules: usize) -> Fate {
        let Route { kind, from, to } = route.clone();
        let name = MessageName { kind, is_response: request.is_some() };
        let sent_ms = self.now_ms();
        let action = (!name.is_response && self.is_down(&to)).then_some(Action::Drop);
        let mut fate = Fate { number: self.messages.len(), action, ..Fate::default() };
        let request = request.unwrap_or(fate.number);
        for (id, active) in self.rules.iter_mut().enumerate().take(rules).filter(|(_, active)| !active.has_ended) {
            if active.rule.selector.selects(name, &from, &to) {
                active.apply(RuleId(id), &mut fate, sent_ms);
            }
        }
        let is_hit = fate.action.is_some();
        self.messages.push(NamedMessage { name, from, to, sent_ms, request, line: self.line, is_hit });
        fate
    }
}

impl ActiveRule {
    fn apply(&mut self, id: RuleId, fate: &mut Fate, now_ms: u64) {
        let Rule { action, skip, times, .. } = self.rule;
        self.selected = self.selected.saturating_add(1);
        let is_taken = fate.action.is_some() && action != Action::Trigger;
        if self.selected <= skip || times == Some(self.hits) || is_taken {
            return;
        }
        self.hits = self.hits.saturating_add(1);
        self.period.get_or_insert((now_ms, now_ms)).1 = now_ms;
        if action != Action::Trigger {
            fate.action = Some(action);
            fate.rule = Some(id);
        }
        let number = fate.number;
        let mut hold = || {
            let (sender, released) = oneshot::channel();
            self.held.push((number, sender));
            released
        };
        match action {
            Action::Hold | Action::Trigger => fate.holds.push(hold()),
            Action::DuplicateLate => fate.late_copy = Some(hold()),
            Action::Drop | Action::Duplicate => {}
        }
    }

    /// Ends the rule, and returns the messages that it holds.
    fn end(&mut self, now_ms: u64) -> Vec<(usize, oneshot::Sender<Ticket>)> {
        let lasts_until_now = !self.has_ended && (self.rule.times.is_none() || !self.held.is_empty());
        if let Some((_, last_ms)) = self.period.as_mut().filter(|_| lasts_until_now) {
            *last_ms = now_ms;
        }
        self.has_ended = true;
        std::mem::take(&mut self.held)
    }
}

/// How a request travels, for [`Interceptor::carry`].
pub(crate) struct Carriage<'a, R, E> {
    /// Sends the request once.
    pub(crate) send: Box<dyn Fn() -> BoxFuture<'a, Result<R, E>> + Send + Sync + 'a>,
    /// Takes a response for which the sender no longer waits.
    pub(crate) late: Box<dyn Fn(R) + Send + Sync + 'a>,
    /// The time for which the sender waits for a message that a rule may hit.
    pub(crate) timeout: Duration,
}

impl Interceptor {
    /// Starts a script without rules. `now_ms` is the time on the test bed's clock.
    pub(crate) fn begin(&self, now_ms: u64) {
        self.state.send_replace(Some(State {
            start: Instant::now(),
            start_ms: now_ms,
            rules: Vec::new(),
            outages: Vec::new(),
            cuts: Vec::new(),
            messages: Vec::new(),
            line: 0,
        }));
    }

    /// Ends the script, and returns its messages and the periods of its rules and outages.
    pub(crate) fn finish(&self) -> (Vec<NamedMessage>, Vec<FaultPeriod>) {
        let Some(state) = self.state.send_replace(None) else { return Default::default() };
        let period = |active: ActiveRule| {
            let (from_ms, to_ms) = active.period.filter(|_| active.rule.action != Action::Trigger)?;
            Some(FaultPeriod { from_ms, to_ms: Some(to_ms), text: active.rule.text })
        };
        let outages = state.outages.into_iter().map(|(partner, mut period)| {
            let during = period.from_ms..=period.to_ms.unwrap_or(u64::MAX);
            if !state.messages.iter().any(|message| message.to == partner && during.contains(&message.sent_ms)) {
                period.text.push_str(" (no request was sent to it meanwhile)");
            }
            period
        });
        let periods = state.rules.into_iter().filter_map(period).chain(outages).collect();
        (state.messages, periods)
    }

    fn change<R: Default>(&self, change: impl FnOnce(&mut State) -> R) -> R {
        let mut result = R::default();
        self.state.send_modify(|state| result = state.as_mut().map(change).unwrap_or_default());
        result
    }

    fn is(&self, holds: impl FnOnce(&State) -> bool) -> bool {
        self.state.borrow().as_ref().is_some_and(holds)
    }

    async fn wait_for(&self, holds: impl Fn(&State) -> bool) {
        // The sender is `self.state`, which outlives the wait.
        let _ = self.state.subscribe().wait_for(|state| state.as_ref().is_some_and(&holds)).await;
    }

    /// Attributes the further messages to the step on `line`.
    pub(crate) fn mark(&self, line: usize) {
        self.change(|state| state.line = line);
    }

    /// Adds a rule.
    pub(crate) fn add(&self, rule: Rule) -> RuleId {
        RuleId(self.change(|state| {
            let held = Vec::new();
            state.rules.push(ActiveRule {
                rule,
                selected: 0,
                hits: 0,
                duplicates: 0,
                period: None,
                has_ended: false,
                held,
            });
            state.rules.len() - 1
        }))
    }

    /// Loses every request to `partner` from now on, including those that are held. `text` names the outage.
    pub(crate) fn begin_outage(&self, partner: Party, text: String) -> OutageId {
        OutageId(self.change(|state| {
            state.outages.push((partner, FaultPeriod { from_ms: state.now_ms(), to_ms: None, text }));
            state.outages.len() - 1
        }))
    }

    /// Notes that the test bed cuts `province` off, for `lasts` or until [`Self::end_begun`]. A held response waits at
    /// the requester, where the test bed's network can no longer lose it.
    pub(crate) fn note_cut(&self, province: ProvinceId, lasts: Option<Duration>) {
        self.change(|state| state.cuts.push((Party::province(province), lasts.map(|lasts| Instant::now() + lasts))));
    }

    /// Ends one outage, or all.
    pub(crate) fn end_outages(&self, only: Option<OutageId>) {
        self.change(|state| {
            let now_ms = state.now_ms();
            for (index, (_, period)) in state.outages.iter_mut().enumerate() {
                if only.is_none_or(|id| id.0 == index) {
                    period.to_ms.get_or_insert(now_ms);
                }
            }
        });
    }

    /// Waits until a rule has hit `count` messages. Returns `false` if it ends first.
    pub(crate) async fn has_hit(&self, id: RuleId, count: u32) -> bool {
        self.wait_for(|state| state.rules[id.0].hits >= count || state.rules[id.0].has_ended).await;
        self.is(|state| state.rules[id.0].hits >= count)
    }

    /// Waits until both copies of `count` requests that a rule has duplicated have got a response.
    pub(crate) async fn duplicated(&self, id: RuleId, count: u32) {
        self.wait_for(|state| state.rules[id.0].duplicates >= count).await;
    }

    /// Waits until a rule has ended.
    pub(crate) async fn ended(&self, id: RuleId) {
        self.wait_for(|state| state.rules[id.0].has_ended).await;
    }

    /// Waits until a selected message has been sent since the last mark.
    pub(crate) async fn sent(&self, selector: Selector) {
        self.wait_for(|state| {
            let mut recent = state.messages.iter().rev().take_while(|message| message.line == state.line);
            recent.any(|message| selector.selects(message.name, &message.from, &message.to))
        })
        .await;
    }

    /// Ends rules, and releases their messages in order, each after the response to the one before. Returns the number of
    /// those that have reached their receiver. If the future is dropped, the others are released at once.
    pub(crate) async fn end(&self, ids: &[RuleId]) -> usize {
        self.end_where(|id, _| ids.contains(&id)).await
    }

    /// Like [`Self::end`], for the outages, the cuts and all rules that have hit a message, except `kept`.
    pub(crate) async fn end_begun(&self, kept: &[RuleId]) {
        self.change(|state| state.cuts.clear());
        self.end_outages(None);
        self.end_where(|id, active| active.hits > 0 && !kept.contains(&id)).await;
    }

    /// Like [`Self::end`], for all outages and rules.
    pub(crate) async fn end_all(&self) {
        self.end_outages(None);
        self.end_where(|_, _| true).await;
    }

    async fn end_where(&self, is_chosen: impl Fn(RuleId, &ActiveRule) -> bool) -> usize {
        let mut held: Vec<_> = self.change(|state| {
            let now_ms = state.now_ms();
            let chosen = state.rules.iter_mut().enumerate().filter(|(id, active)| is_chosen(RuleId(*id), active));
            chosen.flat_map(|(_, active)| active.end(now_ms)).collect()
        });
        held.sort_by_key(|(number, _)| *number);
        let mut arrived = 0;
        for (_, release) in held {
            let (ticket, used) = oneshot::channel();
            // The message is gone if its sender has crashed.
            drop(release.send(ticket));
            arrived += usize::from(used.await.is_ok());
        }
        arrived
    }

    fn may_hit(&self, Route { kind, from, to }: &Route) -> bool {
        let names = [MessageName::request(*kind), MessageName::response(*kind)];
        let selects = |rule: &Rule| names.iter().any(|name| rule.selector.selects(*name, from, to));
        self.is(|state| {
            state.is_down(to) || state.rules.iter().any(|active| !active.has_ended && selects(&active.rule))
        })
    }

    /// Sends a request under the rules. Returns `None` if a rule has kept the response away until the timeout.
    /// `spawn` runs a task of the sender.
    pub(crate) async fn carry<'a, R: Send + 'a, E: Send + 'a>(
        &self,
        route: Route,
        carriage: Carriage<'a, R, E>,
        spawn: impl FnOnce(BoxFuture<'a, ()>),
    ) -> Option<Result<R, E>> {
        let deadline = Instant::now() + carriage.timeout;
        let may_hit = self.may_hit(&route);
        let fate = self.change(|state| state.send(&route, None, usize::MAX));
        if !may_hit {
            let result = (carriage.send)().await;
            if result.is_ok() {
                self.change(|state| state.send(&route, Some(fate.number), 0));
            }
            return Some(result);
        }
        let (sender, response) = oneshot::channel();
        spawn(Box::pin(self.clone().travel(route, fate, carriage, sender)));
        let result = tokio::time::timeout_at(deadline, response).await.ok().and_then(Result::ok);
        if result.is_none() {
            // The sender cannot tell a lost message from a slow one.
            tokio::time::sleep_until(deadline).await;
        }
        result
    }

    async fn travel<R, E>(
        self,
        route: Route,
        request: Fate,
        Carriage { send, late, .. }: Carriage<'_, R, E>,
        sender: oneshot::Sender<Result<R, E>>,
    ) {
        let is_down = || self.is(|state| state.is_down(&route.to));
        let tickets = join_all(request.holds).await;
        if request.action == Some(Action::Drop) || is_down() {
            return;
        }
        let rules = self.change(|state| state.rules.len());
        let (result, copy) = match request.action {
            // The client of the bank matches responses by trace number, so it cannot await two with the same.
            Some(Action::Duplicate) if route.to == Party::Bank => {
                let first = send().await;
                (first, send().await.ok())
            }
            Some(Action::Duplicate) => join(send(), send().map(Result::ok)).await,
            _ => (send().await, None),
        };
        let has_arrived = result.is_ok();
        let count_duplicate = || {
            if let Some(RuleId(id)) = request.rule.filter(|_| has_arrived) {
                self.change(|state| state.rules[id].duplicates += 1);
            }
        };
        if copy.is_some() {
            count_duplicate();
        }
        let mut response = Fate::default();
        if has_arrived {
            response = self.change(|state| state.send(&route, Some(request.number), rules));
            confirm(tickets);
        } else {
            drop(tickets);
        }
        let respond = async {
            let tickets = join_all(response.holds).await;
            if !tickets.is_empty() && self.is(|state| state.is_cut(&route)) {
                return;
            }
            confirm(tickets);
            if response.action != Some(Action::Drop)
                && let Err(Ok(unwanted)) = sender.send(result)
            {
                late(unwanted);
            }
            copy.into_iter().for_each(&late);
        };
        let repeat = async {
            let Some(released) = request.late_copy else { return };
            let ticket = released.await;
            if !is_down()
                && let Ok(response) = send().await
            {
                count_duplicate();
                confirm([ticket]);
                late(response);
            }
        };
        join(respond, repeat).await;
    }
}

/// Tells the steps that have released a message that it has arrived.
fn confirm(tickets: impl IntoIterator<Item = Result<Ticket, RecvError>>) {
    for ticket in tickets.into_iter().flatten() {
        // The step may have timed out.
        let _ = ticket.send(());
    }
}
