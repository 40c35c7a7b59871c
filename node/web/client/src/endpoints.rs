//! Requests to the endpoints that Rust clients share; [`Request`] has constructors for the others. Amounts are in yuan.

use crate::approvals::ApprovalResponse;
use crate::*;
use crate::{ProductPage, SpPage, SpResponse};

/// Opens an account.
pub fn open_account(body: &OpenAccountRequest<'_>) -> Request<AccountResponse> {
    Request::at("POST", &["accounts"]).json(body)
}

/// Reads an account.
pub fn account(id: &str) -> Request<AccountResponse> {
    Request::at("GET", &["accounts", id])
}

/// Changes the limits or the payment password.
pub fn change_account(id: &str, body: &ChangeAccountRequest<'_>) -> Request<AccountResponse> {
    Request::at("PATCH", &["accounts", id]).json(body)
}

/// Freezes an account, optionally `until` a time.
pub fn freeze_account(id: &str, password: &str, until: Option<String>) -> Request<AccountResponse> {
    let body = FreezeAccountRequest { payment_password: password.into(), until: until.map(Into::into) };
    Request::at("POST", &["accounts", id, "freeze"]).json(body)
}

/// Moves a wallet to the UPP. Needs the owner's session.
pub fn migrate_wallet(id: &str, password: &str) -> Request<AccountResponse> {
    let body = MigrateWalletRequest { payment_password: password.into() };
    Request::at("POST", &["accounts", id, "migration"]).json(body)
}

/// Unfreezes an account.
pub fn unfreeze_account(id: &str, password: &str) -> Request<AccountResponse> {
    let body = UnfreezeAccountRequest { payment_password: password.into() };
    Request::at("POST", &["accounts", id, "unfreeze"]).json(body)
}

/// Makes an account the one that pays if a purchase names none.
pub fn set_default_account(id: &str, password: &str) -> Request<AccountResponse> {
    let body = SetDefaultAccountRequest { payment_password: password.into() };
    Request::at("POST", &["accounts", id, "make-default"]).json(body)
}

/// Closes an account. A small balance is paid to the subscriber's bank card or phone bill.
pub fn close_account(id: &str, password: &str) -> Request<AccountResponse> {
    let body = CloseAccountRequest { payment_password: password.into(), pay_out: false };
    Request::at("POST", &["accounts", id, "close"]).json(body)
}

/// Withdraws from a wallet to the bound card or, without an SMS code, has one sent.
pub fn withdraw_balance(id: &str, body: &crate::WithdrawRequest<'_>) -> Request<AccountResponse> {
    Request::at("POST", &["accounts", id, "withdrawals"]).json(body)
}

/// Reads a page of an account's statement.
pub fn statement(account: &str) -> Request<StatementResponse> {
    Request::at("GET", &["accounts", account, "statement"])
}

/// Reads an account's statement for a month such as `2026-11`.
pub fn account_month(account: &str, month: &str) -> Request<AccountMonthResponse> {
    Request::at("GET", &["accounts", account, "monthly-statements", month])
}

/// Signs a subscriber in.
pub fn create_session(msisdn: &str, password: &str) -> Request {
    let body = SessionRequest { msisdn: msisdn.into(), payment_password: password.into() };
    Request::at("POST", &["sessions"]).json(body)
}

/// Reads a subscriber and their accounts.
pub fn subscriber(msisdn: &str) -> Request<SubscriberResponse> {
    Request::at("GET", &["subscribers", msisdn])
}

/// Looks up the home province of a number.
pub fn number_lookup(msisdn: &str) -> Request<NumberLookupResponse> {
    Request::at("GET", &["number-plan", msisdn])
}

/// Replaces the number plan. `epoch` must be higher than the active one.
pub fn install_number_plan(epoch: u64, csv: String) -> Request {
    Request::at("PUT", &["number-plan"]).query(&[("epoch", &epoch.to_string())]).body("text/csv", csv)
}

