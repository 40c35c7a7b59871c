//! The steps about a merchant: its till and its printed sign, a flagged product, and the limits of its risk grade.

use mpss_client::compliance::merchants::{self, SpGradeRequest};
use mpss_client::compliance::tills::{self, SignPaymentRequest, TerminalRequest};
use mpss_client::{ProductRequest, Request, Response, endpoints, yuan};
use mpss_core::staff::built_in::{self, SP_USER};
use mpss_harness::launcher::Cluster;
use serde_json::json;

use super::{OPERATOR, OPERATOR_DETAILS, Payer, Story, apply_policy, order, with_token};
use crate::command_line::Failure;
use crate::demo::office::Office;
use crate::demo::payout_account::{BANK, number_of};
use crate::demo::subscribers::PASSWORD;

pub(super) const NAME: &str = "岭南茶行";
const TILL: &str = "岭南茶行 收银机";
/// The price of tea, in fen. Eight units reach both the threshold of step-up authentication and the cap of tier Ⅰ.
pub(super) const TEA_PRICE: i64 = 12_500;
/// The price of the product that the till and the sign sell, in fen. It is the highest amount of a sale, and exceeds
/// the highest price of grade C.
const IN_STORE_PRICE: i64 = 80_000;

/// The story's merchant.
pub(super) struct Merchant {
    pub(super) sp: String,
    /// The id of the product at [`TEA_PRICE`].
    pub(super) tea: String,
    /// The id of the product at [`IN_STORE_PRICE`].
    in_store: String,
}

impl Merchant {
    /// Admits the merchant and publishes its products.
    pub(super) async fn admit(cluster: &Cluster, office: &Office) -> Result<Self, Failure> {
        let webhook_url = format!("{}/sps/tea-house/webhooks", cluster.sp_url());
        let sp = office.admit_sp(NAME, &webhook_url).await?;
        office.send(endpoints::set_payout_account(&sp, BANK, &number_of(&sp))).await?;
        let tea = Box::pin(office.put_on_sale(&product(&sp, "普洱茶", TEA_PRICE))).await?;
        let in_store = ProductRequest { open_amount: true, ..product(&sp, "门店消费", IN_STORE_PRICE) };
        let in_store = Box::pin(office.put_on_sale(&in_store)).await?;
        Ok(Self { sp, tea, in_store })
    }

    pub(super) async fn withdraw_products(&self, office: &Office) -> Result<(), Failure> {
        for product in [&self.tea, &self.in_store] {
            office.send(endpoints::withdraw_product(product)).await?;
        }
        Ok(())
    }
}

fn product<'a>(sp: &'a str, title: &'a str, fen: i64) -> ProductRequest<'a> {
    ProductRequest::new(sp, title, "pay_per_use", "local", yuan(fen))
}

/// Makes the built-in SP user a user of `sp`, and returns that user's request for a terminal of this `kind`.
async fn registration(
    cluster: &Cluster,
    office: &Office,
    [sp, product]: [&str; 2],
    [kind, name]: [&str; 2],
) -> Result<Request, Failure> {
    let failed = |reason: String| Failure::check(format!("the user of {sp} was not added: {reason}"));
    let node = cluster.nodes_of(office.province).iter().find_map(|node| node.context());
    let node = node.ok_or_else(|| failed("no node runs".to_owned()))?;
    let id = sp.parse().map_err(|_| failed("not an SP's id".to_owned()))?;
    Box::pin(built_in::add_sp_user(&node, id)).await.map_err(|error| failed(error.to_string()))?;
    let [name, kind, product_id] = [name, kind, product].map(str::to_owned);
    let terminal = TerminalRequest { name, kind: kind.into(), product_id: product_id.into(), roaming_product_id: None };
    Ok(with_token(tills::register_terminal(sp, &terminal).cast(), SP_USER.token))
}

/// Registers a terminal. `seller` has the ids of the SP and the product, and `terminal` has the kind and the name.
pub(in crate::demo) async fn register_terminal(
    cluster: &Cluster,
    office: &Office,
    seller: [&str; 2],
    terminal: [&str; 2],
) -> Result<Response, Failure> {
    office.send(Box::pin(registration(cluster, office, seller, terminal)).await?).await
}

