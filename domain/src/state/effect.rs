//! Effects (outbox): what the world has to be told, kept as rows of state until it is acknowledged through
//! the log. A leader may die at any moment; the next one finds the rows.

use serde::{Deserialize, Serialize};

use crate::accounts::Language;
use crate::base::ids::{
    AwardId, BindingId, BindingRequestId, CallId, EffectId, Msisdn, OrderId, PaymentId, ProvinceId, RailName, RefundId,
    SpId, TransferId, UppNumber,
};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::rails::upp::UppEnd;
use crate::sms::templates::SmsText;

/// Effects that have not been acknowledged yet.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct OutboxRows {
    pub(crate) effects: Table<EffectId, EffectRow, 64>,
    pub(crate) last_effect: EffectId,
}

/// One row of the outbox.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EffectRow {
    /// Effect id; ascending in the order of events.
    pub id: EffectId,
    /// Log time at which it was decided.
    pub at: LogTime,
    /// Log time before which it must not be done.
    pub not_before: LogTime,
    /// The effect itself.
    pub effect: Effect,
}

/// An action outside the state machine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Effect {
    /// Send a text; removed by [`crate::Verb::AcknowledgeEffects`].
    Sms {
        /// The recipient's number.
        to: Msisdn,
        /// Language of the text.
        language: Language,
        /// The text.
        text: SmsText,
    },
    /// Tell the SP to deliver; removed when its answer or the deadline is recorded.
    DeliveryNotice {
        /// The SP to notify.
        sp: SpId,
        /// The order to deliver.
        order: OrderId,
    },
    /// Tell the SP that an order it was told about is void; removed by
    /// [`crate::Verb::AcknowledgeEffects`].
    CancelNotice {
        /// The SP to notify.
        sp: SpId,
        /// The order that is void.
        order: OrderId,
    },
    /// Find out what became of a payment whose asker is gone; removed when it is recorded.
    ResolvePayment {
        /// The order whose payment is unknown.
        order: OrderId,
        /// Home province of the payer.
        home: ProvinceId,
    },
    /// Have the home province reverse; stored and forwarded until it is acknowledged.
    ReversePayment {
        /// The order to reverse.
        order: OrderId,
        /// Home province of the payer.
        home: ProvinceId,
    },
    /// Have the home province refund; stored and forwarded until it is acknowledged.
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
    /// Have the payee's province credit a transfer; stored and forwarded until it is answered.
    CreditTransfer {
        /// The transfer to credit.
        transfer: TransferId,
        /// Home province of the payee.
        payee_home: ProvinceId,
    },
    /// Send a call to an external system, or query its result; removed and added anew as it moves on.
    Call {
        /// The call to send or to query.
        call: CallId,
        /// The rail of the system that it goes to.
        rail: RailName,
    },
    /// Tell the bank how a binding stands; removed by [`crate::Verb::AcknowledgeEffects`].
    TellBank {
        /// The binding whose status is told.
        binding: BindingId,
    },
    /// Have the home province take what it holds for a delivered order; stored and forwarded until it
    /// is acknowledged.
    CapturePayment {
        /// The order whose hold is captured.
        order: OrderId,
        /// Home province of the payer.
        home: ProvinceId,
    },
    /// Have the winner's home province take an award; stored and forwarded until it is answered.
    CreditAward {
        /// The award to credit.
        award: AwardId,
        /// Home province of the winner.
        home: ProvinceId,
    },
    /// Tell the UPP how a payment has ended that it was told is pending; removed by
    /// [`crate::Verb::AcknowledgeEffects`].
    TellUpp {
        /// The payment that has ended; the notice is known by its id.
        payment: PaymentId,
        /// Order number; issued by the UPP.
        number: UppNumber,
        /// Result of the payment.
        end: UppEnd,
    },
    /// Send a subscriber's binding request to the bank; removed by
    /// [`crate::Verb::AcknowledgeEffects`], or when the request is over.
    AskBank {
        /// The binding request.
        binding_request: BindingRequestId,
    },
    /// Have the home province ask its subscriber, and find out what came of it; removed when that is recorded.
    AskConfirmation {
        /// The order to confirm.
        order: OrderId,
        /// Home province of the buyer.
        home: ProvinceId,
    },
}

macro_rules! effects {
    ($($name:ident $word:literal $ends:ident;)*) => {
        impl Effect {
            /// The names of all kinds, as metrics show them.
            pub const NAMES: &'static [&'static str] = &[$($word,)*];

            /// The name of its kind, as metrics show it.
            #[must_use]
            pub const fn name(&self) -> &'static str {
                match self { $(Self::$name { .. } => $word,)* }
            }

            /// True when [`crate::Verb::AcknowledgeEffects`] ends it; any other ends with the answer it waits for.
            #[must_use]
            pub const fn ends_when_acknowledged(&self) -> bool {
                match self { $(Self::$name { .. } => effects!(@$ends),)* }
            }
        }
    };
    (@acknowledged) => { true };
    (@answered) => { false };
}

effects! {
    Sms "sms" acknowledged;
    DeliveryNotice "deliver" answered;
    CancelNotice "cancel" acknowledged;
    ResolvePayment "resolve" answered;
    ReversePayment "reverse" answered;
    RefundPayment "refund" answered;
    CreditTransfer "credit" answered;
    Call "call" answered;
    TellBank "tell_bank" acknowledged;
    CapturePayment "capture" answered;
    CreditAward "award" answered;
    TellUpp "tell_upp" acknowledged;
    AskBank "ask_bank" acknowledged;
    AskConfirmation "ask_confirmation" answered;
}
