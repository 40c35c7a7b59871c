//! The publication of a new version of the subscribers' service agreement.

use mpss_domain::State;
use mpss_domain::staff::Permission;
use mpss_pages::builder::PageBuilder;
use mpss_pages::task::input::{day, text, text_area};
use mpss_pages::task::{Scope, Task};
use serde_json::json;

pub(super) fn tasks() -> Vec<Task> {
    let publish = Task::new("publish_service_agreement", "发布新版服务协议", "Publish a new service agreement")
        .button("发布新版本", "Publish a new version")
        .intro(
            "请在最新版本的全文上修改，每行为一段。复核通过后，系统将短信通知本省全部用户。",
            "Edit the text of the newest version. Each line is a paragraph. After the approval, every subscriber of this province gets an SMS.",
        )
        .preface(add_dates)
        .edits_state(Permission::ServiceAgreementPublish, |state, _| {
            let newest = &state.service_agreements().last()?.text;
            Some(json!({ "text_zh": newest.zh.join("\n"), "text_en": newest.en.join("\n") }))
        })
        .inputs([
            text_area("text_zh", "中文全文", "Chinese text"),
            text_area("text_en", "英文全文", "English text"),
            text("changes_zh", "修改摘要（中文）", "Summary in Chinese").fresh(),
            text("changes_en", "修改摘要（英文）", "Summary in English").fresh(),
            // Another day alone is a change, because it postpones an announced version.
            day("effective_on", "生效日期", "First day").blank("最早可生效的日期", "the earliest possible day"),
        ]);
    vec![publish]
}

fn add_dates(page: &mut PageBuilder<'_>, scope: &Scope<'_>) {
    let lang = scope.lang;
    let read =
        |state: &State| Some((state.earliest_agreement_day(), state.announced_agreement().map(|row| row.version)));
    let Some((earliest, announced)) = scope.request.read_local(Permission::ServiceAgreementPublish, read) else {
        return;
    };
    page.hint(&lang.t(
        format!("如今日通过复核，最早于 {earliest} 生效。"),
        format!("A version that is approved today applies from {earliest} at the earliest."),
    ));
    if let Some(version) = announced {
        page.note(&lang.t(
            format!("第 {version} 版已公告但尚未生效，发布新版本将撤回该版。"),
            format!("Version {version} is announced and not active yet. A new version withdraws it."),
        ));
    }
}
