//! `mpss backup` and `mpss backup restore`: verify and restore the backup that a node writes to `backup.dir`.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use mpss_cluster::Replica;
use mpss_cluster::backup::{
    BackupError, BackupOptions, BackupPosition, IDENTITY, LogEnd, Point, Tolerance, log_end, rebuild, restore, verify,
};
use mpss_config::Settings;
use mpss_core::context::{Context, replica_options};
use mpss_core::env::real_env;
use mpss_domain::{LogTime, State};
use mpss_runtime::real::FileDisk;
use mpss_runtime::real::handshake::Plaintext;
use mpss_runtime::{Disk, Env, with_cipher};
use mpss_secrets::disk_key;
use serde::{Deserialize, Serialize};

use super::arguments::{PointArguments, RestoreArguments, VerifyArguments};
use super::backup_choice::{self, Source, is_data_dir};
use super::exit::{Failure, error_chain};
use super::known_secrets;
use super::printer::Printer;
use super::staff::settings_of;

/// File in a data directory that describes the restore that filled it.
const RESTORED: &str = "restored.json";
/// Interval between attempts to open the backup directory.
const OPEN_RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// Interval between checks that the backup still exists.
const PRESENCE_INTERVAL: Duration = Duration::from_secs(1);

/// Starts the continuous backup if one is configured, and returns its directory. An unusable directory raises an alarm
/// and is retried: a broken share must not stop every node that restarts.
pub fn start_backup(context: &Context) -> Option<PathBuf> {
    let Context { settings, replica, .. } = context;
    if settings.backup.dir.is_empty() {
        return None;
    }
    let dir = mpss_core::context::backup_dir(settings, replica);
    let (snapshot_interval, snapshots_retained) =
        (settings.backup.snapshot_interval(), settings.backup.snapshots_retained);
    // The backup's own tasks outlive a restart of this one.
    let inputs = (replica.clone(), dir.clone(), Arc::new(tokio::sync::OnceCell::new()));
    let watcher = context.env.supervisor.restarting_with("backup directory", inputs, move |(replica, path, started)| async move {
        let start = || async {
            let disk = open_when_usable(&path, &replica).await;
            // The tasks log their own errors and continue.
            drop(replica.start_backup(BackupOptions { disk, snapshot_interval, snapshots_retained }));
            tracing::info!(dir = %path.display(), "backup started");
        };
        started.get_or_init(start).await;
        // The writer only appends, so it would report success on a share that was emptied or replaced.
        let identity = path.join(IDENTITY);
        loop {
            until_removed(&identity).await;
            tracing::error!(dir = %path.display(), "the backup has disappeared; copying it again; check backup.dir");
            let _request = replica.scrub().request();
        }
    });
    watcher.detach();
    Some(dir)
}

/// Waits until `file` exists, and then until it no longer does.
async fn until_removed(file: &Path) {
    let mut has_existed = false;
    loop {
        let path = file.to_owned();
        match tokio::task::spawn_blocking(move || path.try_exists()).await {
            Ok(Ok(true)) => has_existed = true,
            Ok(Ok(false)) if has_existed => return,
            _ => {}
        }
        tokio::time::sleep(PRESENCE_INTERVAL).await;
    }
}

async fn open_when_usable(dir: &Path, replica: &Replica) -> Arc<dyn Disk> {
    let mut is_logged = false;
    loop {
        let path = dir.to_owned();
        let opened = tokio::task::spawn_blocking(move || FileDisk::open(path)).await;
        let error = match opened.unwrap_or_else(|error| Err(std::io::Error::other(error))) {
            Ok(disk) => return Arc::new(disk),
            Err(error) => error,
        };
        if !std::mem::replace(&mut is_logged, true) {
            tracing::error!(dir = %dir.display(), %error, "cannot open the backup; retrying");
        }
        replica.report_backup_failure(format!("{}: {error}; check backup.dir", dir.display()));
        tokio::time::sleep(OPEN_RETRY_INTERVAL).await;
    }
}

/// Reads a whole backup and prints its last log entry.
pub(super) fn check(arguments: &VerifyArguments, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(arguments.json);
    let to = point(&arguments.point);
    let (sources, settings) = sources_to_read(arguments)?;
    let (source, reached) = verify_all(sources, settings.as_ref(), to, printer)?;
    record_point(printer, &source, reached.entry, reached.at);
    printer.conclude(format!("{} is valid up to {}", source.display(), describe_point(reached)));
    Ok(())
}