fn pay_at_sign(sign: &str, payer: &Payer, amount: &str) -> Request {
    let payment = SignPaymentRequest {
        msisdn: payer.msisdn.as_str().into(),
        amount: amount.into(),
        payment_password: PASSWORD.into(),
        account_kind: None,
    };
    tills::pay_at_sign(sign, &payment).cast()
}

impl Story<'_, '_> {
    pub(super) async fn sell_in_shop(&mut self, payer: &Payer) -> Result<(), Failure> {
        let (cluster, office) = (self.cluster, self.office);
        let (sp, in_store) = (self.merchant.sp.clone(), self.merchant.in_store.clone());
        let seller = [sp.as_str(), in_store.as_str()];
        let request = Box::pin(registration(cluster, office, seller, ["device", "收银机"])).await?;
        self.refuse(NAME, "registers a till", request.clone(), "barcode_licence_missing").await?;
        apply_policy(office, &format!("[tills]\nhas_barcode_licence = true\n{OPERATOR_DETAILS}")).await?;
        (self.report)(OPERATOR, "adds the barcode licence and the operator's details to the policy", None);

        let till = office.send(request).await?;
        let sign = Box::pin(register_terminal(cluster, office, seller, ["sign", "柜台收款码"])).await?;
        (self.report)(NAME, "registers a till and a printed sign", None);
        Box::pin(self.sell_at_till(&till, payer)).await?;

        let sign = sign.text("terminal_id");
        self.send(pay_at_sign(sign, payer, "20.00"), json!({ "/status": "paid" })).await?;
        (self.report)(&payer.actor, "scans the sign, and pays with the password", Some(-2_000));
        let excess = pay_at_sign(sign, payer, "480.01");
        self.refuse(&payer.actor, "tries 480.01 more at the sign", excess, "sign_limit_exceeded").await
    }

    async fn sell_at_till(&mut self, till: &Response, payer: &Payer) -> Result<(), Failure> {
        let id = till.text("terminal_id");
        let token = till.text("secret");
        let session = self.sign_in(payer).await?;
        for (reference, fen, what) in [
            ("sale-1", 3_600_i64, "scans a code that needed no password: paid"),
            ("sale-2", 5_800, "scans another code, and loses the answer"),
        ] {
            let issue = with_token(tills::issue_password_free_code(&payer.wallet).cast(), &session);
            let (code, amount) = (self.office.send(issue).await?, yuan(fen));
            let sale = tills::sell(id, reference, code.text("payment_code"), Some(amount.as_str()));
            self.send(with_token(sale.cast(), token), json!({ "/status": "paid", "/amount": amount })).await?;
            (self.report)(TILL, what, Some(-fen));
        }
        self.send(with_token(tills::reverse_sale(id, "sale-2").cast(), token), json!({ "/status": "reversed" }))
            .await?;
        (self.report)(TILL, "reverses that sale by its own reference", Some(5_800));
        Ok(())
    }

    /// The flagged product is left to the user of the console.
    pub(super) async fn supervise_merchant(&mut self, payer: &Payer) -> Result<(), Failure> {
        let (sp, title) = (self.merchant.sp.as_str(), "礼盒（可代·开·发·票）");
        self.office.send(endpoints::upload_product(&product(sp, title, 28_800)).cast()).await?;
        let flagged = json!({ "/products/0/status": "in_review", "/products/0/prohibited_words": ["代开发票"] });
        self.send(Request::get(format!("/v1/products?flagged=true&sp_id={sp}")), flagged).await?;
        (self.report)(NAME, &format!("uploads {title}: flagged for the reviewer with 代开发票"), None);

        let grade = SpGradeRequest { risk_grade: "c".into(), reason: "商品名称含违禁词".to_owned() };
        self.office.send(merchants::set_grade(sp, &grade)).await?;
        let limits = json!({ "/price_max": "500.00", "/daily_limit": "20000.00" });
        self.send(merchants::standing(sp).cast(), limits).await?;
        (self.report)("审核员", &format!("gives {NAME} grade C, with a checker: 500.00 a sale, 20000.00 a day"), None);
        let (what, sale) =
            (format!("tries 门店消费 for {}", yuan(IN_STORE_PRICE)), order(payer, &self.merchant.in_store, 1));
        self.refuse(&payer.actor, &what, sale, "sp_limit_exceeded").await
    }
}
