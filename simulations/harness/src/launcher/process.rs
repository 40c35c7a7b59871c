//! A child process that can be started, killed, terminated, suspended and restarted.

use std::fs::{File, OpenOptions};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, waitid};

use super::{poll, reaper};

/// Environment variable from which a build with the `mutants` feature reads the offset of business time, in ms.
pub const CLOCK_OFFSET_VARIABLE: &str = "MPSS_TEST_CLOCK_OFFSET_MS";
/// Environment variable with the name of a mutant that the development binary plants, such as `unfreeze-panics`.
pub const MUTANT_VARIABLE: &str = "MPSS_TEST_MUTANT";
/// Number of log lines in a failure message.
const LOG_LINES_SHOWN: usize = 40;

/// A command that can be started and stopped repeatedly. Signals are sent only while the child has not been reaped, so
/// they cannot reach another process.
#[derive(Debug)]
pub struct Process {
    name: String,
    binary: Mutex<PathBuf>,
    arguments: Vec<String>,
    environment: Vec<(String, String)>,
    clock_offset_ms: AtomicI64,
    log: PathBuf,
    child: Mutex<Option<Child>>,
}

impl Process {
    /// Creates a process that is not started yet and whose output goes to `log`.
    #[must_use]
    pub fn new(name: &str, binary: &Path, arguments: &[&str], log: &Path) -> Self {
        Self {
            name: name.into(),
            binary: Mutex::new(binary.into()),
            arguments: arguments.iter().map(|argument| (*argument).to_owned()).collect(),
            environment: vec![("RUST_BACKTRACE".into(), "1".into())],
            clock_offset_ms: AtomicI64::new(0),
            log: log.into(),
            child: Mutex::new(None),
        }
    }

    /// Sets the offset of its business time from the system time, in ms. Builds without the `mutants` feature ignore
    /// it.
    #[must_use]
    pub fn with_clock_offset(self, offset_ms: i64) -> Self {
        self.set_clock_offset(offset_ms);
        self
    }

    /// Like [`Self::with_clock_offset`], for the next start.
    pub fn set_clock_offset(&self, offset_ms: i64) {
        self.clock_offset_ms.store(offset_ms, Ordering::Relaxed);
    }

    /// Makes the development binary plant the mutant with this name.
    #[must_use]
    pub fn with_mutant(mut self, name: &str) -> Self {
        self.environment.push((MUTANT_VARIABLE.into(), name.into()));
        self
    }

    /// Returns its name in messages.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Replaces the program for the next start, as an upgrade does.
    pub fn install(&self, binary: &Path) {
        binary.clone_into(&mut self.binary.lock().unwrap_or_else(PoisonError::into_inner));
    }

    /// Starts the process.
    ///
    /// # Panics
    /// Panics if it is already running or cannot be started.
    pub fn start(&self) {
        self.start_inside(&[]);
    }

    /// Like [`Process::start`], as the last arguments of the command `wrapper`.
    pub fn start_inside(&self, wrapper: &[String]) {
        let mut child = self.lock();
        assert!(child.is_none(), "{} is already running", self.name);
        let log = self.open_log();
        let binary = &self.binary.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let mut words = wrapper.iter().map(Path::new).chain([binary.as_path()]);
        let offset_ms = self.clock_offset_ms.load(Ordering::Relaxed);
        let started = Command::new(words.next().unwrap_or(binary))
            .args(words)
            .args(&self.arguments)
            // As in the systemd unit and the image.
            .env("MIMALLOC_PURGE_DELAY", std::env::var_os("MIMALLOC_PURGE_DELAY").unwrap_or_else(|| "60000".into()))
            .envs(self.environment.iter().map(|(name, value)| (name, value)))
            .envs((offset_ms != 0).then(|| (CLOCK_OFFSET_VARIABLE, offset_ms.to_string())))
            .stdin(Stdio::null())
            .stdout(log.try_clone().expect("a second handle of the log"))
            .stderr(log)
            .spawn()
            .unwrap_or_else(|error| panic!("{} cannot be started from {}: {error}", self.name, binary.display()));
        reaper::register(started.id());
        *child = Some(started);
    }

    /// Sends SIGKILL and waits until the process has exited.
    ///
    /// # Panics
    /// Panics if it is not running.
    pub fn kill(&self) {
        let mut child = self.lock().take().unwrap_or_else(|| panic!("{} is not running", self.name));
        child.kill().expect("a child can be killed");
        child.wait().expect("the child exits");
        reaper::unregister(child.id());
    }

    /// Sends SIGTERM.
    pub fn terminate(&self) {
        self.signal(Signal::TERM);
    }

    /// Sends SIGSTOP and waits until the process has stopped or exited. Its connections stay open.
    pub fn suspend(&self) {
        self.signal(Signal::STOP);
        // The other threads keep serving requests until the thread that received the signal is scheduled.
        if let Some(child) = self.lock().as_ref() {
            let options = WaitIdOptions::STOPPED | WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
            rustix::io::retry_on_intr(|| waitid(WaitId::Pid(Pid::from_child(child)), options))
                .expect("a child of ours can be waited for");
        }
    }

    /// Sends SIGCONT.
    pub fn resume(&self) {
        self.signal(Signal::CONT);
    }

    /// Returns `true` while it is running.
    #[must_use]
    pub fn is_running(&self) -> bool {
        let mut child = self.lock();
        child.as_mut().is_some_and(|child| child.try_wait().is_ok_and(|ended| ended.is_none()))
    }

    /// Returns its process id, until it is reaped.
    #[must_use]
    pub fn pid(&self) -> Option<u32> {
        self.lock().as_ref().map(Child::id)
    }

    /// Waits until the process exits by itself.
    ///
    /// # Panics
    /// Panics if `limit` elapses first.
    pub async fn wait_for_exit(&self, limit: Duration) -> ExitStatus {
        let status = poll::until(&format!("{} exits", self.name), limit, async || {
            let mut child = self.lock();
            let running = child.as_mut().ok_or("it was not started")?;
            running.try_wait().map_err(|_| "it cannot be waited for")?.ok_or("it is still running")
        })
        .await;
        if let Some(child) = self.lock().take() {
            reaper::unregister(child.id());
        }
        status
    }

    /// Returns all its output so far.
    #[must_use]
    pub fn log(&self) -> String {
        std::fs::read(&self.log).map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).unwrap_or_default()
    }

    /// Returns the end of its log, for a failure message.
    #[must_use]
    pub fn log_tail(&self) -> String {
        let log = self.log();
        let lines: Vec<_> = log.lines().collect();
        let shown = &lines[lines.len().saturating_sub(LOG_LINES_SHOWN)..];
        format!("--- {} ({}), last lines:\n{}\n", self.name, self.log.display(), shown.join("\n"))
    }

    fn signal(&self, signal: Signal) {
        let child = self.lock();
        let running = child.as_ref().unwrap_or_else(|| panic!("{} is not running", self.name));
        rustix::process::kill_process(Pid::from_child(running), signal).expect("a child of ours can be signalled");
    }

    fn open_log(&self) -> File {
        let open = OpenOptions::new().create(true).append(true).open(&self.log);
        open.unwrap_or_else(|error| panic!("{} cannot be written: {error}", self.log.display()))
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Option<Child>> {
        self.child.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        if self.lock().is_some() {
            self.kill();
        }
    }
}
