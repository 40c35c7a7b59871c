//! The memory of this process and its limit, from `/proc` and the cgroup file system.

use std::path::{Path, PathBuf};

use crate::env::MemoryUsage;

/// Reads the usage of this process. Returns `None` without `/proc`.
pub(super) fn of_self() -> Option<MemoryUsage> {
    parse(&|path| std::fs::read_to_string(path).ok())
}

fn parse(read: &dyn Fn(&Path) -> Option<String>) -> Option<MemoryUsage> {
    let bytes_in = |file: &str, name: &str| -> Option<u64> {
        let text = read(Path::new(file))?;
        let kib = text.lines().find_map(|line| line.strip_prefix(name))?.split_whitespace().next()?;
        kib.parse::<u64>().ok()?.checked_mul(1_024)
    };
    let resident_bytes = bytes_in("/proc/self/status", "VmRSS:")?;
    let machine_bytes = resident_bytes.saturating_add(bytes_in("/proc/meminfo", "MemAvailable:")?);
    let cgroups = read(Path::new("/proc/self/cgroup")).unwrap_or_default();
    // A file that says `max` sets no limit.
    let limits = cgroups.lines().flat_map(limit_files).filter_map(|file| read(&file)?.trim().parse().ok());
    Some(MemoryUsage { resident_bytes, limit_bytes: limits.fold(machine_bytes, u64::min) })
}

/// Returns the files with the memory limits of a cgroup and its ancestors, given its line in `/proc/self/cgroup`.
fn limit_files(line: &str) -> Vec<PathBuf> {
    let mut fields = line.splitn(3, ':').skip(1);
    let (root, file) = match fields.next() {
        Some("") => ("/sys/fs/cgroup", "memory.max"),
        Some("memory") => ("/sys/fs/cgroup/memory", "memory.limit_in_bytes"),
        _ => return Vec::new(),
    };
    let group = Path::new(fields.next().unwrap_or_default().trim_start_matches('/'));
    group.ancestors().map(|group| Path::new(root).join(group).join(file)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit_with(files: &[(&str, &str)]) -> u64 {
        let machine =
            [("/proc/self/status", "VmRSS:\t 1 kB\n"), ("/proc/meminfo", "MemFree: 2 kB\nMemAvailable: 9 kB\n")];
        let read = |path: &Path| {
            let (_, text) = machine.iter().chain(files).find(|(name, _)| Path::new(name) == path)?;
            Some((*text).to_owned())
        };
        parse(&read).expect("the machine has both files").limit_bytes
    }

    #[test]
    fn limit_is_the_lowest_of_the_machine_and_all_enclosing_cgroups() {
        let version_2 = ("/proc/self/cgroup", "0::/system.slice/mpss.service\n");
        let own = "/sys/fs/cgroup/system.slice/mpss.service/memory.max";
        assert_eq!(limit_with(&[]), 10_240);
        assert_eq!(limit_with(&[version_2, (own, "99999\n")]), 10_240);
        assert_eq!(limit_with(&[version_2, (own, "5000\n")]), 5_000);
        assert_eq!(
            limit_with(&[version_2, (own, "max\n"), ("/sys/fs/cgroup/system.slice/memory.max", "4000\n")]),
            4_000
        );
        // A container sees its own cgroup at the root, under the host's name.
        let version_1 = ("/proc/self/cgroup", "5:cpu:/docker/1\n4:memory:/docker/1\n");
        assert_eq!(limit_with(&[version_1, ("/sys/fs/cgroup/memory/memory.limit_in_bytes", "3000\n")]), 3_000);
    }

    #[test]
    fn this_process_has_a_usage_below_its_limit() {
        assert!(of_self().is_some_and(|usage| 0 < usage.resident_bytes && usage.resident_bytes < usage.limit_bytes));
    }
}
