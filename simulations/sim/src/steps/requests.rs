//! Signs the requests of steps as their callers, and sends them over the simulated network.

use std::sync::atomic::Ordering;
use std::time::Duration;

use mpss_routing::http::NoReply;
use mpss_routing::{PeerCall, PeerReply};
use mpss_runtime::Clock;
use mpss_secrets::message_signature::Signature;
use mpss_server::development;
use mpss_steps::{ApiCall, Caller, sp_signing};

use super::SimTestBed;
use crate::access::{self, ISAG_PORT};
use crate::country::name_of;
use crate::external::{BANK_KEY, UPP_KEY, VOICE_KEY};
use crate::workload::CLIENT_HOST;

/// Timeout of one attempt.
const TIMEOUT: Duration = Duration::from_secs(20);
/// Timeout of one attempt to read the state for an assertion.
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);
/// A check is delayed by the age of its step divided by this, so that a long wait costs few requests.
const CHECK_BACKOFF_DIVISOR: u64 = 16;

/// Returns the name under which a caller's requests are recorded, which also determines its IP address.
pub(super) fn name_of_caller(caller: &Caller) -> String {
    match caller {
        Caller::Subscriber(msisdn) => msisdn.to_string(),
        Caller::Staff => "operator".to_owned(),
        Caller::Sp(id) => id.clone(),
        Caller::Isag(_) => "ISAG".to_owned(),
        Caller::Upp(_) => "UPP".to_owned(),
        Caller::Bank => "bank".to_owned(),
        Caller::VoiceGateway(_) => "voice gateway".to_owned(),
    }
}

impl SimTestBed {
    /// Sends a request to the next node that accepts a connection, and records the response for the oracles.
    pub(super) async fn send_and_record(&self, call: ApiCall) -> Option<PeerReply> {
        let (clock, replicas) = (self.country().clock(), self.country().plan().replicas);
        let step_age_ms = clock.elapsed_ms() - self.step_start_ms.load(Ordering::Relaxed);
        if call.is_check && step_age_ms >= CHECK_BACKOFF_DIVISOR {
            clock.sleep(Duration::from_millis(step_age_ms / CHECK_BACKOFF_DIVISOR)).await;
        }
        self.record_request(&call);
        let sent_ms = clock.elapsed_ms();
        let mut leader = self.country().leader(call.province).filter(|_| self.prefers_leader);
        for _ in 0..replicas {
            let next = name_of(call.province, 1 + self.attempts.fetch_add(1, Ordering::Relaxed) % replicas);
            let node = leader.take().unwrap_or(next);
            match Box::pin(self.attempt(&node, &call)).await {
                Ok(reply) => {
                    self.record_response(&call, &reply, sent_ms);
                    return Some(reply);
                }
                Err(NoReply::NotSent) => {}
                Err(NoReply::Unknown) => break,
            }
        }
        None
    }

    async fn attempt(&self, node: &str, call: &ApiCall) -> Result<PeerReply, NoReply> {
        let now_ms = self.country().clock().real_ms();
        let request = match call.caller {
            Caller::Upp(_) => call.request.clone().signed(UPP_KEY),
            Caller::Bank => call.request.clone().signed(BANK_KEY),
            Caller::VoiceGateway(_) => call.request.clone().signed(&VOICE_KEY),
            _ => call.request.clone(),
        };
        let mut message = request.message(now_ms);
        if let Caller::Sp(sp) = &call.caller {
            sp_signing::sign(&mut message, node, sp, &Signature::draw(now_ms / 1_000, &*self.random));
        }
        if call.caller == Caller::Staff {
            development::send(message, |message| self.transmit(node, call, message)).await
        } else {
            self.transmit(node, call, message).await
        }
    }

    /// Sends one HTTP message of `call` to the listener of its caller, with the real credential.
    async fn transmit(&self, node: &str, call: &ApiCall, mut message: PeerCall) -> Result<PeerReply, NoReply> {
        let country = self.country();
        let url = if matches!(call.caller, Caller::Isag(_)) {
            format!("http://{node}:{ISAG_PORT}")
        } else {
            let issuer = access::issuer(call.province, country.clock().real_ms(), &*self.random);
            access::url(node, issuer.authenticate(&mut message))
        };
        let link = country.network().client_link(CLIENT_HOST, &name_of_caller(&call.caller));
        // The network records the request before it first yields, so no other request can take this index.
        let index = country.exchanges().next_index();
        if country.exchanges().is_recording() && !call.is_check && message.method != "GET" {
            self.messages.add_request(index, &call.caller, &message.body);
        }
        let reply = link.send(&url, &message, if call.is_check { CHECK_TIMEOUT } else { TIMEOUT }).await?;
        self.messages.add_response(index, &reply.body);
        Ok(reply)
    }
}
