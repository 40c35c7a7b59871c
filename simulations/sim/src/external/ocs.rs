//! The transport to the simulated OCS, through a routing agent. It has the faults of the ISMP's link.

use std::sync::Arc;
use std::time::Duration;

use mpss_gateways::diameter::codes::{avp, request_type, result};
use mpss_gateways::diameter::message::Message;
use mpss_gateways::diameter::rail::{DiameterLink, OcsOptions, OcsRail};
use mpss_gateways::diameter::request::Dialect;
use mpss_gateways::rail::ExchangeError;
use mpss_partners::ocs::REALM;
use mpss_runtime::{BoxFuture, Clock, Spawner};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::link::Transit;
use super::rails::{LateResponses, Peer, SimRails};
use crate::tally::Tally;
use crate::world::SimSpawner;

/// Time for which a lost connection carries no requests: the reconnect and its three watchdog exchanges.
const RECONNECT: Duration = Duration::from_millis(1_500);

/// One process's connection to the agent.
pub(crate) struct OcsConnection {
    rails: Arc<SimRails>,
    tally: Tally,
    late: Arc<LateResponses<Message>>,
    /// Spawner of the requesting process, so that late answers are lost if it crashes.
    spawner: SimSpawner,
    closed_until: Mutex<Instant>,
}

impl OcsConnection {
    /// Returns the production rail of the machine `host`, over a new connection.
    pub(crate) fn rail(
        rails: &Arc<SimRails>,
        host: &str,
        tally: &Tally,
        spawner: &SimSpawner,
        clock: Arc<dyn Clock>,
    ) -> Arc<OcsRail> {
        let connection = Self {
            rails: rails.clone(),
            tally: tally.clone(),
            late: Arc::default(),
            spawner: spawner.clone(),
            closed_until: Mutex::new(Instant::now()),
        };
        let dialect = Dialect {
            origin_host: "mpss.example".to_owned(),
            node_host: format!("{host}.mpss.example"),
            origin_realm: "mpss.example".to_owned(),
            destination_realm: REALM.to_owned(),
            service_context_id: "mpss@mpss.example".to_owned(),
            units_in_mscc: true,
            extra_avps: Vec::new(),
        };
        Arc::new(OcsRail::new(Arc::new(connection), OcsOptions { dialect, clock }))
    }

    async fn send(&self, request: Message, timeout: Duration) -> Result<Message, ExchangeError> {
        self.rails.trace.mark(12, &request.encode());
        if Instant::now() < *self.closed_until.lock() {
            self.tally.count("OCS: requests during a reconnect");
            return Err(ExchangeError::NotSent);
        }
        let link = self.rails.link(Peer::Ismp);
        match link.transit(link.profile(), 40) {
            Transit::Lost { executed } => {
                if executed {
                    self.execute(&request, false);
                }
                if link.random.chance(500_000) {
                    self.tally.count(if executed {
                        "OCS: 3002 after execution"
                    } else {
                        "OCS: 3002 without execution"
                    });
                    return Ok(request.answer(result::UNABLE_TO_DELIVER, "dra.example", "example"));
                }
                self.tally.count("OCS: connections lost");
                *self.closed_until.lock() = Instant::now() + RECONNECT;
                Err(ExchangeError::Unknown)
            }
            Transit::Delivered { latency, refused, .. } if latency <= timeout => {
                sleep(latency / 2).await;
                let answer = self.execute(&request, refused);
                sleep(latency / 2).await;
                Ok(answer)
            }
            // The request itself is late, so a release can overtake its reservation.
            Transit::Delivered { latency, refused, .. } => {
                let rails = self.rails.clone();
                let late = self.late.clone();
                let arrival = Box::pin(async move {
                    sleep(latency).await;
                    late.add(rails.with_ocs(|ocs| ocs.respond(&request, refused)));
                });
                self.spawner.spawn("late answer", arrival);
                self.tally.count("OCS: late answers");
                sleep(timeout).await;
                Err(ExchangeError::Unknown)
            }
        }
    }

    fn execute(&self, request: &Message, is_short: bool) -> Message {
        let answer = self.rails.with_ocs(|ocs| ocs.respond(request, is_short));
        if answer.avps.u32(avp::RESULT_CODE) == Some(result::UNABLE_TO_COMPLY) {
            self.tally.count("OCS: 5012 to a repeat");
        }
        if is_short && request.avps.u32(avp::CC_REQUEST_TYPE) == Some(request_type::INITIAL) {
            self.tally.count("OCS: smaller grants");
        }
        answer
    }
}

impl DiameterLink for OcsConnection {
    fn exchange(&self, request: Message, timeout: Duration) -> BoxFuture<'_, Result<Message, ExchangeError>> {
        Box::pin(self.send(request, timeout))
    }

    fn late(&self) -> BoxFuture<'_, Message> {
        Box::pin(self.late.next())
    }
}
