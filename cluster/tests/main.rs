//! Replication tests: groups of replicas on virtual time.
//!
//! All files of this directory form one test binary, which is faster to build than several.

#![expect(clippy::disallowed_methods, reason = "tests do not run in the simulator")]

mod backup;
mod blobs;
mod cold_rows;
mod disk_space;
mod encryption;
mod faulty_replica;
mod file_repair;
mod journal;
mod leadership;
mod membership;
mod outcomes;
mod slow_links;
mod smoke;
mod snapshots;
mod support;
mod suspect_log;
mod versions;
