//! The companies, and the changes and purchases of their members.

use std::fmt::Write as _;

use mpss_client::corporate::members as api;
use mpss_client::corporate::members::CorporateProductRequest;
use mpss_client::corporate::payers::{OpenPayerRequest, open_payer};
use mpss_client::{OpenAccountRequest, PlaceOrderRequest, Request, endpoints};
use mpss_domain::base::billed_number::BilledNumber;
use mpss_domain::products::Application;
use mpss_domain::{Money, Msisdn, PayerId, State};
use serde_json::json;

use super::CorporateWorkload;
use crate::external::{ISMP_KEY, SMSC_KEY};
use crate::oracle::corporate::{Company, ITEMS, Rule};
use crate::oracle::month::{Failure, WORK};
use crate::workload::card_loader::first_batch;
use crate::workload::fixtures::{PASSWORD, create_product};

/// Name, credit code and bank account of each company. The first has a corporate product, the second has a low monthly
/// limit, and the third starts with an empty bank account.
pub(super) const COMPANIES: [[&str; 3]; 3] = [
    ["珠江物流有限公司", "91440101MA5900001Y", "440100012345"],
    ["白云制药有限公司", "91440101MA59000022", "440100067890"],
    ["越秀建材有限公司", "91440101MA59000035", "440100024680"],
];
/// The number of the corporate product.
pub(super) const PRODUCT: &str = "02012345678";
/// An amount that no company reaches.
const PLENTY: Money = Money::yuan(100_000);

fn msisdn(number: &str) -> Msisdn {
    number.parse().expect("a mobile number")
}

impl CorporateWorkload {
    pub(super) async fn admit_companies(&mut self) -> Result<(), Failure> {
        for (index, [name, credit_code, account]) in COMPANIES.into_iter().enumerate() {
            let contact = self.unused.pop();
            let admission = json!({
                "name": name, "kind": "enterprise", "credit_code": credit_code, "contact_msisdn": contact,
                "documents": [{"kind": "business_licence", "number": "A-1", "file": "licence.pdf", "valid_until": "2099-12-31"}],
                "mandate": {"bank": "中国工商银行", "account_number": account, "reference": "TS-2026-001"},
            });
            let id = self.call(Request::post("/v1/corporate-customers", admission)).await?.text("corporate_id");
            self.client.idle_state().await?;

            let limit = if index == 1 { Money::yuan(30 * i64::from(self.section.members)) } else { PLENTY };
            let (monthly_limit, credit_line) = (limit.to_string(), PLENTY.to_string());
            let terms = OpenPayerRequest {
                name: "总部".to_owned(),
                monthly_limit: monthly_limit.into(),
                credit_line: credit_line.into(),
            };
            let opened = self.call(open_payer(&id, &terms).cast()).await?;
            let payer = opened.text("payer_id").parse::<PayerId>();
            let payer = payer.map_err(|_| (WORK, format!("{id} has no payer account: {}", opened.body)))?;
            let mut company = Company::new(self.country(), id, payer, account, limit);
            if index < 2 {
                company.deposit(self.country(), PLENTY);
            }
            self.model.companies.push(company);

            let mut lines = self.hire(self.section.members.into());
            for subscriber in self.fixtures.subscribers.iter().skip(index).step_by(COMPANIES.len()) {
                self.billed.push(subscriber.msisdn.clone());
                lines.push((subscriber.msisdn.clone(), Rule::Full));
            }
            Box::pin(self.set_members(index, lines, "signed")).await?;
        }

        let Company { id, payer, .. } = &self.model.companies[0];
        let (name, settlement_method) = ("互联网专线".to_owned(), "bank_transfer".to_owned());
        let product =
            CorporateProductRequest { name, settlement_method: settlement_method.into(), handset_msisdn: None };
        self.call(api::set_product(id, PRODUCT, &product)).await?;
        self.call(api::cover_product(id, PRODUCT, &payer.to_string())).await?;
        self.model.cover(PRODUCT, 0, Rule::Full);
        self.billed.push(PRODUCT.to_owned());
        Ok(())
    }

    /// Returns new members, with each kind of rule in turn.
    fn hire(&mut self, count: usize) -> Vec<(String, Rule)> {
        let numbers = self.unused.split_off(self.unused.len() - count);
        self.billed.extend_from_slice(&numbers);
        self.employees.extend_from_slice(&numbers);
        numbers.into_iter().zip(self.billed.len()..).map(|(number, nth)| (number, self.rule(nth % 3))).collect()
    }

    fn rule(&self, kind: usize) -> Rule {
        match kind {
            0 => Rule::Full,
            1 => Rule::Fixed(self.amount(30, 150)),
            _ => {
                let items = (0..ITEMS.len()).filter(|item| *item == 0 || self.random.chance(500_000));
                Rule::Items(items.map(|item| (item, self.random.chance(400_000).then(|| self.amount(5, 40)))).collect())
            }
        }
    }

    /// Uploads a member file, all of whose lines must be accepted. The invited numbers then consent.
    async fn set_members(&mut self, company: usize, lines: Vec<(String, Rule)>, consent: &str) -> Result<(), Failure> {
        let mut csv = "msisdn,rule,amount,items\n".to_owned();
        for (number, rule) in &lines {
            let _ = writeln!(csv, "{number},{}", columns_of(rule));
        }
        let Company { id, payer, .. } = &self.model.companies[company];
        let upload = api::send_member_file(id, &[("payer_id", payer.to_string().as_str()), ("consent", consent)])
            .body("text/csv", csv);
        let response = self.call(upload).await?;
        let state = self.client.idle_state().await?;
        for (number, rule) in lines {
            let member = msisdn(&number);
            let code = state.coverage_invitations(member).find_map(|(_, invitation)| invitation.code);
            if let Some(code) = code {
                self.send_sms(&number, &format!("JR {code}")).await?;
                self.country().tally().count("invitations accepted");
            }
            let is_covered = move |state: &State| state.coverage(BilledNumber::Mobile(member)).is_some();
            if self.client.leader_when(&is_covered).await.is_none() {
                return Err((WORK, format!("{number} is not covered: {}", String::from_utf8_lossy(&response.bytes))));
            }
            self.model.cover(&number, company, rule);
        }
        Ok(())
    }

