//! What `mpss simulate compose seed` has created. It is saved after each step, so that an interrupted run can continue.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::nation::{GroupPlan, read};
use crate::command_line::{Failure, ready_file};
use crate::factors::Factors;

/// The content of `seed.json` in the volume `admin`.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct SeedState {
    #[serde(skip)]
    path: PathBuf,
    groups: BTreeMap<String, GroupState>,
    /// Whether the portal's SP has its products.
    pub(super) has_shop: bool,
    pub(super) test_merchant: Option<TestMerchant>,
    /// Whether the first flow has passed. It is the last step.
    pub(super) is_accepted: bool,
}

/// The SP that `mpss accept` uses, with its key.
#[derive(Serialize, Deserialize)]
pub(super) struct TestMerchant {
    pub(super) id: String,
    pub(super) key_id: String,
    pub(super) secret: String,
}

/// The users, channels and subscribers of one group.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct GroupState {
    /// The factors of each user who has submitted the invitation's form, by name.
    pub(super) users: BTreeMap<String, Factors>,
    /// The token of the approved channel, which is also a cash agent; empty before the approval.
    pub(super) channel: String,
    /// How many phone numbers have been tried. One whose opening was interrupted is not used again.
    pub(super) numbers_used: usize,
    /// The number of the subscriber whose wallet is funded for the portal; empty before the top-up.
    pub(super) subscriber: String,
}

impl SeedState {
    /// Reads the state from the volume `admin`. It is empty before the first run.
    pub(super) fn load(admin: &Path) -> Result<Self, Failure> {
        let path = admin.join("seed.json");
        let saved = if path.exists() { serde_json::from_str(&read(&path)?) } else { Ok(Self::default()) };
        let saved = saved.map_err(|error| Failure::start(format!("{}: {error}", path.display())))?;
        Ok(Self { path, ..saved })
    }

    pub(super) fn save(&self) -> Result<(), Failure> {
        ready_file::write_private(&self.path, &json!(self))
    }

    pub(super) fn of(&mut self, plan: GroupPlan) -> &mut GroupState {
        self.groups.entry(plan.name.to_owned()).or_default()
    }
}
