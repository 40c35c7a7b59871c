//! Upload form for reconciliation files, and streaming of an uploaded file to the API.

use mpss_channels::http::ApiProblem;
use mpss_channels::intake::EdgeCode;
use mpss_domain::accounting::Counterparty;
use mpss_formats::Layout;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::desk::Desk;
use crate::sheet::{Field, Form, Sheet};
use crate::table::Lang;
use crate::upload::Upload;

/// A file that was taken.
#[derive(Deserialize)]
pub(crate) struct Taken {
    pub(super) run_id: String,
    pub(crate) repeated: bool,
}

pub(super) fn form(desk: &Desk<'_>) -> Form {
    use Counterparty::{Agent, Bank, Custody, Ismp, Recharge, Sp, Upp, UppAccounts};
    let (state, sent) = (&desk.state, &desk.visit.form);
    let agents = state.parties().map(|party| party.counterparty.clone()).filter(|party| matches!(party, Agent(_)));
    let all = [Bank, Ismp, Recharge, Upp, UppAccounts, Custody]
        .into_iter()
        .chain(state.sps().map(|sp| Sp(sp.id)))
        .chain(agents);
    let parties = all.map(|party| (party.to_string(), desk.party(&party)));
    let own = state.layouts().map(|name| name.to_string());
    let layouts =
        Layout::BUILT_IN.iter().map(|(name, _)| (*name).to_owned()).chain(own).map(|name| (name.clone(), name));
    let layouts = [(String::new(), desk.t("按协议", "Per agreement").to_owned())].into_iter().chain(layouts);
    Form::post("/finance/upload")
        .field(
            Field::choice("counterparty", desk.t("对账方", "Counterparty"), parties).filled(sent.get("counterparty")),
        )
        .field(day_field(desk))
        .field(Field::choice("layout", desk.t("文件格式", "File format"), layouts).filled(sent.get("layout")))
        .field(Field::tick("check", desk.t("仅校验，不导入", "Validate only")).filled(sent.get("check")))
        .field(Field::file(desk.t("文件", "File")))
        .button(desk.t("上传", "Upload"))
}

/// The day of a file: yesterday, unless another was filled in.
pub(crate) fn day_field(desk: &Desk<'_>) -> Field {
    let day = desk.visit.form.said("day").map_or_else(|| desk.days_ago(1).to_string(), str::to_owned);
    Field::day("day", desk.t("账务日期", "Business date")).filled(day).required()
}

/// Says where a refused file is wrong, which the refusal's Chinese sentence does not.
pub(crate) fn explain(desk: &Desk<'_>, sheet: &mut Sheet<'_>, why: Option<&ApiProblem>) {
    if let Some(why) = why.filter(|why| desk.lang == Lang::Chinese && why.code.starts_with("file_")) {
        sheet.hint(&why.detail);
    }
}

/// Passes the form's file on to `path`, with those of its `fields` that say something.
pub(crate) async fn pass_on<T: DeserializeOwned>(
    desk: &Desk<'_>,
    upload: Option<Upload>,
    path: &[&str],
    fields: &[&str],
) -> Result<T, ApiProblem> {
    let file = upload.ok_or(EdgeCode::BodyIncomplete)?.into_body();
    let said = fields.iter().filter_map(|name| Some((*name, desk.visit.form.said(name)?)));
    let query: Vec<_> = said.chain([("by", desk.name.as_str())]).collect();
    desk.visit.api().upload((path, &query), &desk.key(path)?, ("text/csv", file)).await
}
