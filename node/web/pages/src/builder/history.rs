//! The history of a conversation.

use askama::Template;
use askama::filters::HtmlSafe;

/// Messages and events, oldest first. Subscriber pages show it too.
#[derive(Template)]
#[template(path = "portal/history.html")]
pub struct History {
    pub(crate) items: Vec<HistoryItem>,
}

impl HtmlSafe for History {}

/// A message or an event.
pub(crate) struct HistoryItem {
    pub(crate) author: String,
    /// The name of the event; empty for a plain message.
    pub(crate) event: &'static str,
    /// The time, as it is shown.
    pub(crate) time: String,
    /// A badge that names the readers; empty if the customer reads it.
    pub(crate) readers: &'static str,
    /// Texts, which keep their line breaks.
    pub(crate) paragraphs: Vec<String>,
    /// The label and the URL of a file.
    pub(crate) file: Option<(String, String)>,
}
