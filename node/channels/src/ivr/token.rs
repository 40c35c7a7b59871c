//! Signed state of a call, which the gateway keeps between two steps.
//!
//! A call may come to another node with every step, and nodes die; so none of them keeps it. What the gateway gives back
//! holds no secret. It is bound to everything that a step names, so that it is good for that step of that call only.

use mpss_domain::Msisdn;
use mpss_domain::accounts::Language;
use mpss_secrets::token::{is_same, mac};
use zeroize::Zeroizing;

use super::menu::{Place, Standing, Switch};

/// Separates these proofs from anything else ever made with the same key.
const DOMAIN: &[u8] = b"mpss-ivr-state-v1";

/// The form that is written; another one is not read.
const VERSION: u8 = 1;

/// Bytes before the proof.
const BARE: usize = 4;

/// A step of a call, as a state is bound to it.
#[derive(Debug, Clone, Copy)]
pub struct StepOf<'a> {
    /// The gateway that handles the call.
    pub gateway: &'a str,
    /// The gateway's name for the call.
    pub call: &'a str,
    /// The caller's number.
    pub caller: Msisdn,
    /// The number that was dialled; may be empty.
    pub called: &'a str,
    /// Start of the call, in ms since 1970.
    pub started_at: u64,
    /// Its number, from 1 on.
    pub step: u32,
}

impl StepOf<'_> {
    /// Everything that names the step, each part with its length in front.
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

/// The state for a step.
pub fn seal(key: &[u8], of: &StepOf<'_>, standing: Standing) -> String {
    let bare = [VERSION, place_number(standing.place), language_number(standing.language), standing.tries];
    let mut sealed = bare.to_vec();
    sealed.extend(proof(key, of, &bare).iter());
    hex::encode(sealed)
}

/// Opens a signed call state; `None` when it was not issued for this step.
pub fn open(key: &[u8], of: &StepOf<'_>, sealed: &str) -> Option<Standing> {
    let bytes = hex::decode(sealed).ok()?;
    let (bare, given) = bytes.split_at_checked(BARE)?;
    if !is_same(&proof(key, of, bare), given) {
        return None;
    }
    let [VERSION, place, language, tries] = *bare else { return None };
    Some(Standing { place: place_of(place)?, language: language_of(language)?, tries })
}

fn proof(key: &[u8], of: &StepOf<'_>, bare: &[u8]) -> Zeroizing<Vec<u8>> {
    let mut step = Vec::new();
    of.write(|part| step.extend_from_slice(part));
    mac(key, &[DOMAIN, &step, bare])
}

/// Places by number; a number is never used again.
const PLACES: [(u8, Place); 7] = [
    (1, Place::Language),
    (2, Place::Menu),
    (3, Place::Decision),
    (4, Place::Password(Switch::Freeze)),
    (5, Place::Password(Switch::Thaw)),
    (6, Place::Code { agreed: true }),
    (7, Place::Code { agreed: false }),
];

fn place_number(place: Place) -> u8 {
    PLACES.iter().find(|(_, known)| *known == place).map(|(number, _)| *number).expect("every place has a number")
}

fn place_of(number: u8) -> Option<Place> {
    PLACES.iter().find(|(known, _)| *known == number).map(|(_, place)| *place)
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
