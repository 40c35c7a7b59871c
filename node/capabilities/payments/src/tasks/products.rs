//! A product from its upload to its deletion, and the draws of a lottery.

use mpss_domain::products::Terms;
use mpss_domain::staff::Permission;
use mpss_domain::{Refusal, SpId, State};
use mpss_pages::form::Fields;
use mpss_pages::layout::{self, FormError};
use mpss_pages::task::input::{Input, choice, duration, fixed, hidden, merchant, text, time, yes_no, yuan};
use mpss_pages::task::{Options, Scope, Task};
use mpss_values::{self as values, Application, Timestamp, Yuan};
use serde_json::{Value, json};

use super::read_of_merchant;

pub(super) fn tasks() -> Vec<Task> {
    [term_tasks(), status_tasks(), draw_tasks()].into_iter().flatten().collect()
}

/// Starts a task about a product.
pub(super) fn task(operation: &'static str, zh: &str, en: &str) -> Task {
    Task::new(operation, zh, en).subject(choice("id", "商品", "Product", Options::products()))
}

fn term_inputs() -> [Input; 5] {
    let open_amount = yes_no("open_amount", "自定金额", "Open amount").initial(json!(false)).hint(
        "选“是”则每笔可收取不超过价格的任意金额，适用于门店收款。",
        "If so, a sale takes any amount up to the price, as at a till.",
    );
    // National products are sold by the national platform, and all others by a province.
    let scopes = Options::of::<values::Scope>()
        .only(|scope, name| (name == values::Scope::National.name()) == scope.request.portal.province().is_national());
    [
        text("title", "商品名称", "Product name"),
        choice("application", "类型", "Type", Options::of::<Application>())
            .when([Application::PayPerUse.name()], [open_amount]),
        choice("scope", "适用用户", "Available to", scopes)
            .hint("漫游用户指目前身在本省的外省用户。", "Roaming subscribers are visitors from other provinces."),
        yuan("price", "价格", "Price"),
        duration("delivery_deadline_ms", "发货时限", "Delivery timeout").range(1_000..=86_400_000).optional().hint(
            "商户逾时未答复发货通知的，订单自动撤销并退款。不填为 1 分钟，便捷支付为 15 秒。",
            "If the merchant does not answer an order in time, it is reversed. The default is 1 minute, or 15 seconds for pay-per-use.",
        ),
    ]
}

fn terms_json(terms: &Terms) -> Value {
    json!({
        "sp_id": terms.sp.to_string(), "title": terms.title, "application": terms.application.name(),
        "scope": terms.scope.name(), "price": Yuan(terms.price).to_string(), "open_amount": terms.has_open_amount,
        "delivery_deadline_ms": terms.delivery_deadline_ms,
    })
}

fn current_terms<'a>(state: &'a State, link: &Fields) -> Option<&'a Terms> {
    Some(state.listed_product(link.get("id").parse().ok()?)?.terms())
}

/// Names the limit of the merchant's grade, which the API's refusal does not.
fn check_price(body: &mut Value, scope: &Scope<'_>) -> Result<(), FormError> {
    let exceeded = read_of_merchant(scope, |state| {
        let sp: SpId = body["sp_id"].as_str()?.parse().ok()?;
        let price = mpss_core::amount::parse_yuan(body["price"].as_str()?)?;
        let max = state.admission_policy().price_max(state.grade_of(sp)?)?;
        (price > max.as_fen().into()).then(|| (sp, layout::yuan(max)))
    });
    let Some(max) = exceeded else { return Ok(()) };
    let text = scope.lang.t(
        format!("按该商户的等级，价格不能超过 {max}。"),
        format!("The merchant's grade allows a price of at most {max}."),
    );
    Err(FormError::new("price", &text, Refusal::PriceAboveGrade.code()))
}

