//! Finance console and merchant settlement pages.

use mpss_core::supervision::Tree;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::reconciliation::{Class, RunStatus};
use mpss_domain::accounting::terms::{Agreement, Authority};
use mpss_domain::compliance::blocklist::{BlocklistMode, BlocklistTarget};
use mpss_domain::fulfilment::lottery::Draw;
use mpss_domain::staff::{Actor, ApprovalStatus};
use mpss_domain::{BusinessDay, DifferenceId, OrderId};

use super::*;
use crate::pages::staff::sign_in;

const QUEUE: &str = "/operator/approvals";
const MULTIPART: &str = "multipart/form-data; boundary=cut";

/// Fixture: a merchant with three orders of 1.00 yesterday. Its file is authoritative, and the approval threshold is
/// 2.00.
struct Fixture {
    site: Site,
    counterparty: Counterparty,
    day: BusinessDay,
    orders: Vec<OrderId>,
    _actors: Tree,
}

impl Fixture {
    async fn open() -> Self {
        let (site, sp) = staff::site().await;
        let actors = site.node.actors().await;
        // Advances to 01:00, so that no test crosses midnight.
        let to_next_day =
            || site.node.context.replica.read(|state| state.open_day().next().start().ms_since(state.now()));
        site.node.advance_time(to_next_day() + 3_600_000).await;
        let (counterparty, day) = (Counterparty::Sp(sp), site.node.context.replica.read(State::open_day));

        let mut usual = Agreement::default_for(counterparty.clone(), day);
        usual.settle.automatic = false;
        let terms = Agreement { authority: Authority::Theirs, approval_from: Money::yuan(2), ..usual };
        let shown = site.agree(terms).await;
        assert!(shown.contains(">first<"), "the merchant's name: {shown}");
        assert!(crate::pages::tasks::change_rows(&shown).iter().any(|row| row == &["Approval threshold", "¥2.00"]));

        let product = site.upload(sp, "tea <b>", "zhu").await;
        site.node
            .propose(Command::ReviewProduct(command::ReviewProduct { product, rejected: None, version: None }))
            .await;
        site.node.propose(Command::PublishProduct(command::PublishProduct { product })).await;
        let (mut buyer, mut orders) = (site.signed_in(1).await, Vec::new());
        for _ in 0..3 {
            let id = buyer.buy(product).await.rsplit('/').next().unwrap().parse().unwrap();
            site.node
                .until("it is delivered", |state| (state.order(id)?.status.name() == "delivered").then_some(()))
                .await;
            orders.push(id);
        }
        site.node.advance_time(to_next_day() + 3_600_000).await;
        Self { site, counterparty, day, orders, _actors: actors }
    }

    fn read<R>(&self, read: impl FnOnce(&State) -> R) -> R {
        self.site.node.context.replica.read(read)
    }

    /// The merchant's file, with these amounts in fen for the three orders.
    fn file(&self, amounts: [u32; 3]) -> String {
        let (day, mut text) = (self.day, "line,kind,our_id,their_id,time,amount_fen,fee_fen,status,day\n".to_owned());
        let sales = self.orders.iter().zip(amounts).map(|(order, fen)| (format!("sale,{order}"), fen));
        for (index, (columns, fen)) in
            sales.chain([(format!("total,{}", self.counterparty), amounts.iter().sum())]).enumerate()
        {
            text += &format!("{},{columns},,{day}T01:00:00+08:00,{fen},0,done,{day}\n", index + 1);
        }
        text
    }

    /// Uploads a file in which the second order is 3.50 and the third 0.70. Returns the run's path and the differences.
    async fn upload_mismatched_file(&self, maker: &mut Browser<'_>) -> (String, Vec<DifferenceId>) {
        let fields = [("counterparty", &*self.counterparty.to_string()), ("day", &self.day.to_string())];
        let accepted = maker.upload("/finance", "/finance/upload", &fields, &self.file([100, 350, 70])).await;
        assert!(accepted.location.starts_with("/finance/runs/X"), "{}", accepted.text);
        (accepted.location, self.differences().await)
    }

