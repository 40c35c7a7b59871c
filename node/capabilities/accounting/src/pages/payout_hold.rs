//! The hold on payouts after a restore, and the request for its release (`docs/how-to/accounting.md`).

use mpss_domain::restore::release::PARTIAL_RELEASE_MIN;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table};
use mpss_pages::console::Console;
use mpss_pages::form::Fields;
use serde_json::{Value, json};

pub(super) const RELEASE: &str = "/finance/settlements/release";

/// Adds what the release needs and its form, if payouts are held.
pub(super) fn add(console: &Console<'_>, page: &mut PageBuilder<'_>) {
    if console.state.check_payouts_released().is_ok() {
        return;
    }
    let (days, lost) = (console.state.unreconciled_days(), console.state.lost_payouts());
    let upp_days: Vec<_> = console.state.days_without_upp_file().iter().map(ToString::to_string).collect();
    page.warning(if days.is_empty() {
        console.t(
            "数据恢复后出款已暂停。备付金对账单已核对完毕，请申请恢复出款。",
            "Payouts are held after a restore. The custody statements are reconciled; request the release.",
        )
    } else {
        console.t(
            "数据恢复后出款已暂停。请先核对备付金对账单，再申请恢复出款。",
            "Payouts are held after a restore. Reconcile the custody statements, then request the release.",
        )
    });
    let mut form = Form::post(RELEASE).vertical();
    if !days.is_empty() {
        let days: Vec<_> = days.iter().map(ToString::to_string).collect();
        page.facts(vec![(console.t("未核对的对账单", "Unreconciled statements"), Cell::text(days.join(" ")))]);
        let label = console
            .t("银行不出对账单的日期，以空格分隔", "Days for which the bank issues no statement, separated by spaces");
        form = form.field(Field::input("days", label, "type=text"));
    }
    if !lost.is_empty() {
        let mut table = Table::new([console.t("出款参考号", "Payout reference"), console.t("金额", "Amount")]);
        for (reference, amount) in &lost {
            table.row([Cell::text(format!("{reference:016}")), Cell::yuan(*amount)]);
        }
        page.section(console.t("丢失的出款", "Lost payouts"), table);
        if lost.len() > PARTIAL_RELEASE_MIN {
            page.warning(console.t(
                "每次申请处理前 20 笔，全部处理后恢复出款。",
                "Each request covers the first 20 payouts. The last request ends the hold.",
            ));
        }
        let label = console.t(
            "各笔的收款方（sp:编号），按表中顺序，以空格分隔",
            "Payees (sp:ID) in the order of the table, separated by spaces",
        );
        form = form
            .hidden("reference", lost.keys().take(PARTIAL_RELEASE_MIN))
            .hidden("fen", lost.values().take(PARTIAL_RELEASE_MIN).map(|amount| amount.as_fen()))
            .field(Field::input("payees", label, "type=text").required());
    }
    if !upp_days.is_empty() {
        let label = console.t("未核对的 UPP 账户对账文件", "Unreconciled files of UPP accounts");
        page.facts(vec![(label, Cell::text(upp_days.join(" ")))]);
    }
    let sweeps: Vec<_> = console.state.lost_sweeps().take(PARTIAL_RELEASE_MIN).collect();
    if !sweeps.is_empty() {
        let mut table = Table::new([
            console.t("差错编号", "Difference ID"),
            console.t("UPP 流水号", "UPP's ID"),
            console.t("金额", "Amount"),
        ]);
        for row in &sweeps {
            let theirs = row.theirs.as_ref().map_or("", |line| line.their_id.as_str());
            table.row([Cell::text(row.id), Cell::text(theirs), Cell::yuan(-row.item)]);
        }
        page.section(console.t("丢失的 UPP 划转（每次最多 20 笔）", "Lost sweeps to the UPP (20 per request)"), table);
        let label = console.t(
            "各笔划转的手机号码，按表中顺序，以空格分隔",
            "Phone numbers of the sweeps in the order of the table, separated by spaces",
        );
        form = form
            .hidden("sweep", sweeps.iter().map(|row| row.id))
            .hidden("sweep_fen", sweeps.iter().map(|row| -row.item.as_fen()))
            .field(Field::input("numbers", label, "type=text").required());
    }
    if console.request.can(Permission::PayoutResume) {
        page.form(form.button(console.t("申请恢复出款", "Request the release")));
    }
}

/// Converts the submitted form to the API's request, which is refused if a payee is missing.
pub(super) fn release_body(form: &Fields) -> Value {
    let rows = form.all("reference").into_iter().zip(form.all("fen")).zip(form.get("payees").split_whitespace());
    let lost = rows.map(|((reference, fen), payee)| {
        json!({ "payout_reference": reference, "counterparty": payee, "amount_fen": fen.parse::<i64>().ok() })
    });
    let days: Vec<_> = form.get("days").split_whitespace().collect();
    let rows = form.all("sweep").into_iter().zip(form.all("sweep_fen")).zip(form.get("numbers").split_whitespace());
    let sweeps = rows.map(|((difference, fen), msisdn)| {
        json!({ "difference_id": difference, "msisdn": msisdn, "amount_fen": fen.parse::<i64>().ok() })
    });
    let (lost, sweeps): (Vec<_>, Vec<_>) = (lost.collect(), sweeps.collect());
    json!({ "lost_payouts": lost, "days_without_statement": days, "lost_sweeps": sweeps })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn payees_are_assigned_in_the_order_of_the_table() {
        let fields = [("reference", "1"), ("reference", "2"), ("fen", "5"), ("fen", "-7"), ("payees", "bank  upp")];
        let form: Fields = fields.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        let second = json!({ "payout_reference": "2", "counterparty": "upp", "amount_fen": -7 });
        assert_eq!(release_body(&form)["lost_payouts"][1], second);
    }
}
