//! The controls on movements of money (`docs/reference/controls.md`).
//!
//! ```text
//!  rule ─▶ kind, payer, payee, amount ─▶ the kind's row of the table ─▶ permit ─▶ posting, or call to a provider
//!                                                     └─▶ refusal
//! ```
//!
//! The ledger and the rail engine accept nothing without a permit, and only this module creates one. A new kind of
//! movement therefore needs a row in the table before it compiles.

pub(crate) mod step;

use crate::base::ids::AccountId;
use crate::base::named_enum::named_enum;

named_enum! {
    /// A condition on one party of a movement. It holds for a type of party to which it does not apply.
    Control {
        /// The province is not disconnected.
        Connection "connection",
        /// The account is active, and the merchant or company is not suspended.
        Status "status",
        /// Neither the subscriber, the bank nor customer service has frozen the account. It may be closed.
        AccountFreeze "account_freeze",
        /// No blocklist entry stops this direction. A compliance freeze is such an entry.
        Blocklist "blocklist",
        /// The account's per-payment, daily and automatic limits, or the limits for bills, allow the amount.
        Limits "limits",
        /// The spending limit of the person's real-name tier allows the amount.
        Spending "spending",
        /// The wallet or the prize pool has the amount. An unresolved chargeback or a discarded withdrawal reduces it.
        Funds "funds",
        /// Neither a loss report nor a recent password reset restricts the subscriber.
        Recovery "recovery",
        /// The payer has given enough factors for the amount, and is within the velocity limits.
        StepUp "step_up",
        /// The wallet stays within its maximum balance.
        BalanceLimit "balance_limit",
        /// The company's bank has confirmed its mandate.
        Mandate "mandate",
        /// Payouts are not held after a restore.
        RestoreHold "restore_hold",
        /// No risk case has suspended the merchant.
        RiskHold "risk_hold",
        /// The debt of the merchant, agent or province stays within its exposure limit.
        Exposure "exposure",
        /// The merchant's other funds cover its open disputes and held refunds, and any debt beyond its exposure limit.
        Withholding "withholding",
    }
}

named_enum! {
    /// A party's role in a movement.
    Side {
        /// The money leaves the party, or the party will owe it.
        Payer "payer",
        /// The money reaches the party.
        Payee "payee",
    }
}

macro_rules! movements {
    ($($kind:ident $title:literal [$($side:ident: $($control:ident),+);*];)*) => {
        /// A kind of movement of money.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum MovementKind { $(#[doc = $title] $kind,)* }

        impl MovementKind {
            /// All kinds, in table order.
            pub const ALL: &'static [Self] = &[$(Self::$kind,)*];

            /// Returns the description in the reference.
            #[must_use]
            pub const fn title(self) -> &'static str {
                match self { $(Self::$kind => $title,)* }
            }

            /// Returns the controls, in the order in which they are checked.
            #[must_use]
            pub const fn controls(self) -> &'static [(Side, Control)] {
                match self { $(Self::$kind => &[$($((Side::$side, Control::$control),)+)*],)* }
            }
        }
    };
}

