//! The start page of agents: one search field, their queues, and the first steps for the most common calls.

use mpss_client::Request;
use mpss_client::approvals::ApprovalResponse;
use mpss_client::support::{disputes, work_orders};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table};
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{HELP, PENDING_APPROVALS, SEARCH, SERVICE};

/// The help article of a common call, then the caller's words and the first steps, each in Chinese and English.
const CALLS: [(&str, [&str; 2], [&str; 2]); 6] = [
    (
        "payment-failed",
        ["“付不了款”", "“I cannot pay”"],
        [
            "按手机号码查询。页面顶部会给出原因和答复口径。",
            "Look up the number. The top of the page gives the reason, and what to tell the caller.",
        ],
    ),
    (
        "not-delivered",
        ["“扣了钱，没收到东西”", "“I paid and got nothing”"],
        [
            "在“最近的购买”中打开订单。订单页会说明款项去向，并可发起退款或争议。",
            "Open the order under Recent purchases. Its page says where the money is, and offers a refund or a dispute.",
        ],
    ),
    (
        "lost-phone",
        ["“手机丢了”", "“I have lost my phone”"],
        [
            "查询号码后立即挂失，无需先核验身份。",
            "Look up the number and report the loss at once. This needs no identity check.",
        ],
    ),
    (
        "forgot-password",
        ["“忘记密码”或“密码被锁”", "“My password is forgotten or locked”"],
        [
            "先核验身份，再申请重置或解锁。切勿询问密码或短信验证码。",
            "Check the caller's identity, then request a reset or an unlock. Never ask for a password or an SMS code.",
        ],
    ),
    (
        "fraud",
        ["“这笔不是我买的”", "“I did not buy this”"],
        [
            "先挂失止损，再对该订单发起争议。",
            "Report a loss first, to stop further payments. Then open a dispute about the order.",
        ],
    ),
    (
        "complaints",
        ["“我要投诉”", "“I want to complain”"],
        [
            "先查看该用户是否已有工单；没有则新建，并告知答复时限。",
            "See whether the subscriber has a work order already. If not, open one and tell the caller its deadlines.",
        ],
    ),
];

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::SubscriberRead)?;
    let mut page = PageBuilder::named(&request, SERVICE);
    let label = request.t("手机号码或订单号", "Phone number or order ID");
    let input = Field::input("for", label, "type=search maxlength=64 autocomplete=off autofocus").required();
    page.form(Form::get(SEARCH).vertical().field(input).button(request.t("查询", "Look up")));
    page.hint(request.t("每次查询都会记入审计日志。", "Every lookup is recorded in the audit log."));
    if request.can(Permission::CallTake) {
        let queues = Box::pin(queues(&request)).await;
        page.columns(|page| {
            page.waiting_work(queues);
            page.everyday_tasks();
        });
    }
    let rows = CALLS.map(|(article, [said_zh, said_en], [zh, en])| {
        [Cell::text(request.t(said_zh, said_en)).link(format!("{HELP}/{article}")), Cell::text(request.t(zh, en))]
    });
    let table = Table::new([request.t("用户说", "The caller says"), request.t("处理步骤", "First steps")]);
    page.section(request.t("常见来电", "Common calls"), table.with_rows(rows));
    Ok(page.render(None))
}

/// Returns the name, the URL and the length of each queue of an agent. It asks no other province, so that the search
/// field does not wait for one. The longest page of the API bounds each length.
async fn queues(request: &PageRequest) -> Vec<(&'static str, &'static str, usize)> {
    let api = request.api();
    let count = async |view: &str| {
        let found = api.call(work_orders::work_orders(&[("view", view), ("limit", "200")])).await;
        found.map_or(0, |found| found.work_orders.len())
    };
    let mut queues = vec![
        (request.t("我的工单", "My work orders"), "/service/work-orders?view=mine", count("mine").await),
        (
            request.t("待认领的工单", "Unassigned work orders"),
            "/service/work-orders?view=unassigned",
            count("unassigned").await,
        ),
    ];
    if request.can(Permission::DisputeDecide) {
        let name = request.t("升级至二线的工单", "Escalated work orders");
        queues.push((name, "/service/work-orders?view=second_line", count("second_line").await));
        let found = api.call(disputes::disputes(&[("view", "to_decide"), ("limit", "100")])).await;
        let name = request.t("待裁定的争议", "Disputes to decide");
        queues.push((name, "/service/disputes?view=to_decide", found.map_or(0, |found| found.disputes.len())));
        let approvals: Vec<ApprovalResponse> = api.call(Request::at("GET", &["approvals"])).await.unwrap_or_default();
        let decidable = approvals.iter().filter(|approval| approval.refusal.is_none()).count();
        queues.push((request.t("复核待审事项", "Decide pending approvals"), PENDING_APPROVALS, decidable));
    } else {
        let name = request.t("待回电", "Call-backs");
        queues.push((name, "/service/work-orders?view=call_backs", count("call_backs").await));
    }
    queues
}
