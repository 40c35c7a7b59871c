//! Signed call state, which the gateway keeps between two steps.
//!
//! Each step may reach a different node, so nodes store no call state. The token contains no password, code or PIN. Its MAC covers all
//! fields that identify a step, so it is valid only for that step of that call.

use mpss_domain::Msisdn;
use mpss_secrets::token::{is_same, mac};
use zeroize::Zeroizing;

use super::menu::CallState;

/// Domain separator of the MAC.
const DOMAIN: &[u8] = b"mpss-ivr-state-v2";

/// The identity of one step of a call.
#[derive(Debug, Clone, Copy)]
pub struct StepId<'a> {
    /// The gateway that handles the call.
    pub gateway: &'a str,
    /// The gateway's id of the call.
    pub call: &'a str,
    /// The caller's number; `None` if it is withheld or is not a mobile number of China.
    pub caller: Option<Msisdn>,
    /// Start of the call, in ms since 1970.
    pub started_at: u64,
    /// Step number, starting at 1.
    pub step: u32,
}

impl StepId<'_> {
    /// Passes an unambiguous encoding of all fields to `to`.
    pub fn write(&self, mut to: impl FnMut(&[u8])) {
        for part in [self.gateway, self.call] {
            to(&(part.len() as u64).to_be_bytes());
            to(part.as_bytes());
        }
        to(&self.caller.map_or(0, Msisdn::number).to_be_bytes());
        to(&self.started_at.to_be_bytes());
        to(&self.step.to_be_bytes());
    }
}

/// Returns the signed token that carries `call_state` to the step `of`: the state as JSON and its MAC, in hex.
pub fn sign_state(key: &[u8], of: &StepId<'_>, call_state: CallState) -> String {
    let payload = serde_json::to_vec(&call_state).expect("a call state is JSON");
    format!("{}.{}", hex::encode(&payload), hex::encode(&step_mac(key, of, &payload)[..]))
}

/// Verifies a token. Returns `None` unless it was issued for this step.
pub fn verify_state(key: &[u8], of: &StepId<'_>, token: &str) -> Option<CallState> {
    let (payload, given) = token.split_once('.')?;
    let (given, payload) = (hex::decode(given).ok()?, hex::decode(payload).ok()?);
    is_same(&step_mac(key, of, &payload), &given).then(|| serde_json::from_slice(&payload).ok()).flatten()
}

fn step_mac(key: &[u8], of: &StepId<'_>, payload: &[u8]) -> Zeroizing<Vec<u8>> {
    let mut step = Vec::new();
    of.write(|part| step.extend_from_slice(part));
    mac(key, &[DOMAIN, &step, payload])
}
