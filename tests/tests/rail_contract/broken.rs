//! Deliberately broken gateways.

use std::sync::Arc;

use mpss_domain::Refusal;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::rails::call::{CallReport, CallResult, CallStep};
use mpss_gateways::rail::{RailGateway, RailRequest};
use mpss_runtime::BoxFuture;

/// A deliberate fault of a gateway.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum GatewayBug {
    /// A timeout is reported as a refusal.
    TimeoutIsRefusal,
    /// A timeout is reported as an approval.
    TimeoutIsApproval,
    /// A refusal is reported as an approval.
    RefusalIsApproval,
    /// A timeout is reported as not sent.
    TimeoutIsNotSent,
    /// Retries use new idempotency keys.
    NewKeys,
    /// Calls that return money are reported as approved but never sent.
    ReturnsAreNotSent,
    /// The original call's amount is sent instead of the call's own.
    WrongAmount,
}

impl GatewayBug {
    pub(crate) const ALL: [Self; 7] = [
        Self::TimeoutIsRefusal,
        Self::TimeoutIsApproval,
        Self::RefusalIsApproval,
        Self::TimeoutIsNotSent,
        Self::NewKeys,
        Self::ReturnsAreNotSent,
        Self::WrongAmount,
    ];
}

pub(crate) struct BrokenGateway {
    pub(crate) inner: Arc<dyn RailGateway>,
    pub(crate) bug: GatewayBug,
}

impl RailGateway for BrokenGateway {
    fn send<'a>(&'a self, request: &'a RailRequest) -> BoxFuture<'a, CallResult> {
        Box::pin(async move {
            let mut request = request.clone();
            let call = &mut request.call;
            let gives_back = !call.step.is_authorization() && call.step != CallStep::Capture;
            match self.bug {
                GatewayBug::ReturnsAreNotSent if gives_back => {
                    return CallResult::Approved { reference: String::new() };
                }
                GatewayBug::NewKeys => {
                    call.keys.serial += u64::from(call.sent) * 500_000;
                    call.id = mpss_domain::CallId::from_bits(call.id.bits() + u64::from(call.sent) * 7);
                }
                GatewayBug::WrongAmount => {
                    if let Some(original) = &call.original {
                        call.amount = original.amount + mpss_domain::Money::fen(1);
                    }
                }
                _ => {}
            }
            match (self.bug, self.inner.send(&request).await) {
                (GatewayBug::TimeoutIsRefusal, CallResult::NoResponse) => {
                    CallResult::Declined(Refusal::DeclinedByProvider)
                }
                (GatewayBug::TimeoutIsApproval, CallResult::NoResponse)
                | (GatewayBug::RefusalIsApproval, CallResult::Declined(_)) => {
                    CallResult::Approved { reference: String::new() }
                }
                (GatewayBug::TimeoutIsNotSent, CallResult::NoResponse) => CallResult::NotSent,
                (_, response) => response,
            }
        })
    }

    fn query<'a>(&'a self, request: &'a RailRequest) -> BoxFuture<'a, CallResult> {
        self.inner.query(request)
    }

    fn late(&self) -> BoxFuture<'_, CallReport> {
        self.inner.late()
    }
}
