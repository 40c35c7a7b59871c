//! Injection of fsync errors: `strace` skips one sync of a running process and returns `EIO`. Only one sync fails, in
//! order to detect a process that continues as if the next sync made up for it.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use mpss_harness::processes::{poll, reaper};
use rustix::process::{Pid, Signal};

/// System calls that make files durable. The log and small files use `fdatasync`; directories use `fsync`.
const SYNCS: &str = "fsync,fdatasync";
/// Timeout for attaching to the process.
const ATTACH_TIMEOUT: Duration = Duration::from_secs(20);

/// Checks that processes can be traced on this machine.
///
/// # Errors
/// If `strace` is missing or not permitted to trace.
pub(super) fn check() -> Result<(), String> {
    const REMEDY: &str = "leave sync-error out of --faults to go without";
    let tried = Command::new("strace").args(["-qq", "-o", "/dev/null", "-e", "trace=none", "true"]).output();
    match tried {
        Err(error) => Err(format!(
            "fault sync-error: strace cannot be started: {error}. It is the Debian package strace; {REMEDY}"
        )),
        Ok(output) if !output.status.success() => Err(format!(
            "fault sync-error: strace cannot trace here: {}. It needs CAP_SYS_PTRACE; {REMEDY}",
            String::from_utf8_lossy(&output.stderr).trim()
        )),
        Ok(_) => Ok(()),
    }
}

/// An `strace` attached to a process in order to fail one of its syncs.
#[derive(Debug)]
pub(super) struct Injection {
    strace: Child,
    log: PathBuf,
}

impl Injection {
    /// Attaches to a process so that the `nth` sync from now fails in each of its threads. `strace` writes its output
    /// to `log`. Returns once it is attached.
    ///
    /// # Errors
    /// If `strace` cannot be started or does not attach in time.
    pub(super) async fn attach(pid: u32, nth: u64, log: &Path) -> Result<Self, String> {
        // Remove the log of an earlier injection, which would be mistaken for this one's.
        let _ = fs::remove_file(log);
        let strace = Command::new("strace")
            .args(["-f", "-qq", "-p", &pid.to_string(), "-e", &format!("trace={SYNCS}")])
            .args(["-e", &format!("inject={SYNCS}:error=EIO:when={nth}"), "-o"])
            .arg(log)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .map_err(|error| format!("strace cannot be started: {error}"))?;
        reaper::register(strace.id());
        let injection = Self { strace, log: log.into() };
        let traced = poll::try_until(&format!("process {pid} is traced"), ATTACH_TIMEOUT, async || {
            let status = fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
            let tracer = status.lines().find_map(|line| line.strip_prefix("TracerPid:")).unwrap_or_default();
            if matches!(tracer.trim(), "" | "0") { Err("no tracer is attached") } else { Ok(()) }
        })
        .await;
        traced.map(|()| injection)
    }

    /// Returns the number of syncs that failed.
    #[must_use]
    pub(super) fn injected(&self) -> usize {
        fs::read_to_string(&self.log).unwrap_or_default().matches("(INJECTED)").count()
    }
}

impl Drop for Injection {
    fn drop(&mut self) {
        // On SIGINT, `strace` detaches. If the process has exited, so has `strace`.
        if self.strace.try_wait().is_ok_and(|ended| ended.is_none()) {
            let _ = rustix::process::kill_process(Pid::from_child(&self.strace), Signal::INT);
        }
        let _ = self.strace.wait();
        reaper::unregister(self.strace.id());
    }
}
