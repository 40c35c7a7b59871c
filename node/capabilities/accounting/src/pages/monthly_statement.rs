//! Download of monthly statements, shared by finance and the merchant (accounting 5.5).

use mpss_domain::accounting::Counterparty;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Field, Form, PageBuilder};
use mpss_pages::console::Console;
use mpss_pages::request::{PageRequest, PageResult};

/// Number of past months offered.
const MONTHS: usize = 12;

/// Adds a form that requests a month from the page `action`.
pub fn add_form(console: &Console<'_>, page: &mut PageBuilder<'_>, action: String) {
    let mut months: Vec<_> = console.state.days().map(|row| row.cut.day.month()).collect();
    months.dedup();
    page.heading(console.t("月度对账单", "Monthly statements"));
    if months.is_empty() {
        page.empty_state(console.t("首次日切后可下载。", "Statements are available after the first day ends."));
        return;
    }
    let current = console.today().month();
    let count = MONTHS + usize::from(months.contains(&current));
    let options = months.iter().rev().take(count).map(|month| {
        let name = format!("{}-{:02}", month / 100, month % 100);
        let mark = if *month == current { console.t("（暂定）", " (provisional)") } else { "" };
        let label = format!("{name}{mark}");
        (name, label)
    });
    let field = Field::select("month", console.t("月份", "Month"), options);
    page.form(Form::get(action).field(field).button(console.t("下载", "Download")));
}

/// Streams the statement of the month in the query.
pub async fn download(console: &Console<'_>, party: &Counterparty) -> PageResult {
    let month = console.request.query.non_empty("month").ok_or_else(|| console.request.not_found())?;
    let (collection, id) = match party {
        Counterparty::Sp(sp) => ("sps", sp.to_string()),
        other => ("agreements", other.to_string()),
    };
    console.download(&[collection, &id, "monthly-statements", month], &[], &format!("statement-{id}-{month}.csv")).await
}

pub(super) async fn file(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let party = console.lookup(|_, party: Counterparty| Some(party))?;
    download(&console, &party).await
}
