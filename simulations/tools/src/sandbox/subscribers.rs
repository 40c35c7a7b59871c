//! Simulated subscribers, who reply to purchase confirmations.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::{Path, State};
use mpss_partners::sms::{InboundSms, SmsSimulator, code_in};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::Sandbox;
use super::test_data::TestData;

/// Maximum reply delay, in ms.
const AFTER_MS_MAX: u64 = 600_000;
/// Most attempts to deliver a subscriber's reply.
const ATTEMPTS_MAX: u32 = 100;
/// Delay between delivery attempts.
const RETRY_DELAY: Duration = Duration::from_millis(250);
/// A subscriber's reply to a purchase confirmation.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Reply {
    #[default]
    Yes,
    No,
    Silent,
}

/// Behaviour of a simulated subscriber.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Behaviour {
    reply: Reply,
    /// Reply delay in ms.
    #[serde(default)]
    after_ms: u64,
}

/// Behaviour by phone number. Cheap to clone.
#[derive(Clone)]
pub(super) struct Subscribers(Arc<Mutex<BTreeMap<String, Behaviour>>>);

impl Subscribers {
    /// Creates the behaviours of the sandbox's subscribers. Any other number confirms.
    pub(super) fn of(data: &TestData) -> Self {
        let all = data.subscribers.iter().flat_map(|(name, numbers)| {
            let responses = match *name {
                "no" => Reply::No,
                "silent" => Reply::Silent,
                _ => Reply::Yes,
            };
            numbers.iter().map(move |msisdn| (msisdn.clone(), Behaviour { reply: responses, after_ms: 0 }))
        });
        Self(Arc::new(Mutex::new(all.collect())))
    }

    /// Replies to every confirmation request until the SMSC simulator stops.
    pub(super) async fn run(self, sms: SmsSimulator) {
        let mut messages = sms.listen();
        while let Some(text) = messages.recv().await {
            let Some(code) = code_in(&text.text) else { continue };
            let Behaviour { reply, after_ms } = self.0.lock().get(&text.to).copied().unwrap_or_default();
            let word = match reply {
                Reply::Yes => 'Y',
                Reply::No => 'N',
                Reply::Silent => continue,
            };
            let inbound = InboundSms { text: format!("{word}{code}"), times: 1 };
            let sms = sms.clone();
            tokio::spawn(async move {
                tokio::time::sleep(Duration::from_millis(after_ms.min(AFTER_MS_MAX))).await;
                for _ in 0..ATTEMPTS_MAX {
                    let response = sms.send_inbound(&text.to, &inbound).await;
                    if response.is_none_or(|response| response.is_final()) {
                        break;
                    }
                    tokio::time::sleep(RETRY_DELAY).await;
                }
            });
        }
    }
}

/// Sets the behaviour of a number.
pub(super) async fn set_behaviour(
    State(sandbox): State<Sandbox>,
    Path(msisdn): Path<String>,
    Json(behaviour): Json<Behaviour>,
) -> Json<Behaviour> {
    sandbox.subscribers.0.lock().insert(msisdn, behaviour);
    Json(behaviour)
}
