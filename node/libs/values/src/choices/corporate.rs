//! Corporate pay.

use mpss_domain as domain;

use super::declare::choices;

choices! {
    /// Kind of corporate customer.
    open CorporateKind mirrors domain::corporate::customers::CustomerKind {
        Government "government", Enterprise "enterprise", Institution "institution",
    };
    /// Status of a corporate customer.
    open CorporateStatus mirrors domain::corporate::customers::CustomerStatus {
        InReview "in_review", Active "active", Suspended "suspended", Closed "closed", Rejected "rejected",
    };
    /// Status of a direct-debit mandate.
    open MandateStatus from domain::corporate::customers::MandateStatus {
        Pending "pending", Confirmed "confirmed", Declined "declined", Ending "ending", Ended "ended",
    };
    /// Status of a payer account.
    open PayerStatus from domain::corporate::payers::PayerStatus {
        Open "open", Overdue "overdue", Closed "closed",
    };
    /// Direction of a prepayment.
    open PrepaymentKind from domain::corporate::payers::PrepaymentKind {
        Deposit "deposit", Return "return",
    };
    /// Status of a prepayment.
    open PrepaymentStatus from domain::corporate::payers::PrepaymentStatus {
        Pending "pending", Reversing "reversing", InDoubt "in_doubt", Completed "completed", Failed "failed",
    };
    /// Status of a collection.
    open CollectionStatus from domain::corporate::payers::CollectionStatus {
        Open "open", Reversing "reversing", InDoubt "in_doubt", Refused "refused", Overdue "overdue",
        Collected "collected",
    } and { Held "held", };
    /// Item of a phone bill.
    open FeeItem mirrors domain::corporate::coverages::FeeItem {
        Monthly "monthly", Voice "voice", Messages "messages", Data "data", Roaming "roaming", ValueAdded "value_added",
    };
    /// How much of a phone bill a company covers.
    closed CoverageKind from domain::corporate::coverages::CoverageRule {
        Full "full", ByItem "by_item", Fixed "fixed",
    };
    /// How a member consents to coverage.
    closed MemberConsent {
        Sms "sms", Signed "signed",
    };
    /// Reason for which coverage ended.
    open CoverageEndReason from domain::corporate::coverages::EndReason {
        RemovedByCompany "removed_by_company", RemovedByStaff "removed_by_staff", OptedOut "opted_out",
        Terminated "terminated", NewOwner "new_owner", NewNumber "new_number", Ported "ported",
    };
    /// How the bills of a corporate product are paid without coverage.
    closed SettlementMethod from domain::corporate::coverages::SettlementMethod {
        Cash "cash", BankTransfer "bank_transfer", Handset "handset",
    };
    /// Change of a line that the billing system asks about.
    closed LineChangeKind {
        Termination "termination", NewOwner "new_owner", NewNumber "new_number", FamilyPlan "family_plan",
        PayForProduct "pay_for_product",
    };
    /// Response to a question about the change of a line.
    open LineChangeStatus {
        Allowed "allowed",
    };
    /// Progress of a file of phone bills.
    open PhoneBillFileStatus {
        Queued "queued", Deciding "deciding", Crediting "crediting", Done "done", Cancelled "cancelled",
    };
    /// Result of a phone bill.
    open PhoneBillStatus from domain::corporate::bills::BillStatus {
        NotCovered "not_covered", NothingToCredit "nothing_to_credit", Crediting "crediting", Credited "credited",
        CreditDeclined "credit_declined", CreditInDoubt "credit_in_doubt",
    } and {
        Rejected "rejected", HeldBack "held_back", Pending "pending", Cancelled "cancelled", Expired "expired",
        AlreadyDecided "already_decided",
    };
    /// Reason for which less of a bill was covered than its rule says.
    open PhoneBillLimit from domain::corporate::bills::BillLimit {
        Paused "paused", Funds "funds",
    };
    /// Status of a payer account's statement.
    open PayerStatementStatus {
        Provisional "provisional", Unpaid "unpaid", Overdue "overdue", Settled "settled",
    };
}
