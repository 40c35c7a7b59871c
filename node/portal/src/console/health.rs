//! The condition of the province's replicas, gathered from all that respond. This needs no leader.

use std::time::Duration;

use futures::future::{Either, join_all, select};
use mpss_api::ApiProblem;
use mpss_client::{LinkHealth, NodeHealth, StorageResponse, TopologyNode, TopologyState, endpoints};
use mpss_pages::builder::{Cell, Table, Tone};
use mpss_pages::labels::label;
use mpss_pages::lang::Lang;
use mpss_pages::request::PageRequest;
use mpss_pages::subjects::certificate_name;
use mpss_values::{ReplicaCondition, ReplicaRole};
use serde::Deserialize;

/// Time for which a page waits for another replica.
const TIMEOUT: Duration = Duration::from_secs(2);
/// A certificate is highlighted from this many days before it expires. A node renews its own before that.
const EXPIRY_WARNING_DAYS: i64 = 7;

/// The Raft group.
#[derive(Deserialize)]
pub(super) struct Group {
    pub(super) leader: Option<u64>,
    pub(super) unused_number: u64,
    pub(super) replicas: Vec<Replica>,
}

/// A member of the group.
#[derive(Deserialize)]
pub(super) struct Replica {
    pub(super) node: u64,
    pub(super) role: ReplicaRole,
    pub(super) votes: bool,
    pub(super) raft_address: String,
    replicated: Option<u64>,
    lag: Option<u64>,
    health: ReplicaCondition,
    /// The replica's own report; `None` if it did not respond.
    #[serde(skip)]
    pub(super) report: Option<StorageResponse>,
}

impl Replica {
    pub(super) fn is_down(&self) -> bool {
        self.health == ReplicaCondition::Unreachable
            || self.health == ReplicaCondition::Unknown && self.report.is_none()
    }

    /// Returns the number of entries that the replica lacks, if it is known. A new leader reports the index 0 for a
    /// replica that has not responded to it.
    pub(super) fn lag(&self) -> Option<u64> {
        self.lag.filter(|_| self.replicated != Some(0))
    }

    /// Returns the replica's status, with the time since which it is down or draining. `place` is its entry in the
    /// topology.
    pub(super) fn status(&self, lang: Lang, place: Option<&TopologyNode>) -> Cell {
        let (status, time) = match since(place, TopologyState::Draining) {
            _ if self.is_down() => ("unreachable", since(place, TopologyState::Down)),
            Some(time) => ("draining", Some(time)),
            None => (self.health.name(), None),
        };
        Cell::status(lang, status).caption(since_caption(lang, time))
    }
}

/// Returns the time since which a node is in `state`, if it is and the time is known.
pub(super) fn since(place: Option<&TopologyNode>, state: TopologyState) -> Option<String> {
    let time = place.filter(|place| place.state == state)?.since?;
    Some(Cell::time(time).plain_text())
}

/// Returns the caption of a status that began at `time`; empty without one.
pub(super) fn since_caption(lang: Lang, time: Option<String>) -> String {
    time.map(|time| lang.t(format!("自 {time} 起"), format!("since {time}"))).unwrap_or_default()
}

impl Group {
    pub(super) async fn read(request: &PageRequest) -> Result<Self, ApiProblem> {
        let api = request.api();
        let mut group: Self = api.call(endpoints::cluster().cast()).await?;
        let ask = async |replica: &mut Replica| {
            if replica.health != ReplicaCondition::Unreachable || replica.node == request.portal.settings().node.number
            {
                let report = Box::pin(api.call(endpoints::storage_of(replica.node)));
                if let Either::Left((report, _)) = select(report, request.portal.env().clock.sleep(TIMEOUT)).await {
                    replica.report = report.ok();
                }
            }
        };
        join_all(group.replicas.iter_mut().map(ask)).await;
        Ok(group)
    }

    fn reports(&self) -> impl Iterator<Item = &NodeHealth> {
        self.replicas.iter().filter_map(|replica| Some(&replica.report.as_ref()?.health))
    }

    /// Returns the report of the leader, which runs the queues and uses most links, or else that of any replica.
    pub(super) fn leading(&self) -> Option<&NodeHealth> {
        self.reports().find(|health| health.is_leader).or_else(|| self.reports().next())
    }

    /// Returns the certificates of all replicas, those that expire first on top.
    pub(super) fn certificates(&self, lang: Lang) -> Table {
        let mut all: Vec<_> =
            self.reports().flat_map(|health| health.certificates.iter().map(|one| (health.node, one))).collect();
        all.sort_by_key(|(node, certificate)| (certificate.days_left, *node));
        let headings = [
            lang.t("证书", "Certificate"),
            lang.t("节点", "Node"),
            lang.t("生效时间", "Valid from"),
            lang.t("有效期至", "Expires"),
            lang.t("剩余天数", "Days left"),
        ];
        Table::new(headings).with_rows(all.into_iter().map(|(node, certificate)| {
            [
                Cell::text(certificate_name(lang, &certificate.name)),
                Cell::count(node),
                Cell::time(mpss_domain::LogTime(certificate.valid_from_ms)),
                Cell::time(mpss_domain::LogTime(certificate.expires_at_ms)),
                days_left(certificate.days_left),
            ]
        }))
    }
}

pub(super) fn days_left(days: i64) -> Cell {
    Cell::count(days).highlighted(days < EXPIRY_WARNING_DAYS)
}

/// Returns the state of a link to an external system or a province.
pub(super) fn link_status(lang: Lang, link: &LinkHealth) -> Cell {
    match link.is_up {
        Some(true) => Cell::badge(lang.t("连接正常", "Reachable"), Tone::Good),
        Some(false) => Cell::badge(label(lang, "unreachable"), Tone::Bad),
        None => Cell::badge(lang.t("当前主节点尚无请求", "No calls from this leader yet"), Tone::Plain),
    }
}
