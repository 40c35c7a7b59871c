//! Reconciliation, settlement and the ledger.

use mpss_domain as domain;

use super::declare::choices;

choices! {
    /// Status of a reconciliation run.
    open RunStatus mirrors domain::accounting::reconciliation::RunStatus {
        WaitingForFile "waiting_for_file", Reading "reading", Matching "matching", Matched "matched", Differs "differs",
        Closed "closed",
    };
    /// Progress of a reconciliation run.
    open MatchPhase {
        Waiting "waiting", Reading "reading", Matching "matching", Recording "recording", Done "done",
    };
    /// Class of a difference.
    open DifferenceClass mirrors domain::accounting::reconciliation::Class {
        Unreadable "unreadable", RepeatedLine "repeated_line", Chargeback "chargeback", UnknownOrder "unknown_order",
        UndoneHere "undone_here", LateAcceptance "late_acceptance", TheirsOnly "theirs_only",
        StatusDiffers "status_differs", AmountDiffers "amount_differs", FeeDiffers "fee_differs", WrongDay "wrong_day",
        Matched "matched", Waiting "waiting", OursOnly "ours_only", InDoubt "in_doubt",
        BillingRejected "billing_rejected",
    };
    /// Status of a difference.
    open DifferenceStatus mirrors domain::accounting::balancing::DifferenceStatus {
        Open "open", Proposed "proposed", Decided "decided", NeedsReview "needs_review", Gone "gone",
    };
    /// What is known about a call that was in doubt.
    open DoubtOutcome from domain::accounting::balancing::DoubtOutcome {
        Unknown "unknown", Done "done", NotDone "not_done", Declined "declined", Disputed "disputed",
    };
    /// Resolution of a difference.
    open Resolution mirrors domain::accounting::balancing::Resolution {
        AcceptCounterparty "accept_counterparty", Refund "refund", CreditWallet "credit_wallet", Claim "claim",
        ChargeSp "charge_sp", ChargeWallet "charge_wallet", WriteOff "write_off", Explain "explain",
        ChargePayer "charge_payer",
    };
    /// Status of an adjustment.
    open AdjustmentStatus mirrors domain::accounting::balancing::AdjustmentStatus {
        Proposed "proposed", Posted "posted", Refused "refused", Reversed "reversed",
    };
    /// Age of an open item, in days.
    open AgeBand {
        UpToOneDay "0_to_1", UpToThreeDays "2_to_3", UpToOneWeek "4_to_7", UpToOneMonth "8_to_30", Older "over_30",
    };
    /// Whether an entry of a bank statement is allocated.
    closed CashStatus {
        Applied "applied", Unapplied "unapplied",
    };
    /// Whether the custody accounts cover the liabilities.
    open CustodyCoverage from domain::accounting::days::custody::Coverage {
        Passed "passed", Failed "failed", Unknown "unknown",
    };
    /// Kind of money that is held for others.
    open LiabilityKind from domain::accounting::days::Liability {
        Wallets "wallets", Payables "payables", Reserves "reserves", Prizes "prizes", Tax "tax", Refunds "refunds",
        Payouts "payouts", Suspense "suspense", Prepaid "prepaid",
    };
    /// Source and reliability of a custody account's balance.
    open BalanceStatus from domain::accounting::reconciliation::bank_statements::BalanceStatus {
        Stated "stated", Carried "carried", Provisional "provisional", Interim "interim", Missing "missing", Gap "gap",
        Unmatched "unmatched", OtherAccount "other_account",
    };
    /// Progress of the close of a business day.
    open DayStatus from domain::accounting::days::DayStatus {
        Open "open", Cut "cut", Checked "checked", Netted "netted", Certified "certified",
    };
    /// Check of the close of a business day.
    open DayCheckId {
        K1 "K1", K2 "K2", K3 "K3", K4 "K4", K5 "K5", K6 "K6", K7 "K7", K8 "K8", K9 "K9",
    };
    /// Class of an account of the general ledger.
    open AccountClass mirrors domain::accounting::general_ledger::AccountClass {
        Asset "asset", Liability "liability", Equity "equity", Income "income", Expense "expense",
    };
    /// Kind of settlement.
    open SettlementKind from domain::accounting::settlement::SettlementKind {
        Period "period", Reserve "reserve", Positions "positions", Sweep "sweep", ReceiptReturn "receipt_return",
        Claim "claim",
    };
    /// Status of a settlement.
    open SettlementStatus mirrors domain::accounting::settlement::SettlementStatus {
        Drawn "drawn", Approved "approved", Instructed "instructed", Paid "paid", Returned "returned",
        Rejected "rejected",
    };
    /// How often a counterparty is settled.
    closed SettlementPeriod {
        Daily "daily", Weekly "weekly", Monthly "monthly",
    };
    /// Format of a payout file.
    open PayoutFormat from domain::accounting::settlement::PayoutFormat {
        Pain001 "pain.001.001.09", Csv "csv",
    };
    /// Format of a new payout file; `pain.001` stands for `pain.001.001.09`.
    closed RequestedPayoutFormat {
        Pain001V9 "pain.001.001.09", Pain001 "pain.001", Csv "csv",
    };
    /// Result of a payout according to the bank.
    closed PayoutOutcome {
        Paid "paid", Returned "returned",
    };
    /// Status of a payout account.
    open PayoutAccountStatus {
        Active "active", Returned "returned",
    };
    /// What limits a transfer of income to own funds.
    open SweepConstraint from domain::accounting::days::surplus::SweepConstraint {
        Income "income", Surplus "surplus", StatementMissing "statement_missing", StatementGap "statement_gap",
        DebitUnexplained "debit_unexplained",
    };
    /// Side whose records decide in a reconciliation.
    open Authority mirrors domain::accounting::terms::Authority {
        Theirs "theirs", Ours "ours", Responder "responder",
    };
    /// What a refund does with the fee of the sale.
    open RefundFee mirrors domain::accounting::fees::RefundFee {
        Returned "returned", Kept "kept",
    };
    /// Length of the periods of a report.
    closed PeriodUnit {
        Day "day", Month "month", Year "year",
    };
    /// Whether vouchers show each posting or the sums of a period.
    closed VoucherLevel {
        Detail "detail", Summary "summary",
    };
    /// Sales that statistics cover.
    closed StatisticsArea {
        Province "province", Nation "nation", Away "away",
    };
}
