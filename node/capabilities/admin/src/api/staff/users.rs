//! Staff users and their roles.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::cursor;
use mpss_api::submit::submit;
use mpss_client::{UserInfo, UserPage, UserRoles};
use mpss_core::caller::{CallerIdentity, CallerRequest};
use mpss_core::request_error::RequestError;
use mpss_core::staff::NEEDS_APPROVER;
use mpss_domain::staff::users::{ChangeUser, RecoverUser, UserChange};
use mpss_domain::staff::{Grant, Name, SecretDigest};
use mpss_domain::{Command, Msisdn};
use mpss_http::approval::OperationResult;
use mpss_http::validation::{field, text};
use mpss_http::{ErrorCode, Problem, response};
use mpss_secrets::staff_keys::{digest, draw};
use mpss_values::{Input, UserStatus};

/// The maximum length of an OpenID Connect `sub` claim, in characters.
const ACCOUNT_CHARS_MAX: usize = 255;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(list, UserRead).unmasked(),
        route!(add, UserAdd),
        route!(set_roles, UserRole),
        route!(invite, UserFactor),
        route!(suspend, UserSuspend | PrivilegedSuspend),
        route!(recover, UserRecover),
    ]
}

/// Validates a grant. `current` is the number on file, which its masked form stands for.
fn grant(user: &UserRoles, current: Option<Msisdn>) -> Result<Grant, Problem> {
    let msisdn = |number: &str| {
        current.filter(|known| known.masked() == *number).map_or_else(|| field::msisdn("msisdn", number), Ok)
    };
    let account =
        user.company_account.as_ref().map(|account| text::text("company_account", account, ACCOUNT_CHARS_MAX));
    Ok(Grant {
        roles: super::roles(&user.roles)?,
        sp: field::optional("sp_id", &user.sp_id)?,
        corporate: field::optional("corporate_id", &user.corporate_id)?,
        msisdn: user.msisdn.as_deref().map(msisdn).transpose()?,
        company_account: account.transpose()?,
    })
}

/// List the staff users of this province.
#[utoipa::path(
    get, path = "/v1/users", tag = "staff", operation_id = "list_users",
    params(
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 5000, description = "Rows on the page, 1 to 5000; default 1000"),
    ),
    responses((status = 200, description = "The users, ordered by name", body = UserPage)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.staff()?;
    let query = call.query(&["cursor", "limit"])?;
    let state = api.context.replica.read_linearizable(Clone::clone).await.map_err(RequestError::from)?;
    let (page, next_cursor) = cursor::sorted_page(&query, state.staff_users(), |(name, _)| name.to_string())?;
    let users = page.into_iter().map(|(name, row)| UserInfo {
        name: name.to_string(),
        staff_number: row.number,
        status: match (state.is_user_suspended(row), &row.factors, &row.grant.company_account) {
            (true, ..) => UserStatus::Suspended,
            (false, None, None) => UserStatus::Invited,
            _ => UserStatus::Active,
        },
        grant: UserRoles {
            roles: row.grant.roles.iter().map(Input::of).collect(),
            sp_id: row.grant.sp.map(|sp| sp.to_string()).map(Into::into),
            corporate_id: row.grant.corporate.map(|id| id.to_string()).map(Into::into),
            msisdn: row.grant.msisdn.map(Msisdn::masked).map(Into::into),
            company_account: row.grant.company_account.clone(),
        },
    });
    Ok(response::found(&UserPage { users: users.collect(), next_cursor }))
}

/// Returns the user name in the path.
fn user_name(call: &ApiRequest) -> Result<Name, Problem> {
    call.staff().and_then(|_| mpss_api::names::name("id", call.param("id")))
}

fn change(name: Name, change: UserChange) -> Command {
    Command::ChangeUser(Box::new(ChangeUser { name, change }))
}

/// Creates an invitation. Returns its digest and the path of its enrolment page.
fn invitation(api: &ApiState, name: Name, prefix: &str) -> (SecretDigest, Option<String>) {
    let secret = format!("{prefix}{}", draw::<20>(&*api.context.env.random));
    (digest(&secret), Some(format!("/operator/enrol?name={name}&invitation={secret}")))
}