    async fn send_sms(&self, from: &str, text: &str) -> Result<(), Failure> {
        if !self.country().smsc().queue_inbound(self.client.province, msisdn(from), text) {
            let sms = Request::post("/v1/sms/inbound", json!({ "from": from, "text": text }));
            self.call(sms.signed(&SMSC_KEY)).await?;
        }
        Ok(())
    }

    /// Removes a random member without an account from the list of those, and returns the number.
    fn pick_leaver(&mut self) -> String {
        let number = self.random.pick(&self.employees).clone();
        self.employees.retain(|other| *other != number);
        number
    }

    /// Removes one member, has one opt out and one lose the line, changes the rule of another, and adds two.
    pub(super) async fn change_members(&mut self) -> Result<(), Failure> {
        let removed = self.pick_leaver();
        self.call(api::remove_member(&self.model.companies[self.model.company_of(&removed)].id, &removed)).await?;
        self.model.remove(&removed);

        let opted_out = self.pick_leaver();
        let sender = msisdn(&opted_out);
        self.send_sms(&opted_out, "TC").await?;
        let has_left = move |state: &State| state.coverage(BilledNumber::Mobile(sender)).is_none();
        if self.client.leader_when(&has_left).await.is_none() {
            let replies = self.country().smsc().model.messages_to(&opted_out);
            return Err((WORK, format!("{opted_out} is covered after TC, and has the SMS {replies:?}")));
        }
        self.model.revoke(&opted_out);

        let lost = self.pick_leaver();
        let event = *self.random.pick(&["terminated", "new_owner"]);
        let report = Request::post("/v1/ismp/line-events", json!({ "msisdn": lost, "event": event, "sequence": 1 }));
        self.call(report.signed(&ISMP_KEY)).await?;
        self.model.revoke(&lost);
        self.country().tally().add("coverages ended", 3);

        let changed = self.random.pick(&self.employees).clone();
        let company = self.model.company_of(&changed);
        // An overdue payer account accepts no changes.
        if self.model.companies[company].paused_in.is_some() {
            return Ok(());
        }
        let mut lines = self.hire(2);
        lines.push((changed, self.rule(*self.random.pick(&[0, 1, 2]))));
        Box::pin(self.set_members(company, lines, "sms")).await
    }

    /// Publishes the products that the subscribers buy, and opens their phone bill accounts.
    pub(super) async fn open_shops(&mut self) -> Result<(), Failure> {
        let (session, home) = (&self.client.session, self.client.province);
        self.fixtures.products.retain(|product| product.province == home && product.scope == "local");
        for (name, application) in [("accepts-cards", Application::CardSale), ("accepts-uses", Application::PayPerUse)]
        {
            let product = Box::pin(create_product(session, home, name, "local", application)).await;
            let product = product.map_err(|what| (WORK, what))?;
            if application == Application::CardSale {
                Box::pin(first_batch(session, &product)).await.map_err(|what| (WORK, what))?;
            }
            self.fixtures.products.push(product);
        }
        for subscriber in &self.fixtures.subscribers {
            let number = subscriber.msisdn.as_str();
            session.set_password(number, PASSWORD);
            let open = endpoints::open_account(&OpenAccountRequest::new(number, "communication", PASSWORD));
            self.client.call(number, &open).await?;
            self.country().rails().move_phone(number, home);
        }
        Ok(())
    }

    /// Has each subscriber buy by phone bill, and records what the ISMP has charged. `round` rotates the products.
    pub(super) async fn buy(&mut self, round: usize) -> Result<(), Failure> {
        let (client, products) = (&self.client, &self.fixtures.products);
        for (nth, subscriber) in self.fixtures.subscribers.iter().enumerate() {
            let (number, product) = (subscriber.msisdn.as_str(), &products[(nth + round) % products.len()]);
            let credit =
                move || Money::fen(client.country().rails().read_ismp(|book| book.line(msisdn(number)).credit_fen));
            let before = credit();
            let order = endpoints::place_order(&PlaceOrderRequest::new(number, &product.product, PASSWORD))
                .with_field("account_kind", "communication");
            client.send(&client.request(number, &order)).await?;
            client.idle_state().await?;
            let (charged, purchases) = (before - credit(), self.purchases.entry(number.to_owned()).or_default());
            purchases.total += charged;
            if product.application != Application::PayPerUse {
                purchases.uncoverable += charged;
            }
        }
        Ok(())
    }
}

/// Returns the columns `rule`, `amount` and `items` of a member file.
fn columns_of(rule: &Rule) -> String {
    match rule {
        Rule::Full => "full,,".to_owned(),
        Rule::Fixed(amount) => format!("fixed,{amount},"),
        Rule::Items(items) => {
            let text = |&(item, cap): &(usize, Option<Money>)| match cap {
                Some(cap) => format!("{}:{cap}", ITEMS[item]),
                None => ITEMS[item].to_owned(),
            };
            format!("by_item,,{}", items.iter().map(text).collect::<Vec<_>>().join(";"))
        }
    }
}
