//! The authenticated caller of an operation. The listener determines it before any handler runs; request bodies never
//! name the caller.

use std::fmt;

use mpss_domain::accounting::noted::Note;
use mpss_domain::audit::signatures::DebitEvidence;
use mpss_domain::staff::{Name, Rights};
use mpss_domain::{Command, Msisdn, Origin, ProvinceId, Request as RequestId, SpId, Verb};

/// Identity of a caller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Who {
    /// An anonymous caller.
    Anybody,
    /// A subscriber.
    Subscriber(Msisdn),
    /// A service provider.
    Sp(SpId),
    /// The bank.
    Bank,
    /// The unified payment platform.
    Upp,
    /// The SMSC, delivering an inbound SMS.
    SmsCentre,
    /// The ISAG, delivering SMS notifications.
    Isag,
    /// A voice gateway, with its configured name.
    VoiceGateway(String),
    /// Another province; `None` if it connects without TLS.
    Province(Option<ProvinceId>),
    /// Another province that has signed this debit. The evidence includes its certificates unless the state has them.
    Signer(ProvinceId, Box<DebitEvidence>),
    /// A staff user, script or channel, and the reason that it gave, which may be empty.
    Staff(Box<Rights>, String),
    /// A node of this province, with its number.
    Replica(u64),
    /// The accounting inbox directory of this node.
    Inbox,
}

/// The kind of credential that authenticated a caller.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Proof {
    /// No credential; the identity is unverified.
    Nothing,
    /// A client certificate.
    Certificate,
    /// A session that began with a password or a code.
    Session,
    /// A bearer token.
    Token,
    /// An HTTP message signature with the caller's own key (RFC 9421).
    Signature,
    /// A message authentication code with a shared key.
    SharedKey,
    /// A digest of a shared secret and a timestamp, as the ISAG specifies.
    Digest,
    /// The calling number that the network reports for an SMS or a call.
    CallingNumber,
}

/// A caller's identity and credential, as determined by the listener.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caller {
    /// The identity; [`Who::Anybody`] for an anonymous request.
    pub who: Who,
    /// The credential; [`Proof::Nothing`] if the identity is unverified.
    pub proof: Proof,
    /// Accounting data that another province sent with its message.
    pub note: Option<Box<Note>>,
}

impl Caller {
    /// An anonymous caller.
    pub const ANYBODY: Self = Self::new(Who::Anybody, Proof::Nothing);

    /// Creates a caller without accounting data.
    #[must_use]
    pub const fn new(who: Who, proof: Proof) -> Self {
        Self { who, proof, note: None }
    }

    /// Returns the effective roles of a staff user, script or channel.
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

    /// Returns the authenticated province, if the caller is one.
    #[must_use]
    pub fn province(&self) -> Option<ProvinceId> {
        #[cfg(feature = "mutants")]
        if crate::mutant::Mutant::ClaimedProvinceBelieved.is_planted() {
            return None;
        }
        if let Who::Province(Some(province)) | Who::Signer(province, _) = self.who { Some(province) } else { None }
    }

    /// Records the caller in the current tracing span.
    pub fn record(&self) {
        tracing::Span::current().record("caller", tracing::field::display(self));
    }
}

/// The caller and idempotency key of a change, for [`crate::context::Context::propose`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CallerRequest {
    /// The caller; [`Caller::ANYBODY`] for an anonymous request.
    pub caller: Caller,
    /// The idempotency key. `None` if the change has its own id, such as a payment from another province, or if every
    /// repetition counts, such as a guess.
    pub id: Option<RequestId>,
}

impl CallerRequest {
    /// Creates a request with an idempotency key.
    #[must_use]
    pub const fn new(caller: Caller, id: RequestId) -> Self {
        Self { caller, id: Some(id) }
    }

    /// Creates a request without an idempotency key.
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
            // Commands of a channel are on behalf of subscribers, except cash top-ups.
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
    /// Omits subscribers' phone numbers, which must not appear in logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.who {
            Who::Anybody => f.write_str("anonymous"),
            Who::Subscriber(_) => f.write_str("a subscriber"),
            Who::Sp(sp) => write!(f, "SP {sp}"),
            Who::Bank => f.write_str("the bank"),
            Who::Upp => f.write_str("the UPP"),
            Who::SmsCentre => f.write_str("the SMSC"),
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
    fn caller_display_omits_phone_number() {
        let subscriber = Who::Subscriber(Msisdn::new(18_912_345_678).expect("a number"));
        assert_eq!(Caller::new(subscriber, Proof::Session).to_string(), "a subscriber, by session");
        assert_eq!(Caller::new(Who::Upp, Proof::SharedKey).to_string(), "the UPP, by shared key");
        assert_eq!(Caller::ANYBODY.to_string(), "anonymous");
    }
}
