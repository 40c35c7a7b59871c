//! Chooses the newest data among backups and the data directories of surviving replicas. `backup.dir` holds one backup
//! for each replica of each group that a province has had.

use std::cmp::Reverse;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use mpss_cluster::backup::{BackupPosition, LogEnd, Point, SKIPPED_ENTRIES, entry_in_name};
use mpss_domain::LogTime;

use super::exit::Failure;
use super::printer::Printer;

/// Sources that end within this time of each other are taken for replicas of one group, in ms.
const SAME_GROUP_MS: u64 = 60_000;
const NAME_ONE: &str = "run `mpss backup restore --only-from --from DIR` with the source that you want";

/// A backup, or the data directory of a stopped replica.
#[derive(Debug)]
pub(super) struct Source {
    pub(super) dir: PathBuf,
    /// `true` if the operator has named this very directory.
    is_named: bool,
}

pub(super) fn is_data_dir(dir: &Path) -> bool {
    dir.join("identity").exists() || dir.join("disks").exists()
}

/// Returns the sources that `named` stand for, and the backups of `province` in `backup_dir`, each once.
///
/// # Errors
/// Fails if the province is ambiguous or there is no source. Also fails if there is a `backup_dir` but no backup: its
/// share may not be mounted, and a survivor may have been behind.
pub(super) fn list(
    named: &[PathBuf],
    backup_dir: Option<&Path>,
    province: Option<&str>,
) -> Result<Vec<Source>, Failure> {
    let mut sources = Vec::new();
    for dir in named {
        match backups_in(dir, province)? {
            Some(backups) => sources.extend(backups),
            None => sources.push(Source { dir: dir.clone(), is_named: true }),
        }
    }
    if let Some(dir) = backup_dir {
        sources.extend(backups_in(dir, province)?.unwrap_or_default());
        if sources.iter().all(|source| is_data_dir(&source.dir)) {
            return Err(Failure::usage(format!(
                "setting backup.dir: {} has no backup of this province. Mount the backups there, or name them with --from. \
                 To restore a data directory that may be older than they are, add --only-from",
                dir.display()
            )));
        }
    }
    let mut seen = std::collections::BTreeSet::new();
    sources.retain(|source| seen.insert(fs::canonicalize(&source.dir).unwrap_or_else(|_| source.dir.clone())));
    if sources.is_empty() {
        return Err(Failure::usage("--from must name a backup or a data directory of this province"));
    }
    Ok(sources)
}

/// Removes the backups that a restored group has written after the group of the named sources.
///
/// # Errors
/// Fails if a source cannot be listed, or no named one has a log.
pub(super) fn without_later_groups(sources: Vec<Source>) -> Result<Vec<Source>, Failure> {
    let entries = sources.iter().map(|source| highest_entry_in_names(&source.dir)).collect::<Result<Vec<_>, _>>()?;
    let named = sources.iter().zip(&entries).filter(|(source, _)| source.is_named).filter_map(|(_, entry)| *entry);
    let highest = named.max().ok_or_else(|| Failure::usage("--same-group: --from must name one backup"))?;
    let is_kept = |entry: &Option<u64>| entry.is_some_and(|entry| entry < highest + SKIPPED_ENTRIES / 2);
    Ok(sources.into_iter().zip(entries).filter(|(_, entry)| is_kept(entry)).map(|(source, _)| source).collect())
}

/// Returns the backups of `province` below `parent`, or `None` if it holds no backup of any province.
fn backups_in(parent: &Path, province: Option<&str>) -> Result<Option<Vec<Source>>, Failure> {
    let mut names = match names_in(parent) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        names => names.map_err(|error| Failure::start(format!("{}: {error}", parent.display())))?,
    };
    names.retain(|name| province_of(name).is_some());
    let Some(first) = names.first() else { return Ok(None) };
    let wanted = province.or(province_of(first));
    let (own, others): (Vec<_>, Vec<_>) = names.iter().partition(|name| province_of(name) == wanted);
    if province.is_none() && !others.is_empty() {
        let reason = "holds backups of several provinces; use --config, or name one backup";
        return Err(Failure::usage(format!("{} {reason}", parent.display())));
    }
    Ok(Some(own.into_iter().map(|name| Source { dir: parent.join(name), is_named: false }).collect()))
}

