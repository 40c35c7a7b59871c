//! The commands that seal and unseal the secrets with an HSM or a key management service.
//!
//! Secrets pass only through pipes. No error repeats a command's output, standard error or arguments.
//!
//! ```text
//!  random line, secrets.toml, digest ─▶ secrets.seal_command ─▶ secrets.sealed ─▶ secrets.command ─▶ digest ─▶ settings
//! ```

use std::fs::{File, Metadata};
use std::io::{self, Read, Write};
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use mpss_config::{FILE_BYTES_MAX, SEALED_FILE, SealedSettings, Settings};
use rustix::fs::{OFlags, fcntl_setfl};
use rustix::process::{Pid, Signal, kill_process_group};
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use super::arguments::secrets::SealArguments;
use super::secret_files::{is_root, pepper, system_users};
use super::settings_file::{COMMAND, SEAL_COMMAND, SettingsFile};
use super::{Failure, error_chain};

/// Time for a command to close its output and exit.
const TIMEOUT: Duration = Duration::from_secs(30);
/// Interval between checks of a command and its pipes.
const POLL_INTERVAL: Duration = Duration::from_millis(2);
/// The start of the last line, which has the SHA-256 of all bytes before it. A cipher such as AES-CBC detects no damage.
const DIGEST_PREFIX: &str = "# sha256 ";
/// The group id of `nogroup`.
const NO_GROUP: u32 = 65_534;

/// The two commands of a province.
pub(super) struct Sealing {
    unseal: Vec<String>,
    seal: Vec<String>,
    /// The user as whom root runs the commands. A user who can edit a settings file must not gain root's rights by it.
    user: Option<u32>,
    timeout: Duration,
}

impl Sealing {
    /// Returns the commands that the environment or else `file` names, or `None` if the secrets are in a plain file.
    pub(super) fn of(file: &SettingsFile, user: Option<u32>) -> Option<Self> {
        let words = |key: &str| {
            let variable = std::env::var(mpss_config::variable_of(key)).ok();
            let value = variable.map(|text| mpss_config::typed_value(key, &text)).or(file.values.get(key).cloned());
            value.and_then(|value| value.try_into::<Vec<String>>().ok()).unwrap_or_default()
        };
        let unseal = words(COMMAND);
        (!unseal.is_empty()).then(|| Self { unseal, seal: words(SEAL_COMMAND), user, timeout: TIMEOUT })
    }

    /// Returns the commands that the options name, if they name any.
    pub(super) fn named(options: &SealArguments, user: u32) -> Option<Self> {
        let unseal = options.unseal_with.clone()?.0;
        Some(Self { unseal, seal: options.seal_with.clone()?.0, user: Some(user), timeout: TIMEOUT })
    }

    /// Returns the text of the secrets.
    ///
    /// # Errors
    /// A [`Failure`] with the exit code that a service manager retries.
    pub(super) fn unseal(&self, sealed: &[u8]) -> Result<Zeroizing<String>, Failure> {
        let output = self.run(&self.unseal, sealed);
        let text = output.and_then(|output| verified(&output).map_err(str::to_owned));
        text.map_err(|reason| {
            Failure::secrets(format!(
                "{COMMAND} ({}) {reason}. To see its messages, run it as the node's user: COMMAND < {SEALED_FILE} > /dev/null",
                self.unseal[0]
            ))
        })
    }

    /// Returns the sealed form of `text`, after checking that it can be unsealed.
    pub(super) fn seal(&self, text: &str) -> Result<Vec<u8>, Failure> {
        let Some(program) = self.seal.first() else {
            return Err(Failure::usage(format!("{SEAL_COMMAND} is not set; name it with --seal-with")));
        };
        // The random line makes each ciphertext different, even if the command has a fixed IV.
        let salt = pepper();
        let content = with_digest(&Zeroizing::new(format!("# {salt}\n{text}")));
        let reason = match self.run(&self.seal, content.as_bytes()) {
            Ok(sealed) if String::from_utf8_lossy(&sealed).contains(&salt) => "has not encrypted its input".to_owned(),
            Ok(sealed) if self.unseal(&sealed)?.contains(&salt) => return Ok(sealed.to_vec()),
            Ok(_) => format!("has sealed other secrets than {COMMAND} prints"),
            Err(reason) => reason,
        };
        Err(Failure::secrets(format!("{SEAL_COMMAND} ({program}) {reason}; nothing was changed")))
    }

