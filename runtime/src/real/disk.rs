//! The real file system. Operations block and return completed futures, so they must be used from dedicated threads.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, FileExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures::future::ready;

use crate::disk::DirEntry;
use crate::{BoxFuture, Disk, DiskFile};

/// Name of the lock file, held by the process that has the directory open.
const LOCK_FILE: &str = ".lock";
const FILE_MODE: u32 = 0o600;

/// Sets the umask of the process to 0077, so that files created by libraries (sled) are private too.
pub fn restrict_umask() {
    rustix::process::umask(rustix::fs::Mode::RWXG | rustix::fs::Mode::RWXO);
}

/// An existing directory keeps its mode: an operator may have shared it with another process.
fn create_private_dir(path: &Path) -> io::Result<()> {
    fs::DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// A directory of the real file system. [`FileDisk::open`] locks it against other processes and other instances.
#[derive(Debug)]
pub struct FileDisk {
    path: PathBuf,
    /// Shared with all directories opened from this one, so the lock is held until the last is dropped.
    _lock: Arc<File>,
}

impl FileDisk {
    /// Opens and locks `path`, creating it if necessary.
    ///
    /// # Errors
    /// Fails if the directory cannot be created, or with `WouldBlock` if it is already locked.
    pub fn open(path: impl AsRef<Path>) -> io::Result<Self> {
        let path = path.as_ref().to_owned();
        create_private_dir(&path)?;
        let lock =
            OpenOptions::new().create(true).truncate(false).write(true).mode(FILE_MODE).open(path.join(LOCK_FILE))?;
        match lock.try_lock() {
            Ok(()) => Ok(Self { path, _lock: Arc::new(lock) }),
            Err(fs::TryLockError::WouldBlock) => Err(io::Error::new(
                io::ErrorKind::WouldBlock,
                format!("{} is in use by another process", path.display()),
            )),
            Err(fs::TryLockError::Error(source)) => Err(source),
        }
    }

    /// Opens `path` without locking it, to read files that another process may be appending to.
    ///
    /// # Errors
    /// [`io::ErrorKind::NotFound`] if the directory does not exist.
    pub fn open_to_read(path: impl AsRef<Path>) -> io::Result<Self> {
        let path = path.as_ref().to_owned();
        let dir = File::open(&path)?;
        Ok(Self { path, _lock: Arc::new(dir) })
    }

    fn file_path(&self, name: &str) -> io::Result<PathBuf> {
        if name.is_empty() || name.contains(['/', '\\', '\0']) || name == "." || name == ".." || name == LOCK_FILE {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, format!("{name:?} is not a valid file name")));
        }
        Ok(self.path.join(name))
    }

    fn open_file(&self, name: &str) -> io::Result<Arc<dyn DiskFile>> {
        let file = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .mode(FILE_MODE)
            .open(self.file_path(name)?)?;
        Ok(Arc::new(RealFile { file }))
    }

    fn create_file(&self, name: &str, mode: u32) -> io::Result<Arc<dyn DiskFile>> {
        let path = self.file_path(name)?;
        // Unlink and recreate instead of truncating: in a shared directory, the name may be a link to another file.
        match fs::remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        let file = OpenOptions::new().read(true).write(true).create_new(true).mode(mode).open(path)?;
        file.set_permissions(fs::Permissions::from_mode(mode))?;
        Ok(Arc::new(RealFile { file }))
    }

    fn names(&self) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in fs::read_dir(&self.path)? {
            let entry = entry?;
            if !entry.file_type()?.is_file() {
                continue;
            }
            // We never create names that are not UTF-8.
            if let Ok(name) = entry.file_name().into_string()
                && name != LOCK_FILE
            {
                names.push(name);
            }
        }
        names.sort();
        Ok(names)
    }

    fn read_entries(&self) -> io::Result<Vec<DirEntry>> {
        let mut entries = Vec::new();
        for entry in fs::read_dir(&self.path)? {
            let entry = entry?;
            let metadata = match entry.metadata() {
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                metadata => metadata?,
            };
            let name = entry.file_name();
            entries.push(DirEntry {
                name: name.to_string_lossy().into_owned(),
                is_file: metadata.is_file() && name.to_str().is_some_and(|name| self.file_path(name).is_ok()),
                bytes: metadata.len(),
                modified: metadata.modified().ok(),
            });
        }
        Ok(entries)
    }

    fn open_dir(&self, path: PathBuf) -> io::Result<Arc<dyn Disk>> {
        let missing = path.ancestors().take_while(|dir| !dir.is_dir()).count();
        create_private_dir(&path)?;
        for parent in path.ancestors().skip(1).take(missing) {
            File::open(parent)?.sync_all()?;
        }
        Ok(Arc::new(Self { path, _lock: self._lock.clone() }))
    }

    fn free(&self) -> io::Result<u64> {
        let stat = rustix::fs::statvfs(&self.path)?;
        Ok(stat.f_bavail.saturating_mul(stat.f_frsize))
    }
}