// Step-up is last in its rows, so that no code is sent for a debit that would fail.
movements! {
    Sale "Sale" [Payee: Status, Blocklist];
    ReservationCharge "Charge of a reservation"
        [Payee: Status, Blocklist; Payer: AccountFreeze, Blocklist];
    RoamingSale "Sale to another province's subscriber" [Payer: Connection, Exposure];
    Purchase "Payment of an order, in the home province"
        [Payee: Connection, Blocklist; Payer: Blocklist, Status, Limits, Spending, Funds, Recovery, StepUp];
    TransferOut "Debit of a transfer"
        [Payee: Connection; Payer: Blocklist, Status, Limits, Spending, Funds, Recovery, StepUp];
    FundedTransfer "Debit of a transfer whose amount has arrived from the UPP" [Payee: Connection; Payer: Blocklist];
    TransferIn "Credit of a transfer" [Payer: Connection, Exposure; Payee: Status, Blocklist, BalanceLimit];
    TopUp "Top-up in cash, by recharge card or by the bank" [Payee: Status, Blocklist, BalanceLimit; Payer: Exposure];
    CardTopUp "Top-up from a bound card"
        [Payee: Status, Blocklist; Payer: Blocklist, Status, Limits, Recovery; Payee: BalanceLimit];
    Sweep "Sweep of a wallet to the UPP" [Payer: AccountFreeze, Blocklist, RestoreHold, Spending, Funds];
    Withdrawal "Withdrawal to a bank card or phone bill"
        [Payer: AccountFreeze, Recovery, Funds, Blocklist, RestoreHold; Payee: AccountFreeze, Blocklist];
    QueuedWithdrawal "First transmission of a withdrawal"
        [Payer: AccountFreeze, Blocklist; Payee: AccountFreeze, Blocklist];
    CounterPayout "Payout at an agent, in cash or to the owner's new wallet"
        [Payer: AccountFreeze, Recovery, Funds, Blocklist];
    Claim "Claim to a balance, paid into another wallet"
        [Payer: Funds, Blocklist; Payee: Status, Blocklist, BalanceLimit];
    MerchantReturn "A merchant's own refund or reversal, or its concession in a dispute"
        [Payer: RiskHold, Blocklist, Exposure];
    Award "Award from a prize pool" [Payer: Status, Blocklist, Funds; Payee: Connection];
    PrizeIn "Acceptance of a prize, in the home province" [Payer: Connection, Exposure];
    Prize "Payment of a prize to the winner" [Payee: Blocklist, Status, BalanceLimit];
    PoolWithdrawal "Withdrawal from a prize pool" [Payer: Funds, RestoreHold; Payee: Blocklist, RiskHold];
    Payout "Payout of a settlement" [Payee: RestoreHold, Blocklist, RiskHold; Payer: Blocklist];
    RepeatedPayout "Payout that was returned or cancelled, in addition" [Payee: Withholding];
    BillCoverage "A company's payment of a phone bill" [Payer: Status];
    Prepayment "A company's prepayment" [Payer: Status, Mandate];
    Collection "Collection of a company's debt" [Payer: Mandate];
    PrepaymentReturn "Return of a company's prepaid money" [Payee: RestoreHold, Mandate];

    Capture "Capture of an amount that a payment holds" [];
    Completion "Later step of an accepted movement, such as a provider's response" [];
    Compensation "Reversal of a failed movement, or a return that another province or the UPP has accepted" [];
    GrantedRefund "Refund that a checker, a dispute or the cancellation of a draw grants" [];
    Consolidation "Move of a former owner's balance from a UPP wallet to the wallet that the owner can claim" [];
    Correction "Correction after a reconciliation, a restore or a lowered phone bill" [];
    OpeningBalance "Balance that an approved import brings from the old system" [];
    Bookkeeping "Fee, share, bonus, reserve, netting, receipt or journal entry" [];
    Inquiry "Call that moves no money: a mandate, or the check of a recharge card" [];
}

/// The proof that a movement has passed its controls in the current command. It cannot be stored.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Permit {
    kind: MovementKind,
    /// The subscriber's account that was checked as the payer.
    payer: Option<AccountId>,
}

impl Permit {
    pub(crate) const CAPTURE: Self = Self::unconditional(MovementKind::Capture);
    pub(crate) const COMPLETION: Self = Self::unconditional(MovementKind::Completion);
    pub(crate) const COMPENSATION: Self = Self::unconditional(MovementKind::Compensation);
    pub(crate) const GRANTED_REFUND: Self = Self::unconditional(MovementKind::GrantedRefund);
    pub(crate) const CONSOLIDATION: Self = Self::unconditional(MovementKind::Consolidation);
    pub(crate) const CORRECTION: Self = Self::unconditional(MovementKind::Correction);
    pub(crate) const OPENING_BALANCE: Self = Self::unconditional(MovementKind::OpeningBalance);
    pub(crate) const BOOKKEEPING: Self = Self::unconditional(MovementKind::Bookkeeping);
    pub(crate) const INQUIRY: Self = Self::unconditional(MovementKind::Inquiry);

    /// Fails the build if the kind has a control.
    const fn unconditional(kind: MovementKind) -> Self {
        assert!(kind.controls().is_empty(), "a movement with controls must pass the control step");
        Self { kind, payer: None }
    }

    /// Asserts that the movement may take money from a subscriber's account.
    pub(crate) fn assert_may_debit(self, account: AccountId) {
        let is_exempt =
            matches!(self.kind, MovementKind::Capture | MovementKind::Consolidation | MovementKind::Correction);
        assert!(is_exempt || self.payer == Some(account), "broken invariant: {account} is debited with {self:?}");
    }
}
