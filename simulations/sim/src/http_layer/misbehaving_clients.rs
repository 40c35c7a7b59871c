//! Misbehaving HTTP clients: slow, silent, too numerous, cut off, or sending more than they announced. Each must be
//! disconnected or get a response when its timeout expires, and none of its requests may be applied twice.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use mpss_client::Response;
use mpss_domain::base::ids::IssuedId as _;
use mpss_domain::{LogTime, OrderId, PaymentId, ProvinceId, ReversalId};
use mpss_routing::wire::{DEADLINE_HEADER, NOT_DONE_HEADER};
use mpss_runtime::Random as _;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use super::callers::{Caller, OutcomeLog, RequestResult, RetryPolicy, purchase, record_order};
use super::clock::{ms, now, wall_ms};
use super::context::FaultFreeMark;
use super::machine::{
    BODY_BYTES_MAX, CONNECTIONS_MAX, HEADER_TIMEOUT, IDLE_MAX, IN_FLIGHT_MAX, Machine, PEER_PORT, PUBLIC_PORT,
};
use super::raw::{RawConnection, encode_post};
use super::request_outcome::{self, RequestOutcome};
use crate::workload::{SimProduct, SimSubscriber};

/// Fixed one-way latency of the misbehaving clients' host.
pub const LATENCY: Duration = Duration::from_millis(5);
/// Tolerance of timing checks, for round trips and simulation steps.
const SLACK: Duration = Duration::from_millis(30);
/// Maximum response time of a well-formed request under any fault.
const RESPONSE_TIME_MAX: Duration = Duration::from_secs(9);
/// Maximum response time for a new client while silent connections fill the limit, per crowd at the machine. The queue
/// is served in order and a slot is freed every 20 ms, so a crowd that has just arrived takes 960 ms. For one crowd
/// this is shorter than its stay.
const NEW_CALLER_MAX: Duration = Duration::from_secs(1);
/// Time for which a crowd of silent connections stays.
const CROWD_DURATION: Duration = Duration::from_secs(3);
/// Number of requests in a flood.
const FLOOD: usize = 3 * IN_FLIGHT_MAX;
/// Duration of a disk stall; shorter than the request timeout.
const STALL: Duration = Duration::from_millis(1_200);
/// Durations of a disk stall during a flood, in ms: shorter and longer than the proposal timeout.
const FLOOD_STALLS_MS: [u64; 2] = [1_200, 4_000];

const HEALTH: &[u8] = b"GET /healthz HTTP/1.1\r\nhost: n\r\n\r\n";

/// A misbehaving client.
#[derive(Debug, Clone)]
pub struct MisbehavingClient {
    /// The well-behaved client that it uses to learn an outcome.
    pub caller: Caller,
    /// The machines that it attacks.
    pub machines: Vec<Machine>,
    /// Its subscriber and product in each province.
    pub identities: BTreeMap<ProvinceId, (SimSubscriber, SimProduct)>,
    /// The outcomes that all subscribers have received.
    pub outcomes: OutcomeLog,
    /// Province and end time of the crowds of all misbehaving clients.
    pub crowds: Arc<Mutex<Vec<(ProvinceId, Duration)>>>,
}

/// Observations about one request of a flood.
#[derive(Debug, Clone, Copy)]
struct FloodResult {
    sent: bool,
    served: bool,
    in_time: bool,
    at_once: bool,
}

/// Whether a request with an unknown outcome is retried later.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Retry {
    Later,
    Never,
}

