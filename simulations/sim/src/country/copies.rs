//! Replacing and cloning disks, and machines that run on a clone.

use std::sync::Arc;

use mpss_runtime::memory::{Crash, Device};

use super::{Country, Machine, Process};

/// Name suffix of a machine that has a clone of another machine's disk.
const COPY: &str = "-copy";

pub(super) fn is_copy(name: &str) -> bool {
    name.ends_with(COPY)
}

impl Country {
    /// Replaces the disk of a stopped machine.
    pub fn change_disk(&self, name: &str, device: Device) {
        let mut machines = self.parts.machines.lock();
        let machine = machines.get_mut(name).expect("the machine exists");
        machine.device = device;
        self.configure_disk(name, machine);
    }

    /// Adds a stopped machine with a clone of this machine's disk, and returns its name.
    #[must_use]
    pub fn copy_of(&self, name: &str) -> String {
        let mut machines = self.parts.machines.lock();
        let (copy, of) = (format!("{name}{COPY}"), &machines[name]);
        let machine = Machine {
            province: of.province,
            number: of.number,
            is_initial_member: of.is_initial_member,
            device: of.device.copy(),
            backup: Device::default(),
            installed_version: of.installed_version,
            running_version: of.running_version,
            clock: self.parts.clock.for_other_machine(),
            process: Process::Off,
            starts: of.starts,
            generation: 0,
            slow_sync_ms: Arc::default(),
        };
        self.configure_disk(&copy, &machine);
        machines.insert(copy.clone(), machine);
        copy
    }

    /// Crashes and removes a cloned machine.
    pub fn remove_copy(&self, copy: &str) {
        self.crash(copy, Crash::Lost);
        self.parts.machines.lock().remove(copy);
    }
}