/// Tops up an account by recharge card or bank card.
pub fn top_up_by_card(account: &str, body: &TopUpRequest<'_>) -> Request<CardTopUpResponse> {
    Request::at("POST", &["accounts", account, "top-ups"]).json(body)
}

/// Tops up an account with `amount` in cash. The caller must be a cash agent.
pub fn top_up_in_cash(account: &str, amount: &str) -> Request {
    let body = TopUpRequest { method: "cash".into(), amount: Some(amount.into()), ..TopUpRequest::default() };
    top_up_by_card(account, &body).cast()
}

/// Reads a top-up by card.
pub fn top_up(id: &str) -> Request<CardTopUpResponse> {
    Request::at("GET", &["top-ups", id])
}

/// Transfers `amount` to another subscriber.
pub fn make_transfer(payer: &str, payee: &str, amount: &str, password: &str) -> Request<TransferResponse> {
    let body = TransferRequest {
        payer_msisdn: payer.into(),
        payee_msisdn: payee.into(),
        amount: amount.into(),
        payment_password: password.into(),
    };
    Request::at("POST", &["transfers"]).json(body)
}

/// Reads a transfer.
pub fn transfer(id: &str) -> Request<TransferResponse> {
    Request::at("GET", &["transfers", id])
}

/// Requests the binding of a bank card.
pub fn bind_card(msisdn: &str, bank: &str, card_number: &str) -> Request<BindingRequestResponse> {
    let body = BindCardRequest { msisdn: msisdn.into(), bank: bank.into(), card_number: card_number.into() };
    Request::at("POST", &["bindings"]).json(body)
}

/// Reads a binding request.
pub fn binding_request(id: &str) -> Request<BindingRequestResponse> {
    Request::at("GET", &["bindings", id])
}

/// Binds a card, subject to the confirmation of the subscriber. The bank must sign the request.
pub fn bank_bind_card(body: &BankBindRequest<'_>) -> Request {
    Request::at("POST", &["bank", "bindings"]).json(body)
}

/// Replaces the card of a binding. The bank must sign the request.
pub fn bank_change_card(binding: &str, body: &ChangeCardRequest<'_>) -> Request {
    Request::at("PUT", &["bank", "bindings", binding, "card"]).json(body)
}

/// Confirms a binding with the code sent by SMS. The account gets the default limits.
pub fn confirm_binding(msisdn: &str, code: &str, password: &str) -> Request {
    let body = ConfirmBindingRequest {
        msisdn: msisdn.into(),
        code: code.into(),
        payment_password: password.into(),
        daily_limit: None,
        per_payment_limit: None,
    };
    Request::at("POST", &["bindings", "confirm"]).json(body)
}

/// Pays an order of the UPP. The UPP must sign this and the other `upp_` requests.
pub fn upp_pay(body: &PayUppRequest<'_>) -> Request {
    Request::at("POST", &["upp", "payments"]).json(body)
}

/// Confirms the delivery of an order of the UPP.
pub fn upp_confirm(order: &str, msisdn: &str) -> Request {
    let body = ConfirmUppRequest { msisdn: msisdn.into() };
    Request::at("POST", &["upp", "payments", order, "confirmation"]).json(body)
}

/// Reverses an order of the UPP.
pub fn upp_reverse(order: &str, msisdn: &str, reversal_number: &str, reason: &str) -> Request {
    let body =
        ReverseUppRequest { msisdn: msisdn.into(), reversal_number: reversal_number.into(), reason: reason.into() };
    Request::at("POST", &["upp", "payments", order, "reversal"]).json(body)
}

/// Refunds `amount_fen` fen of an order of the UPP.
pub fn upp_refund(order: &str, msisdn: &str, refund_number: &str, amount_fen: i64) -> Request {
    let body = RefundUppRequest { msisdn: msisdn.into(), refund_number: refund_number.into(), amount_fen };
    Request::at("POST", &["upp", "payments", order, "refunds"]).json(body)
}

