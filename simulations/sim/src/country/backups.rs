//! The continuous backup of each machine, and the replacement of a whole group by a restored one.

use std::time::Duration;

use mpss_cluster::backup::{self, BackupError, BackupOptions, Point, Tolerance};
use mpss_core::context::{Context, replica_options};
use mpss_domain::ProvinceId;
use mpss_runtime::Clock;
use mpss_runtime::memory::{Crash, Device};
use mpss_runtime::{Env, with_cipher};

use super::{Country, Machine, settings};

/// Short, so that a restore starts from a snapshot as well as from the first entry.
const SNAPSHOT_INTERVAL: Duration = Duration::from_secs(10);

/// The disks of a restored group, in the order of its machines.
pub(crate) struct RestoredGroup {
    /// The last log entry that they have.
    pub(crate) entry: u64,
    devices: Vec<Device>,
}

impl Country {
    pub(super) fn start_backup(&self, name: &str, node: &Context) {
        let disk = self.parts.machines.lock()[name].backup.open();
        drop(node.replica.start_backup(BackupOptions {
            disk,
            snapshot_interval: SNAPSHOT_INTERVAL,
            snapshots_retained: 2,
        }));
    }

    /// Restores the leader's backup as it is now onto new disks, while the group goes on. Returns `None` if there is
    /// no leader, or its backup lacks the built-in users.
    pub(crate) async fn restore_newest_backup(
        &self,
        province: ProvinceId,
    ) -> Result<Option<RestoredGroup>, BackupError> {
        let Some((name, node)) = self.leader(province).and_then(|name| Some((name.clone(), self.context(&name)?)))
        else {
            return Ok(None);
        };
        // The copy in the first second of a run has an empty log.
        let age = node.replica.backup_status().and_then(|status| status.age);
        if age.is_none_or(|age| self.clock().monotonic().saturating_sub(age).as_secs() == 0) {
            return Ok(None);
        }
        let cipher = node.env.disk.cipher();
        let from = with_cipher(self.parts.machines.lock()[&name].backup.copy().open(), cipher);
        let mut restored = RestoredGroup { entry: 0, devices: Vec::new() };
        for (name, number) in self.names_of(province).iter().zip(1..) {
            let member = Machine::initial(province, number, self.clock().for_other_machine());
            let options = replica_options(&settings::of(self, name, &member), province);
            let env = Env { disk: with_cipher(member.device.open(), cipher), ..node.env.clone() };
            // The blob of a file that has just been imported may still be on its way.
            let report = backup::restore(&from, Point::Newest, Tolerance::Loss, &options, &env, &mut |_| {}).await?;
            member.device.crash(Crash::Kept);
            restored.entry = report.position.entry;
            restored.devices.push(member.device);
        }
        Ok(Some(restored))
    }

    /// Loses all machines of a province, and puts stopped ones with the restored disks in their place. Returns the name
    /// and the generation of each.
    pub(crate) fn replace_group(&self, province: ProvinceId, restored: RestoredGroup) -> Vec<(String, u64)> {
        let names = self.names_of(province);
        for name in &names {
            self.crash(name, Crash::Lost);
        }
        let mut machines = self.parts.machines.lock();
        let replace = |((name, number), device): ((String, u64), Device)| {
            let old = machines.get_mut(&name).expect("the machine exists");
            let new = Machine::initial(province, number, self.clock().for_other_machine());
            *old = Machine { device, starts: old.starts, generation: old.generation + 1, ..new };
            self.configure_disk(&name, old);
            (name, old.generation)
        };
        names.into_iter().zip(1..).zip(restored.devices).map(replace).collect()
    }
}
