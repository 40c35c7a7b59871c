//! Reads binding requests.

use crate::base::ids::{BindingRequestId, Msisdn};
use crate::rails::binding_request::BindingRequest;
use crate::state::State;

impl State {
    /// A binding request.
    #[must_use]
    pub fn binding_request(&self, id: BindingRequestId) -> Option<&BindingRequest> {
        self.rails.binding_requests.rows.get(&id)
    }

    /// The subscriber's binding request that the bank may still answer.
    #[must_use]
    pub fn open_binding_request(&self, msisdn: Msisdn) -> Option<&BindingRequest> {
        self.rails.binding_requests.open.get(&msisdn).and_then(|id| self.binding_request(*id))
    }

    /// All binding requests kept, oldest first.
    pub fn binding_requests(&self) -> impl Iterator<Item = &BindingRequest> {
        self.rails.binding_requests.rows.iter().map(|(_, binding_request)| binding_request)
    }
}