/// Issues a one-time payment code for at most `amount`.
pub fn issue_payment_code(account: &str, amount: &str, password: &str) -> Request<PaymentCodeResponse> {
    let body = PaymentCodeRequest { payment_password: password.into(), amount: amount.into() };
    Request::at("POST", &["accounts", account, "payment-codes"]).json(body)
}

/// Places an order, and asks for the whole order in the response.
pub fn place_order(body: &PlaceOrderRequest<'_>) -> Request<OrderResponse> {
    Request::at("POST", &["orders"]).json(body).header("prefer", "return=representation")
}

/// Reads an order.
pub fn order(id: &str) -> Request<OrderResponse> {
    Request::at("GET", &["orders", id])
}

/// Confirms or declines a purchase with the code sent by SMS.
pub fn confirm_order(msisdn: &str, order: &str, code: &str, decision: &str) -> Request<ConfirmationResponse> {
    let reply = crate::compliance::step_up::reply(msisdn, code, decision);
    let body = ConfirmOrderRequest { order_id: Some(order.into()), ..reply };
    Request::at("POST", &["confirmations"]).json(body)
}

/// Reverses an order. The response may be a pending approval request.
pub fn reverse_order(id: &str, reason: &str) -> Request {
    Request::at("POST", &["orders", id, "reversal"]).json(ReverseOrderRequest { reason: reason.into() })
}

/// Refunds `amount` of an order. The response may be a pending approval request.
pub fn refund_order(id: &str, amount: &str, reason: &str) -> Request {
    let body = RefundOrderRequest { amount: amount.into(), reason: reason.into() };
    Request::at("POST", &["orders", id, "refunds"]).json(body)
}

/// Approves or rejects an approval request, without a reason.
pub fn decide_approval(id: &str, approved: bool) -> Request {
    Request::at("POST", &["approvals", id, "decision"]).json(ApprovalDecision { approved, reason: None })
}

/// Requests a payment from the subscriber's default account, to be confirmed by SMS. The SP must sign the request.
pub fn sp_request_charge(body: &SpChargeRequest) -> Request {
    Request::at("POST", &["sp", "charges"]).json(body)
}

/// Charges all or part of a reservation. Its SP must sign the request.
pub fn sp_charge_reservation(id: &str, body: &crate::SpChargeReservationRequest) -> Request {
    Request::at("POST", &["sp", "orders", id, "charge"]).json(body)
}

/// Finds an order by its SP's reference. The SP must sign the request.
pub fn sp_find_order(reference: &str) -> Request {
    Request::at("GET", &["sp", "orders"]).query(&[("reference", reference)])
}

/// Reverses an order. Its SP must sign the request.
pub fn sp_reverse_order(id: &str, reason: &str) -> Request {
    let body = SpReversalRequest { reason: reason.into() };
    Request::at("POST", &["sp", "orders", id, "reversal"]).json(body)
}

/// Refunds `amount` of an order. Its SP must sign the request.
pub fn sp_refund_order(id: &str, amount: &str, reason: &str) -> Request {
    let body = RefundOrderRequest { amount: amount.into(), reason: reason.into() };
    Request::at("POST", &["sp", "orders", id, "refunds"]).json(body)
}

/// Reads a page of events with numbers above `after`. The SP must sign the request.
pub fn sp_events(after: u64) -> Request {
    Request::at("GET", &["sp", "events"]).query(&[("after", after.to_string().as_str())])
}

/// Records the shipment of an order.
pub fn record_shipment(order: &str, carrier: &str, tracking_number: &str) -> Request<OrderResponse> {
    let body = ShipmentRequest { carrier: carrier.into(), tracking_number: tracking_number.into() };
    Request::at("POST", &["orders", order, "shipment"]).json(body)
}

/// Confirms that the buyer has received a shipment.
pub fn confirm_receipt(order: &str, buyer: &str) -> Request<OrderResponse> {
    Request::at("POST", &["orders", order, "receipt"]).json(ReceiptRequest { msisdn: buyer.into() })
}

