//! The list of alarms, and their runbooks.

use mpss_alarms::runbook;
use mpss_api::ApiProblem;
use mpss_client::{AcknowledgeAlarmRequest, AlarmInfo, AlarmState, endpoints};
use mpss_domain::alarms::{AlarmCode, Severity};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Tab, Table, Tone};
use mpss_pages::lang::Lang;
use mpss_pages::request::{ErrorPage, PageRequest, PageResult};
use mpss_pages::routes::ALARMS;
use mpss_pages::subjects;

/// The tabs: state, value of `tab` in the query, Chinese and English label.
const TABS: [(AlarmState, &str, &str, &str); 3] = [
    (AlarmState::Open, "open", "未确认", "Open"),
    (AlarmState::Acknowledged, "acknowledged", "已确认", "Acknowledged"),
    (AlarmState::Cleared, "cleared", "已清除", "Cleared"),
];

/// Returns the badge of a severity.
pub(crate) fn severity_badge(lang: Lang, severity: Severity) -> Cell {
    let (zh, en, tone) = match severity {
        Severity::Critical => ("紧急", "Critical", Tone::Bad),
        Severity::Major => ("重要", "Major", Tone::Bad),
        Severity::Minor => ("次要", "Minor", Tone::Warn),
        Severity::Warning => ("提示", "Warning", Tone::Plain),
    };
    Cell::badge(lang.t(zh, en), tone)
}

fn user(request: &PageRequest) -> Result<&str, ErrorPage> {
    let name = request.staff_name().ok_or_else(|| request.not_signed_in())?;
    if request.can(Permission::AlarmRead) { Ok(name) } else { Err(request.not_found().into()) }
}

fn numbers(nodes: &[u64]) -> String {
    nodes.iter().map(u64::to_string).collect::<Vec<_>>().join(", ")
}

pub(super) async fn list(request: PageRequest) -> PageResult {
    render(&request, None).await
}

async fn render(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    user(request)?;
    let all = request.or_error_page(request.api().call(endpoints::alarms()).await)?;
    let (state, ..) = TABS.into_iter().find(|(_, tab, ..)| *tab == request.query.get("tab")).unwrap_or(TABS[0]);
    let mut page = PageBuilder::named(request, ALARMS);
    page.live();
    if let Some(form) = request.row_action("test_alarms", ALARMS, &[]) {
        let hint = request.t(
            "用于确认值班渠道能收到告警，约一分钟后自动清除。",
            "It shows whether alarms reach the people on call, and clears itself after a minute.",
        );
        page.form(form.collapsed(request.t("发送测试告警", "Send a test alarm"), hint));
    }
    if !all.silent_nodes.is_empty() {
        let nodes = numbers(&all.silent_nodes);
        page.warning(&request.t(
            format!("节点 {nodes} 无响应，其告警以最后一次上报为准。"),
            format!("No response from node {nodes}. Its alarms are as it last reported them."),
        ));
    }
    let tabs = TABS.map(|(listed, name, zh, en)| Tab {
        label: request.t(zh, en),
        count: Some(all.alarms.iter().filter(|alarm| alarm.state == listed).count()),
        link: format!("{ALARMS}?tab={name}"),
        is_current: listed == state,
    });
    page.tabs(tabs.into());
    let may_acknowledge = request.can(Permission::AlarmAcknowledge);
    let last_column = match state {
        AlarmState::Open => may_acknowledge.then(|| request.t("操作", "Action")),
        AlarmState::Acknowledged => Some(request.t("确认", "Acknowledgement")),
        AlarmState::Cleared => Some(request.t("清除时间", "Cleared")),
    };
    let columns = request.t(
        ["级别", "告警", "对象", "开始时间", "次数", "节点"],
        ["Severity", "Alarm", "Object", "Since", "Times", "Nodes"],
    );
    let alarms = all.alarms.iter().filter(|alarm| alarm.state == state).collect();
    let table = page.listing(Table::new(columns.into_iter().chain(last_column)), alarms, |alarm: &AlarmInfo| {
        let last = match (&alarm.cleared_at, &alarm.acknowledgement) {
            (Some(at), _) => Some(Cell::time(at)),
            (None, Some(by)) => {
                Some(Cell::text(&by.note).caption(format!("{} · {}", by.by, Cell::time(by.at).plain_text())))
            }
            (None, None) => may_acknowledge.then(|| page.actions(&[acknowledgement_form(request, alarm)])),
        };
        let title = Cell::text(request.t(&alarm.title_zh, &alarm.title));
        // The node describes an alarm only in English, so a Chinese page has its effect instead.
        let impact =
            AlarmCode::from_name(&alarm.name).and_then(runbook::chinese).map(|text| text.impact.replace('`', ""));
        let description = if alarm.description == alarm.object { "" } else { alarm.description.as_str() };
        let title = title.caption(request.t(impact.as_deref().unwrap_or_default(), description));
        let cells = [
            severity_badge(request.lang, alarm.severity),
            title.link(format!("{}/{}", runbook::PATH, alarm.name)),
            Cell::with_code(subjects::of_alarm(request, &alarm.object)),
            Cell::time(alarm.since),
            Cell::count(alarm.count).caption(if alarm.flapping { request.t("频繁闪断", "flapping") } else { "" }),
            Cell::text(numbers(&alarm.nodes)),
        ];
        cells.into_iter().chain(last)
    });
    page.table_or(table, request.t("暂无告警。", "No alarms."));
    page.hint(request.t(
        "点击告警名称可查看处理手册。已清除的告警保留 24 小时。",
        "The name of an alarm links to its runbook. Cleared alarms are kept for 24 hours.",
    ));
    Ok(page.render(problem))
}

