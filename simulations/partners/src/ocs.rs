//! Simulated online charging system (OCS): balances and Diameter credit-control sessions.
//!
//! It is as forgetful as a real one. It executes a repeated refund again, answers a repeated termination with an error,
//! and grants a reservation whose release has overtaken it.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::rails::ocs::call_of_session;
use mpss_domain::{Money, Msisdn};
use mpss_gateways::diameter::codes::{action, avp, request_type, result};
use mpss_gateways::diameter::message::{Avp, Message};
use mpss_gateways::diameter::money::{amount_of, service_unit};

use super::books::{Books, NewEntry};

/// The OCS's realm.
pub const REALM: &str = "ocs.example";
const HOST: &str = "ocs1.ocs.example";

/// Initial balance of every number.
const BALANCE: Money = Money::yuan(1_000);

/// Validity-Time of a grant, in seconds.
const VALIDITY_S: u32 = 600;

/// The account of one phone number.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct OcsAccount {
    /// Charges less credits, in fen.
    pub charged: Money,
    /// Amount in open sessions, in fen.
    pub reserved: Money,
    /// The part of `reserved` that was granted after its release, in fen. If the grant is lost, only expiry frees it.
    pub overtaken: Money,
}

#[derive(Debug, Clone, Copy)]
struct Session {
    msisdn: Msisdn,
    amount: Money,
}

/// State of a simulated OCS.
#[derive(Debug, Default)]
pub struct OcsBook {
    /// The reconciliation ledger.
    pub books: Books,
    charged: BTreeMap<Msisdn, Money>,
    open: BTreeMap<String, Session>,
    /// The sessions for which a termination has arrived.
    terminated: BTreeSet<String>,
    /// Number of times that each credit was executed, by Session-Id.
    credits: BTreeMap<String, u32>,
}

impl OcsBook {
    /// Executes a Credit-Control-Request and returns its answer. With `is_short`, a grant lacks one fen.
    pub fn respond(&mut self, request: &Message, is_short: bool) -> Message {
        let (code, granted) = self.execute(request, is_short).unwrap_or((result::USER_UNKNOWN, None));
        let mut answer = request.answer(code, HOST, REALM);
        if let Some(amount) = granted {
            answer.avps.0.push(service_unit(avp::GRANTED_SERVICE_UNIT, amount));
            answer.avps.0.push(Avp::u32(avp::VALIDITY_TIME, VALIDITY_S));
        }
        answer
    }

    /// Returns the result code and the granted amount, or `None` if the request is incomplete.
    fn execute(&mut self, request: &Message, is_short: bool) -> Option<(u32, Option<Money>)> {
        let avps = &request.avps;
        let id = avps.text(avp::SESSION_ID)?;
        let msisdn = Msisdn::parse_lenient(avps.group(avp::SUBSCRIPTION_ID)?.text(avp::SUBSCRIPTION_ID_DATA)?)?;
        match avps.u32(avp::CC_REQUEST_TYPE)? {
            request_type::INITIAL => {
                let amount = amount_of(avps, avp::REQUESTED_SERVICE_UNIT)? - Money::fen(is_short.into());
                let account = self.account(msisdn);
                if !self.open.contains_key(id) && account.charged + account.reserved + amount > BALANCE {
                    return Some((result::CREDIT_LIMIT_REACHED, None));
                }
                let session = self.open.entry(id.to_owned()).or_insert(Session { msisdn, amount });
                Some((result::SUCCESS, Some(session.amount)))
            }
            request_type::TERMINATION => {
                let used = amount_of(avps, avp::USED_SERVICE_UNIT)?;
                self.terminated.insert(id.to_owned());
                let Some(session) = self.open.remove(id) else {
                    let is_duplicate = request.is_retransmitted && used.is_positive();
                    return Some((
                        if is_duplicate { result::UNABLE_TO_COMPLY } else { result::UNKNOWN_SESSION_ID },
                        None,
                    ));
                };
                *self.charged.entry(session.msisdn).or_default() += used;
                self.book("capture", id, used)?;
                Some((result::SUCCESS, None))
            }
            _ if avps.u32(avp::REQUESTED_ACTION)? == action::REFUND_ACCOUNT => {
                let amount = amount_of(avps, avp::REQUESTED_SERVICE_UNIT)?;
                *self.charged.entry(msisdn).or_default() -= amount;
                *self.credits.entry(id.to_owned()).or_default() += 1;
                self.book("refund", id, amount)?;
                Some((result::SUCCESS, None))
            }
            _ => Some((result::SUCCESS, None)),
        }
    }

    fn book(&mut self, kind: &'static str, session_id: &str, amount: Money) -> Option<()> {
        let entry = NewEntry::of_call(kind, &call_of_session(session_id)?.to_string(), "", amount.as_fen());
        self.books.book(NewEntry { our_id: session_id.to_owned(), ..entry });
        Some(())
    }

    /// Returns the account of a number.
    #[must_use]
    pub fn account(&self, msisdn: Msisdn) -> OcsAccount {
        let sessions = || self.open.iter().filter(|(_, session)| session.msisdn == msisdn);
        OcsAccount {
            charged: self.charged.get(&msisdn).copied().unwrap_or_default(),
            reserved: sessions().map(|(_, session)| session.amount).sum(),
            overtaken: sessions()
                .filter(|(id, _)| self.terminated.contains(*id))
                .map(|(_, session)| session.amount)
                .sum(),
        }
    }

    /// Returns the Session-Ids of the credits that were executed more than once.
    pub fn repeated_credits(&self) -> impl Iterator<Item = &str> {
        self.credits.iter().filter(|(_, times)| **times > 1).map(|(id, _)| id.as_str())
    }
}
