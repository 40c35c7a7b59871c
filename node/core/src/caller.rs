//! The authenticated caller of an operation. The listener determines it before any handler runs; request bodies never
//! name the caller.

use std::fmt;

use mpss_domain::accounting::notes::Note;
use mpss_domain::accounts::lines::NumberHistory;
use mpss_domain::audit::signatures::DebitEvidence;
use mpss_domain::staff::{Name, Principal, Purpose};
use mpss_domain::{
    BankName, Command, CommandEnvelope, CredentialVersion, Msisdn, Origin, ProvinceId, Request as RequestId, SpId,
    State,
};
use mpss_mutants::mutant;

/// Identity of a caller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CallerIdentity {
    /// An anonymous caller.
    Anonymous,
    /// A subscriber.
    Subscriber(Msisdn),
    /// A service provider.
    Sp(SpId),
    /// The first bank.
    Bank,
    /// An additional bank.
    NamedBank(BankName),
    /// The ISMP, reporting a line event.
    Ismp,
    /// The unified payment platform.
    Upp,
    /// The SMSC, delivering an inbound SMS.
    Smsc,
    /// The ISAG, delivering SMS notifications.
    Isag,
    /// A voice gateway, with its configured name.
    VoiceGateway(String),
    /// Another province; `None` if it connects without TLS.
    Province(Option<ProvinceId>),
    /// Another province that has signed this debit. The evidence includes its certificates unless the state has them.
    Signer(ProvinceId, Box<DebitEvidence>),
    /// A staff user, script or channel, and the reason that it gave, which may be empty.
    Staff(Box<Principal>, String),
    /// A node of this province, with its number.
    Replica(u64),
    /// The accounting inbox directory of this node.
    Inbox,
}

/// The kind of credential that authenticated a caller.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AuthMethod {
    /// No credential; the identity is unverified.
    Unauthenticated,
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
    /// The identity; [`CallerIdentity::Anonymous`] for an anonymous request.
    pub identity: CallerIdentity,
    /// The credential; [`AuthMethod::Unauthenticated`] if the identity is unverified.
    pub auth: AuthMethod,
    /// The number whose phone or session this province has itself seen the caller use. It selects the password lockout
    /// and the failure budget, and grants nothing.
    pub proven_number: Option<Msisdn>,
    /// Accounting data that another province sent with its message.
    pub note: Option<Box<Note>>,
    /// For a subscriber of another province, the numbers that the home province reports.
    pub reported_numbers: Option<Box<NumberHistory>>,
    /// For a user of the portal, the start of the session in real time, in ms since the Unix epoch; otherwise 0.
    pub session_begun_ms: u64,
    /// The credential, if it was checked only against this replica's state. Commands carry it for `apply` to check. Any
    /// other use of the caller's authority needs [`crate::context::Context::confirm`] first.
    pub unconfirmed: Option<Box<CredentialVersion>>,
}

impl Caller {
    /// An anonymous caller.
    pub const ANONYMOUS: Self = Self::new(CallerIdentity::Anonymous, AuthMethod::Unauthenticated);

    /// Creates a caller without accounting data.
    #[must_use]
    pub const fn new(identity: CallerIdentity, auth: AuthMethod) -> Self {
        let proven_number = match (&identity, auth) {
            (CallerIdentity::Subscriber(msisdn), AuthMethod::Session | AuthMethod::CallingNumber) => Some(*msisdn),
            _ => None,
        };
        Self {
            identity,
            auth,
            proven_number,
            note: None,
            reported_numbers: None,
            session_begun_ms: 0,
            unconfirmed: None,
        }
    }

    /// Returns the numbers of the subscriber who has `msisdn`, as this province and the caller's home province know them.
    #[must_use]
    pub fn number_history(&self, state: &State, msisdn: Msisdn) -> NumberHistory {
        let mut history = state.number_history(msisdn);
        if let Some(reported) = self.reported_numbers.as_ref().filter(|reported| reported.msisdn == msisdn) {
            history.since = history.since.max(reported.since);
            history.earlier.extend(&reported.earlier);
        }
        history
    }

    /// Returns the effective roles of a staff user, script or channel.
    #[must_use]
    pub fn principal(&self) -> Option<&Principal> {
        if let CallerIdentity::Staff(principal, _) = &self.identity { Some(principal) } else { None }
    }

    /// Returns the caller's name if it is an additional bank.
    #[must_use]
    pub const fn bank_name(&self) -> Option<BankName> {
        if let CallerIdentity::NamedBank(bank) = &self.identity { Some(*bank) } else { None }
    }

    /// Returns the name under which the state machine records this caller, if it records one.
    #[must_use]
    pub fn name(&self) -> Option<Name> {
        match &self.identity {
            CallerIdentity::Staff(principal, _) => Some(principal.name),
            CallerIdentity::Sp(sp) => format!("sp:{sp}").parse().ok(),
            CallerIdentity::Bank => "bank".parse().ok(),
            CallerIdentity::NamedBank(bank) => format!("bank:{bank}").parse().ok(),
            CallerIdentity::Inbox => "inbox".parse().ok(),
            _ => None,
        }
    }

