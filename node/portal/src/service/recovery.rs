//! Loss reports, identity checks, password resets and unlocks.

use crate::routes::Pages;

pub(super) fn pages() -> Pages {
    Vec::new()
}
