//! A province's side of the exchange. Any of its nodes takes an update and reports, also without a quorum.

use std::collections::BTreeSet;

use mpss_domain::alarms::AlarmCode;
use mpss_domain::directory::DirectoryChange;
use mpss_domain::nation::{GroupHealth, Publication, PublicationPage, Report};
use mpss_domain::{Command, State};

use super::{Update, persons, record};
use crate::context::Context;
use crate::request_error::RequestError;
use crate::topology;

/// Applies an update as far as it can, and returns the report. The platform sees from it what to send again.
pub async fn receive(context: &Context, update: Update) -> Report {
    if context.replica.contact().has_leader {
        if let Some(key) = update.person_key
            && let Err(error) = persons::store_key(context, key).await
        {
            tracing::info!(%error, "cannot store the key for national customer codes");
        }
        if let Some(page) = update.page
            && let Err(error) = import(context, page).await
        {
            tracing::info!(%error, "cannot apply the publications of the national platform");
        }
    }
    report(context).await
}

async fn import(context: &Context, page: PublicationPage) -> Result<(), RequestError> {
    let check = |state: &State| match state.plan().epoch {
        // After a page, the province could no longer install its first plan, and the platform may not have one yet.
        0 => Err(RequestError::Unavailable("no number plan is installed yet".to_owned())),
        _ => state.check_page(&page).map(|()| state.directory().clone()).map_err(RequestError::refused),
    };
    let known = context.replica.read_linearizable(check).await??;
    for publication in &page.publications {
        if let Publication::Directory(copy) = publication
            && let Some(new) = known.changed(&DirectoryChange::Copied(copy.clone()))
        {
            topology::audit_directory(context, "province:00".to_owned(), &known, &new).await?;
        }
    }
    record(context, Command::ImportPublications(Box::new(page))).await
}

/// Returns this group's report. Its linearizable read proves that there is a quorum.
pub(super) async fn report(context: &Context) -> Report {
    let has_leader = context.replica.contact().has_leader;
    let progress = if has_leader { context.replica.read_linearizable(State::progress).await.ok() } else { None };
    Report { health: health(context), progress }
}

fn health(context: &Context) -> GroupHealth {
    let voters: Vec<u64> = context.replica.watch().borrow().voters.keys().copied().collect();
    let sample = context.alarms.health();
    let is_up = |node: &&u64| !sample.replicas.iter().any(|replica| replica.node == **node && replica.is_silent);
    let others = voters.iter().filter_map(|node| Some(context.alarms.health_of(*node)?.build_version));
    let releases: BTreeSet<String> =
        others.filter(|name| !name.is_empty()).chain([env!("CARGO_PKG_VERSION").to_owned()]).collect();
    // The platform's alarms about provinces say nothing about its own health.
    let about_others =
        [AlarmCode::ProvinceDown, AlarmCode::PublicationDrift, AlarmCode::PolicyDiffers].map(AlarmCode::name);
    let open = context.alarms.open();
    let worst = open.iter().find(|alarm| !about_others.contains(&alarm.name.as_str()));
    GroupHealth {
        nodes: voters.len() as u8,
        nodes_up: voters.iter().filter(is_up).count() as u8,
        release: Vec::from_iter(releases).join(", "),
        worst_alarm: worst.map(|alarm| (alarm.severity, alarm.name.clone())),
    }
}
