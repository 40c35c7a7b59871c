//! The declared tasks: their agreement with the API, and what an edit changes.

use std::path::Path;

use data_encoding::BASE64URL_NOPAD;
use mpss_client::approvals::ApprovalChange;
use mpss_core::staff::built_in;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::fees::channel::ChannelFees;
use mpss_domain::accounting::terms::{Agreement, Period, SettleTerms};
use mpss_domain::staff::Actor;
use mpss_domain::{BusinessDay, CommandEnvelope};
use mpss_pages::task::Task;
use serde_json::Value;

use super::forms::{Control, HtmlForm, between};
use super::staff::site;
use super::*;

const UNCHANGED: &str = "already active, so nothing was submitted";
/// A user of each role that makes changes, and one that may approve them.
const MAKERS: [&str; 9] = ["cai", "wei", "hua", "an", "chen", "gui", "guo", "zhu", "mei"];
const CHECKERS: [&str; 7] = ["jin", "yun", "lin", "bao", "tao", "yan", "min"];

#[test]
fn declarations_agree_with_the_openapi_document() {
    assert_eq!(SITE_MAP.tasks.faults(), [""; 0]);
}

/// Appends the Rust files below `directory`, except tests.
fn read_sources(directory: &Path, sources: &mut String) {
    for path in std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() && !path.ends_with("api") {
            read_sources(&path, sources);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            *sources += std::fs::read_to_string(path).unwrap().split("#[cfg(test)]").next().unwrap();
        }
    }
}

#[test]
fn every_task_is_linked_and_every_link_has_a_task() {
    let mut sources = String::new();
    for directory in ["../capabilities", "../portal/src", "../web/pages/src"] {
        read_sources(Path::new(directory), &mut sources);
    }
    // An id is written once in its declaration. Those of the policies are computed, and the test of edits opens them.
    let mentions = |task: &Task| sources.matches(&format!("\"{}\"", task.id())).count();
    let is_unlinked = |task: &&Task| mentions(task) == 1 && !sources.contains(&format!("&str = \"{}\"", task.id()));
    assert_eq!(SITE_MAP.tasks.all().iter().filter(is_unlinked).map(Task::id).collect::<Vec<_>>(), [""; 0]);

    let sources: String = sources.split_whitespace().collect();
    let lists = between(&sources, "task_buttons(&[", "]");
    let linked = ["task_link(\"", "row_action(\""].into_iter().flat_map(|start| between(&sources, start, "\""));
    let listed = lists.iter().flat_map(|list| list.split('"').skip(1).step_by(2).map(str::to_owned));
    let linked: Vec<_> = linked.chain(listed).collect();
    assert!(linked.len() > 30, "{linked:?}");
    assert_eq!(linked.iter().filter(|id| SITE_MAP.tasks.get(id).is_none()).collect::<Vec<_>>(), [""; 0]);
}

/// Gives all merchants an agreement in which no term has its default value.
async fn agree_for_all_merchants(site: &Site) {
    let settle = SettleTerms {
        period: Period::Monthly(25),
        automatic: false,
        delay_days: 3,
        reserve_ppm: 12_345,
        reserve_days: 45,
        payout_min: Money::fen(1_234),
        debt_days: 11,
    };
    let terms = Agreement {
        their_cut: 23 * 60,
        file_due: Some(9 * 60 + 30),
        wait_files: 3,
        tolerance: Money::fen(2),
        differences_max_ppm: 20_001,
        park: false,
        auto: Vec::new(),
        auto_max: Money::fen(77_701),
        approval_from: Money::ZERO,
        exposure_limit: Some(Money::fen(4_200_001)),
        write_off_auto: Money::fen(5),
        suspense_days: 9,
        pays_late_acceptance: true,
        settle,
        ..Agreement::default_for(Counterparty::EverySp, BusinessDay(18_262))
    };
    assert_eq!(site.node.propose(Command::SetAgreement(terms.into())).await.outcome, Outcome::Done);
}

