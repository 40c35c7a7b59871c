//! Shows the changes of approval requests and audit records, whichever capability they belong to.

use mpss_client::approvals::ApprovalChange;
use mpss_corporate::pages::staff::approval as corporate;
use mpss_domain::staff::Permission;
use mpss_pages::builder::Cell;
use mpss_pages::field_labels;
use mpss_pages::labels::label;
use mpss_pages::lang::Lang;
use mpss_pages::terms::term;

/// Returns one fact of the identity check that a request relies on, in words.
fn identity_check(lang: Lang, change: &ApprovalChange) -> [Cell; 3] {
    let words = match (change.field.as_str(), change.after.as_str()) {
        ("outlet", name) => name.to_owned(),
        (_, "true") => lang.t("是", "Yes").to_owned(),
        (_, "false") => lang.t("否", "No").to_owned(),
        (_, names) => names.split(", ").map(|name| label(lang, name)).collect::<Vec<_>>().join(lang.t("、", ", ")),
    };
    [Cell::text(field_labels::label(lang, &change.field)), Cell::default(), Cell::text(words)]
}

/// Returns the field, the old value and the new value of a change that needs the permission called `action`.
pub(crate) fn cells(lang: Lang, action: &str, change: &ApprovalChange) -> [Cell; 3] {
    match Permission::from_name(action) {
        Some(Permission::PolicySet | Permission::PolicyPublish | Permission::ProductUpload) => term(lang, change),
        Some(
            Permission::IdentityCheck
            | Permission::LossLift
            | Permission::IdDocumentRecord
            | Permission::PasswordReset
            | Permission::PasswordUnlock,
        ) => identity_check(lang, change),
        Some(permission) if corporate::is_corporate(permission) => corporate::cells(lang, None, action, change),
        Some(Permission::OrderRefund) if change.field == "amount" => {
            [&field_labels::label(lang, &change.field), &change.before, &change.after].map(Cell::text)
        }
        _ => [&change.field, &change.before, &change.after].map(Cell::text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn policy_change_is_shown_with_its_label_and_exact_values() {
        let shown = |field: &str, before: &str, after: &str| {
            let change = ApprovalChange { field: field.into(), before: before.into(), after: after.into() };
            cells(Lang::English, "policy.set", &change).map(|cell| cell.plain_text())
        };
        assert_eq!(shown("limits.1.2.daily", "50000", "5"), ["Wallet · fully verified · per day", "¥500.00", "¥0.05"]);
        assert_eq!(shown("price_max.1", "", "100"), ["Price limit of grade B", "", "¥1.00"]);
        assert_eq!(shown("finance_from", "1.00", "200.00"), ["Finance approves from", "¥1.00", "¥200.00"]);
        assert_eq!(shown("retention_ms", "172800000", "172801000"), ["Retention", "2 d", "2 d 1 s"]);
        assert_eq!(shown("open_ms_max", "900000", "1"), ["Maximum CDR file duration", "15 min", "1 ms"]);
        assert_eq!(shown("bytes_max", "10485760", "10485761")[1..], ["10 MiB", "10485761 B"]);
        assert_eq!(shown("tax_ppm", "200000", "1"), ["Tax rate", "20%", "0.0001%"]);
    }
}
