//! Enrolment and sign-in. A node judges password and code; the log counts wrong attempts and takes each code once.

use serde::{Deserialize, Serialize};

use crate::audit::UNKNOWN;
use crate::audit::line::{self, Line};
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::staff::people::put;
use crate::staff::{Act, Factors, Name, Person, SecretDigest};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Wrong attempts in a row that lock a name.
const WRONG_MAX: u8 = 5;
/// Duration of that lock, in ms.
const LOCK_MS: u64 = 900_000;

/// Take an invitation and set the factors.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Enrol {
    /// The sign-in name.
    pub name: Name,
    /// Digest of the invitation shown.
    pub invitation: SecretDigest,
    /// In force from this entry on.
    pub factors: Factors,
}

pub(crate) fn enrol(state: &mut State, ask: &Enrol) -> Result<Outcome, Refusal> {
    let is_open = |(digest, until)| digest == ask.invitation && state.now <= until;
    let invited = state.person(ask.name).filter(|person| person.invitation.is_some_and(is_open)).cloned();
    let result = invited.ok_or(Refusal::InvitationUnknown).map(|person| {
        put(state, ask.name, Person { factors: Some(ask.factors.clone()), invitation: None, ..person });
        Outcome::Done
    });
    line::record(state, Line::new(Act::PersonFactor, ask.name).about(ask.name), result)
}

/// An attempt to sign in.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SignIn {
    /// The name given.
    pub name: Name,
    /// Network address of the caller.
    pub address: String,
    /// [`Person::sessions_from`] as the node saw it: a verdict on former factors counts for nothing.
    pub judged_at: u64,
    /// The node's verdict.
    pub verdict: SignInVerdict,
}

/// A node's verdict on password and code.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub enum SignInVerdict {
    /// One of them is wrong.
    Wrong,
    /// The right password, and the one-time code of this time step (RFC 6238).
    Code(u64),
    /// The right password, and something that may be a recovery code.
    Recovery(SecretDigest),
    /// The company's provider vouches for the person's account.
    Company,
    /// The right password, and the person's client certificate, issued at this time.
    Certificate(LogTime),
}

/// All failures are one refusal, so that a caller learns nothing about a name; the audit line has the cause.
pub(crate) fn sign_in(state: &mut State, ask: &SignIn) -> Result<Outcome, Refusal> {
    let known = state.person(ask.name).cloned();
    // An unknown name may be a password in the wrong field.
    let who = known.as_ref().map_or_else(|| UNKNOWN.to_owned(), |_| ask.name.to_string());
    let result = known.ok_or("unknown name").and_then(|mut person| {
        // The lock is against guessing, and the provider has its own.
        if state.now < person.locked_until && ask.verdict != SignInVerdict::Company {
            return Err("locked");
        }
        let result = take(&mut person, ask);
        person.wrong = if result.is_ok() { 0 } else { person.wrong + 1 };
        if person.wrong == WRONG_MAX {
            (person.wrong, person.locked_until) = (0, state.now.plus_ms(LOCK_MS));
        }
        put(state, ask.name, person);
        result
    });
    let (Ok(reason) | Err(reason)) = result;
    let line = Line { reason: reason.to_owned(), ..Line::new(Act::SignIn, who).about(&ask.address) };
    line::record(state, line, result.map(|_| Outcome::Done).map_err(|_| Refusal::SignInRefused))
}

/// Uses up the second factor; names it, or the cause of failure.
fn take(person: &mut Person, ask: &SignIn) -> Result<&'static str, &'static str> {
    if person.suspended || person.sessions_from != ask.judged_at {
        return Err("no factors in force");
    }
    match ask.verdict {
        SignInVerdict::Company => Ok("company account"),
        SignInVerdict::Certificate(issued) if issued < person.invited_at => {
            Err("certificate from before the invitation")
        }
        SignInVerdict::Certificate(_) => Ok("client certificate"),
        SignInVerdict::Wrong => Err("wrong password or code"),
        SignInVerdict::Code(step) if step <= person.step => Err("code used before"),
        SignInVerdict::Code(step) => {
            person.step = step;
            Ok("one-time code")
        }
        SignInVerdict::Recovery(digest) => {
            let factors = person.factors.as_mut().ok_or("no factors in force")?;
            let place = factors.recovery_codes.iter().position(|code| *code == digest).ok_or("wrong code")?;
            factors.recovery_codes.remove(place);
            Ok("recovery code")
        }
    }
}