/// Returns the sources of the newest group with their ends, the newest first, and prints each.
///
/// # Errors
/// Fails if a source that may be the newest cannot be read, unless `to` is an earlier point. Also
/// fails if an earlier group went on for longer than the newest, as after a drill that wrote to the same directory, or
/// if the newest source seems to be of an empty province.
pub(super) fn rank(
    sources: Vec<Source>,
    to: Point,
    printer: &mut Printer,
    mut read_end: impl FnMut(&Path) -> Result<LogEnd, Failure>,
) -> Result<Vec<(PathBuf, LogEnd)>, Failure> {
    let entries = sources.iter().map(|source| highest_entry_in_names(&source.dir)).collect::<Result<Vec<_>, _>>()?;
    // A restore skips far more entries than the sources of one group differ by.
    let first_of_group =
        entries.iter().flatten().max().map_or(0, |highest| highest.saturating_sub(SKIPPED_ENTRIES / 2));
    let (mut ranked, mut earlier) = (Vec::new(), Vec::new());
    for (Source { dir, is_named }, entry) in sources.into_iter().zip(entries) {
        if entry.unwrap_or(first_of_group) < first_of_group {
            printer.line(format!("skipped: {} is of an earlier group", dir.display()));
            earlier.push(dir);
            continue;
        }
        match read_end(&dir) {
            Ok(end) => {
                printer.line(format!("found: {} {}", dir.display(), describe_end(end)));
                ranked.push((dir, end));
            }
            Err(failure) if is_named || (entry.is_some() && to == Point::Newest) => {
                return Err(Failure { message: format!("{failure}\nTo do without it, {NAME_ONE}"), ..failure });
            }
            Err(failure) => printer.line(format!("skipped: {failure}")),
        }
    }
    // Two restores of one backup have similar terms and entries, so the time tells them apart. Within a group Raft's
    // order decides, because a deposed leader can have later entries that were never acknowledged.
    let latest = ranked.iter().map(|(_, end)| end.at).max().unwrap_or_default();
    ranked.sort_by_key(|(dir, end)| {
        (latest.ms_since(end.at).max(SAME_GROUP_MS), Reverse((end.term, end.entry)), is_data_dir(dir))
    });
    let Some((newest, end)) = ranked.first() else {
        return Err(Failure::start(format!("no source of the province's newest group can be read; {NAME_ONE}")));
    };
    let is_longer = |other: &LogEnd| suggests_empty_start(LogEnd { at: latest, ..*end }, *other);
    if let Some((dir, _)) = ranked.iter().find(|(_, other)| first_of_group == 0 && is_longer(other)) {
        return Err(Failure::start(format!(
            "{} ends last, but has fewer entries than {}: its node may have been started without a restore; {NAME_ONE}",
            newest.display(),
            dir.display()
        )));
    }
    let changed = earlier.iter().filter(|dir| may_have_changed_after(dir, end.at));
    let last = changed.filter_map(|dir| Some((read_end(dir).ok()?.at, dir))).max();
    if let Some((at, dir)) = last.filter(|(at, _)| *at > end.at) {
        return Err(Failure::start(format!(
            "{} ends at {at}, later than {} of a restored group, which ends at {}; {NAME_ONE}",
            dir.display(),
            newest.display(),
            end.at
        )));
    }
    Ok(ranked)
}

/// Returns `true` if `end` is much later than `other` but has fewer entries, like a node started without a restore.
fn suggests_empty_start(end: LogEnd, other: LogEnd) -> bool {
    other.entry > end.entry && end.at.ms_since(other.at) > SAME_GROUP_MS
}

/// Checks that no damage hides newer entries than the first of the `ranked` sources has, unless `to` is an earlier point.
///
/// # Errors
/// Fails with the damage that `verify` finds in such a source.
pub(super) fn check_no_hidden_entries(
    ranked: &[(PathBuf, LogEnd)],
    to: Point,
    verify: impl FnOnce(&Path) -> Result<BackupPosition, Failure>,
) -> Result<(), Failure> {
    let end = ranked[0].1;
    let may_be_newer = |other: &LogEnd| other.written.is_none_or(|written| written > other.entry.max(end.entry));
    let Some((dir, _)) = ranked.iter().find(|(_, other)| to == Point::Newest && may_be_newer(other)) else {
        return Ok(());
    };
    Err(Failure::start(format!(
        "{}\n{} may have had the newest data. Try `mpss data verify --merge`, or {NAME_ONE}",
        verify(dir).err().map(|failure| failure.message).unwrap_or_default(),
        dir.display()
    )))
}

