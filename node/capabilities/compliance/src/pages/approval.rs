//! Describes the requests of compliance to their checker.

use mpss_client::approvals::{ApprovalChange, ApprovalResponse};
use mpss_domain::staff::Permission;
use mpss_domain::{Command, SpId, State, WorkOrderId};
use mpss_pages::approval::Description;
use mpss_pages::builder::{Cell, Table, Tone};
use mpss_pages::labelled::{self, Selectable};
use mpss_pages::lang::Lang;
use mpss_pages::request::PageRequest;
use mpss_pages::routes::{MERCHANTS, RISK_CASES, SERVICE_AGREEMENTS};
use mpss_pages::work_orders::Names;
use mpss_values::{BlocklistMode, BlocklistStatus, BlocklistTargetKind, RiskCaseStatus};

use crate::pages::labels::name;
use crate::pages::policy;

/// The fields of the requests.
const FIELDS: Names = Names(&[
    ("action", "措施", "Measure"),
    ("status", "状态", "Status"),
    ("receipt_number", "监管回执编号", "Regulator's receipt"),
    ("days", "有效期", "Valid for"),
    ("entry", "条目编号", "Entry"),
    ("kind", "对象类型", "Kind of party"),
    ("mode", "限制方式", "Mode"),
    ("sha256", "文本摘要（SHA-256）", "Digest of the text (SHA-256)"),
    ("effective_on", "生效日期", "First day"),
    ("changes_zh", "修改摘要（中文）", "Summary in Chinese"),
    ("changes_en", "修改摘要（英文）", "Summary in English"),
    ("risk_grade", "风险等级", "Risk grade"),
]);

const ACTIONS: Names = Names(&[
    ("unfreeze", "解除冻结", "Unfreeze the accounts"),
    ("ignore", "暂时忽略（0 天即恢复监测）", "Ignore (0 days ends that)"),
]);

/// Returns the subject and all changes of an approval request; `None` if it is not about the policy file, a risk case,
/// the blocklist, a person's identity, a merchant's risk grade or the service agreement.
pub fn describe_request(request: &PageRequest, approval: &ApprovalResponse) -> Option<Description> {
    match Permission::from_name(&approval.permission)? {
        Permission::PolicySet | Permission::PolicyPublish | Permission::AgreementSet
            if approval.about.first().is_some_and(|subject| subject == policy::changes::SUBJECT) =>
        {
            Some(policy::changes::describe(request, approval))
        }
        Permission::RiskCaseReport | Permission::RiskCaseRelax | Permission::BlocklistSet => {
            Some(measure(request, approval))
        }
        Permission::PersonAccess => {
            let party = |word: &String| match word.strip_prefix("person:") {
                Some(code) => format!("{} {code}", request.t("客户编码", "Customer code")),
                None => word.clone(),
            };
            let subject = Cell::text(approval.about.iter().map(party).collect::<Vec<_>>().join(" · "));
            Some(Description { subject, ..Description::default() })
        }
        Permission::SpGrade => grade_change(request, approval),
        Permission::ServiceAgreementPublish => agreement(request, approval),
        _ => None,
    }
}

/// Describes a request about a risk case or the blocklist.
fn measure(request: &PageRequest, approval: &ApprovalResponse) -> Description {
    let lang = request.lang;
    let case = approval.about.iter().find_map(|id| id.parse::<WorkOrderId>().ok());
    let sentence =
        |state: &State| Some(state.visible_risk_case(request.principal.as_deref()?, case?)?.finding.sentence());
    let seen = case.zip(request.read_local(Permission::RiskCaseRead, sentence)).map(|(id, sentence)| {
        Cell::text(lang.t(&sentence.zh, &sentence.en)).link(format!("{RISK_CASES}/{id}")).caption(id)
    });
    let parties = approval.about.iter().filter(|word| *word != "blocklist" && word.parse::<WorkOrderId>().is_err());
    let named = |party: &String| {
        let merchant = |state: &State| Some(format!("{} · {party}", state.sp(party.parse().ok()?)?.name));
        request.read_local(Permission::SpRead, merchant).unwrap_or_else(|| party.clone())
    };
    Description {
        subject: Cell::text(parties.map(named).collect::<Vec<_>>().join(" · ")),
        facts: vec![
            (lang.t("风险事件", "Risk case"), seen.unwrap_or_default()),
            (lang.t("该对象已有的黑名单条目", "Existing blocklist entries"), existing_entries(request, approval)),
        ],
        tables: vec![(lang.t("申请内容", "Request"), fields(lang, &approval.changes))],
        ..Description::default()
    }
}

