//! Work orders, as staff see them.

use crate::routes::Pages;

pub(super) fn pages() -> Pages {
    Vec::new()
}
