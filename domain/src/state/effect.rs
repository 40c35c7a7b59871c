//! Effects: outbound messages in a transactional outbox. An effect stays in the replicated state until a command
//! removes it, so a new leader continues the work of a failed one.

use serde::{Deserialize, Serialize};

use crate::accounts::Language;
use crate::base::bank_name::BankName;
use crate::base::ids::{
    AwardId, BindingId, BindingRequestId, CallId, DifferenceId, DisputeId, EffectId, Msisdn, OrderId, PaymentId,
    ProvinceId, RailName, RefundId, SpId, TransferId, UppNumber,
};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::rails::upp::UppResult;
use crate::sms::templates::SmsContent;

/// Effects that have not been acknowledged yet.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct OutboxRows {
    pub(crate) effects: Table<EffectId, EffectRow, 64>,
    pub(crate) last_effect: EffectId,
    /// Number of SMS among the effects.
    pub(crate) sms_count: usize,
}

/// One row of the outbox.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EffectRow {
    /// Effect id, in creation order.
    pub id: EffectId,
    /// Log time at which the effect was created.
    pub at: LogTime,
    /// Log time before which the effect must not be executed.
    pub not_before: LogTime,
    /// The effect itself.
    pub effect: Effect,
}

/// An action outside the state machine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Effect {
    /// Sends an SMS; removed by [`crate::Command::AcknowledgeEffects`].
    Sms {
        /// The recipient's number.
        to: Msisdn,
        /// Language of the SMS.
        language: Language,
        /// The SMS template and its arguments.
        content: SmsContent,
    },
    /// Requests delivery from the SP; removed when its response is recorded or the deadline passes.
    DeliveryWebhook {
        /// The SP to notify.
        sp: SpId,
        /// The order to deliver.
        order: OrderId,
    },
    /// Notifies the SP that an order is cancelled; removed by [`crate::Command::AcknowledgeEffects`].
    CancelWebhook {
        /// The SP to notify.
        sp: SpId,
        /// The cancelled order.
        order: OrderId,
    },
    /// Queries a payment whose result the original request handler did not record; removed when it is recorded.
    ResolvePayment {
        /// The order whose payment result is unknown.
        order: OrderId,
        /// Home province of the payer.
        home: ProvinceId,
    },
    /// Requests a reversal from the home province; retried until it is acknowledged.
    ReversePayment {
        /// The order to reverse.
        order: OrderId,
        /// Home province of the payer.
        home: ProvinceId,
    },
    /// Requests a refund from the home province; retried until it is acknowledged.
    RefundPayment {
        /// The order to refund.
        order: OrderId,
        /// Refund id; the same on every retry.
        refund: RefundId,
        /// Amount in fen.
        amount: Money,
        /// Home province of the payer.
        home: ProvinceId,
    },
    /// Requests the payee's province to credit a transfer; retried until there is a response.
    CreditTransfer {
        /// The transfer to credit.
        transfer: TransferId,
        /// Home province of the payee.
        payee_home: ProvinceId,
    },
    /// Sends a call to an external system or queries its result; replaced by a new effect as the call progresses.
    Call {
        /// The call to send or to query.
        call: CallId,
        /// The rail of the external system.
        rail: RailName,
    },
    /// Reports the status of a binding to the bank; removed by [`crate::Command::AcknowledgeEffects`].
    NotifyBank {
        /// The binding to report.
        binding: BindingId,
        /// The receiver; `None` for the first bank.
        bank_name: Option<BankName>,
    },
    /// Requests the home province to capture the hold of a delivered order; retried until it is acknowledged.
    CapturePayment {
        /// The order whose hold is captured.
        order: OrderId,
        /// Home province of the payer.
        home: ProvinceId,
        /// The part of the hold that was not charged, in fen.
        rest: Money,
    },
    /// Requests the winner's home province to credit an award; retried until there is a response.
    CreditAward {
        /// The award to credit.
        award: AwardId,
        /// Home province of the winner.
        home: ProvinceId,
    },
    /// Notifies the UPP of the result of a payment that was reported as pending; removed by
    /// [`crate::Command::AcknowledgeEffects`].
    NotifyUpp {
        /// The finished payment; its id also identifies the notification.
        payment: PaymentId,
        /// Order number; issued by the UPP.
        number: UppNumber,
        /// Result of the payment.
        result: UppResult,
    },
    /// Sends a subscriber's binding request to the bank; removed by [`crate::Command::AcknowledgeEffects`], or when the
    /// request becomes final.
    RequestBinding {
        /// The binding request.
        binding_request: BindingRequestId,
        /// The receiver; `None` for the first bank.
        bank_name: Option<BankName>,
    },
    /// Requests a purchase confirmation through the home province and polls for the result; removed when the result is
    /// recorded.
    RequestConfirmation {
        /// The order to confirm.
        order: OrderId,
        /// Home province of the buyer.
        home: ProvinceId,
    },
    /// Sends the current state of a dispute to the home province; removed by [`crate::Command::AcknowledgeEffects`].
    ReportDispute {
        /// The dispute.
        dispute: DisputeId,
        /// Home province of the buyer.
        home: ProvinceId,
    },
    /// Sends the current state of a chargeback to the serving province; removed by
    /// [`crate::Command::AcknowledgeEffects`].
    ReportChargeback {
        /// The chargeback's difference.
        difference: DifferenceId,
        /// The province that served the order.
        serving: ProvinceId,
    },
}

macro_rules! effects {
    ($($name:ident $label:literal $ends:ident;)*) => {
        impl Effect {
            /// The names of all kinds, as used in metric labels.
            pub const NAMES: &'static [&'static str] = &[$($label,)*];

            /// Returns the name of the kind, as used in metric labels.
            #[must_use]
            pub const fn name(&self) -> &'static str {
                match self { $(Self::$name { .. } => $label,)* }
            }

            /// Returns `true` if [`crate::Command::AcknowledgeEffects`] removes this effect. Other effects are removed
            /// when their response is recorded.
            #[must_use]
            pub const fn ends_when_acknowledged(&self) -> bool {
                match self { $(Self::$name { .. } => effects!(@$ends),)* }
            }
        }
    };
    (@acknowledged) => { true };
    (@responded) => { false };
}

effects! {
    Sms "sms" acknowledged;
    DeliveryWebhook "deliver" responded;
    CancelWebhook "cancel" acknowledged;
    ResolvePayment "resolve" responded;
    ReversePayment "reverse" responded;
    RefundPayment "refund" responded;
    CreditTransfer "credit" responded;
    Call "call" responded;
    NotifyBank "notify_bank" acknowledged;
    CapturePayment "capture" responded;
    CreditAward "award" responded;
    NotifyUpp "notify_upp" acknowledged;
    RequestBinding "request_binding" acknowledged;
    RequestConfirmation "request_confirmation" responded;
    ReportDispute "report_dispute" acknowledged;
    ReportChargeback "report_chargeback" acknowledged;
}
