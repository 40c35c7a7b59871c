//! Markdown as HTML and as plain text. An operator's articles appear on pages with sessions, so they are not trusted.

use pulldown_cmark::html::push_html;
use pulldown_cmark::{Event, HeadingLevel, Options, Parser, Tag, TagEnd};

/// The paths to which an article may link on the site that shows it. Any other link becomes text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LocalLinks {
    /// Every path; for an article on the site of its readers.
    All,
    /// Only other articles; for a public article in the console, which lacks the subscribers' pages.
    Articles,
}

fn parser(markdown: &str) -> Parser<'_> {
    Parser::new_ext(markdown, Options::ENABLE_TABLES)
}

/// Renders Markdown. Raw HTML is escaped, and an image or a link that is not allowed is reduced to its text.
pub(super) fn html(markdown: &str, links: LocalLinks) -> String {
    // For each open link, whether it is kept. An image's text may nest one in another.
    let mut open_links = Vec::new();
    let events = parser(markdown).filter_map(|event| match event {
        Event::Html(html) | Event::InlineHtml(html) => Some(Event::Text(html)),
        Event::Start(Tag::HtmlBlock) => Some(Event::Start(Tag::Paragraph)),
        Event::End(TagEnd::HtmlBlock) => Some(Event::End(TagEnd::Paragraph)),
        Event::Start(Tag::Image { .. }) | Event::End(TagEnd::Image) => None,
        Event::Start(Tag::Link { ref dest_url, .. }) => {
            let is_kept = is_allowed(dest_url, links);
            open_links.push(is_kept);
            is_kept.then_some(event)
        }
        Event::End(TagEnd::Link) => open_links.pop()?.then_some(event),
        // The page's title is its only heading of level 1.
        Event::Start(Tag::Heading { level: HeadingLevel::H1, id, classes, attrs }) => {
            Some(Event::Start(Tag::Heading { level: HeadingLevel::H2, id, classes, attrs }))
        }
        Event::End(TagEnd::Heading(HeadingLevel::H1)) => Some(Event::End(TagEnd::Heading(HeadingLevel::H2))),
        _ => Some(event),
    });
    let mut html = String::with_capacity(2 * markdown.len());
    push_html(&mut html, events);
    html
}

fn is_allowed(target: &str, links: LocalLinks) -> bool {
    // A browser reads `//host` as another site.
    let is_local = match links {
        LocalLinks::All => target.starts_with('/') && !target.starts_with("//"),
        LocalLinks::Articles => target == "/help" || target.starts_with("/help/"),
    };
    is_local || ["https://", "mailto:", "tel:"].iter().any(|scheme| target.starts_with(scheme))
}

/// Returns the text without markup, with one line for each paragraph, heading, list item and table cell.
pub(super) fn plain_text(markdown: &str) -> String {
    let mut plain = String::new();
    for event in parser(markdown) {
        match event {
            Event::Text(text) | Event::Code(text) | Event::Html(text) => plain.push_str(&text),
            Event::SoftBreak | Event::HardBreak => plain.push(' '),
            Event::End(TagEnd::Paragraph | TagEnd::Heading(_) | TagEnd::Item | TagEnd::TableCell) => plain.push('\n'),
            _ => {}
        }
    }
    plain.trim().to_owned()
}

/// Returns the byte offset and the target of each link.
pub(super) fn links(markdown: &str) -> Vec<(usize, String)> {
    let links = parser(markdown).into_offset_iter().filter_map(|(event, range)| match event {
        Event::Start(Tag::Link { dest_url, .. }) => Some((range.start, dest_url.into_string())),
        _ => None,
    });
    links.collect()
}