/// Returns the current values that `form` shows; null if there are none.
fn current_values(form: &HtmlForm) -> Value {
    let (values, _mac) = form.value("opened").split_once('.').unwrap();
    serde_json::from_slice(&BASE64URL_NOPAD.decode(values.as_bytes()).unwrap()).unwrap()
}

/// Returns other values that `control` may accept.
fn other_values(control: &Control) -> Vec<String> {
    let value = control.value.as_str();
    let (whole, places) =
        value.split_once('.').map_or((value, String::new()), |(whole, places)| (whole, format!(".{places}")));
    let near = |number: i64| [number + 1, number - 1].map(|near| format!("{near}{places}")).to_vec();
    let all = match control.kind.as_str() {
        "hidden" | "checkbox" | "file" => Vec::new(),
        "select" => control.options.iter().take(3).cloned().collect(),
        "numeric" | "decimal" => near(whole.parse().unwrap_or(1)),
        "time" => vec!["07:45".to_owned()],
        "date" => vec!["2087-05-06".to_owned()],
        "datetime-local" => vec!["2087-05-06T07:45".to_owned()],
        "textarea" if value.is_empty() => vec!["1".to_owned(), "2087-05-06".to_owned()],
        "textarea" => vec![format!("{value}\n2087-05-06"), format!("{value}\n10.44.9.7")],
        kind if kind == "tel" || control.name == "msisdn" => vec![local(77).to_string()],
        _ => vec![format!("{value}1")],
    };
    all.into_iter().filter(|other| other != value).collect()
}

/// Edits records through their forms.
struct Editor<'a> {
    maker: Browser<'a>,
    checkers: Vec<Browser<'a>>,
    faults: Vec<String>,
    /// The values that the current task has refused, with the error codes.
    refusals: Vec<String>,
}

