//! Records what the callers of steps have learnt, as the random workload does, so that the oracles check it.

use mpss_client::endpoints;
use mpss_domain::{Money, ProvinceId};
use mpss_routing::PeerReply;
use mpss_runtime::Clock;
use mpss_steps::{ApiCall, Caller, UppOperation, UppOperationKind};

use super::requests::name_of_caller;
use super::{SimTestBed, TIMING};
use crate::external::UppPaymentStatus;
use crate::workload::{AcknowledgedOrder, BalanceRead, Body, ClientRequest, ClientResponse, payment_status};

/// Returns the province that issued an id.
fn issuer_of(id: &str) -> Option<ProvinceId> {
    id.split('-').nth(1)?.parse().ok()
}

impl SimTestBed {
    /// Adds an order to the UPP's own records before its payment or reversal is requested.
    pub(super) fn record_request(&self, call: &ApiCall) {
        let Caller::Upp(UppOperation { order_number, msisdn, kind }) = &call.caller else { return };
        let amount = match kind {
            UppOperationKind::Pay(amount) => *amount,
            UppOperationKind::Reverse => Money::ZERO,
            UppOperationKind::Confirm | UppOperationKind::Query => return,
        };
        self.country().rails().upp().ensure_order(order_number, &msisdn.to_string(), amount);
        self.upp_orders_in_doubt.lock().insert((order_number.clone(), *msisdn));
    }

    /// Adds a conclusive response to the clients' log.
    pub(super) fn record_response(&self, call: &ApiCall, reply: &PeerReply, sent_ms: u64) {
        if matches!(reply.status, 429 | 503 | 504) {
            return self.country().tally().count(&format!("retried after status: {}", reply.status));
        }
        let request = ClientRequest {
            caller: name_of_caller(&call.caller),
            flow: if call.is_check { "look" } else { "step" },
            province: call.province,
            method: call.request.method,
            path: call.request.path.clone(),
            key: call.request.key.clone().unwrap_or_default(),
            body: Body::Empty,
        };
        let mut reply = reply.clone();
        if request.path == "/v1/confirmations" {
            // The index belongs to the home province, but would be attributed to the province of the order.
            reply.headers.retain(|(name, _)| name != "mpss-log-index");
        }
        let response = self.session.record_reply(&request, reply, sent_ms);
        if let Caller::Upp(operation) = &call.caller {
            self.record_upp_response(operation, &response);
        } else if response.is_success() {
            self.record_success(request, &response);
        }
    }

    fn record_success(&self, request: ClientRequest, response: &ClientResponse) {
        let order = response.text("order_id");
        let transfer = response.text("transfer_id");
        let account = response.text("account_id");
        let path = request.path.as_str();
        if let Some(serving) = issuer_of(&order).filter(|_| path == "/v1/orders") {
            let acknowledged = AcknowledgedOrder { serving, status: response.text("status"), key: request.key };
            self.session.update_log(|log| drop(log.orders.insert(order, acknowledged)));
        } else if let Some(home) = issuer_of(&transfer).filter(|_| path == "/v1/transfers") {
            self.session.update_log(|log| log.transfers.extend([(transfer, home)]));
        } else if request.method == "GET"
            && path.strip_prefix("/v1/accounts/") == Some(account.as_str())
            && response.body["kind"] == "virtual"
            && let Some(province) = issuer_of(&account)
            // A wallet at the UPP has this field. Its balance is not in the log.
            && response.body["in_transit"].is_null()
            && let Some(index) = response.body["log_index"].as_u64()
        {
            let balance = response.text("balance");
            let sent_ms = response.sent_ms;
            let responded_ms = response.responded_ms;
            let read = BalanceRead { caller: request.caller, province, account, balance, index, sent_ms, responded_ms };
            self.session.update_log(|log| log.reads.push(read));
        }
    }

    fn record_upp_response(&self, operation: &UppOperation, response: &ClientResponse) {
        let status = match operation.kind {
            UppOperationKind::Confirm | UppOperationKind::Query => return,
            UppOperationKind::Reverse if response.is_success() => UppPaymentStatus::Reversed,
            UppOperationKind::Reverse if response.body["retryable"] == true => UppPaymentStatus::Requested,
            UppOperationKind::Pay(_) | UppOperationKind::Reverse => payment_status(response),
        };
        self.country().rails().upp().record_status(&operation.order_number, status);
        if status != UppPaymentStatus::Requested {
            self.upp_orders_in_doubt.lock().remove(&(operation.order_number.clone(), operation.msisdn));
        }
    }

    /// Reverses the orders for which the steps got no definite response, as the UPP must.
    pub(super) async fn reverse_upp_orders_in_doubt(&self) {
        let clock = self.country().clock();
        let until = clock.monotonic() + TIMING.step_timeout;
        while clock.monotonic() < until {
            let next = self.upp_orders_in_doubt.lock().first().cloned();
            let Some((order_number, msisdn)) = next else { return };
            let key = format!("R-{order_number}");
            let request = endpoints::upp_reverse(&order_number, &msisdn.to_string(), &key, "no response").with_key(key);
            let caller = Caller::Upp(UppOperation { order_number, msisdn, kind: UppOperationKind::Reverse });
            self.send_and_record(ApiCall { province: ProvinceId::NATIONAL, caller, request, is_check: false }).await;
            clock.sleep(TIMING.poll_interval).await;
        }
    }
}