    /// Waits for the day's run and returns its differences, sorted by order.
    async fn differences(&self) -> Vec<DifferenceId> {
        let found = |state: &State| {
            let run =
                state.run_of(&self.counterparty, self.day).filter(|run| state.run_status(run) == RunStatus::Differs)?;
            let mut rows: Vec<_> =
                state.differences_of(run.id).filter(|row| row.class == Class::AmountDiffers).collect();
            rows.sort_by_key(|row| row.order);
            Some(rows.into_iter().map(|row| row.id).collect())
        };
        self.site.node.until("the file is matched", found).await
    }

    /// Returns the suspense balance in fen; negative for a debit.
    fn suspense(&self) -> i64 {
        self.read(|state| state.suspense_items().map(|row| row.item.as_fen()).sum())
    }
}

impl Site {
    /// Submits an agreement and approves it on the approvals page, whose HTML it returns.
    async fn agree(&self, terms: Agreement) -> String {
        let (by, command) = (Actor::User("cai".parse().unwrap()), Command::SetAgreement(terms.into()));
        self.node.propose(mpss_domain::CommandEnvelope::staff(by, command)).await;
        let mut checker = self.staff_user("jin").await;
        let waiting = checker.get(QUEUE).await;
        let approved = checker.approve(&self.pending_requests()[0]).await;
        assert_eq!(approved.status, StatusCode::SEE_OTHER, "{}", approved.text);
        waiting.text
    }

    /// Returns the ids of the pending approval requests.
    pub(in crate::pages) fn pending_requests(&self) -> Vec<String> {
        let state = self.node.context.replica.view();
        state
            .approval_requests()
            .filter(|row| row.status == ApprovalStatus::Pending)
            .map(|row| row.id.to_string())
            .collect()
    }

    pub(in crate::pages) async fn staff_user(&self, name: &str) -> Browser<'_> {
        let mut browser = self.browser();
        assert_eq!(sign_in(&mut browser, name).await.status, StatusCode::SEE_OTHER);
        browser
    }
}

fn multipart(fields: &[(&str, &str)]) -> String {
    let part = |(name, value): &(&str, &str)| {
        format!("--cut\r\ncontent-disposition: form-data; name=\"{name}\"\r\n\r\n{value}\r\n")
    };
    fields.iter().map(part).collect::<String>() + "--cut--\r\n"
}

impl Browser<'_> {
    pub(in crate::pages) async fn approve(&mut self, request: &str) -> PageResponse {
        self.submit(QUEUE, &format!("{QUEUE}/{request}"), &[("decision", "approve")]).await
    }

    /// Loads `page`, then posts `fields` and `file` to `path` as a multipart form.
    pub(in crate::pages) async fn upload(
        &mut self,
        page: &str,
        path: &str,
        fields: &[(&str, &str)],
        file: &str,
    ) -> PageResponse {
        let shown = self.get(page).await;
        let hidden = [("form_token", &*shown.field("form_token")), ("request_id", &shown.field("request_id"))];
        self.send("POST", path, Some((MULTIPART, multipart(&[&hidden, fields, &[("file", file)]].concat()).into())))
            .await
    }

    /// Asserts that `path` returns 200 and contains all `parts`. Returns the body.
    pub(in crate::pages) async fn assert_contains(&mut self, path: &str, parts: &[&str]) -> String {
        let response = self.get(path).await;
        assert_eq!(response.status, StatusCode::OK, "{path}: {}", response.text);
        parts.iter().for_each(|part| assert!(response.text.contains(part), "{path} lacks {part}: {}", response.text));
        response.text
    }
}

#[tokio::test(start_paused = true)]
async fn dispute_file_is_downloaded_only_with_the_payout_permission() {
    let fixture = Box::pin(Fixture::open()).await;
    let (mut maker, mut auditor) = (fixture.site.staff_user("cai").await, fixture.site.staff_user("shen").await);
    let file = fixture.file([1, 2, 3]).replace("sale", "chargeback").replace(&fixture.counterparty.to_string(), "bank");
    let day = fixture.day.to_string();
    let fields = [("counterparty", "bank"), ("day", day.as_str()), ("layout", "canonical_disputes")];
    let run = maker.upload("/finance", "/finance/upload", &fields, &file).await.location;
    maker.assert_contains(&run, &["Download dispute file"]).await;
    let download = format!("{run}/theirs?disputes=1");
    assert_eq!(maker.assert_contains(&download, &[]).await, file);
    auditor.get(&download).await.assert_error(404, "not_found");
}

