//! The demo's start page: the story, the map, the roles, what there is to find, and the buttons for the clock and the nodes.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::{Path, State};
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{Html, IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use mpss_client::{Request, yuan};
use mpss_domain::{BusinessDay, ProvinceId};
use mpss_harness::launcher::Node;
use mpss_pages::lang::Lang;
use mpss_portal::embed::{amount, province_map};

use super::compliance::ID_NUMBER;
use super::finance::LATE_CHANNEL;
use super::nation::{HISTORY_DAYS, HOUR_MS, Nation, Phase, Sale, View};
use super::story::{self, KILL_LEADER, SEE_DEBIT, Step};
use super::subscribers::LOCAL;
use super::watch::RECHARGE_FEN;
use super::web::{self, RoleLink};
use crate::demo::cluster::{SP_PROVINCE, province, provinces};
use crate::demo::subscribers::PASSWORD;

/// A card number with a valid check digit. The simulated bank accepts any such number.
const TEST_CARD: &str = "6222020200112230";
/// The path of the file that the demo has withheld.
const WITHHELD_FILE: &str = "/withheld-file";

/// Returns the routes of the start page, together with `other_pages`.
pub(super) fn router(nation: Arc<Nation>, other_pages: Router) -> Router {
    let router = Router::new()
        .route("/", get(show))
        .route(WITHHELD_FILE, get(withheld_file))
        .route(SEE_DEBIT, get(see_debit))
        .route(KILL_LEADER, post(kill_leader))
        .route("/next-day", post(next_day))
        .route("/nodes/{name}/{action}", post(stop_or_start));
    web::finish(router.with_state(nation).merge(other_pages))
}

/// The page, in one language.
#[derive(Template)]
#[template(path = "demo/start.html")]
struct StartPage {
    lang: Lang,
    /// The business time, in China.
    now: String,
    /// What the demo is busy with; `None` while the day is open.
    progress: Option<Progress>,
    /// Failed background work and ledger violations.
    failures: Vec<String>,
    steps: [Step; 4],
    /// The number of steps before the first that is not done.
    current_step: usize,
    /// Id, name and value.
    figures: Vec<(&'static str, &'static str, String)>,
    map: String,
    roles: Vec<RoleLink>,
    sales: Vec<SaleRow>,
    leads: Vec<Lead>,
    /// URL of the withheld file.
    missing_file: Option<String>,
    /// Id, name and value.
    test_data: Vec<(&'static str, String, String)>,
    /// Each province's name and nodes.
    groups: Vec<(&'static str, Vec<NodeRow>)>,
}

struct Progress {
    text: String,
    /// Number of finished steps, and of all steps.
    done: u32,
    steps: u32,
}

struct SaleRow {
    what: String,
    route: String,
    amount: String,
    refusal: Option<String>,
}

/// Something that the history has left to find.
struct Lead {
    url: String,
    title: &'static str,
    text: &'static str,
}

struct NodeRow {
    name: String,
    state: &'static str,
    /// CSS class of the state.
    tone: &'static str,
    /// The path segment and the label of its button, if it has one.
    action: Option<(&'static str, &'static str)>,
}

impl StartPage {
    fn new(nation: &Nation, lang: Lang) -> Self {
        let steps = story::steps(nation, lang);
        let view = nation.view.lock();
        let now = nation.cluster.now().plus_ms(8 * HOUR_MS).to_string().replace('T', " ");
        let crossing: Vec<_> = view.flows.iter().copied().filter(|flow| flow.0 != flow.1).collect();
        let group =
            |province: ProvinceId| (name_of(lang, province), node_rows(&nation.cluster.nodes_of(province), lang));
        Self {
            lang,
            now: now[.."2026-11-23 09:00".len()].to_owned(),
            progress: progress(view.phase, lang),
            failures: view.failure.iter().chain(&view.violations).cloned().collect(),
            current_step: steps.iter().take_while(|step| step.is_done).count(),
            steps,
            figures: figures(&view, lang),
            map: province_map(lang, &provinces(), &crossing),
            sales: view.sales.iter().map(|sale| sale_row(sale, lang)).collect(),
            leads: leads(nation, &view, lang),
            missing_file: view.missing_file.map(|_| WITHHELD_FILE.to_owned()),
            test_data: test_data(nation, &view, lang).into_iter().chain(voice_command(nation, lang)).collect(),
            groups: provinces().into_iter().map(group).collect(),
            roles: web::role_links(&nation.role_urls, lang),
        }
    }
}

fn name_of(lang: Lang, province: ProvinceId) -> &'static str {
    lang.t(province.name_zh(), province.name_en())
}

fn progress(phase: Phase, lang: Lang) -> Option<Progress> {
    match phase {
        Phase::Open => None,
        Phase::Closing => {
            let text = lang.t("正在日终轧账和对账……", "Closing and reconciling the day …").to_owned();
            Some(Progress { text, done: 1, steps: 2 })
        }
        Phase::History(done) => {
            let text = lang.t(
                format!("正在生成历史数据：已完成 {done} / {HISTORY_DAYS} 天。期间时钟会跳动，各页面均可浏览。"),
                format!(
                    "Adding history: {done} of {HISTORY_DAYS} days. The clock jumps meanwhile; all pages are open."
                ),
            );
            Some(Progress { text, done, steps: HISTORY_DAYS })
        }
    }
}

fn figures(view: &View, lang: Lang) -> Vec<(&'static str, &'static str, String)> {
    let (mut all, mut roaming) = (0_i128, 0_i128);
    for &(home, serving, fen) in &view.flows {
        all += fen;
        roaming += if home == serving || serving.is_national() { 0 } else { fen };
    }
    let closed = view.closed_day.map_or_else(|| "—".to_owned(), |day| day.to_string());
    let ledgers =
        if view.violations.is_empty() { lang.t("平衡", "Balanced") } else { lang.t("不平", "Unbalanced") };
    vec![
        ("sales", lang.t("今日全国成交", "Sales today, nationwide"), amount(all)),
        ("roaming", lang.t("其中省际漫游", "Of which roaming"), amount(roaming)),
        ("closed", lang.t("最近轧账日", "Last closed day"), closed),
        ("ledgers", lang.t("各省账簿与省间清算", "Ledgers and clearing"), ledgers.to_owned()),
    ]
}

fn sale_row(sale: &Sale, lang: Lang) -> SaleRow {
    let [home, serving] = [sale.home, sale.serving].map(|province| name_of(lang, province));
    SaleRow {
        what: format!("{} · {}", sale.buyer, sale.title),
        route: lang.t(format!("{serving}销售，{home}扣款"), format!("Sold by {serving}, debited in {home}")),
        amount: amount(sale.fen),
        refusal: sale.refusal.clone(),
    }
}

fn leads(nation: &Nation, view: &View, lang: Lang) -> Vec<Lead> {
    let lead = |key: &str, path: &str, title: [&'static str; 2], text: [&'static str; 2]| Lead {
        url: web::role_url(nation, key, path),
        title: lang.t(title[0], title[1]),
        text: lang.t(text[0], text[1]),
    };
    let yesterday = BusinessDay(nation.cluster.now().business_day().0 - 1);
    let mut leads = vec![
        lead(
            "national",
            &format!("/nation?day={yesterday}"),
            ["昨天全国的漫游成交额是多少？", "What was yesterday's roaming turnover nationwide?"],
            [
                "全国平台汇总各省之间的交易，并轧差清算。",
                "The national platform adds up and nets what provinces owe each other.",
            ],
        ),
        lead(
            "operator",
            &format!("/merchants/{}", nation.shop.featured),
            ["珠江文旅的销售额为何下降？", "Why did the sales of 珠江文旅 fall?"],
            [
                "它有两天没有成交。请查看订单的结果。",
                "It sold nothing for two days. Look at the results of its orders.",
            ],
        ),
        lead(
            "agent",
            "/service",
            ["陈静在北京购票为何失败？", "Why did the purchase of 陈静 in Beijing fail?"],
            [
                "她已发短信投诉。请按测试数据中的手机号码查询。",
                "She has complained by SMS. Look up her number from the test data.",
            ],
        ),
        lead(
            "second-line",
            "/service/work-orders",
            ["处理升级工单", "Answer an escalation"],
            [
                "广东一线客服升级了一件对四川商户的投诉。",
                "Guangdong has escalated a complaint about a merchant of Sichuan.",
            ],
        ),
        lead(
            "subscriber",
            "/help",
            ["浏览帮助中心", "Read the help"],
            ["用户和客服使用同一个知识库。", "Subscribers and agents search the same knowledge base."],
        ),
        lead(
            "finance",
            "/finance/differences",
            ["处理对账差错", "Resolve the differences"],
            [
                "银行有两笔拒付，另有一笔来款无法识别。",
                "The bank has charged back two debits, and one credit is unidentified.",
            ],
        ),
        lead(
            "checker",
            "/operator/approvals",
            ["复核结算单", "Approve a settlement"],
            ["广东商户昨天的结算单等待复核。", "Yesterday's settlements with Guangdong's merchants await a checker."],
        ),
        lead(
            "reviewer",
            "/review",
            ["审核商品", "Review a product"],
            ["广州塔观光票等待审核。", "A ticket for the Canton Tower awaits its review."],
        ),
        lead(
            "compliance",
            "/compliance/cases",
            ["处置风险事件", "Handle a risk case"],
            [
                "一名用户连续转出三笔接近限额的款项。可冻结账户并登记报告。",
                "A subscriber has sent three amounts just below a limit. Freeze the accounts, and record a report.",
            ],
        ),
        lead(
            "reviewer",
            "/review?list=flagged",
            ["查看含违禁词的商品", "See a flagged product"],
            ["岭南茶行用分隔符掩饰了违禁词。", "岭南茶行 has hidden a prohibited word with separators."],
        ),
        lead(
            "merchant",
            "/sp/till",
            ["在收银台收款", "Sell at a till"],
            ["请输入广东用户“付款码”页面上的数字。", "Enter the digits of the Guangdong wallet's payment code."],
        ),
        lead(
            "subscriber",
            &format!("/pay/{}", nation.sign),
            ["扫收款码付款", "Pay at a printed sign"],
            ["码头张贴的收款码会打开此页面。", "The QR code at the ferry pier opens this page."],
        ),
        lead(
            "subscriber",
            "/identity",
            ["实名认证", "Verify a real name"],
            ["请输入“陈静”和测试数据中的身份证号码。", "Enter the name 陈静 and her ID number from the test data."],
        ),
        lead(
            "subscriber",
            "/about",
            ["查看信息披露", "Read the disclosures"],
            [
                "运营机构、限额、备付金核对结果和服务协议。",
                "The operator, the limits, the custody check and the agreement.",
            ],
        ),
    ];
    let mut contexts = nation.cluster.nodes_of(province(SP_PROVINCE)).into_iter().filter_map(|node| node.context());
    let is_raised = contexts.any(|context| context.alarms.open().iter().any(|alarm| alarm.name == "file_missing"));
    if view.missing_file.is_some() && is_raised {
        leads.push(lead(
            "finance",
            "/alarms",
            ["处理告警", "Clear the alarm"],
            [
                "演示有意扣下了 ISMP 昨天的对账文件。在财务页面上传后，告警即可恢复。",
                "The demo has withheld yesterday's file of the ISMP on purpose. Upload it under Finance to clear the alarm.",
            ],
        ));
    }
    leads
}

fn test_data(nation: &Nation, view: &View, lang: Lang) -> Vec<(&'static str, String, String)> {
    let worth = yuan(RECHARGE_FEN);
    let pin =
        lang.t(format!("充值卡密码（¥{worth}，用后更换）"), format!("Recharge PIN (¥{worth}, replaced after use)"));
    let bill = lang.t("电费账单号（末六位为金额，单位分）", "Electricity bill (ends in the amount in fen)");
    let number = lang.t("陈静的手机号码", "Phone number of 陈静");
    vec![
        ("number", number.to_owned(), nation.subscribers[LOCAL].msisdn.clone()),
        ("password", lang.t("支付密码", "Payment password").to_owned(), PASSWORD.to_owned()),
        ("id-number", lang.t("陈静的身份证号码", "ID number of 陈静").to_owned(), ID_NUMBER.to_owned()),
        ("card", lang.t("银行卡号（任选银行）", "Bank card (at any bank)").to_owned(), TEST_CARD.to_owned()),
        ("pin", pin, view.recharge_pin.clone()),
        ("bill", bill.to_owned(), "E-2026-11-008650".to_owned()),
    ]
}

/// Returns the row of the test data with the command that calls the voice menu as the subscriber of Guangdong.
fn voice_command(nation: &Nation, lang: Lang) -> Option<(&'static str, String, String)> {
    let caller = &nation.subscribers[LOCAL];
    let node = nation.cluster.nodes_of(caller.home).into_iter().find(|node| node.is_running())?;
    let (program, config) = (std::env::current_exe().ok()?, std::path::absolute(&node.config).ok()?);
    let program = program.display();
    let config = config.display();
    let from = &caller.msisdn;
    let command =
        format!("'{program}' simulate voice --node-url https://{} --config '{config}' --msisdn {from}", node.sp);
    let name =
        lang.t("拨打语音菜单（在终端运行，每行输入一次按键）", "Voice call (run it in a terminal; one entry per line)");
    Some(("voice", name.to_owned(), command))
}

/// Returns `true` if a node of this group may be stopped. With a second one down, the demo's work could not go on.
fn can_lose_node(group: &[Arc<Node>]) -> bool {
    group.iter().all(|node| node.is_running())
}

fn node_rows(group: &[Arc<Node>], lang: Lang) -> Vec<NodeRow> {
    let stop = can_lose_node(group).then_some(("stop", lang.t("停止", "Stop")));
    let row = |node: &Arc<Node>| {
        let is_leader = node.is_running().then(|| node.leads());
        let (state, tone, action) = match is_leader {
            Some(true) => (lang.t("主节点", "Leader"), "good", stop),
            Some(false) => (lang.t("从节点", "Follower"), "", stop),
            None => (lang.t("已停止", "Stopped"), "bad", Some(("start", lang.t("启动", "Start")))),
        };
        NodeRow { name: node.name().to_owned(), state, tone, action }
    };
    group.iter().map(row).collect()
}

async fn show(State(nation): State<Arc<Nation>>, uri: Uri, headers: HeaderMap) -> Response {
    match StartPage::new(&nation, web::language(&uri, &headers)).render() {
        Ok(html) => Html(html).into_response(),
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
    }
}

/// Returns the simulator's file under a name with an extension.
async fn withheld_file(State(nation): State<Arc<Nation>>) -> Response {
    let missing_file = nation.view.lock().missing_file;
    let Some(day) = missing_file else { return StatusCode::NOT_FOUND.into_response() };
    let request = Request::get(format!("/simulator/books/{day}?province={SP_PROVINCE}"));
    match nation.control(LATE_CHANNEL, request).await {
        Ok(response) => {
            let disposition = format!("attachment; filename=\"{LATE_CHANNEL}-{day}.csv\"");
            ([(CONTENT_TYPE, "text/csv".to_owned()), (CONTENT_DISPOSITION, disposition)], response.file).into_response()
        }
        Err(failure) => (StatusCode::BAD_GATEWAY, failure.message).into_response(),
    }
}

async fn see_debit(State(nation): State<Arc<Nation>>) -> Redirect {
    nation.view.lock().story.has_seen_debit = true;
    Redirect::to(&web::role_url(&nation, "traveller", "/"))
}

async fn kill_leader(State(nation): State<Arc<Nation>>) -> Response {
    match Box::pin(story::kill_leader(&nation)).await {
        Ok(()) => Redirect::to("/").into_response(),
        Err(failure) => (StatusCode::BAD_GATEWAY, failure.message).into_response(),
    }
}

async fn next_day(State(nation): State<Arc<Nation>>) -> Redirect {
    let mut view = nation.view.lock();
    // A second click while the day is closing has no effect.
    if view.phase == Phase::Open {
        view.phase = Phase::Closing;
        nation.next_day.notify_one();
    }
    Redirect::to("/")
}

async fn stop_or_start(State(nation): State<Arc<Nation>>, Path((name, action)): Path<(String, String)>) -> Response {
    let Some(node) = nation.cluster.nodes().into_iter().find(|node| node.name() == name) else {
        return StatusCode::NOT_FOUND.into_response();
    };
    if action == "start" || action == "stop" && can_lose_node(&nation.cluster.nodes_of(node.province_id())) {
        let request = Request::new("POST", format!("/simulator/nodes/{name}/{action}"));
        if let Err(failure) = nation.control("clock", request).await {
            return (StatusCode::BAD_GATEWAY, failure.message).into_response();
        }
    }
    Redirect::to("/#nodes").into_response()
}
