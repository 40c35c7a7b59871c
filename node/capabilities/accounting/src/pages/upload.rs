//! Upload form for reconciliation files, and streaming of an uploaded file to the API.

use std::collections::BTreeSet;

use mpss_api::ApiProblem;
use mpss_client::Request;
use mpss_domain::accounting::Counterparty;
use mpss_formats::Layout;
use mpss_http::ErrorCode;
use mpss_pages::builder::{Field, Form, PageBuilder};
use mpss_pages::console::Console;
use mpss_pages::lang::Lang;
use mpss_pages::upload::Upload;
use serde::de::DeserializeOwned;

pub(super) fn form(console: &Console<'_>) -> Form {
    use Counterparty::{Agent, Bank, Custody, Ismp, NamedBank, NamedCustody, Ocs, Recharge, Sp, Upp, UppAccounts};
    let (state, submitted) = (&console.state, &console.request.form);
    let known =
        state.parties().map(|party| &party.counterparty).chain(state.agreements().map(|terms| &terms.counterparty));
    let named: BTreeSet<_> = known
        .filter(|party| matches!(party, Agent(_) | NamedBank(_)))
        .cloned()
        .chain(state.accounting_policy().additional_custody_accounts.iter().map(|(name, _)| NamedCustody(*name)))
        .collect();
    let all = [Bank, Ismp, Ocs, Recharge, Upp, UppAccounts, Custody]
        .into_iter()
        .chain(state.sps().map(|sp| Sp(sp.id)))
        .chain(named);
    let parties = all.map(|party| (party.to_string(), console.party(&party)));
    let own = state.layouts().map(|name| name.to_string());
    let layouts = Layout::BUILT_IN
        .iter()
        .map(|(name, _)| (*name).to_owned())
        .chain(["canonical_disputes".to_owned()])
        .chain(own)
        .map(|name| (name.clone(), name));
    let layouts = [(String::new(), console.t("按协议", "As agreed").to_owned())].into_iter().chain(layouts);
    Form::post("/finance/upload")
        .field(
            Field::select("counterparty", console.t("对账方", "Counterparty"), parties)
                .or_text(
                    console
                        .t("对账方（如 bank、custody 或 sp:商户编号）", "Counterparty, such as bank, custody or sp:ID"),
                )
                .value(submitted.get("counterparty")),
        )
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

/// Adds the location of a file error, which only the English message contains.
pub fn explain(console: &Console<'_>, page: &mut PageBuilder<'_>, problem: Option<&ApiProblem>) {
    if let Some(problem) = problem.filter(|problem| console.lang == Lang::Chinese && problem.code.starts_with("file_"))
    {
        page.hint(&problem.detail);
    }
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
