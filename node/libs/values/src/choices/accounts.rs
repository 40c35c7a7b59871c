//! Subscribers, their accounts and their bank cards.

use mpss_domain as domain;

use super::declare::choices;

choices! {
    /// Kind of account.
    open AccountKind mirrors domain::accounts::AccountKind {
        Communication "communication", StoredValue "virtual", Bank "bank",
    };
    /// Status of an account.
    open AccountStatus from domain::accounts::AccountStatus {
        Pending "pending", Active "active", Frozen "frozen", Closed "closed",
    };
    /// Tier of a subscriber, which follows from the proof of identity.
    open Tier mirrors domain::accounts::Tier {
        Anonymous "anonymous", Basic "basic", Full "full",
    };
    /// Tier with which a first account can be opened.
    closed OpeningTier into domain::accounts::Tier {
        Anonymous "anonymous", Basic "basic",
    };
    /// Language of a subscriber's messages.
    open Language mirrors domain::accounts::Language {
        Chinese "zh", English "en",
    };
    /// Mobile network operator.
    open Operator mirrors domain::number_plan::Operator {
        ChinaTelecom "china-telecom", ChinaMobile "china-mobile", ChinaUnicom "china-unicom",
        ChinaBroadnet "china-broadnet", TelecomVirtual "china-telecom-mvno", MobileVirtual "china-mobile-mvno",
        UnicomVirtual "china-unicom-mvno",
    };
    /// Change of a phone line.
    closed LineEventKind {
        Terminated "terminated", NewOwner "new_owner", NewNumber "new_number", NewSim "new_sim",
        PortedIn "ported_in", PortedOut "ported_out",
    };
    /// Source of a top-up.
    closed TopUpMethod {
        Cash "cash", RechargeCard "recharge_card", BankCard "bank_card",
    };
    /// Status of a top-up by card.
    open TopUpStatus {
        Checking "checking", Using "using", Pending "pending", Capturing "capturing", Credited "credited",
        Refused "refused",
    };
    /// Status of a transfer.
    open TransferStatus from domain::accounts::transfer::TransferStatus {
        Crediting "crediting", Completed "completed", Returned "returned", Debiting "debiting",
        AwaitingConfirmation "awaiting_confirmation",
    };
    /// Status of a withdrawal.
    open WithdrawalStatus from domain::accounts::withdrawal::WithdrawalStatus {
        Paying "paying", Paid "paid", InDoubt "in_doubt", Returned "returned",
    };
    /// Kind of entry in an account statement.
    open StatementKind {
        Purchase "purchase", Clearing "clearing", Reversal "reversal", Refund "refund", TopUp "top_up",
        PayOut "pay_out", Transfer "transfer", TransferReturned "transfer_returned", Returned "returned", Award "award",
        Correction "correction", OpeningBalance "opening_balance",
    };
    /// Status of the binding of a bank card.
    open BindingStatus from domain::rails::funding::BindingStatus {
        Waiting "waiting", Active "active", Refused "refused", Expired "expired", Ended "ended",
    };
    /// How the bank debits a bound card.
    closed BindingMode {
        RealTime "real_time", PreFreeze "pre_freeze",
    };
    /// Status of a subscriber's request to bind a card.
    open BindingRequestStatus from domain::rails::binding_request::BindingRequestStatus {
        Waiting "waiting", Acknowledged "acknowledged", Bound "bound", Refused "refused", Expired "expired",
    };
    /// Reason for which a bank refuses to bind a card.
    open BindingRequestRefusal mirrors domain::rails::binding_request::BindingRequestRefusal {
        CardUnknown "card_unknown", NotTheHolder "not_the_holder", CardUnusable "card_unusable",
        NotOffered "not_offered", Unspecified "unspecified",
    };
}

choices!(@from domain::rails::recharge::RechargeStatus, TopUpStatus { Checking, Using, Credited, Refused, });
choices!(@from domain::rails::bank_top_up::BankTopUpStatus, TopUpStatus { Pending, Capturing, Credited, Refused, });
