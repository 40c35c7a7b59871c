//! Queries for binding requests.

use crate::base::ids::{BindingRequestId, Msisdn};
use crate::rails::binding_request::BindingRequest;
use crate::state::State;

impl State {
    /// Returns the binding request with this id.
    #[must_use]
    pub fn binding_request(&self, id: BindingRequestId) -> Option<&BindingRequest> {
        self.rails.binding_requests.rows.get(&id)
    }

    /// Returns the subscriber's open binding request, if any.
    #[must_use]
    pub fn open_binding_request(&self, msisdn: Msisdn) -> Option<&BindingRequest> {
        self.rails.binding_requests.open.get(&msisdn).and_then(|id| self.binding_request(*id))
    }

    /// Returns all retained binding requests, oldest first.
    pub fn binding_requests(&self) -> impl Iterator<Item = &BindingRequest> {
        self.rails.binding_requests.rows.iter().map(|(_, binding_request)| binding_request)
    }
}
