//! The initial users: their enrolment in the console, their sessions, and maker-checker approval.

use std::path::Path;

use mpss_client::{Client, Request, endpoints};
use reqwest::StatusCode;
use reqwest::header::{COOKIE, SET_COOKIE};
use serde_json::Value;

use super::nation::{Group, read, wait_for};
use super::state::SeedState;
use crate::command_line::{Failure, error_chain};
use crate::factors::Factors;

/// The sessions of two users of one group.
pub(super) struct Staff<'a> {
    group: &'a Group,
    /// An operator and reviewer.
    pub(super) maker: Client,
    /// A security officer and reviewer.
    pub(super) checker: Client,
}

impl<'a> Staff<'a> {
    /// Signs both users in with their passwords and one-time codes.
    pub(super) async fn sign_in(group: &'a Group, state: &mut SeedState) -> Result<Self, Failure> {
        let maker = session(group, "mei", state).await?;
        Ok(Self { group, maker, checker: session(group, "an", state).await? })
    }

    /// Sends `request` as the maker, approves it as the checker if necessary, and returns the maker's response.
    pub(super) async fn approved(&self, request: &Request) -> Result<Value, Failure> {
        let response = self.maker.call(&self.group.operator, request).await?;
        if let Some(id) = response["approval_id"].as_str() {
            self.checker.call(&self.group.operator, &endpoints::decide_approval(id, true)).await?;
        }
        Ok(response)
    }
}

async fn session(group: &Group, name: &str, state: &mut SeedState) -> Result<Client, Failure> {
    let factors = state.of(group.plan).users.get_mut(name).expect("the user is enrolled");
    let code = factors.next_code().await.map_err(Failure::start)?;
    let request = endpoints::sign_in(name, &factors.password, &code);
    state.save()?;
    let session = group.client.call(&group.operator, &request).await?;
    Ok(group.client.with_token(session["token"].as_str().unwrap_or_default()))
}

/// Accepts the invitation of each initial user that has not accepted it yet.
pub(super) async fn enrol_all(admin: &Path, group: &Group, state: &mut SeedState) -> Result<(), Failure> {
    for (name, _) in group.plan.users() {
        let link = read(&admin.join(format!("{}/invitations/{name}.txt", group.plan.name)))?;
        let query = link.trim().split_once('?').map(|(_, query)| query).unwrap_or_default();
        // The leader creates the users shortly after its election.
        let what = format!("the enrolment of {name} in {}", group.plan.name);
        wait_for(&what, async || enrol(group, name, query, state).await).await?;
    }
    Ok(())
}

/// Loads and submits the form of an invitation, as a browser would.
async fn enrol(group: &Group, name: &str, query: &str, state: &mut SeedState) -> Result<(), String> {
    let failed = |error: reqwest::Error| error_chain(&error.without_url());
    let url = format!("{}/operator/enrol", group.operator[0]);
    let response = group.http.get(format!("{url}?{query}")).send().await.map_err(failed)?;
    if response.status() == StatusCode::UNPROCESSABLE_ENTITY && state.of(group.plan).users.contains_key(name) {
        // An earlier attempt has used the invitation.
        return Ok(());
    }
    let response = response.error_for_status().map_err(failed)?;
    let lines = response.headers().get_all(SET_COOKIE).iter();
    let cookies = lines.filter_map(|line| line.to_str().ok()?.split(';').next()).collect::<Vec<_>>().join("; ");
    let page = response.text().await.map_err(failed)?;
    let hidden = |field: &str| {
        let value = page.split_once(&format!("name=\"{field}\" value=\"")).and_then(|(_, rest)| rest.split('"').next());
        value.map(str::to_owned).ok_or_else(|| format!("the form has no field {field}"))
    };
    // The enrolment does not use up its code, so a copy generates it.
    let mut factors = state.of(group.plan).users.entry(name.to_owned()).or_insert_with(Factors::generate).clone();
    state.save().map_err(|failure| failure.message)?;
    let code = factors.next_code().await?;
    let form = [
        ("form_token", hidden("form_token")?),
        ("request_id", hidden("request_id")?),
        ("invitation", hidden("invitation")?),
        ("name", name.to_owned()),
        ("password", factors.password.clone()),
        ("password_again", factors.password.clone()),
        ("totp", factors.totp_key()),
        ("code", code),
    ];
    let response = group.http.post(url).header(COOKIE, cookies).form(form.as_slice()).send().await;
    response.and_then(reqwest::Response::error_for_status).map(drop).map_err(failed)
}
