//! What the capabilities add to the console.

use std::sync::LazyLock;

use axum::http::Extensions;

use crate::capability::Capability;
use crate::navigation::Link;
use crate::portal::Contents;
use crate::task::Tasks;

/// The contents of the console, which are the same for all nodes of a process.
pub struct SiteMap {
    /// The capabilities with their pages and links.
    pub capabilities: &'static [Capability],
    /// The tasks of the capabilities. Built on first use, so that a node starts without them.
    pub tasks: LazyLock<Tasks>,
}

impl SiteMap {
    /// Returns the links of all capabilities.
    pub fn links(&self) -> impl Iterator<Item = &'static Link> + use<> {
        self.capabilities.iter().flat_map(|capability| capability.navigation)
    }

    /// Returns what the pages of a listener need from this map.
    pub fn contents(&'static self) -> Contents {
        let mut extensions = Extensions::new();
        extensions.insert(&self.tasks);
        Contents { links: self.links().collect(), extensions }
    }
}
