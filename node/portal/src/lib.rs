//! Web pages: the subscriber portal, and the console for staff and merchants. They need no JavaScript and fit screens
//! from 240 pixels up.
//!
//! ```text
//!  guard ─▶ route ─▶ PageRequest (language, session, form, CSRF check) ─▶ handler ─▶ API, in process
//!                                                          └─▶ 403           └─▶ HTML, cookies, headers
//! ```
//!
//! Handlers contain no business rules: they call the API in process, as the session's user, and show only that user's
//! records. See `docs/decisions/0406-portals.md` for the design and its limits.
//!
//! The request extractor, the layout and the page builder are in `mpss-pages`.

mod console;
mod corporate;
pub mod embed;
mod field_labels;
mod finance;
mod merchant;
mod operations;
mod operator;
mod reviewer;
mod routers;
mod service;
mod subscriber;
mod terms;

#[cfg(test)]
mod tests;

pub use routers::{router, with_staff_pages};