fn term_tasks() -> Vec<Task> {
    let submitted = |task: Task| task.submit("提交审核", "Submit for review");
    let done = |task: Task| {
        task.done(
            "商品已提交，审核通过后即可上架。",
            "The product was submitted. It can be published after its review.",
        )
    };
    vec![
        done(submitted(Task::new("upload_product", "添加商品", "Add a product")))
            .inputs([merchant("sp_id").shown_if(|scope| scope.request.own_sp().is_none())])
            .inputs(term_inputs())
            .finish(|body, scope| {
                if let Some(own) = scope.request.own_sp() {
                    body["sp_id"] = own.to_string().into();
                }
                check_price(body, scope)
            }),
        submitted(task("change_product", "修改商品", "Edit the product"))
            .warning(
                "修改后商品暂停销售，须重新审核并上架；仅延长发货时限的除外。已有订单不受影响。",
                "The product goes off sale until it is reviewed and published again, unless you only extend the timeout. Existing orders keep their terms.",
            )
            .edits_state(Permission::SpRead, |state, link| current_terms(state, link).map(terms_json))
            .inputs(term_inputs())
            .finish(check_price)
            .done(
                "修改已提交。商品如已转为待审核，则暂停销售，审核通过后请重新上架。",
                "The change was submitted. If the product is now in review, it is off sale: publish it after the approval.",
            ),
        done(submitted(task("change_product", "申请重新上架", "Submit it again").named("resubmit_product")))
            .replaces_nothing()
            .finish(|body, scope| {
                let terms = read_of_merchant(scope, |state| {
                    current_terms(state, scope.link).map(|terms| (terms.sp, terms_json(terms)))
                });
                let text = scope.lang.t("该商品不存在或已删除。", "This product does not exist, or was deleted.");
                let id = body["id"].take();
                *body = terms.ok_or_else(|| FormError::new("", text, Refusal::ProductNotFound.code()))?;
                body["id"] = id;
                Ok(())
            }),
    ]
}

fn status_tasks() -> Vec<Task> {
    vec![
        // The version is the one that the reviewer has seen.
        task("review_product", "审核通过", "Approve")
            .named("approve_product")
            .inputs([fixed("decision", json!("approve")), hidden("version")])
            .done(
                "商品已通过审核，上架后即可购买。",
                "The product was approved. It can be bought once it is published.",
            ),
        task("review_product", "驳回商品", "Reject the product")
            .named("reject_product")
            .inputs([fixed("decision", json!("reject")), text("reason", "驳回原因", "Reason")])
            .done("商品已驳回。", "The product was rejected."),
        task("publish_product", "上架商品", "Publish the product").done("商品已上架。", "The product was published."),
        task("withdraw_product", "下架商品", "Withdraw the product").done("商品已下架。", "The product was withdrawn."),
        task("delete_product", "删除商品", "Delete the product").done("商品已删除。", "The product was deleted."),
    ]
}

fn current_draw(state: &State, link: &Fields) -> Option<Value> {
    let draw = state.draw_of_product(link.get("id").parse().ok()?)?;
    Some(json!({ "draw_id": draw.id.to_string(), "closes_at": Timestamp::from(draw.closes_at) }))
}

fn draw_tasks() -> Vec<Task> {
    let number = || {
        text("draw_id", "期号", "Draw number")
            .rule("期号为 1 至 32 位字母或数字，不含空格。", "Enter 1 to 32 letters or digits, without spaces.")
    };
    let closes_at = || time("closes_at", "投注截止时间", "Bets close at");
    vec![
        task("set_draw", "开设新一期", "Open a draw")
            .intro("此后的投注都计入这一期。", "New bets belong to this draw.")
            .replaces_nothing()
            .inputs([number(), closes_at()])
            .done("新一期已开设。", "The draw is open."),
        task("set_draw", "修改截止时间", "Change the closing time")
            .named("move_draw_close")
            .intro("提前截止立即生效；延后须经财务复核。", "An earlier time applies at once. Finance must approve a later one.")
            .edits_state(Permission::SpRead, current_draw)
            .inputs([closes_at()])
            .done("截止时间已修改。", "The closing time was changed."),
        task("cancel_draw", "取消期次", "Cancel a draw")
            .warning(
                "财务复核通过后，该期停止投注，未中奖的投注全部退款，不能恢复。",
                "Once finance approves, the draw takes no more bets, and all bets without a prize are refunded. This is final.",
            )
            .inputs([number()]),
    ]
}
