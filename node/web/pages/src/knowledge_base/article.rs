//! An article and its file format.
//!
//! ```text
//! ---
//! topic: accounts
//! keywords: words that readers search for
//! ---
//! # Title
//!
//! The first paragraph is the summary. A figure is a placeholder, such as {{refund_period}}.
//! ```

use mpss_domain::accounts::Language;
use mpss_domain::base::notation::file_text;

use super::figures::{self, Figures};
use super::markdown::{self, LocalLinks};
use super::search::Index;

/// A topic of the knowledge base.
#[derive(Debug, PartialEq, Eq)]
pub struct Topic {
    /// The name in an article's header.
    pub name: &'static str,
    /// The Chinese heading.
    pub zh: &'static str,
    /// The English heading.
    pub en: &'static str,
}

impl Topic {
    /// The six topics of the service manual, in the order in which they are listed.
    pub const ALL: &'static [Self] = &[
        Self { name: "basics", zh: "业务介绍", en: "Basics" },
        Self { name: "accounts", zh: "账户管理", en: "Accounts" },
        Self { name: "how-to", zh: "使用指南", en: "How to" },
        Self { name: "disputes", zh: "退款与争议", en: "Refunds and disputes" },
        Self { name: "safety", zh: "账户安全", en: "Safety" },
        Self { name: "other", zh: "其他", en: "Other" },
    ];
}

/// An article in one language.
#[derive(Debug)]
pub struct Article {
    slug: String,
    language: Language,
    topic: &'static Topic,
    /// Plain text with placeholders, like `summary`.
    title: String,
    summary: String,
    /// The Markdown after the title, with placeholders.
    body: String,
    /// The line of the file at which `body` starts.
    body_line: usize,
    index: Index,
}

impl Article {
    /// Parses the content of a file.
    ///
    /// # Errors
    /// The line of the first fault, from 1, and its description.
    pub(super) fn parse(slug: &str, language: Language, source: &str) -> Result<Self, (usize, String)> {
        // Editors on Windows write a byte order mark.
        let source = file_text(source);
        for (number, line) in (1..).zip(source.lines()) {
            figures::check(line).map_err(|reason| (number, reason))?;
        }
        let mut lines = (1..).zip(source.lines());
        if lines.next().is_none_or(|(_, line)| line.trim() != "---") {
            return Err((1, "the file must start with a header between two lines `---`".to_owned()));
        }
        let (mut topic, mut keywords) = (None, "");
        let header_end = loop {
            let (number, line) = lines.next().ok_or_else(|| (1, "the header must end with `---`".to_owned()))?;
            match line.split_once(':').map(|(key, value)| (key.trim(), value.trim())) {
                Some(("topic", name)) => topic = Some(topic_named(name).map_err(|reason| (number, reason))?),
                Some(("keywords", words)) => keywords = words,
                None if line.trim() == "---" => break number,
                _ => return Err((number, "expected `topic: …`, `keywords: …` or `---`".to_owned())),
            }
        };
        let topic = topic.ok_or_else(|| (header_end, "the header needs a line `topic: …`".to_owned()))?;
        let (title_line, heading) = lines.find(|(_, line)| !line.trim().is_empty()).unwrap_or((header_end, ""));
        let Some(title) = heading.trim().strip_prefix("# ").map(str::trim) else {
            return Err((title_line, "expected the title, as `# Title`".to_owned()));
        };
        let body = Vec::from_iter(lines.map(|(_, line)| line)).join("\n");
        let text = markdown::plain_text(&body);
        let Some(summary) = text.lines().next() else {
            return Err((title_line, "the article has no text".to_owned()));
        };
        Ok(Self {
            slug: slug.to_owned(),
            language,
            topic,
            title: title.to_owned(),
            summary: summary.to_owned(),
            body,
            body_line: title_line + 1,
            index: Index::new(title, keywords, &figures::remove(&text)),
        })
    }

    /// Returns the last segment of the article's path.
    #[must_use]
    pub fn slug(&self) -> &str {
        &self.slug
    }

    /// Returns the language in which the article is written.
    #[must_use]
    pub const fn language(&self) -> Language {
        self.language
    }

    /// Returns the topic under which the article is listed.
    #[must_use]
    pub const fn topic(&self) -> &'static Topic {
        self.topic
    }

    /// Returns the title as plain text.
    #[must_use]
    pub fn title(&self, figures: &Figures) -> String {
        figures.fill(&self.title, self.language)
    }

    /// Returns the first paragraph as plain text.
    #[must_use]
    pub fn summary(&self, figures: &Figures) -> String {
        figures.fill(&self.summary, self.language)
    }

    /// Returns the article without its title, as HTML that is safe to embed in a page.
    #[must_use]
    pub fn html(&self, figures: &Figures, links: LocalLinks) -> String {
        markdown::html(&figures.fill(&self.body, self.language), links)
    }

    /// Returns the target of each link, after its line in the file.
    #[must_use]
    pub fn links(&self) -> Vec<(usize, String)> {
        let line = |offset: usize| self.body_line + self.body[..offset].matches('\n').count();
        markdown::links(&self.body).into_iter().map(|(offset, target)| (line(offset), target)).collect()
    }

    pub(super) const fn index(&self) -> &Index {
        &self.index
    }
}

fn topic_named(name: &str) -> Result<&'static Topic, String> {
    Topic::ALL.iter().find(|topic| topic.name == name).ok_or_else(|| {
        let names = Vec::from_iter(Topic::ALL.iter().map(|topic| topic.name));
        format!("the topic must be one of {}", names.join(", "))
    })
}
