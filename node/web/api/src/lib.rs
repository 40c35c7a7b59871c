//! The framework of the public API, which is HTTP with JSON under `/v1`: access control, route declarations, the request
//! extractor, and forwarding to another province or to the leader. The endpoints are in `node/capabilities`.
//!
//! ```text
//!  guard ─▶ access control ─▶ read body ─▶ validate ─▶ local? ─yes─▶ home │ serving ─▶ reply ─▶ response
//!                                                        └─no─▶ forward unchanged, at most once
//! ```
//!
//! A handler validates its request, proposes a command and renders the result; it contains no business rules. The
//! response to a write uses only immutable data (the request, the reply, and rows as of the reply's log index), so that
//! a replay returns the same bytes.
//!
//! Start at [`route!`], then [`api_request::ApiRequest`].

pub mod access;
pub mod admission;
pub mod api_request;
pub mod api_state;
pub mod attachments;
pub mod change_index;
pub mod cursor;
pub mod custody_cache;
pub mod delegation;
pub mod download;
pub mod errors;
pub mod forward;
pub mod html;
mod in_process_client;
pub mod leader;
pub mod line_results;
pub mod merged_page;
pub mod names;
pub mod opening;
pub mod payees;
pub mod recent_reads;
pub mod route_table;
pub mod samples;
pub mod submit;
pub mod upload;

pub use access::Listener;
pub use in_process_client::{ApiProblem, InProcessClient};
