//! The buyer's location, which decides whether a roaming product is sold (source §4.2).
//!
//! Only a channel of this province may report a location. For any other caller the ISMP is asked, and only if the sale
//! depends on it.

use mpss_domain::{Msisdn, ProductId, ProvinceId, Refusal, Scope, State};

use super::Serving;
use crate::caller::{CallerIdentity, CallerRequest};
use crate::request_error::RequestError;

/// The unverified location of a request.
#[derive(Debug, Clone, Copy)]
pub struct Location {
    /// The province that first received the request.
    pub received_in: ProvinceId,
    /// The province that the request names, if any.
    pub claimed: Option<ProvinceId>,
}

impl Location {
    /// Returns the location of a request that names no province.
    #[must_use]
    pub const fn unclaimed(received_in: ProvinceId) -> Self {
        Self { received_in, claimed: None }
    }

    pub(super) fn unverified(self) -> ProvinceId {
        self.claimed.unwrap_or(self.received_in)
    }
}

/// The parts of a purchase that determine how its buyer is located.
#[derive(Debug, Clone, Copy)]
pub(super) struct Buyer {
    pub(super) msisdn: Msisdn,
    pub(super) home: ProvinceId,
    pub(super) product: ProductId,
    pub(super) location: Location,
    /// Whether the buyer will confirm by SMS, so that the request itself proves nothing.
    pub(super) confirms_later: bool,
}

/// The result of locating a buyer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Presence {
    /// The order records this province.
    In(ProvinceId),
    /// The network does not place the buyer in this province.
    Away,
    /// The ISMP did not respond, but the request already has a stored reply.
    Unknown,
}

impl Presence {
    /// Returns the buyer's province, or `default` if it is not known.
    pub(super) const fn province_or(self, default: ProvinceId) -> ProvinceId {
        if let Self::In(province) = self { province } else { default }
    }
}

impl Serving {
    /// Locates the buyer of a purchase.
    ///
    /// # Errors
    /// [`RequestError::Unavailable`] if the ISMP does not respond. [`Refusal::PasswordNeeded`] if an anonymous caller
    /// requests confirmation by SMS, because the response would disclose where the subscriber is.
    pub(super) async fn locate(&self, request: &CallerRequest, buyer: Buyer) -> Result<Presence, RequestError> {
        let here = self.context.province;
        let is_channel = request.caller.principal().is_some_and(|principal| principal.channel.is_some());
        if let Some(province) = buyer.location.claimed.filter(|_| is_channel) {
            return Ok(Presence::In(province));
        }
        if buyer.home == here || here.is_national() {
            return Ok(Presence::In(buyer.location.received_in));
        }
        let scope = self.context.replica.read(|state| Some(state.product(buyer.product)?.terms().scope));
        if scope == Some(Scope::Local) {
            // With this location `apply` refuses the order even if the scope has changed since.
            return Ok(Presence::In(buyer.home));
        }
        Box::pin(self.query_network(request, buyer)).await
    }

    async fn query_network(&self, request: &CallerRequest, buyer: Buyer) -> Result<Presence, RequestError> {
        let context = &self.context;
        let found = match &context.rails.ismp {
            Some(ismp) => ismp.location_of(buyer.msisdn).await,
            None => Ok(None),
        };
        match found {
            // Anyone may use the built-in channel's token in this mode.
            Ok(None) if context.settings.auth.is_development() => Ok(Presence::In(buyer.location.unverified())),
            _ if buyer.confirms_later && request.caller.identity == CallerIdentity::Anonymous => {
                Err(RequestError::refused(Refusal::PasswordNeeded))
            }
            Ok(Some(province)) if province == context.province => Ok(Presence::In(province)),
            Ok(_) => Ok(Presence::Away),
            Err(_) => {
                let id = request.id;
                context.replica.recall_response(id).await?;
                let is_retry = move |state: &State| id.is_some_and(|id| state.knows_request(id));
                if context.replica.read_linearizable(is_retry).await? {
                    Ok(Presence::Unknown)
                } else {
                    Err(RequestError::Unavailable("the ISMP did not return the buyer's location; retry later".into()))
                }
            }
        }
    }
}

#[cfg(test)]
mod tests;