#[tokio::test(start_paused = true)]
async fn difference_shows_both_sides_and_resolution_needs_checker() {
    let fixture = Box::pin(Fixture::open()).await;
    let (mut maker, mut checker) = (fixture.site.staff_user("cai").await, fixture.site.staff_user("jin").await);
    let (run, differences) = fixture.upload_mismatched_file(&mut maker).await;
    maker.assert_contains(&run, &["Amount mismatch", "¥2.20"]).await;
    assert_eq!(maker.assert_contains(&format!("{run}/theirs"), &[]).await, fixture.file([100, 350, 70]));
    maker.assert_contains("/finance", &["2 unresolved", "Resolve differences"]).await;

    let page = format!("/finance/differences/{}", differences[0]);
    let highlighted = ["<mark class=\"sum\">¥1.00</mark>", "<mark class=\"sum\">¥3.50</mark>", "value=\"write_off\""];
    let shown = maker.assert_contains(&page, &highlighted).await;
    assert_eq!(shown.matches("<mark").count(), 2, "the amounts alone differ");
    assert!(!shown.contains("value=\"refund\"") && !shown.contains("value=\"explain\""), "only possible resolutions");
    assert!(shown.contains(&local(1).masked()) && !shown.contains(&local(1).to_string()), "{shown}");
    maker.assert_contains(&format!("/operator/orders/{}", fixture.orders[1]), &["Completed"]).await;

    let form = maker.get(&page).await;
    let (token, id) = (form.field("form_token"), form.field("request_id"));
    let sent = [("form_token", &*token), ("request_id", &id), ("resolution", "write_off"), ("note", "a typing error")];
    let (adjustment, again) = (maker.post(&page, &sent).await.location, maker.post(&page, &sent).await.location);
    assert_eq!((fixture.read(|state| state.adjustments().count()), &again), (1, &adjustment), "sent twice, made once");
    let request = &fixture.site.pending_requests()[0];
    maker.assert_contains(&adjustment, &["another user must approve", &format!("{QUEUE}?id={request}")]).await;
    assert!(!maker.assert_contains(QUEUE, &["Withdraw"]).await.contains("value=\"approve\""));
    let refused = maker.approve(request).await;
    assert!(refused.text.contains("data-code=\"decided_by_maker\""), "{}", refused.text);
    maker.assert_contains("/finance", &["Submitted by me"]).await;
    assert_eq!(fixture.suspense(), -220);

    checker.assert_contains(QUEUE, &["¥2.50", "a typing error", &adjustment]).await;
    checker.approve(request).await;
    assert_eq!(fixture.suspense(), 30);

    // A reversal and a settlement are approved together.
    maker.submit(&adjustment, &format!("{adjustment}/reversal"), &[("note", "it was right")]).await;
    let balance = format!("/finance/settlements/with/{}", encoded(&fixture.counterparty.to_string()));
    maker.submit(&balance, &balance, &[("upto_day", &fixture.day.to_string())]).await;
    let payout: Money = fixture.read(|state| state.settlements().map(|row| row.payout).sum());
    let total = format!("on this page: ¥{}, and ¥0.00 in fees", payout + Money::fen(250));
    checker.assert_contains(QUEUE, &["Approve all 2 ", &total]).await;
    let requests = fixture.site.pending_requests();
    checker.submit(QUEUE, QUEUE, &[("id", &requests[0]), ("id", &requests[1])]).await;
    assert_eq!((fixture.suspense(), fixture.site.pending_requests().len()), (-220, 0));
}

