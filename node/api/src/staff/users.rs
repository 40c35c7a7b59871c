//! Staff users and their roles.

use axum::extract::State;
use mpss_core::caller::{CallerRequest, Who};
use mpss_core::request_error::RequestError;
use mpss_core::staff::NEEDS_APPROVER;
use mpss_domain::staff::people::{ChangePerson, PersonChange, RecoverPerson};
use mpss_domain::staff::{Grant, Name, SecretDigest};
use mpss_domain::{Msisdn, Verb};
use mpss_http::approval::ActTaken;
use mpss_http::validation::{field, text};
use mpss_http::{EdgeCode, Problem, response};
use mpss_secrets::staff_keys::{digest, draw};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{act, names_of};
use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

/// The maximum length of an OpenID Connect `sub` claim, in characters.
const ACCOUNT_CHARS_MAX: usize = 255;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(list, PeopleLook).unmasked(),
        route!(add, PersonAdd),
        route!(set_roles, PersonRole),
        route!(invite, PersonFactor),
        route!(suspend, PersonSuspend),
        route!(recover, PersonRecover),
    ]
}

/// The roles and linked identities of a staff user.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({ "roles": ["service_1"] }))]
struct PersonRoles {
    /// Any of operator, security, reviewer, service_1, service_2, finance, auditor, sp and national.
    roles: Vec<String>,
    /// The SP that the user works for. Required for the role sp.
    sp_id: Option<String>,
    /// The user's own phone number. The user cannot initiate or approve requests that concern it. Masked in responses.
    msisdn: Option<String>,
    /// The subject of the user's account at the company's OpenID Connect provider.
    company_account: Option<String>,
}

impl PersonRoles {
    fn grant(&self) -> Result<Grant, Problem> {
        let account =
            self.company_account.as_ref().map(|account| text::text("company_account", account, ACCOUNT_CHARS_MAX));
        Ok(Grant {
            roles: super::roles(&self.roles)?,
            sp: self.sp_id.as_ref().map(|id| field::id("sp_id", id)).transpose()?,
            msisdn: self.msisdn.as_ref().map(|number| field::msisdn("msisdn", number)).transpose()?,
            company_account: account.transpose()?,
        })
    }
}

/// A staff user.
#[derive(Serialize, ToSchema)]
struct Person {
    /// The user name.
    name: String,
    /// `invited`, `active` or `suspended`.
    #[schema(example = "active")]
    status: &'static str,
    /// The user's current roles.
    grant: PersonRoles,
}

/// List the staff users of this province.
#[utoipa::path(
    get, path = "/v1/people", tag = "staff", operation_id = "list_people",
    responses((status = 200, description = "The users, ordered by name", body = Vec<Person>)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let _ = (call.staff()?, call.query(&[])?);
    let state = api.context.replica.read_linearizable(Clone::clone).await.map_err(RequestError::from)?;
    let people = state.people().map(|(name, row)| Person {
        name: name.to_string(),
        status: match (row.suspended, &row.factors, &row.grant.company_account) {
            (true, ..) => "suspended",
            (false, None, None) => "invited",
            _ => "active",
        },
        grant: PersonRoles {
            roles: names_of(&row.grant.roles),
            sp_id: row.grant.sp.map(|sp| sp.to_string()),
            msisdn: row.grant.msisdn.map(Msisdn::masked),
            company_account: row.grant.company_account.clone(),
        },
    });
    Ok(response::found(&people.collect::<Vec<_>>()))
}

/// Returns the user name in the path.
fn user_name(call: &ApiRequest) -> Result<Name, Problem> {
    call.staff().and_then(|_| super::name("id", call.param("id")))
}

fn change(name: Name, change: PersonChange) -> Verb {
    Verb::ChangePerson(Box::new(ChangePerson { name, change }))
}

/// Creates an invitation. Returns its digest and the path of its enrolment page.
fn invitation(api: &ApiState, name: Name, prefix: &str) -> (SecretDigest, Option<String>) {
    let secret = format!("{prefix}{}", draw::<20>(&*api.context.seams.random));
    (digest(&secret), Some(format!("/operator/enrol?name={name}&invitation={secret}")))
}

