//! Fault categories of a chaos run, and the concrete faults of each.

use serde::{Deserialize, Serialize};

/// A category of faults, as named in `--faults`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum FaultCategory {
    /// Processes are killed with SIGKILL.
    Kill,
    /// Processes are paused with SIGSTOP.
    Stop,
    /// Connections are refused, reset or held.
    Cut,
    /// Connections are slow.
    Delay,
    /// The disk of a data directory is full.
    DiskFull,
    /// An fsync in a data directory fails.
    SyncError,
}

impl FaultCategory {
    /// All categories.
    pub const ALL: [Self; 6] = [Self::Kill, Self::Stop, Self::Cut, Self::Delay, Self::DiskFull, Self::SyncError];

    /// Returns the name used on the command line.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Kill => "kill",
            Self::Stop => "stop",
            Self::Cut => "cut",
            Self::Delay => "delay",
            Self::DiskFull => "disk-full",
            Self::SyncError => "sync-error",
        }
    }

    /// Parses a comma-separated list such as `kill,stop`.
    ///
    /// # Errors
    /// If the list is empty, or a name is unknown or repeated.
    pub fn list(text: &str) -> Result<Vec<Self>, String> {
        let mut faults = Vec::new();
        for word in text.split(',').map(str::trim) {
            let known = || Self::ALL.map(Self::name).join(", ");
            let fault = Self::ALL.into_iter().find(|fault| fault.name() == word);
            let fault = fault.ok_or_else(|| format!("--faults: {word:?} is none of {}", known()))?;
            if faults.contains(&fault) {
                return Err(format!("--faults: {word} is listed twice"));
            }
            faults.push(fault);
        }
        faults.sort_unstable();
        Ok(faults)
    }
}

/// A concrete fault within a [`FaultCategory`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FaultKind {
    /// SIGKILL for a follower.
    KillFollower,
    /// SIGKILL for the leader.
    KillLeader,
    /// SIGKILL for all replicas of a province at once.
    KillProvince,
    /// SIGSTOP for a follower, SIGCONT later.
    StopFollower,
    /// SIGSTOP for the leader, SIGCONT later.
    StopLeader,
    /// Existing and new connections in one direction are reset.
    CutOneWay,
    /// Existing and new connections in both directions are reset.
    CutBothWays,
    /// Requests are delivered, but responses are held back.
    HoldResponses,
    /// All data is held back; connections stay open.
    HoldAll,
    /// Existing connections are reset; new ones are unaffected.
    Reset,
    /// All data is delayed, with jitter.
    Delay,
    /// Bandwidth is limited.
    Throttle,
    /// The disk of a replica is full.
    FullDisk,
    /// An fsync of a replica fails.
    SyncError,
}

/// One of the two injectors. They run concurrently, and each injects one fault at a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Injector {
    /// Injects process and disk faults.
    Machines,
    /// Injects network faults.
    Network,
}

impl FaultKind {
    /// All concrete faults.
    pub const ALL: [Self; 14] = [
        Self::KillFollower,
        Self::KillLeader,
        Self::KillProvince,
        Self::StopFollower,
        Self::StopLeader,
        Self::CutOneWay,
        Self::CutBothWays,
        Self::HoldResponses,
        Self::HoldAll,
        Self::Reset,
        Self::Delay,
        Self::Throttle,
        Self::FullDisk,
        Self::SyncError,
    ];

    /// Returns the fault's category.
    #[must_use]
    pub const fn category(self) -> FaultCategory {
        match self {
            Self::KillFollower | Self::KillLeader | Self::KillProvince => FaultCategory::Kill,
            Self::StopFollower | Self::StopLeader => FaultCategory::Stop,
            Self::CutOneWay | Self::CutBothWays | Self::HoldResponses | Self::HoldAll | Self::Reset => {
                FaultCategory::Cut
            }
            Self::Delay | Self::Throttle => FaultCategory::Delay,
            Self::FullDisk => FaultCategory::DiskFull,
            Self::SyncError => FaultCategory::SyncError,
        }
    }

    /// Returns the injector that is responsible for the fault.
    #[must_use]
    pub const fn injector(self) -> Injector {
        match self.category() {
            FaultCategory::Cut | FaultCategory::Delay => Injector::Network,
            FaultCategory::Kill | FaultCategory::Stop | FaultCategory::DiskFull | FaultCategory::SyncError => {
                Injector::Machines
            }
        }
    }

    /// Returns the name used in reports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::KillFollower => "kill follower",
            Self::KillLeader => "kill leader",
            Self::KillProvince => "kill province",
            Self::StopFollower => "stop follower",
            Self::StopLeader => "stop leader",
            Self::CutOneWay => "cut one way",
            Self::CutBothWays => "cut both ways",
            Self::HoldResponses => "hold responses",
            Self::HoldAll => "hold all",
            Self::Reset => "reset connections",
            Self::Delay => "delay",
            Self::Throttle => "throttle",
            Self::FullDisk => "full disk",
            Self::SyncError => "sync error",
        }
    }

    /// Returns the minimum and maximum duration, in ms. For a fault that ends with an event, this is the downtime after
    /// it.
    #[must_use]
    pub const fn lasts_ms(self) -> (u64, u64) {
        match self {
            Self::StopFollower | Self::StopLeader => (300, 8_000),
            Self::KillFollower | Self::KillLeader | Self::KillProvince => (0, 2_000),
            Self::CutOneWay | Self::CutBothWays | Self::HoldResponses | Self::HoldAll => (700, 4_000),
            Self::Delay | Self::Throttle => (1_500, 4_000),
            Self::Reset | Self::FullDisk | Self::SyncError => (0, 500),
        }
    }

    /// Returns `true` if the fault targets a follower, and so needs more than one replica per province.
    #[must_use]
    pub const fn needs_followers(self) -> bool {
        matches!(self, Self::KillFollower | Self::StopFollower)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_category_has_a_fault_and_lists_are_validated() {
        for fault in FaultCategory::ALL {
            assert!(FaultKind::ALL.iter().any(|kind| kind.category() == fault), "{fault:?}");
            assert_eq!(FaultCategory::list(fault.name()), Ok(vec![fault]));
        }
        assert_eq!(FaultCategory::list("stop, kill"), Ok(vec![FaultCategory::Kill, FaultCategory::Stop]));
        assert!(FaultCategory::list("kill,quake").expect_err("no fault").contains("\"quake\" is none of kill, stop"));
        assert!(FaultCategory::list("kill,kill").expect_err("twice").contains("kill is listed twice"));
        assert!(FaultCategory::list("").is_err());
    }
}