#[tokio::test(start_paused = true)]
async fn request_named_like_a_settlement_is_excluded_from_bulk_approval() {
    let (site, _) = staff::site().await;
    let names = ["N20260101120000000-44-00001", "N20260101120000000-44-00002"];
    for name in names {
        let admit = Command::AdmitSp(command::AdmitSp { name: name.to_owned(), webhook_url: "http://tea".to_owned() });
        site.node.propose(mpss_domain::CommandEnvelope::staff(Actor::User("hua".parse().unwrap()), admit)).await;
    }
    let mut checker = site.staff_user("lin").await;
    let shown = checker.assert_contains(QUEUE, &[names[0], names[1], "value=\"approve\""]).await;
    assert!(!shown.contains("Approve all") && !shown.contains("/finance/settlements/N"), "{shown}");
}

#[tokio::test(start_paused = true)]
async fn approval_request_beyond_the_first_page_opens_by_id() {
    let (site, _) = staff::site().await;
    for number in 0..=mpss_client::approvals::ApprovalResponse::PAGE {
        let admit =
            Command::AdmitSp(command::AdmitSp { name: format!("tea{number}"), webhook_url: "http://tea".to_owned() });
        site.node.propose(mpss_domain::CommandEnvelope::staff(Actor::User("hua".parse().unwrap()), admit)).await;
    }
    let (mut checker, last) = (site.staff_user("lin").await, site.pending_requests().pop().unwrap());
    assert!(!checker.assert_contains(QUEUE, &[]).await.contains(&last));
    checker.assert_contains(&format!("{QUEUE}?id={last}"), &[&format!("{QUEUE}/{last}"), "value=\"approve\""]).await;
}

#[tokio::test(start_paused = true)]
async fn statement_entry_is_applied_undone_and_returned_with_a_checker() {
    use mpss_domain::accounting::terms::{AccountingPolicy, CustodyAccount};
    let fixture = Box::pin(Fixture::open()).await;
    let (site, day) = (&fixture.site, fixture.day.to_string());
    let (mut maker, mut checker) = (site.staff_user("cai").await, site.staff_user("jin").await);
    let custody_account = CustodyAccount { name: "mpss".into(), bank: "icbc".into(), number: "3602000001".into() };
    let policy = AccountingPolicy { version: 1, custody_account, ..AccountingPolicy::default() };
    site.node.propose(Command::SetAccountingPolicy(Box::new(policy))).await;
    let terms = Agreement::default_for(Counterparty::Custody, fixture.day);
    site.agree(Agreement { layout: "mt940".parse().unwrap(), ..terms }).await;
    let date = day[2..].replace('-', "");
    let file = format!(
        ":20:1\n:25:3602000001\n:28C:1/1\n:60F:C{date}CNY0,00\n:61:{date}C7,00NTRFNONREF//B1\n:86:capital\n:62F:C{date}CNY7,00\n-\n"
    );
    maker.upload("/finance", "/finance/upload", &[("counterparty", "custody"), ("day", &day)], &file).await;
    let id = site.node.until("the entry is posted", |state| Some(state.statement_entries().next()?.id)).await;
    let page = format!("/finance/cash/{id}");
    maker.assert_contains("/finance/cash", &[&page, "capital"]).await;
    maker.assert_contains(&format!("/finance/differences/{id}"), &[&page, "Normally you apply"]).await;
    let overview = maker.assert_contains("/finance", &["href=\"/finance/cash\">Apply statement entries"]).await;
    assert!(!overview.contains("Resolve differences"), "{overview}");

    maker.submit(&page, &page, &[("unapplied", "700"), ("rest", "own_funds"), ("note", "paid in")]).await;
    assert_eq!(fixture.suspense(), 700);
    let shown = checker.assert_contains(QUEUE, &["New allocations", "¥7.00</span><small>Own funds", "capital"]).await;
    assert!(!shown.contains("own_funds") && !shown.contains("statement_entry"), "{shown}");
    checker.approve(&site.pending_requests()[0]).await;
    assert_eq!(fixture.suspense(), 0);
    assert_eq!(maker.submit(&page, &page, &[("undo", "yes"), ("note", "not ours")]).await.location, QUEUE);
    checker.assert_contains(QUEUE, &["Allocations to undo"]).await;
    checker.approve(&site.pending_requests()[0]).await;
    assert_eq!(fixture.suspense(), 700);

    let link = format!("/tasks/return_receipt?id={id}&amount_fen=700");
    maker.assert_contains(&page, &[&link.replace('&', "&#38;")]).await;
    maker.edit(&link, &[("name", "Li"), ("bank", "ICBC"), ("number", "622200005678"), ("note", "stray")]).await;
    let shown = checker.assert_contains(QUEUE, &["Return to sender", ">Li<", ">ICBC<", "622200005678", &page]).await;
    assert!(!shown.contains("return_to") && !shown.contains("statement_entry"), "{shown}");
    checker.approve(&site.pending_requests()[0]).await;
    assert_eq!(fixture.suspense(), 0);
}

