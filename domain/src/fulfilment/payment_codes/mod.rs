//! 付费码, one-time payment codes for pay-per-use (product §3 付费: parking, metro, vending, POS).
//!
//! ```text
//!  subscriber: account, password, at most so much ─▶ a code, good once and for a minute
//!  a machine:  product, code ─▶ whose it is, by its first two digits ─▶ home: good? enough? limits? ─▶ debited
//! ```
//!
//! A code stands for the subscriber's number and password together. It is known here by a keyed digest made at the
//! edge; its digits are in no log and no snapshot, except sealed in the answer to who asked for it.
//!
//! A code that nobody has is a guess. Guesses are counted for whoever presents them, the SP or the other province, by
//! business day; past [`WRONG_CODES_MAX`] its codes are not looked at until the next. A code that is used or expired
//! is none: who presents it has had it. With thirteen drawn digits, and a million codes open at a time, all the guesses
//! of a day meet one with a chance of one in a thousand.

pub(crate) mod check;
pub(crate) mod issue;
pub(crate) mod present;
pub(crate) mod queries;

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::accounts::password::PasswordVerdict;
use crate::base::ids::{AccountId, Msisdn, PaymentId, ProvinceId, SpId};
use crate::base::money::Money;
use crate::base::sealed::SealedCode;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};

/// Validity of a code, in ms of log time.
pub const GOOD_MS: u64 = 60_000;

/// Most codes of one subscriber that may be open at once.
pub const OPEN_MAX: usize = 3;

/// Guesses of one SP, or of one other province, in a business day that lock it out.
pub const WRONG_CODES_MAX: u32 = 10_000;

/// A code is told from one that never was for so long after its end, in ms.
pub(crate) const REMEMBERED_MS: u64 = 10 * 60_000;

/// A payment code: the first 16 bytes of a keyed digest of its digits, made at the edge. Without the key codes can not
/// be searched by it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct PaymentCode(u128);

impl PaymentCode {
    /// The code with this digest.
    #[must_use]
    pub const fn new(digest: u128) -> Self {
        Self(digest)
    }
}

impl fmt::Debug for PaymentCode {
    /// Eight digits, to tell codes apart by in logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "code {:08x}", self.0 >> 96)
    }
}

/// Whoever presents a code: guesses are counted for each.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Presenter {
    /// An SP that is served here.
    Sp(SpId),
    /// The serving province that forwards it.
    Province(ProvinceId),
}

/// A code as it is kept.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IssuedCode {
    /// The code's keyed digest.
    pub code: PaymentCode,
    /// The account it debits.
    pub account: AccountId,
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// Highest amount it pays, in fen.
    pub amount: Money,
    /// Log time at which it expires.
    pub until: LogTime,
    /// The payment it was used for; `None` while unused.
    pub used: Option<PaymentId>,
}

/// Issue of a payment code. See [`crate::Verb::IssueCode`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct IssueCode {
    /// The account it will debit.
    pub account: AccountId,
    /// Result of checking the current payment password.
    pub verdict: PasswordVerdict,
    /// Highest amount it may pay, in fen.
    pub amount: Money,
    /// The code's keyed digest, drawn by whoever proposes.
    pub code: PaymentCode,
    /// Its digits, sealed for the account.
    pub sealed: SealedCode,
}

/// A code as it was issued; the answer to who asked for it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CodeView {
    /// The account it debits.
    pub account: AccountId,
    /// Highest amount it pays, in fen.
    pub amount: Money,
    /// Log time at which it expires.
    pub until: LogTime,
    /// Its digits, sealed for the account.
    pub sealed: SealedCode,
}

/// The rows of codes.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct PaymentCodes {
    pub(crate) rows: Table<PaymentCode, IssuedCode, 64>,
    /// By the subscriber's number.
    pub(crate) of: Table<(Msisdn, PaymentCode), (), 64>,
    /// By expiry.
    pub(crate) ends: Table<(LogTime, PaymentCode), (), 128>,
    /// Guesses by business day and presenter.
    pub(crate) wrong: Table<(BusinessDay, Presenter), u32, 64>,
}
