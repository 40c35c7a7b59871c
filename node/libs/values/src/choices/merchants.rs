//! SPs, their products and their webhooks.

use mpss_domain as domain;
use mpss_domain::compliance::merchants::MerchantNotice;

use super::declare::choices;

choices! {
    /// Kind of product.
    open Application mirrors domain::products::Application {
        BillPayment "bill_payment", Lottery "lottery", CardSale "card_sale", Shopping "shopping",
        PayPerUse "pay_per_use", Ticketing "ticketing",
    };
    /// Subscribers to which a product is sold.
    open Scope mirrors domain::number_plan::visibility::Scope {
        Local "local", Roaming "roaming", National "national",
    };
    /// Status of a product.
    open ProductStatus from domain::products::ProductStatus {
        InReview "in_review", Rejected "rejected", Approved "approved", Published "published", Withdrawn "withdrawn",
        Deleted "deleted",
    };
    /// Status by which products can be listed.
    closed ListedProductStatus into ProductStatus {
        InReview "in_review", Rejected "rejected", Approved "approved", Published "published", Withdrawn "withdrawn",
    };
    /// Result of a review.
    closed ReviewDecision {
        Approve "approve", Reject "reject",
    };
    /// Status of an SP's application.
    open AdmissionStatus from domain::sps::admission::AdmissionStatus {
        InReview "in_review", Rejected "rejected", Admitted "admitted",
    };
    /// Kind of an SP's document.
    open DocumentKind mirrors domain::sps::admission::DocumentKind {
        BusinessLicence "business_licence", TelecomLicence "telecom_licence", TaxRegistration "tax_registration",
        AccountPermit "account_permit", RepresentativeIdentity "representative_identity", TradePermit "trade_permit",
        Agreement "agreement",
    };
    /// Risk grade of an SP.
    open RiskGrade mirrors domain::sps::admission::RiskGrade {
        A "a", B "b", C "c",
    };
    /// Status of an SP.
    open SpStatus {
        Active "active", Suspended "suspended",
    };
    /// Signature algorithm of a key.
    open KeyAlgorithm mirrors domain::sps::keys::SpKeyAlgorithm {
        HmacSha256 "hmac-sha256", Ed25519 "ed25519", Sm2Sm3 "sm2-sm3", IsagMd5 "isag-md5",
    };
    /// Status of an SP's key.
    open SpKeyStatus {
        Waiting "waiting", Valid "valid", Expired "expired", Revoked "revoked",
    };
    /// Use of a key of the platform.
    open PlatformKeyStatus {
        Signs "signs", Published "published", Certifies "certifies",
    };
    /// Result of an SP's earlier request.
    open SpRequestStatus {
        Done "done", Refused "refused",
    };
    /// Kind of event in an SP's feed.
    open SpEventKind {
        Reserved "reserved", Declined "declined", Expired "expired", Deliver "deliver", Delivered "delivered",
        Cancelled "cancelled", Reversed "reversed", Refunded "refunded", RefundHeld "refund_held",
        RefundDeclined "refund_declined", CardsRevealed "cards_revealed", TicketChecked "ticket_checked",
        Received "received", AwardAwaitingApproval "award_awaiting_approval", AwardCrediting "award_crediting",
        AwardAccepted "award_accepted", AwardRejected "award_rejected", AwardReturned "award_returned",
        DisputeOpened "dispute_opened", DisputeAnswered "dispute_answered", DisputeCommented "dispute_commented",
        DisputeUnanswered "dispute_unanswered", DisputeDecided "dispute_decided", DisputeAppealed "dispute_appealed",
        DisputeRefundFailed "dispute_refund_failed", DisputeClosed "dispute_closed",
        WorkOrderQuestion "work_order_question", WorkOrderMessage "work_order_message",
        LicenceExpiring "licence_expiring", LicenceExpired "licence_expired", LicenceSuspended "licence_suspended",
        LicenceResumed "licence_resumed", GradeChanged "grade_changed", PayoutReturned "payout_returned",
    };
    /// What a webhook asks of an SP.
    open WebhookEvent {
        Deliver "deliver", Cancel "cancel",
    };
    /// Result of one attempt to send a webhook.
    open WebhookAttemptResult {
        Accepted "accepted", Refused "refused", NoResult "no_result", HttpError "http_error",
        InvalidResponse "invalid_response", TimedOut "timed_out", ConnectionFailed "connection_failed",
    };
}

impl From<&MerchantNotice> for SpEventKind {
    fn from(notice: &MerchantNotice) -> Self {
        match notice {
            MerchantNotice::LicenceExpiring(..) => Self::LicenceExpiring,
            MerchantNotice::LicenceExpired(..) => Self::LicenceExpired,
            MerchantNotice::Suspended(_) => Self::LicenceSuspended,
            MerchantNotice::Resumed => Self::LicenceResumed,
            MerchantNotice::GradeChanged(_) => Self::GradeChanged,
        }
    }
}