fn sources_to_read(arguments: &VerifyArguments) -> Result<(Vec<Source>, Option<Settings>), Failure> {
    let installed = Some(Path::new("/etc/mpss/node.toml")).filter(|file| file.exists());
    let settings = arguments.config.as_deref().or(installed).map(settings_of).transpose()?;
    let province = settings.as_ref().map(|settings| settings.node.province_id().to_string());
    Ok((backup_choice::list(std::slice::from_ref(&arguments.from), None, province.as_deref())?, settings))
}

/// Returns the verified state of the backup that a restore would choose, and the settings with which it was read.
pub(super) fn rebuild_state(
    arguments: &VerifyArguments,
    printer: &mut Printer,
) -> Result<(Box<State>, Option<Settings>), Failure> {
    let to = point(&arguments.point);
    let (sources, settings) = sources_to_read(arguments)?;
    let source = choose(sources, settings.as_ref(), to, Tolerance::Nothing, printer)?;
    let from = open(&source, settings.as_ref())?;
    let rebuilt = super::client_runtime()?.block_on(rebuild(&from, to, &mut progress_printer()));
    let (reached, state) = rebuilt.map_err(|error| backup_failure(&source, &error))?;
    record_point(printer, &source, reached.entry, reached.at);
    Ok((state, settings))
}

fn verify_source(source: &Path, settings: Option<&Settings>, to: Point) -> Result<BackupPosition, Failure> {
    let from = open(source, settings)?;
    let reached = super::client_runtime()?
        .block_on(verify(&from, to, &mut progress_printer()))
        .map_err(|error| backup_failure(source, &error))?;
    match known_secrets::damage(source) {
        Some(damage) => Err(Failure::start(format!("{}: {damage}", source.display()))),
        None => Ok(reached),
    }
}

/// Verifies all `sources`, prints the damage of each, and returns the newest that is valid.
fn verify_all(
    sources: Vec<Source>,
    settings: Option<&Settings>,
    to: Point,
    printer: &mut Printer,
) -> Result<(PathBuf, BackupPosition), Failure> {
    if let [only] = sources.as_slice() {
        return Ok((only.dir.clone(), verify_source(&only.dir, settings, to)?));
    }
    let ranked = backup_choice::rank(sources, to, printer, |source| read_end(source, settings))?;
    let results: BTreeMap<&Path, _> =
        ranked.iter().map(|(source, _)| (source.as_path(), verify_source(source, settings, to))).collect();
    for failure in results.values().filter_map(|result| result.as_ref().err()) {
        printer.line(format!("warning: {failure}"));
    }
    let verify = |source: &Path| results[source].clone();
    backup_choice::check_no_hidden_entries(&ranked, to, verify)?;
    backup_choice::first_valid(&ranked, to, verify)
}

/// Returns the newest of `sources` that reaches `to`. If none is intact and `tolerance` allows damage, returns the
/// newest.
fn choose(
    sources: Vec<Source>,
    settings: Option<&Settings>,
    to: Point,
    tolerance: Tolerance,
    printer: &mut Printer,
) -> Result<PathBuf, Failure> {
    if let [only] = sources.as_slice() {
        return Ok(only.dir.clone());
    }
    let read_end = |source: &Path| read_end(source, settings);
    let verify = |source: &Path| verify_source(source, settings, to);
    backup_choice::choose(sources, to, tolerance > Tolerance::Nothing, printer, read_end, verify)
}

fn read_end(source: &Path, settings: Option<&Settings>) -> Result<LogEnd, Failure> {
    let from = open(source, settings)?;
    let end = super::client_runtime()?.block_on(log_end(&from, &mut progress_printer()));
    end.map_err(|error| backup_failure(source, &error))
}

/// Returns the sources of a restore. The backups in `backup.dir` count unless the operator has asked for older data.
fn sources_of(arguments: &RestoreArguments, settings: &Settings, to: Point) -> Result<Vec<Source>, Failure> {
    let is_explicit = arguments.only || (matches!(to, Point::Entry(_)) && !arguments.from.is_empty());
    let backup_dir = (!is_explicit && !settings.backup.dir.is_empty()).then(|| Path::new(&settings.backup.dir));
    let sources = backup_choice::list(&arguments.from, backup_dir, Some(&settings.node.province_id().to_string()))?;
    if arguments.same_group { backup_choice::without_later_groups(sources) } else { Ok(sources) }
}

