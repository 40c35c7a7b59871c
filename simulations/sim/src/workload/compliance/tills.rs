//! A shop, the sales at its till, and the payments at its sign.

use std::time::Duration;

use futures::future::try_join_all;
use mpss_client::compliance::tills::{self, SignPaymentRequest};
use mpss_client::{ProductRequest, Request, endpoints};
use mpss_domain::compliance::tills::{TerminalKind, TerminalTerms};
use mpss_domain::{Money, ProductId, SpId};
use mpss_secrets::staff_keys::{digest, token_from};
use mpss_server::development::authorization;

use super::persons::Role;
use super::scene::{End, HOME, Scene};
use super::{Site, Task};
use crate::oracle::compliance::TILLS;
use crate::oracle::month::{Failure, WORK};
use crate::workload::api_session::{Body, ClientRequest};
use crate::workload::client::STAFF;
use crate::workload::fixtures::{PASSWORD, SimSubscriber};
use crate::workload::proposals::register_terminal;

/// The longest time after which a till stops waiting for a response, in ms; about the duration of a sale.
const TIMEOUT_MAX_MS: u64 = 40;

/// An SP with a till and a sign.
pub(super) struct Shop {
    pub(super) sp: SpId,
    till: String,
    /// The till's token.
    token: String,
    sign: String,
}

/// The course of a sale.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Course {
    /// The till accepts the response.
    Answered,
    /// The till reverses the sale after the response.
    Reversed,
    /// The request or its response is lost, and the till reverses the sale.
    Lost,
    /// The reversal arrives before the sale.
    Overtaken,
}

impl Site {
    /// Admits an SP with a product for subscribers and one for visitors, and registers its till and its sign.
    pub(super) async fn open_shop(&self, round: usize) -> Result<Shop, Failure> {
        let (client, name) = (&self.client, format!("accepts-shop-{round}"));
        let sp =
            Box::pin(client.call(STAFF, &endpoints::admit_sp(&name, &format!("http://{name}")))).await?.text("sp_id");
        let mut products: Vec<ProductId> = Vec::new();
        for scope in ["local", "roaming"] {
            let terms = ProductRequest::new(&sp, scope, "pay_per_use", scope, "200.00");
            let upload: Request = endpoints::upload_product(&ProductRequest { open_amount: true, ..terms }).cast();
            let product = Box::pin(client.call(STAFF, &upload)).await?.text("product_id");
            let steps: [Request; 2] = [endpoints::approve_product(&product), endpoints::publish_product(&product)];
            for request in &steps {
                Box::pin(client.call(STAFF, request)).await?;
            }
            products.push(product.parse().expect("a product id"));
        }
        let (sp, token) = (sp.parse::<SpId>().expect("an SP id"), token_from(client.province, &format!("{round:040}")));
        let terms = |kind| TerminalTerms {
            sp,
            name: name.clone(),
            kind,
            product: products[0],
            roaming_product: Some(products[1]),
        };
        let till = Box::pin(self.register(terms(TerminalKind::Device(digest(&token))))).await?;
        let sign = Box::pin(self.register(terms(TerminalKind::Sign))).await?;
        Ok(Shop { sp, till, token, sign })
    }

    /// Registers a terminal as the node, because the SP has no user. Returns its id.
    async fn register(&self, terms: TerminalTerms) -> Result<String, Failure> {
        let key = self.client.new_key();
        register_terminal(self.client.country(), self.client.province, terms, &key, &self.random)
            .await
            .map_err(|error| (WORK, error))
    }
}

