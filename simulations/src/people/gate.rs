//! A gate that checks tickets. It proposes the check at any node of the selling province and retries with the same
//! request id.

use mpss_domain::command;

use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::tickets::TicketId;
use mpss_domain::{Command, Outcome, ProvinceId, Refusal, Reply, Request, Verb};
use serde_json::json;
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

use super::api_session::{Answer, ApiSession, Body, Question};
use super::flows::Flow;
use super::proposals::propose;
use super::{Check, Verdict};
use crate::world::SeededRandom;

/// One ticket check by a gate.
pub(super) struct Gate<'a> {
    pub(super) session: &'a ApiSession,
    pub(super) ticket: TicketId,
    /// The request id, which is the same for every attempt and repetition.
    pub(super) key: String,
    /// `true` if the command also carries the request id as an idempotency key.
    pub(super) remembered: bool,
}

impl Gate<'_> {
    /// Checks the ticket and records the result.
    pub(super) async fn check(&self, random: &SeededRandom) {
        let country = self.session.country();
        let Some(province) = self.ticket.order.province() else { return };
        let gate = xxh3_128(self.key.as_bytes());
        let verb = Verb::CheckTicket(command::CheckTicket { ticket: self.ticket, gate });
        let content = xxh3_64(self.ticket.to_string().as_bytes());
        let request = self.remembered.then_some(Request { key: gate, content });
        let command = Command::new(request, verb);
        let sent_ms = country.clock().elapsed_ms();
        let (tries, reply) = propose(country, province, &command, random).await;
        reply.iter().for_each(|reply| self.told(gate, reply));
        self.write_down(province, tries, sent_ms, reply.as_ref());
    }

    fn told(&self, gate: u128, reply: &Reply) {
        let verdict = match reply.outcome {
            Outcome::TicketChecked(ticket, at) if ticket == self.ticket => Verdict::Checked(at),
            Outcome::Refused(Refusal::TicketUsed(at)) => Verdict::Used(at),
            Outcome::Refused(Refusal::TicketVoid | Refusal::TicketNotFound) => Verdict::NoGood,
            ref other => {
                let what = format!("gate {}: {} returned {other:?}", self.key, self.ticket);
                self.session.note(|told| told.contradictions.push(what));
                return;
            }
        };
        let (ticket, word) = (self.ticket, verdict.word());
        self.session.country().tally().count(word);
        self.session.note(|told| told.checks.push(Check { ticket, gate, verdict }));
    }

    fn write_down(&self, province: ProvinceId, tries: u32, sent_ms: u64, reply: Option<&Reply>) {
        let question = Question {
            who: "gate".to_owned(),
            flow: Flow::Tickets.name(),
            province,
            method: "POST",
            path: format!("check of {}", self.ticket),
            key: self.key.clone(),
            body: Body::Nothing,
        };
        let answer = reply.map(|reply| {
            let (status, code) = match reply.outcome {
                Outcome::Refused(refusal) => (422, refusal.code()),
                _ => (200, ""),
            };
            Answer {
                status,
                body: json!({ "order_id": self.ticket.order.to_string(), "code": code }),
                index: Some(reply.index),
                replayed: reply.replayed,
                tries,
                sent_ms,
                answered_ms: self.session.country().clock().elapsed_ms(),
            }
        });
        self.session.write_down(&question, tries, sent_ms, answer.as_ref());
    }
}

impl Verdict {
    const fn word(self) -> &'static str {
        match self {
            Self::Checked(_) => "tickets admitted",
            Self::Used(_) => "tickets refused as used",
            Self::NoGood => "tickets refused as invalid",
        }
    }
}