const fn tolerance_of(arguments: &RestoreArguments) -> Tolerance {
    match (arguments.allow_loss, arguments.allow_damage) {
        (true, _) => Tolerance::Loss,
        (false, true) => Tolerance::Damage,
        (false, false) => Tolerance::Nothing,
    }
}

fn record_point(printer: &mut Printer, source: &Path, entry: u64, at: LogTime) {
    printer.record("from", source);
    printer.record("entry", entry);
    printer.record("at", at.to_string());
}

/// Contents of [`RESTORED`], by which `mpss backup restore` recognizes its own repetition.
#[derive(Serialize, Deserialize)]
struct FinishedRestore {
    source: PathBuf,
    /// The replica and the initial members of its group.
    group: String,
    /// The restore point as it was requested.
    requested: String,
    entry: u64,
    at: LogTime,
}

/// Restores a backup into the empty data directory of an initial member of a new group.
pub(super) fn restore_replica(arguments: &RestoreArguments, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(arguments.json);
    super::secret_files::check_owner(&arguments.config)?;
    let settings = settings_of(&arguments.config)?;
    let to = point(&arguments.point);
    let tolerance = tolerance_of(arguments);
    let source = choose(sources_of(arguments, &settings, to)?, Some(&settings), to, tolerance, printer)?;
    printer.line(format!("chosen: {}", source.display()));
    let source = std::path::absolute(&source).unwrap_or(source);
    let members = replica_options(&settings, settings.node.province_id()).initial_members;
    let (group, requested) = (format!("{} of {members:?}", settings.node.number), format!("{to:?}"));

    let note = settings.node.data_dir.join(RESTORED);
    let earlier = std::fs::read(&note).ok().and_then(|bytes| serde_json::from_slice::<FinishedRestore>(&bytes).ok());
    let earlier = earlier.filter(|done| {
        done.source == source && done.group == group && (done.requested == requested || to == Point::Entry(done.entry))
    });
    // A copy of the source may have been brought up to date since.
    let earlier = earlier.filter(|done| {
        to != Point::Newest || read_end(&source, Some(&settings)).is_ok_and(|end| end.entry == done.entry)
    });
    printer.record("repeated", earlier.is_some());
    let done = match earlier {
        Some(done) => {
            printer.line("this restore was done before; nothing has changed");
            done
        }
        None => {
            let BackupPosition { entry, at, .. } = fill_data_dir(&source, to, tolerance, &settings, printer)?;
            let done = FinishedRestore { source, group, requested, entry, at };
            let written = serde_json::to_vec_pretty(&done).map_err(std::io::Error::from);
            written
                .and_then(|bytes| std::fs::write(&note, bytes))
                .map_err(|error| Failure::start(format!("{}: {error}", note.display())))?;
            done
        }
    };

    let allow = match tolerance {
        Tolerance::Loss => " --allow-loss",
        Tolerance::Damage => " --allow-damage",
        Tolerance::Nothing => "",
    };
    let command = format!("mpss backup restore --from {} --until-entry {}{allow}", done.source.display(), done.entry);
    if members.len() > 1 {
        if is_data_dir(&done.source) {
            printer.line(format!("copy {} to the other initial members", done.source.display()));
        }
        printer.line(format!("on each other initial member, run: {command}"));
    }
    record_point(printer, &done.source, done.entry, done.at);
    printer.record("command", &command);
    printer.conclude(format!(
        "{} was restored as replica {} of province {} as of {}, log entry {}; once all initial members are, start them",
        settings.node.data_dir.display(),
        settings.node.number,
        settings.node.province,
        done.at,
        done.entry,
    ));
    Ok(())
}

