//! The five days after the scripted day.

use std::sync::Arc;
use std::time::{Duration, Instant};

use mpss_client::{Request, endpoints, yuan};
use mpss_domain::BusinessDay;
use mpss_harness::launcher::Ledgers;
use mpss_partners::bank::CustodyProfile;
use serde_json::{Value, json};

use super::terms::{CHANNELS, OWN_FUNDS, SECOND_BANK, bank_profile};
use crate::command_line::Failure;
use crate::demo::company::{self, BONUS};
use crate::demo::compliance::{self, Ending};
use crate::demo::day::demo_products::DemoProducts;
use crate::demo::office::{Office, fen, rows, text};
use crate::demo::payout_account::{BANK, number_of};
use crate::demo::runner::{DayRunner, Purchase};

const MAKER: &str = "财务";
const CUSTODY_BANK: &str = "备付金银行";
/// A credit that is left for the user of the console to apply, in fen.
const UNIDENTIFIED: i64 = 8_800;
/// Timeout for the replicas to reach one log position.
const IDLE_TIMEOUT: Duration = Duration::from_secs(20);

/// Runs the days after the scripted day, which must be closed. The runner records a failure.
pub(crate) async fn run(runner: &mut DayRunner<'_>, products: &DemoProducts) {
    if !runner.cluster.is_new() {
        let note = "\nSettlement, corporate pay and compliance are shown only in a new data directory: the simulators\n\
                    keep no data between runs.";
        runner.printer().line(note);
        return;
    }
    let (office, first) = (Office::of(runner, 44), BusinessDay(runner.cluster.now().business_day().0 - 1));
    let mut days = Days { runner, office, products, first, step_started: Instant::now() };
    if let Err(failure) = days.run().await {
        days.runner.report_failure(MAKER, failure.message);
    }
}

struct Days<'a, 'p> {
    runner: &'a mut DayRunner<'p>,
    office: Office,
    products: &'a DemoProducts,
    /// The scripted day.
    first: BusinessDay,
    step_started: Instant,
}

impl Days<'_, '_> {
    async fn run(&mut self) -> Result<(), Failure> {
        Box::pin(self.settle()).await?;
        Box::pin(self.pay()).await?;
        Box::pin(self.apply_cash()).await?;
        Box::pin(self.sweep()).await?;
        Box::pin(self.audit()).await?;
        Box::pin(self.serve_company()).await?;
        Box::pin(self.audit_company()).await?;
        Box::pin(self.comply()).await
    }

    const fn day(&self, number: u32) -> BusinessDay {
        BusinessDay(self.first.0 + number)
    }

    fn report(&mut self, actor: &str, what: &str, moved: Option<i64>) {
        let took = std::mem::replace(&mut self.step_started, Instant::now()).elapsed();
        self.runner.report_success(actor, what, moved.map(i128::from), took);
    }

    /// Begins a day: waits for the checks of the day before, and imports its files. Returns their runs, those of
    /// [`CHANNELS`] first.
    async fn begin(&mut self, number: u32, zh: &str, en: &str) -> Result<Vec<Value>, Failure> {
        let (ended, today) = (self.day(number - 1), self.day(number));
        self.runner.section(zh, &format!("{today}: {en}"));
        if self.runner.cluster.now().business_day() < today {
            self.runner.advance_to(today).await?;
        }
        let checked = |day: &Value| matches!(text(&day["status"]), "checked" | "netted" | "certified").then_some(());
        self.office.wait_for("K1 to K9 to hold", &format!("/v1/accounting/days/{ended}"), checked).await?;
        let statement = bank_profile(self.first).is_open_on(ended).then_some("custody");
        let imports = CHANNELS.into_iter().chain(statement).map(|party| self.office.import(party, ended));
        let runs = futures::future::try_join_all(imports).await?;
        self.report(MAKER, &format!("imports {} files of {ended}; K1 to K9 hold", runs.len()), None);
        Ok(runs)
    }

