//! Mutants: deliberate bugs that the tests and simulations must detect. Compiled only with the feature `mutants`.

use std::sync::OnceLock;

macro_rules! mutants {
    ($($(#[doc = $doc:literal])* $name:ident = $word:literal;)*) => {
        /// A deliberate bug.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Mutant { $($(#[doc = $doc])* $name,)* }

        impl Mutant {
            /// All mutants.
            pub const ALL: &'static [Self] = &[$(Self::$name,)*];

            /// Returns the name used on the command line.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$name => $word,)* }
            }
        }
    };
}

mutants! {
    /// The serving province does not post a home province's payment, so clearing does not net to zero.
    ClearingOneSide = "clearing-one-side";
    /// A retried request is treated as new and debits twice.
    DoubleDebitOnRetry = "double-debit-on-retry";
    /// A credit is posted without its debit, which stops the replica.
    CreditWithoutDebit = "credit-without-debit";
    /// A payment that arrives after its own reversal still debits.
    LateDebitRevives = "late-debit-revives";
    /// A transfer that the payee's province refuses is never returned to the payer.
    HoldNeverReleased = "hold-never-released";
    /// `apply` does not check the daily limit, as if the proposer's check were enough.
    LimitOutsideApply = "limit-outside-apply";
    /// A province debits subscribers whose home is another province according to its own number plan.
    DebitAtWrongProvince = "debit-at-wrong-province";
    /// Delivery responses of SPs are recorded in hash map order.
    DigestByMapOrder = "digest-by-map-order";
    /// A repeated reversal returns the money a second time.
    ReversedTwice = "reversed-twice";
    /// A roaming product is also sold to the province's own subscribers.
    RoamingSoldToLocals = "roaming-sold-to-locals";
    /// The subscriber is not notified when an account is frozen.
    FreezeNotNotified = "freeze-not-notified";
    /// An account stays frozen after its unfreeze date.
    UnfreezeSkipped = "unfreeze-skipped";
    /// The former owner of a number keeps the password and the accounts, and so can spend on the next owner's bill.
    FormerOwnerKeepsAccess = "former-owner-keeps-access";
    /// An external call that times out is treated as declined and is not reversed.
    TimeoutTreatedAsDecline = "timeout-treated-as-decline";
    /// An external call that is abandoned is not reversed.
    UnknownNotReversed = "unknown-not-reversed";
    /// A repeated or different award number awards the same bet again.
    BetAwardedTwice = "bet-awarded-twice";
    /// A bet can be reversed after it was awarded.
    AwardedBetReversed = "awarded-bet-reversed";
    /// `apply` does not check the card stock, as if the proposer's check were enough.
    StockOutsideApply = "stock-outside-apply";
    /// A card that was revealed to its buyer can be reversed and returns to stock.
    RevealedCardRestocked = "revealed-card-restocked";
    /// A used ticket is accepted again.
    TicketCheckedTwice = "ticket-checked-twice";
    /// An order can be reversed or refunded after its tickets were used.
    UsedTicketRefunded = "used-ticket-refunded";
    /// `apply` does not check whether a bill is already paid, as if the proposer's query to the SP were enough.
    BillPaidTwice = "bill-paid-twice";
    /// Any bill can be paid without the password, not only bills of previously paid customers.
    AnyBillWithoutPassword = "any-bill-without-password";
    /// The daily allowance that a bill payment used is never restored.
    BillUsageNotRestored = "bill-usage-not-restored";
    /// An SP receives more orders than it can deliver in time.
    SpOversold = "sp-oversold";
    /// The value of a recharge card is credited when the card is reserved, whether or not it is then used.
    RechargeCreditedBeforeUse = "recharge-credited-before-use";
    /// A recharge card whose use is unknown is not credited after the timeout.
    RechargeLostAfterTimeout = "recharge-lost-after-timeout";
    /// A repeated UPP order number is paid again.
    UppOrderPaidTwice = "upp-order-paid-twice";
    /// A UPP order that arrives after its own reversal is still paid.
    LateUppPaymentRevives = "late-upp-payment-revives";
    /// SMS codes can be requested and guessed without a daily limit.
    SmsCodesUnlimited = "sms-codes-unlimited";
    /// A number without an account gets its own refusal before any proof.
    AccountRevealedBeforeProof = "account-revealed-before-proof";
    /// A channel opens an account without the SMS code.
    AccountOpenedWithoutProof = "account-opened-without-proof";
    /// A one-time payment code can pay repeatedly until it expires.
    CodePaysTwice = "code-pays-twice";
    /// Wrong passwords from any address lock a staff user out at every address.
    StaffLockedByName = "staff-locked-by-name";
    /// Wrong recharge PINs of other callers lock out the account's owner.
    PinFailuresShared = "pin-failures-shared";
    /// Callers have no failure budget, so one of them can lock any number of passwords.
    GuessesUnlimited = "guesses-unlimited";
    /// All callers share one failure budget and each subscriber's rate limit.
    CallerLimitsShared = "caller-limits-shared";
    /// The capture or reversal of a call uses the replacement card instead of the call's original card.
    ReplacementCardUsed = "replacement-card-used";
    /// The UPP is not notified of the result of a pending payment.
    UppNotNotified = "upp-not-notified";
    /// A top-up by bank card in real-time mode is credited on request, before the bank responds.
    BankTopUpCreditedEarly = "bank-top-up-credited-early";
    /// A top-up that the bank has pushed is credited again if it is repeated with a new idempotency key.
    BankTopUpReplayed = "bank-top-up-replayed";
    /// The CDR file closed by a day cut reuses the number of the previous file.
    CdrFileNumberTwice = "cdr-file-number-twice";
    /// An SP's clearing entry is written at payment instead of at delivery.
    SaleClearedBeforeDelivery = "sale-cleared-before-delivery";
    /// The first command after midnight is applied before the day is cut.
    CutAfterFirstCommand = "cut-after-first-command";
    /// A written-off item is closed without a posting.
    ItemClosedWithoutPosting = "item-closed-without-posting";
    /// An adjustment that is approved twice is posted twice.
    CorrectionPostedTwice = "correction-posted-twice";
    /// One user funds a prize pool without a checker.
    PoolFundedAlone = "pool-funded-alone";
    /// One user changes a payout account without a checker.
    PayoutRedirectedAlone = "payout-redirected-alone";
    /// An approval threshold applies to each command instead of its maker's daily total.
    ThresholdPerCommand = "threshold-per-command";
    /// A delivery is priced by the fee plan of the next day.
    FeeByTomorrowsPlan = "fee-by-tomorrows-plan";
    /// The requesting province dates its clearing entries with its own business day.
    DayChosenByRequester = "day-chosen-by-requester";
    /// The charges on a custody statement are not posted.
    BankChargeNotPosted = "bank-charge-not-posted";
    /// A payout file pays its first settlement twice, under two references.
    PayoutInstructedTwice = "payout-instructed-twice";
    /// Any unknown debit within the limits for charges is booked as a bank charge.
    SmallDebitTakenAsCharge = "small-debit-taken-as-charge";
    /// An evicted order or payment is treated as nonexistent.
    ColdTreatedAsMissing = "cold-treated-as-missing";
    /// A request whose stored reply was evicted is treated as new.
    ColdRequestTreatedAsNew = "cold-request-treated-as-new";
    /// The proof of an evicted row is accepted with any page.
    ProofOfAnyPage = "proof-of-any-page";
    /// A row that was recalled and evicted again can be recalled in its outdated version.
    StaleRowRecalled = "stale-row-recalled";
    /// Sequences continue from the restore point.
    NumbersNotFenced = "numbers-not-fenced";
    /// Payout files can be created right after a restore.
    PayoutsNotHeld = "payouts-not-held";
    /// A lost payout is not deducted from a settlement that was drawn before the release.
    LostPayoutNotDeducted = "lost-payout-not-deducted";
    /// One agent has a reset code sent without a checker.
    ResetWithoutChecker = "reset-without-checker";
    /// A reset code that was sent to the old SIM stays valid after a change of SIM.
    CodeSurvivesSimChange = "code-survives-sim-change";
    /// A dispute does not count the refunds since its opening, and so refunds its claim again.
    DisputeRefundedAgain = "dispute-refunded-again";
    /// Only the opening of a dispute is reported to the buyer's home province.
    DisputeReportedOnce = "dispute-reported-once";
    /// A bill file ignores what the company has paid of an earlier version of a bill.
    PhoneBillDecidedTwice = "phone-bill-decided-twice";
    /// A collection whose debit got no response is retried without a reversal.
    CollectionRetriedUnreversed = "collection-retried-unreversed";
    /// A person may spend the limit once for each number.
    SpendingLimitPerNumber = "spending-limit-per-number";
    /// Only the last hit of a suspicious pattern is known to be raised, so a new leader raises the others again.
    RiskHitRaisedTwice = "risk-hit-raised-twice";
    /// `apply` does not check the caller's credential, as if the proposer's local check were enough.
    CredentialOutsideApply = "credential-outside-apply";
}

impl Mutant {
    /// Returns the mutant with this name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|mutant| mutant.name() == name)
    }

    /// Returns `true` if this mutant is enabled for the whole process.
    #[must_use]
    pub fn is_enabled(self) -> bool {
        global_mutant() == Some(self)
    }
}

static GLOBAL: OnceLock<Mutant> = OnceLock::new();

/// Enables `mutant` in every state that this process creates or deserializes from now on, including those inside
/// replicas. Only the first call has an effect.
pub fn enable_globally(mutant: Mutant) {
    let _ = GLOBAL.set(mutant);
}

/// Returns the process-wide mutant, which new states start with.
pub(crate) fn global_mutant() -> Option<Mutant> {
    GLOBAL.get().copied()
}