/// Add a staff user.
///
/// The response contains the invitation link. It can be used once, within a day of the approval, together with the
/// activation code shown to the checker.
#[utoipa::path(
    post, path = "/v1/users/{id}", tag = "staff", operation_id = "add_user", request_body = UserRoles,
    params(("id" = String, Path, description = "The user name", example = "mei")), responses(),
)]
async fn add(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let name = user_name(&call)?;
    let key = call.key()?;
    let body = call.json::<UserRoles>()?;
    let (digest, link) = invitation(&api, name, NEEDS_APPROVER);
    submit(&api, call.request(key, &body), change(name, UserChange::Add(grant(&body, None)?, digest)), link).await
}

/// Set the roles of a staff user.
///
/// Replaces all fields, so an omitted one is cleared. The masked phone number from the list of users keeps that number.
#[utoipa::path(
    put, path = "/v1/users/{id}", tag = "staff", operation_id = "set_roles", request_body = UserRoles,
    params(("id" = String, Path, description = "The user name", example = "mei")), responses(),
)]
async fn set_roles(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let name = user_name(&call)?;
    let key = call.key()?;
    let body = call.json::<UserRoles>()?;
    let current = api.context.replica.read(|state| state.staff_user(name)?.grant.msisdn);
    submit(&api, call.request(key, &body), change(name, UserChange::Grant(grant(&body, current)?)), None).await
}

/// Invite a staff user again.
///
/// Revokes the user's authentication factors, sessions and tokens, and lifts a suspension.
#[utoipa::path(
    post, path = "/v1/users/{id}/invitation", tag = "staff", operation_id = "invite_user",
    params(("id" = String, Path, description = "The user name", example = "mei")), responses(),
)]
async fn invite(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let name = user_name(&call)?;
    let key = call.key()?;
    call.no_body()?;
    let (digest, link) = invitation(&api, name, NEEDS_APPROVER);
    submit(&api, call.request(key, &()), change(name, UserChange::Invite(digest)), link).await
}

/// Suspend a staff user, including their sessions and tokens.
///
/// The suspension of an operator or a security officer awaits approval.
#[utoipa::path(
    post, path = "/v1/users/{id}/suspend", tag = "staff", operation_id = "suspend_user",
    params(("id" = String, Path, description = "The user name", example = "mei")),
    responses((status = 200, description = "Suspended", body = OperationResult)),
)]
async fn suspend(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let name = user_name(&call)?;
    let key = call.key()?;
    call.no_body()?;
    submit(&api, call.request(key, &()), change(name, UserChange::Suspend), None).await
}

/// Recover a staff user's access from a node.
///
/// Used by `mpss admin user recover`. The caller authenticates with a node certificate instead of a token.
#[utoipa::path(
    post, path = "/v1/users/{id}/recovery", tag = "staff", operation_id = "recover_user",
    params(("id" = String, Path, description = "The user name", example = "mei")),
    responses((status = 200, description = "Invited", body = OperationResult)),
)]
async fn recover(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let CallerIdentity::Replica(node) = call.caller.identity else { return Err(ErrorCode::CredentialNeeded.into()) };
    // Any node can issue any node's certificate, so the connection must also come from this machine.
    let from = call.parts.extensions.get::<mpss_http::accept::RemoteAddress>().map(|from| from.0.to_canonical());
    let is_local = from.is_some_and(|from| from.is_loopback() || from == api.context.settings.listen.operator.ip());
    if node != api.context.number || !is_local {
        return Err(Problem::refused(mpss_domain::Refusal::NotPermitted)
            .with_detail("a node must request this from its own machine"));
    }
    let name = mpss_api::names::name("id", call.param("id"))?;
    let ((invitation, link), mut salt) = (invitation(&api, name, ""), [0; 16]);
    api.context.env.random.fill(&mut salt);
    metrics::counter!("mpss_user_recoveries_total").increment(1);
    tracing::error!(alarm = "user_recovered", %name, node, "a node requested an invitation for a staff user");
    let command =
        Command::RecoverUser(Box::new(RecoverUser { name, node, invitation, salt: u128::from_be_bytes(salt) }));
    submit(&api, CallerRequest::without_id(call.caller), command, link).await
}