    /// Waits for the second bank's settlement of a day.
    async fn bank_settlement(&mut self, number: u32) -> Result<(), Failure> {
        let day = self.day(number).to_string();
        let is_wanted = |row: &Value| row["counterparty"] == SECOND_BANK && row["upto_day"] == day;
        let row = self.office.find("the bank's settlement", "settlements", is_wanted).await?;
        let what = format!("is settled automatically, less fees of {}", yuan(fen(&row["fees_fen"])));
        self.report(SECOND_BANK, &what, Some(fen(&row["expected_fen"])));
        Ok(())
    }

    async fn settle(&mut self) -> Result<(), Failure> {
        self.begin(1, "对账与结算", "reconciliation and settlement, on a bank holiday").await?;
        self.bank_settlement(0).await?;
        let large = self.office.find("a settlement to approve", "settlements", |row| row["status"] == "drawn").await?;
        self.office.approve(&large).await?;
        self.report("财务复核", "approves the agent's large settlement", Some(fen(&large["expected_fen"])));

        self.office.apply_own_funds(OWN_FUNDS).await?;
        self.report(MAKER, "applies a credit to own funds, with a checker", Some(OWN_FUNDS));

        let books = self.office.simulate(SECOND_BANK, Request::get(format!("/simulator/books/{}", self.first))).await?;
        let books = String::from_utf8_lossy(&books.file);
        let debit = books.lines().nth(1).and_then(|line| line.split(',').nth(2));
        let chargeback = Request::post("/simulator/bank/chargebacks", json!({ "our_id": debit }));
        self.office.simulate(SECOND_BANK, chargeback).await?;
        self.report(SECOND_BANK, "charges back yesterday's debit", None);
        let buyer = self.runner.subscribers.local.clone();
        self.runner.buys(&buyer, Purchase::of(&self.products.lottery, 100).from("bank")).await?;
        Ok(())
    }

    async fn pay(&mut self) -> Result<(), Failure> {
        self.begin(2, "出款", "a chargeback, a rejected payout file and a returned payout").await?;
        self.bank_settlement(1).await?;
        let item = self.office.find("a chargeback", "differences", |row| row["class"] == "chargeback").await?;
        let body =
            json!({ "difference_ids": [item["difference_id"]], "resolution": "charge_sp", "note": "持卡人否认交易" });
        let proposed = self.office.send(Request::post("/v1/adjustments", body)).await?;
        self.office.approve(&proposed.body).await?;
        // The next tick closes the chargeback's dispute. Until then, the SP's payout cannot be repeated.
        self.office.expect("/v1/disputes", json!({ "/disputes": [] })).await?;
        self.report(MAKER, "passes the chargeback to the SP, with a checker", Some(fen(&item["item_fen"])));

        let profile = |rejected| {
            Request::put("/simulator/custody/profile", CustodyProfile { rejected, ..bank_profile(self.first) })
        };
        let file = self.office.instruct().await?;
        self.office.simulate("custody", profile(1_000_000)).await?;
        self.office.submit(&file, 422).await?;
        self.office.simulate("custody", profile(0)).await?;
        let path = format!("/v1/payout-files/{}/cancellation", text(&file["payout_file_id"]));
        self.office.send(Request::post(path, json!({ "reason": "银行拒收" }))).await?;
        self.report(MAKER, "cancels a payout file that the bank has rejected", None);
        let paid = pay_out(&self.office).await?;
        self.report(MAKER, "pays SPs and provinces with a new pain.001 file", Some(-paid));
        let paid = pay_out(&Office::of(self.runner, 11)).await?;
        self.report("北京 11", "pays its net debts to other provinces", Some(-paid));

        let sp = &self.products.power.sp;
        let (party, closed) = (format!("sp:{sp}"), [number_of(sp)]);
        self.office.simulate("custody", Request::put("/simulator/custody/closed-accounts", closed)).await?;
        let row = self.office.find("the SP's payout", "settlements", |row| row["counterparty"] == party).await?;
        let path = format!("/simulator/custody/payouts/{}/return", text(&row["payout_reference"]));
        self.office.simulate("custody", Request::new("POST", path)).await?;
        self.report(CUSTODY_BANK, "returns a payout: the account is closed", Some(fen(&row["payout_fen"])));
        self.office.book("interest", 37, "", "活期结息").await?;
        self.office.book("credits", UNIDENTIFIED, "王芳", "往来款").await?;
        Ok(())
    }