/// Returns the first of the `ranked` sources that `verify` accepts, and the verified position. Unless `to` is an
/// earlier point, only those that end like the first one count.
///
/// # Errors
/// Fails with the damage of the first source if none is accepted.
pub(super) fn first_valid(
    ranked: &[(PathBuf, LogEnd)],
    to: Point,
    mut verify: impl FnMut(&Path) -> Result<BackupPosition, Failure>,
) -> Result<(PathBuf, BackupPosition), Failure> {
    let position = |end: &LogEnd| (end.term, end.entry, end.at);
    let mut damage = None;
    for (dir, _) in ranked.iter().filter(|(_, end)| to != Point::Newest || position(end) == position(&ranked[0].1)) {
        match verify(dir) {
            Ok(reached) => return Ok((dir.clone(), reached)),
            Err(failure) => damage = damage.or(Some(failure.message)),
        }
    }
    let damage = damage.unwrap_or_default();
    Err(Failure::start(format!("{damage}\nThis source has the newest data. To use an older one, {NAME_ONE}")))
}

/// Returns the source that a restore takes: the [`first_valid`] of `all`, or else the newest if `allows_damage`.
///
/// # Errors
/// Those of [`rank`], [`check_no_hidden_entries`] and [`first_valid`]. Also fails if that source may be of a restored
/// group that was never opened, and `all` has another group. Such a group writes the newest backups without serving, so
/// taking them would silently repeat the loss of its restore.
pub(super) fn choose(
    all: Vec<Source>,
    to: Point,
    allows_damage: bool,
    printer: &mut Printer,
    read_end: impl Fn(&Path) -> Result<LogEnd, Failure>,
    verify: impl Fn(&Path) -> Result<BackupPosition, Failure>,
) -> Result<PathBuf, Failure> {
    let dirs: Vec<_> = all.iter().map(|source| source.dir.clone()).collect();
    let ranked = rank(all, to, printer, &read_end)?;
    check_no_hidden_entries(&ranked, to, &verify)?;
    let (newest, end) = &ranked[0];
    let has_only_newest_group = ranked.len() == dirs.len();
    let doubt = match first_valid(&ranked, to, &verify) {
        Ok((dir, BackupPosition { closed_at: None, .. })) => return Ok(dir),
        Ok((dir, BackupPosition { closed_at, .. })) => {
            let is_same_restore = |other: &PathBuf| verify(other).is_ok_and(|found| found.closed_at == closed_at);
            if has_only_newest_group && dirs.iter().all(|other| *other == dir || is_same_restore(other)) {
                return Ok(dir);
            }
            "is of a restored group that was still closed"
        }
        Err(_) if allows_damage => {
            let is_near = |other: &LogEnd| other.entry >= SKIPPED_ENTRIES && end.at.ms_since(other.at) <= SAME_GROUP_MS;
            if end.entry < SKIPPED_ENTRIES || (has_only_newest_group && ranked.iter().all(|(_, other)| is_near(other)))
            {
                return Ok(newest.clone());
            }
            "is damaged, and of a restored group that may never have been opened"
        }
        Err(failure) => return Err(failure),
    };
    Err(Failure::start(format!(
        "the newest source {doubt}. A closed group has only the transactions of its own source, so take the newest \
         source that has served, unless that one is lost:\n{}To choose, {NAME_ONE}",
        describe_sources(&dirs, read_end, verify)
    )))
}

