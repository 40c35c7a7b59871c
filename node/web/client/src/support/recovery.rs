//! Types for loss reports, identity checks, password resets and unlocks.

use mpss_values::{
    Day, IdentityQuestion, Input, Month, OrderId, PhoneNumber, Timestamp, TopUpMethod, WorkOrderId, Yuan,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Request, Secret};

/// The state of a subscriber's account recovery. It contains no answer to an identity question, and no code.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = Recovery)]
pub struct RecoveryResponse {
    /// The loss report, unless there is none or it was lifted. Only staff receive it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loss_report: Option<LossReportInfo>,
    /// End of the lock of the payment password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_locked_until: Option<Timestamp>,
    /// End of the restriction of payments after a reset or an unlock.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restricted_until: Option<Timestamp>,
    /// End of the period in which the password is reset or unlocked only in person.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub in_person_until: Option<Timestamp>,
    /// Whether the number is verified for a person, whose ID document every reset then needs. If not, a reset needs a visit.
    pub id_document_recorded: bool,
    /// End of the wait before a replaced ID document answers an identity question.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id_document_valid_from: Option<Timestamp>,
    /// Number of today's failed identity checks of callers.
    pub identity_failures: u8,
    /// Whether those failures have locked the checks of callers until midnight.
    pub identity_checks_locked: bool,
    /// The identity check that is still valid. Only staff receive it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub identity_check: Option<IdentityCheckInfo>,
    /// Expiry of the code of an approved reset, if it has not been used.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code_valid_until: Option<Timestamp>,
    /// Position in the home province's log.
    pub log_index: u64,
}

/// A loss report (挂失).
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = LossReport)]
pub struct LossReportInfo {
    /// Time of the report.
    pub at: Timestamp,
    /// The agent who took it.
    pub agent: String,
    /// The mobile number from which the loss was reported, if there was one.
    pub caller_number: Option<PhoneNumber>,
    /// Whether the SIM was replaced since the report.
    pub sim_replaced: bool,
    /// The work order that records the report.
    pub work_order_id: WorkOrderId,
}

/// An identity check that was passed.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = IdentityCheck)]
pub struct IdentityCheckInfo {
    /// The agent who made it, and who alone can rely on it.
    pub agent: String,
    /// Time by which a request that relies on it must be approved.
    pub valid_until: Timestamp,
    /// The questions that were answered.
    pub questions: Vec<IdentityQuestion>,
    /// The service outlet, if the check was made in person.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outlet: Option<String>,
}

/// A loss report.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ReportLoss)]
pub struct ReportLossRequest {
    /// The mobile number from which the person is calling or, at an outlet, can be reached. Omit it for a fixed line or
    /// a withheld number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "13900000001")]
    pub caller_number: Option<Input<PhoneNumber>>,
}

/// The answers of a person who claims to be the subscriber.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CheckIdentity)]
pub struct CheckIdentityRequest<'a> {
    /// The last top-up of the wallet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_top_up: Option<TopUpAnswer>,
    /// The month in which one of the accounts was opened.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub opening_month: Option<Input<Month>>,
    /// The last four characters of the verified ID number.
    #[serde(borrow, default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = Password, pattern = "^[0-9A-Za-z]{4}$", example = "002X")]
    pub id_document_end: Option<Secret<'a>>,
    /// An order that was paid in the last 30 days, by its day and amount.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recent_order: Option<OrderAnswer>,
    /// An order that was paid in the last 30 days, by its id. It answers the same question as the day and amount.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order_id: Option<Input<OrderId>>,
    /// The service outlet, only if the subscriber is there and has shown an ID document.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(max_length = 64)]
    pub outlet: Option<String>,
}

/// The kind and day of a top-up.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct TopUpAnswer {
    /// Source of a top-up.
    pub method: Input<TopUpMethod>,
    /// The day in China.
    pub day: Input<Day>,
}

/// The day and amount of an order.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct OrderAnswer {
    /// The day of the payment, in China.
    pub day: Input<Day>,
    /// The amount in yuan.
    pub amount: Input<Yuan>,
}

/// A new payment password, with the code that allows it.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SetPasswordByCode)]
pub struct SetPasswordByCodeRequest<'a> {
    /// The six digits from the SMS.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^[0-9]{6}$")]
    pub sms_code: Secret<'a>,
    /// The last four characters of the verified ID number. A code from customer service needs none.
    #[serde(borrow, default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = Password, pattern = "^[0-9A-Za-z]{4}$", example = "002X")]
    pub id_document_end: Option<Secret<'a>>,
    /// The new payment password: six digits.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^[0-9]{6}$")]
    pub new_payment_password: Secret<'a>,
}

/// The code that unlocks a payment password.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = UnlockByCode)]
pub struct UnlockByCodeRequest<'a> {
    /// The six digits from the SMS.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^[0-9]{6}$")]
    pub sms_code: Secret<'a>,
    /// The last four characters of the verified ID number. A code from customer service needs none.
    #[serde(borrow, default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = Password, pattern = "^[0-9A-Za-z]{4}$", example = "002X")]
    pub id_document_end: Option<Secret<'a>>,
}

/// Gets the state of a subscriber's account recovery.
pub fn recovery(msisdn: &str) -> Request<RecoveryResponse> {
    Request::at("GET", &["subscribers", msisdn, "recovery"])
}

fn post(msisdn: &str, action: &str) -> Request {
    Request::at("POST", &["subscribers", msisdn, action])
}

/// Reports a lost phone, as staff.
pub fn report_loss(msisdn: &str, caller_number: &str) -> Request {
    post(msisdn, "loss-report").json(ReportLossRequest { caller_number: Some(caller_number.into()) })
}

/// Requests the lift of a loss report, as staff.
pub fn lift_loss_report(msisdn: &str) -> Request {
    post(msisdn, "loss-report-lift")
}

/// Checks a person's answers, as staff.
pub fn check_identity(msisdn: &str, answers: &CheckIdentityRequest<'_>) -> Request {
    post(msisdn, "identity-checks").json(answers)
}

/// Requests a password reset, as staff.
pub fn reset_password(msisdn: &str) -> Request {
    post(msisdn, "password-reset")
}

/// Requests a code for self-service.
pub fn request_reset_code(msisdn: &str) -> Request {
    post(msisdn, "reset-codes")
}

/// Sets a new payment password with a code.
pub fn set_password_by_code(msisdn: &str, body: &SetPasswordByCodeRequest<'_>) -> Request {
    post(msisdn, "new-password").json(body)
}

/// Unlocks the payment password with a code.
pub fn unlock_by_code(msisdn: &str, body: &UnlockByCodeRequest<'_>) -> Request {
    post(msisdn, "unlock-by-code").json(body)
}
