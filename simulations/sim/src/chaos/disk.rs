//! A small tmpfs for one node, which can be filled without affecting other file systems.

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};

use mpss_harness::processes::reaper;
use rustix::mount::{MountFlags, UnmountFlags};

/// Block sizes for writing ballast, in bytes: large blocks first, then small ones for the remainder.
const BLOCKS_BYTES: [usize; 2] = [1 << 20, 4 << 10];

/// A mounted tmpfs, unmounted on drop.
#[derive(Debug)]
pub struct SmallDisk {
    path: PathBuf,
}

impl SmallDisk {
    /// Creates the directory `path` and mounts a tmpfs of `bytes` on it.
    ///
    /// # Errors
    /// If the directory cannot be created or mounting is not permitted; the message names the remedy.
    pub fn mount(path: &Path, bytes: u64) -> Result<Self, String> {
        fs::create_dir_all(path).map_err(|error| format!("{}: {error}", path.display()))?;
        let options = std::ffi::CString::new(format!("size={bytes},mode=0700")).expect("digits and letters");
        rustix::mount::mount("mpss-chaos", path, "tmpfs", MountFlags::empty(), Some(options.as_c_str())).map_err(
            |error| {
                format!(
                    "fault disk-full: no small disk can be mounted at {}: {error}. It takes root (CAP_SYS_ADMIN); \
                     leave disk-full out of --faults to go without",
                    path.display()
                )
            },
        )?;
        reaper::unmount_on_exit(path);
        Ok(Self { path: path.into() })
    }

    /// Fills all free space with ballast. Must be repeated while the node frees space.
    ///
    /// # Errors
    /// If writing fails for a reason other than a full disk.
    pub fn fill(&self) -> Result<(), String> {
        let describe = |error: std::io::Error| format!("{}: {error}", self.ballast().display());
        fs::create_dir_all(self.ballast_dir()).or_else(ignore_storage_full).map_err(describe)?;
        let mut ballast = match File::options().create(true).append(true).open(self.ballast()) {
            Ok(ballast) => ballast,
            Err(error) => return ignore_storage_full(error).map_err(describe),
        };
        for block in BLOCKS_BYTES {
            let zeros = vec![0; block];
            loop {
                // A partial write is fine, since it also consumes space.
                match ballast.write_all(&zeros) {
                    Ok(()) => {}
                    Err(error) => {
                        ignore_storage_full(error).map_err(describe)?;
                        break;
                    }
                }
            }
        }
        Ok(())
    }

    /// Frees the space by removing the ballast.
    ///
    /// # Errors
    /// If the ballast cannot be removed.
    pub fn empty(&self) -> Result<(), String> {
        match fs::remove_dir_all(self.ballast_dir()) {
            Ok(()) => Ok(()),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            Err(error) => Err(format!("{}: {error}", self.ballast_dir().display())),
        }
    }

    /// Returns the ballast's directory. It is a subdirectory because the node inspects the files in its data directory.
    fn ballast_dir(&self) -> PathBuf {
        self.path.join("ballast")
    }

    fn ballast(&self) -> PathBuf {
        self.ballast_dir().join("zeros")
    }
}

fn ignore_storage_full(error: std::io::Error) -> std::io::Result<()> {
    if error.kind() == ErrorKind::StorageFull { Ok(()) } else { Err(error) }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // Lazy unmount: it completes when the last file is closed. The reaper retries if this fails.
        let _ = rustix::mount::unmount(&self.path, UnmountFlags::DETACH);
    }
}