/// Returns a line for each of `dirs` that says whether its group has served, and until when.
fn describe_sources(
    dirs: &[PathBuf],
    read_end: impl Fn(&Path) -> Result<LogEnd, Failure>,
    verify: impl Fn(&Path) -> Result<BackupPosition, Failure>,
) -> String {
    let ends: Vec<_> = dirs.iter().map(|dir| read_end(dir).ok()).collect();
    let may_be_empty = |end: LogEnd| {
        let mut original = ends.iter().flatten().filter(|other| other.entry < SKIPPED_ENTRIES);
        original.any(|other| suggests_empty_start(end, *other))
    };
    let describe = |dir: &Path, end: LogEnd| {
        let ending = describe_end(end);
        if may_be_empty(end) {
            return format!("may be an empty province that was started without a restore; it {ending}");
        }
        match if end.entry < SKIPPED_ENTRIES { Ok(None) } else { verify(dir).map(|found| found.closed_at) } {
            Ok(None) => format!("has served, and {ending}"),
            // The point is only a limit, because the source of that restore may have been closed too.
            Ok(Some(point)) => format!("was still closed; its own source was restored as of {point}"),
            Err(_) => format!("cannot be verified, and has served only if you opened its restored group; it {ending}"),
        }
    };
    let lines = dirs.iter().zip(&ends).map(|(dir, end)| {
        format!("  {} {}\n", dir.display(), end.map_or_else(|| "cannot be read".to_owned(), |end| describe(dir, end)))
    });
    lines.collect()
}

fn describe_end(end: LogEnd) -> String {
    let is = if end.written == Some(end.entry) { "ends at" } else { "is damaged, and readable up to" };
    format!("{is} {}, log entry {}", end.at, end.entry)
}

/// Returns the highest log index in the names of a source's log files and snapshots, if it has any.
fn highest_entry_in_names(dir: &Path) -> Result<Option<u64>, Failure> {
    let mut names = names_in(dir).map_err(|error| Failure::start(format!("{}: {error}", dir.display())))?;
    names.extend(names_in(&dir.join("snapshots")).unwrap_or_default());
    Ok(names.iter().filter_map(|name| entry_in_name(name)).max())
}

/// Returns `false` if every file of a backup is older than `time`, which saves reading them. A copy has new times.
fn may_have_changed_after(dir: &Path, time: LogTime) -> bool {
    let limit = UNIX_EPOCH + Duration::from_millis(time.0);
    let is_older =
        |name: &String| dir.join(name).metadata().and_then(|file| file.modified()).is_ok_and(|at| at < limit);
    is_data_dir(dir) || !names_in(dir).is_ok_and(|names| names.iter().all(is_older))
}

fn names_in(dir: &Path) -> io::Result<Vec<String>> {
    let names = fs::read_dir(dir)?.map(|entry| entry.map(|entry| entry.file_name().to_string_lossy().into_owned()));
    let mut names = names.collect::<io::Result<Vec<_>>>()?;
    names.sort();
    Ok(names)
}