impl Editor<'_> {
    /// Checks that the form at `link` does nothing if it is submitted as it opens.
    async fn submit_unchanged(&mut self, link: &str) {
        let form = self.maker.open_form(link).await;
        let site = self.maker.site;
        let reason: Vec<_> =
            form.controls.iter().filter(|control| control.name == "reason").map(|_| ("reason", "test")).collect();
        let response = self.maker.send_form(&form, &reason).await;
        let is_same = current_values(&self.maker.open_form(link).await) == current_values(&form);
        if !response.text.contains(UNCHANGED) || !site.pending_requests().is_empty() || !is_same {
            let alert = between(&response.text, "role=\"alert\"", "</p>");
            self.faults.push(format!("{link} is not unchanged: {} {alert:?}", response.status));
        }
    }

    /// Approves the pending request, if there is one, and returns the values that the state machine says it changes.
    async fn approve(&mut self, link: &str) -> Option<Vec<String>> {
        let site = self.maker.site;
        let id = site.pending_requests().pop()?;
        let case =
            site.node.context.replica.read(|state| state.approval_request(id.parse().unwrap()).unwrap().case(state));
        self.maker.language = "zh";
        let page = self.maker.assert_contains(&format!("/operator/approvals?id={id}"), &[]).await;
        self.maker.language = "en";
        for label in
            between(&page, "<th scope=\"row\">", "<").iter().filter(|label| label.is_ascii() || label.contains('_'))
        {
            self.faults.push(format!("{link}: the checker reads `{label}`"));
        }
        if case.before.is_null() {
            self.faults.push(format!("{link}: the checker sees no current values"));
        }
        for position in 0..self.checkers.len() {
            if self.checkers[position].approve(&id).await.status == StatusCode::SEE_OTHER {
                self.checkers.swap(0, position);
                break;
            }
        }
        assert_eq!(site.pending_requests(), [""; 0], "{link}");
        let changes = ApprovalChange::between([&case.before, &case.after]).into_iter().map(|change| change.field);
        // A member's old and new terms are two fields, which begin with the id of the payer account.
        let is_payer = |word: &str| word.parse::<mpss_domain::PayerId>().is_ok();
        let changes = changes.map(|field| if field.split(' ').any(is_payer) { "terms".to_owned() } else { field });
        let mut fields: Vec<_> =
            changes.filter(|field| !["version", "valid_from", "days"].contains(&field.as_str())).collect();
        fields.dedup();
        Some(fields)
    }

    /// Changes each control of the form at `link` in turn, and checks that nothing else changes. Returns the number of
    /// changes that the API has accepted.
    async fn change_each_value(&mut self, link: &str) -> usize {
        let mut form = self.maker.open_form(link).await;
        let mut changed = 0;
        for name in form.controls.iter().map(|control| control.name.clone()).collect::<Vec<_>>() {
            let Some(control) = form.controls.iter().find(|control| control.name == name).cloned() else { continue };
            let has_reason = form.controls.iter().any(|control| control.name == "reason");
            for value in other_values(&control).iter().filter(|_| name != "reason" && !name.ends_with(".unit")) {
                refill_rate_limits().await;
                let changes = [(name.as_str(), value.as_str()), ("reason", "test")];
                let response = self.maker.send_form(&form, &changes[..1 + usize::from(has_reason)]).await;
                let recorded = self.approve(link).await;
                let before = current_values(&std::mem::replace(&mut form, self.maker.open_form(link).await));
                let shown = ApprovalChange::between([&before, &current_values(&form)]);
                if response.status.is_client_error() || response.text.contains(UNCHANGED) {
                    assert!(shown.is_empty() && recorded.is_none(), "{link} {name}");
                    self.refusals.push(format!("{name}={value}: {:?}", between(&response.text, "data-code=\"", "\"")));
                    continue;
                }
                // A choice also sets or clears the values that depend on it.
                let count_max = if control.kind == "select" && has_branches(&form, &name) { usize::MAX } else { 1 };
                // A staff user's number is shown masked.
                let is_shown = name == "msisdn"
                    || form.fields().contains(&(&name, value))
                    || ["decimal", "textarea"].contains(&control.kind.as_str());
                if !is_shown
                    || !(1..=count_max).contains(&shown.len())
                    || recorded.as_ref().is_some_and(|all| all.len() > count_max)
                {
                    self.faults.push(format!("{link}: {name}={value} changed {shown:?}, recorded as {recorded:?}"));
                }
                changed += 1;
                break;
            }
        }
        changed
    }
}

fn has_branches(form: &HtmlForm, name: &str) -> bool {
    between(&form.html, "<div class=\"choice\">", "</select>")
        .iter()
        .any(|choice| choice.contains(&format!(" name=\"{name}\"")))
}

/// Opens each edit that `is_wanted` on every record that it applies to. First it submits the form unchanged, then with
/// each value changed in turn, and at last unchanged again, when no value has its default.
async fn check_edits(site: &Site, records: &[String], is_wanted: impl Fn(&Task) -> bool) {
    let mut editor = Editor { maker: site.browser(), checkers: Vec::new(), faults: Vec::new(), refusals: Vec::new() };
    let mut makers = Vec::new();
    for name in MAKERS
        .into_iter()
        .chain(CHECKERS)
        .filter(|name| site.node.context.replica.read(|state| state.staff_user(name.parse().unwrap()).is_some()))
    {
        refill_rate_limits().await;
        let browser = Box::pin(site.staff_user(name)).await;
        if MAKERS.contains(&name) { makers.push(browser) } else { editor.checkers.push(browser) }
    }
    for task in SITE_MAP.tasks.all().iter().filter(|task| task.is_edit() && is_wanted(task)) {
        let mut changed = 0;
        let mut seen = Vec::new();
        for record in records {
            let link = format!("/tasks/{}?{record}", task.id());
            for maker in &mut makers {
                refill_rate_limits().await;
                let page = maker.get(&link).await;
                if page.status == StatusCode::NOT_FOUND {
                    continue;
                }
                let form = page.text.contains(" name=\"opened\"").then(|| HtmlForm::of(&page.text));
                if let Some(form) = form.filter(|form| !current_values(form).is_null()) {
                    let subject: Vec<_> = record
                        .split('&')
                        .filter(|pair| form.fields().iter().any(|(name, _)| pair.starts_with(&format!("{name}="))))
                        .collect();
                    if !seen.contains(&subject) {
                        seen.push(subject);
                        std::mem::swap(&mut editor.maker, maker);
                        Box::pin(editor.submit_unchanged(&link)).await;
                        changed += Box::pin(editor.change_each_value(&link)).await;
                        Box::pin(editor.submit_unchanged(&link)).await;
                        std::mem::swap(&mut editor.maker, maker);
                    }
                }
                break;
            }
        }
        let refusals = std::mem::take(&mut editor.refusals);
        if changed == 0 {
            let id = task.id();
            editor
                .faults
                .push(format!("{id}: nothing was changed in {seen:?}; add a record to this test. {refusals:?}"));
        }
    }
    assert!(editor.faults.is_empty(), "{:#?}", editor.faults);
}