    async fn apply_cash(&mut self) -> Result<(), Failure> {
        self.begin(3, "认款", "the bank's statement is applied, and the fees are swept").await?;
        for (target, count, what) in [
            ("settlement:", 2, "one transfer pays two settlements"),
            ("bank_charges", 1, "its charges for the payouts are booked"),
            ("interest_income", 1, "its interest is booked"),
        ] {
            let is_wanted = |entry: &Value| {
                rows(&entry["allocations"]).iter().filter(|row| text(&row["target"]).starts_with(target)).count()
                    == count
            };
            let entry = self.office.find(what, "statement-entries", is_wanted).await?;
            self.report(CUSTODY_BANK, what, Some(fen(&entry["amount_fen"])));
        }
        let select = |body: &Value| rows(&body["items"]).first().map(|item| fen(&item["amount_fen"]));
        let open = self.office.wait_for("the ISMP's remainder", "/v1/open-items?counterparty=ismp", select).await?;
        self.report("ISMP", "pays short, in two transfers; the rest follows a day late", Some(open));
        self.wait_for_suspense().await?;
        self.report(CUSTODY_BANK, "an unidentified credit stays in suspense", Some(UNIDENTIFIED));
        let row = self.office.find("a returned payout", "settlements", |row| row["status"] == "returned").await?;
        self.office.send(endpoints::set_payout_account(&self.products.power.sp, BANK, "6222020200112233")).await?;
        self.report("南方电网", "is owed its payout again; names a new account", Some(fen(&row["payout_fen"])));
        Ok(())
    }

    async fn wait_for_suspense(&self) -> Result<(), Failure> {
        let select =
            |body: &Value| (rows(&body["items"]).len() == 1 && body["items"][0]["fen"] == UNIDENTIFIED).then_some(());
        self.office.wait_for("only the unidentified credit", "/v1/suspense", select).await
    }

    async fn sweep(&mut self) -> Result<(), Failure> {
        let select = |limits: &Value| limits["available_fen"].as_i64().filter(|amount| *amount > 0);
        let amount = self.office.wait_for("income to sweep", "/v1/fee-sweeps/limits", select).await?;
        let sweep = |amount: i64| Request::post("/v1/fee-sweeps", json!({ "amount_fen": amount }));
        let excess = self.runner.caller.send(&self.runner.urls(self.office.province), &sweep(amount + 1)).await?;
        self.runner.refused(MAKER, "sweeps one fen too much", "sweep_exceeds_income", &excess);
        self.office.send(sweep(amount)).await?;
        self.report(MAKER, "sweeps the net income, with a checker", Some(-amount));
        let paid = pay_out(&self.office).await?;
        self.report(MAKER, "pays the sweep and the returned payout", Some(-paid));

        // The lottery's fee of 16.00 includes VAT of 6 %.
        let lines =
            json!([{ "account": "fee_income", "debit_fen": 91 }, { "account": "output_vat", "credit_fen": 91 }]);
        let entry = json!({ "memo": "计提销项税额", "lines": lines });
        self.office.send(Request::post("/v1/journal-entries", entry)).await?;
        self.report(MAKER, "books VAT of 0.91 with a manual journal entry", None);
        Ok(())
    }

