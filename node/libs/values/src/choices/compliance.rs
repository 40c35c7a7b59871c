//! Identity, limits, risk control and tills.

use mpss_domain as domain;

use super::declare::choices;

choices! {
    /// Grade that sets a subscriber's automatic limit.
    open LimitGrade from domain::compliance::automatic_limits::LimitGrade {
        A "A", B "B", C "C", D "D",
    };
    /// Reason for a subscriber's grade.
    open LimitReason from domain::compliance::automatic_limits::LimitReason {
        ShortHistory "short_history", LongerUse "longer_use", MorePurchases "more_purchases",
        FewerPurchases "fewer_purchases", PasswordLocked "password_locked", Review "review",
    };
    /// Whether automatic limits apply.
    open AutomaticLimitStatus {
        Off "off", Counting "counting", On "on",
    };
    /// What a blocklist entry names.
    open BlocklistTargetKind {
        Number "number", Person "person", Card "card", Sp "sp",
    };
    /// What a blocklist entry prevents.
    open BlocklistMode mirrors domain::compliance::blocklist::BlocklistMode {
        Debit "debit", Credit "credit", Both "both", Alert "alert",
    };
    /// Status of a blocklist entry.
    open BlocklistStatus mirrors domain::compliance::blocklist::BlocklistStatus {
        Active "active", Expired "expired", Removed "removed",
    };
    /// Section of the public disclosures.
    open DisclosureTopic {
        Operator "operator", Transactions "transactions", Settlement "settlement", Fees "fees", Custody "custody",
        Disputes "disputes", DataProtection "data_protection", IdentityChanges "identity_changes",
        Complaints "complaints", Privacy "privacy",
    };
    /// Status of a version of the service agreement.
    open AgreementStatus from domain::compliance::disclosures::AgreementStatus {
        Announced "announced", Active "active", Superseded "superseded", Withdrawn "withdrawn",
    };
    /// Event in the supervision of an SP.
    open SupervisionEvent from domain::compliance::merchants::SupervisionEvent {
        Reviewed "reviewed", Graded "graded", CaseConfirmed "case_confirmed", Suspended "suspended", Resumed "resumed",
    } and { RiskControl "risk_control", };
    /// Status of a person's ID document.
    open IdDocumentStatus {
        Valid "valid", Expired "expired", Lapsed "lapsed",
    };
    /// Source that has confirmed an identity.
    open IdentitySource from domain::compliance::persons::IdentitySource {
        Operator "operator", Police "police", Bank "bank", SocialInsurance "social_insurance",
        HousingFund "housing_fund", Tax "tax", CreditBureau "credit_bureau",
    } and { InPerson "in_person", };
    /// Period of a person's spending limit.
    open SpendingPeriod {
        Total "total", Year "year",
    };
    /// Status of an edition of a report to the regulator.
    open ReportEditionStatus {
        Pending "pending", Issued "issued",
    };
    /// What a risk case is about.
    open RiskSubjectKind {
        Number "number", Person "person", Sp "sp",
    };
    /// Kind of transaction in the evidence of a risk case.
    open RiskTransactionKind from domain::compliance::risk::hit::TransactionKind {
        Purchase "purchase", TransferOut "transfer_out", TransferIn "transfer_in", PayOut "pay_out", Sale "sale",
        Refund "refund",
    };
    /// Suspicious pattern.
    open RiskPattern mirrors domain::compliance::risk::hit::Pattern {
        Structuring "structuring", PassThrough "pass_through", ManyToOne "many_to_one",
        MerchantRefunds "merchant_refunds", MerchantSpike "merchant_spike", FakeTrade "fake_trade",
        BlocklistAlert "blocklist_alert",
    };
    /// Status of a risk case.
    open RiskCaseStatus mirrors domain::compliance::risk::CaseStatus {
        Open "open", FalseAlarm "false_alarm", Confirmed "confirmed", Reported "reported",
    };
    /// Decision about a risk case.
    closed RiskVerdict {
        FalseAlarm "false_alarm", Confirmed "confirmed",
    };
    /// Status of a backtest of risk rules.
    open BacktestStatus from domain::compliance::risk::BacktestStatus {
        Running "running", Done "done", Replaced "replaced", Failed "failed",
    };
    /// Kind of terminal.
    closed TerminalKind from domain::compliance::tills::TerminalKind {
        Device "device", Portal "portal", Sign "sign",
    };
    /// Status of a sale at a till.
    open TillSaleStatus {
        Paying "paying", Paid "paid", Declined "declined", Reversed "reversed", PartlyRefunded "partly_refunded",
        Refunded "refunded", Cancelled "cancelled",
    };
}
