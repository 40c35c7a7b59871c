//! Signed call state, which the gateway keeps between two steps.
//!
//! Each step may reach a different node, so nodes store no call state. The token contains no secret. Its MAC covers all
//! fields that identify a step, so it is valid only for that step of that call.

use mpss_domain::Msisdn;
use mpss_domain::accounts::Language;
use mpss_secrets::token::{is_same, mac};
use zeroize::Zeroizing;

use super::menu::{AccountAction, CallState, MenuPosition};

/// Domain separator of the MAC.
const DOMAIN: &[u8] = b"mpss-ivr-state-v1";

/// Version of the token format. Other versions are rejected.
const VERSION: u8 = 1;

/// Length of the payload before the MAC, in bytes.
const PAYLOAD_BYTES: usize = 4;

/// The identity of one step of a call.
#[derive(Debug, Clone, Copy)]
pub struct StepId<'a> {
    /// The gateway that handles the call.
    pub gateway: &'a str,
    /// The gateway's id of the call.
    pub call: &'a str,
    /// The caller's number.
    pub caller: Msisdn,
    /// The number that was dialled; may be empty.
    pub called: &'a str,
    /// Start of the call, in ms since 1970.
    pub started_at: u64,
    /// Step number, starting at 1.
    pub step: u32,
}

impl StepId<'_> {
    /// Passes an unambiguous encoding of all fields to `to`.
    pub fn write(&self, mut to: impl FnMut(&[u8])) {
        for part in [self.gateway, self.call, self.called] {
            to(&(part.len() as u64).to_be_bytes());
            to(part.as_bytes());
        }
        to(&self.caller.number().to_be_bytes());
        to(&self.started_at.to_be_bytes());
        to(&self.step.to_be_bytes());
    }
}

/// Returns the signed token that carries `call_state` to the step `of`.
pub fn sign_state(key: &[u8], of: &StepId<'_>, call_state: CallState) -> String {
    let payload =
        [VERSION, position_number(call_state.position), language_number(call_state.language), call_state.attempts];
    let mut token = payload.to_vec();
    token.extend(step_mac(key, of, &payload).iter());
    hex::encode(token)
}

/// Verifies a token. Returns `None` unless it was issued for this step.
pub fn verify_state(key: &[u8], of: &StepId<'_>, token: &str) -> Option<CallState> {
    let bytes = hex::decode(token).ok()?;
    let (payload, given) = bytes.split_at_checked(PAYLOAD_BYTES)?;
    if !is_same(&step_mac(key, of, payload), given) {
        return None;
    }
    let [VERSION, position, language, attempts] = *payload else { return None };
    Some(CallState { position: position_of(position)?, language: language_of(language)?, attempts })
}

fn step_mac(key: &[u8], of: &StepId<'_>, payload: &[u8]) -> Zeroizing<Vec<u8>> {
    let mut step = Vec::new();
    of.write(|part| step.extend_from_slice(part));
    mac(key, &[DOMAIN, &step, payload])
}

/// Wire numbers of the menu positions. A number is never reused.
const POSITIONS: [(u8, MenuPosition); 8] = [
    (1, MenuPosition::Language),
    (2, MenuPosition::Menu),
    (3, MenuPosition::Decision),
    (4, MenuPosition::Password(AccountAction::Freeze)),
    (5, MenuPosition::Password(AccountAction::Unfreeze)),
    (6, MenuPosition::Code { agreed: true }),
    (7, MenuPosition::Code { agreed: false }),
    (8, MenuPosition::Password(AccountAction::Balance)),
];

fn position_number(position: MenuPosition) -> u8 {
    POSITIONS
        .iter()
        .find(|(_, known)| *known == position)
        .map(|(number, _)| *number)
        .expect("every position has a number")
}

fn position_of(number: u8) -> Option<MenuPosition> {
    POSITIONS.iter().find(|(known, _)| *known == number).map(|(_, position)| *position)
}

const fn language_number(language: Language) -> u8 {
    match language {
        Language::Chinese => 1,
        Language::English => 2,
    }
}

const fn language_of(number: u8) -> Option<Language> {
    match number {
        1 => Some(Language::Chinese),
        2 => Some(Language::English),
        _ => None,
    }
}
