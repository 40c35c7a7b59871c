//! A merchant's webhook log, as staff and the merchant see it.

use futures::future::BoxFuture;
use mpss_client::{WebhookAttemptInfo, WebhookLogResponse, endpoints};
use mpss_domain::SpId;
use mpss_values::{Timestamp, WebhookAttemptResult, WebhookEvent};

use crate::builder::{Cell, PageBuilder, Table, Tone};
use crate::lang::Lang;
use crate::layout::{FormError, china_time};

fn event(lang: Lang, event: WebhookEvent) -> Cell {
    Cell::text(if event == WebhookEvent::Cancel {
        lang.t("撤销通知", "Cancel")
    } else {
        lang.t("发货通知", "Deliver")
    })
}

fn result(lang: Lang, attempt: &WebhookAttemptInfo) -> Cell {
    let (tone, zh, en) = match (attempt.http_status, attempt.result) {
        (Some(status), _) => return Cell::badge(&format!("HTTP {status}"), Tone::Bad),
        (_, WebhookAttemptResult::Accepted) => (Tone::Good, "商户已接受", "Accepted"),
        (_, WebhookAttemptResult::Refused) => (Tone::Warn, "商户拒绝", "Refused"),
        (_, WebhookAttemptResult::NoResult) => (Tone::Bad, "应答中缺少该订单", "Missing from the response"),
        (_, WebhookAttemptResult::InvalidResponse) => (Tone::Bad, "应答格式错误", "Invalid response"),
        (_, WebhookAttemptResult::TimedOut) => (Tone::Bad, "应答超时", "Timed out"),
        _ => (Tone::Bad, "连接失败", "Connection failed"),
    };
    Cell::badge(lang.t(zh, en), tone)
}

/// Adds a warning if webhooks are failing.
fn add_warning(page: &mut PageBuilder<'_>, log: &WebhookLogResponse) {
    let (lang, count) = (page.layout.lang, log.pending_count);
    if log.pending_incomplete {
        page.warning(lang.t(
            "本省待发送队列积压过多，该商户可能还有未列出的待发送通知。",
            "The province's outbox is too long to search in full. More webhooks may be pending.",
        ));
    }
    let failures = log.pending.iter().filter_map(|webhook| webhook.last_failure.as_ref());
    if let Some(last) = failures.max_by(|one, other| one.at.cmp(&other.at)) {
        let cause = result(lang, last).plain_text();
        page.warning(&lang.t(
            format!("通知发送失败（{cause}），{count} 条待发送。逾期未应答的订单将被冲正。"),
            format!("Webhooks are failing ({cause}); {count} pending. Orders are reversed at their deadline."),
        ));
    }
}

/// Adds a button to the log at `path`, and a warning if the webhooks of `sp` are failing.
pub fn add_summary<'a>(page: &'a mut PageBuilder<'_>, sp: SpId, path: &'a str) -> BoxFuture<'a, ()> {
    Box::pin(async move {
        let request = page.request;
        page.quiet_button(request.t("通知记录", "Webhooks"), path);
        let read = request.api().call(endpoints::webhook_log(&sp.to_string())).await;
        match read {
            Ok(log) => add_warning(page, &log),
            Err(problem) => page.warning(&FormError::of(&problem, request.lang).text),
        }
    })
}

/// Adds the pending webhooks and the recent attempts of `sp`. Orders link to pages below `orders`, if it is given.
pub fn add(page: &mut PageBuilder<'_>, sp: SpId, log: WebhookLogResponse, orders: Option<&str>) {
    let (request, lang) = (page.request, page.layout.lang);
    let order =
        |id: &str, webhook: &str| Cell::text(id).link_if(orders.map(|path| format!("{path}/{id}"))).caption(webhook);
    page.task_buttons(&["set_sp_webhook"], &[("id", &sp.to_string())]);
    add_warning(page, &log);

    page.heading(lang.t("待发送", "Pending"));
    let rows = log.pending.iter().map(|webhook| {
        let last = webhook.last_failure.as_ref();
        [
            order(&webhook.order_id, &webhook.webhook_id),
            event(lang, webhook.event),
            Cell::time(webhook.created_at),
            Cell::count(last.map_or(0, |attempt| attempt.attempt)),
            last.map(|attempt| result(lang, attempt).caption(china_time(attempt.at, 19))).unwrap_or_default(),
            webhook.next_attempt_at.map_or_else(|| Cell::text(lang.t("即将发送", "Due")), Cell::time),
        ]
    });
    let table = Table::new([
        lang.t("订单", "Order"),
        lang.t("事件", "Event"),
        lang.t("生成时间", "Queued at"),
        lang.t("已发送次数", "Attempts"),
        lang.t("最近结果", "Last result"),
        lang.t("下次发送", "Next attempt"),
    ]);
    page.table_or(table.with_rows(rows), lang.t("没有待发送的通知。", "No webhooks are pending."));
    let (shown, count) = (log.pending.len() as u64, log.pending_count);
    if shown < count {
        page.hint(
            &lang.t(format!("共 {count} 条，显示最早的 {shown} 条。"), format!("The oldest {shown} of {count}.")),
        );
    }
    if log.pending.iter().any(|webhook| webhook.last_failure.is_some()) {
        add_retry(page, sp, log.retry_allowed_at);
    }

    page.heading(lang.t("最近的发送记录", "Recent attempts"));
    let table = Table::new([
        lang.t("订单", "Order"),
        lang.t("事件", "Event"),
        lang.t("时间", "Time"),
        lang.t("发送次序", "Attempt"),
        lang.t("结果", "Result"),
    ]);
    let table = page.listing(table, log.attempts, |attempt| {
        [
            order(&attempt.order_id, &attempt.webhook_id),
            event(lang, attempt.event),
            Cell::time(attempt.at),
            Cell::count(attempt.attempt),
            result(lang, &attempt),
        ]
    });
    page.table_or(table, request.t("暂无发送记录。", "No attempts yet."));
    page.hint(lang.t(
        "主节点在内存中保留最近 100 条有应答的记录和 100 条失败记录，切换主节点或重启后重新记录。待发送的通知不会丢失。",
        "The leader node keeps the last 100 answered and 100 failed attempts in memory, so this list starts again after a restart or a change of leader. Pending webhooks are never lost.",
    ));
}

fn add_retry(page: &mut PageBuilder<'_>, sp: SpId, allowed_at: Option<Timestamp>) {
    let request = page.request;
    let Some(form) = request.row_action("retry_webhooks", &page.layout.here, &[("id", &sp.to_string())]) else {
        return;
    };
    match allowed_at.map(|at| china_time(at, 19)) {
        Some(at) => page.status(request.t(
            format!("已发起重试，{at} 后可再次重试。"),
            format!("A retry has been requested. The next is possible at {at}."),
        )),
        None => page.form(form.button(request.t("立即重试", "Retry now"))),
    }
}
