//! A gate that checks tickets. It proposes the check at any node of the selling province and retries with the same
//! request id.

use mpss_domain::command;

use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::tickets::TicketId;
use mpss_domain::{Command, CommandEnvelope, Outcome, ProvinceId, Refusal, Reply, Request};
use serde_json::json;
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

use super::api_session::{ApiSession, Body, ClientRequest, ClientResponse};
use super::flows::Flow;
use super::proposals::propose;
use super::{TicketCheck, TicketResult};
use crate::world::SeededRandom;

/// One ticket check by a gate.
pub(super) struct Gate<'a> {
    pub(super) session: &'a ApiSession,
    pub(super) ticket: TicketId,
    /// The request id, which is the same for every attempt and repetition.
    pub(super) key: String,
    /// `true` if the command also carries the request id as an idempotency key.
    pub(super) is_idempotent: bool,
}

impl Gate<'_> {
    /// Checks the ticket and records the result.
    pub(super) async fn check(&self, random: &SeededRandom) {
        let country = self.session.country();
        let Some(province) = self.ticket.order.province() else { return };
        let gate = xxh3_128(self.key.as_bytes());
        let inner_command = Command::CheckTicket(command::CheckTicket { ticket: self.ticket, gate });
        let content = xxh3_64(self.ticket.to_string().as_bytes());
        let request = self.is_idempotent.then_some(Request { key: gate, content });
        let command = CommandEnvelope::new(request, inner_command);
        let sent_ms = country.clock().elapsed_ms();
        let (attempts, reply) = propose(country, province, &command, random).await;
        reply.iter().for_each(|reply| self.record_result(gate, reply));
        self.record_operation(province, attempts, sent_ms, reply.as_ref());
    }

    fn record_result(&self, gate: u128, reply: &Reply) {
        let check_result = match reply.outcome {
            Outcome::TicketChecked(ticket, at) if ticket == self.ticket => TicketResult::Checked(at),
            Outcome::Refused(Refusal::TicketUsed(at)) => TicketResult::Used(at),
            Outcome::Refused(Refusal::TicketVoid | Refusal::TicketNotFound) => TicketResult::Invalid,
            ref other => {
                let what = format!("gate {}: {} returned {other:?}", self.key, self.ticket);
                self.session.update_log(|reported| reported.contradictions.push(what));
                return;
            }
        };
        let (ticket, word) = (self.ticket, check_result.counter());
        self.session.country().tally().count(word);
        self.session.update_log(|reported| reported.checks.push(TicketCheck { ticket, gate, result: check_result }));
    }

    fn record_operation(&self, province: ProvinceId, attempts: u32, sent_ms: u64, reply: Option<&Reply>) {
        let request = ClientRequest {
            caller: "gate".to_owned(),
            flow: Flow::Tickets.name(),
            province,
            method: "POST",
            path: format!("check of {}", self.ticket),
            key: self.key.clone(),
            body: Body::Empty,
        };
        let response = reply.map(|reply| {
            let (status, code) = match reply.outcome {
                Outcome::Refused(refusal) => (422, refusal.code()),
                _ => (200, ""),
            };
            ClientResponse {
                status,
                body: json!({ "order_id": self.ticket.order.to_string(), "code": code }),
                bytes: bytes::Bytes::new(),
                index: Some(reply.index),
                replayed: reply.replayed,
                attempts,
                sent_ms,
                responded_ms: self.session.country().clock().elapsed_ms(),
            }
        });
        self.session.record_operation(&request, attempts, sent_ms, response.as_ref());
    }
}

impl TicketResult {
    const fn counter(self) -> &'static str {
        match self {
            Self::Checked(_) => "tickets admitted",
            Self::Used(_) => "tickets refused as used",
            Self::Invalid => "tickets refused as invalid",
        }
    }
}