#[tokio::test(start_paused = true)]
async fn every_edit_changes_only_what_the_user_has_changed() {
    let (site, _actors, company) = Box::pin(super::corporate::site_with_member()).await;
    let sp = site.sp("first").await;
    built_in::add_sp_user(&site.node.context, sp).await.unwrap();
    agree_for_all_merchants(&site).await;
    let bank = Agreement::default_for(Counterparty::Bank, BusinessDay(18_262));
    let bank = Agreement { channel_fees: Some(ChannelFees::of_ppm(6_000)), auto: Vec::new(), ..bank };
    site.node.propose(Command::SetAgreement(bank.into())).await;
    site.node.open(local(2), Money::yuan(1)).await;
    let product = site.upload(sp, "tea", "zhu").await;
    let lottery = site.upload(sp, "lotto", "zhu").await;
    let closes_at = site.node.context.replica.read(State::now).plus_ms(30 * 86_400_000);
    let draw = mpss_domain::fulfilment::lottery::Draw { id: "27001".parse().unwrap(), closes_at };
    site.node.propose(Command::SetDraw(command::SetDraw { product: lottery, draw })).await;
    let grade = command::SetSpGrade { sp, grade: mpss_domain::sps::admission::RiskGrade::B, reason: "new".to_owned() };
    site.node.propose(Command::SetSpGrade(Box::new(grade))).await;
    let mut operator = Box::pin(site.staff_user("wei")).await;
    operator.edit("/tasks/add_channel", &[("id", "hall"), ("daily_limit", "12.34")]).await;
    Box::pin(site.staff_user("an")).await.approve(&site.pending_requests()[0]).await;
    let records = [
        format!("id={sp}&counterparty=sp:{sp}&msisdn={}&account=fee_income", local(2)),
        format!("id={product}&counterparty=bank"),
        "id=mei".to_owned(),
        "id=hall".to_owned(),
        company,
    ];
    // The edit of a product changes its type, so the lottery is kept apart.
    Box::pin(check_edits(&site, &[format!("id={lottery}")], |task| task.operation_id() == "set_draw")).await;
    Box::pin(check_edits(&site, &records, |task| {
        // The service agreement also needs a summary, and has a test of its own.
        !["apply_policy_file", "publish_policy_file", "publish_service_agreement", "set_draw"]
            .contains(&task.operation_id())
    }))
    .await;
}

#[tokio::test(start_paused = true)]
async fn every_policy_edit_changes_only_what_the_user_has_changed() {
    let (site, _) = site().await;
    Box::pin(check_edits(&site, &[String::new()], |task| task.operation_id() == "apply_policy_file")).await;
}

#[tokio::test(start_paused = true)]
async fn every_publication_of_a_policy_changes_only_what_the_user_has_changed() {
    let site = Site::open_with(|settings| settings.node.province = "00".to_owned()).await;
    Box::pin(check_edits(&site, &[String::new()], |task| task.operation_id() == "publish_policy_file")).await;
}