/// Loads a batch of prepaid cards.
pub fn load_cards(product: &str, batch_id: &str, cards: Vec<CardToLoad<'_>>) -> Request {
    let body = LoadCardsRequest { batch_id: batch_id.into(), cards };
    Request::at("POST", &["products", product, "cards"]).json(body)
}

/// Counts the prepaid cards of a product by status.
pub fn stock(product: &str) -> Request {
    Request::at("GET", &["products", product, "stock"])
}

/// Reveals the prepaid cards of an order, after which it cannot be reversed.
pub fn reveal_cards(order: &str, buyer: &str) -> Request<CardsResponse> {
    Request::at("POST", &["orders", order, "cards"]).json(RevealCardsRequest { msisdn: buyer.into() })
}

/// Reads the tickets of an order.
pub fn tickets(order: &str, buyer: &str) -> Request<TicketsResponse> {
    Request::at("GET", &["orders", order, "tickets"]).query(&[("msisdn", buyer)])
}

/// Checks a ticket at a gate and marks it as used.
pub fn check_ticket(code: &str) -> Request {
    let body = CheckTicketRequest { code: code.into(), sp_id: None, product_id: None };
    Request::at("POST", &["tickets", "check"]).json(body)
}

/// Opens a draw of a lottery, or moves its closing time (RFC 3339).
pub fn set_draw(product: &str, draw_id: &str, closes_at: &str) -> Request {
    let body = DrawRequest { draw_id: draw_id.into(), closes_at: closes_at.into() };
    Request::at("PUT", &["products", product, "draw"]).json(body)
}

/// Pays `amount` into the prize pool of an SP.
pub fn fund_prize_pool(sp: &str, amount: &str) -> Request {
    let body = MovePoolRequest { amount: amount.into(), direction: "in".into() };
    Request::at("POST", &["sps", sp, "prize-pool"]).json(body)
}

/// Awards a prize for a bet.
pub fn request_award(body: &CreateAwardRequest<'_>) -> Request {
    Request::at("POST", &["awards"]).json(body)
}

/// Replaces the province's award policy.
pub fn set_award_policy(body: &AwardPolicyDocument) -> Request {
    Request::at("PUT", &["award-policy"]).json(body)
}

/// Looks up a bill.
pub fn bill(product: &str, number: &str) -> Request<BillResponse> {
    Request::at("GET", &["products", product, "bill"]).query(&[("number", number)])
}

/// Lists the products available to a subscriber.
pub fn catalogue(msisdn: &str) -> Request<CatalogueResponse> {
    Request::at("GET", &["catalogue"]).query(&[("msisdn", msisdn)])
}

/// Submits a product for review.
pub fn upload_product(body: &ProductRequest<'_>) -> Request<ProductResponse> {
    Request::at("POST", &["products"]).json(body)
}

/// Changes the terms of a product.
pub fn change_product(id: &str, body: &ProductRequest<'_>) -> Request<ProductResponse> {
    Request::at("PUT", &["products", id]).json(body)
}

/// Reads a product.
pub fn product(id: &str) -> Request<ProductResponse> {
    Request::at("GET", &["products", id])
}

/// Approves a product that is in review.
pub fn approve_product(id: &str) -> Request {
    let body = ReviewProductRequest { decision: "approve".into(), reason: None, version: None };
    Request::at("POST", &["products", id, "review"]).json(body)
}

/// Rejects a product that is in review.
pub fn reject_product(id: &str, reason: &str) -> Request {
    let body = ReviewProductRequest { decision: "reject".into(), reason: Some(reason.into()), version: None };
    Request::at("POST", &["products", id, "review"]).json(body)
}

/// Puts an approved product on sale.
pub fn publish_product(id: &str) -> Request {
    Request::at("POST", &["products", id, "publish"])
}

