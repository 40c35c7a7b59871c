//! Upload form for reconciliation files, and streaming of an uploaded file to the API.

use mpss_api::ApiProblem;
use mpss_client::Request;
use mpss_domain::State;
use mpss_formats::Layout;
use mpss_http::ErrorCode;
use mpss_pages::builder::{Field, Form};
use mpss_pages::console::Console;
use mpss_pages::lang::Lang;
use mpss_pages::task::input::{self, Input};
use mpss_pages::upload::Upload;
use serde::de::DeserializeOwned;

use crate::pickers::counterparties;

/// Returns the label of a layout. A province's own layouts have only their names.
pub(crate) fn layout_label(lang: Lang, name: &str) -> &str {
    let (zh, en) = match name {
        "canonical" => ("平台标准格式", "Canonical"),
        "canonical_disputes" => ("平台标准格式（退单）", "Canonical, disputes"),
        "unionpay_com" => ("银联机构流水", "UnionPay COM file"),
        "unionpay_merchant" => ("银联商户对账单", "UnionPay merchant file"),
        "unionpay_merchant_disputes" => ("银联商户差错文件（退单）", "UnionPay merchant file, disputes"),
        "wechat_trade" => ("微信支付交易账单", "WeChat Pay trade bill"),
        "alipay_trade" => ("支付宝业务明细", "Alipay trade bill"),
        "camt053" => ("银行对账单 camt.053", "Bank statement, camt.053"),
        "mt940" => ("银行对账单 MT940", "Bank statement, MT940"),
        own => (own, own),
    };
    lang.t(zh, en)
}

/// Returns the name and the label of each layout.
pub(crate) fn layouts(state: &State, lang: Lang) -> Vec<(String, String)> {
    let built_in = Layout::BUILT_IN.iter().map(|(name, _)| *name).chain(["canonical_disputes"]);
    let mut names: Vec<_> = built_in.map(str::to_owned).collect();
    let own: Vec<_> = state.layouts().map(|name| name.to_string()).filter(|name| !names.contains(name)).collect();
    names.extend(own);
    names.into_iter().map(|name| (name.clone(), layout_label(lang, &name).to_owned())).collect()
}

/// Returns the choice of the counterparty whose file it is.
pub(super) fn sender() -> Input {
    let senders = counterparties(|party| party.account().is_some());
    input::choice("counterparty", "对账方", "Counterparty", senders)
}

pub(super) fn form(console: &Console<'_>) -> Form {
    let submitted = &console.request.form;
    let agreed = (String::new(), console.t("按协议", "As agreed").to_owned());
    let layouts = [agreed].into_iter().chain(layouts(&console.state, console.lang));
    Form::post("/finance/upload")
        .field(sender().field(console.request, submitted))
        .field(day_field(console))
        .field(Field::select("layout", console.t("文件格式", "File format"), layouts).value(submitted.get("layout")))
        .field(Field::checkbox("check", console.t("仅校验，不导入", "Validate only")).value(submitted.get("check")))
        .field(Field::file(console.t("文件", "File")))
        .button(console.t("上传", "Upload"))
}

/// Returns the business date field, which defaults to yesterday.
pub fn day_field(console: &Console<'_>) -> Field {
    let day = console.request.form.non_empty("day").map_or_else(|| console.days_ago(1).to_string(), str::to_owned);
    Field::day("day", console.t("账务日期", "Business date")).value(day).required()
}

/// Streams the uploaded file to the API at `path`, with the non-empty `fields` as query parameters.
pub async fn forward<T: DeserializeOwned>(
    console: &Console<'_>,
    upload: Option<Upload>,
    path: &[&str],
    fields: &[&str],
) -> Result<T, ApiProblem> {
    let file = upload.ok_or(ErrorCode::BodyIncomplete)?.into_body();
    let present = fields.iter().filter_map(|name| Some((*name, console.request.form.non_empty(name)?)));
    let query: Vec<_> = present.collect();
    let call = Request::at("POST", path).query(&query).with_key(console.key(path)?);
    console.request.api().upload(call.header("content-type", "text/csv"), file).await
}