/// Returns the label, the current value and the proposed value of each change on a page.
pub(super) fn change_rows(html: &str) -> Vec<Vec<String>> {
    let rows = between(html, "<tr>", "</tr>").into_iter().filter(|row| row.contains("scope=\"row\""));
    rows.map(|row| [between(&row, "scope=\"row\">", "<"), between(&row, "<div>", "<")].concat()).collect()
}

#[tokio::test(start_paused = true)]
async fn weekly_settlement_keeps_the_inherited_terms() {
    let (site, sp) = site().await;
    agree_for_all_merchants(&site).await;
    let mut maker = site.staff_user("cai").await;
    let link = format!("/tasks/set_agreement?counterparty=sp:{sp}");
    let requested = maker.edit(&link, &[("settle.period", "weekly"), ("settle.day", "1")]).await;
    let mut checker = site.staff_user("jin").await;
    let rows = change_rows(&checker.assert_contains(&requested.location, &[]).await);
    let values: Vec<_> = rows.iter().map(|row| row[1..].join(" → ")).collect();
    assert_eq!(values[..2], ["Monthly → Weekly", "25 → Monday"], "{rows:?}");
    checker.approve(&site.pending_requests()[0]).await;
    let [own, all] = [Counterparty::Sp(sp), Counterparty::EverySp]
        .map(|party| site.node.context.replica.read(|state| state.agreement_versions(&party)[0].clone()));
    let settle = SettleTerms { period: Period::Weekly(1), ..all.settle };
    assert_eq!(own, Agreement { counterparty: Counterparty::Sp(sp), valid_from: own.valid_from, settle, ..all });
}

#[tokio::test(start_paused = true)]
async fn stale_form_shows_the_other_change_and_keeps_both() {
    let (site, _) = site().await;
    agree_for_all_merchants(&site).await;
    let mut maker = site.staff_user("cai").await;
    let mut other = site.staff_user("jin").await;
    let link = "/tasks/set_agreement?counterparty=sp:*";
    let stale = maker.open_form(link).await;
    other.edit(link, &[("approval_from_fen", "500")]).await;
    maker.approve(&site.pending_requests()[0]).await;

    let refused = maker.send_form(&stale, &[("settle.reserve_ppm", "2.5")]).await;
    refused.assert_error(409, "changed_meanwhile");
    assert_eq!(change_rows(&refused.text)[0][1..], ["¥0.00", "¥500.00"]);
    assert_eq!(site.pending_requests(), [""; 0]);
    let requested = maker.send_form(&HtmlForm::of(&refused.text), &[]).await;
    other.assert_contains(&requested.location, &["1.2345%", "2.5%"]).await;
    other.approve(&site.pending_requests()[0]).await;
    let form = maker.open_form(link).await;
    assert_eq!([form.value("approval_from_fen"), form.value("settle.reserve_ppm")], ["500.00", "2.5"]);
}

#[tokio::test(start_paused = true)]
async fn stale_request_cannot_undo_a_later_change() {
    let (site, sp) = site().await;
    agree_for_all_merchants(&site).await;
    let mut maker = site.staff_user("cai").await;
    let mut checker = site.staff_user("jin").await;
    // The merchant's first own agreement copies the inherited terms, which then change.
    let stale = maker.edit(&format!("/tasks/set_agreement?counterparty=sp:{sp}"), &[("settle.reserve_ppm", "2")]).await;
    maker.edit("/tasks/set_agreement?counterparty=sp:*", &[("approval_from_fen", "500")]).await;
    checker.approve(&site.pending_requests()[1]).await;
    let page = checker.assert_contains(&stale.location, &["data-code=\"approval_outdated\""]).await;
    assert!(!page.contains("value=\"approve\""), "{page}");
    checker.approve(&site.pending_requests()[0]).await.assert_error(422, "approval_outdated");
    assert!(site.node.context.replica.read(|state| state.agreement_versions(&Counterparty::Sp(sp)).is_empty()));

    // Roles have no version number.
    let mut maker = site.staff_user("an").await;
    let mut checker = site.staff_user("bao").await;
    maker.edit("/tasks/set_roles?id=mei", &[("msisdn", &local(9).to_string())]).await;
    maker.edit("/tasks/set_roles?id=mei", &[("roles", "reviewer")]).await;
    checker.approve(&site.pending_requests()[1]).await;
    checker.approve(&site.pending_requests()[0]).await.assert_error(422, "approval_outdated");
}