/// Returns the province code in the name of a backup, such as `44-1-5f0c2d7e91a3b846`.
fn province_of(name: &str) -> Option<&str> {
    let (province, rest) = name.split_once('-')?;
    let (number, id) = rest.split_once('-')?;
    let is_backup = province.len() == 2 && number.parse::<u64>().is_ok() && u64::from_str_radix(id, 16).is_ok();
    is_backup.then_some(province)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A source: its name, the term and index of its last entry, and that entry's time in seconds. A name that starts
    /// with `data` is a named data directory; one that ends in `bad` is damaged, one in `dead` is unreadable,
    /// one in `ca` has 100 more entries after a damaged one, and one in `c105ed` is closed after a restore to second 50.
    type Row = (&'static str, u64, u64, u64);

    /// Returns the name of the source that is chosen for province 44, or the error message.
    fn chosen_for(to: Point, allows_damage: bool, rows: &[Row]) -> Result<String, String> {
        let parent = tempfile::tempdir().expect("a directory");
        let mut named = Vec::new();
        for (name, _, entry, _) in rows {
            let dir = parent.path().join(name);
            fs::create_dir(&dir).expect("created");
            fs::write(dir.join(format!("log-{entry:016x}")), "").expect("written");
            if name.starts_with("data") {
                fs::write(dir.join("identity"), "").expect("written");
                named.push(dir);
            }
        }
        let row_of = |dir: &Path| *rows.iter().find(|(name, ..)| dir.ends_with(name)).expect("one of them");
        let read_end = |dir: &Path| match row_of(dir) {
            (name, ..) if name.ends_with("dead") => Err(Failure::start("unreadable")),
            (name, term, entry, seconds) => {
                let written = Some(if name.ends_with("ca") { entry + 100 } else { entry });
                Ok(LogEnd { term, entry, at: LogTime(seconds * 1_000), written })
            }
        };
        let verify = |dir: &Path| match row_of(dir) {
            (name, ..) if name.ends_with("bad") => Err(Failure::start("damaged")),
            (name, _, entry, _) => {
                let closed_at = name.ends_with("c105ed").then_some(LogTime(50_000));
                Ok(BackupPosition { entry, at: LogTime(0), digest: 0, closed_at })
            }
        };
        let mut printer = Printer::to(Box::new(io::sink()));
        let dir = list(&named, Some(parent.path()), Some("44"))
            .and_then(|sources| choose(sources, to, allows_damage, &mut printer, read_end, verify))
            .map_err(|failure| failure.message)?;
        Ok(dir.file_name().expect("a name").to_string_lossy().into_owned())
    }

    #[track_caller]
    fn assert_chosen(rows: &[Row], name: &str) {
        assert_eq!(chosen_for(Point::Newest, false, rows), Ok(name.to_owned()));
    }

    #[track_caller]
    fn assert_refused(rows: &[Row], reason: &str) {
        let result = chosen_for(Point::Newest, false, rows);
        assert!(result.as_ref().is_err_and(|message| message.contains(reason)), "{result:?}");
    }

    #[test]
    fn newest_of_the_survivors_and_the_provinces_backups_is_chosen() {
        let backups = [("44-1-a", 1, 7, 70), ("44-2-b", 1, 8, 80), ("51-1-d", 1, 99, 99)];
        for (entry, name) in [(7, "44-2-b"), (8, "44-2-b"), (9, "data")] {
            assert_chosen(&[backups.as_slice(), &[("data", 1, entry, entry * 10)]].concat(), name);
        }
    }

    #[test]
    fn same_group_keeps_a_newer_sibling_but_no_backup_of_the_restored_group() {
        let parent = tempfile::tempdir().expect("a directory");
        for (name, entry) in [("44-1-a", 100), ("44-2-a", 900), ("44-4-a", SKIPPED_ENTRIES + 900)] {
            fs::create_dir(parent.path().join(name)).expect("created");
            fs::write(parent.path().join(name).join(format!("log-{entry:016x}")), "").expect("written");
        }
        let sources = list(&[parent.path().join("44-1-a")], Some(parent.path()), Some("44"));
        let sources = sources.and_then(without_later_groups).expect("sources");
        let mut dirs: Vec<_> = sources.into_iter().map(|source| source.dir).collect();
        dirs.sort();
        assert_eq!(dirs, ["44-1-a", "44-2-a"].map(|name| parent.path().join(name)));
    }

    #[test]
    fn deposed_leader_with_a_longer_and_later_log_is_not_chosen() {
        assert_chosen(&[("data", 1, 20, 81), ("44-2-b", 2, 12, 80)], "44-2-b");
    }

    #[test]
    fn damaged_newest_source_is_replaced_only_by_an_equal_one_or_for_an_earlier_point() {
        assert_chosen(&[("44-1-bad", 1, 9, 90), ("44-2-b", 1, 9, 90)], "44-2-b");
        let rows = [("44-1-bad", 1, 9, 90), ("44-2-b", 1, 8, 80)];
        assert_refused(&rows, "damaged\nThis source has the newest data");
        assert_eq!(chosen_for(Point::Entry(5), false, &rows), Ok("44-2-b".to_owned()));
    }

    #[test]
    fn survivor_is_refused_if_it_is_unreadable_or_the_backups_are_missing() {
        assert_refused(&[("data-dead", 1, 9, 90), ("44-2-b", 1, 8, 80)], "unreadable");
        assert_refused(&[("data", 1, 9, 90), ("51-1-d", 1, 8, 80)], "add --only-from");
    }

    #[test]
    fn survivor_is_refused_if_a_damaged_backup_may_have_been_newer() {
        assert_refused(&[("data", 1, 9, 90), ("44-2-dead", 1, 8, 80)], "unreadable");
        assert_refused(&[("data", 1, 107, 90), ("44-2-ca", 1, 8, 80)], "may have had the newest data");
        assert_refused(&[("44-1-ca", 1, 8, 80), ("44-2-b", 1, 8, 80)], "may have had the newest data");
        assert_chosen(&[("data", 1, 108, 90), ("44-2-ca", 1, 8, 80)], "data");
    }

    #[test]
    fn empty_province_that_was_started_by_mistake_is_not_chosen() {
        assert_refused(&[("44-1-a", 3, 900, 70), ("44-4-b", 1, 9, 800)], "started without a restore");
    }

    #[test]
    fn later_of_two_restores_is_chosen_although_it_has_fewer_entries() {
        assert_chosen(&[("44-4-a", 3, SKIPPED_ENTRIES + 900, 70), ("44-7-b", 2, SKIPPED_ENTRIES + 9, 800)], "44-7-b");
    }

    #[test]
    fn restored_group_that_was_never_opened_is_chosen_only_if_there_is_no_other_group() {
        let closed = [("44-4-c105ed", 2, SKIPPED_ENTRIES + 6, 801), ("44-5-c105ed", 2, SKIPPED_ENTRIES + 5, 800)];
        assert_chosen(&closed, "44-4-c105ed");
        for (other, description) in [
            // The closed group may have been restored from another closed one, so its restore point proves nothing.
            (("44-1-a", 1, 9, 40), "has served, and ends at"),
            (("data", 1, 9, 790), "has served, and ends at"),
            (("44-1-ca", 1, 9, 40), "has served, and is damaged"),
            (("44-1-dead", 1, 9, 70), "cannot be read"),
            // Another restore of the same backup, which was opened and was lost at about the same time.
            (("44-7-a", 1, SKIPPED_ENTRIES + 900, 790), "has served, and ends at"),
            (("44-7-bad", 1, SKIPPED_ENTRIES + 900, 300), "cannot be verified, and has served only if you opened"),
        ] {
            assert_refused(&[closed.as_slice(), &[other]].concat(), &format!("{} {description}", other.0));
        }
    }

    #[test]
    fn list_of_sources_has_the_restore_point_and_marks_an_empty_province() {
        let rows = [
            ("44-7-c105ed", 2, SKIPPED_ENTRIES + 6, 900),
            ("44-1-a", 1, 90, 140),
            // Neither a sibling nor a restored group that has more entries and ends earlier makes a source empty.
            ("44-2-a", 1, 89, 141),
            ("44-8-a", 2, SKIPPED_ENTRIES + 3, 60),
            ("44-4-a", 1, 9, 400),
        ];
        assert_refused(&rows, "44-1-a has served");
        assert_refused(&rows, "44-2-a has served");
        assert_refused(&rows, "44-4-a may be an empty province");
        assert_refused(&rows, &format!("restored as of {}", LogTime(50_000)));
    }

    #[test]
    fn damaged_source_of_a_restored_group_is_tolerated_only_if_there_is_no_other_group() {
        let restored = [("44-4-bad", 2, SKIPPED_ENTRIES + 6, 801), ("44-5-bad", 2, SKIPPED_ENTRIES + 5, 800)];
        assert_eq!(chosen_for(Point::Newest, true, &restored), Ok("44-4-bad".to_owned()));
        let refused = chosen_for(Point::Newest, true, &[restored[0], ("44-1-a", 1, 9, 70)]);
        assert!(refused.as_ref().is_err_and(|message| message.contains("may never have been opened")), "{refused:?}");
        let original = [("44-1-bad", 1, 9, 800), ("44-2-a", 1, 8, 70)];
        assert_eq!(chosen_for(Point::Newest, true, &original), Ok("44-1-bad".to_owned()));
    }

    #[test]
    fn earlier_group_never_stands_in_for_an_unreadable_newest_group() {
        assert_refused(&[("44-1-a", 1, 9, 70), ("44-4-dead", 2, SKIPPED_ENTRIES + 5, 80)], "unreadable");
    }

    #[test]
    fn restored_group_is_chosen_only_if_it_outlasted_the_earlier_one() {
        let rows = |seconds| [("data", 1, 9, seconds), ("44-4-b", 2, SKIPPED_ENTRIES + 5, 80)];
        assert_chosen(&rows(70), "44-4-b");
        assert_refused(&rows(90), "later than");
        assert_refused(&[rows(90).as_slice(), &[("44-2-a", 1, 10, 91)]].concat(), "44-2-a ends at");
    }
}
