//! The knowledge base on both sites.

use mpss_domain::accounts::Language;
use mpss_domain::support::policy::ServicePolicy;

use super::*;

#[tokio::test(start_paused = true)]
async fn articles_are_shown_on_both_sites_with_the_active_figures() {
    let mut site = Site::open().await;
    site.browser().get("/help/refunds").await.assert_error(401, "not_signed_in");
    let mut agent = site.staff_user("mei").await;
    let page = agent.assert_contains("/help/complaints", &["within 24 hours", "href=\"/help/open-dispute\""]).await;
    assert!(page.contains("href=\"/help\" aria-current") && !page.contains("href=\"/support"), "{page}");
    drop(agent);

    // `Browser` sends a path that both sites have to the console.
    site.staff = site.router.clone();
    let mut visitor = site.browser();
    visitor.assert_contains("/sign-in", &["href=\"/help\""]).await;
    visitor.assert_contains("/help", &["<h2>Safety</h2>", "href=\"/help/for-merchants\""]).await;
    visitor.assert_contains("/help/complaints", &["within 24 hours", "to 11888", "href=\"/support/new\""]).await;
    visitor.get("/help/unknown").await.assert_error(404, "not_found");
    let page = visitor.assert_contains("/help?q=%3Czebra%3E", &["No article matches", "<h2>Safety</h2>"]).await;
    assert!(!page.contains("<zebra"), "{page}");

    let policy = ServicePolicy {
        version: 1,
        first_reply_ms: 90 * 60_000,
        reset_payment_max: Money::fen(12_050),
        ..ServicePolicy::default()
    };
    assert_eq!(site.node.propose(Command::SetServicePolicy(Box::new(policy))).await.outcome, Outcome::Done);
    visitor.assert_contains("/help/forgot-password", &["at most 120.50 yuan"]).await;
    visitor.language = "zh";
    let search = format!("/help?q={}", encoded("我要投诉"));
    let page = visitor.assert_contains(&search, &["href=\"/help/complaints\"", "在 90 分钟内首次答复"]).await;
    assert!(!page.contains("/help/lottery"), "{page}");
}

#[test]
fn links_of_articles_lead_to_articles_or_pages_of_the_portal() {
    let pages = mpss_portal::pages(&SITE_MAP, mpss_pages::portal::Site::Subscribers);
    let is_page =
        |target: &str| pages.iter().any(|page| page.path == target && page.methods.contains(&axum::http::Method::GET));
    let help = KnowledgeBase::default();
    for language in [Language::Chinese, Language::English] {
        for article in help.articles(language, &[]) {
            for (line, target) in article.links() {
                let is_article = target.strip_prefix("/help/").is_some_and(|slug| help.find(slug, language).is_some());
                assert!(is_article || is_page(&target), "{}, {language:?}, line {line}: {target}", article.slug());
            }
        }
    }
}
