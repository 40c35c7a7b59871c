//! Clean-up after this process, however it exits: kills its children, unmounts its file systems and removes its
//! directories.
//!
//! Statics are never dropped and a killed process drops nothing, so a small shell waits at the other end of a pipe. The
//! pipe closes when this process exits; the shell then kills the registered process ids, unmounts and removes.

use std::io::Write;
use std::path::Path;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::{LazyLock, Mutex};

const SCRIPT: &str = r#"
trap '' INT TERM HUP PIPE
pids=' '
mounts=''
while read -r action what; do
    case $action in
        born) pids="$pids$what " ;;
        dead) case $pids in *" $what "*) pids="${pids%% $what *} ${pids#* $what }" ;; esac ;;
        mount) mounts="$mounts$what
" ;;
        dir) set -- "$@" "$what" ;;
    esac
done
for pid in $pids; do kill -9 "$pid" 2>/dev/null; done
sleep 0.2
printf %s "$mounts" | while read -r mount; do umount -l "$mount" 2>/dev/null; done
[ $# -eq 0 ] || rm -rf -- "$@"
"#;

struct Reaper {
    _shell: Child,
    commands: ChildStdin,
}

static REAPER: LazyLock<Mutex<Reaper>> = LazyLock::new(|| {
    let mut shell = Command::new("sh")
        .args(["-c", SCRIPT])
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("sh starts");
    let commands = shell.stdin.take().expect("piped above");
    Mutex::new(Reaper { _shell: shell, commands })
});

fn send(order: &str) {
    let mut reaper = REAPER.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
    // The write fails only if the shell was killed, and then this process is being killed too.
    let _ = reaper.commands.write_all(order.as_bytes());
}

/// Registers a process to be killed when this one exits.
pub fn register(pid: u32) {
    send(&format!("born {pid}\n"));
}

/// Unregisters a process that has been reaped, whose id may be reused.
pub fn unregister(pid: u32) {
    send(&format!("dead {pid}\n"));
}

/// Registers a file system to be unmounted when this process exits. It may be unmounted earlier.
pub fn unmount_on_exit(path: &Path) {
    send(&format!("mount {}\n", path.display()));
}

/// Registers a directory to be removed when this process exits.
pub fn remove_on_exit(path: &Path) {
    send(&format!("dir {}\n", path.display()));
}

#[cfg(test)]
mod tests {
    use std::process::{Command, Stdio};
    use std::time::{Duration, Instant};

    use super::SCRIPT;

    /// Of three sleeping children, one is unregistered and must survive.
    #[test]
    fn only_registered_processes_are_killed() {
        let sleeper = || Command::new("sleep").arg("60").spawn().expect("sleep starts");
        let mut left = sleeper();
        let mut unregistered = sleeper();
        let mut also_left = sleeper();
        let dir = tempfile::tempdir().expect("a directory").keep();
        let mut shell = Command::new("sh").args(["-c", SCRIPT]).stdin(Stdio::piped()).spawn().expect("sh starts");
        let orders = format!(
            "born {}\nborn {}\nborn {}\ndir {}\ndead {}\n",
            left.id(),
            unregistered.id(),
            also_left.id(),
            dir.display(),
            unregistered.id()
        );
        std::io::Write::write_all(&mut shell.stdin.take().expect("piped"), orders.as_bytes()).expect("it reads");
        shell.wait().expect("it ends with its input");
        let started = Instant::now();
        for child in [&mut left, &mut also_left] {
            while child.try_wait().expect("a child").is_none() {
                assert!(started.elapsed() < Duration::from_secs(10), "still there");
                std::thread::yield_now();
            }
        }
        assert!(!dir.exists());
        assert!(unregistered.try_wait().expect("a child").is_none(), "killed although it was unregistered");
        unregistered.kill().expect("ours");
        unregistered.wait().expect("ended");
    }
}
