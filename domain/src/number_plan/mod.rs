//! The number plan, which maps the first seven digits of a number to its home province and operator. It is replicated
//! and has an epoch, so that every decision records the plan it was based on (source §4.2).

pub(crate) mod home_check;
pub(crate) mod install;
pub(crate) mod previous_home;
pub mod visibility;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::base::ids::{Msisdn, ProvinceId};
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use std::sync::Arc;

/// The active number plan and its history.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct NumberPlanRows {
    pub(crate) active: Arc<NumberPlan>,
    /// Former home provinces of numbers, oldest first.
    pub(crate) former_homes: Vec<FormerHome>,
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

/// The porting of a number to another operator. Its home province does not change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Porting {
    /// The new operator.
    pub operator: Operator,
    /// Log time from which that operator serves it.
    pub from: LogTime,
    /// Its operator until `from`, when an earlier porting applied; `None`: the range's operator.
    pub before: Option<Operator>,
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
    /// Ported numbers; they override the operator of their range.
    pub ported: BTreeMap<Msisdn, Porting>,
}

impl NumberPlan {
    /// Returns the home province and operator of a number at `at`, or `None` if no range contains it.
    #[must_use]
    pub fn lookup(&self, msisdn: Msisdn, at: LogTime) -> Option<NumberInfo> {
        let prefix = msisdn.prefix();
        let after = self.ranges.partition_point(|range| range.first <= prefix);
        let range = self.ranges[..after].last().filter(|range| prefix <= range.last)?;
        let operator = match self.ported.get(&msisdn) {
            Some(ported) if ported.from <= at => ported.operator,
            Some(ported) => ported.before.unwrap_or(range.operator),
            None => range.operator,
        };
        Some(NumberInfo { home: range.province, operator, epoch: self.epoch })
    }

    /// Returns the home province of one of our subscribers.
    ///
    /// # Errors
    /// [`Refusal::UnknownNumber`] if no range contains the number, [`Refusal::ForeignOperator`] if another operator
    /// serves it.
    pub fn home_of(&self, msisdn: Msisdn, at: LogTime) -> Result<NumberInfo, Refusal> {
        let number_info = self.lookup(msisdn, at).ok_or(Refusal::UnknownNumber)?;
        if number_info.operator == Operator::ChinaTelecom { Ok(number_info) } else { Err(Refusal::ForeignOperator) }
    }
}

/// A range of prefixes that a newer plan moved away from its home province.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerHome {
    /// First seven-digit prefix.
    pub first: u32,
    /// Last seven-digit prefix.
    pub last: u32,
    /// The former home province.
    pub province: ProvinceId,
    /// Log time at which the newer plan was activated.
    pub until: LogTime,
}
