//! The list of orders. Its query has the parameters of `GET /v1/orders`.

use mpss_client::support::order_list::{
    ANY_REVERSAL, ListedOrder, OrderList, PAYMENT_DECLINED, export_orders, list_orders,
};
use mpss_domain::orders::ReversalReason;
use mpss_domain::staff::Permission;
use mpss_domain::{BusinessDay, SpId, State};
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Tab, Table};
use mpss_pages::console::Console;
use mpss_pages::labelled::{Labelled, Selectable};
use mpss_pages::labels::label;
use mpss_pages::layout::yuan;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{INCIDENTS, ORDERS};
use mpss_support::order_list::{FILTERS, causes};
use mpss_values::{Channel, OrderListStatus};

use super::{SP_ORDERS, who_opens_orders};

/// The causes that the filter offers besides the reasons for a reversal and those on the page.
const COMMON_CAUSES: &str = "insufficient_funds wrong_password password_locked per_payment_limit_exceeded \
    daily_limit_exceeded account_not_found account_frozen declined_by_provider rail_unavailable confirmation_refused \
    confirmation_expired out_of_stock product_not_published sp_suspended sp_limit_exceeded sp_busy";
/// Number of earlier pages that the URL remembers.
const TRAIL_MAX: usize = 20;

pub(super) async fn of_staff(request: PageRequest) -> PageResult {
    request.require_staff(Permission::OrderList)?;
    Box::pin(show(&request, ORDERS)).await
}

pub(super) async fn of_merchant(request: PageRequest) -> PageResult {
    request.require_merchant()?;
    Box::pin(show(&request, SP_ORDERS)).await
}

async fn show(request: &PageRequest, path: &'static str) -> PageResult {
    // The state supplies only names. The rows come from the API.
    let names = if path == ORDERS { Permission::ProductRead } else { Permission::SpOwn };
    let console = Console::open(request, names).await?;
    let sp = request.own_sp().or_else(|| merchant_named(&console.state, request.query.get("sp").trim()));
    let sp_id = sp.map(|sp| sp.to_string());
    let value = |name: &'static str| {
        let value = sp_id.as_deref().filter(|_| name == "sp").or_else(|| request.query.non_empty(name));
        Some((name, value?.trim()))
    };
    let filters: Vec<_> = FILTERS.iter().copied().filter_map(value).collect();
    let mut problem = None;
    if request.wants_csv() {
        match request.api().download(export_orders(&filters).query(&[("language", request.t("zh", "en"))])).await {
            Ok(file) => return Ok(request.attachment(file, "orders.csv")),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let call = list_orders(&filters).optional_query("cursor", request.query.non_empty("cursor"));
    let list = request.api().call(call).await.map_err(|refusal| problem = Some(refusal)).ok();

    let view = View { console: &console, path, sp, filters: &filters };
    let mut page = console.page(request.t("订单", "Orders"), path);
    view.add_tabs(&mut page);
    view.add_forms(&mut page, list.as_ref());
    if let Some(list) = &list {
        view.add_list(&mut page, list);
    }
    Ok(page.render(problem.as_ref()))
}

/// Returns the merchant with the id `text`, or the only one that has it in its name.
fn merchant_named(state: &State, text: &str) -> Option<SpId> {
    let by_name = || {
        let mut found = state.sps().filter(|sp| sp.name.contains(text));
        let only = found.next().filter(|_| found.next().is_none());
        only.or_else(|| state.sps().find(|sp| sp.name == text)).map(|sp| sp.id)
    };
    if text.is_empty() { None } else { text.parse().ok().or_else(by_name) }
}

struct View<'a> {
    console: &'a Console<'a>,
    path: &'static str,
    sp: Option<SpId>,
    filters: &'a [(&'static str, &'a str)],
}