/// Name and weight of an attack.
type Attack = (&'static str, u64);

/// Attacks that other clients must not notice, with their weights.
const ATTACKS: &[Attack] = &[
    ("slow headers", 4),
    ("silent connections", 2),
    ("idle connections", 3),
    ("partial pipelined requests", 2),
    ("slow bodies", 3),
    ("bodies cut off", 3),
    ("bodies longer than announced", 3),
    ("pipelined requests", 4),
    ("huge headers", 2),
    ("huge bodies", 3),
    ("disconnects before the response", 5),
];

/// Attacks that delay other clients, and so run only during storms.
const DISRUPTIVE_ATTACKS: &[Attack] = &[("crowds", 6), ("floods", 4), ("deadlines between provinces", 6)];

impl MisbehavingClient {
    /// Runs random attacks until the workload ends.
    pub async fn run(self, number: u64) {
        let mut turn = 0_u64;
        loop {
            tokio::time::sleep(Duration::from_millis(self.caller.random.between(50, 800))).await;
            if self.caller.context.until().is_some_and(|until| now() >= until) {
                return;
            }
            turn += 1;
            let machine = self.caller.random.pick(&self.machines).clone();
            let attack = self.draw();
            let key = format!("attack-{number}-{turn}");
            if self.run_attack(attack, &machine, &key).await.is_some() {
                self.caller.context.count(attack);
            }
            self.caller.context.log(now(), &format!("{key}: {attack} at {}", machine.name));
        }
    }

    fn draw(&self) -> &'static str {
        let disruptive = if self.caller.context.stormy() { DISRUPTIVE_ATTACKS } else { &[] };
        let mut drawn = self.caller.random.below(ATTACKS.iter().chain(disruptive).map(|(_, weight)| weight).sum());
        for (attack, weight) in ATTACKS.iter().chain(disruptive) {
            match drawn.checked_sub(*weight) {
                Some(left) => drawn = left,
                None => return attack,
            }
        }
        unreachable!("the draw is below the total weight")
    }

    /// Runs one attack. Returns `None` if it is inconclusive, for example because the process exited.
    async fn run_attack(&self, attack: &'static str, machine: &Machine, key: &str) -> Option<()> {
        match attack {
            "slow headers" => self.slow_headers(machine, key).await,
            "silent connections" => self.silent(machine, key).await,
            "idle connections" => self.idle(machine, key).await,
            "partial pipelined requests" => self.half(machine, key).await,
            "slow bodies" => self.slow_body(machine, key).await,
            "bodies cut off" => self.body_cut_off(machine, key).await,
            "bodies longer than announced" => self.longer_body(machine, key).await,
            "pipelined requests" => self.pipelined(machine, key).await,
            "huge headers" => self.huge_headers(machine, key).await,
            "huge bodies" => self.huge_body(machine, key).await,
            "disconnects before the response" => self.disconnect_early(machine, key).await,
            "crowds" => self.crowd(machine, key).await,
            "floods" => self.flood(machine, key).await,
            _ => self.deadline(machine, key).await,
        }
    }

    /// Sends headers that never end. The listener detects this at two checks, one header timeout apart.
    async fn slow_headers(&self, machine: &Machine, key: &str) -> Option<()> {
        let calm = self.caller.context.fault_free_mark(now());
        let mut raw = RawConnection::connect(machine, PUBLIC_PORT).await?;
        let (periods, wait) = self.some_periods();
        tokio::time::sleep(wait).await;
        raw.write(b"GET /healthz HTTP/1.1\r\nhost: n\r\nx-slow: ").await;
        let drip = self.caller.random.chance(500_000).then_some((&b"a"[..], HEADER_TIMEOUT / 5));
        let closed = raw.closed(IDLE_MAX * 3, drip).await;
        self.expect_closed_at(&raw, key, closed, HEADER_TIMEOUT * (periods + 2), self.evictable(calm, wait))
    }

    /// Opens a connection and sends nothing.
    async fn silent(&self, machine: &Machine, key: &str) -> Option<()> {
        let calm = self.caller.context.fault_free_mark(now());
        let mut raw = RawConnection::connect(machine, PUBLIC_PORT).await?;
        let closed = raw.closed(IDLE_MAX * 3, None).await;
        self.expect_closed_at(&raw, key, closed, IDLE_MAX, self.evictable(calm, IDLE_MAX))
    }

    /// Sends one request and leaves the connection idle.
    async fn idle(&self, machine: &Machine, key: &str) -> Option<()> {
        let calm = self.caller.context.fault_free_mark(now());
        let mut raw = RawConnection::connect(machine, PUBLIC_PORT).await?;
        let (periods, wait) = self.some_periods();
        tokio::time::sleep(wait).await;
        raw.write(HEALTH).await;
        let reply = raw.reply(SLACK).await;
        let evictable = reply.is_none() && self.evictable(calm, wait).is_some();
        let closed = raw.closed(IDLE_MAX * 3, None).await;
        let holds = evictable || reply.is_some_and(|reply| reply.status == 200);
        self.expect(&raw, "prompt response", key, holds, "no response")?;
        let expected = HEADER_TIMEOUT * (periods + 1) + IDLE_MAX;
        self.expect_closed_at(&raw, key, closed, expected, self.evictable(calm, expected))
    }

    /// Sends half a request directly after a complete one. The listener cannot see the boundary between them, so only
    /// the idle timeout is guaranteed to close the connection.
    async fn half(&self, machine: &Machine, key: &str) -> Option<()> {
        let mut raw = RawConnection::connect(machine, PUBLIC_PORT).await?;
        raw.write(&[HEALTH, b"GET /healthz HT"].concat()).await;
        let reply = raw.reply(SLACK).await;
        let closed = raw.closed(IDLE_MAX * 3, None).await;
        self.expect(&raw, "prompt response", key, reply.is_some_and(|reply| reply.status == 200), "no response")?;
        let holds = closed.is_some_and(|closed| closed <= HEADER_TIMEOUT + IDLE_MAX + SLACK);
        self.expect(&raw, "slow clients are disconnected", key, holds, &format!("closed after {:?} ms", closed.map(ms)))
    }

    /// Sends a body that never ends. The response is 408 after the timeout, and nothing is applied.
    async fn slow_body(&self, machine: &Machine, key: &str) -> Option<()> {
        let mut raw = RawConnection::connect(machine, PUBLIC_PORT).await?;
        let (head, body) = self.purchase(machine, key);
        let start = now();
        raw.write(&head).await;
        let mut sent = body.len() / 3;
        raw.write(&body[..sent]).await;
        let reply = loop {
            if let Some(reply) = raw.reply(HEADER_TIMEOUT / 4).await {
                break Some(reply);
            }
            // The last byte is never sent.
            if sent + 1 == body.len() || !raw.is_served() {
                break None;
            }
            raw.write(&body[sent..=sent]).await;
            sent += 1;
        };
        let took = now().saturating_sub(start);
        let status = reply.as_ref().map(|reply| reply.status);
        let busy = status == Some(503) && self.caller.context.fault_free_mark(now()).is_none();
        let holds = status == Some(408) && took >= HEADER_TIMEOUT && took <= HEADER_TIMEOUT + SLACK;
        let what = format!("an endless body got {status:?} after {} ms", ms(took));
        self.expect(&raw, "slow clients are disconnected", key, holds || busy, &what)?;
        drop(raw);
        self.settle(machine, key).await;
        Some(())
    }

    /// Disconnects in the middle of a body. The retry must be applied exactly once.
    async fn body_cut_off(&self, machine: &Machine, key: &str) -> Option<()> {
        let mut raw = RawConnection::connect(machine, PUBLIC_PORT).await?;
        let (head, body) = self.purchase(machine, key);
        raw.write(&head).await;
        raw.write(&body[..body.len() / 2]).await;
        drop(raw);
        self.settle(machine, key).await;
        Some(())
    }

    /// Sends more than the announced length. The excess is parsed as another request, which is malformed.
    async fn longer_body(&self, machine: &Machine, key: &str) -> Option<()> {
        let mut raw = RawConnection::connect(machine, PUBLIC_PORT).await?;
        let (head, mut body) = self.purchase(machine, key);
        body.extend_from_slice(b"}}}} more than announced\r\n\r\n");
        raw.write(&[head, body].concat()).await;
        let first = raw.reply(RESPONSE_TIME_MAX).await;
        let closed = raw.closed(SLACK, None).await;
        let checked = self.expect(
            &raw,
            "unambiguous outcome",
            key,
            first.is_some(),
            "no response to the request before the excess bytes",
        );
        let what = "a malformed request left the connection open";
        self.expect(&raw, "slow clients are disconnected", key, closed.is_some(), what);
        let orders = [self.record(key, machine, first, Retry::Later)];
        self.settle_as(machine, key, &orders).await;
        checked
    }

    /// Pipelines five requests. The responses arrive in order, and the duplicate purchase is applied once.
    async fn pipelined(&self, machine: &Machine, key: &str) -> Option<()> {
        let mut raw = RawConnection::connect(machine, PUBLIC_PORT).await?;
        let (head, body) = self.purchase(machine, key);
        let order = [head, body].concat();
        raw.write(&[HEALTH, &order, HEALTH, &order, HEALTH].concat()).await;
        let mut replies = Vec::new();
        while replies.len() < 5 {
            match raw.reply(RESPONSE_TIME_MAX * 2).await {
                Some(reply) => replies.push(reply),
                None => break,
            }
        }
        let statuses: Vec<u16> = replies.iter().map(|reply| reply.status).collect();
        let holds = statuses.len() == 5 && [0, 2, 4].iter().all(|at| statuses[*at] == 200);
        let what = format!("five requests got {statuses:?}");
        let checked = self.expect(&raw, "unambiguous outcome", key, holds, &what);
        drop(raw);
        let orders = [1, 3].map(|at| self.record(key, machine, replies.get(at).cloned(), Retry::Later));
        self.settle_as(machine, key, &orders).await;
        checked
    }

    /// Sends oversized headers, which are rejected and close the connection.
    async fn huge_headers(&self, machine: &Machine, key: &str) -> Option<()> {
        let mut raw = RawConnection::connect(machine, PUBLIC_PORT).await?;
        let huge = "a".repeat(20_000);
        raw.write(format!("GET /healthz HTTP/1.1\r\nhost: n\r\nx-huge: {huge}\r\n\r\n").as_bytes()).await;
        let reply = raw.reply(SLACK).await;
        let closed = raw.closed(SLACK, None).await;
        // The response may be lost, because the socket is closed with unread input.
        let holds = closed.is_some() && reply.as_ref().is_none_or(|reply| reply.status == 431);
        let what = format!("status {:?}, closed: {}", reply.map(|reply| reply.status), closed.is_some());
        self.expect(&raw, "slow clients are disconnected", key, holds, &what)
    }

    /// Announces an oversized body, which is rejected either at once or after it is read.
    async fn huge_body(&self, machine: &Machine, key: &str) -> Option<()> {
        let mut raw = RawConnection::connect(machine, PUBLIC_PORT).await?;
        let bytes = *self.caller.random.pick(&[BODY_BYTES_MAX + 1, 4 * BODY_BYTES_MAX, 64 << 20]);
        let head = format!(
            "POST /v1/orders HTTP/1.1\r\nhost: n\r\ncontent-type: application/json\r\nidempotency-key: {key}\r\ncontent-length: {bytes}\r\n\r\n"
        );
        raw.write(head.as_bytes()).await;
        if bytes < 1 << 20 {
            for part in vec![b'a'; bytes].chunks(16_384) {
                raw.write(part).await;
            }
        }
        let reply = raw.reply(SLACK * 2).await;
        let status = reply.map(|reply| reply.status);
        let busy = status == Some(503) && self.caller.context.fault_free_mark(now()).is_none();
        let what = format!("a body of {bytes} bytes got {status:?}");
        self.expect(&raw, "slow clients are disconnected", key, status == Some(413) || busy, &what)
    }

    /// Disconnects before the response, and retries later or never.
    async fn disconnect_early(&self, machine: &Machine, key: &str) -> Option<()> {
        let mut raw = RawConnection::connect(machine, PUBLIC_PORT).await?;
        let (head, body) = self.purchase(machine, key);
        raw.write(&[head, body].concat()).await;
        tokio::time::sleep(Duration::from_millis(self.caller.random.between(0, 25))).await;
        drop(raw);
        if self.caller.random.chance(300_000) {
            record_order(
                RequestResult::Abandoned { unknown: true },
                &self.identities[&machine.province].0,
                &self.outcomes,
            );
        } else {
            self.settle(machine, key).await;
        }
        Some(())
    }

    /// Opens more silent connections than the limit. A new client must still get a prompt response, also afterwards.
    async fn crowd(&self, machine: &Machine, key: &str) -> Option<()> {
        let until = now() + CROWD_DURATION;
        self.caller.context.record_fault(until);
        self.crowds.lock().push((machine.province, until));
        let mut crowd = JoinSet::new();
        for _ in 0..CONNECTIONS_MAX + 8 {
            let machine = machine.clone();
            crowd.spawn(async move {
                let stay = tokio::time::timeout(CROWD_DURATION, RawConnection::connect(&machine, PUBLIC_PORT));
                let raw = stay.await.ok().flatten();
                tokio::time::sleep(until.saturating_sub(now())).await;
                drop(raw);
            });
        }
        tokio::time::sleep(CROWD_DURATION / 2).await;
        self.expect_prompt_response(machine, key, "while a crowd is silent").await?;
        while crowd.join_next().await.is_some() {}
        self.expect_prompt_response(machine, key, "after the crowd had gone").await
    }

    async fn expect_prompt_response(&self, machine: &Machine, key: &str, when: &str) -> Option<()> {
        // A process that is still starting accepts no connections.
        machine.load()?;
        let start = now();
        let crowds =
            self.crowds.lock().iter().filter(|(at, until)| *at == machine.province && *until + SLACK >= start).count();
        let limit = NEW_CALLER_MAX * crowds.max(1) as u32;
        let mut raw = RawConnection::connect(machine, PUBLIC_PORT).await?;
        raw.write(HEALTH).await;
        let reply = raw.reply(SLACK).await;
        let holds = reply.is_some_and(|reply| reply.status == 200) && now().saturating_sub(start) <= limit;
        let what = format!("no response within {} ms {when}", ms(limit));
        self.expect(&raw, "silent connections are evicted", key, holds, &what)
    }

    /// Sends more requests than the in-flight limit. The excess must be rejected at once and not applied.
    async fn flood(&self, machine: &Machine, key: &str) -> Option<()> {
        let stalled_until = now() + Duration::from_millis(*self.caller.random.pick(&FLOOD_STALLS_MS));
        self.caller.context.record_fault(stalled_until);
        machine.stall(stalled_until);
        let mut flood = JoinSet::new();
        for number in 0..FLOOD {
            let (machine, key) = (machine.clone(), format!("{key}-{number}"));
            let (head, body) = self.purchase(&machine, &key);
            flood.spawn(async move {
                let mut raw = RawConnection::connect(&machine, PUBLIC_PORT).await;
                let start = now();
                let mut reply = None;
                if let Some(raw) = &mut raw {
                    raw.write(&[head, body].concat()).await;
                    reply = raw.reply(RESPONSE_TIME_MAX).await;
                }
                let served = raw.as_ref().is_some_and(RawConnection::is_served);
                // A request that had to wait for a connection may arrive after the stall.
                let in_time = raw.is_some() && start + SLACK * 2 < stalled_until;
                let at_once = now().saturating_sub(start) <= SLACK;
                (number, key, FloodResult { sent: raw.is_some(), served, in_time, at_once }, reply)
            });
        }
        let mut ended = Vec::new();
        while let Some(Ok(one)) = flood.join_next().await {
            ended.push(one);
        }
        // Restore the order in which the requests started.
        ended.sort_by_key(|one| one.0);
        let served = ended.iter().all(|(_, _, result, _)| result.served);
        let offered = ended.iter().filter(|(_, _, result, _)| result.in_time).count();
        let status = |reply: &Option<Response>| reply.as_ref().map(|reply| reply.status);
        let refused = |reply| matches!(status(reply), Some(429 | 503));
        let refused =
            ended.iter().filter(|(_, _, result, reply)| result.in_time && result.at_once && refused(reply)).count();
        for (number, key, _, reply) in ended.into_iter().filter(|(_, _, result, _)| result.sent) {
            if number % 4 == 0 {
                let orders = [self.record(&key, machine, reply, Retry::Later)];
                self.settle_as(machine, &key, &orders).await;
            } else {
                self.record(&key, machine, reply, Retry::Never);
            }
        }
        if !served {
            return None;
        }
        self.caller.context.count_many("requests refused at once in a flood", refused as u64);
        if refused + IN_FLIGHT_MAX < offered {
            let what = format!("{key}: {refused} of {offered} requests were refused at once");
            self.caller.context.violated("requests are bounded", what);
        }
        Some(())
    }

    /// Sends an inter-province request with a short deadline. Its outcome must be reported as unknown when the deadline
    /// expires, and retries must succeed.
    async fn deadline(&self, machine: &Machine, key: &str) -> Option<()> {
        let mut raw = RawConnection::connect(machine, PEER_PORT).await?;
        let others = self.machines.iter().map(|machine| machine.province);
        let serving = others.into_iter().find(|province| *province != machine.province)?;
        let serial = u16::try_from(self.caller.random.below(1 << 12)).unwrap_or(0);
        let at = LogTime(wall_ms());
        let payment = PaymentId::issue(at, serving, serial);
        let message = json!({
            "reversal_id": ReversalId::issue(at, serving, serial).to_string(),
            "order_id": OrderId::issue(at, serving, serial).to_string(), "serving": serving.to_string(),
        });
        let path = format!("/peer/v1/payments/{payment}/reversal");
        let given = Duration::from_millis(self.caller.random.between(50, 600));
        self.caller.context.record_fault(now() + STALL);
        machine.stall(now() + STALL);
        let start = now();
        let (head, body) = encode_post(&path, key, &format!("{DEADLINE_HEADER}: {}\r\n", given.as_millis()), &message);
        raw.write(&[head, body].concat()).await;
        let reply = raw.reply(RESPONSE_TIME_MAX).await;
        let took = now().saturating_sub(start);
        let response = reply.as_ref().map(|reply| (reply.status, reply.body["code"].as_str().map(str::to_owned)));
        let holds = response == Some((504, Some("outcome_unknown".to_owned())))
            && reply.is_some_and(|reply| reply.header(NOT_DONE_HEADER).is_none())
            && took >= given
            && took <= given + SLACK;
        // Only a request that was never admitted may be reported as not applied.
        let busy = response.as_ref().is_some_and(|(status, _)| *status == 503) && took <= SLACK;
        let what = format!("deadline {} ms, got {response:?} after {} ms", given.as_millis(), ms(took));
        self.expect(&raw, "deadlines between provinces", key, holds || busy, &what)?;
        for _ in 0..2 {
            let (head, body) = encode_post(&path, key, "", &message);
            raw.write(&[head, body].concat()).await;
            let reply = raw.reply(RESPONSE_TIME_MAX).await;
            let kind = reply.as_ref().map(|reply| (reply.status, reply.body["result"]["kind"].clone()));
            let open = matches!(kind, None | Some((429 | 503 | 504, _)));
            let holds = kind == Some((200, Value::from("done")));
            self.expect(&raw, "deadlines between provinces", key, holds || open, &format!("retry: {kind:?}"))?;
        }
        Some(())
    }

    fn purchase(&self, machine: &Machine, key: &str) -> (Vec<u8>, Vec<u8>) {
        let (subscriber, products) = &self.identities[&machine.province];
        let call = purchase(subscriber, products).message(0);
        encode_post(&call.path, key, "", &serde_json::from_slice::<Value>(&call.body).expect("a JSON body"))
    }

    /// Records the outcome of a raw purchase and returns its order id.
    fn record(&self, key: &str, machine: &Machine, reply: Option<Response>, retry: Retry) -> Option<String> {
        let ended = match request_outcome::of(reply.ok_or(mpss_routing::http::NoReply::Unknown)) {
            Ok(RequestOutcome::Final(reply)) => RequestResult::Response(reply),
            Ok(RequestOutcome::NotApplied(_)) => RequestResult::Abandoned { unknown: false },
            Ok(RequestOutcome::Unknown) => RequestResult::Abandoned { unknown: retry == Retry::Never },
            Err(what) => {
                self.caller.context.violated("unambiguous outcome", format!("{key}: {what}"));
                return None;
            }
        };
        record_order(ended, &self.identities[&machine.province].0, &self.outcomes)
    }

    /// Retries a purchase until it has a final response.
    async fn settle(&self, machine: &Machine, key: &str) {
        self.settle_as(machine, key, &[]).await;
    }

    /// Like `settle`, and checks that the order is the one that earlier responses named.
    async fn settle_as(&self, machine: &Machine, key: &str, before: &[Option<String>]) {
        let (subscriber, products) = &self.identities[&machine.province];
        let request = purchase(subscriber, products);
        let ended = self.caller.send(machine.province, key, &request, RetryPolicy::UntilFinal).await;
        let order = record_order(ended, subscriber, &self.outcomes);
        if before.iter().flatten().any(|before| Some(before) != order.as_ref()) {
            self.caller.context.violated("exactly once", format!("{key}: {before:?}, then {order:?}"));
        }
    }

    /// Returns a random number of header timeouts, and a wait that ends well inside the following one.
    fn some_periods(&self) -> (u32, Duration) {
        let periods = u32::try_from(self.caller.random.below(3)).unwrap_or(0);
        let into = self.caller.random.between(100, ms(HEADER_TIMEOUT) - 100);
        (periods, HEADER_TIMEOUT * periods + Duration::from_millis(into))
    }

    /// Returns `silent` if a crowd may have caused an eviction since `before`, otherwise `None`.
    fn evictable(&self, before: Option<FaultFreeMark>, silent: Duration) -> Option<Duration> {
        let was_calm = before.is_some_and(|calm| self.caller.context.is_fault_free_since(calm));
        (!was_calm).then_some(silent)
    }

    /// Checks that the connection was closed at `expected`, or earlier only if it may have been evicted.
    fn expect_closed_at(
        &self,
        raw: &RawConnection,
        key: &str,
        closed: Option<Duration>,
        expected: Duration,
        evictable: Option<Duration>,
    ) -> Option<()> {
        let evictable = |closed: Duration| evictable.is_some_and(|until| closed <= until + SLACK);
        let not_early = |closed: Duration| closed + SLACK >= expected || evictable(closed);
        let holds = closed.is_some_and(|closed| not_early(closed) && closed <= expected + SLACK);
        let what = format!("closed after {:?} ms, not {} ms", closed.map(ms), ms(expected));
        self.expect(raw, "slow clients are disconnected", key, holds, &what)
    }

    /// Reports a violation unless `holds`. Returns `None` without checking if the process has exited.
    fn expect(&self, raw: &RawConnection, property: &str, key: &str, holds: bool, what: &str) -> Option<()> {
        if !raw.is_served() {
            return None;
        }
        if !holds {
            self.caller.context.violated(property, format!("{key}: {what}"));
        }
        Some(())
    }
}