fn completed<'a, T: Send + 'a>(result: io::Result<T>) -> BoxFuture<'a, io::Result<T>> {
    Box::pin(ready(result))
}

impl Disk for FileDisk {
    fn open<'a>(&'a self, name: &'a str) -> BoxFuture<'a, io::Result<Arc<dyn DiskFile>>> {
        completed(self.open_file(name))
    }

    fn open_existing<'a>(&'a self, name: &'a str) -> BoxFuture<'a, io::Result<Arc<dyn DiskFile>>> {
        completed(
            self.file_path(name).and_then(File::open).map(|file| Arc::new(RealFile { file }) as Arc<dyn DiskFile>),
        )
    }

    fn create<'a>(&'a self, name: &'a str, mode: u32) -> BoxFuture<'a, io::Result<Arc<dyn DiskFile>>> {
        completed(self.create_file(name, mode))
    }

    fn list(&self) -> BoxFuture<'_, io::Result<Vec<String>>> {
        completed(self.names())
    }

    fn entries(&self) -> BoxFuture<'_, io::Result<Vec<DirEntry>>> {
        completed(self.read_entries())
    }

    fn rename<'a>(&'a self, from: &'a str, to: &'a str) -> BoxFuture<'a, io::Result<()>> {
        completed(self.file_path(from).and_then(|from| fs::rename(from, self.file_path(to)?)))
    }

    fn remove<'a>(&'a self, name: &'a str) -> BoxFuture<'a, io::Result<()>> {
        completed(self.file_path(name).and_then(fs::remove_file))
    }

    fn sync_dir(&self) -> BoxFuture<'_, io::Result<()>> {
        completed(File::open(&self.path).and_then(|dir| dir.sync_all()))
    }

    fn free_bytes(&self) -> BoxFuture<'_, io::Result<u64>> {
        completed(self.free())
    }

    fn total_bytes(&self) -> Option<u64> {
        rustix::fs::statvfs(&self.path).ok().map(|stat| stat.f_blocks.saturating_mul(stat.f_frsize))
    }

    fn subdir<'a>(&'a self, name: &'a str) -> BoxFuture<'a, io::Result<Arc<dyn Disk>>> {
        completed(self.file_path(name).and_then(|path| self.open_dir(path)))
    }

    fn dir_at<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, io::Result<Arc<dyn Disk>>> {
        completed(self.open_dir(self.path.join(path)))
    }

    fn path(&self) -> Option<PathBuf> {
        Some(self.path.clone())
    }
}

/// A file of a [`FileDisk`].
#[derive(Debug)]
pub struct RealFile {
    file: File,
}

impl DiskFile for RealFile {
    fn len(&self) -> BoxFuture<'_, io::Result<u64>> {
        completed(self.file.metadata().map(|metadata| metadata.len()))
    }

    fn read_at<'a>(&'a self, offset: u64, buffer: &'a mut [u8]) -> BoxFuture<'a, io::Result<()>> {
        completed(self.file.read_exact_at(buffer, offset))
    }

    fn write_at<'a>(&'a self, offset: u64, bytes: &'a [u8]) -> BoxFuture<'a, io::Result<()>> {
        completed(self.file.write_all_at(bytes, offset))
    }

    fn set_len(&self, bytes: u64) -> BoxFuture<'_, io::Result<()>> {
        completed(self.file.set_len(bytes))
    }

    fn sync(&self) -> BoxFuture<'_, io::Result<()>> {
        // `fdatasync`: the data and the metadata needed to read it, but not timestamps.
        completed(self.file.sync_data())
    }

    #[cfg(target_os = "linux")]
    fn evict_cache(&self) {
        let _ = rustix::fs::fadvise(&self.file, 0, None, rustix::fs::Advice::DontNeed);
    }
}

