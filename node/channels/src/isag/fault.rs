//! Parlay X SOAP faults, and the mapping from refusals to fault codes.
//!
//! `SVC` codes report an invalid request or a service failure; `POL` codes report a policy violation. 0001 to 0199 are
//! common to all of Parlay X, 0200 to 0999 belong to one service, and codes from 1000 are operator-specific.

use mpss_core::request_error::RequestError;
use mpss_domain::Refusal;
use mpss_gateways::parlay_x::names::Namespaces;
use mpss_gateways::soap::{SoapError, fault_of};

/// The reason of the policy fault for an unknown SP or a wrong password.
pub(crate) const SP_NOT_AUTHENTICATED: &str = "sp_not_authenticated";
/// The reason of the policy fault for a notification with a wrong number or password.
pub(crate) const ISAG_NOT_AUTHENTICATED: &str = "isag_not_authenticated";

/// A SOAP fault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Fault {
    /// The message is not valid or not supported SOAP 1.1: SOAP's own fault code and the reason.
    Soap(&'static str, String),
    /// A Parlay X code and the variables of its text.
    Coded(Code, Vec<String>),
}

macro_rules! codes {
    ($($(#[$doc:meta])* $name:ident = $id:literal $text:literal;)*) => {
        /// The Parlay X fault codes in use.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub(crate) enum Code { $($(#[$doc])* $name,)* }

        impl Code {
            /// All codes.
            #[cfg(test)]
            pub(crate) const ALL: &'static [Self] = &[$(Self::$name,)*];

            /// Returns the message id, such as `SVC0001`.
            pub(crate) const fn id(self) -> &'static str {
                match self { $(Self::$name => $id,)* }
            }

            /// Returns the text template; `%1` stands for the first variable, and so on.
            pub(crate) const fn text(self) -> &'static str {
                match self { $(Self::$name => $text,)* }
            }
        }
    };
}

codes! {
    /// The service failed.
    Service = "SVC0001" "A service error occurred. Error code is %1";
    /// A message part is invalid.
    Input = "SVC0002" "Invalid input value for message part %1";
    /// A message part is not one of the allowed values.
    InputChoice = "SVC0003" "Invalid input value for message part %1, valid values are %2";
    /// The address is not a subscriber's.
    Address = "SVC0004" "No valid addresses provided in message part %1";
    /// The charging information is missing or inconsistent.
    Charging = "SVC0007" "Invalid charging information";
    /// The charge was not applied.
    NotCharged = "SVC0270" "Charging operation failed, the charge was not applied";
    /// The SMS is too long.
    TooLong = "SVC0280" "Message too long. Maximum length is %1 characters";
    /// Delivery receipts are queried, not pushed.
    NoReceipts = "SVC0283" "Delivery receipt is not supported";
    /// Overloaded or unavailable. Not applied.
    NoResources = "SVC1000" "No resources";
    /// A policy forbids the operation.
    Policy = "POL0001" "A policy error occurred. Error code is %1";
    /// The message has too many addresses.
    TooManyAddresses = "POL0003" "Too many addresses specified in message part %1";
    /// An SMS cannot carry a charge.
    ChargingNotSupported = "POL0008" "Charging is not supported";
    /// The message has more than one description.
    Descriptions = "POL0012" "Too many description entries specified in message part %1";
    /// The balance is too low.
    Balance = "POL1000" "The balance of the subscriber's account is too small";
    /// The subscriber has no usable account.
    NotProvisioned = "POL1009" "The subscriber is not provisioned for %1";
    /// The subscriber or the SP is suspended.
    Suspended = "POL1010" "Suspended from %1";
}

impl Code {
    fn is_policy(self) -> bool {
        self.id().starts_with("POL")
    }

    /// Creates a fault with the given variables.
    pub(crate) fn with<const N: usize>(self, variables: [&str; N]) -> Fault {
        Fault::Coded(self, variables.map(str::to_owned).to_vec())
    }
}

impl Fault {
    /// Returns `true` if the fault refuses a number or a password.
    pub(crate) fn is_wrong_credential(&self) -> bool {
        [SP_NOT_AUTHENTICATED, ISAG_NOT_AUTHENTICATED].into_iter().any(|reason| *self == Code::Policy.with([reason]))
    }

    /// Creates the fault for an invalid message part.
    pub(crate) fn input(part: &str) -> Self {
        Code::Input.with([part])
    }

    /// Returns the `faultcode`.
    pub(crate) fn code(&self) -> &str {
        match self {
            Self::Soap(code, _) => code,
            Self::Coded(code, _) => code.id(),
        }
    }

    /// Returns the `faultstring`.
    pub(crate) fn text(&self) -> String {
        match self {
            Self::Soap(_, reason) => reason.clone(),
            Self::Coded(code, variables) => {
                let filled = variables.iter().enumerate().map(|(at, value)| (format!("%{}", at + 1), value));
                filled.fold(code.text().to_owned(), |text, (placeholder, value)| text.replace(&placeholder, value))
            }
        }
    }

    /// Serializes the fault in the namespaces of `names`.
    pub(crate) fn written(&self, names: Namespaces) -> String {
        fault_of(self.code(), &self.text(), |fault| {
            // SOAP allows `detail` only for faults about the body.
            let Self::Coded(code, variables) = self else { return };
            let exception = if code.is_policy() { "ns1:PolicyException" } else { "ns1:ServiceException" };
            fault.element("detail", &[], |detail| {
                detail.element(exception, &[("xmlns:ns1", &names.shared())], |exception| {
                    exception.leaf("messageId", code.id());
                    exception.leaf("text", code.text());
                    for value in variables {
                        exception.leaf("variables", value);
                    }
                });
            });
        })
    }
}

