//! Fault targets and their syntax in scenarios.

use std::fmt;
use std::str::FromStr;

use mpss_domain::ProvinceId;
use serde::{Deserialize, Serialize};

use super::{Scenario, TargetKind};
use crate::country::name_of;

/// Target of a fault.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Target {
    /// `44-2`: a machine.
    Machine(ProvinceId, u64),
    /// `leader:44`: the province's leader at the time of the fault.
    Leader(ProvinceId),
    /// `44`: a province.
    Province(ProvinceId),
    /// `44-1>51-2`: the one-directional link from one machine to another.
    Link(String, String),
    /// `all`: no particular machine or province.
    All,
}

fn machine(text: &str) -> Option<(ProvinceId, u64)> {
    let (province, number) = text.split_once('-')?;
    Some((province.parse().ok()?, number.parse().ok().filter(|number| *number > 0)?))
}

impl FromStr for Target {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let unknown = || format!("{text:?} is none of: 44-2, leader:44, 44, 44-1>51-2, all");
        if text == "all" {
            return Ok(Self::All);
        }
        if let Some(province) = text.strip_prefix("leader:") {
            return province.parse().map(Self::Leader).map_err(|_| unknown());
        }
        if let Some((from, to)) = text.split_once('>') {
            let (from, to) = (machine(from).ok_or_else(unknown)?, machine(to).ok_or_else(unknown)?);
            return Ok(Self::Link(name_of(from.0, from.1), name_of(to.0, to.1)));
        }
        match machine(text) {
            Some((province, number)) => Ok(Self::Machine(province, number)),
            None => text.parse().map(Self::Province).map_err(|_| unknown()),
        }
    }
}

impl TryFrom<String> for Target {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Target> for String {
    fn from(target: Target) -> Self {
        target.to_string()
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Machine(province, number) => write!(f, "{province}-{number}"),
            Self::Leader(province) => write!(f, "leader:{province}"),
            Self::Province(province) => write!(f, "{province}"),
            Self::Link(from, to) => write!(f, "{from}>{to}"),
            Self::All => f.write_str("all"),
        }
    }
}

impl Target {
    /// Checks that the target exists in `scenario` and is allowed by `reach`.
    pub(super) fn check(&self, reach: TargetKind, scenario: &Scenario) -> Result<(), String> {
        let has_province = |province: &ProvinceId| scenario.provinces().contains(province);
        let has_machine =
            |province: &ProvinceId, number: u64| has_province(province) && number <= scenario.topology.replicas;
        let exists = match self {
            Self::Machine(province, number) => has_machine(province, *number),
            Self::Leader(province) | Self::Province(province) => has_province(province),
            Self::Link(from, to) => {
                let known = |name: &str| machine(name).is_some_and(|(province, number)| has_machine(&province, number));
                known(from) && known(to)
            }
            Self::All => true,
        };
        if !exists {
            let codes: Vec<String> = scenario.provinces().iter().map(ToString::to_string).collect();
            let (codes, replicas) = (codes.join(", "), scenario.topology.replicas);
            return Err(format!(
                "{self} does not exist; the provinces are {codes}, each with machines 1 to {replicas}"
            ));
        }
        let is_machine = matches!(self, Self::Machine(..) | Self::Leader(_));
        let (fits, needed) = match reach {
            TargetKind::Machine => (is_machine, "a machine, such as 44-2 or leader:44"),
            TargetKind::Province => (matches!(self, Self::Province(_)), "a province, such as 44"),
            TargetKind::Link => (matches!(self, Self::Link(..)), "a link, such as 44-1>51-2"),
            TargetKind::Network => (is_machine || *self == Self::All, "all, or a machine such as 44-2 or leader:44"),
            TargetKind::Nation => (*self == Self::All, "all"),
        };
        if fits { Ok(()) } else { Err(format!("{self} is not a valid target; this kind needs {needed}")) }
    }
}