    async fn audit(&mut self) -> Result<(), Failure> {
        self.begin(4, "备付金与总账", "client funds and the general ledger").await?;
        self.office.acknowledge_cdr_files().await?;
        self.wait_for_suspense().await?;
        let select = |body: &Value| {
            let all = rows(&body["settlements"]);
            let is_paid = |row: &Value| row["status"] == "paid" || row["payout_fen"] == 0 && row["expected_fen"] == 0;
            all.iter().all(is_paid).then_some(all.len())
        };
        let count = self.office.wait_for("only paid settlements", "/v1/settlements", select).await?;
        self.report("审计", &format!("all {count} settlements are paid"), None);

        let account = self.office.simulate("custody", Request::get("/simulator/custody/account")).await?;
        let (balance, last) = (fen(&account.body["balance_fen"]), self.day(3));
        let select = |check: &Value| {
            (check["strict"] == "passed" && check["balance_fen"] == balance).then(|| fen(&check["client_fen"]))
        };
        let client = self.office.wait_for("covered client funds", &format!("/v1/custody/{last}"), select).await?;
        self.report("审计", &format!("custody of {} covers client funds of {}", yuan(balance), yuan(client)), None);

        // The node aborts an export that does not add up to the trial balance.
        let path = format!("/v1/vouchers?from={}&to={}", self.first, self.day(4));
        let vouchers = self.office.send(Request::get(path)).await?;
        let lines = String::from_utf8_lossy(&vouchers.file).lines().skip(1).count();
        self.report(MAKER, &format!("exports {lines} voucher lines for the ERP"), None);
        Ok(())
    }

    async fn serve_company(&mut self) -> Result<(), Failure> {
        self.runner.section("集团代付", "Corporate pay: a company pays its employees' phone bills");
        let (cluster, office) = (Arc::clone(&self.runner.cluster.cluster), Office::of(self.runner, 44));
        let today = self.day(4);
        let mut report = |actor: &str, what: &str, moved: Option<i64>| self.report(actor, what, moved);
        Box::pin(company::run(&cluster, &office, today, &mut report)).await?;

        // This precedes the cut, which may end the year and clear the expense accounts.
        let ledgers = Box::pin(Ledgers::settled(&cluster, IDLE_TIMEOUT)).await;
        let books = ledgers.trial_balances.get(&office.province);
        let expense = books.map_or(0, |books| books.balance(|name| name == "bonus_expense"));
        let violations = ledgers.violations();
        if expense != i128::from(BONUS) || !violations.is_empty() {
            let expected = format!("balanced books with a bonus expense of {}", yuan(BONUS));
            return Err(Failure::check(format!("expected {expected}, but found {} and {violations:?}", yuan(expense))));
        }
        self.report("审计", "the books balance; the bonus is the operator's expense", Some(-BONUS));
        Ok(())
    }

    async fn audit_company(&mut self) -> Result<(), Failure> {
        let runs = self.begin(5, "集团代付对账", "the company's money is reconciled").await?;
        let (bank, ismp) = (&runs[0], &runs[1]);
        let is_matched = |run: &Value| run["status"] == "matched" && fen(&run["counts"]["matched"]) > 0;
        if !(is_matched(bank) && is_matched(ismp)) {
            return Err(Failure::check(format!("the company's lines must match, but the runs are {bank} and {ismp}")));
        }
        let credits = fen(&ismp["counts"]["matched"]);
        self.report(MAKER, &format!("the bank's file has the prepayment, and the ISMP's has {credits} credits"), None);

        // The bank pays the prepayment in on the next working day.
        let select = |check: &Value| {
            (check["with_due"] == "passed")
                .then(|| ["balance_fen", "due_fen", "client_fen"].map(|field| yuan(fen(&check[field]))))
        };
        let path = format!("/v1/custody/{}", self.day(4));
        let [balance, due, client] = self.office.wait_for("covered client funds", &path, select).await?;
        self.report("审计", &format!("custody of {balance} and {due} due cover client funds of {client}"), None);
        Ok(())
    }

    async fn comply(&mut self) -> Result<(), Failure> {
        self.runner.section("合规", "Compliance: the rules of a payment institution");
        let (cluster, office) = (Arc::clone(&self.runner.cluster.cluster), Office::of(self.runner, 44));
        let mut report = |actor: &str, what: &str, moved: Option<i64>| self.report(actor, what, moved);
        Box::pin(compliance::run(&cluster, &office, Ending::NextMonth, &mut report)).await
    }
}

/// Has the bank execute all open payouts, and returns their sum in fen.
async fn pay_out(office: &Office) -> Result<i64, Failure> {
    let file = office.instruct().await?;
    office.submit(&file, 200).await?;
    Ok(rows(&file["payouts"]).iter().map(|payout| fen(&payout["amount_fen"])).sum())
}