/// Returns the active entries about the party that a pending request would add to the blocklist.
fn existing_entries(request: &PageRequest, approval: &ApprovalResponse) -> Cell {
    let entries = super::blocklist::describe_active(request, |state| {
        let row = state.approval_request(approval.approval_id.value())?;
        let Command::AddBlocklistEntry(entry) = row.command()? else { return None };
        matches!(row.status, mpss_domain::staff::ApprovalStatus::Pending).then_some(entry.target)
    });
    Cell::text(entries.join(request.t("；", "; "))).highlighted(!entries.is_empty())
}

/// Describes a change of a merchant's risk grade, with a link to its supervision.
fn grade_change(request: &PageRequest, approval: &ApprovalResponse) -> Option<Description> {
    let (lang, id) = (request.lang, approval.about.first()?.parse::<SpId>().ok()?);
    let merchant = request.read_local(Permission::SpRead, |state| state.sp(id).map(|sp| sp.name.clone()))?;
    Some(Description {
        subject: Cell::text(merchant).link(format!("{MERCHANTS}/{id}/supervision")).caption(id),
        tables: vec![(lang.t("申请内容", "Request"), fields(lang, &approval.changes))],
        ..Description::default()
    })
}

/// Returns a table of all changes except for the text of an agreement.
fn fields(lang: Lang, changes: &[ApprovalChange]) -> Table {
    let rows = changes.iter().filter(|change| !change.field.starts_with("text_")).map(|change| {
        let value = |text: &str| {
            if change.field == "risk_grade" {
                return Cell::text(text.to_uppercase());
            }
            Cell::text(match change.field.as_str() {
                "action" => name(&ACTIONS, lang, text),
                "days" if !text.is_empty() => return Cell::text(format!("{text} {}", lang.t("天", "days"))),
                "status" | "kind" | "mode" => labelled::find(lang, text, TYPES).unwrap_or(text),
                _ => text,
            })
        };
        [Cell::text(name(&FIELDS, lang, &change.field)), value(&change.before), value(&change.after)]
    });
    Table::of_changes(lang, rows)
}

fn agreement(request: &PageRequest, approval: &ApprovalResponse) -> Option<Description> {
    let lang = request.lang;
    let id = approval.approval_id.value();
    let texts = |state: &State| {
        let Command::PublishServiceAgreement(draft) = state.approval_request(id)?.command()? else { return None };
        let active = &state.active_agreement().text;
        Some([paragraphs(lang, &active.zh, &draft.text.zh), paragraphs(lang, &active.en, &draft.text.en)])
    };
    let [zh, en] = request.read_local(Permission::ApprovalRead, texts)?;
    Some(Description {
        subject: Cell::text(lang.t("服务协议", "Service agreement")).link(SERVICE_AGREEMENTS),
        tables: vec![
            (lang.t("申请内容", "Request"), fields(lang, &approval.changes)),
            (lang.t("中文全文", "Chinese text"), zh),
            (lang.t("英文全文", "English text"), en),
        ],
        ..Description::default()
    })
}

/// Returns the paragraphs of `draft` with the new ones marked, and then those of `active` that it omits.
fn paragraphs(lang: Lang, active: &[String], draft: &[String]) -> Table {
    let kept = draft.iter().map(|text| match active.contains(text) {
        true => [Cell::text(lang.t("未变", "Same")), Cell::text(text)],
        false => [Cell::badge(lang.t("新增", "Added"), Tone::Good), Cell::text(text).highlighted(true)],
    });
    let removed = active.iter().filter(|text| !draft.contains(text));
    let removed = removed.map(|text| [Cell::badge(lang.t("删除", "Removed"), Tone::Bad), Cell::text(text)]);
    Table::new(lang.t(["对比现行版本", "段落"], ["Against the active version", "Paragraph"]))
        .with_rows(kept.chain(removed))
}

/// The enumerations whose values occur in approval requests.
const TYPES: &[labelled::Options] =
    &[BlocklistStatus::options, RiskCaseStatus::options, BlocklistTargetKind::options, BlocklistMode::options];
