//! The kinds of faults, with their default rate, duration and strength.

use serde::{Deserialize, Serialize};

/// Targets that a kind of fault can have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TargetKind {
    /// One machine.
    Machine,
    /// One province.
    Province,
    /// The one-directional link from one machine to another.
    Link,
    /// The whole network, or the traffic to and from one machine.
    Network,
    /// An external system, or all provinces.
    Nation,
}

macro_rules! kinds {
    ($($(#[doc = $doc:literal])* $name:ident $word:literal $reach:ident every $every:literal lasts $low:literal..$high:literal
        strength $least:literal..$most:literal;)*) => {
        /// A kind of fault. Scenarios and records refer to it by its [`name`](Self::name).
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        pub enum FaultKind { $($(#[doc = $doc])* #[serde(rename = $word)] $name,)* }

        impl FaultKind {
            /// All kinds.
            pub const ALL: &'static [Self] = &[$(Self::$name,)*];

            /// Returns the name used in scenarios and records.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$name => $word,)* }
            }

            /// Returns the description for reports and `--help`.
            #[must_use]
            pub const fn description(self) -> &'static str {
                match self { $(Self::$name => concat!($($doc),*),)* }
            }

            /// Returns the targets that this kind can have.
            #[must_use]
            pub const fn target_kind(self) -> TargetKind {
                match self { $(Self::$name => TargetKind::$reach,)* }
            }

            /// Returns the default mean interval between faults in a deployment of twelve machines, in ms.
            #[must_use]
            pub const fn default_every_ms(self) -> u64 {
                match self { $(Self::$name => $every,)* }
            }

            /// Returns the default minimum and maximum duration, in ms.
            #[must_use]
            pub const fn default_lasts_ms(self) -> [u64; 2] {
                match self { $(Self::$name => [$low, $high],)* }
            }

            /// Returns the default minimum and maximum strength. The unit depends on the kind.
            #[must_use]
            pub const fn default_strength(self) -> [u64; 2] {
                match self { $(Self::$name => [$least, $most],)* }
            }
        }
    };
}

kinds! {
    /// A process crashes and is restarted when the fault ends. Unsynced bytes are lost, kept or torn (strength: maximum
    /// bytes kept of a torn write).
    Crash "crash" Machine every 4_500 lasts 200..8_000 strength 0..4_096;
    /// A process shuts down cleanly and restarts.
    Restart "restart" Machine every 20_000 lasts 100..3_000 strength 0..0;
    /// All processes of a province crash at once.
    Blackout "blackout" Province every 45_000 lasts 500..3_000 strength 0..4_096;
    /// A process is paused, as by SIGSTOP, and resumed.
    Pause "pause" Machine every 14_000 lasts 300..9_000 strength 0..0;
    /// All messages to and from a machine are delayed (strength: ms).
    SlowNode "slow_node" Machine every 25_000 lasts 1_000..10_000 strength 20..300;
    /// Every sync of a machine's disk is slower (strength: ms).
    SlowDisk "slow_disk" Machine every 22_000 lasts 1_000..10_000 strength 5..80;
    /// A machine's disk stalls (strength: ms per sync).
    StalledSync "stalled_sync" Machine every 25_000 lasts 500..2_000 strength 500..4_000;
    /// A machine's disk fills up (strength: free bytes).
    FullDisk "full_disk" Machine every 45_000 lasts 1_000..10_000 strength 0..60_000;
    /// A sync fails (strength: syncs that still succeed).
    SyncError "sync_error" Machine every 40_000 lasts 0..0 strength 0..20;
    /// A process crashes, and one or two bits of its log are flipped.
    BitFlipLog "bit_flip_log" Machine every 45_000 lasts 300..2_000 strength 0..0;
    /// A process crashes, and one or two bits of its snapshot are flipped.
    BitFlipSnapshot "bit_flip_snapshot" Machine every 70_000 lasts 300..2_000 strength 0..0;
    /// A machine's wall clock is skewed (strength: maximum ms, in either direction).
    ClockJump "clock_jump" Machine every 18_000 lasts 1_000..20_000 strength 50..5_000;
    /// A machine's wall clock is off by hours or days (strength: seconds, in either direction). It is always the same
    /// machine of a province, because two wrong clocks out of three cannot be detected.
    WrongClock "wrong_clock" Machine every 60_000 lasts 5_000..40_000 strength 3_600..8_640_000;
    /// A machine restarts from an older copy of its disk.
    OlderDisk "older_disk" Machine every 90_000 lasts 1_000..15_000 strength 0..0;
    /// A second machine starts from a clone of a machine's disk, until one of the two halts.
    SecondCopy "second_copy" Machine every 90_000 lasts 0..5_000 strength 0..0;
    /// A machine is lost with its disk, and replaced by one with a new replica id.
    MachineReplaced "machine_replaced" Machine every 70_000 lasts 500..4_000 strength 0..0;
    /// All machines of a province are replaced, one after the other.
    ProvinceReplaced "province_replaced" Province every 240_000 lasts 200..1_000 strength 0..0;
    /// All messages from one machine to another are dropped.
    Cut "cut" Link every 6_000 lasts 300..10_000 strength 0..0;
    /// All messages to or from a machine are dropped (strength: 0 both directions, 1 inbound, 2 outbound).
    Isolation "isolation" Machine every 18_000 lasts 500..10_000 strength 0..2;
    /// A province's leader can send to its replicas but receives nothing from them.
    DeafLeader "deaf_leader" Province every 60_000 lasts 8_000..25_000 strength 0..0;
    /// A province is cut off from all others.
    ProvinceCut "province_cut" Province every 25_000 lasts 1_000..15_000 strength 0..0;
    /// Messages are lost (strength: per million).
    Loss "loss" Network every 14_000 lasts 1_000..12_000 strength 1_000..80_000;
    /// Messages are delayed (strength: maximum ms).
    Delay "delay" Network every 14_000 lasts 1_000..12_000 strength 5..150;
    /// Messages are duplicated (strength: per million).
    Duplication "duplication" Network every 16_000 lasts 1_000..12_000 strength 10_000..150_000;
    /// Messages are reordered (strength: per million).
    Reordering "reordering" Network every 16_000 lasts 1_000..12_000 strength 10_000..200_000;
    /// One bit of a message between replicas is flipped (strength: per million).
    BitFlipMessage "bit_flip_message" Network every 25_000 lasts 1_000..12_000 strength 1_000..50_000;
    /// Webhooks to SPs and their responses are lost (strength: per million).
    SpLoses "sp_loses" Nation every 22_000 lasts 1_000..8_000 strength 50_000..500_000;
    /// SPs respond late (strength: ms).
    SpLate "sp_late" Nation every 25_000 lasts 1_000..8_000 strength 500..4_500;
    /// SPs process the orders of a webhook slowly, one at a time (strength: ms per order).
    SpBusy "sp_busy" Nation every 30_000 lasts 2_000..10_000 strength 10..100;
    /// Webhooks to SPs are duplicated (strength: per million).
    SpTwice "sp_twice" Nation every 25_000 lasts 1_000..10_000 strength 100_000..600_000;
    /// SPs respond with an error (strength: per million).
    SpRefuses "sp_refuses" Nation every 30_000 lasts 1_000..8_000 strength 100_000..800_000;
    /// Submissions to the SMSC and its responses are lost (strength: per million).
    SmscLoses "smsc_loses" Nation every 22_000 lasts 1_000..8_000 strength 50_000..500_000;
    /// The SMSC responds late (strength: ms).
    SmscLate "smsc_late" Nation every 25_000 lasts 1_000..8_000 strength 500..4_500;
    /// The SMSC duplicates HTTP submissions and SMPP delivery receipts (strength: per million).
    SmscTwice "smsc_twice" Nation every 25_000 lasts 1_000..10_000 strength 100_000..600_000;
    /// The SMSC responds that it is busy (strength: per million).
    SmscRefuses "smsc_refuses" Nation every 30_000 lasts 1_000..8_000 strength 100_000..900_000;
    /// Requests to the ISMP and its responses are lost (strength: per million).
    IsmpLoses "ismp_loses" Nation every 18_000 lasts 1_000..8_000 strength 50_000..500_000;
    /// The ISMP responds late (strength: ms).
    IsmpLate "ismp_late" Nation every 22_000 lasts 1_000..8_000 strength 500..4_500;
    /// The ISMP processes a request twice (strength: per million).
    IsmpTwice "ismp_twice" Nation every 25_000 lasts 1_000..10_000 strength 100_000..600_000;
    /// The ISMP declines requests (strength: per million).
    IsmpRefuses "ismp_refuses" Nation every 30_000 lasts 1_000..8_000 strength 100_000..800_000;
    /// Requests to the bank and its responses are lost (strength: per million).
    BankLoses "bank_loses" Nation every 18_000 lasts 1_000..8_000 strength 50_000..500_000;
    /// The bank responds late, even after the timeout (strength: ms).
    BankLate "bank_late" Nation every 18_000 lasts 1_000..8_000 strength 500..40_000;
    /// The bank responds twice (strength: per million).
    BankTwice "bank_twice" Nation every 25_000 lasts 1_000..10_000 strength 100_000..600_000;
    /// The bank declines requests (strength: per million).
    BankRefuses "bank_refuses" Nation every 30_000 lasts 1_000..8_000 strength 100_000..800_000;
    /// The national platform publishes a number plan that moves blocks with and without subscribers, while accounts are opened in them.
    NewPlan "new_plan" Nation every 40_000 lasts 500..8_000 strength 0..0;
    /// Two port files take a number without accounts to another operator, and back.
    PortedNumber "ported_number" Province every 25_000 lasts 2_000..12_000 strength 0..0;
    /// The machines of a province are upgraded one by one to a binary with a newer state version.
    RollingUpgrade "rolling_upgrade" Province every 30_000 lasts 200..6_000 strength 0..0;
    /// A leader transfers its leadership.
    LeadershipHandedOver "leadership_handed_over" Province every 16_000 lasts 0..0 strength 0..0;
    /// Requests to the recharge platform and its responses are lost (strength: per million).
    RechargeLoses "recharge_loses" Nation every 18_000 lasts 1_000..8_000 strength 50_000..500_000;
    /// The recharge platform responds late (strength: ms).
    RechargeLate "recharge_late" Nation every 22_000 lasts 1_000..8_000 strength 500..8_000;
    /// The recharge platform processes a request twice (strength: per million).
    RechargeTwice "recharge_twice" Nation every 25_000 lasts 1_000..10_000 strength 100_000..600_000;
    /// The recharge platform declines requests (strength: per million).
    RechargeRefuses "recharge_refuses" Nation every 30_000 lasts 1_000..8_000 strength 100_000..800_000;
    /// Requests to the UPP and its responses are lost (strength: per million).
    UppLoses "upp_loses" Nation every 18_000 lasts 1_000..8_000 strength 50_000..500_000;
    /// The UPP responds late (strength: ms).
    UppLate "upp_late" Nation every 22_000 lasts 1_000..8_000 strength 500..8_000;
    /// The UPP processes a request twice (strength: per million).
    UppTwice "upp_twice" Nation every 25_000 lasts 1_000..10_000 strength 100_000..600_000;
    /// The UPP declines requests (strength: per million).
    UppRefuses "upp_refuses" Nation every 30_000 lasts 1_000..8_000 strength 100_000..800_000;
    /// A province's leader crashes while it matches a file or closes a day (strength: maximum ms after the work
    /// starts). Needs a rule.
    CrashAtWork "crash_at_work" Province every 10_000 lasts 500..3_000 strength 0..300;
    /// A province sends transfers, refunds and queries in another province's name. Needs a rule.
    LyingProvince "lying_province" Province every 5_000 lasts 0..0 strength 0..0;
    /// An attacker with the certificates of a current and a former replica sends forged commands to all replicas. Needs
    /// a rule.
    StolenCertificate "stolen_certificate" Machine every 5_000 lasts 0..0 strength 0..0;
    /// Bits flip in journal records on all replicas (strength: percent of faults that hit the same records on all).
    /// Needs a rule.
    BitFlipJournal "bit_flip_journal" Province every 6_000 lasts 0..0 strength 20..20;
    /// A sector of the journal becomes unreadable on all replicas (strength: percent of faults that hit the same sector
    /// on all). Needs a rule.
    BadSectors "bad_sectors" Province every 10_000 lasts 0..0 strength 10..10;
    /// A journal file is deleted or truncated on all replicas (strength: percent of faults that hit the same file on
    /// all). Needs a rule.
    JournalFileLost "journal_file_lost" Province every 12_000 lasts 0..0 strength 5..5;
    /// One bit flips in the log, the snapshot, a metadata file and a blob of all running replicas. Needs a rule.
    BitFlipFiles "bit_flip_files" Province every 10_000 lasts 0..0 strength 0..0;
    /// All replicas lose power and restart without their journal's index. Needs a rule.
    IndexLost "index_lost" Province every 20_000 lasts 100..500 strength 0..0;
    /// The disks of all replicas fill up, and they restart meanwhile (strength: free bytes; some disks have 0 or 4096).
    /// Needs a rule.
    AllDisksFull "all_disks_full" Province every 20_000 lasts 800..2_000 strength 0..70_000;
    /// All replicas lose power; unsynced writes are lost or torn (strength: percent of faults that directly follow a
    /// snapshot). Needs a rule.
    PowerCut "power_cut" Province every 15_000 lasts 100..500 strength 60..60;
    /// A supervised task of a process panics. It is restarted, or the process halts and is. Needs a rule.
    TaskPanic "task_panic" Machine every 1_000 lasts 0..0 strength 0..0;
    /// One of three sites is lost with its disks, in all provinces. Its machines are then replaced. Needs a rule.
    SiteLost "site_lost" Nation every 30_000 lasts 500..8_000 strength 0..0;
    /// A province's backup stops, and when the fault ends all its machines are lost. It is restored and opened. From
    /// then on, only the properties that survive a rollback are checked. Needs a rule.
    Restore "restore" Province every 40_000 lasts 500..25_000 strength 0..0;
    /// A province is cut off, and after the duration more than a week passes. Staff then resolve the transfers that wait
    /// for it. Needs a rule, and a scenario without other days.
    LongCut "long_cut" Province every 60_000 lasts 2_000..4_000 strength 0..0;
    /// After a restore, the national platform and a province correct their position by hand (strength: fen). Needs a rule.
    PositionsCorrected "positions_corrected" Nation every 60_000 lasts 0..0 strength 1..1_000;
}

impl FaultKind {
    /// Returns `true` for a fault of the link to SPs, the SMSC, the ISMP, the bank, the recharge platform or the UPP.
    #[must_use]
    pub fn is_of_link(self) -> bool {
        matches!(self.name().split_once('_'), Some(("sp" | "smsc" | "ismp" | "bank" | "recharge" | "upp", _)))
    }

    /// Returns `true` if the kind is injected by default. Attacks, bugs, disasters, faults that need a day cut and faults
    /// of all disks are not.
    #[must_use]
    pub const fn is_default(self) -> bool {
        !matches!(
            self,
            Self::CrashAtWork
                | Self::LyingProvince
                | Self::StolenCertificate
                | Self::BitFlipJournal
                | Self::BadSectors
                | Self::JournalFileLost
                | Self::BitFlipFiles
                | Self::IndexLost
                | Self::AllDisksFull
                | Self::PowerCut
                | Self::TaskPanic
                | Self::SiteLost
                | Self::Restore
                | Self::LongCut
                | Self::PositionsCorrected
        )
    }
}

impl std::fmt::Display for FaultKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}
