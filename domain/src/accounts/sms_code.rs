//! SMS codes for requests that are sent twice: first to have a code sent, and then with that code.

use serde::{Deserialize, Serialize};

use crate::accounts::{Attempt, CodePurpose, SentCode, attempts};
use crate::base::ids::Msisdn;
use crate::base::refusal::Refusal;
use crate::base::time::{BusinessDay, LogTime};
use crate::state::State;

/// Time for which a code is valid, in ms.
const VALID_MS: u64 = 10 * 60_000;

/// The six-digit code of a request that must prove possession of the phone.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum SmsCode {
    /// The caller has no code. This one, drawn by the proposer, is sent and replaces any earlier one.
    New(u32),
    /// The code that the caller has entered.
    Entered(u32),
}

impl std::fmt::Debug for SmsCode {
    /// Omits the code, because debug output is written to logs.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(if matches!(self, Self::New(_)) { "New" } else { "Entered" })
    }
}

impl CodePurpose {
    /// Returns the attempts that an SMS and a wrong code count as. Any caller can request an opening, so strangers must
    /// not use up the limits of the phone's owner.
    pub(super) const fn attempts(self, by_owner: bool) -> (Attempt, Attempt) {
        match self {
            Self::Opening if by_owner => (Attempt::OwnOpeningSms, Attempt::OwnOpeningCode),
            Self::Opening => (Attempt::OpeningSms, Attempt::OpeningCode),
            Self::Withdrawal { .. } => (Attempt::StepUpSms, Attempt::StepUpCode),
        }
    }

    /// Returns the key under which a number's code is stored. It is valid whichever caller has requested it.
    const fn key(self) -> Attempt {
        self.attempts(false).1
    }
}

/// Stores a code, and returns it with its expiry for the caller's SMS.
///
/// # Errors
/// [`Refusal::SmsLimitReached`].
pub(super) fn issue(
    state: &mut State,
    msisdn: Msisdn,
    purpose: CodePurpose,
    drawn: u32,
    by_owner: bool,
) -> Result<(u32, LogTime), Refusal> {
    let (sms, _) = purpose.attempts(by_owner);
    attempts::check(state, msisdn, sms, 1)?;
    attempts::count(state, msisdn, sms);
    remove(state, msisdn, purpose.key());
    attempts::prune(&mut state.accounts.sms_codes, state.now.business_day());
    let row = SentCode { code: drawn % 1_000_000, until: state.now.plus_ms(VALID_MS), purpose };
    state.accounts.sms_codes.insert((row.until.business_day(), (msisdn, purpose.key())), row);
    state.entry.digest.feed(&row);
    Ok((row.code, row.until))
}

/// Checks a code, and counts a wrong one.
///
/// # Errors
/// [`Refusal::SmsCodesLocked`]; [`Refusal::WrongCode`], also if the code has expired or is for another request.
pub(super) fn check(
    state: &mut State,
    msisdn: Msisdn,
    purpose: CodePurpose,
    code: u32,
    by_owner: bool,
) -> Result<(), Refusal> {
    let (_, guess) = purpose.attempts(by_owner);
    attempts::check(state, msisdn, guess, 1)?;
    let row =
        expiry_days(state).into_iter().find_map(|day| state.accounts.sms_codes.get(&(day, (msisdn, purpose.key()))));
    if row.is_some_and(|row| row.code == code && row.purpose == purpose && state.now < row.until) {
        return Ok(());
    }
    attempts::count(state, msisdn, guess);
    Err(Refusal::WrongCode)
}

/// Removes a code whose request has succeeded.
pub(super) fn consume(state: &mut State, msisdn: Msisdn, purpose: CodePurpose) {
    remove(state, msisdn, purpose.key());
}

/// Removes all codes of a number.
pub(super) fn revoke(state: &mut State, msisdn: Msisdn) {
    remove(state, msisdn, Attempt::OpeningCode);
    remove(state, msisdn, Attempt::StepUpCode);
}

fn remove(state: &mut State, msisdn: Msisdn, key: Attempt) {
    for day in expiry_days(state) {
        state.accounts.sms_codes.remove(&(day, (msisdn, key)));
    }
}

/// A valid code expires today or just after midnight.
fn expiry_days(state: &State) -> [BusinessDay; 2] {
    let today = state.now.business_day();
    [today, today.next()]
}
