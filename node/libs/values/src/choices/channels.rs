//! SMS and voice calls.

use mpss_domain as domain;

use super::declare::choices;

choices! {
    /// Delivery status of an SMS.
    open SmsStatus from domain::sms::SmsStatus {
        Sending "sending", Sent "sent", Delivered "delivered", Failed "failed", Superseded "superseded",
        Unknown "unknown",
    } and { Waiting "waiting", };
    /// Delivery status of one part of an SMS.
    open SmsPartStatus {
        Waiting "waiting", Submitted "submitted", Accepted "accepted", Delivered "delivered", Failed "failed",
        Unknown "unknown",
    };
    /// Subject of an SMS.
    open SmsTopic from domain::sms::SmsTopic {
        Payment "payment", Refund "refund", TopUp "top_up", Transfer "transfer", Prize "prize", Shipment "shipment",
        Confirmation "confirmation", Code "code", Security "security", Service "service", Reply "reply",
        Merchant "merchant", Account "account",
    };
    /// Status of an SMS from a subscriber.
    open InboundSmsStatus {
        Received "received",
    };
    /// Status of a voice call.
    closed CallStatus {
        InProgress "in_progress", Ended "ended",
    };
    /// What the voice gateway does after the prompts.
    open CallAction {
        Collect "collect", Transfer "transfer", HangUp "hang_up",
    };
    /// How the voice gateway speaks a prompt.
    open PromptKind {
        Prompt "prompt", Amount "amount", Digits "digits", Name "name", Date "date", Time "time",
    };
}
