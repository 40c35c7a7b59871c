//! The knowledge base. The subscriber portal shows the public articles without sign-in, and the console those of the
//! user's roles.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_domain::accounts::Language;
use mpss_domain::staff::Role;

use crate::knowledge_base::{Article, Figures, LocalLinks, Topic};
use crate::lang::Lang;
use crate::layout::Layout;
use crate::page::Page;
use crate::request::{Area, ErrorPage, PageRequest, PageResult};
use crate::routes::HELP;

/// Returns the routes of the knowledge base.
pub fn pages() -> Vec<Page> {
    vec![Page::at(HELP).get(index), Page::at("/help/{id}").get(show)]
}

/// The content that both sites show.
struct Content {
    query: String,
    /// The language tag and the HTML of the article, on its own page.
    article: Option<(&'static str, String)>,
    /// Lists of articles, each with its heading.
    lists: Vec<(&'static str, Vec<Entry>)>,
    /// True if a search has found nothing.
    is_not_found: bool,
}

/// An article in a list.
struct Entry {
    slug: String,
    language_tag: &'static str,
    title: String,
    /// Empty except in the results of a search.
    summary: String,
}

#[derive(Template)]
#[template(path = "portal/help.html")]
struct PortalPage {
    p: Layout,
    help: Content,
}

#[derive(Template)]
#[template(path = "console/help.html")]
struct ConsolePage {
    p: Layout,
    help: Content,
}

/// Shows the results of a search, or else all articles by topic.
async fn index(request: PageRequest) -> PageResult {
    let (figures, language) = prepare(&request)?;
    let query = request.query.get("q").trim();
    let found = request.portal.help.search(query, language, roles(&request));
    let lists = if found.is_empty() {
        let all = request.portal.help.articles(language, roles(&request));
        let list = |topic: &Topic| {
            let articles = all.iter().filter(|article| article.topic() == topic);
            (request.t(topic.zh, topic.en), Vec::from_iter(articles.map(|article| entry(article, &figures))))
        };
        Topic::ALL.iter().map(list).filter(|(_, entries)| !entries.is_empty()).collect()
    } else {
        let results = found.iter().map(|hit| Entry { summary: hit.summary(&figures), ..entry(hit, &figures) });
        vec![(request.t("搜索结果", "Results"), results.collect())]
    };
    let is_not_found = found.is_empty() && !query.is_empty();
    let help = Content { query: query.to_owned(), article: None, lists, is_not_found };
    Ok(render(&request, request.layout(request.t("帮助中心", "Help"), HELP), help))
}

/// Shows an article, and lists the others of its topic.
async fn show(request: PageRequest) -> PageResult {
    let (figures, language) = prepare(&request)?;
    let article = request.portal.help.find(request.id(), language).filter(|it| it.is_readable_by(roles(&request)));
    let article = article.ok_or_else(|| request.not_found())?;
    let links = if request.area == Area::Staff && article.is_public() { LocalLinks::Articles } else { LocalLinks::All };
    let mut related = request.portal.help.articles(language, roles(&request));
    related.retain(|other| other.topic() == article.topic() && other.slug() != article.slug());
    let entries = Vec::from_iter(related.iter().map(|other| entry(other, &figures)));
    let help = Content {
        query: String::new(),
        article: Some((language_tag(article), article.html(&figures, links))),
        lists: if entries.is_empty() {
            Vec::new()
        } else {
            vec![(request.t("相关文章", "Related articles"), entries)]
        },
        is_not_found: false,
    };
    Ok(render(&request, request.layout(&article.title(&figures), &format!("{HELP}/{}", article.slug())), help))
}

/// Checks the session, and returns the figures and the reader's language. The policies come from the local replica, so
/// that subscribers can read the articles while the province has no leader.
fn prepare(request: &PageRequest) -> Result<(Figures, Language), ErrorPage> {
    if request.area == Area::Staff && request.principal.is_none() {
        return Err(request.not_signed_in());
    }
    let context = &request.portal.context;
    let figures = context.replica.read(|state| Figures::new(state, &context.settings.smpp.source));
    Ok((figures, request.t(Language::Chinese, Language::English)))
}

/// Returns the roles of the reader; none for a subscriber.
fn roles(request: &PageRequest) -> &[Role] {
    request.principal.as_deref().map_or(&[], |user| &user.roles)
}

fn language_tag(article: &Article) -> &'static str {
    if article.language() == Language::Chinese { Lang::Chinese.tag() } else { Lang::English.tag() }
}

fn entry(article: &Article, figures: &Figures) -> Entry {
    let (slug, title) = (article.slug().to_owned(), article.title(figures));
    Entry { slug, language_tag: language_tag(article), title, summary: String::new() }
}

fn render(request: &PageRequest, p: Layout, help: Content) -> Response {
    match request.area {
        Area::Subscribers => request.render(StatusCode::OK, &PortalPage { p, help }),
        Area::Staff => request.render(StatusCode::OK, &ConsolePage { p, help }),
    }
}