#[cfg(test)]
mod tests {
    use futures::executor::block_on;

    use super::*;

    #[test]
    fn file_operations_work_and_list_is_sorted() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let disk = FileDisk::open(dir.path().join("made")).expect("opens");
        block_on(async {
            let file = disk.open("b").await.expect("created");
            file.write_at(3, b"money").await.expect("written");
            file.sync().await.expect("synced");
            let mut bytes = [9_u8; 8];
            file.read_at(0, &mut bytes).await.expect("read");
            assert_eq!(&bytes, b"\0\0\0money");
            assert!(file.read_at(4, &mut bytes).await.is_err(), "past the end");
            file.set_len(4).await.expect("cut");
            assert_eq!(file.len().await.expect("length"), 4);
            disk.open("a").await.expect("created");
            disk.subdir("sub").await.expect("created").open("inner").await.expect("created");
            assert_eq!(disk.list().await.expect("listed"), ["a", "b"]);
            disk.rename("a", "b").await.expect("renamed over");
            disk.sync_dir().await.expect("synced");
            assert_eq!(disk.open("b").await.expect("opened").len().await.expect("length"), 0);
            disk.remove("b").await.expect("removed");
            assert!(disk.list().await.expect("listed").is_empty());
            assert!(disk.free_bytes().await.expect("free space") > 0);
        });
    }

    #[test]
    fn new_files_and_directories_are_private() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let disk = FileDisk::open(dir.path().join("data")).expect("opens");
        let records = block_on(disk.dir_at(Path::new("journal/records"))).expect("created");
        block_on(records.open("file")).expect("created");
        for path in ["data", "data/.lock", "data/journal", "data/journal/records", "data/journal/records/file"] {
            assert_eq!(fs::metadata(dir.path().join(path)).expect("exists").permissions().mode() & 0o077, 0, "{path}");
        }
    }

    #[test]
    fn open_directory_is_locked() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let first = FileDisk::open(dir.path()).expect("opens");
        let sub = block_on(first.subdir("sub")).expect("created");
        drop(first);
        let second = FileDisk::open(dir.path()).map(|_| ()).expect_err("the subdirectory holds the lock");
        assert_eq!(second.kind(), io::ErrorKind::WouldBlock);
        drop(sub);
        FileDisk::open(dir.path()).expect("opens again");
    }

    #[test]
    fn file_names_cannot_escape_directory() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let disk = FileDisk::open(dir.path()).expect("opens");
        for name in ["../x", "a/b", "", ".", "..", ".lock"] {
            assert!(block_on(disk.open(name)).is_err(), "{name:?}");
        }
    }

    #[tokio::test]
    #[allow(clippy::unwrap_used, reason = "a test")]
    async fn create_in_external_directory_sets_mode_and_ignores_symlink() {
        let (data, elsewhere) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let (path, other) = (elsewhere.path().join("billing/out"), elsewhere.path().join("other"));
        let dir = FileDisk::open(data.path()).unwrap().dir_at(&path).await.unwrap();
        assert_eq!(dir.open_existing("file").await.err().map(|error| error.kind()), Some(io::ErrorKind::NotFound));
        fs::write(&other, "untouched").unwrap();
        std::os::unix::fs::symlink(&other, path.join(".file")).unwrap();
        // The usual umask would remove the group's write permission.
        dir.create(".file", 0o660).await.unwrap().write_at(0, b"whole").await.unwrap();
        dir.rename(".file", "file").await.unwrap();
        assert_eq!(fs::metadata(path.join("file")).unwrap().permissions().mode() & 0o777, 0o660);
        assert_eq!(dir.open_existing("file").await.unwrap().len().await.unwrap(), 5);
        assert_eq!(fs::read_dir(&path).unwrap().count(), 1, "no lock file");
        assert_eq!(fs::read_to_string(other).unwrap(), "untouched");
    }
}
