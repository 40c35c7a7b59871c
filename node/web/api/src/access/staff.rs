//! The access checks that only staff pass: delegates, work orders, unmasking and the audit of reads.

use axum::http::HeaderValue;
use mpss_core::caller::{AuthMethod, Caller, CallerIdentity};
use mpss_domain::audit::events::AuditEvent;
use mpss_domain::staff::{Actor, Permission, Principal};
use mpss_domain::{Msisdn, OrderId, ProvinceId, Refusal, State};
use mpss_http::guard::is_write;
use mpss_http::validation::{field, text};
use mpss_http::{ErrorCode, Problem};

use super::AccessCheck;
use super::identity::REASON;
use super::owner::Row;
use crate::api_state::ApiParts;
use crate::delegation::{StaffRequest, UNMASK, WORK_ORDER, may_delegate, parse_assertion, payment_of, wrong_province};

/// Returns the subscriber who has paid another province's order here, or was asked to.
async fn payer_of(api: &ApiParts, order: OrderId) -> Option<Msisdn> {
    let id = payment_of(order);
    let payer = |state: &State| match state.payment(id) {
        Some(payment) => payment.msisdn,
        None => state.confirmation(id).map(|open| open.msisdn),
    };
    api.context.replica.read_linearizable_with_cold(id, payer).await.ok().flatten()
}

impl AccessCheck<'_> {
    /// Returns the delegate that the forwarding `province` asserts in `header`.
    pub(super) fn delegate(&self, province: ProvinceId, header: &HeaderValue) -> Result<Caller, Problem> {
        if !self.operation.is_delegated {
            return Err(wrong_province(self.api.here()));
        }
        let (delegate, reason) = parse_assertion(province, header)?;
        let principal = self.api.context.replica.read(|state| {
            state.check_connected(province).map(|()| state.principal_of(Actor::Delegate(delegate), state.now()))
        })?;
        let principal = principal.ok_or_else(|| wrong_province(self.api.here()))?;
        Ok(Caller::new(CallerIdentity::Staff(Box::new(principal), reason), AuthMethod::Certificate))
    }

    /// Adds the work order that a staff request names to its caller.
    pub(super) fn read_work_order(&self, caller: &mut Caller) -> Result<(), Problem> {
        if let CallerIdentity::Staff(principal, _) = &mut caller.identity
            && principal.channel.is_none()
            && let Some(id) = self.parts.headers.get(WORK_ORDER)
        {
            principal.work_order = Some(field::id(WORK_ORDER, id.to_str().unwrap_or_default())?);
        }
        Ok(())
    }

    /// Writes a read of `row` to the audit log if it concerns personal data, is unmasked or comes from another
    /// province. A request that is delegated from here gets its record when it is sent.
    pub(super) async fn admit_staff(
        &mut self,
        caller: &Caller,
        principal: &Principal,
        row: Row,
    ) -> Result<(), Problem> {
        let order = row.id.as_deref().and_then(|id| id.parse::<OrderId>().ok());
        let customer = match (row.customer, order) {
            (None, Some(order)) => Box::pin(payer_of(self.api, order)).await,
            (known, _) => known,
        };
        let mut note = AuditEvent { customer, ..self.audit_event(caller) };
        note.about.extend(row.id);
        let is_unmasked =
            self.check_unmasking(principal, &note.reason).map_err(|problem| self.audit_refusal(caller, problem))?;
        if is_unmasked {
            Permission::Unmask.rule().name.clone_into(&mut note.action);
        }
        let is_delegated = self.operation.is_delegated;
        let is_sent_on = is_delegated && may_delegate(principal) && matches!(self.remote_owner().await, Ok(Some(_)));
        let is_delegates_read = principal.delegating_province().is_some() && !is_write(&self.parts.method);
        if !is_sent_on && (self.operation.is_audited_read || is_unmasked || is_delegates_read) {
            self.api.staff.audit_before(note.clone()).await.map_err(Problem::from_read_error)?;
        }
        self.parts.extensions.insert(StaffRequest { note, is_delegated, is_unmasked });
        Ok(())
    }

    /// Returns `true` if the request asks for an unmasked response, which needs a read, the permission and a reason.
    fn check_unmasking(&self, principal: &Principal, reason: &str) -> Result<bool, Problem> {
        let Some(value) = self.parts.headers.get(UNMASK) else { return Ok(false) };
        if value != "true" || is_write(&self.parts.method) {
            return Err(Problem::field(ErrorCode::InvalidValue, UNMASK, "must be `true`, and only in a read"));
        }
        if !principal.may_initiate(Permission::Unmask) {
            return Err(Problem::refused(Refusal::NotPermitted).with_field(UNMASK));
        }
        if reason.is_empty() {
            return Err(Problem::field(ErrorCode::MissingField, REASON, "unmasking needs a reason"));
        }
        // The portal passes its reason without a header.
        text::unmasking_reason(REASON, reason).map(|_| true)
    }
}
