//! The subscribers and ids that a scenario's steps have named.

use std::collections::BTreeMap;

use mpss_domain::{Msisdn, ProvinceId};
use mpss_routing::subscribers_of;

use crate::country::number_plan;
use crate::workload::ApiSession;

/// Phone numbers reserved for the random workload. Steps use the numbers after them.
const WORKLOAD_MAX: usize = 10_000;

/// A subscriber.
#[derive(Debug, Clone)]
pub(super) struct Subscriber {
    pub(super) msisdn: String,
    pub(super) home: ProvinceId,
    /// The account that was opened last.
    pub(super) account: String,
}

/// Runs steps and resolves their names.
pub(super) struct StepRunner {
    pub(super) session: ApiSession,
    pub(super) subscribers: BTreeMap<String, Subscriber>,
    /// Ids of SPs, products, orders and transfers, by name.
    pub(super) ids: BTreeMap<String, String>,
}

impl StepRunner {
    pub(super) fn new(session: ApiSession) -> Self {
        Self { session, subscribers: BTreeMap::new(), ids: BTreeMap::new() }
    }

    /// The subscriber of this name.
    pub(super) fn subscriber(&self, name: &str) -> Result<&Subscriber, String> {
        self.subscribers.get(name).ok_or_else(|| format!("unknown subscriber {name}: open {name} in=44"))
    }

    /// Returns the id with this name, and its province.
    pub(super) fn id(&self, name: &str) -> Result<(String, ProvinceId), String> {
        let id = self.ids.get(name).ok_or_else(|| format!("unknown name {name}"))?;
        let province = id.split('-').nth(1).and_then(|code| code.parse().ok());
        Ok((id.clone(), province.unwrap_or(ProvinceId::NATIONAL)))
    }

    /// Returns an unused phone number of a province.
    pub(super) fn free_number(&self, home: ProvinceId) -> Result<Msisdn, String> {
        let taken = self.subscribers.values().filter(|subscriber| subscriber.home == home).count();
        let mut numbers = subscribers_of(&number_plan(), home).skip(WORKLOAD_MAX + taken);
        numbers.next().ok_or_else(|| format!("province {home} has no more numbers"))
    }
}