/// Takes a product off sale.
pub fn withdraw_product(id: &str) -> Request {
    Request::at("POST", &["products", id, "withdraw"])
}

/// Admits an SP without an application.
pub fn admit_sp(name: &str, webhook_url: &str) -> Request {
    Request::at("POST", &["sps"]).json(AdmitSpRequest { name: name.into(), webhook_url: webhook_url.into() })
}

/// Suspends an SP.
pub fn suspend_sp(id: &str) -> Request {
    Request::at("POST", &["sps", id, "suspend"])
}

/// Adds a signing key of an SP that is a shared secret, valid until it is revoked.
pub fn set_sp_secret(sp: &str, key_id: &str, algorithm: &str, secret: &str) -> Request {
    let key_id = key_id.into();
    let algorithm = algorithm.into();
    let secret = Some(secret.into());
    let body = SetKeyRequest { key_id, algorithm, secret, ..SetKeyRequest::default() };
    Request::at("POST", &["sps", sp, "keys"]).json(body)
}

/// Reads the webhook log of an SP.
pub fn webhook_log(sp: &str) -> Request<WebhookLogResponse> {
    Request::at("GET", &["sps", sp, "webhook-log"])
}

/// Lists the signing keys of an SP.
pub fn sp_keys(sp: &str) -> Request<SpKeysResponse> {
    Request::at("GET", &["sps", sp, "keys"])
}

/// Proposes the bank account that an SP is paid into. The account holder does not change.
pub fn set_payout_account(sp: &str, bank: &str, number: &str) -> Request {
    let body = PayoutAccountRequest { name: None, bank: bank.to_owned(), number: number.into() };
    Request::at("PUT", &["sps", sp, "payout-account"]).json(body)
}

/// Reads the application of an SP.
pub fn sp_application(id: &str) -> Request<ApplicationResponse> {
    Request::at("GET", &["sp-applications", id])
}

/// Uploads the photo or scan of a document of an SP.
pub fn upload_scan(name: &str, file: bytes::Bytes) -> Request<ScanResponse> {
    Request::at("POST", &["sp-documents", "scans"]).query(&[("name", name)]).body("application/octet-stream", file)
}

/// Downloads the file of a document of an application. The response is not JSON.
pub fn scan(application: &str, sha256: &str) -> Request {
    Request::at("GET", &["sp-applications", application, "scans", sha256])
}

/// Lists the delivery status of the SMS to a number.
pub fn sms_list(msisdn: &str) -> Request<SmsListResponse> {
    Request::at("GET", &["sms"]).query(&[("msisdn", msisdn)])
}

/// Reads the status and the members of the node's Raft group.
pub fn cluster() -> Request<ClusterResponse> {
    Request::at("GET", &["cluster"])
}

/// Reads the view and the checks of replica `node` through any node of its group.
pub fn cluster_of(node: u64) -> Request<ClusterResponse> {
    cluster().query(&[("node", &node.to_string())])
}

/// Adds replica `node` to the Raft group as a learner.
pub fn add_learner(node: u64, raft_address: &str, http_url: &str) -> Request {
    let node = Some(node);
    let raft_address = Some(raft_address.into());
    let http_url = Some(http_url.into());
    let change = "add_learner".into();
    change_members(&MembersRequest { change, node, raft_address, http_url, ..MembersRequest::default() })
}

/// Replaces the voters of the Raft group. Each must already be a member. With `previous_voters`, the change is refused
/// if the voters are no longer these.
pub fn change_voters(voters: Vec<u64>, previous_voters: Option<Vec<u64>>) -> Request<ClusterResponse> {
    let change = "change_voters".into();
    change_members(&MembersRequest { change, voters: Some(voters), previous_voters, ..MembersRequest::default() })
        .cast()
}

/// Makes replica `node` the leader of the Raft group.
pub fn transfer_leadership(node: u64) -> Request {
    let (change, node) = ("transfer_leadership".into(), Some(node));
    change_members(&MembersRequest { change, node, ..MembersRequest::default() })
}