/// Add a staff user.
///
/// The response contains the invitation link. It can be used once, within a day of the approval, together with the
/// activation code shown to the checker.
#[utoipa::path(
    post, path = "/v1/people/{id}", tag = "staff", operation_id = "add_person", request_body = PersonRoles,
    params(("id" = String, Path, description = "The user name", example = "mei")), responses(),
)]
async fn add(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (name, key, body) = (user_name(&call)?, call.key()?, call.json::<PersonRoles>()?);
    let (digest, link) = invitation(&api, name, NEEDS_APPROVER);
    act(&api, call.request(key, &body), change(name, PersonChange::Add(body.grant()?, digest)), link).await
}

/// Set the roles of a staff user.
#[utoipa::path(
    put, path = "/v1/people/{id}", tag = "staff", operation_id = "set_roles", request_body = PersonRoles,
    params(("id" = String, Path, description = "The user name", example = "mei")), responses(),
)]
async fn set_roles(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (name, key, body) = (user_name(&call)?, call.key()?, call.json::<PersonRoles>()?);
    act(&api, call.request(key, &body), change(name, PersonChange::Grant(body.grant()?)), None).await
}

/// Invite a staff user again.
///
/// Revokes the user's authentication factors, sessions and tokens, and lifts a suspension.
#[utoipa::path(
    post, path = "/v1/people/{id}/invitation", tag = "staff", operation_id = "invite_person",
    params(("id" = String, Path, description = "The user name", example = "mei")), responses(),
)]
async fn invite(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (name, key, ()) = (user_name(&call)?, call.key()?, call.no_body()?);
    let (digest, link) = invitation(&api, name, NEEDS_APPROVER);
    act(&api, call.request(key, &()), change(name, PersonChange::Invite(digest)), link).await
}

/// Suspend a staff user, including their sessions and tokens.
#[utoipa::path(
    post, path = "/v1/people/{id}/suspend", tag = "staff", operation_id = "suspend_person",
    params(("id" = String, Path, description = "The user name", example = "mei")),
    responses((status = 200, description = "Suspended", body = ActTaken)),
)]
async fn suspend(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (name, key, ()) = (user_name(&call)?, call.key()?, call.no_body()?);
    act(&api, call.request(key, &()), change(name, PersonChange::Suspend), None).await
}

/// Recover a staff user's access from a node.
///
/// Used by `mpss person recover`. The caller authenticates with a node certificate instead of a token.
#[utoipa::path(
    post, path = "/v1/people/{id}/recovery", tag = "staff", operation_id = "recover_person",
    params(("id" = String, Path, description = "The user name", example = "mei")),
    responses((status = 200, description = "Invited", body = ActTaken)),
)]
async fn recover(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let Who::Replica(node) = call.caller.who else { return Err(EdgeCode::CredentialNeeded.into()) };
    // Any node can issue any node's certificate, so the connection must also come from this machine.
    let from = call.parts.extensions.get::<mpss_http::accept::From>().map(|from| from.0.to_canonical());
    let is_local = from.is_some_and(|from| from.is_loopback() || from == api.context.settings.listen.operator.ip());
    if node != api.context.number || !is_local {
        return Err(Problem::refused(mpss_domain::Refusal::NotPermitted)
            .because("a node must request this from its own machine"));
    }
    let name = super::name("id", call.param("id"))?;
    let ((invitation, link), mut salt) = (invitation(&api, name, ""), [0; 16]);
    api.context.seams.random.fill(&mut salt);
    metrics::counter!("mpss_person_recoveries_total").increment(1);
    tracing::error!(alarm = "person_recovered", %name, node, "a node requested an invitation for a staff user");
    let command =
        Verb::RecoverPerson(Box::new(RecoverPerson { name, node, invitation, salt: u128::from_be_bytes(salt) }));
    act(&api, CallerRequest::without_id(call.caller), command, link).await
}