    /// Returns the output of a command, or the rest of a sentence about its failure.
    fn run(&self, words: &[String], input: &[u8]) -> Result<Zeroizing<Vec<u8>>, String> {
        let mut command = self.command(words);
        // These would let the command impersonate the node or its operator.
        command.env_remove("MPSS_TOKEN").env_remove("NOTIFY_SOCKET");
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).process_group(0);
        let mut child = command.spawn().map_err(|error| format!("cannot be started: {error}"))?;
        // The process is not awaited after a failure, because one that hangs in a driver would never end.
        let output = exchange(&mut child, input, self.timeout).inspect_err(|_| {
            // The group includes the children of a script.
            let _ = kill_process_group(Pid::from_child(&child), Signal::KILL);
        })?;
        match child.wait().map_err(|error| format!("cannot be awaited: {error}"))? {
            status if !status.success() => Err(format!("has failed with {status}")),
            _ if output.is_empty() => Err("has printed nothing".to_owned()),
            _ => Ok(output),
        }
    }

    fn command(&self, words: &[String]) -> Command {
        let Some(id) = self.user.filter(|id| *id != 0 && is_root()) else {
            let mut command = Command::new(&words[0]);
            command.args(&words[1..]);
            return command;
        };
        // `Command::uid` would drop the supplementary groups, by which HSM clients often grant access.
        let mut command = Command::new("setpriv");
        command.arg(format!("--reuid={id}"));
        match system_users().into_iter().find(|user| user.id == id) {
            Some(user) => command.args([&format!("--regid={}", user.group), "--init-groups"]).env("HOME", user.home),
            None => command.args([&format!("--regid={NO_GROUP}"), "--clear-groups"]),
        };
        command.args(["--no-new-privs", "--"]).args(words);
        command
    }
}

/// Refuses a variable that overrides an option, because the settings would then name another command than has run.
pub(super) fn check_no_override(
    options: &SealArguments,
    variable: impl Fn(&str) -> Option<String>,
) -> Result<(), Failure> {
    let all = [(COMMAND, "--unseal-with", &options.unseal_with), (SEAL_COMMAND, "--seal-with", &options.seal_with)];
    for (key, option, command) in all {
        let name = mpss_config::variable_of(key);
        if let (Some(command), Some(text)) = (command, variable(&name))
            && mpss_config::typed_value(key, &text) != toml::Value::from(command.0.clone())
        {
            return Err(Failure::usage(format!("{name} names another command than {option}; unset the variable")));
        }
    }
    Ok(())
}

/// Runs `secrets.command`, and returns the complete settings.
pub(super) fn unseal_settings(settings: SealedSettings) -> Result<Settings, Failure> {
    let sealed = settings.sealed_file.as_deref().map(|path| read_sealed(path, settings.owner));
    let sealed = sealed.transpose()?.unwrap_or_default();
    let sealing =
        Sealing { unseal: settings.command.clone(), seal: Vec::new(), user: settings.owner, timeout: TIMEOUT };
    settings.with_secrets(&sealing.unseal(&sealed)?).map_err(|error| Failure::usage(error_chain(&error)))
}

