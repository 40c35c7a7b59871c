//! The periodic review of a merchant, its grade, and the blocking of its tills.

use mpss_domain::staff::Permission;
use mpss_pages::task::input::{choice, merchant, text};
use mpss_pages::task::{Options, Task};
use serde_json::json;

use crate::pages::merchants::grade_table;

pub(super) fn tasks() -> Vec<Task> {
    let hidden = ("商户看不到此项。", "The merchant does not see this.");
    let grades = ["a", "b", "c"].map(|name| (name, format!("{} 级", name.to_uppercase()), name.to_uppercase()));
    vec![
        Task::new("record_sp_review", "登记复审", "Record a review")
            .subject(merchant("id"))
            .intro(
                "风险等级保持不变，下次复审期限从今天起算。如需改变等级，请使用“调整等级与限额”。",
                "The grade stays, and the next review is counted from today. To change the grade, use “Change the grade and limits”.",
            )
            .inputs([text("finding", "复审结论", "Finding").hint(hidden.0, hidden.1)])
            .done("复审结果已登记。", "The review was recorded."),
        Task::new("set_sp_grade", "调整等级与限额", "Change the grade and limits")
            .subject(merchant("id"))
            .intro("商户的限额由风险等级决定。调整等级同时算作一次复审。", "The grade sets the merchant's limits. A change also counts as a review.")
            .preface(|page, scope| {
                let grades = scope.request.read_local(Permission::SpRead, |state| Some(grade_table(scope.lang, state)));
                grades.into_iter().for_each(|table| page.table(table));
            })
            .edits_state(Permission::SpRead, |state, link| {
                Some(json!({ "risk_grade": state.grade_of(link.get("id").parse().ok()?)?.name() }))
            })
            .inputs([
                choice("risk_grade", "风险等级", "Risk grade", Options::fixed(grades)),
                text("reason", "调整原因", "Reason").hint(hidden.0, hidden.1).fresh(),
            ]),
        Task::new("block_terminal", "停用终端或收款码", "Block the till or sign")
            .subject(text("id", "编号", "ID"))
            .done("已停用，不能再用于收款。", "It was blocked and takes no more payments."),
    ]
}
