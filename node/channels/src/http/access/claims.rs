//! Fields of a body that say who asks, held against the proved caller.

use mpss_config::Callers;
use mpss_core::caller::Who;
use mpss_domain::audit::notes::Note;
use mpss_domain::staff::{Act, Outsider, Rights};
use mpss_domain::{Msisdn, ProvinceId, Refusal};
use serde_json::Value;

use super::identity::not_here;
use crate::http::api_request::ApiRequest;
use crate::http::api_state::ApiParts;
use crate::intake::{EdgeCode, Problem};

/// The first of these that a body has names its sender.
const NAMES: [&str; 6] = ["by", "uploaded_by", "reviewed_by", "cancelled_by", "entered_by", "checked_by"];

fn somebody_else(field: &'static str, rights: &Rights) -> Problem {
    Problem::field(EdgeCode::ConflictingFields, field, format!("the caller is {}", rights.name))
}

impl ApiRequest {
    /// Tells staff who write another name. Nothing depends on it: the state machine puts the proved name in.
    pub(in crate::http) fn check_names(&self) -> Result<(), Problem> {
        let Some(rights) = self.caller.rights().filter(|rights| rights.channel.is_none()) else { return Ok(()) };
        let body: Value = serde_json::from_slice(&self.body).unwrap_or_default();
        match NAMES.into_iter().find_map(|field| Some((field, body[field].as_str()?))) {
            Some((field, name)) if !name.eq_ignore_ascii_case(&rights.name.to_string()) => {
                Err(somebody_else(field, rights))
            }
            _ if body["asked_by"] == "sp" && rights.sp.is_none() => Err(somebody_else("asked_by", rights)),
            _ => Ok(()),
        }
    }

    /// The rights of a person or script, for operations that no door serves to anybody else.
    pub(in crate::http) fn staff(&self) -> Result<&Rights, Problem> {
        self.caller.rights().ok_or_else(|| EdgeCode::CredentialNeeded.into())
    }
}

impl ApiParts {
    /// Gives a request of a channel or a node its audit line. Their commands are no acts, so the line comes before.
    pub(in crate::http) async fn note_request(
        &self,
        call: &ApiRequest,
        act: Act,
        about: String,
        customer: Option<Msisdn>,
    ) -> Result<(), Problem> {
        let who = match &call.caller.who {
            Who::Staff(rights, _) => rights.to_string(),
            Who::Replica(number) => format!("node:{number}"),
            _ => return Ok(()),
        };
        let note = Note {
            act: act.rule().name.to_owned(),
            who,
            about: vec![about],
            customer,
            reason: String::new(),
            refused: None,
        };
        self.staff.note_before(note).await.map_err(Problem::unanswered)
    }

    /// A subscriber asks for the own number alone, a channel for those of its province.
    pub(in crate::http) fn check_number(&self, call: &ApiRequest, msisdn: Msisdn) -> Result<(), Problem> {
        match call.caller.who {
            Who::Subscriber(own) if own != msisdn => Err(Problem::refused(Refusal::NotPermitted).blaming("msisdn")),
            Who::Staff(..) => self.home_elsewhere(msisdn)?.map_or(Ok(()), |home| Err(not_here(home))),
            _ => Ok(()),
        }
    }

    /// Cash is taken and paid out by the agent that `field` names, for accounts of its own province.
    pub(in crate::http) fn check_agent(
        &self,
        call: &ApiRequest,
        (field, agent): (&'static str, Option<&str>),
        home: Option<ProvinceId>,
    ) -> Result<(), Problem> {
        let is_proved = self.context.settings.door.callers == Callers::Proved || call.caller.rights().is_some();
        let Some(agent) = agent.filter(|_| is_proved) else {
            return Ok(());
        };
        match call.staff()? {
            rights if rights.channel != Some(Outsider::Agent) => Err(Refusal::NotPermitted.into()),
            rights if rights.name.to_string() != agent => Err(somebody_else(field, rights)),
            _ => self.elsewhere(home).map_or(Ok(()), |home| Err(not_here(home))),
        }
    }
}
