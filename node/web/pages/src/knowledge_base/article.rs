//! An article and its file format.
//!
//! ```text
//! ---
//! topic: accounts
//! readers: subscribers, sp
//! keywords: words that readers search for
//! ---
//! # Title
//!
//! The first paragraph is the summary. A figure is a placeholder, such as {{refund_period}}.
//! ```
//!
//! `readers` lists roles, and `subscribers` for a public article. Without that line, the article is public.

use mpss_domain::accounts::Language;
use mpss_domain::base::notation::file_text;
use mpss_domain::staff::Role;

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
    /// The console's tasks and the six topics of the service manual, in the order in which they are listed.
    pub const ALL: &'static [Self] = &[
        Self { name: "console", zh: "我的日常工作", en: "Your tasks" },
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
    /// True if subscribers may read the article.
    is_public: bool,
    /// The roles for which it is written.
    roles: Vec<Role>,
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
        let mut readers = (true, Vec::new());
        let header_end = loop {
            let (number, line) = lines.next().ok_or_else(|| (1, "the header must end with `---`".to_owned()))?;
            match line.split_once(':').map(|(key, value)| (key.trim(), value.trim())) {
                Some(("topic", name)) => topic = Some(topic_named(name).map_err(|reason| (number, reason))?),
                Some(("readers", names)) => readers = readers_named(names).map_err(|reason| (number, reason))?,
                Some(("keywords", words)) => keywords = words,
                None if line.trim() == "---" => break number,
                _ => return Err((number, "expected `topic: …`, `readers: …`, `keywords: …` or `---`".to_owned())),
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
            is_public: readers.0,
            roles: readers.1,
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

    /// Returns `true` if subscribers may read the article.
    #[must_use]
    pub const fn is_public(&self) -> bool {
        self.is_public
    }

    /// Returns `true` if a user with `roles` may open the article. A subscriber has no roles.
    #[must_use]
    pub fn is_readable_by(&self, roles: &[Role]) -> bool {
        self.is_public || self.is_written_for(roles)
    }

    /// Returns `true` if the lists and the search of a user with `roles` include the article. Of the console's users,
    /// only customer service gets the subscribers' articles there.
    #[must_use]
    pub fn is_listed_for(&self, roles: &[Role]) -> bool {
        let serves_subscribers = roles.iter().any(|role| matches!(role, Role::Service1 | Role::Service2));
        self.is_written_for(roles) || (self.is_public && (roles.is_empty() || serves_subscribers))
    }

    fn is_written_for(&self, roles: &[Role]) -> bool {
        self.roles.iter().any(|role| roles.contains(role))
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

/// Parses a list of readers into whether it has the subscribers, and its roles.
fn readers_named(names: &str) -> Result<(bool, Vec<Role>), String> {
    const SUBSCRIBERS: &str = "subscribers";
    let (public, roles): (Vec<_>, Vec<_>) = names.split(',').map(str::trim).partition(|name| *name == SUBSCRIBERS);
    let roles = roles.into_iter().map(|name| Role::OF_USERS.into_iter().find(|role| role.name() == name));
    let roles = roles.collect::<Option<_>>().ok_or_else(|| {
        format!("a reader must be one of {SUBSCRIBERS}, {}", Role::OF_USERS.map(|role| role.name()).join(", "))
    })?;
    Ok((!public.is_empty(), roles))
}

fn topic_named(name: &str) -> Result<&'static Topic, String> {
    Topic::ALL.iter().find(|topic| topic.name == name).ok_or_else(|| {
        let names = Vec::from_iter(Topic::ALL.iter().map(|topic| topic.name));
        format!("the topic must be one of {}", names.join(", "))
    })
}