#[tokio::test(start_paused = true)]
async fn checker_sees_a_field_that_the_form_of_this_record_lacks() {
    let (site, sp) = site().await;
    agree_for_all_merchants(&site).await;
    let draft = site.node.context.replica.read(|state| state.agreement_draft(&Counterparty::Sp(sp), state.open_day()));
    let terms = Agreement { merchant_number: "898110".to_owned(), write_off_auto: Money::yuan(900), ..draft };
    site.node
        .propose(CommandEnvelope::staff(Actor::User("cai".parse().unwrap()), Command::SetAgreement(terms.into())))
        .await;
    site.staff_user("jin").await.assert_contains("/operator/approvals", &["898110", "¥0.05", "¥900.00"]).await;
}

#[tokio::test(start_paused = true)]
async fn merchant_cannot_open_the_values_of_another() {
    let (site, _) = site().await;
    let other = site.sp("second").await;
    let product = site.upload(other, "secret tea", "lucy").await;
    let mut merchant = site.staff_user("zhu").await;
    for task in SITE_MAP.tasks.all() {
        for id in [other.to_string(), product.to_string()] {
            refill_rate_limits().await;
            let page = merchant.get(&format!("/tasks/{}?id={id}&sp_id={other}", task.id())).await.text;
            assert!(
                ![">second<", "//second", "secret tea"].iter().any(|part| page.contains(part)),
                "{}: {page}",
                task.id()
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn errors_are_beside_their_fields_in_chinese_and_the_input_is_kept() {
    let (site, sp) = site().await;
    let mut maker = site.staff_user("cai").await;
    maker.language = "zh";
    let entered = [("settle.reserve_ppm", "101"), ("approval_from_fen", "1.234"), ("settle.delay_days", "9")];
    let refused = maker.edit(&format!("/tasks/set_agreement?counterparty=sp:{sp}"), &entered).await;
    assert_eq!(refused.status, StatusCode::BAD_REQUEST);
    for (name, text) in [
        ("settle.reserve_ppm", "应在 0% 至 100% 之间。"),
        ("approval_from_fen", "请输入金额，最多两位小数，如 12.50。应在 ¥0.00 至 ¥10,000,000,000.00 之间。"),
    ] {
        for part in [
            format!("id=\"{name}-wrong\">{text}<"),
            format!("aria-describedby=\"{name}-wrong\""),
            format!("href=\"#{name}-field\""),
        ] {
            assert!(refused.text.contains(&part), "{part}: {}", refused.text);
        }
    }
    let form = HtmlForm::of(&refused.text);
    assert_eq!(entered.map(|(name, _)| (name, form.value(name))), entered);
}

#[tokio::test(start_paused = true)]
async fn one_of_many_merchants_is_found_by_a_part_of_its_name() {
    let (site, _) = site().await;
    for number in 0..201 {
        site.sp(&format!("shop-{number:03}")).await;
    }
    let wanted = site.sp("Pearl-tea").await;
    let mut maker = site.staff_user("cai").await;
    let page = maker.assert_contains("/tasks/set_fee_plan", &["type=search"]).await;
    assert!(!page.contains("shop-000"), "{page}");
    maker.assert_contains("/tasks/set_fee_plan?find=coffee", &["Nothing was found"]).await;
    maker.assert_contains("/tasks/set_fee_plan?find=pearl", &[&format!("<option value=\"{wanted}\">Pearl-tea<")]).await;
    assert_eq!(
        maker.get("/tasks/set_fee_plan?find=Pearl-tea").await.location,
        format!("/tasks/set_fee_plan?id={wanted}")
    );
}
