//! Terms: agreements, fee plans, the accounting policy, layouts and payout accounts. Every change needs approval
//! (accounting 7.3).

use mpss_api::access::Route;
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_domain::accounting::Counterparty;
use mpss_domain::{Command, Refusal, SpId, State};
use mpss_http::{Problem, response};
use serde::Serialize;
use serde_json::Value;

use super::rows;

mod agreements;
mod channel_fees;
mod checks;
mod fees;
pub(super) mod layouts;
pub(crate) mod payout_accounts;
mod policy;

pub(super) fn routes() -> Vec<Route> {
    [agreements::routes(), fees::routes(), policy::routes(), layouts::routes(), payout_accounts::routes()]
        .into_iter()
        .flatten()
        .collect()
}

/// The terms that a path names.
#[derive(Debug)]
enum Terms {
    Agreement(Counterparty),
    FeePlan(SpId),
    Policy,
    Layout,
    PayoutAccount(Counterparty),
}

impl Terms {
    fn sp(&self) -> Option<SpId> {
        match self {
            Self::FeePlan(sp) | Self::Agreement(Counterparty::Sp(sp)) | Self::PayoutAccount(Counterparty::Sp(sp)) => {
                Some(*sp)
            }
            _ => None,
        }
    }

    /// Returns the newest state, or a 404 if the path names an unknown SP.
    async fn state(&self, api: &ApiState) -> Result<State, Problem> {
        let state = rows::newest(api).await?;
        if self.sp().is_some_and(|sp| state.sp(sp).is_none()) {
            return Err(Problem::refused(Refusal::SpNotFound).for_path_resource());
        }
        Ok(state)
    }

    /// Responds with the result of `read`. A refusal becomes a 404.
    async fn show(
        self,
        api: &ApiState,
        call: &ApiRequest,
        read: impl FnOnce(&State) -> Result<Value, Refusal>,
    ) -> HandlerResult {
        call.query(&[])?;
        Ok(response::found(&read(&self.state(api).await?).map_err(Problem::not_found)?))
    }

    /// Submits the command that `make` builds for approval. `request` is the parsed request.
    async fn change(
        self,
        api: &ApiState,
        call: &ApiRequest,
        request: &(impl Serialize + Sync),
        make: impl FnOnce(&State) -> Result<Command, Problem>,
    ) -> HandlerResult {
        let key = call.key()?;
        let command = make(&self.state(api).await?)?;
        mpss_api::submit::submit(api, call.request(key, request), command, None).await
    }
}
