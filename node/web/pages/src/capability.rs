//! What one capability adds to a node.

use mpss_api::access::Route;
use mpss_core::supervision::LeaderJob;

use crate::navigation::Link;
use crate::page::Page;
use crate::task::Task;

/// The endpoints, pages and jobs of one capability. Each crate in `node/capabilities` exports one, and the server lists them.
pub struct Capability {
    /// Returns the endpoints.
    pub routes: fn() -> Vec<Route>,
    /// Returns the console's pages.
    pub pages: fn() -> Vec<Page>,
    /// The links in the console's sidebar.
    pub navigation: &'static [Link],
    /// Returns the tasks that have a form in the console.
    pub tasks: fn() -> Vec<Task>,
    /// The jobs that a province's leader runs.
    pub jobs: &'static [LeaderJob],
}