/// Drains replica `node` or, if `is_drained` is `false`, returns it to service.
pub fn set_drained(node: u64, is_drained: bool) -> Request {
    let change = if is_drained { "drain" } else { "undrain" };
    change_members(&MembersRequest { change: change.into(), node: Some(node), ..MembersRequest::default() })
}

/// Reads the condition of all groups from the national platform.
pub fn nation() -> Request<crate::NationStatus> {
    Request::at("GET", &["nation"])
}

/// Lists what the node's group lacks for going live.
pub fn go_live() -> Request<crate::GoLiveChecklist> {
    Request::at("GET", &["go-live"])
}

/// Reads the nodes, sites and links of the node's province.
pub fn topology() -> Request<Topology> {
    Request::at("GET", &["topology"])
}

/// Changes the members or the leader of the node's Raft group.
fn change_members(change: &MembersRequest<'_>) -> Request {
    Request::at("POST", &["cluster", "members"]).json(change)
}

/// Reads the condition of the data on the node's disks.
pub fn storage() -> Request<StorageResponse> {
    Request::at("GET", &["storage"])
}

/// Like [`storage`], for replica `node` of the same group.
pub fn storage_of(node: u64) -> Request<StorageResponse> {
    storage().query(&[("node", &node.to_string())])
}

/// Gets the use of CPU, memory and disk of replica `node` in the last `hour`, `day` or `month`.
pub fn resources_of(node: u64, span: &str) -> Request<crate::ResourcesResponse> {
    Request::at("GET", &["resources"]).query(&[("node", &node.to_string()), ("span", span)])
}

/// Starts a scrub of all data of the node.
pub fn start_scrub() -> Request<ScrubResponse> {
    Request::at("POST", &["storage", "scrubs"])
}

/// Starts a backup of everything that the node has applied.
pub fn start_backup() -> Request<BackupResponse> {
    Request::at("POST", &["storage", "backups"])
}

/// Accepts confirmed losses of journal records. The response is a pending approval request.
pub fn accept_losses(ranges: Vec<OffsetRange>, reason: &str) -> Request {
    Request::at("POST", &["storage", "accepted-losses"]).json(AcceptLossesRequest { ranges, reason: reason.to_owned() })
}

/// Finds the orders of a trace.
pub fn trace(trace_id: &str) -> Request<TraceResponse> {
    Request::at("GET", &["traces", trace_id])
}

/// Lists the province's alarms.
pub fn alarms() -> Request<AlarmsResponse> {
    Request::at("GET", &["alarms"])
}

/// Acknowledges a raised alarm.
pub fn acknowledge_alarm(body: &AcknowledgeAlarmRequest) -> Request {
    Request::at("POST", &["alarms", "acknowledgements"]).json(body)
}

/// Makes the node raise a test alarm.
pub fn test_alarms() -> Request<TestAlarmResponse> {
    Request::at("POST", &["alarms", "tests"])
}

/// Lists the key versions and certificates of a node.
pub fn node_keys() -> Request<NodeKeys> {
    Request::at("GET", &["cluster", "keys"])
}

/// Like [`node_keys`], for replica `node` of the same group.
pub fn node_keys_of(node: u64) -> Request<NodeKeys> {
    node_keys().query(&[("node", &node.to_string())])
}

/// Installs a CA certificate chain on a node, with the private key if that is new. Both are in PEM.
pub fn install_ca(chain: &str, key: Option<&str>) -> Request {
    Request::at("PUT", &["cluster", "ca"]).json(InstallCa { chain: chain.to_owned(), key: key.map(str::to_owned) })
}

/// Reads the province's trial balance.
pub fn trial_balance() -> Request<TrialBalanceResponse> {
    Request::at("GET", &["trial-balance"])
}