#[tokio::test(start_paused = true)]
async fn difference_csv_import_reports_each_row() {
    let fixture = Box::pin(Fixture::open()).await;
    let mut maker = fixture.site.staff_user("cai").await;
    fixture.upload_mismatched_file(&mut maker).await;
    let empty = maker.assert_contains("/finance/differences.csv?class=amount_differs&status=all", &[]).await;
    let mut rows = csv::Reader::from_reader(empty.as_bytes());
    let column = rows.headers().unwrap().iter().position(|head| head == "difference_id").unwrap();
    let filled = rows.records().map(|row| format!("{},追讨,by the contract\n", &row.unwrap()[column]));
    let filled = format!("difference_id,resolution,note\n{}", filled.collect::<String>());

    // Of the two items, only the debit can be claimed.
    let result = maker.upload("/finance/differences", "/finance/differences/upload", &[], &filled).await;
    assert!(
        result.text.contains("badge good\">Posted") && result.text.contains("badge bad\">Rejected"),
        "{}",
        result.text
    );
    maker.assert_contains("/finance/suspense", &["claimed, due", "Last: ", "¥2.20"]).await;
    maker
        .submit("/finance/differences", "/finance/differences", &[("resolution", "write_off")])
        .await
        .assert_error(400, "missing_field");
}

#[tokio::test(start_paused = true)]
async fn upload_needs_csrf_token_and_validation_stores_nothing() {
    let fixture = Box::pin(Fixture::open()).await;
    let (mut maker, file) = (fixture.site.staff_user("cai").await, fixture.file([100; 3]));
    let counterparty = fixture.counterparty.to_string();
    let day = fixture.day.to_string();
    let token = maker.get("/finance").await.field("form_token");
    let fields = [("counterparty", &*counterparty), ("day", &day)];
    for (before, after) in [(("form_token", "guessed"), ("", "")), (("", ""), ("form_token", &*token))] {
        let form = multipart(&[&[before][..], &fields, &[("request_id", "r"), ("file", &file), after]].concat());
        maker
            .send("POST", "/finance/upload", Some((MULTIPART, form.into())))
            .await
            .assert_error(403, "form_token_invalid");
    }
    let endless = futures::stream::repeat_with(|| std::io::Result::Ok("no boundary ever comes"));
    maker
        .send("POST", "/finance/upload", Some((MULTIPART, Body::from_stream(endless))))
        .await
        .assert_error(403, "form_token_invalid");

    let checked =
        maker.upload("/finance", "/finance/upload", &[&fields[..], &[("check", "true")]].concat(), &file).await;
    assert!(checked.text.contains("Records read: 3"), "{}", checked.text);
    let cut_off = maker.upload("/finance", "/finance/upload", &fields, &file[..file.len() - 30]).await;
    assert!(cut_off.text.contains("data-code=\"file_incomplete\""), "{}", cut_off.text);
    assert!(fixture.read(|state| state.runs().all(|run| run.files.is_empty())));
}

