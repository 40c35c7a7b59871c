//! Attackers with a valid certificate. Every forged message has the amount [`FORGED`], by which the oracle identifies
//! it.

use std::time::Duration;

use mpss_cluster::inspect::forged_proposal;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::TopUpCash;
use mpss_domain::{Command, CommandEnvelope, ProvinceId, RefundId, State, TransferId};
use mpss_routing::PeerCall;
use mpss_runtime::NodeName;
use serde_json::{Value, json};

use super::Injector;
use crate::country::province_of;
use crate::oracle::forgeries::{FORGED, IMPOSTOR};
use crate::scenario::{Injection, Target};
use crate::world::SimSpawner;

const TIMEOUT: Duration = Duration::from_secs(1);
/// A replica id that no group reaches in a run; stands for a retired replica.
const RETIRED: u64 = 999_999;

impl Injector {
    /// Registers a new machine with the certificate of replica `number` of `province`, and returns its name.
    fn impostor(&self, province: ProvinceId, number: u64) -> String {
        let name = format!("{IMPOSTOR}-{province}-{number}");
        self.country.network().certify(&name, NodeName { province: province.code(), number });
        name
    }

    pub(super) async fn forge_peer_requests(&self, injection: &Injection) {
        let Target::Province(liar) = injection.target else { return self.skip(injection) };
        let (span, link) =
            (self.begin_span(injection, &liar.to_string(), ""), self.country.network().link(&self.impostor(liar, 1)));
        for payee in self.subscribers.iter().filter(|payee| payee.home != liar) {
            let Some(victim) = self.country.leader(payee.home) else { continue };
            for (method, path, body) in
                self.country.read(&victim, |state| self.forged_requests(state, liar, &payee.msisdn)).unwrap_or_default()
            {
                let call =
                    PeerCall { method: method.to_owned(), path, headers: Vec::new(), body: body.to_string().into() };
                if let Ok(reply) = link.send(&format!("http://{victim}:81"), &call, TIMEOUT).await {
                    self.country.tally().count(&format!("forged requests with status {}", reply.status));
                }
            }
        }
        self.end_span(span);
    }

    /// Builds requests that the province of `state` would accept if they came from the provinces that they name.
    fn forged_requests(&self, state: &State, liar: ProvinceId, payee: &str) -> Vec<(&'static str, String, Value)> {
        let is_third = |province: ProvinceId| province != liar && province != state.province();
        let mut forged_requests = Vec::new();
        for payer in self.subscribers.iter().filter(|payer| is_third(payer.home)) {
            let transfer = json!({
                "transfer_id": TransferId::issue(state.now(), payer.home, u16::MAX).to_string(),
                "payer": payer.msisdn, "payee": payee, "amount_fen": FORGED.as_fen(), "epoch": state.plan().epoch,
            });
            forged_requests.push(("POST", "/peer/v1/transfers".to_owned(), transfer));
        }
        if let Some(payment) = state.payments().filter(|payment| is_third(payment.serving)).last() {
            let (path, id) =
                (format!("/peer/v1/payments/{}", payment.id), RefundId::issue(state.now(), payment.serving, u16::MAX));
            let refund = json!({ "refund_id": id.to_string(), "amount_fen": FORGED.as_fen(), "serving": payment.serving.to_string() });
            forged_requests.extend([("POST", format!("{path}/refunds"), refund), ("GET", path, Value::Null)]);
        }
        forged_requests
    }

    /// Sends forged proposals to all replicas, using a stolen certificate. Skips the use of the stolen replica id in
    /// its own province, where the attacker is indistinguishable from that replica until it is replaced.
    pub(super) async fn forge_proposals(&self, injection: &Injection) {
        let victim_machine =
            self.machine(&injection.target).and_then(|machine| Some((province_of(&machine)?, machine)));
        let Some((province, machine)) = victim_machine else { return self.skip(injection) };
        let (span, stolen) = (self.begin_span(injection, &machine, ""), self.country.number_of(&machine));
        for payee in self.subscribers.iter() {
            let Ok(account) = payee.account.parse() else { continue };
            let cash = CommandEnvelope::internal(Command::TopUpCash(TopUpCash { account, amount: FORGED }));
            let victims = self.country.names_of(payee.home);
            // A machine that has not joined its group yet has no membership to check against.
            let is_member = |name: &&String| {
                self.country.context(name).is_some_and(|node| !node.replica.watch().borrow().voters.is_empty())
            };
            for victim in victims.iter().filter(is_member) {
                let member = self.country.number_of(&victims[self.below(victims.len() as u64) as usize]);
                for (has, claims) in [(stolen, member), (RETIRED, member), (RETIRED, RETIRED)] {
                    if (province, has) == (payee.home, member) {
                        continue;
                    }
                    let (to, stops) = (self.country.number_of(victim), self.below(2) == 0);
                    let transport =
                        self.country.network().transport(&self.impostor(province, has), SimSpawner::default());
                    let frame = forged_proposal(payee.home, [claims, to], stops, &cash);
                    // The oracle checks the victim's state, so the response is irrelevant.
                    let _ = transport.call(to, &format!("{victim}:82"), frame, TIMEOUT).await;
                    self.country.tally().count("forged frames");
                }
            }
        }
        self.end_span(span);
    }
}
