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
    /// The texts of the generated forms of the endpoints.
    pub labels: FormLabels,
    /// The jobs that a province's leader runs.
    pub jobs: &'static [LeaderJob],
}

/// The texts of generated forms that the OpenAPI document does not have.
pub struct FormLabels {
    /// Operation id and Chinese title, for operations that share their permission with others.
    pub titles: &'static [(&'static str, &'static str)],
    /// Operation id, Chinese and English label of the button that opens the form from another page.
    pub buttons: &'static [(&'static str, &'static str, &'static str)],
    /// `OPERATION/FIELD`, Chinese and English label. Other fields have their [common label](crate::field_labels).
    pub fields: &'static [(&'static str, &'static str, &'static str)],
}
