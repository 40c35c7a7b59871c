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

use mpss_domain::ProvinceId;
use mpss_runtime::BoxFuture;
use tokio::sync::{mpsc, oneshot, watch};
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

/// The messages that a step refers to.
#[derive(Debug, Clone)]
pub(crate) enum Selector {
    /// The messages with this name. The provinces are those of the request, also for a response.
    Named { name: MessageName, from: Option<ProvinceId>, to: Option<ProvinceId> },
    /// All requests to a partner.
    To(Party),
}

impl Selector {
    fn selects(&self, message: MessageName, sender: &Party, receiver: &Party) -> bool {
        let is = |party: &Party, wanted: Option<ProvinceId>| wanted.is_none_or(|id| *party == Party::province(id));
        match self {
            Self::Named { name, from, to } => *name == message && is(sender, *from) && is(receiver, *to),
            Self::To(partner) => !message.is_response && partner == receiver,
        }
    }
}

/// What a rule does to a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Action {
    /// The message waits until the rule ends.
    Hold,
    /// The message is lost.
    Drop,
    /// The request arrives a second time, before its sender gets the first response.
    Duplicate,
    /// The request arrives a second time when the rule ends.
    DuplicateLate,
}

/// What a step asks of the interceptor. It applies to the requests that are sent after the step, and to their responses.
#[derive(Debug, Clone)]
pub(crate) struct Rule {
    pub(crate) selector: Selector,
    pub(crate) action: Action,
    /// The number of selected messages that pass first.
    pub(crate) skip: u32,
    /// The number of messages that it hits; `None` for all.
    pub(crate) times: Option<u32>,
    /// Its name in the list of faults; `None` if it is not listed.
    pub(crate) text: Option<String>,
}

/// The position of a rule among those of its script.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RuleId(usize);

/// Kept by a released message until its receiver has handled it.
type Ticket = mpsc::Sender<()>;

#[derive(Debug)]
struct ActiveRule {
    rule: Rule,
    /// The number of messages that were sent before the rule.
    since: usize,
    /// The number of messages that it has selected, including the skipped ones.
    selected: u32,
    /// The times of its first and last effect, in ms.
    period: Option<(u64, u64)>,
    has_ended: bool,
    held: Vec<oneshot::Sender<Ticket>>,
}

#[derive(Debug)]
struct State {
    start: Instant,
    /// The time of `start` on the test bed's clock, in ms.
    start_ms: u64,
    rules: Vec<ActiveRule>,
    messages: Vec<NamedMessage>,
    /// The line of the last [mark](Interceptor::mark).
    line: usize,
}

/// What happens to one message.
#[derive(Default)]
struct Fate {
    /// The position of the message among those of its script.
    number: usize,
    is_lost: bool,
    holds: Vec<oneshot::Receiver<Ticket>>,
    copies: u32,
    late_copies: Vec<oneshot::Receiver<Ticket>>,
}

impl State {
    fn now_ms(&self) -> u64 {
        self.start_ms + u64::try_from(self.start.elapsed().as_millis()).unwrap_or_default()
    }

    /// Records a request, or the response to request number `request`, and applies the rules to it.
    fn send(&mut self, route: &Route, request: Option<usize>) -> Fate {
        let Route { kind, from, to } = route.clone();
        let name = MessageName { kind, is_response: request.is_some() };
        let sent_ms = self.now_ms();
        let mut fate = Fate { number: self.messages.len(), ..Fate::default() };
        let request = request.unwrap_or(fate.number);
        for active in self.rules.iter_mut().filter(|active| !active.has_ended && active.since <= request) {
            if active.rule.selector.selects(name, &from, &to) {
                active.apply(&mut fate, sent_ms);
            }
        }
        self.messages.push(NamedMessage { name, from, to, sent_ms, request, line: self.line });
        fate
    }
}

impl ActiveRule {
    fn apply(&mut self, fate: &mut Fate, now_ms: u64) {
        self.selected = self.selected.saturating_add(1);
        let hits = self.selected.saturating_sub(self.rule.skip);
        if hits == 0 || self.rule.times.is_some_and(|times| hits > times) {
            return;
        }
        self.period.get_or_insert((now_ms, now_ms)).1 = now_ms;
        let mut hold = || {
            let (sender, released) = oneshot::channel();
            self.held.push(sender);
            released
        };
        match self.rule.action {
            Action::Hold => fate.holds.push(hold()),
            Action::Drop => fate.is_lost = true,
            Action::Duplicate => fate.copies += 1,
            Action::DuplicateLate => fate.late_copies.push(hold()),
        }
    }

    /// Ends the rule, and returns the number of messages that it has released.
    fn end(&mut self, ticket: &Ticket, now_ms: u64) -> usize {
        let lasts_until_now = !self.has_ended && (self.rule.times.is_none() || !self.held.is_empty());
        if let Some((_, last_ms)) = self.period.as_mut().filter(|_| lasts_until_now) {
            *last_ms = now_ms;
        }
        self.has_ended = true;
        self.held.drain(..).filter_map(|held| held.send(ticket.clone()).ok()).count()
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
        let state = State { start: Instant::now(), start_ms: now_ms, rules: Vec::new(), messages: Vec::new(), line: 0 };
        self.state.send_replace(Some(state));
    }

