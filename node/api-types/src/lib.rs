//! Request and response types of the public API, and its [`Client`].

mod amount;
mod attempts;
mod client;
mod request;
mod response;

pub use amount::{expect_fen, fen, yuan};
pub use attempts::AttemptLog;
pub use client::{Client, ClientError};
pub use request::Request;
pub use response::Response;
