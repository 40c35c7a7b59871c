//! Corporate pay through the API, with a simulated bank and ISMP.

use std::sync::atomic::{AtomicU64, Ordering};

use mpss_config::Settings;
use mpss_core::supervision::Tree;
use mpss_domain::command::AcceptCoverage;
use mpss_domain::corporate::customers::CustomerStatus;
use mpss_domain::staff::{CreateToken, Holder, Role};
use mpss_domain::{BusinessDay, Command, LogTime, Outcome, State};
use mpss_gateways::bank::rail::BankRail;
use mpss_gateways::ismp::IsmpRail;
use mpss_partners::bank::BankSimulator;
use mpss_partners::ismp::IsmpSimulator;
use mpss_secrets::staff_keys::{digest, draw_token};

use super::*;
use crate::api::payments::bank_balance::acquirer;

mod access;
mod customers;
mod guide;
mod members;
mod payers;
mod phone_bills;
mod statements;

/// A province with two corporate customers, whose actors and jobs run.
struct CorporateFixture {
    api: TestApi,
    bank: BankSimulator,
    ismp: IsmpSimulator,
    ours: Company,
    theirs: Company,
    _actors: Tree,
}

/// An active customer with an administrator and one payer account, whose monthly limit and credit line are 100 000.00.
struct Company {
    id: String,
    payer: String,
    /// The user name of the administrator.
    administrator: &'static str,
    /// A bearer token of the administrator.
    token: String,
    /// The number of the bank account, which opens with 1 000 000.00.
    account: &'static str,
}

/// Creates a request with a new idempotency key.
fn change(method: &'static str, path: &str, body: Value) -> TestRequest {
    static KEYS: AtomicU64 = AtomicU64::new(0);
    TestRequest::change(method, path, &format!("corporate-{}", KEYS.fetch_add(1, Ordering::Relaxed)), &body)
}

/// Creates the upload of a CSV file, with a new idempotency key.
fn upload(path: &str, csv: &str) -> TestRequest {
    change("POST", path, Value::Null).header("content-type", "text/csv").body(csv)
}

/// Returns the body of a request to admit a customer.
fn admission(name: &str, credit_code: &str, account: &str) -> Value {
    json!({
        "name": name, "kind": "enterprise", "credit_code": credit_code, "contact_msisdn": "13900000000",
        "documents": [{"kind": "business_licence", "number": "A-1", "file": "licence.pdf", "valid_until": "2099-12-31"}],
        "mandate": {"bank": "中国工商银行", "account_number": account, "reference": "TS-2026-001"},
    })
}

impl Company {
    async fn admit(api: &TestApi, [name, credit_code, account, administrator]: [&'static str; 4]) -> Self {
        let post = async |path: &str, body: Value| api.execute(change("POST", path, body)).await;
        let id =
            post("/v1/corporate-customers", admission(name, credit_code, account)).await.is(201).text("corporate_id");
        let customer = id.parse().unwrap();
        let is_active =
            |state: &State| (state.corporate_customer(customer)?.status == CustomerStatus::Active).then_some(());
        api.node.until("the mandate", is_active).await;

        let terms = json!({"name": "Head office", "monthly_limit": "100000.00", "credit_line": "100000.00"});
        let payer = post(&format!("/v1/corporate-customers/{id}/payer-accounts"), terms).await.is(201).text("payer_id");
        let grant = json!({"roles": ["corporate"], "corporate_id": id, "company_account": administrator});
        post(&format!("/v1/users/{administrator}"), grant).await.is(200);
        let token = draw_token(api.node.context.province, &*api.node.context.env.random);
        let company = Self { id, payer, administrator, token, account };
        company.renew_token(api).await;
        company
    }

    /// Stores the administrator's token, which expires after 60 idle days.
    async fn renew_token(&self, api: &TestApi) {
        let name = self.administrator.parse().unwrap();
        let holder = Holder::Script { maker: name, roles: vec![Role::Corporate] };
        let token = CreateToken { name, digest: digest(&self.token), holder, from: Vec::new(), days: 365 };
        assert_eq!(api.node.propose(Command::CreateToken(Box::new(token))).await.outcome, Outcome::Done);
    }

    /// Returns the path of the customer, followed by `rest`.
    fn path(&self, rest: &str) -> String {
        format!("/v1/corporate-customers/{}{rest}", self.id)
    }

    /// Returns the path of the payer account, followed by `rest`.
    fn payer_path(&self, rest: &str) -> String {
        self.path(&format!("/payer-accounts/{}{rest}", self.payer))
    }
}

impl CorporateFixture {
    async fn open() -> Self {
        Self::open_with(|_| {}).await
    }

    async fn open_with(configure: impl FnOnce(&mut Settings)) -> Self {
        let node = TestNode::start_with(|settings| {
            settings.rails.ismp_inbound_key = "09".repeat(32);
            // Virtual time stands still between requests, so the limit would never refill.
            settings.http.token_requests_per_second = 0;
            configure(settings);
        });
        Self::with_node(node.await).await
    }

    async fn with_node(mut node: TestNode) -> Self {
        let (bank, ismp) = (BankSimulator::new(1), IsmpSimulator::new(1));
        node.context.rails.bank = Some(Arc::new(BankRail::new(Arc::new(bank.clone()), acquirer())));
        node.context.rails.ismp = Some(Arc::new(IsmpRail::new(Arc::new(ismp.clone()))));
        let actors = node.actors_with_jobs(mpss_corporate::CORPORATE.jobs).await;
        let api = TestApi::with_node(node, |_| {});
        let ours = Company::admit(&api, ["珠江物流有限公司", "91440101MA5900001Y", "440100012345", "hong"]).await;
        let theirs = Company::admit(&api, ["白云制药有限公司", "91440101MA59000022", "440100067890", "lei"]).await;
        Self { api, bank, ismp, ours, theirs, _actors: actors }
    }

    /// Sends a request as the administrator of [`Self::ours`].
    async fn as_admin(&self, request: TestRequest) -> TestResponse {
        self.api.execute(request.token(&self.ours.token)).await
    }

    /// Has every number that a company has invited accept.
    async fn accept_invitations(&self, company: &Company) {
        let state = self.state();
        let customer = company.id.parse().unwrap();
        for (_, msisdn, _) in state.corporate_members(customer, 0) {
            let code = state.coverage_invitation(customer, msisdn).unwrap().code.unwrap();
            let consent = Command::AcceptCoverage(AcceptCoverage { msisdn, code, is_in_family_plan: false });
            assert_eq!(self.api.node.propose(consent).await.outcome, Outcome::Done);
        }
    }

    fn state(&self) -> State {
        self.api.node.context.replica.view()
    }

    /// Advances to 01:00 of a later business day.
    async fn advance_to(&self, day: &str) {
        let now = LogTime(self.api.node.context.env.clock.wall_ms());
        let then = day.parse::<BusinessDay>().unwrap().start().plus_ms(3_600_000);
        assert!(now < then, "{day} is not after {now}");
        self.api.node.advance_time(then.ms_since(now)).await;
        for company in [&self.ours, &self.theirs] {
            company.renew_token(&self.api).await;
        }
    }
}
