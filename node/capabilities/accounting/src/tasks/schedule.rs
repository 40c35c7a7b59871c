//! The first day of a change of fees or of an agreement, and its effect on the terms that are scheduled for later.
//!
//! A form sends all the terms that it shows. It therefore replaces scheduled terms only if the user says so, and can
//! start from them instead.

use mpss_domain::BusinessDay;
use mpss_pages::builder::{Cell, PageBuilder};
use mpss_pages::form::Fields;
use mpss_pages::layout::FormError;
use mpss_pages::routes::AGREEMENTS;
use mpss_pages::task::Scope;
use mpss_pages::task::input::{self, Input};
use serde_json::Value;

use super::invalid;

/// The field of a link with the day whose terms the form starts from.
const SHOWN_DAY: &str = "terms_of";
/// The input with which the user gives up the scheduled terms.
const REPLACES: &str = "replaces_scheduled";

/// Returns the day whose terms the form shows.
pub(super) fn shown_day(link: &Fields, earliest: BusinessDay) -> BusinessDay {
    link.get(SHOWN_DAY).parse().map_or(earliest, |day: BusinessDay| day.max(earliest))
}

/// Adds to the `terms` of a form whether they are scheduled, and the day of the `next` change after them.
pub(super) fn mark(terms: &mut Value, is_scheduled: bool, next: Option<BusinessDay>) {
    terms["is_scheduled"] = is_scheduled.into();
    terms["scheduled_from"] = next.map(|day| day.to_string()).into();
    terms[REPLACES] = false.into();
}

/// Returns the inputs of the first day, which has a hint in Chinese and in English.
pub(super) fn inputs(zh: &str, en: &str) -> [Input; 4] {
    let valid_from = || input::day("valid_from", "生效日期", "Valid from").fresh().optional();
    let replaces = input::yes_no(REPLACES, "取代已排定的变更", "Replace the scheduled change").local().hint(
        "选“是”，则以本表的全部内容取代该变更及其后排定的所有变更。只想撤销的，不改其他各项即可；要推迟，撤销后重新排定。",
        "If so, all terms of this form replace it and any later ones. To withdraw it, change nothing else. To postpone it, withdraw it and schedule it again.",
    );
    [
        input::hidden(SHOWN_DAY).optional().local(),
        valid_from().hint(zh, en).shown_if(|scope| scope.current["is_scheduled"] != true),
        valid_from()
            .hint("不填则仍自原定日期起适用。", "If empty, the terms apply from the scheduled day.")
            .shown_if(|scope| scope.current["is_scheduled"] == true),
        replaces.shown_if(|scope| scope.current["scheduled_from"].is_string()),
    ]
}

/// Says which terms the form of `task` shows, and links to the form of the next ones. `subject` names its record.
pub(super) fn explain(page: &mut PageBuilder<'_>, scope: &Scope<'_>, task: &str, subject: &str) {
    let Scope { request, lang, link, current, .. } = *scope;
    if let Some(day) = current["valid_from"].as_str().filter(|_| current["is_scheduled"] == true) {
        page.warning(&lang.t(
            format!("以下为已排定的、{day} 起适用的内容，不是现行内容。"),
            format!("These are the terms scheduled for {day}, not the current ones."),
        ));
    }
    let Some(day) = current["scheduled_from"].as_str() else { return };
    page.warning(&lang.t(
        format!("已排定自 {day} 起的变更，本表不含该变更。"),
        format!("A change is scheduled from {day}. This form does not include it."),
    ));
    let back = link.local_path("back").unwrap_or(AGREEMENTS);
    if let Some((_, url)) = request.task_link(task, back, &[(subject, link.get(subject)), (SHOWN_DAY, day)]) {
        let label = lang.t(format!("在 {day} 起的内容上修改"), format!("Edit the terms from {day} instead"));
        page.links(vec![Cell::text(label).link(url)]);
    }
}

/// Gives a change of scheduled terms their first day, unless it has a later one.
pub(super) fn complete_day(body: &mut Value, scope: &Scope<'_>) -> Result<(), FormError> {
    let Some(first) = scope.current["valid_from"].as_str().filter(|_| scope.current["is_scheduled"] == true) else {
        return Ok(());
    };
    match body["valid_from"].as_str() {
        Some(day) if day < first => return Err(too_early(scope, first)),
        Some(_) => {}
        None => body["valid_from"] = first.into(),
    }
    Ok(())
}

/// Returns the error that the first day must not be before `first`.
pub(super) fn too_early(scope: &Scope<'_>, first: &str) -> FormError {
    invalid("valid_from", &scope.lang.t(format!("不能早于 {first}。"), format!("The earliest day is {first}.")))
}

/// Checks that the user agrees to replace the scheduled terms, if there are any. New terms cancel the scheduled ones
/// unless they begin after them.
pub(super) fn check_replacement(body: &Value, scope: &Scope<'_>) -> Result<(), FormError> {
    let Some(day) = scope.current["scheduled_from"].as_str() else { return Ok(()) };
    if body["valid_from"].as_str().is_some_and(|first| first > day) {
        let text = scope.lang.t(
            format!("已排定自 {day} 起的变更。要取代它，生效日期不能晚于该日；要在其后再作变更，请点击上方链接，在其基础上修改。"),
            format!("A change is scheduled from {day}. To replace it, enter that day or an earlier one. To change the terms after it, follow the link above."),
        );
        return Err(invalid("valid_from", &text));
    }
    if body[REPLACES] == true {
        return Ok(());
    }
    let text = scope.lang.t(
        format!("本次修改将取代自 {day} 起的变更。确要取代，请选“是”；如需保留，请点击上方链接，在其基础上修改。"),
        format!("This would replace the change from {day}. Select yes, or follow the link above to edit those terms."),
    );
    Err(invalid(REPLACES, &text))
}
