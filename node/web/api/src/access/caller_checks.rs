//! Checks of the authenticated caller that handlers make after parsing a request.

use mpss_core::caller::CallerIdentity;
use mpss_core::staff::built_in::CHANNEL;
use mpss_domain::audit::events::AuditEvent;
use mpss_domain::staff::{CallerType, Permission, Principal};
use mpss_domain::{Msisdn, ProvinceId, Refusal};
use mpss_http::{ErrorCode, Problem};

use crate::api_request::ApiRequest;
use crate::api_state::ApiParts;
use crate::delegation::wrong_province;

impl ApiRequest {
    /// Returns the permissions of the authenticated staff user, script or channel.
    pub fn staff(&self) -> Result<&Principal, Problem> {
        self.caller.principal().ok_or_else(|| ErrorCode::CredentialNeeded.into())
    }

    /// Returns the name of the authenticated staff user or, for a script's token, of its owner.
    pub fn staff_name(&self) -> Result<String, Problem> {
        Ok(self.staff()?.name.to_string())
    }
}

impl ApiParts {
    /// Writes an audit record for a request of a channel or node. The state machine does not audit their commands, so
    /// the record is written first.
    pub async fn audit_request(
        &self,
        call: &ApiRequest,
        permission: Permission,
        about: String,
        customer: Option<Msisdn>,
    ) -> Result<(), Problem> {
        let actor = match &call.caller.identity {
            CallerIdentity::Staff(principal, _) => principal.to_string(),
            CallerIdentity::Replica(number) => format!("node:{number}"),
            _ => return Ok(()),
        };
        let note = AuditEvent {
            action: permission.rule().name.to_owned(),
            actor,
            about: vec![about],
            customer,
            work_order: call.caller.principal().and_then(|principal| principal.work_order),
            ..AuditEvent::default()
        };
        self.staff.audit_before(note).await.map_err(Problem::from_read_error)
    }

    /// Checks that a subscriber uses their own number, and a channel only numbers of its province.
    pub fn check_number(&self, call: &ApiRequest, msisdn: Msisdn) -> Result<(), Problem> {
        match call.caller.identity {
            CallerIdentity::Subscriber(own) if own != msisdn => {
                Err(Problem::refused(Refusal::NotPermitted).with_field("msisdn"))
            }
            CallerIdentity::Staff(..) => self.check_province(self.remote_home(msisdn)?),
            _ => Ok(()),
        }
    }

    /// Returns `true` if the caller is the subscriber, or a channel that is trusted to verify numbers itself. A cash agent
    /// never is.
    pub fn has_verified_number(&self, call: &ApiRequest, msisdn: Msisdn) -> bool {
        match &call.caller.identity {
            CallerIdentity::Subscriber(own) => *own == msisdn,
            CallerIdentity::Staff(principal, _) if principal.channel == Some(CallerType::Channel) => {
                let (auth, name) = (&self.context.settings.auth, principal.name.to_string());
                auth.is_verifying_channel(&name) || (auth.is_development() && name == CHANNEL.name)
            }
            _ => false,
        }
    }

    /// Returns the name of the authenticated cash agent, which may handle cash only for accounts of its own province.
    pub fn cash_agent(&self, call: &ApiRequest, home: Option<ProvinceId>) -> Result<String, Problem> {
        if call.staff()?.channel != Some(CallerType::Agent) {
            return Err(Refusal::NotPermitted.into());
        }
        self.check_province(home)?;
        call.staff_name()
    }

    /// Refuses a request about a record of another province. Staff and cash agents have permissions only in their own.
    pub fn check_province(&self, owner: Option<ProvinceId>) -> Result<(), Problem> {
        self.remote_province(owner).map_or(Ok(()), |owner| Err(wrong_province(owner)))
    }
}