fn acknowledgement_form(request: &PageRequest, alarm: &AlarmInfo) -> Form {
    let consequence = request
        .t("确认后告警不会清除，仅表示已有人处理。", "The alarm stays raised, and shows who is dealing with it.");
    Form::post(ALARMS)
        .hidden("name", [&alarm.name])
        .hidden("object", [&alarm.object])
        .field(Field::text("note", request.t("处理说明", "Note")).required())
        .confirm(request.t("确认告警", "Acknowledge"), consequence)
}

pub(super) async fn acknowledge(request: PageRequest) -> PageResult {
    let [name, object, note] = ["name", "object", "note"].map(|field| request.form.get(field).to_owned());
    let key = request.or_error_page(request.idempotency_key(&format!("{} {name} {object}", user(&request)?)))?;
    let call = endpoints::acknowledge_alarm(&AcknowledgeAlarmRequest { name, object, note }).with_key(key);
    match request.api().call(call).await {
        Ok(_) => Ok(request.redirect(ALARMS)),
        Err(problem) => render(&request, Some(&problem)).await,
    }
}

/// Shows a runbook. It needs no session, because signing in needs a leader.
pub(super) async fn show_runbook(request: PageRequest) -> PageResult {
    let code = AlarmCode::from_name(request.id());
    let found = code.and_then(|code| Some((code.rule(), request.t(runbook::chinese(code), runbook::english(code))?)));
    let Some((rule, text)) = found else { return Ok(request.not_found()) };
    let mut page = PageBuilder::new(&request, request.t(rule.zh, rule.en), &format!("{}/{}", runbook::PATH, rule.name));
    let plain = |text: &str| Cell::with_code(text);
    page.facts(vec![
        (request.t("告警代码", "Name"), Cell::with_code(format!("`{}`", rule.name))),
        (request.t("级别", "Severity"), severity_badge(request.lang, rule.severity)),
        (request.t("触发条件", "Raised when"), plain(text.condition)),
    ]);
    for (heading, text) in [
        (request.t("业务影响", "Impact"), text.impact),
        (request.t("排查方法", "What to look at"), text.diagnosis),
        (request.t("处理步骤", "What to do"), text.action),
    ] {
        page.heading(heading);
        page.list(vec![(plain(text), Cell::default())]);
    }
    if request.can(Permission::AlarmRead)
        && let Ok(all) = Box::pin(request.api().call(endpoints::alarms())).await
    {
        let raised = all.alarms.iter().filter(|alarm| alarm.name == rule.name && alarm.state != AlarmState::Cleared);
        let rows = raised.map(|alarm| {
            let line = format!("`{}`", alarm.description.replace('`', ""));
            [
                Cell::with_code(subjects::of_alarm(&request, &alarm.object)),
                Cell::time(alarm.since),
                Cell::with_code(line),
            ]
        });
        let table =
            Table::new(request.t(["对象", "开始时间", "告警描述（英文原文）"], ["Object", "Since", "Description"]));
        page.section(request.t("当前告警", "Raised now"), table.with_rows(rows));
    }
    page.links(vec![Cell::text(request.t("全部告警", "All alarms")).link(ALARMS)]);
    Ok(page.render(None))
}