impl From<SoapError> for Fault {
    fn from(error: SoapError) -> Self {
        match error {
            SoapError::Version => Self::Soap("soapenv:VersionMismatch", error.to_string()),
            error => Self::Soap("soapenv:Client", error.to_string()),
        }
    }
}

impl From<RequestError> for Fault {
    fn from(request_error: RequestError) -> Self {
        match request_error {
            RequestError::Refused { refusal, .. } => refusal.into(),
            RequestError::Malformed { code, .. } => Code::Policy.with([code]),
            RequestError::CredentialEnded(_) => Code::Policy.with(["credential_invalid"]),
            RequestError::Busy { .. }
            | RequestError::Unavailable(_)
            | RequestError::DiskSpaceLow
            | RequestError::EncryptionKey(_) => Code::NoResources.with([]),
            RequestError::Unknown | RequestError::ApprovalPending { .. } => unknown(),
            RequestError::RecordLost => Code::Service.with(["outcome_unknown: record_lost, ask the operator"]),
        }
    }
}

/// Returns the fault for a request whose outcome is unknown.
pub(crate) fn unknown() -> Fault {
    Code::Service.with(["outcome_unknown: the same request may be sent again"])
}

/// Maps a refusal to its fault code. A refusal without its own code becomes `POL0001` with its stable name.
impl From<Refusal> for Fault {
    fn from(refusal: Refusal) -> Self {
        use Refusal as R;
        match refusal {
            R::DuplicateRequest | R::RequestTooOld | R::ReferenceUsed(_) => Self::input("referenceCode"),
            R::UnknownNumber | R::ForeignOperator => Code::Address.with(["endUserIdentifier"]),
            R::ProductNotFound | R::ProductNotPublished => Self::input("charge.code"),
            R::PriceChanged | R::AmountNotOpen => Code::Charging.with([]),
            R::OrderNotFound => Self::input("reservationIdentifier"),
            R::AmountOutOfRange | R::AmountNeeded | R::AmountAbovePrice | R::RefundExceedsPaid | R::WholeUnitsOnly => {
                Self::input("charge.amount")
            }
            R::InsufficientFunds => Code::Balance.with([]),
            R::AccountNotFound | R::AccountClosed | R::AccountPending | R::NoBankAccount => {
                Code::NotProvisioned.with([refusal.code()])
            }
            R::AccountFrozen | R::SpSuspended | R::LineNotInService => Code::Suspended.with([refusal.code()]),
            R::ConfirmationRefused | R::ConfirmationExpired => Code::NotCharged.with([]),
            R::DeclinedByProvider | R::CardUnusable | R::Unresolved | R::AlreadyReversed => Code::NotCharged.with([]),
            R::RailUnavailable | R::RailBusy | R::ProvinceBusy | R::UpgradeInProgress | R::Quarantined | R::NotHome => {
                Code::NoResources.with([])
            }
            other => Code::Policy.with([other.code()]),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use mpss_gateways::parlay_x::names::{CTCC_COMMON, Family};

    #[test]
    fn codes_are_unique_and_variables_match_their_templates() {
        let mut ids: Vec<_> = Code::ALL.iter().map(|code| code.id()).collect();
        ids.dedup();
        assert_eq!(ids.len(), Code::ALL.len());
        for (refusal, code, text) in [
            (Refusal::DuplicateRequest, "SVC0002", "Invalid input value for message part referenceCode"),
            (Refusal::ForeignOperator, "SVC0004", "No valid addresses provided in message part endUserIdentifier"),
            (Refusal::InsufficientFunds, "POL1000", "The balance of the subscriber's account is too small"),
            (Refusal::AccountFrozen, "POL1010", "Suspended from account_frozen"),
            (Refusal::DeclinedByProvider, "SVC0270", "Charging operation failed, the charge was not applied"),
            (Refusal::DailyLimitExceeded, "POL0001", "A policy error occurred. Error code is daily_limit_exceeded"),
        ] {
            let fault = Fault::from(refusal);
            assert_eq!((fault.code(), fault.text().as_str()), (code, text));
            let Fault::Coded(coded, variables) = &fault else { panic!("{fault:?}") };
            assert_eq!(coded.text().matches('%').count(), variables.len(), "{fault:?}");
        }
    }

    #[test]
    fn fault_serializes_to_golden_bytes() {
        let written = Code::InputChoice.with(["currency", "CNY, 156"]).written(Namespaces::served(Family::ParlayX));
        let golden = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
            <soapenv:Envelope xmlns:soapenv=\"http://schemas.xmlsoap.org/soap/envelope/\"><soapenv:Body><soapenv:Fault>\
            <faultcode>SVC0003</faultcode>\
            <faultstring>Invalid input value for message part currency, valid values are CNY, 156</faultstring>\
            <detail><ns1:ServiceException xmlns:ns1=\"http://www.csapi.org/schema/parlayx/common/v2_1\">\
            <messageId>SVC0003</messageId>\
            <text>Invalid input value for message part %1, valid values are %2</text>\
            <variables>currency</variables><variables>CNY, 156</variables>\
            </ns1:ServiceException></detail></soapenv:Fault></soapenv:Body></soapenv:Envelope>\n";
        assert_eq!(written, golden);
        let policy = Code::Policy.with(["x"]).written(Namespaces::served(Family::Ctcc));
        assert!(policy.contains(&format!("<ns1:PolicyException xmlns:ns1=\"{CTCC_COMMON}\">")), "{policy}");
        let soap = Fault::from(SoapError::Version).written(Namespaces::served(Family::Ctcc));
        assert!(soap.contains("<faultcode>soapenv:VersionMismatch</faultcode>") && !soap.contains("detail"), "{soap}");
    }
}
