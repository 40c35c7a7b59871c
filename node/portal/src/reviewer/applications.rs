//! Merchants that ask to be admitted, with their documents.

use mpss_channels::http::ApiProblem;

use super::act;
use crate::sheet::{Cell, Field, Form, Sheet, Table};
use crate::view::{Application, Applications};
use crate::visit::{Shown, Visit};
use crate::words::named;

/// Applications on the page, the oldest ones: the next follow when these are decided.
const ROWS: &str = "50";

pub(super) async fn show(visit: Visit) -> Shown {
    page(&visit, None).await
}

async fn page(visit: &Visit, why: Option<&ApiProblem>) -> Shown {
    visit.must_be_reviewer()?;
    let asked = [("status", "in_review"), ("limit", ROWS)];
    let Applications { applications } = visit.told(visit.api().get(&["sp-applications"], &asked).await)?;
    let mut sheet = Sheet::new(visit, visit.t("商户申请", "Merchant applications"), "/desk/applications");
    if applications.is_empty() {
        sheet.nothing(visit.t("暂无待审核的商户申请。", "No applications to review."));
    }
    for application in &applications {
        sheet.card(&application.application_id, |sheet| add_application(visit, sheet, application));
    }
    Ok(sheet.shown(why))
}

fn add_application(visit: &Visit, sheet: &mut Sheet<'_>, application: &Application) {
    let Application { application_id, contact_name, contact_phone, settlement_bank, .. } = application;
    let account = format!("{settlement_bank} **** {}", application.settlement_account_last_four);
    sheet.heading(&application.name);
    sheet.facts(vec![
        (visit.t("联系人", "Contact"), Cell::text(format!("{contact_name} {contact_phone}"))),
        (visit.t("结算账户", "Settlement account"), Cell::text(account)),
        (visit.t("通知地址", "Webhook URL"), Cell::text(&application.notice_url)),
        (visit.t("录入人", "Entered by"), Cell::text(&application.entered_by)),
        (visit.t("申请时间", "Submitted at"), Cell::timestamp(&application.at)),
        (visit.t("申请编号", "Application ID"), Cell::text(application_id)),
    ]);
    let mut documents = Table::new([
        visit.t("资质证件", "Document"),
        visit.t("证件号码", "Number"),
        visit.t("有效期至", "Valid until"),
        visit.t("文件", "File"),
    ]);
    for document in &application.documents {
        let kind = named(visit.lang, &document.kind);
        documents.row([kind, &document.number, &document.valid_until, &document.file].map(Cell::text));
    }
    sheet.table(documents);

    let action = format!("/desk/applications/{application_id}/review");
    let grade = Field::choice("risk_grade", visit.t("风险等级", "Risk grade"), [("a", "A"), ("b", "B"), ("c", "C")]);
    sheet.form(Form::post(&action).field(grade.filled("b")).approving(visit.t("通过", "Approve")));
    sheet.form(Form::rejection(visit.lang, &action));
}

pub(super) async fn review(visit: Visit) -> Shown {
    let reviewer = visit.must_be_reviewer()?;
    match act(&visit, &reviewer, ["sp-applications", "review"]).await {
        Ok(()) => Ok(visit.goes_to("/desk/applications")),
        Err(why) => page(&visit, Some(&why)).await,
    }
}