impl Scene<'_> {
    /// Returns a request of the till at `place`.
    fn of_till(&self, place: usize, request: Request) -> ClientRequest {
        let shop = self.shops[place];
        let (name, value) = authorization(&shop.token);
        let request = request.header(&name, value);
        let sent = self.sites[place].client.request(&shop.till, &request);
        ClientRequest { body: Body::Prepared(request), ..sent }
    }

    /// Buys at both tills in each [`Course`].
    pub(super) async fn pay_at_tills(&self) -> Result<(), Failure> {
        let (customer, mut total) = (self.number(Role::TillCustomer, 0), Money::ZERO);
        for nth in 0..8_usize {
            let course = [Course::Answered, Course::Reversed, Course::Lost, Course::Overtaken][nth / 2];
            // A password-free code replaces unused ones, of which a subscriber has only a few.
            let issue: Request = match nth {
                0 | 1 => endpoints::issue_payment_code(&customer.account, "50.00", PASSWORD).cast(),
                _ => tills::issue_password_free_code(&customer.account).cast(),
            };
            let code = Box::pin(self.sites[HOME].client.call(&customer.msisdn, &issue)).await?.text("payment_code");
            // The sum shows which sales were paid.
            let amount = Money::fen(1_100 + (1 << nth));
            if Box::pin(self.sell(nth % 2, course, &code, amount)).await? {
                total += amount;
            }
        }
        self.model.lock().till_totals.insert(customer.msisdn.clone(), total);
        Ok(())
    }

    /// Makes a sale. Returns `true` if the till regards it as paid in the end.
    async fn sell(&self, place: usize, course: Course, code: &str, amount: Money) -> Result<bool, Failure> {
        let client = &self.sites[place].client;
        let till = &self.shops[place].till;
        let tally = self.country().tally();
        let reference = client.new_key();
        let sale = self.of_till(place, tills::sell(till, &reference, code, Some(&amount.to_string())).cast());
        match course {
            Course::Answered => {
                let is_paid = client.send(&sale).await?.is_success();
                tally.add("sales paid at tills", u64::from(is_paid));
                return Ok(is_paid);
            }
            Course::Reversed => drop(client.send(&sale).await?),
            Course::Lost => {
                let timeout = Duration::from_millis(self.sites[place].random.between(1, TIMEOUT_MAX_MS));
                let _ = tokio::time::timeout(timeout, Box::pin(client.send(&sale))).await;
            }
            Course::Overtaken => {}
        }
        let response = client.send(&self.of_till(place, tills::reverse_sale(till, &reference).cast())).await?;
        if !response.is_success() {
            return Err((TILLS, format!("{till} cannot reverse {reference}: {}", response.body)));
        }
        let has_order = response.body["order_id"].is_string();
        tally.count(if has_order { "sales reversed by tills" } else { "sales reversed before they arrived" });
        if course == Course::Overtaken && client.send(&sale).await?.is_success() {
            return Err((TILLS, format!("{till} is paid for {reference} after its reversal")));
        }
        Ok(false)
    }

    pub(super) fn pay_at_sign<'a>(&'a self, payer: &'a SimSubscriber, place: usize, amount: Money) -> Task<'a, End> {
        let payment = SignPaymentRequest {
            msisdn: payer.msisdn.as_str().into(),
            amount: amount.to_string().into(),
            payment_password: PASSWORD.into(),
            account_kind: Some("virtual".into()),
        };
        self.pay(payer, place, tills::pay_at_sign(&self.shops[place].sign, &payment).cast())
    }

    /// Pays 584.00 at the signs of two provinces at once, which needs no SMS code but exceeds the daily limit.
    pub(super) async fn pay_at_signs(&self) -> Result<(), Failure> {
        let payer = self.number(Role::SignCustomer, 0);
        self.model.lock().sign_payers.insert(payer.msisdn.clone());
        let payment = |nth: usize| self.pay_at_sign(payer, nth % 2, Money::yuan(66 + 2 * nth as i64));
        let payments: Vec<Task<'_, End>> = (0..8).map(payment).collect();
        let ends = try_join_all(payments).await?;
        self.country().tally().add("payments at signs", ends.iter().flatten().count() as u64);
        Ok(())
    }
}