#[tokio::test(start_paused = true)]
async fn manual_entry_and_chart_change_reach_the_vouchers_after_approval() {
    let (site, _) = staff::site().await;
    let (mut maker, mut checker) = (site.staff_user("cai").await, site.staff_user("jin").await);
    let entries = "/finance/ledger/entries";
    let entry = |credit: &'static str| {
        [
            ("memo", "VAT"),
            ("lines.0.account", "fee_income"),
            ("lines.0.debit_fen", "1,200.50"),
            ("lines.1.account", "output_vat"),
            ("lines.1.credit_fen", credit),
        ]
    };
    maker.edit("/tasks/post_journal_entry", &entry("1")).await.assert_error(400, "journal_entry_unbalanced");
    maker.edit("/tasks/post_journal_entry", &entry("1200.5")).await;
    let row = [("ledger_code", "6021"), ("ledger_name", "Fees")];
    maker.edit("/tasks/set_chart_of_accounts?account=fee_income", &row).await;
    let shown = checker.assert_contains(QUEUE, &["¥1,200.50</span><small>Output VAT", "Fee income · Code"]).await;
    assert!(!shown.contains("fee_income"), "{shown}");
    for request in site.pending_requests() {
        checker.approve(&request).await;
    }
    maker.assert_contains(entries, &["VAT", "/tasks/reverse_journal_entry?id="]).await;
    maker
        .assert_contains(&format!("{entries}?sort=-5&format=csv"), &["Output VAT ¥1,200.50", ",1200.50,cai,jin"])
        .await;
    maker.assert_contains("/finance/ledger", &["22210102"]).await;
    maker.assert_contains("/finance/ledger/vouchers", &["6021,Fees", "1200.50,0.00,CNY,cai,jin"]).await;

    let id = site.node.context.replica.read(|state| state.journal_entries().next().unwrap().id);
    maker.edit(&format!("/tasks/reverse_journal_entry?id={id}"), &[("memo", "wrong month")]).await;
    checker.approve(&site.pending_requests()[0]).await;
    assert!(!maker.assert_contains(entries, &["wrong month", "Reversed by"]).await.contains("/tasks/reverse"));
}

#[tokio::test(start_paused = true)]
async fn merchant_sees_only_own_settlements() {
    let fixture = Box::pin(Fixture::open()).await;
    let (mut maker, mut merchant) = (fixture.site.staff_user("cai").await, fixture.site.staff_user("zhu").await);
    merchant.assert_contains("/sp/settlement", &["Next payout</span><b><span class=\"sum\">¥3.00"]).await;
    maker.assert_contains("/finance/settlements", &["Ready to settle"]).await;
    let balance = format!("/finance/settlements/with/{}", encoded(&fixture.counterparty.to_string()));
    let statement = maker.submit(&balance, &balance, &[("upto_day", &fixture.day.to_string())]).await.location;
    fixture.site.staff_user("jin").await.approve(&fixture.site.pending_requests()[0]).await;
    maker.assert_contains("/finance/settlements", &["No usable account"]).await;

    let own = statement.replace("/finance/settlements", "/sp/settlement");
    merchant.assert_contains("/sp/settlement", &[&own, "Approved"]).await;
    let shown =
        merchant.assert_contains(&own, &["tea &#60;b&#62;", &format!("/sp/orders/{}", fixture.orders[2])]).await;
    assert!(!shown.contains("/finance") && !shown.contains(">cai<"), "no staff details: {shown}");
    let file = merchant.assert_contains(&format!("{own}/file"), &[&fixture.orders[0].to_string()]).await;
    assert!(file.starts_with('\u{feff}'), "Excel needs the byte order mark");
    let day = fixture.day.to_string();
    merchant.upload("/sp/settlement", "/sp/settlement/upload", &[("day", &day)], &fixture.file([100, 100, 99])).await;
    fixture.differences().await;
    merchant.assert_contains("/sp/settlement", &["Differences to review", "¥0.99"]).await;

    let mut terms = Agreement::default_for(Counterparty::agent("agent"), fixture.day);
    terms.settle.automatic = false;
    fixture.site.agree(terms).await;
    let others =
        maker.submit(&balance, "/finance/settlements/with/agent%3Aagent", &[("upto_day", &day)]).await.location;
    maker.assert_contains(&others, &["= Receivable", "¥50.00"]).await;
    for end in ["", "/file"] {
        merchant
            .get(&(others.replace("/finance/settlements", "/sp/settlement") + end))
            .await
            .assert_error(404, "not_found");
    }
}