    /// Ends the script, and returns its messages and the periods of its rules.
    pub(crate) async fn finish(&self) -> (Vec<NamedMessage>, Vec<FaultPeriod>) {
        self.end_all().await;
        let Some(State { rules, messages, .. }) = self.state.send_replace(None) else { return Default::default() };
        let period = |active: ActiveRule| {
            let (from_ms, to_ms) = active.period?;
            Some(FaultPeriod { from_ms, to_ms: Some(to_ms), text: active.rule.text? })
        };
        (messages, rules.into_iter().filter_map(period).collect())
    }

    fn change<R: Default>(&self, change: impl FnOnce(&mut State) -> R) -> R {
        let mut result = R::default();
        self.state.send_modify(|state| result = state.as_mut().map(change).unwrap_or_default());
        result
    }

    async fn wait_for(&self, holds: impl Fn(&State) -> bool) {
        // The sender is `self.state`, which outlives the wait.
        let _ = self.state.subscribe().wait_for(|state| state.as_ref().is_some_and(&holds)).await;
    }

    /// Attributes the further messages to the step on `line`.
    pub(crate) fn mark(&self, line: usize) {
        self.change(|state| state.line = line);
    }

    /// Adds a rule. A rule for a whole partner is in effect at once, and any other from its first message.
    pub(crate) fn add(&self, rule: Rule) -> RuleId {
        RuleId(self.change(|state| {
            let period = matches!(rule.selector, Selector::To(_)).then(|| (state.now_ms(), state.now_ms()));
            let since = state.messages.len();
            state.rules.push(ActiveRule { rule, since, selected: 0, period, has_ended: false, held: Vec::new() });
            state.rules.len() - 1
        }))
    }

    /// Waits until a rule is in effect. Returns `false` if it ends first.
    pub(crate) async fn begun(&self, id: RuleId) -> bool {
        self.wait_for(|state| state.rules[id.0].period.is_some() || state.rules[id.0].has_ended).await;
        self.change(|state| state.rules[id.0].period.is_some())
    }

    /// Waits until a selected message has been sent since the last mark.
    pub(crate) async fn sent(&self, selector: &Selector) {
        self.wait_for(|state| {
            let mut recent = state.messages.iter().rev().take_while(|message| message.line == state.line);
            recent.any(|message| selector.selects(message.name, &message.from, &message.to))
        })
        .await;
    }

    /// Ends rules, and waits until the receivers have handled the messages that the rules held. Returns their number.
    pub(crate) async fn end(&self, ids: &[RuleId]) -> usize {
        self.end_where(|id, _| ids.contains(&id)).await
    }

    /// Like [`Self::end`], for all rules that are in effect.
    pub(crate) async fn end_begun(&self) {
        self.end_where(|_, active| active.period.is_some()).await;
    }

    /// Like [`Self::end`], for all rules.
    pub(crate) async fn end_all(&self) {
        self.end_where(|_, _| true).await;
    }

    async fn end_where(&self, is_chosen: impl Fn(RuleId, &ActiveRule) -> bool) -> usize {
        let (ticket, mut handled) = mpsc::channel(1);
        let released = self.change(|state| {
            let now_ms = state.now_ms();
            let chosen = state.rules.iter_mut().enumerate().filter(|(id, active)| is_chosen(RuleId(*id), active));
            chosen.map(|(_, active)| active.end(&ticket, now_ms)).sum()
        });
        drop(ticket);
        handled.recv().await;
        released
    }

    fn may_hit(&self, route: &Route) -> bool {
        let names = [MessageName::request(route.kind), MessageName::response(route.kind)];
        let selects = |rule: &Rule| names.iter().any(|name| rule.selector.selects(*name, &route.from, &route.to));
        let state = self.state.borrow();
        state.iter().flat_map(|state| &state.rules).any(|active| !active.has_ended && selects(&active.rule))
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
        let fate = self.change(|state| state.send(&route, None));
        if !may_hit {
            let result = (carriage.send)().await;
            if result.is_ok() {
                self.change(|state| state.send(&route, Some(fate.number)));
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
        let tickets = futures::future::join_all(request.holds).await;
        if request.is_lost {
            return;
        }
        let result = send().await;
        let mut repeated = Vec::new();
        for _ in 0..request.copies {
            repeated.extend(send().await.ok());
        }
        let response = if result.is_ok() {
            self.change(|state| state.send(&route, Some(request.number)))
        } else {
            Fate::default()
        };
        drop(tickets);
        let respond = async {
            futures::future::join_all(response.holds).await;
            if !response.is_lost
                && let Err(Ok(unwanted)) = sender.send(result)
            {
                late(unwanted);
            }
            repeated.into_iter().for_each(&late);
        };
        let repeat = async {
            for released in request.late_copies {
                let _ticket = released.await;
                send().await.into_iter().for_each(&late);
            }
        };
        futures::future::join(respond, repeat).await;
    }
}
