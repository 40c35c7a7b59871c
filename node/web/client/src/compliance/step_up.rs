//! Step-up authentication: the second step of an order or a transfer.

use crate::{ConfirmOrderRequest, ConfirmationResponse, Request};

/// Returns a reply to a confirmation that names neither an order nor a transfer.
pub(crate) fn reply<'a>(msisdn: &'a str, code: &'a str, decision: &'a str) -> ConfirmOrderRequest<'a> {
    let msisdn = msisdn.into();
    let code = code.into();
    let decision = decision.into();
    ConfirmOrderRequest { msisdn, order_id: None, transfer_id: None, code, decision }
}

/// Confirms or declines a transfer with the code sent by SMS.
pub fn confirm_transfer(msisdn: &str, transfer: &str, code: &str, decision: &str) -> Request<ConfirmationResponse> {
    let body = ConfirmOrderRequest { transfer_id: Some(transfer.into()), ..reply(msisdn, code, decision) };
    Request::at("POST", &["confirmations"]).json(body)
}