/// Reads `secrets.sealed` for a command from the settings file of `owner`.
///
/// Root refuses a file that `owner` cannot read, because a symbolic link would pass any file to that user's command.
pub(super) fn read_sealed(path: &Path, owner: Option<u32>) -> Result<Vec<u8>, Failure> {
    let unreadable = |error: io::Error| {
        let is_denied = error.kind() == io::ErrorKind::PermissionDenied;
        let remedy = if is_denied { "; run the command as the node's user (sudo -u mpss mpss …)" } else { "" };
        Failure::usage(format!("{}: {error}{remedy}", path.display()))
    };
    let mut file = File::open(path).map_err(unreadable)?;
    if let Some(id) = owner.filter(|id| *id != 0 && is_root())
        && !is_readable_by(&file, id).map_err(unreadable)?
    {
        return Err(Failure::usage(format!(
            "{} is not readable by user {id}, who owns the settings file; if it has the secrets, give it to that user",
            path.display()
        )));
    }
    let mut sealed = Vec::new();
    file.read_to_end(&mut sealed).map_err(unreadable)?;
    Ok(sealed)
}

/// Returns `true` if `user` owns `file`, or can reach and read it. Supplementary groups and ACLs grant nothing here.
fn is_readable_by(file: &File, user: u32) -> io::Result<bool> {
    let own = file.metadata()?;
    if own.uid() == user {
        return Ok(true);
    }
    let group = system_users().into_iter().find(|known| known.id == user).map(|known| known.group);
    let grants = |entry: &Metadata, bit: u32| {
        let shift = if Some(entry.gid()) == group { 3 } else { 0 };
        entry.uid() == user || (entry.mode() >> shift) & bit != 0
    };
    // The link that was opened may point elsewhere by now.
    let opened = std::fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd()))?;
    let is_searchable = |dir: &Path| dir.metadata().is_ok_and(|dir| grants(&dir, 0o1));
    Ok(grants(&own, 0o4) && opened.ancestors().skip(1).all(is_searchable))
}

