//! Rows of state version 7, apart from the others, so that a snapshot of a lower version ends before them.

use serde::{Deserialize, Serialize};

use crate::audit::AuditRows;
use crate::directory::Directory;
use crate::staff::StaffRows;

/// The rows of state version 7.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct RowsV7 {
    pub(crate) staff: StaffRows,
    pub(crate) audit: AuditRows,
    pub(crate) directory: std::sync::Arc<Directory>,
}
