//! Enrolment and sign-in. A node verifies the credentials; the state machine counts failures and accepts each code
//! once.

use mpss_mutants::{Mutant, is_planted};
use serde::{Deserialize, Serialize};

use crate::audit::UNKNOWN;
use crate::audit::record::{self, AuditRecord};
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::restore::gate;
use crate::staff::principal::has_ended;
use crate::staff::users::put;
use crate::staff::{Factors, Name, Permission, SecretDigest, StaffUser};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command to accept an invitation and set the user's authentication factors.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Enrol {
    /// The sign-in name.
    pub name: Name,
    /// Digest of the presented invitation.
    pub invitation: SecretDigest,
    /// The new authentication factors.
    pub factors: Factors,
}

pub(crate) fn enrol(state: &mut State, command: &Enrol) -> Result<Outcome, Refusal> {
    let is_open = |(digest, until)| digest == command.invitation && state.now <= until;
    let invited = state.staff_user(command.name).filter(|user| user.invitation.is_some_and(is_open)).cloned();
    let result = invited.ok_or(Refusal::InvitationUnknown).map(|user| {
        put(state, command.name, StaffUser { factors: Some(command.factors.clone()), invitation: None, ..user });
        Outcome::Done
    });
    record::record(state, AuditRecord::new(Permission::UserFactor, command.name).about(command.name), result)
}

/// Command to record a sign-in attempt.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SignIn {
    /// The presented user name.
    pub name: Name,
    /// Network address of the caller.
    pub address: String,
    /// [`StaffUser::sessions_from`] at the time of verification. A result for replaced factors is refused.
    pub verified_at: u64,
    /// The result of the node's verification.
    pub result: SignInResult,
}

/// The result of verifying a user's credentials at a node.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub enum SignInResult {
    /// The password is wrong.
    Wrong,
    /// The password is correct, and the one-time code matches this time step (RFC 6238).
    Code(u64),
    /// The password is correct; holds the digest of a possible recovery code.
    Recovery(SecretDigest),
    /// The company's identity provider has authenticated the user.
    Company,
    /// The password is correct, and the user's client certificate was issued at this time.
    Certificate(LogTime),
    /// The password is correct, but the one-time code is wrong or missing.
    WrongCode,
}

/// Records a sign-in attempt. All failures return the same refusal, to prevent user enumeration; the audit record has
/// the cause.
pub(crate) fn sign_in(state: &mut State, command: &SignIn) -> Result<Outcome, Refusal> {
    let known = state.staff_user(command.name).cloned();
    // An unknown name is not logged: it may be a password typed into the wrong field.
    let actor = known.as_ref().map_or_else(|| UNKNOWN.to_owned(), |_| command.name.to_string());
    let result = known.ok_or("unknown name").and_then(|mut user| {
        // The lockout prevents guessing; the identity provider has its own.
        if user.lockout.is_locked(&command.address, state.now) && command.result != SignInResult::Company {
            return Err("locked");
        }
        if user.grant.corporate.is_some_and(|customer| has_ended(state, customer)) {
            return Err("corporate customer closed or rejected");
        }
        if !gate::admits_user(state, command.name) {
            return Err("not invited since the restore");
        }
        // An invitation does not replace the company account, which the lost group may have unlinked.
        if command.result == SignInResult::Company && state.closed_at().is_some() {
            return Err("company account while the province is closed");
        }
        let result = consume_factor(&mut user, command);
        let has_password = command.result != SignInResult::Wrong;
        let has_password = has_password || is_planted(Mutant::StaffLockedByName);
        match result {
            Ok(_) => user.lockout.record_success(&command.address),
            Err(_) => user.lockout.record_failure(&command.address, has_password, state.now),
        }
        put(state, command.name, user);
        result
    });
    let (Ok(reason) | Err(reason)) = result;
    let line = AuditRecord {
        reason: reason.to_owned(),
        ..AuditRecord::new(Permission::SignIn, actor).about(&command.address)
    };
    record::record(state, line, result.map(|_| Outcome::Done).map_err(|_| Refusal::SignInRefused))
}

/// Consumes the second factor. Returns its description, or the cause of the failure.
fn consume_factor(user: &mut StaffUser, command: &SignIn) -> Result<&'static str, &'static str> {
    if user.suspended || user.sessions_from != command.verified_at {
        return Err("not enrolled");
    }
    match command.result {
        SignInResult::Company => Ok("company account"),
        SignInResult::Certificate(issued) if issued < user.invited_at => Err("certificate from before the invitation"),
        SignInResult::Certificate(_) => Ok("client certificate"),
        SignInResult::Wrong | SignInResult::WrongCode => Err("wrong password or code"),
        SignInResult::Code(step) if step <= user.step => Err("code used before"),
        SignInResult::Code(step) => {
            user.step = step;
            Ok("one-time code")
        }
        SignInResult::Recovery(digest) => {
            let factors = user.factors.as_mut().ok_or("not enrolled")?;
            let index = factors.recovery_codes.iter().position(|code| *code == digest).ok_or("wrong code")?;
            factors.recovery_codes.remove(index);
            Ok("recovery code")
        }
    }
}

/// Invalidates all invitations and recovery codes, and the one-time codes that a node may have accepted until `now`.
pub(crate) fn invalidate_codes(state: &mut State, now: LogTime) {
    // A time step is 30 s, and nodes accept the next step's code too.
    let step = now.0 / 30_000 + 1;
    for (name, mut user) in state.staff_users().map(|(name, user)| (*name, user.clone())).collect::<Vec<_>>() {
        user.step = user.step.max(step);
        user.invitation = None;
        if let Some(factors) = &mut user.factors {
            factors.recovery_codes.clear();
        }
        put(state, name, user);
    }
}
