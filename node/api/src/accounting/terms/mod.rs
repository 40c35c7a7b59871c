//! Terms: agreements, fee plans, the accounting policy, layouts and payout accounts. A change of any of them waits as an act
//! for a second person (accounting 7.3).

use axum::http::StatusCode;
use mpss_core::request_error::accepted;
use mpss_domain::accounting::Counterparty;
use mpss_domain::command::DecideAct;
use mpss_domain::staff::{ActStatus, AskedAct};
use mpss_domain::{ActId, LayoutName, Outcome, Refusal, SpId, State, Verb};
use mpss_http::validation::field;
use mpss_http::{Problem, response};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use super::{checker, rows};
use crate::access::Route;
use crate::accounts::unexpected;
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

mod agreements;
mod fees;
mod layouts;
mod payout_accounts;
mod policy;
mod values;

pub(super) fn routes() -> Vec<Route> {
    [agreements::routes(), fees::routes(), policy::routes(), layouts::routes(), payout_accounts::routes()]
        .into_iter()
        .flatten()
        .collect()
}

/// The terms that a path names.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Terms {
    Agreement(Counterparty),
    FeePlan(SpId),
    Policy,
    Layout(LayoutName),
    PayoutAccount(Counterparty),
}

impl Terms {
    /// The terms that `verb` changes, and what it makes of them.
    fn changed_by(verb: &Verb) -> Option<(Self, Value)> {
        Some(match verb {
            Verb::SetAgreement(new) => (Self::Agreement(new.counterparty.clone()), new.to_json()),
            Verb::SetFeePlan(new) => (Self::FeePlan(new.sp), new.to_json()),
            Verb::SetAccountingPolicy(new) => (Self::Policy, new.to_json()),
            Verb::SetLayout(new) => (Self::Layout(new.name), layouts::shown(new.name, &new.text)),
            Verb::SetPayoutAccount(new) => (
                Self::PayoutAccount(new.counterparty.clone()),
                payout_accounts::shown(&new.counterparty, &new.account.holder, &new.account.account),
            ),
            _ => return None,
        })
    }

    fn sp(&self) -> Option<SpId> {
        match self {
            Self::FeePlan(sp) | Self::Agreement(Counterparty::Sp(sp)) | Self::PayoutAccount(Counterparty::Sp(sp)) => {
                Some(*sp)
            }
            _ => None,
        }
    }

    /// The newest state, which knows the SP that the path names.
    async fn state(&self, api: &ApiState) -> Result<State, Problem> {
        let state = rows::newest(api).await?;
        if self.sp().is_some_and(|sp| state.sp(sp).is_none()) {
            return Err(Problem::refused(Refusal::SpNotFound).of_path());
        }
        Ok(state)
    }

    /// Answers with what `look` finds; its refusal says that there is nothing.
    async fn show(
        self,
        api: &ApiState,
        call: &ApiRequest,
        look: impl FnOnce(&State) -> Result<Value, Refusal>,
    ) -> Answer {
        call.query(&[])?;
        Ok(response::found(&look(&self.state(api).await?).map_err(Problem::not_found)?))
    }

    /// Has the change that `make` gives wait. `ask` is the request as it was understood.
    async fn change(
        self,
        api: &ApiState,
        call: &ApiRequest,
        ask: &(impl Serialize + Sync),
        make: impl FnOnce(&State) -> Result<Verb, Problem>,
    ) -> Answer {
        let key = call.key()?;
        let verb = make(&self.state(api).await?)?;
        let reply = api.context.propose(&call.request(key, ask), verb).await?;
        let Outcome::ActWaits(act) = reply.outcome else { return Err(unexpected(&accepted(reply)?)) };
        let state = rows::after(api, &reply).await?;
        let body = shown(state.asked_act(act).ok_or(Refusal::ActNotFound)?, "awaiting_approval");
        Ok(response::accepted(&body, &reply, call.parts.uri.path()))
    }

    /// Decides the newest change of them that waits, or the one that the request names.
    async fn decide(self, api: &ApiState, call: &ApiRequest) -> Answer {
        let (key, ask) = (call.key()?, call.json::<ApprovalAsk>()?);
        let approved = checker::approves(&ask.decision)?;
        let named: Option<ActId> = ask.act_id.as_deref().map(|id| field::id("act_id", id)).transpose()?;
        let state = self.state(api).await?;
        let is_about = |row: &&AskedAct| Terms::changed_by(&row.verb()).is_some_and(|(terms, _)| terms == self);
        let acts: Vec<_> =
            state.asked_acts().filter(|row| named.is_none_or(|id| row.id == id)).filter(is_about).collect();
        // When none waits the log still answers: the request may be the one that decided it.
        let waiting = acts.iter().rfind(|row| row.status == ActStatus::Waiting);
        let act = waiting.or(acts.last()).ok_or_else(|| Problem::not_found(Refusal::ActNotFound))?;
        let decision = DecideAct { act: act.id, approved, reason: String::new() };
        let reply = api.propose(call.request(key, &ask), Verb::DecideAct(Box::new(decision))).await?;
        let decided_at = |row: &AskedAct| match row.status {
            ActStatus::Done(_, at) if approved => Some(at),
            ActStatus::Rejected(_, at) if !approved => Some(at),
            _ => None,
        };
        let before = acts.iter().filter(|row| reply.replayed && decided_at(row).is_some());
        let act = before.max_by_key(|row| decided_at(row)).unwrap_or(act);
        Ok(response::changed(StatusCode::OK, &shown(act, if approved { "approved" } else { "rejected" }), &reply))
    }
}

/// The terms as an act has them.
fn shown(act: &AskedAct, status: &str) -> Value {
    let mut body = Terms::changed_by(&act.verb()).map(|(_, json)| json).unwrap_or_default();
    (body["status"], body["act_id"]) = (status.into(), act.id.to_string().into());
    body
}

/// The second person's word on a change of terms.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = TermsApproval)]
struct ApprovalAsk {
    /// `approve` or `reject`.
    #[schema(example = "approve")]
    decision: String,
    /// The change that the checker has read; the newest that waits when not given.
    #[schema(example = "M20260101120000000-44-00001")]
    act_id: Option<String>,
}