/// Reads a page of the postings against other provinces since the time `from` (RFC 3339), or of those of the
/// province `booked_in` against this one.
pub fn clearing_postings(booked_in: Option<&str>, from: &str, cursor: Option<&str>) -> Request<PostingPage> {
    Request::at("GET", &["clearing-postings"])
        .query(&[("from", from)])
        .optional_query("cursor", cursor)
        .optional_query("booked_in", booked_in)
}

/// Reads the status of an order between two provinces, which this province or `booked_in` serves.
pub fn clearing_order(booked_in: Option<&str>, order: &str) -> Request<PostingPage> {
    Request::at("GET", &["clearing-postings"]).query(&[("order_id", order)]).optional_query("booked_in", booked_in)
}

/// Reads the account policy. The body is a [`PolicyDocument`], which borrows from it.
pub fn policy() -> Request {
    Request::at("GET", &["policy"])
}

/// Replaces the account policy.
pub fn set_policy(body: &PolicyDocument) -> Request {
    Request::at("PUT", &["policy"]).json(body)
}

/// Reads the accounting policy.
pub fn accounting_policy() -> Request {
    Request::at("GET", &["accounting-policy"])
}

/// Proposes a change of the accounting policy.
pub fn set_accounting_policy(body: &AccountingPolicyDocument) -> Request {
    Request::at("PUT", &["accounting-policy"]).json(body)
}

/// Lists the accounting days.
pub fn accounting_days() -> Request {
    Request::at("GET", &["accounting", "days"])
}

/// Reads an accounting day.
pub fn accounting_day(day: &str) -> Request {
    Request::at("GET", &["accounting", "days", day])
}

/// Reads the certificate of a closed day.
pub fn day_certificate(day: &str) -> Request {
    Request::at("GET", &["accounting", "days", day, "certificate"])
}

/// Reads the net positions of a day.
pub fn positions(day: &str) -> Request {
    Request::at("GET", &["positions", day])
}

/// Uploads a counterparty's file of a day. `layout` defaults to that of the agreement.
pub fn import_reconciliation_file(
    counterparty: &str,
    day: &str,
    layout: Option<&str>,
    file: Vec<u8>,
) -> Request<FileImportResponse> {
    Request::at("POST", &["reconciliations", counterparty, "files"])
        .query(&[("day", day)])
        .optional_query("layout", layout)
        .body("text/csv", file)
}

/// Validates the file of `import` without storing it.
pub fn check_reconciliation_file(import: Request<FileImportResponse>) -> Request<FileCheckResponse> {
    import.query(&[("check", "true")]).cast()
}

/// Reads a reconciliation run.
pub fn reconciliation(run: &str) -> Request<RunResponse> {
    Request::at("GET", &["reconciliations", run])
}

/// Lists the province's public keys.
pub fn platform_keys() -> Request {
    Request::at("GET", &["keys"])
}

/// Counts the stored passwords that need each pepper.
pub fn pepper_use() -> Request<PepperUse> {
    Request::at("GET", &["cluster", "peppers"])
}

/// Re-encrypts the next part of the vault.
pub fn reencrypt() -> Request {
    Request::at("POST", &["cluster", "reencrypt"])
}

/// Signs in as a staff user. The one-time `code` is empty if the user presents a client certificate.
pub fn sign_in(name: &str, password: &str, code: &str) -> Request {
    let body = SignIn { name: name.to_owned(), password: password.into(), code: code.into() };
    Request::at("POST", &["staff-sessions"]).json(body)
}

/// Lists the staff users.
pub fn users() -> Request<UserPage> {
    Request::at("GET", &["users"])
}

/// Adds a staff user.
pub fn add_user(name: &str, body: &UserRoles) -> Request {
    Request::at("POST", &["users", name]).json(body)
}

/// Replaces the roles of a staff user.
pub fn set_roles(name: &str, body: &UserRoles) -> Request {
    Request::at("PUT", &["users", name]).json(body)
}

/// Invites a staff user again.
pub fn invite_user(name: &str) -> Request {
    Request::at("POST", &["users", name, "invitation"])
}

