//! Idempotency: a repeated request id gets the same reply, or a refusal if the content differs. The check reads the
//! committed log, so it spans failovers, snapshots and restarts.

use std::collections::BTreeMap;

use mpss_domain::{Command, CommandEnvelope, LogTime, Outcome, ProvinceId, Refusal, Reply};

use super::{FinalState, Observation, Property};

struct FirstReply {
    content: u64,
    outcome: Outcome,
    index: u64,
    at: LogTime,
    /// Repetitions with another password. After five, the reply is withheld.
    guesses: u32,
}

#[derive(Default)]
pub(super) struct Idempotency {
    known: BTreeMap<(ProvinceId, u128), FirstReply>,
}

impl Idempotency {
    fn check(
        &mut self,
        province: ProvinceId,
        (at, window_ms): (LogTime, u64),
        command: &CommandEnvelope,
        reply: &Reply,
    ) -> Option<String> {
        let request = command.request?;
        // A request on an order is remembered as long as the order, any other for the duplicate window.
        let of_order = matches!(
            command.command,
            Command::ReverseOrder(_)
                | Command::RefundOrder(_)
                | Command::ReverseOrRefundOrder(_)
                | Command::RevealCards(_)
        );
        let first = self.known.get_mut(&(province, request.key));
        let first = first.filter(|first| of_order || at.ms_since(first.at) <= window_ms);
        let Some(first) = first else {
            if reply.replayed {
                return Some(format!("entry {} replays a request that has no earlier reply", reply.index));
            }
            let transient = matches!(reply.outcome, Outcome::Refused(refusal) if refusal.is_transient());
            if !transient && reply.outcome != Outcome::Refused(Refusal::DuplicateRequest) {
                let outcome = reply.outcome.clone();
                let first = FirstReply { content: request.content, outcome, index: reply.index, at, guesses: 0 };
                self.known.insert((province, request.key), first);
            }
            return None;
        };
        first.guesses += u32::from(request.differs_only_in_password(first.content));
        if first.content != request.content || first.guesses >= 5 {
            let refused = reply.outcome == Outcome::Refused(Refusal::DuplicateRequest);
            return (!refused)
                .then(|| format!("a request id of entry {} was accepted with other content", first.index));
        }
        let same = reply.replayed && reply.index == first.index && reply.outcome == first.outcome;
        (!same).then(|| {
            let (before, now) = (&first.outcome, &reply.outcome);
            format!("the request of entry {} returned {before:?}, then {now:?} by entry {}", first.index, reply.index)
        })
    }
}

impl Property for Idempotency {
    fn name(&self) -> &'static str {
        "requests are idempotent"
    }

    fn clause(&self) -> &'static str {
        "source §5.3: idempotency"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Observation::Applied { province, entry, first: true, .. } = seen else { return Vec::new() };
        let time = (entry.state.now(), entry.state.policy().duplicate_window_ms);
        let pairs = entry.batch.commands.iter().zip(entry.replies);
        // The command of an ended credential never reaches the stored replies.
        let pairs = pairs.filter(|(_, reply)| reply.outcome != Outcome::CredentialEnded);
        let violations = pairs.filter_map(|(command, reply)| self.check(*province, time, command, reply));
        violations.map(|what| format!("{province}: {what}")).collect()
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        rest.client_log.contradictions.clone()
    }
}
