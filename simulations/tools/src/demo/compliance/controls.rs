//! The steps about money that leaves: a subscriber's withdrawal, and a merchant's held refund.

use mpss_client::compliance::blocklist::{self, AddBlocklistEntryRequest};
use mpss_client::{BankBindRequest, Request, WithdrawRequest, endpoints, yuan};
use mpss_core::staff::built_in::SP_USER;
use mpss_harness::launcher::Secret;
use serde_json::json;

use super::merchant::{NAME, TEA_PRICE};
use super::{FINANCE, OFFICER, Payer, Story, order, with_token};
use crate::command_line::Failure;
use crate::demo::office::rows;
use crate::demo::subscribers::PASSWORD;

/// The amount of the withdrawal, in fen. It is more than closing a wallet pays.
const WITHDRAWN: i64 = 15_000;

impl Story<'_, '_> {
    /// A verified subscriber binds a card, and withdraws to it.
    pub(super) async fn withdraw(&mut self, payer: &Payer) -> Result<(), Failure> {
        let token = format!("62220000{}", payer.msisdn);
        let card = BankBindRequest {
            msisdn: payer.msisdn.as_str().into(),
            bank: "01020000".into(),
            card_token: token.as_str().into(),
            card_last_four: token[15..].into(),
            mode: "real_time".into(),
            holder_checked: true,
            binding_request_id: None,
        };
        let bank_key = self.cluster.secret(Secret::Bank(self.office.province));
        self.office.send(endpoints::bank_bind_card(&card).signed(&bank_key).cast()).await?;
        let code = self.wait_for_code(payer, "用于支付，验证码", 0).await?;
        self.office.send(endpoints::confirm_binding(&payer.msisdn, &code, PASSWORD).cast()).await?;

        let request = |code: Option<&str>| {
            let body = WithdrawRequest {
                amount: yuan(WITHDRAWN).into(),
                payment_password: PASSWORD.into(),
                sms_code: code.map(Into::into),
            };
            endpoints::withdraw_balance(&payer.wallet, &body).cast()
        };
        self.office.refused(request(None), "sms_code_needed").await?;
        let code = self.wait_for_code(payer, "银行卡，验证码", 0).await?;
        self.office.send(request(Some(&code))).await?;
        self.office.expect(&format!("/v1/accounts/{}", payer.wallet), json!({ "/withdrawal/status": "paid" })).await?;
        (self.report)(&payer.actor, "withdraws to the bound card, with an SMS code: paid", Some(-WITHDRAWN));
        Ok(())
    }

    /// The refund of a listed merchant waits for finance.
    pub(super) async fn hold_refund(&mut self, buyer: &Payer) -> Result<(), Failure> {
        let placed = self.office.send(order(buyer, &self.merchant.tea, 1)).await?;
        let id = placed.text("order_id");
        Box::pin(self.wait_for_delivery(id)).await?;
        let entry = AddBlocklistEntryRequest {
            sp_id: Some(self.merchant.sp.as_str().into()),
            mode: "debit".into(),
            days: 1,
            reason: "核查异常退款".to_owned(),
            ..AddBlocklistEntryRequest::default()
        };
        self.office.send(blocklist::add(&entry)).await?;
        (self.report)(OFFICER, &format!("lists {NAME} for debits, with a checker"), None);

        let refund = endpoints::refund_order(id, &yuan(TEA_PRICE), "顾客退货").cast();
        self.send(with_token(refund, SP_USER.token), json!({ "/status": "held" })).await?;
        (self.report)(NAME, "refunds an order on its own: the refund is held", None);

        let requests = self.office.send(with_token(Request::get("/v1/approvals"), "dev-finance")).await?;
        let pending = rows(&requests.body).iter().find(|row| row["permission"] == "order.refund_advance");
        let pending = pending.ok_or_else(|| Failure::check("the held refund has no approval request"))?;
        if !rows(&pending["changes"]).iter().any(|row| row["field"] == "compliance_hold" && row["after"] == "true") {
            return Err(Failure::check("the checker does not see that the merchant is listed"));
        }
        self.office.approve(pending).await?;
        self.send(endpoints::order(id).cast(), json!({ "/status": "refunded" })).await?;
        (self.report)(FINANCE, "approves the held refund: paid", Some(TEA_PRICE));
        Ok(())
    }
}
