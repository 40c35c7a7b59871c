//! Keys and certificates of the node that is asked, for `mpss keys`, `mpss ca` and `mpss join`.

use std::collections::BTreeMap;

use axum::extract::State;
use mpss_core::caller::CallerRequest;
use mpss_core::request_error::RequestError;
use mpss_domain::Verb;
use mpss_domain::command::Reseal;
use mpss_domain::staff::{Act, ActStatus};
use mpss_http::{EdgeCode, Problem, response};
use mpss_secrets::fingerprints;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

/// Values that one request seals anew at most.
const PAGE: usize = 5_000;
/// Values in one command.
const AT_ONCE: usize = 200;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(show, GroupLook), route!(install, CaInstall), route!(reseal, SecretRotate)]
}

/// The keys of one node, without their secrets.
#[derive(Serialize, ToSchema)]
struct NodeKeys {
    /// Its certificate, the province's CA, the root and the revocation list, in PEM; empty without TLS.
    certificates: String,
    /// By name.
    keys: BTreeMap<String, KeyVersions>,
}

/// The versions of one key.
#[derive(Serialize, ToSchema)]
struct KeyVersions {
    /// The version that signs or seals.
    in_use: String,
    /// Fingerprints by version.
    versions: BTreeMap<String, String>,
}

impl NodeKeys {
    fn of(api: &ApiState) -> Self {
        let settings = &api.context.settings;
        let older =
            [("password", &settings.password.peppers, 0), ("seal", &settings.seal.keys, settings.seal.give_out)];
        let older = older.into_iter().filter_map(|(name, keys, given_out)| {
            let highest = keys.keys().filter_map(|version| version.parse().ok()).max()?;
            Some((name, keys, if given_out == 0 { highest } else { given_out }.to_string()))
        });
        let all =
            settings.key_versions.iter().map(|(name, all)| (name.as_str(), &all.keys, all.in_use.clone())).chain(older);
        let keys = all.map(|(name, keys, in_use)| {
            let versions =
                keys.iter().map(|(version, digits)| (version.clone(), fingerprints::one(name, digits))).collect();
            (name.to_owned(), KeyVersions { in_use, versions })
        });
        Self {
            certificates: api.context.certificates.as_ref().map(|own| own.in_force()).unwrap_or_default(),
            keys: keys.collect(),
        }
    }
}

/// Get the key versions and certificates of this node.
#[utoipa::path(
    get, path = "/v1/cluster/keys", tag = "operation", operation_id = "show_node_keys",
    responses((status = 200, description = "Those in force", body = NodeKeys)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    call.query(&[])?;
    Ok(response::found(&NodeKeys::of(&api)))
}

/// The root's answer.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct InstallCa {
    /// The text of a file such as `44.answer`.
    #[schema(example = "-----BEGIN CERTIFICATE-----")]
    answer: String,
    /// The CA's key that it is for, if that is a new one.
    #[schema(format = Password)]
    key: Option<String>,
}

/// Put the root's answer in force at this node.
#[utoipa::path(
    put, path = "/v1/cluster/ca", tag = "operation", operation_id = "install_ca", request_body = InstallCa,
    responses((status = 200, description = "Written and in force", body = NodeKeys)),
)]
async fn install(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    call.key()?;
    let (ask, refused) =
        (call.json::<InstallCa>()?, |why: String| Problem::detailed(EdgeCode::ClusterChangeRefused, why));
    let own = api.context.certificates.clone().ok_or_else(|| refused("tls.dir is empty".to_owned()))?;
    let digest = hex::encode(mpss_secrets::staff_keys::digest(&ask.answer));
    api.note_request(&call, Act::CaInstall, format!("node:{} answer:{digest}", api.context.number), None).await?;
    api.context.on_thread("ca", move || own.install(&ask.answer, ask.key.as_deref())).await?.map_err(refused)?;
    Ok(response::found(&NodeKeys::of(&api)))
}

/// The result of one request.
#[derive(Default, Serialize, ToSchema)]
struct Resealed {
    /// Values looked at; all of them, at one moment, when none was sealed anew.
    seen: usize,
    /// Those that had another version.
    resealed: usize,
    /// Those that no version opens.
    unreadable: usize,
    /// Keys of SPs that wait for their second person, and are not among the values yet.
    waiting: usize,
}

/// Seal the next values of the vault anew, with the version in use.
#[utoipa::path(
    post, path = "/v1/cluster/reseal", tag = "operation", operation_id = "reseal_vault",
    responses((status = 200, description = "Done", body = Resealed)),
)]
async fn reseal(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    call.key()?;
    let ((), context) = (call.no_body()?, &api.context);
    let (cipher, random) = (context.pins.clone().ok_or(EdgeCode::VaultClosed)?, context.seams.random.clone());
    let state = context.replica.read_linearizable(Clone::clone).await.map_err(RequestError::from)?;
    let work = move || {
        let waiting = state
            .asked_acts()
            .filter(|row| row.status == ActStatus::Waiting && matches!(row.verb(), Verb::SetSpKey(_)));
        let (mut result, mut values) = (Resealed { waiting: waiting.count(), ..Resealed::default() }, Vec::new());
        for (place, old) in state.sealed_values() {
            if values.len() == PAGE {
                break;
            }
            result.seen += 1;
            match cipher.resealed(&place, old, &*random) {
                Ok(new) => values.extend(new.map(|new| (place, old.to_vec(), new))),
                Err(_) => result.unreadable += 1,
            }
        }
        (Resealed { resealed: values.len(), ..result }, values)
    };
    let (result, values) = context.on_thread("reseal", work).await?;
    if !values.is_empty() {
        api.note_request(&call, Act::SecretRotate, format!("vault:{}", values.len()), None).await?;
    }
    for values in values.chunks(AT_ONCE).map(<[_]>::to_vec) {
        api.propose(CallerRequest::without_id(call.caller.clone()), Verb::Reseal(Reseal { values })).await?;
    }
    Ok(response::found(&result))
}
