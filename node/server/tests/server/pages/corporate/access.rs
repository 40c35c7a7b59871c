//! The console as the administrator of a corporate customer sees it.

use super::customer::{OURS, administrator, admit};
use super::*;

#[tokio::test(start_paused = true)]
async fn administrator_gets_no_page_of_staff_or_merchants() {
    let site = Site::open().await;
    let mut browser = administrator(&site, admit(&site, OURS).await).await;
    let mut shown = Vec::new();
    for mpss_pages::page::Page { path, methods, .. } in mpss_portal::pages(&SITE_MAP, mpss_pages::portal::Site::Staff) {
        let is_public = path == "/"
            || path.contains('.')
            || ["/operator/sign-in", "/operator/sso", "/operator/enrol"].iter().any(|page| path.starts_with(page));
        if !is_public
            && methods.contains(&axum::http::Method::GET)
            && browser.get(&path.replace("{id}", "my").replace(['{', '}'], "")).await.status.is_success()
        {
            shown.push(path);
        }
    }
    shown.sort_unstable();
    let own = ["", "/member-file", "/member-file/template", "/members", "/members/ended", "/products", "/statements"];
    let own = own.map(|rest| format!("/corporate/{{id}}{rest}"));
    assert_eq!(shown, own.iter().map(String::as_str).chain(["/help"]).collect::<Vec<_>>());

    let page = browser.get("/corporate/my").await.text;
    for link in ["/overview", "/search", "/operator/approvals", "/corporate/collections"] {
        assert!(!page.contains(&format!("\"{link}")), "{link}");
    }
    let mut tasks = Vec::new();
    for task in SITE_MAP.tasks.all() {
        refill_rate_limits().await;
        if browser.get(&format!("/tasks/{}", task.id())).await.status != StatusCode::NOT_FOUND {
            tasks.push(task.id());
        }
    }
    tasks.sort_unstable();
    let own = "add_member cover_corporate_product create_token remove_member retry_collection set_member \
               uncover_corporate_product";
    assert_eq!(tasks.join(" "), own);
}
