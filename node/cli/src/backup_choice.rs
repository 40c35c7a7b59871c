//! Chooses among the backups in `backup.dir`, which holds one for each replica of each group that a province has had.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use mpss_cluster::backup::{BackupPosition, SKIPPED_ENTRIES, entry_in_name};

use super::exit::Failure;
use super::printer::Printer;

/// Returns the newest valid backup of the newest group below `parent` and its end, or `None` if `parent` holds no
/// backups. `verify` reads one backup. Prints what it finds in each.
///
/// # Errors
/// Fails if a backup cannot be listed, if the province is ambiguous, or if the newest group has no valid backup: an
/// earlier group's would roll back much more, so the operator must name it. Also fails if an earlier group went on for
/// longer than the newest, as after a drill that wrote to the same directory.
pub(super) fn choose(
    parent: &Path,
    province: Option<&str>,
    printer: &mut Printer,
    mut verify: impl FnMut(&Path) -> Result<BackupPosition, Failure>,
) -> Result<Option<(PathBuf, BackupPosition)>, Failure> {
    let mut names = names_in(parent).unwrap_or_default();
    names.retain(|name| province_of(name).is_some());
    let Some(first) = names.first() else { return Ok(None) };
    let wanted = province.or(province_of(first)).unwrap_or_default();
    let (own, others): (Vec<_>, Vec<_>) = names.iter().partition(|name| province_of(name) == Some(wanted));
    if province.is_none() && !others.is_empty() {
        let reason = "holds backups of several provinces; use --config, or name one backup";
        return Err(Failure::usage(format!("{} {reason}", parent.display())));
    }
    let mut backups = Vec::new();
    for dir in own.into_iter().map(|name| parent.join(name)) {
        let files = names_in(&dir).map_err(|error| Failure::start(format!("{}: {error}", dir.display())))?;
        backups.push((dir, files.iter().filter_map(|file| entry_in_name(file)).max().unwrap_or(0)));
    }
    // A restore skips far more entries than the backups of one group differ by.
    let highest = backups.iter().map(|(_, entry)| *entry).max().unwrap_or(0);
    let (mut valid, mut earlier) = (Vec::new(), Vec::new());
    for (dir, entry) in backups {
        if entry < highest.saturating_sub(SKIPPED_ENTRIES / 2) {
            printer.line(format!("skipped: {} is of an earlier group", dir.display()));
            earlier.push(dir);
            continue;
        }
        match verify(&dir) {
            Ok(end) => {
                printer.line(format!("valid: {} ends at {}, log entry {}", dir.display(), end.at, end.entry));
                valid.push((dir, end));
            }
            Err(failure) => printer.line(format!("skipped: {failure}")),
        }
    }
    // Two restores of one backup have similar entry numbers, so the time decides first.
    let Some(newest) = valid.into_iter().max_by_key(|(_, end)| (end.at, end.entry)) else {
        let remedy = "name one backup with --from (docs/how-to/restore.md, Damaged backups)";
        let parent = parent.display();
        return Err(Failure::start(format!(
            "{parent} has no valid backup of province {wanted}'s newest group; {remedy}"
        )));
    };
    for dir in earlier.iter().filter(|dir| may_have_changed_after(dir, newest.1)) {
        if let Some(end) = verify(dir).ok().filter(|end| end.at > newest.1.at) {
            return Err(Failure::start(format!(
                "{} ends at {}, later than {} of a restored group, which ends at {}; name one backup with --from",
                dir.display(),
                end.at,
                newest.0.display(),
                newest.1.at
            )));
        }
    }
    printer.line(format!("chosen: {}", newest.0.display()));
    Ok(Some(newest))
}

/// Returns `false` if every file in `dir` is older than `end`, which saves reading them. A copy has new times.
fn may_have_changed_after(dir: &Path, end: BackupPosition) -> bool {
    let limit = UNIX_EPOCH + Duration::from_millis(end.at.0);
    let is_older =
        |name: &String| dir.join(name).metadata().and_then(|file| file.modified()).is_ok_and(|at| at < limit);
    !names_in(dir).is_ok_and(|names| names.iter().all(is_older))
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
    use mpss_domain::LogTime;

    use super::*;

    /// Chooses for province 44 among backups with a name, a last entry, and the time of that entry if they are valid.
    fn chosen(backups: &[(&str, u64, Option<u64>)]) -> Result<Option<String>, Failure> {
        let parent = tempfile::tempdir().expect("a directory");
        for (name, entry, _) in backups {
            fs::create_dir(parent.path().join(name)).expect("created");
            fs::write(parent.path().join(name).join(format!("log-{entry:016x}")), "").expect("written");
        }
        let verify = |dir: &Path| {
            let (_, entry, at) = backups.iter().find(|(name, ..)| dir.ends_with(name)).expect("one of them");
            let end = at.map(|at| BackupPosition { entry: *entry, at: LogTime(at), digest: 0 });
            end.ok_or_else(|| Failure::start("damaged"))
        };
        let found = choose(parent.path(), Some("44"), &mut Printer::to(Box::new(io::sink())), verify)?;
        Ok(found.map(|(dir, _)| dir.file_name().expect("a name").to_string_lossy().into_owned()))
    }

    #[test]
    fn newest_valid_backup_of_the_province_is_chosen() {
        let backups = [("44-1-a", 7, Some(70)), ("44-2-b", 8, Some(80)), ("44-3-c", 9, None), ("51-1-d", 99, Some(99))];
        assert_eq!(chosen(&backups), Ok(Some("44-2-b".to_owned())));
        assert_eq!(chosen(&[("blobs", 1, None)]), Ok(None));
    }

    #[test]
    fn later_of_two_restores_is_chosen_although_it_has_fewer_entries() {
        let backups = [("44-4-a", SKIPPED_ENTRIES + 900, Some(70)), ("44-7-b", SKIPPED_ENTRIES + 9, Some(80))];
        assert_eq!(chosen(&backups), Ok(Some("44-7-b".to_owned())));
    }

    #[test]
    fn earlier_group_never_stands_in_for_a_damaged_newest_group() {
        let failure = chosen(&[("44-1-a", 9, Some(70)), ("44-4-b", SKIPPED_ENTRIES + 5, None)]).expect_err("damaged");
        assert!(failure.message.contains("no valid backup"), "{failure}");
    }

    #[test]
    fn restored_group_is_chosen_only_if_it_outlasted_the_earlier_one() {
        let choice = |at| chosen(&[("44-1-a", 9, Some(at)), ("44-4-b", SKIPPED_ENTRIES + 5, Some(80))]);
        assert_eq!(choice(70), Ok(Some("44-4-b".to_owned())));
        assert!(choice(90).is_err_and(|failure| failure.message.contains("name one backup")));
    }
}
