//! The caller of an operation: who asks, and by what proof. A channel makes it before anything is decided; no operation
//! learns from a body who asks.

use std::fmt;

use mpss_domain::accounting::noted::Note;
use mpss_domain::audit::signatures::DebitEvidence;
use mpss_domain::staff::{Name, Rights};
use mpss_domain::{Command, Msisdn, Origin, ProvinceId, Request as RequestId, SpId, Verb};

/// Identity of a caller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Who {
    /// Somebody who has not said who they are.
    Anybody,
    /// A subscriber.
    Subscriber(Msisdn),
    /// A service provider.
    Sp(SpId),
    /// The bank.
    Bank,
    /// The unified payment platform.
    Upp,
    /// The SMS centre, with what a subscriber has sent.
    SmsCentre,
    /// The ISAG, with what it tells of texts.
    Isag,
    /// A voice gateway, by the name that the settings give it.
    VoiceGateway(String),
    /// Another province; `None` when it calls in the clear.
    Province(Option<ProvinceId>),
    /// Another province that has signed this debit; with the certificates of its key, unless the state has them.
    Signer(ProvinceId, Box<DebitEvidence>),
    /// A person, script or channel that is a row of the state, and the reason they give; it may be empty.
    Staff(Box<Rights>, String),
    /// A node of this province, by its number.
    Replica(u64),
    /// The accounting inbox directory of this node.
    Inbox,
}

/// Evidence for the identity of a caller.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Proof {
    /// Nothing: whoever reaches the port may say so.
    Nothing,
    /// A client certificate.
    Certificate,
    /// A session that began with a password or a code.
    Session,
    /// A bearer token.
    Token,
    /// A signature with a key of its own (RFC 9421).
    Signature,
    /// A message authentication code with the key agreed with it.
    SharedKey,
    /// A digest of a shared secret and the time, as the ISAG wants it.
    Digest,
    /// The number that the network names as the origin of a text or a call.
    CallingNumber,
}

/// An identity with its evidence, made by the channel that a request came through.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caller {
    /// [`Who::Anybody`] when the request names nobody.
    pub who: Who,
    /// [`Proof::Nothing`] when the identity is only claimed.
    pub proof: Proof,
    /// What another province says for accounting beside its message.
    pub note: Option<Box<Note>>,
}

impl Caller {
    /// Somebody who has proved nothing.
    pub const ANYBODY: Self = Self::new(Who::Anybody, Proof::Nothing);

    /// A caller with its proof.
    #[must_use]
    pub const fn new(who: Who, proof: Proof) -> Self {
        Self { who, proof, note: None }
    }

    /// The rights of a person, script or channel.
    #[must_use]
    pub fn rights(&self) -> Option<&Rights> {
        if let Who::Staff(rights, _) = &self.who { Some(rights) } else { None }
    }

    /// Returns the name under which the state machine records this caller, if it records one.
    #[must_use]
    pub fn name(&self) -> Option<Name> {
        match &self.who {
            Who::Staff(rights, _) => Some(rights.name),
            Who::Sp(sp) => format!("sp:{sp}").parse().ok(),
            Who::Bank => "bank".parse().ok(),
            Who::Inbox => "inbox".parse().ok(),
            _ => None,
        }
    }

    /// The province of its certificate.
    #[must_use]
    pub fn province(&self) -> Option<ProvinceId> {
        #[cfg(feature = "mutants")]
        if crate::mutant::Mutant::ClaimedProvinceBelieved.is_planted() {
            return None;
        }
        if let Who::Province(Some(province)) | Who::Signer(province, _) = self.who { Some(province) } else { None }
    }

    /// Names the caller in the span of its request, so that a log says who had something done.
    pub fn record(&self) {
        tracing::Span::current().record("caller", tracing::field::display(self));
    }
}

/// A change that a caller asks for, whichever channel it comes through. [`crate::context::Context::propose`] brings it into
/// the log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CallerRequest {
    /// Made by the channel; [`Caller::ANYBODY`] where nobody has said who they are.
    pub caller: Caller,
    /// The id under which the change is made once, and its first answer given again. `None` where the change has an id of
    /// its own, such as the payment of another province, or where each repetition counts, such as a guess.
    pub id: Option<RequestId>,
}

impl CallerRequest {
    /// A request with an id of its own.
    #[must_use]
    pub const fn new(caller: Caller, id: RequestId) -> Self {
        Self { caller, id: Some(id) }
    }

    /// A request without an id.
    #[must_use]
    pub const fn without_id(caller: Caller) -> Self {
        Self { caller, id: None }
    }

    /// Wraps `verb` in an envelope with the caller's idempotency key and authenticated origin.
    #[must_use]
    pub fn command(&self, verb: Verb) -> Command {
        let evidence = if let Who::Signer(_, evidence) = &self.caller.who { Some(evidence.clone()) } else { None };
        let mut request = self.id;
        let origin = match &self.caller.who {
            _ if evidence.is_some() || self.caller.note.is_some() => {
                Origin::Province { note: self.caller.note.clone(), evidence }
            }
            // A channel acts for subscribers, except when it takes cash.
            Who::Staff(rights, _) if rights.channel.is_some() && !matches!(verb, Verb::TopUpCash(_)) => Origin::Local,
            Who::Staff(rights, reason) => {
                if rights.channel.is_none() {
                    // Each user and token has its own key space, so that none receives another's stored response.
                    let name = mpss_secrets::staff_keys::digest(&rights.to_string());
                    let space = u128::from_be_bytes(std::array::from_fn(|index| name[index]));
                    request = request.map(|id| RequestId { key: id.key ^ space, ..id });
                }
                Origin::Staff { actor: Box::new(rights.actor), reason: reason.clone() }
            }
            _ => self.caller.name().map_or(Origin::Local, |name| Origin::Named(Box::new(name))),
        };
        Command { request, origin, verb }
    }
}

impl fmt::Display for Caller {
    /// Without the numbers of subscribers: these do not end in logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.who {
            Who::Anybody => f.write_str("anybody"),
            Who::Subscriber(_) => f.write_str("a subscriber"),
            Who::Sp(sp) => write!(f, "SP {sp}"),
            Who::Bank => f.write_str("the bank"),
            Who::Upp => f.write_str("the UPP"),
            Who::SmsCentre => f.write_str("the SMS centre"),
            Who::Isag => f.write_str("the ISAG"),
            Who::VoiceGateway(name) => write!(f, "voice gateway {name}"),
            Who::Province(Some(province)) | Who::Signer(province, _) => write!(f, "province {province}"),
            Who::Province(None) => f.write_str("another province"),
            Who::Staff(rights, _) => write!(f, "{rights}"),
            Who::Inbox => f.write_str("the inbox"),
            Who::Replica(number) => write!(f, "node {number}"),
        }?;
        f.write_str(match self.proof {
            Proof::Nothing => "",
            Proof::Certificate => ", by certificate",
            Proof::Session => ", by session",
            Proof::Token => ", by token",
            Proof::Signature => ", by signature",
            Proof::SharedKey => ", by shared key",
            Proof::Digest => ", by digest",
            Proof::CallingNumber => ", by calling number",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_says_who_asks_and_not_whose_number_it_is() {
        let subscriber = Who::Subscriber(Msisdn::new(18_912_345_678).expect("a number"));
        assert_eq!(Caller::new(subscriber, Proof::Session).to_string(), "a subscriber, by session");
        assert_eq!(Caller::new(Who::Upp, Proof::SharedKey).to_string(), "the UPP, by shared key");
        assert_eq!(Caller::ANYBODY.to_string(), "anybody");
    }
}
