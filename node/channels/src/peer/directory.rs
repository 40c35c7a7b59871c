//! `POST /peer/v1/directory`, where a node announces itself and gets the directory, and `POST /peer/v1/probe`.

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::State;
use axum::response::IntoResponse;
use mpss_core::caller::CallerRequest;
use mpss_core::request_error::RequestError;
use mpss_domain::directory::{Announcement, DirectoryChange};
use mpss_domain::{ProvinceId, Verb};
use mpss_http::{EdgeCode, Problem};
use mpss_runtime::NodeName;
use serde::{Deserialize, Serialize};

use super::{Answer, Message, PeerDoor};

/// The route of announcements, at the national platform.
pub const PATH: &str = "/peer/v1/directory";
/// The route of probes.
pub const PROBE_PATH: &str = "/peer/v1/probe";
/// The route of revocation lists.
pub const LIST_PATH: &str = "/peer/v1/revocations";

type Certificate = Option<axum::Extension<NodeName>>;

fn proved(certificate: Certificate) -> Result<(ProvinceId, u64), Problem> {
    certificate
        .and_then(|node| Some((ProvinceId::new(node.province)?, node.number)))
        .ok_or_else(|| EdgeCode::NotYourProvince.into())
}

pub(super) async fn announce(
    State(PeerDoor { context, .. }): State<PeerDoor>,
    node: Certificate,
    message: Message,
) -> Answer {
    if !(context.province.is_national() && context.settings.nation.has_directory()) {
        return Err(Problem::detailed(EdgeCode::UnknownRoute, "this node keeps no directory: see nation.directory"));
    }
    let (province, number) = proved(node)?;
    let change = DirectoryChange::Announced(province, number, message.read::<Announcement>()?);
    let known =
        context.replica.read_linearizable(|state| state.directory().clone()).await.map_err(RequestError::from)?;
    let Some(new) = known.changed(&change) else { return Ok(Json(known).into_response()) };
    context.propose(&CallerRequest::without_id(message.caller), Verb::ChangeDirectory(Box::new(change))).await?;
    Ok(Json(new).into_response())
}

/// Takes the root's list, in PEM, from any province: it proves itself, and can only be a newer one.
pub(super) async fn import_list(
    State(PeerDoor { context, .. }): State<PeerDoor>,
    node: Certificate,
    message: Message,
) -> Answer {
    let (_, own) = (proved(node)?, context.certificates.clone().ok_or(EdgeCode::UnknownRoute)?);
    let imported =
        context.on_thread("revocations", move || own.import_list(&String::from_utf8_lossy(&message.body))).await?;
    imported.map(IntoResponse::into_response).map_err(|why| Problem::detailed(EdgeCode::InvalidValue, why))
}

/// A probe.
#[derive(Debug, Serialize, Deserialize)]
pub struct Probe {
    /// Has the province probe all that it is connected to.
    pub onward: bool,
}

/// The way from the probed province to another.
#[derive(Debug, Serialize, Deserialize)]
pub struct Way {
    /// The peer doors that it knows of the other.
    pub urls: Vec<String>,
    /// `None` when one of them has answered.
    pub failure: Option<String>,
}

pub(super) async fn probe(
    State(PeerDoor { context, .. }): State<PeerDoor>,
    node: Certificate,
    message: Message,
) -> Answer {
    let (_, Probe { onward }) = (proved(node)?, message.read()?);
    let dispatch = &context.dispatch;
    let ways = context.peer_urls().into_iter().filter(|_| onward).map(|(province, urls)| async move {
        let failure = match dispatch
            .post_once(province, PROBE_PATH, serde_json::json!(Probe { onward: false }).to_string().into())
            .await
        {
            Ok(reply) => (reply.status != 200).then(|| format!("answered {}", reply.status)),
            Err(error) => Some(error.to_string()),
        };
        (province.to_string(), Way { urls, failure })
    });
    Ok(Json(BTreeMap::from_iter(futures::future::join_all(ways).await)).into_response())
}