#[tokio::test(start_paused = true)]
async fn finance_pages_are_read_only_for_auditors_and_hidden_from_others() {
    let fixture = Box::pin(Fixture::open()).await;
    let (run, differences) = fixture.upload_mismatched_file(&mut fixture.site.staff_user("cai").await).await;
    let (mut auditor, counterparty) =
        (fixture.site.staff_user("shen").await, encoded(&fixture.counterparty.to_string()));
    let lists =
        ["", "/differences", "/suspense", "/settlements", "/days", "/cdr-files", "/custody", "/agreements", "/reports"];
    let single = [
        format!("/differences/{}", differences[0]),
        format!("/days/{}", fixture.day),
        "/ledger".to_owned(),
        "/ledger/chart".to_owned(),
        "/ledger/entries".to_owned(),
        format!("/agreements/{counterparty}"),
        format!("/settlements/with/{counterparty}"),
        "/settlements/sweep".to_owned(),
    ];
    let pages = lists.map(str::to_owned).into_iter().chain(single).map(|page| format!("/finance{page}"));
    let pages: Vec<_> = pages.chain([run.clone()]).collect();
    for (language, word) in [("en", "Reconciliation"), ("zh", "对账")] {
        auditor.language = language;
        for page in &pages {
            let text = auditor.assert_contains(page, &[word]).await;
            assert!(!text.contains("method=\"post\" action=\"/finance"), "{page} has a form: {text}");
            assert!(!text.contains("href=\"/tasks/"), "{page} has a task: {text}");
        }
    }
    auditor.assert_contains("/finance/reports/file?report=trial-balance", &["suspense"]).await;
    auditor.get(&format!("{run}/theirs")).await.assert_error(404, "not_found");

    let token = auditor.get("/finance").await.field("form_token");
    let routes = (mpss_accounting::ACCOUNTING.pages)();
    for page in routes.iter().filter(|page| page.methods.contains(&axum::http::Method::POST)) {
        let path = page.path.replace("{id}", &differences[1].to_string());
        let fields =
            [("form_token", &*token), ("request_id", "r"), ("resolution", "write_off"), ("note", "mine"), ("file", "")];
        let response = match page.accepts_file {
            true => auditor.send("POST", &path, Some((MULTIPART, multipart(&fields).into()))).await,
            false => auditor.post(&path, &fields).await,
        };
        response.assert_error(404, "not_found");
    }
    assert_eq!(fixture.suspense(), -220);

    let (mut reviewer, mut merchant) = (fixture.site.staff_user("hua").await, fixture.site.staff_user("zhu").await);
    for page in &pages {
        fixture.site.browser().get(page).await.assert_error(401, "not_signed_in");
        reviewer.get(page).await.assert_error(404, "not_found");
        merchant.get(page).await.assert_error(404, "not_found");
    }
}

#[tokio::test(start_paused = true)]
async fn held_refund_and_draw_cancellation_warn_their_checker_of_a_listed_merchant() {
    let fixture = Box::pin(Fixture::open()).await;
    let node = &fixture.site.node;
    let id = fixture.orders[0];
    let order =
        node.context.replica.read_with_cold(&[id.into()], |state| state.order(id).cloned()).await.unwrap().unwrap();
    let entry = command::AddBlocklistEntry {
        target: BlocklistTarget::Sp(order.sp),
        mode: BlocklistMode::Both,
        days: 1,
        reason: "fraud".into(),
        case: None,
    };
    node.propose(Command::AddBlocklistEntry(entry.into())).await;
    let refund = command::RefundOrder { order: order.id, amount: Money::fen(70), note: String::new() };
    node.propose(Command::RefundOrder(refund)).await;

    let product = order.product.id;
    let draw = Draw { id: "26130".parse().unwrap(), closes_at: fixture.read(State::now).plus_ms(3_600_000) };
    node.propose(Command::SetDraw(command::SetDraw { product, draw })).await;
    let cancel = Command::CancelDraw(command::CancelDraw { product, draw: draw.id });
    node.propose(mpss_domain::CommandEnvelope::staff(Actor::User("zhu".parse().unwrap()), cancel)).await;

    let page = fixture.site.staff_user("jin").await.get(QUEUE).await.text;
    assert_eq!(page.matches("Blocklisted, or suspended for risk").count(), 2, "{page}");
    assert!(page.contains("¥0.70") && page.contains("Stakes to refund"), "{page}");
}
