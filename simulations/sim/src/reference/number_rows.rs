//! What the model stores about number ownership.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

use mpss_domain::number_plan::{Blocks, NumberRange};
use mpss_domain::{Msisdn, Operator, ProvinceId};

/// Ranges that replace the earlier ones within `scope`.
#[derive(Debug, Clone)]
pub(super) struct Assignment {
    pub(super) scope: RangeInclusive<u32>,
    pub(super) ranges: Arc<[NumberRange]>,
    /// In a province: the prefixes that had subscribers.
    pub(super) occupied: BTreeSet<u32>,
    /// At the platform: the provinces whose consent is needed, each with the blocks that it has released.
    pub(super) consents: BTreeMap<ProvinceId, Option<Vec<Blocks>>>,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Numbers {
    pub(super) epoch: u64,
    pub(super) assignments: Vec<Assignment>,
    /// The provinces that have reported to this platform.
    pub(super) members: BTreeSet<ProvinceId>,
    /// The blocks that the platform has asked this province for.
    pub(super) requested: Vec<Blocks>,
    pub(super) ports: BTreeMap<Msisdn, Operator>,
    /// The number of applied ports of each file.
    pub(super) cursors: Vec<u32>,
}
