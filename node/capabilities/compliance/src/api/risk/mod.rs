//! Risk cases and backtests: their endpoints, and the leader's jobs that search the journal for suspicious patterns.

use mpss_api::access::Route;
use mpss_api::api_request::ApiRequest;
use mpss_api::api_state::ApiState;
use mpss_client::compliance::risk::RiskSubjectInfo;
use mpss_client::support::Bilingual;
use mpss_core::request_error::RequestError;
use mpss_domain::compliance::risk::RiskSubject;
use mpss_domain::compliance::risk::hit::RiskFinding;
use mpss_domain::staff::Principal;
use mpss_domain::{Msisdn, State};
use mpss_http::{ErrorCode, Problem};
use mpss_values::RiskSubjectKind;

mod actions;
mod backtests;
mod cases;

pub(crate) fn routes() -> Vec<Route> {
    [cases::routes(), actions::routes(), backtests::routes()].into_iter().flatten().collect()
}

fn reader(call: &ApiRequest) -> Result<&Principal, Problem> {
    call.caller.principal().ok_or_else(|| ErrorCode::CredentialNeeded.into())
}

/// Returns a consistent view of the state, which can be scanned without blocking `apply`.
async fn view(api: &ApiState) -> Result<Box<State>, Problem> {
    Ok(api.context.replica.read_linearizable(|state| Box::new(state.clone())).await.map_err(RequestError::from)?)
}

fn subject_info(state: &State, subject: RiskSubject, numbers: &[Msisdn]) -> RiskSubjectInfo {
    let (kind, person, sp) = match subject {
        RiskSubject::Number(_) => (RiskSubjectKind::Number, None, None),
        RiskSubject::Person(key) => (RiskSubjectKind::Person, state.person(key), None),
        RiskSubject::Sp(sp) => (RiskSubjectKind::Sp, None, Some(sp)),
    };
    RiskSubjectInfo {
        kind,
        numbers: numbers.iter().copied().map(Into::into).collect(),
        customer_code: person.map(|person| state.public_code(person.code).to_string()),
        sp_id: sp.map(Into::into),
        sp_name: sp.and_then(|sp| state.sp(sp)).map(|sp| sp.name.clone()),
    }
}

fn summary(finding: &RiskFinding) -> Bilingual {
    let sentence = finding.sentence();
    Bilingual { zh: sentence.zh, en: sentence.en }
}