/// Restores `source` up to `to`, and prints what is tolerated and rolled back.
fn fill_data_dir(
    source: &Path,
    to: Point,
    tolerance: Tolerance,
    settings: &Settings,
    printer: &mut Printer,
) -> Result<BackupPosition, Failure> {
    known_secrets::check(source, settings)?;
    let from = open(source, Some(settings))?;
    let damage = known_secrets::damage(source);
    if let Some(damage) = damage.as_ref().filter(|_| tolerance == Tolerance::Nothing) {
        let from = source.display();
        return Err(Failure::start(format!("{from}: {damage}; use another source, or restore with --allow-damage")));
    }
    let runtime = super::client_runtime()?;
    let restored = runtime.block_on(async {
        // A restore uses no network.
        let env = real_env(settings, Arc::new(Plaintext)).await.map_err(|error| Failure::start(error_chain(&error)))?;
        let env = Env { disk: with_cipher(env.disk, from.cipher()), ..env };
        let options = replica_options(settings, settings.node.province_id());
        let mut report = progress_printer();
        restore(&from, to, tolerance, &options, &env, &mut report).await.map_err(|error| match error {
            BackupError::NotEmpty => Failure::usage(format!(
                "setting node.data_dir: {} is not empty; stop its node and move it aside",
                settings.node.data_dir.display()
            )),
            error => backup_failure(source, &error),
        })
    })?;
    runtime.shutdown_background();
    for what in restored.tolerated.iter().chain(&damage) {
        printer.line(format!("warning: {}: {what}", source.display()));
    }
    printer.record("warnings", restored.tolerated.iter().chain(&damage).collect::<Vec<_>>());
    printer.record("rolled_back", &restored.rolled_back);
    let reached = restored.position;
    for line in super::rollback::describe(restored) {
        printer.line(line);
    }
    known_secrets::copy(source, &settings.node.data_dir)
        .map_err(|error| Failure::start(format!("{}: {error}", settings.node.data_dir.display())))?;
    Ok(reached)
}

/// Opens a backup, which can be read while it is written, or locks the data directory of a stopped replica.
pub(super) fn open(dir: &Path, settings: Option<&Settings>) -> Result<Arc<dyn Disk>, Failure> {
    known_secrets::check_disk_keys(dir, settings)?;
    let disk = match is_data_dir(dir).then(|| FileDisk::open(dir)) {
        Some(Err(error)) if error.kind() == ErrorKind::ReadOnlyFilesystem => FileDisk::open_to_read(dir),
        Some(locked) => locked,
        None => FileDisk::open_to_read(dir),
    };
    let disk = disk.map_err(|error| match error.kind() {
        ErrorKind::WouldBlock => Failure::start(format!("{error}; stop its node first")),
        ErrorKind::NotFound => Failure::usage(format!("{}: {error}", dir.display())),
        _ => Failure::start(format!("{}: {error}", dir.display())),
    })?;
    Ok(with_cipher(Arc::new(disk), &settings.map(disk_key::cipher_of).unwrap_or_default()))
}

fn point(requested: &PointArguments) -> Point {
    match (requested.until_entry, requested.until) {
        (Some(entry), _) => Point::Entry(entry),
        (None, Some(at)) => Point::Time(LogTime(at.as_millisecond().unsigned_abs())),
        (None, None) => Point::Newest,
    }
}

fn backup_failure(from: &Path, error: &BackupError) -> Failure {
    Failure::start(format!("{}: {}", from.display(), error_chain(error)))
}

fn describe_point(reached: BackupPosition) -> String {
    format!("{}, log entry {}", reached.at, reached.entry)
}

/// Returns a callback that prints the current step once a second.
pub(super) fn progress_printer() -> impl FnMut(&str) + Send {
    let (started, mut printed) = (Instant::now(), 0);
    move |step: &str| {
        let seconds = started.elapsed().as_secs();
        if std::mem::replace(&mut printed, seconds) < seconds {
            eprintln!("{seconds:>5} s  {step}");
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn backup_counts_as_removed_only_after_it_has_existed() {
        let dir = tempfile::tempdir().expect("a directory");
        let (file, limit) = (dir.path().join(IDENTITY), PRESENCE_INTERVAL * 5);
        let mut removed = Box::pin(until_removed(&file));
        timeout(limit, &mut removed).await.expect_err("it is not written yet");
        std::fs::write(&file, "").expect("written");
        timeout(limit, &mut removed).await.expect_err("it exists");
        std::fs::remove_file(&file).expect("removed");
        timeout(limit, &mut removed).await.expect("the removal is noticed");
    }
}