/// Writes `input` to `child` and reads its output, until it has closed that and exited.
fn exchange(child: &mut Child, mut input: &[u8], timeout: Duration) -> Result<Zeroizing<Vec<u8>>, String> {
    let deadline = Instant::now() + timeout;
    let unreadable = |error: io::Error| format!("cannot be read: {error}");
    let stdin = child.stdin.take().expect("the input is piped");
    let stdout = child.stdout.take().expect("the output is piped");
    for pipe in [stdin.as_fd(), stdout.as_fd()] {
        fcntl_setfl(pipe, OFlags::NONBLOCK).map_err(|error| unreadable(error.into()))?;
    }
    let mut stdin = Some(stdin);
    let mut stdout = stdout.take(FILE_BYTES_MAX + 1);
    // Growing the buffer would leave copies in freed memory.
    let mut output = Zeroizing::new(Vec::with_capacity(FILE_BYTES_MAX as usize + 1));
    loop {
        match stdin.as_mut().map(|pipe| pipe.write(input)) {
            Some(Ok(written)) if written < input.len() => input = &input[written..],
            Some(Err(error)) if error.kind() == io::ErrorKind::WouldBlock => {}
            // All is written, or the command does not read its input.
            _ => stdin = None,
        }
        let is_closed = match stdout.read_to_end(&mut output) {
            Ok(_) => true,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => false,
            Err(error) => return Err(unreadable(error)),
        };
        if output.len() as u64 > FILE_BYTES_MAX {
            return Err(format!("has printed more than {FILE_BYTES_MAX} bytes"));
        }
        if is_closed && child.try_wait().map_err(unreadable)?.is_some() {
            return Ok(output);
        }
        if Instant::now() >= deadline {
            return Err(format!("has not ended within {timeout:?}"));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Appends the line of the digest to `text`, which ends with a line break.
fn with_digest(text: &str) -> Zeroizing<String> {
    Zeroizing::new([text, DIGEST_PREFIX, &hex::encode(Sha256::digest(text)), "\n"].concat())
}

/// Returns the text before the digest. Clients of key management services may add or remove the final line break.
fn verified(output: &[u8]) -> Result<Zeroizing<String>, &'static str> {
    let output = output.trim_ascii_end();
    let (text, last_line) = output.split_at(output.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1));
    let Some(digest) = last_line.strip_prefix(DIGEST_PREFIX.as_bytes()) else {
        return Err("has printed a text that is truncated or damaged: its last line is not `# sha256 DIGEST`");
    };
    let is_intact = digest.eq_ignore_ascii_case(hex::encode(Sha256::digest(text)).as_bytes());
    let text = std::str::from_utf8(text).ok().filter(|_| is_intact);
    text.map(|text| Zeroizing::new(text.to_owned())).ok_or("has printed a damaged text: its digest differs")
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;
    use crate::Exit;

    const SECRETS: &str = "[vault]\nkey = 'hidden'\n";

    fn shell(seal: &str, unseal: &str) -> Sealing {
        let [seal, unseal] = [seal, unseal].map(|script| ["sh", "-c", script].map(str::to_owned).to_vec());
        Sealing { unseal, seal, user: None, timeout: TIMEOUT }
    }

    fn assert_refused<T>(result: Result<T, Failure>, reason: &str) {
        let failure = result.map(drop).expect_err(reason);
        assert_eq!(failure.exit, Exit::SecretsUnavailable);
        assert!(failure.message.contains(reason) && !failure.message.contains("hidden"), "{failure}");
    }

    #[test]
    fn output_that_is_not_the_whole_text_is_refused_and_not_shown() {
        let sealed = shell("base64", "base64 -d").seal(SECRETS).expect("sealed");
        for (script, reason) in [
            ("base64 -d; exit 3", "has failed with exit status: 3"),
            ("base64 -d >&2; echo hidden; kill -9 $$", "has failed with signal: 9"),
            ("true", "has printed nothing"),
            ("base64 -d | head -n 3", "truncated"),
            ("base64 -d | head -c -9", "digest differs"),
            ("base64 -d | tail -n +2", "digest differs"),
            ("base64 -d | sed s/key/kez/", "digest differs"),
            ("base64 -d | tr '[' '\\377'", "digest differs"),
            ("base64 -d; echo \"more = 'hidden'\"", "truncated or damaged"),
            ("yes hidden", "more than 1048576 bytes"),
        ] {
            assert_refused(shell("", script).unseal(&sealed), reason);
        }
        let missing = Sealing { unseal: vec!["/no/program".to_owned(), "--pin=hidden".to_owned()], ..shell("", "") };
        assert_refused(missing.unseal(&sealed), "(/no/program) cannot be started");
        for script in ["base64 -d", "base64 -d | head -c -1", "base64 -d; echo"] {
            assert!(shell("", script).unseal(&sealed).is_ok_and(|text| text.ends_with(SECRETS)), "{script}");
        }
    }

    #[test]
    fn secrets_that_are_larger_than_a_pipe_pass_through() {
        let sealing = shell("base64", "base64 -d");
        let text = SECRETS.repeat(10_000);
        assert!(sealing.seal(&text).and_then(|sealed| sealing.unseal(&sealed)).is_ok_and(|read| read.ends_with(&text)));
    }

    #[test]
    fn command_without_an_end_is_refused() {
        // The output stays open in the command or in its child, or the command closes it and continues.
        for script in ["cat; sleep 600", "cat; sleep 600 &", "cat; exec >&-; sleep 600"] {
            let sealing = Sealing { timeout: Duration::from_millis(50), ..shell("", script) };
            assert_refused(sealing.unseal(with_digest(SECRETS).as_bytes()), "has not ended within 50ms");
        }
    }

    #[test]
    fn refused_command_is_ended_with_its_children() {
        let dir = tempfile::tempdir().expect("a directory");
        let pipe = dir.path().join("pipe");
        assert!(Command::new("mkfifo").arg(&pipe).status().expect("runs").success());
        let script = format!("exec 3> {}; sleep 600 & yes", pipe.display());
        // The read ends when no process has the pipe open.
        let reader = std::thread::spawn(move || std::fs::read(pipe));
        assert_refused(shell("", &script).unseal(b""), "more than");
        assert!(reader.join().expect("no panic").is_ok());
    }

    #[test]
    fn secrets_that_would_stay_readable_or_be_lost_are_not_sealed() {
        let older = format!("printf %s \"{}\"", *with_digest(SECRETS));
        for (seal, unseal, reason) in [
            ("cat", "cat", "has not encrypted its input"),
            ("base64; exit 1", "base64 -d", "secrets.seal_command (sh) has failed"),
            ("true", "base64 -d", "has printed nothing"),
            ("base64 | head -n 1", "base64 -d", "truncated"),
            ("base64", &older, "has sealed other secrets"),
        ] {
            assert_refused(shell(seal, unseal).seal(SECRETS), reason);
        }
        let sealing = shell("base64", "base64 -d");
        assert_ne!(sealing.seal(SECRETS).expect("sealed")[..16], sealing.seal(SECRETS).expect("sealed")[..16]);
    }

    #[test]
    fn variable_that_overrides_an_option_is_refused() {
        let options = SealArguments { seal_with: "new".parse().ok(), unseal_with: "new".parse().ok() };
        for name in ["MPSS__SECRETS__COMMAND", "MPSS__SECRETS__SEAL_COMMAND"] {
            let check = |options: &SealArguments, text: &str| {
                check_no_override(options, |asked| (asked == name).then(|| text.to_owned()))
            };
            for text in [r#"["old"]"#, ""] {
                assert!(check(&options, text).is_err_and(|failure| failure.message.contains(name)), "{text}");
                assert_eq!(check(&SealArguments { seal_with: None, unseal_with: None }, text), Ok(()));
            }
            assert_eq!(check(&options, r#"["new"]"#), Ok(()));
        }
    }

    #[test]
    fn root_follows_a_link_only_to_a_file_that_the_owner_of_the_settings_can_read() {
        let dir = tempfile::tempdir().expect("a directory");
        let [config, link, data, target] =
            ["node.toml", SEALED_FILE, "data", "data/file"].map(|name| dir.path().join(name));
        let set_mode =
            |path: &Path, mode| std::fs::set_permissions(path, std::fs::Permissions::from_mode(mode)).expect("set");
        std::fs::write(&config, "secrets.command = ['true']").expect("written");
        // Only root can give a file away.
        if !is_root() || std::os::unix::fs::chown(&config, Some(54_321), None).is_err() {
            return;
        }
        std::fs::create_dir(&data).expect("created");
        std::fs::write(&target, "hidden").expect("written");
        std::os::unix::fs::symlink(&target, &link).expect("linked");
        set_mode(dir.path(), 0o755);
        for (dir_mode, file_mode, owner, reason) in [
            (0o755, 0o640, 0, "is not readable by user 54321"),
            (0o700, 0o644, 0, "is not readable by user 54321"),
            (0o755, 0o644, 0, "has printed nothing"),
            (0o755, 0o600, 54_321, "has printed nothing"),
        ] {
            set_mode(&data, dir_mode);
            set_mode(&target, file_mode);
            std::os::unix::fs::chown(&target, Some(owner), None).expect("given");
            let failure = crate::settings_of(&config).expect_err(reason);
            assert!(failure.message.contains(reason), "{dir_mode:o} {file_mode:o}: {failure}");
        }
    }

    #[test]
    fn root_runs_the_command_as_the_owner_of_the_settings_file() {
        let dir = tempfile::tempdir().expect("a directory");
        let [config, witness] = ["node.toml", "user"].map(|name| dir.path().join(name));
        std::fs::set_permissions(dir.path(), std::fs::Permissions::from_mode(0o777)).expect("opened");
        let text = format!("secrets.command = ['sh', '-c', 'id -u > {}']", witness.display());
        std::fs::write(&config, text).expect("written");
        // Only root can give a file away.
        let is_given_away = is_root() && std::os::unix::fs::chown(&config, Some(54_321), None).is_ok();
        assert_refused(crate::settings_of(&config), "has printed nothing");
        let user = if is_given_away { 54_321 } else { rustix::process::geteuid().as_raw() };
        assert_eq!(std::fs::read_to_string(witness).expect("it has run"), format!("{user}\n"));
    }
}