impl View<'_> {
    fn get(&self, name: &str) -> &str {
        self.filters.iter().find(|(known, _)| *known == name).map_or("", |(_, value)| value)
    }

    fn is_staff(&self) -> bool {
        self.path == ORDERS
    }

    /// Returns `path` with the filters, in which `changes` are set. An empty value removes one.
    fn link(&self, path: &str, changes: &[(&str, &str)]) -> String {
        let kept = self.filters.iter().filter(|(name, _)| {
            changes.iter().all(|(changed, _)| changed != name) && (self.is_staff() || *name != "sp")
        });
        let mut query = form_urlencoded::Serializer::new(String::new());
        query.extend_pairs(kept).extend_pairs(changes.iter().filter(|(_, value)| !value.is_empty()));
        format!("{path}?{}", query.finish()).trim_end_matches('?').to_owned()
    }

    fn add_tabs(&self, page: &mut PageBuilder<'_>) {
        let lang = self.console.lang;
        let current = self.get("status");
        let is_offered = |name: &str| name == current || !matches!(name, "reversed" | "returned" | "prize");
        let statuses = OrderListStatus::options(lang).into_iter().filter(|(name, _)| is_offered(name));
        let lists_reversals = current.is_empty() && self.get("cause") == ANY_REVERSAL;
        let tab = |(name, label): (&str, &'static str)| {
            // Only failures and reversals have a cause.
            let cause = if matches!(name, "failed" | "reversed") && !lists_reversals { self.get("cause") } else { "" };
            let link = self.link(self.path, &[("status", name), ("cause", cause)]);
            Tab { label, count: None, link, is_current: name == current && !lists_reversals }
        };
        let mut tabs: Vec<_> = [("", lang.t("全部", "All"))].into_iter().chain(statuses).map(tab).collect();
        // The statistics count an order that is reversed before its delivery as a failure, but staff look for it here.
        let link = self.link(self.path, &[("status", ""), ("cause", ANY_REVERSAL)]);
        tabs.push(Tab { label: lang.t("冲正", "Reversed"), count: None, link, is_current: lists_reversals });
        page.tabs(tabs);
    }

    fn select(&self, name: &'static str, label: &'static str, options: Vec<(String, String)>) -> Field {
        let all = (String::new(), self.console.t("全部", "All").to_owned());
        Field::select(name, label, [all].into_iter().chain(options)).value(self.get(name))
    }

    fn cause_field(&self, list: Option<&OrderList>) -> Field {
        let shown = list.iter().flat_map(|list| &list.rows).filter_map(|row| row.cause.as_deref());
        let reasons = ReversalReason::ALL.map(ReversalReason::name);
        let mut options = Vec::<(String, String)>::new();
        let common = [ANY_REVERSAL].into_iter().chain(reasons).chain(COMMON_CAUSES.split(' '));
        for cause in common.chain(shown).chain([self.get("cause")]) {
            let is_shown = self.is_staff() || [PAYMENT_DECLINED, ANY_REVERSAL, ""].contains(&cause);
            let cause = if is_shown { cause } else { causes::for_merchant(cause) };
            if !cause.is_empty() && options.iter().all(|(known, _)| known != cause) {
                options.push((cause.to_owned(), causes::label(self.console.lang, cause).to_owned()));
            }
        }
        self.select("cause", self.console.t("失败或冲正原因", "Cause"), options)
    }

    fn add_forms(&self, page: &mut PageBuilder<'_>, list: Option<&OrderList>) {
        let Console { request, state, lang, .. } = self.console;
        let t = |zh, en| lang.t(zh, en);
        let search = match request.can(Permission::OrderRead) {
            true => t("订单号、商品或手机号后四位", "Order number, product or last 4 digits of the phone"),
            false => t("订单号或商品", "Order number or product"),
        };
        let [from, to] = match list {
            Some(list) => [list.from.to_string(), list.to.to_string()],
            None => ["from", "to"].map(|name| self.get(name).to_owned()),
        };
        let mut form = Form::get(self.path)
            .hidden("status", Some(self.get("status")).filter(|status| !status.is_empty()))
            .field(Field::input("q", search, "type=search maxlength=64").value(self.get("q")))
            .field(Field::day("from", t("开始日期", "From")).value(from).view_option())
            .field(Field::day("to", t("结束日期", "To")).value(to).view_option());
        if self.is_staff() {
            let mut merchants: Vec<_> = state.sps().map(|sp| (sp.id.to_string(), sp.name.clone())).collect();
            let elsewhere = self.sp.filter(|sp| state.sp(*sp).is_none());
            merchants.extend(elsewhere.map(|sp| (sp.to_string(), t("外省商户", "Merchant elsewhere").to_owned())));
            let field = self.select("sp", t("商户", "Merchant"), merchants);
            form = form.field(field.or_text(t("商户名称", "Merchant's name")));
        }
        if matches!(self.get("status"), "" | "failed" | "reversed" | "returned") {
            form = form.field(self.cause_field(list));
        }
        page.form(self.with_more_filters(form).button(t("查询", "Search")));

        let today = self.console.today();
        let period = |(label, first, last): (&str, u32, u32)| {
            let [from, to] = [first, last].map(|ago| BusinessDay(today.0.saturating_sub(ago)).to_string());
            let changes = [("from", from.as_str()), ("to", to.as_str()), ("from_time", ""), ("to_time", "")];
            Cell::text(label).link(self.link(self.path, &changes))
        };
        let periods = [
            (t("今天", "Today"), 0, 0),
            (t("昨天", "Yesterday"), 1, 1),
            (t("近 7 天", "Last 7 days"), 6, 0),
            (t("近 30 天", "Last 30 days"), 29, 0),
            (t("近一年", "Last year"), 364, 0),
        ];
        page.links(periods.into_iter().map(period).collect());
    }

    /// Adds the less common filters, collapsed.
    fn with_more_filters(&self, form: Form) -> Form {
        let Console { request, state, lang, .. } = self.console;
        let t = |zh, en| lang.t(zh, en);
        let chosen = self.get("product");
        let products = state.products().filter(|product| self.sp.is_none_or(|sp| product.terms().sp == sp));
        let mut products: Vec<_> = products.map(|row| (row.id.to_string(), row.terms().title.clone())).collect();
        if self.sp.is_none() && products.len() > 200 {
            // The search finds the others by name.
            products.retain(|(id, _)| id == chosen);
        }
        if !chosen.is_empty() && products.iter().all(|(id, _)| id != chosen) {
            products.push((chosen.to_owned(), t("其他商品", "Another product").to_owned()));
        }
        let channels = Channel::options(*lang).into_iter().map(|(name, label)| (name.to_owned(), label.to_owned()));
        let input = |name, label, attributes| Field::input(name, label, attributes).value(self.get(name));
        let mut form = form
            .more(t("按商品、渠道、金额或时刻筛选", "Filter by product, channel, amount or time"))
            .field(self.select("product", t("商品", "Product"), products))
            .field(self.select("channel", t("渠道", "Channel"), channels.collect()))
            .field(input("min_amount", t("最低金额（元）", "Lowest amount (yuan)"), "inputmode=decimal"))
            .field(input("max_amount", t("最高金额（元）", "Highest amount (yuan)"), "inputmode=decimal"))
            .field(input("from_time", t("开始日期的起始时刻", "Start time on the first day"), "type=time"))
            .field(input("to_time", t("结束日期的截止时刻", "End time on the last day"), "type=time"));
        // The links from the statistics set these.
        for (name, title) in [
            ("away", t("统计口径", "Area")),
            ("serving", t("受理省", "Serving province")),
            ("home", t("归属省", "Home province")),
            ("scope", t("销售范围", "Scope")),
            ("account", t("账户类型", "Account kind")),
            ("application", t("业务类型", "Application")),
        ] {
            let value = self.get(name);
            let text = match name {
                _ if value.is_empty() => continue,
                "away" => t("本省用户省外消费", "Bought in other provinces").to_owned(),
                "serving" | "home" => request.province_name(value),
                _ => label(*lang, value).to_owned(),
            };
            form = form.field(self.select(name, title, vec![(value.to_owned(), text)]));
        }
        form
    }

    fn row(&self, row: &ListedOrder, is_selectable: bool) -> Vec<Cell> {
        let Console { request, lang, .. } = self.console;
        let id = row.order_id.as_ref().map(ToString::to_string);
        let unknown = match row.product_id {
            Some(_) => request.province_name(&row.serving_province) + lang.t("的商品", ": product"),
            None => lang.t("未知商品", "Unknown product").to_owned(),
        };
        let numbers = match (&id, &row.reference) {
            (Some(id), Some(reference)) => format!("{id} · {reference}"),
            (Some(id), None) => id.clone(),
            (None, _) => lang.t("下单被拒，未生成订单", "Refused without an order").to_owned(),
        };
        // Only customer service can open the orders of other provinces.
        let is_readable =
            request.can(Permission::OrderRead) && (row.status.is_some() || request.can(Permission::OrderRefund));
        let link = id.as_ref().filter(|_| is_readable).map(|id| format!("{}/{id}", self.path));
        let mut product = Cell::text(row.title.as_ref().unwrap_or(&unknown)).link_if(link).caption(numbers);
        if let Some(id) = id.filter(|_| is_selectable && row.refundable.is_some()) {
            product = product.selectable(id);
        }
        let is_purchase =
            matches!(row.event, OrderListStatus::Succeeded | OrderListStatus::Failed | OrderListStatus::InProgress);
        let status = row.status.filter(|_| is_purchase).map_or_else(|| row.event.badge(*lang), |it| it.badge(*lang));
        let refunded = row.refunded.filter(|refunded| is_purchase && refunded.0.is_positive());
        let refunded = refunded.map(|amount| format!("{} {}", lang.t("已退", "Refunded"), yuan(amount)));
        let mut cells = vec![
            product,
            Cell::yuan(row.amount).caption(refunded.unwrap_or_default()),
            status.caption(row.cause.as_deref().map_or("", |cause| causes::label(*lang, cause))),
            Cell::time(row.at).caption(row.channel.map_or("", |channel| channel.label(*lang))),
        ];
        cells.extend(self.is_staff().then(|| Cell::maybe(row.sp_name.as_ref())));
        cells
            .extend(request.can(Permission::OrderRead).then(|| Cell::nowrap(row.buyer.as_deref().unwrap_or_default())));
        cells
    }

    fn add_list(&self, page: &mut PageBuilder<'_>, list: &OrderList) {
        let Console { request, lang, .. } = self.console;
        let t = |zh, en| lang.t(zh, en);
        if list.incomplete {
            page.warning(t("部分记录已丢失，列表不完整。", "This list is incomplete: some records are lost."));
        }
        if !list.rows.is_empty() || list.next_cursor.is_some() {
            page.quiet_button(t("导出 CSV", "Export as CSV"), self.link(self.path, &[("format", "csv")]));
        }
        if let Some(total) = list.total.as_ref().filter(|total| total.count > 0) {
            let mut text = lang.t(format!("共 {} 笔", total.count), format!("Rows: {}", total.count));
            // A sum of sales and failures would mean nothing.
            if !self.get("status").is_empty() {
                text += &format!("{}{}", t("，合计 ", ". Total: "), yuan(total.amount));
            }
            page.paragraph(&text);
        }
        if !request.can(Permission::OrderRead) {
            page.hint(&who_opens_orders(*lang));
        }
        let may_refund = self.is_staff() && request.can(Permission::IncidentRefund);
        let is_selectable = may_refund && list.rows.iter().any(|row| row.refundable.is_some());
        let mut headings = vec![t("商品", "Product"), t("金额", "Amount"), t("状态", "Status"), t("时间", "Time")];
        headings.extend(self.is_staff().then(|| t("商户", "Merchant")));
        headings.extend(request.can(Permission::OrderRead).then(|| t("买家", "Buyer")));
        let table = Table::new(headings).with_rows(list.rows.iter().map(|row| self.row(row, is_selectable)));
        if is_selectable {
            let all = self.link(INCIDENTS, &[("matching", "true")]);
            page.quiet_button(t("批量退款：全部符合条件的订单", "Refund all that match"), all);
            page.form(
                Form::get(INCIDENTS).with_table(table).button(t("批量退款：勾选的订单", "Refund the selected orders")),
            );
        } else if list.next_cursor.is_some() {
            page.table_or(
                table,
                t("暂未找到，请点“下一页”继续查找。", "No match so far. The search continues on the next page."),
            );
        } else {
            page.table_or(table, t("没有符合条件的订单。", "No matching orders."));
        }
        page.links(self.page_links(list));
        page.hint(t(
            "时间为成交、失败、退款或冲正的发生时间（北京时间），与业务统计一致。“成交”包含其后退款或冲正的订单。",
            "As in the statistics, a row has the time of its sale, failure, refund or reversal, in China. \
             “Sold” includes orders that were refunded or reversed later.",
        ));
    }

    /// Returns the links to the previous and the next page. `trail` has the cursors of the earlier pages.
    fn page_links(&self, list: &OrderList) -> Vec<Cell> {
        let Console { request, lang, .. } = self.console;
        let link = |cursor: &str, trail: &[&str]| {
            let trail = trail[trail.len().saturating_sub(TRAIL_MAX)..].join(".");
            self.link(self.path, &[("cursor", cursor), ("trail", &trail)])
        };
        let mut trail: Vec<_> = request.query.get("trail").split('.').filter(|cursor| !cursor.is_empty()).collect();
        let mut links = Vec::new();
        if let Some(current) = request.query.non_empty("cursor") {
            let previous = trail.split_last().map_or_else(|| link("", &[]), |(last, earlier)| link(last, earlier));
            links.push(Cell::text(lang.t("← 上一页", "← Previous")).link(previous));
            trail.push(current);
        }
        let next = list.next_cursor.as_ref().map(|cursor| link(cursor, &trail));
        links.extend(next.map(|next| Cell::text(lang.t("下一页 →", "Next →")).link(next)));
        links
    }
}
