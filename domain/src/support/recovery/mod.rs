//! Loss reports (挂失), identity checks and password resets.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct RecoveryRows {}
