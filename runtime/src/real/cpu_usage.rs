//! The CPU time of this process and its limit, from `/proc` and the cgroup file system.

use std::path::Path;
use std::time::Duration;

use crate::env::CpuUsage;

/// Reads the usage of this process. Returns `None` without `/proc`.
pub(super) fn of_self() -> Option<CpuUsage> {
    parse(&|path| std::fs::read_to_string(path).ok(), rustix::param::clock_ticks_per_second())
}

fn parse(read: &dyn Fn(&Path) -> Option<String>, ticks_per_second: u64) -> Option<CpuUsage> {
    let stat = read(Path::new("/proc/self/stat"))?;
    // User and system time are the fields 14 and 15. The second field is a name in brackets, which may have spaces.
    let times = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(2);
    let ticks: u64 = times.map(|field| field.parse::<u64>().ok()).sum::<Option<_>>()?;
    let status = read(Path::new("/proc/self/status"))?;
    let mask = status.lines().find_map(|line| line.strip_prefix("Cpus_allowed:"))?;
    let cores: u64 = mask.chars().filter_map(|digit| digit.to_digit(16)).map(|bits| u64::from(bits.count_ones())).sum();
    let cgroups = read(Path::new("/proc/self/cgroup")).unwrap_or_default();
    let quotas = cgroups.lines().flat_map(|line| quotas(read, line));
    Some(CpuUsage {
        time: Duration::from_millis((ticks * 1_000).checked_div(ticks_per_second)?),
        limit_millicores: quotas.fold(cores * 1_000, u64::min),
    })
}

/// Returns the quotas of a cgroup and its ancestors in millicores, given its line in `/proc/self/cgroup`.
fn quotas(read: &dyn Fn(&Path) -> Option<String>, line: &str) -> Vec<u64> {
    let mut fields = line.splitn(3, ':').skip(1);
    let (root, files): (_, &[&str]) = match fields.next() {
        Some("") => ("/sys/fs/cgroup", &["cpu.max"]),
        Some(controllers) if controllers.split(',').any(|name| name == "cpu") => {
            ("/sys/fs/cgroup/cpu", &["cpu.cfs_quota_us", "cpu.cfs_period_us"])
        }
        _ => return Vec::new(),
    };
    let quota = |group: &Path| {
        let texts = files.iter().map(|file| read(&Path::new(root).join(group).join(file)));
        let text = texts.collect::<Option<Vec<_>>>()?.join(" ");
        // The quota of a cgroup without a limit is `max` or -1.
        let mut numbers = text.split_whitespace().map(|number| number.parse::<u64>().ok());
        numbers.next()??.saturating_mul(1_000).checked_div(numbers.next()??)
    };
    Path::new(fields.next().unwrap_or_default().trim_start_matches('/')).ancestors().filter_map(quota).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn usage_with(files: &[(&str, &str)]) -> CpuUsage {
        let stat = [
            ("/proc/self/stat", "7 (a) b) S 1 7 7 0 -1 0 0 0 3 0 120 30 0 0 20"),
            ("/proc/self/status", "Cpus_allowed:\t03,00000030\n"),
        ];
        let read = |path: &Path| {
            let (_, text) = stat.iter().chain(files).find(|(name, _)| Path::new(name) == path)?;
            Some((*text).to_owned())
        };
        parse(&read, 100).expect("the process has a status")
    }

    #[test]
    fn limit_is_the_lowest_of_the_cores_and_all_enclosing_quotas() {
        assert_eq!(usage_with(&[]), CpuUsage { time: Duration::from_millis(1_500), limit_millicores: 4_000 });
        let version_2 = [
            ("/proc/self/cgroup", "0::/pods/mpss\n"),
            ("/sys/fs/cgroup/pods/mpss/cpu.max", "max 100000\n"),
            ("/sys/fs/cgroup/pods/cpu.max", "50000 100000\n"),
        ];
        assert_eq!(usage_with(&version_2).limit_millicores, 500);
        let version_1 = [
            ("/proc/self/cgroup", "5:cpu,cpuacct:/docker/1\n"),
            ("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "250000\n"),
            ("/sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000\n"),
        ];
        assert_eq!(usage_with(&version_1).limit_millicores, 2_500);
        assert!(of_self().is_some_and(|usage| usage.limit_millicores > 0));
    }
}