    /// Returns the authenticated province, if the caller is one.
    #[must_use]
    pub fn province(&self) -> Option<ProvinceId> {
        mutant!(ClaimedProvinceTrusted, return None);
        if let CallerIdentity::Province(Some(province)) | CallerIdentity::Signer(province, _) = self.identity {
            Some(province)
        } else {
            None
        }
    }

    /// Records the caller in the current tracing span.
    pub fn record(&self) {
        tracing::Span::current().record("caller", tracing::field::display(self));
    }
}

/// The caller and idempotency key of a change, for [`crate::context::Context::propose`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CallerRequest {
    /// The caller; [`Caller::ANONYMOUS`] for an anonymous request.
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

    /// Moves an anonymous caller's idempotency key into the namespace of the number, account or order that the request
    /// is about. Other callers have a namespace of their own.
    #[must_use]
    pub fn about(mut self, subject: u64) -> Self {
        if matches!(self.caller.identity, CallerIdentity::Anonymous) {
            self.id = self.id.map(|id| in_namespace_of(subject, id));
        }
        self
    }

    /// Wraps `cmd` in an envelope with the caller's idempotency key and authenticated origin.
    #[must_use]
    pub fn command(&self, cmd: Command) -> CommandEnvelope {
        if let Some(credential) = &self.caller.unconfirmed {
            return CommandEnvelope { request: self.id, origin: Origin::Credential(credential.clone()), command: cmd };
        }
        let evidence =
            if let CallerIdentity::Signer(_, evidence) = &self.caller.identity { Some(evidence.clone()) } else { None };
        let mut request = self.id;
        let origin = match &self.caller.identity {
            _ if evidence.is_some() || self.caller.note.is_some() => {
                Origin::Province { note: self.caller.note.clone(), evidence }
            }
            // Commands of a channel are on behalf of subscribers, except cash top-ups.
            CallerIdentity::Staff(principal, _)
                if principal.channel.is_some() && !matches!(cmd, Command::TopUpCash(_)) =>
            {
                Origin::Local
            }
            CallerIdentity::Staff(principal, reason) => {
                if principal.channel.is_none() {
                    // Each user and token has its own key space, so that none receives another's stored response.
                    let name = mpss_secrets::staff_keys::digest(&principal.to_string());
                    let space = u128::from_be_bytes(std::array::from_fn(|index| name[index]));
                    request = request.map(|id| RequestId { key: id.key ^ space, ..id });
                }
                let purpose = Box::new(Purpose { reason: reason.clone(), work_order: principal.work_order });
                Origin::Staff { actor: Box::new(principal.actor), purpose }
            }
            _ => self.caller.name().map_or(Origin::Local, |name| Origin::Named(Box::new(name))),
        };
        CommandEnvelope { request, origin, command: cmd }
    }
}

/// Moves a request id into the namespace of a phone number, account or order. The key is already a SHA-256 digest, so
/// a second hash would only add to the cost of a purchase.
#[must_use]
pub fn in_namespace_of(subject: u64, id: RequestId) -> RequestId {
    RequestId { key: id.key ^ u128::from(subject).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835), ..id }
}

impl fmt::Display for Caller {
    /// Omits subscribers' phone numbers, which must not appear in logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.identity {
            CallerIdentity::Anonymous => f.write_str("anonymous"),
            CallerIdentity::Subscriber(_) => f.write_str("a subscriber"),
            CallerIdentity::Sp(sp) => write!(f, "SP {sp}"),
            CallerIdentity::Bank => f.write_str("the bank"),
            CallerIdentity::NamedBank(bank) => write!(f, "bank {bank}"),
            CallerIdentity::Ismp => f.write_str("the ISMP"),
            CallerIdentity::Upp => f.write_str("the UPP"),
            CallerIdentity::Smsc => f.write_str("the SMSC"),
            CallerIdentity::Isag => f.write_str("the ISAG"),
            CallerIdentity::VoiceGateway(name) => write!(f, "voice gateway {name}"),
            CallerIdentity::Province(Some(province)) | CallerIdentity::Signer(province, _) => {
                write!(f, "province {province}")
            }
            CallerIdentity::Province(None) => f.write_str("another province"),
            CallerIdentity::Staff(principal, _) => write!(f, "{principal}"),
            CallerIdentity::Inbox => f.write_str("the inbox"),
            CallerIdentity::Replica(number) => write!(f, "node {number}"),
        }?;
        f.write_str(match self.auth {
            AuthMethod::Unauthenticated => "",
            AuthMethod::Certificate => ", by certificate",
            AuthMethod::Session => ", by session",
            AuthMethod::Token => ", by token",
            AuthMethod::Signature => ", by signature",
            AuthMethod::SharedKey => ", by shared key",
            AuthMethod::Digest => ", by digest",
            AuthMethod::CallingNumber => ", by calling number",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn caller_display_omits_phone_number() {
        let subscriber = CallerIdentity::Subscriber(Msisdn::new(18_912_345_678).expect("a number"));
        assert_eq!(Caller::new(subscriber, AuthMethod::Session).to_string(), "a subscriber, by session");
        assert_eq!(Caller::new(CallerIdentity::Upp, AuthMethod::SharedKey).to_string(), "the UPP, by shared key");
        assert_eq!(Caller::ANONYMOUS.to_string(), "anonymous");
    }
}
