//! The number plan, which maps the first seven digits of a number to its home province and operator. It is replicated
//! and has an epoch, so that every decision records the plan it was based on (source §4.2).

pub mod blocks;
pub(crate) mod handover;
pub(crate) mod home_check;
pub(crate) mod install;
mod occupancy;
pub(crate) mod port_files;
pub(crate) mod ports;
pub mod visibility;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::base::ids::{Msisdn, ProvinceId};
use crate::base::refusal::Refusal;
use crate::base::table::Table;
use crate::base::time::BusinessDay;
use crate::base::time::LogTime;
use std::sync::Arc;

/// The active number plan, the blocks that are changing their home, and the ported numbers.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct NumberPlanRows {
    pub(crate) active: Arc<NumberPlan>,
    /// Digest of the active ranges, by which two groups compare their plans.
    pub(crate) digest: u128,
    /// At the national platform: the last approved plan, while a handover is open.
    pub(crate) approved: Arc<NumberPlan>,
    /// The open handovers, by the province that loses the blocks. A province has only its own, with the blocks that it
    /// has released.
    pub(crate) handovers: Arc<BTreeMap<ProvinceId, Handover>>,
    /// The blocks that have kept their home against the last plan, because they have subscribers.
    pub(crate) kept: Arc<BTreeMap<ProvinceId, Vec<Blocks>>>,
    /// The ported numbers of this province.
    pub(crate) ports: Table<Msisdn, Port, 256>,
    /// The recent port files, oldest first.
    pub(crate) port_files: Arc<Vec<PortFile>>,
}

/// The operator that serves a number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Operator {
    /// 中国电信: ours.
    ChinaTelecom,
    /// 中国移动
    ChinaMobile,
    /// 中国联通
    ChinaUnicom,
    /// 中国广电
    ChinaBroadnet,
    /// A virtual operator on China Telecom's network; not our subscriber.
    TelecomVirtual,
    /// A virtual operator on China Mobile's network.
    MobileVirtual,
    /// A virtual operator on China Unicom's network.
    UnicomVirtual,
}

impl Operator {
    /// All operators, in the order of declaration.
    pub const ALL: [Self; 7] = [
        Self::ChinaTelecom,
        Self::ChinaMobile,
        Self::ChinaUnicom,
        Self::ChinaBroadnet,
        Self::TelecomVirtual,
        Self::MobileVirtual,
        Self::UnicomVirtual,
    ];
}

/// Number range (号段): an inclusive range of prefixes with the same province and operator.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct NumberRange {
    /// First seven-digit prefix.
    pub first: u32,
    /// Last seven-digit prefix.
    pub last: u32,
    /// Home province.
    pub province: ProvinceId,
    /// The operator of all numbers that are not ported.
    pub operator: Operator,
}

/// Home province and operator of a number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct NumberInfo {
    /// Home province.
    pub home: ProvinceId,
    /// Operator.
    pub operator: Operator,
    /// The plan's epoch.
    pub epoch: u64,
}

/// The number plan of one epoch.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NumberPlan {
    /// Increases with each new plan.
    pub epoch: u64,
    /// Number ranges, ascending, without overlaps.
    pub ranges: Vec<NumberRange>,
}

impl NumberPlan {
    /// Returns the home province and operator of a number's range, or `None` if no range contains it. Only the home
    /// province knows whether the number is ported: see [`State::number_info`](crate::State::number_info).
    #[must_use]
    pub fn lookup(&self, msisdn: Msisdn) -> Option<NumberInfo> {
        let prefix = msisdn.prefix();
        let after = self.ranges.partition_point(|range| range.first <= prefix);
        let range = self.ranges[..after].last().filter(|range| prefix <= range.last)?;
        Some(NumberInfo { home: range.province, operator: range.operator, epoch: self.epoch })
    }

    /// Returns the home province of a number of any operator.
    ///
    /// # Errors
    /// [`Refusal::UnknownNumber`] if no range contains the number.
    pub fn home_of(&self, msisdn: Msisdn) -> Result<ProvinceId, Refusal> {
        self.lookup(msisdn).map(|info| info.home).ok_or(Refusal::UnknownNumber)
    }
}

/// Consecutive blocks. A block is the 10 000 numbers that share a seven-digit prefix.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Blocks {
    /// First prefix.
    pub first: u32,
    /// Last prefix.
    pub last: u32,
}

impl Blocks {
    /// The blocks of all mobile numbers.
    pub const ALL: Self = Self { first: 1_000_000, last: 1_999_999 };

    /// Returns the blocks of a segment: the numbers that begin with the same three digits.
    pub(crate) const fn of_segment(segment: u8) -> Self {
        Self { first: segment as u32 * 10_000, last: segment as u32 * 10_000 + 9_999 }
    }

    /// Returns the number of blocks in `list`.
    #[must_use]
    pub fn count(list: &[Self]) -> u32 {
        list.iter().map(|blocks| blocks.last - blocks.first + 1).sum()
    }
}

impl std::fmt::Display for Blocks {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if self.first == self.last { write!(f, "{}", self.first) } else { write!(f, "{}-{}", self.first, self.last) }
    }
}

impl NumberRange {
    /// Returns the blocks of this range.
    #[must_use]
    pub const fn blocks(&self) -> Blocks {
        Blocks { first: self.first, last: self.last }
    }
}

/// The national platform's request that a province release blocks, or the province's response.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Handover {
    /// The epoch of the plan that takes the blocks away.
    pub epoch: u64,
    /// The requested blocks or, in the response, the released ones.
    pub blocks: Vec<Blocks>,
}

/// A block that must keep its home.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct OccupiedBlock {
    /// Seven-digit prefix.
    pub prefix: u32,
    /// The number of its subscribers. It is 0 if the block has only former owners, corporate members or listed numbers.
    pub subscribers: u16,
}

/// The last port (携号转网) of a number. A port never changes the home province.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Port {
    pub(crate) operator: Operator,
    pub(crate) day: BusinessDay,
    /// Whether the ISMP has reported it as a line event, which a file's line of the same day does not override.
    pub(crate) is_event: bool,
}

/// A line of a port file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PortedNumber {
    /// The number.
    pub msisdn: Msisdn,
    /// Its operator since the port.
    pub operator: Operator,
    /// The day of the port.
    pub day: BusinessDay,
}

/// The description of a port file, which its checker approves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PortFileSummary {
    /// SHA-256 of the uploaded file.
    pub sha256: [u8; 32],
    /// The blob with the last port of each of this province's numbers, in ascending order.
    pub blob: [u8; 32],
    /// The number of lines after the header.
    pub lines: u32,
    /// The number of ports in the blob.
    pub ports: u32,
    /// The number of subscribers whose accounts the file would have closed at the time of its upload.
    pub leaving: u32,
}

/// An approved port file and its progress.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PortFile {
    /// Sequence number within the province, from 1.
    pub number: u32,
    /// The description.
    pub summary: PortFileSummary,
    /// Log time of the approval.
    pub imported_at: LogTime,
    /// The number of ports that are processed.
    pub cursor: u32,
    /// The number of those that were ignored, because a later change of the line is known.
    pub outdated: u32,
    /// The number of subscribers whose accounts were closed.
    pub closed: u32,
}

impl PortFile {
    /// Returns `true` if all ports are processed.
    #[must_use]
    pub const fn is_done(&self) -> bool {
        self.cursor >= self.summary.ports
    }
}
