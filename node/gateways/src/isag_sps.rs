//! Directory of the service providers connected through the ISAG: their numbers, secrets and notification URLs. It is
//! used both to authenticate their requests and to notify them.

use mpss_domain::SpId;
use zeroize::Zeroizing;

/// An SP that is connected through the ISAG.
#[derive(Clone)]
pub struct IsagSp {
    /// The SP's number at the ISAG, such as `35100123`.
    pub number: String,
    /// The SP's id on this platform.
    pub sp: SpId,
    /// Valid secrets, newest first; several during a key rotation.
    pub secrets: Vec<Zeroizing<String>>,
    /// URL for SOAP notifications; empty if the SP uses the ordinary JSON webhook.
    pub webhook_url: String,
}

impl std::fmt::Debug for IsagSp {
    /// Omits the secrets, because debug output ends up in logs.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("IsagSp").field("number", &self.number).field("sp", &self.sp).finish_non_exhaustive()
    }
}

/// Directory of SPs that are connected through the ISAG.
pub trait IsagSps: Send + Sync + 'static {
    /// Looks up an SP by its ISAG number.
    fn numbered(&self, number: &str) -> Option<IsagSp>;

    /// Returns the ISAG identity of `sp`, or `None` if it is connected directly.
    fn of(&self, sp: SpId) -> Option<IsagSp>;
}