/// Suspends a staff user.
pub fn suspend_user(name: &str) -> Request {
    Request::at("POST", &["users", name, "suspend"])
}

/// Recovers a staff user's access. The caller must be the node itself.
pub fn recover_user(name: &str) -> Request {
    Request::at("POST", &["users", name, "recovery"])
}

/// Lists the API tokens.
pub fn tokens() -> Request<TokenPage> {
    Request::at("GET", &["tokens"])
}

/// Creates a token for a script.
pub fn create_token(name: &str, body: &TokenTerms) -> Request {
    Request::at("PUT", &["tokens", name]).json(body)
}

/// Configures a channel and replaces its token.
pub fn set_channel(name: &str, body: &ChannelTerms) -> Request {
    Request::at("PUT", &["channels", name]).json(body)
}

/// Revokes the token of a script or a channel.
pub fn revoke_token(name: &str) -> Request {
    Request::at("POST", &["tokens", name, "revoke"])
}

/// Reads the audit records that follow number `after`, optionally only those about one subscriber.
pub fn audit_records(after: u64, msisdn: Option<&str>) -> Request<AuditPage> {
    Request::at("GET", &["audit"]).query(&[("after", &after.to_string())]).optional_query("msisdn", msisdn)
}

/// Reads the changes of `object` or, without one, the last change of every object of `kind`.
pub fn audit_changes(kind: &str, object: Option<&str>) -> Request<AuditChanges> {
    Request::at("GET", &["audit-changes"]).query(&[("kind", kind)]).optional_query("object", object)
}

/// Reads the audit checkpoints that follow number `after`.
pub fn audit_checkpoints(after: u64) -> Request<Vec<AuditCheckpoint>> {
    Request::at("GET", &["audit-checkpoints"]).query(&[("after", &after.to_string())])
}

/// Checks that a node is running.
pub fn health() -> Request<HealthResponse> {
    Request::get("/healthz").cast()
}

/// Checks that a node is ready for requests.
pub fn readiness() -> Request<HealthResponse> {
    Request::get("/readyz").cast()
}

/// Reads business statistics. `query` has the parameters, such as `("rows", "sp,day")`.
pub fn statistics(query: &[(&str, &str)]) -> Request<StatisticsResponse> {
    Request::at("GET", &["statistics"]).query(query)
}

/// Reads the service levels of `month`, such as `2026-11`.
pub fn service_levels(month: &str) -> Request<ServiceLevelsResponse> {
    Request::at("GET", &["service-levels"]).query(&[("month", month)])
}

/// Reads the purchases of the last hour and day.
pub fn recent_purchases() -> Request<RecentPurchasesResponse> {
    Request::at("GET", &["service-levels", "recent"])
}

/// Reads the progress and the digests of a node's statistics.
pub fn statistics_status() -> Request<StatisticsStatusResponse> {
    Request::at("GET", &["statistics", "status"])
}

/// Starts a rebuild of a node's statistics.
pub fn rebuild_statistics() -> Request<StatisticsStatusResponse> {
    Request::at("POST", &["statistics", "rebuild"])
}

/// Lists the SPs. The query parameters are `cursor` and `limit`.
pub fn sps() -> Request<SpPage> {
    Request::at("GET", &["sps"])
}

/// Reads an SP.
pub fn sp(id: &str) -> Request<SpResponse> {
    Request::at("GET", &["sps", id])
}

/// Lists the products. The query parameters are `sp_id`, `status`, `cursor` and `limit`.
pub fn products() -> Request<ProductPage> {
    Request::at("GET", &["products"])
}

/// Lists the pending approval requests, at most [`ApprovalResponse::PAGE`] after the query parameter `after`.
pub fn approvals() -> Request<Vec<ApprovalResponse>> {
    Request::at("GET", &["approvals"])
}

/// Reads an approval request.
pub fn approval(id: &str) -> Request<ApprovalResponse> {
    Request::at("GET", &["approvals", id])
}
