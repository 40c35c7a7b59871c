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
    FreezeNotTold = "freeze-not-told";
    /// An account stays frozen after its unfreeze date.
    ThawForgotten = "thaw-forgotten";
    /// An external call that times out is treated as declined and is not reversed.
    TimeoutTakenForRefusal = "timeout-taken-for-refusal";
    /// An external call that is abandoned is not reversed.
    UnknownNotUndone = "unknown-not-undone";
    /// A repeated or different award number awards the same bet again.
    BetAwardedTwice = "bet-awarded-twice";
    /// A bet can be reversed after it was awarded.
    AwardedBetReversed = "awarded-bet-reversed";
    /// `apply` does not check the card stock, as if the proposer's check were enough.
    StockOutsideApply = "stock-outside-apply";
    /// A card that was revealed to its buyer can be reversed and returns to stock.
    CardReturnedThoughShown = "card-returned-though-shown";
    /// A used ticket is accepted again.
    TicketCheckedTwice = "ticket-checked-twice";
    /// An order can be reversed or refunded after its tickets were used.
    UsedTicketGivenBack = "used-ticket-given-back";
    /// `apply` does not check whether a bill is already paid, as if the proposer's query to the SP were enough.
    BillPaidTwice = "bill-paid-twice";
    /// Any bill can be paid without the password, not only bills of previously paid customers.
    AnyBillWithoutPassword = "any-bill-without-password";
    /// The daily allowance that a bill payment used is never restored.
    BillUseKept = "bill-use-kept";
    /// An SP receives more orders than it can deliver in time.
    SpOversold = "sp-oversold";
    /// The value of a recharge card is credited when the card is reserved, whether or not it is then used.
    RechargeCreditedBeforeUse = "recharge-credited-before-use";
    /// A recharge card whose use is unknown is not credited after the timeout.
    RechargeLostPastBound = "recharge-lost-past-bound";
    /// A repeated UPP order number is paid again.
    UppOrderPaidTwice = "upp-order-paid-twice";
    /// A UPP order that arrives after its own reversal is still paid.
    LateUppPaymentRevives = "late-upp-payment-revives";
    /// A one-time payment code can pay repeatedly until it expires.
    CodePaysTwice = "code-pays-twice";
    /// The capture or reversal of a call uses the replacement card instead of the call's original card.
    ReplacedCardAsked = "replaced-card-asked";
    /// The UPP is not notified of the result of a pending payment.
    UppNotTold = "upp-not-told";
    /// A top-up by bank card in real-time mode is credited on request, before the bank responds.
    BankTopUpCreditedUnanswered = "bank-top-up-credited-unanswered";
    /// The CDR file closed by a day cut reuses the number of the previous file.
    CdrFileNumberTwice = "cdr-file-number-twice";
    /// An SP's clearing entry is written at payment instead of at delivery.
    SaleLineBeforeDelivery = "sale-line-before-delivery";
    /// The first command after midnight is applied before the day is cut.
    CutAfterFirstCommand = "cut-after-first-command";
    /// A written-off item is closed without a posting.
    ItemClosedWithoutPosting = "item-closed-without-posting";
    /// An adjustment that is approved twice is posted twice.
    CorrectionPostedTwice = "correction-posted-twice";
    /// A delivery is priced by the fee plan of the next day.
    FeeByTomorrowsPlan = "fee-by-tomorrows-plan";
    /// The requesting province dates its clearing entries with its own business day.
    DayNamedByAskingSide = "day-named-by-asking-side";
    /// An evicted order or payment is treated as nonexistent.
    ColdTakenForUnknown = "cold-taken-for-unknown";
    /// A request whose stored reply was evicted is treated as new.
    ColdRequestTakenForNew = "cold-request-taken-for-new";
    /// The proof of an evicted row is accepted with any page.
    ProofOfAnyPage = "proof-of-any-page";
    /// A row that was recalled and evicted again can be recalled in its outdated version.
    OlderRowTakenBack = "older-row-taken-back";
}

impl Mutant {
    /// Returns the mutant with this name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|mutant| mutant.name() == name)
    }

    /// Returns `true` if this mutant is enabled for the whole process.
    #[must_use]
    pub fn is_planted(self) -> bool {
        planted() == Some(self)
    }
}

static EVERYWHERE: OnceLock<Mutant> = OnceLock::new();

/// Enables `mutant` in every state that this process creates or deserializes from now on, including those inside
/// replicas. Only the first call has an effect.
pub fn plant_everywhere(mutant: Mutant) {
    let _ = EVERYWHERE.set(mutant);
}

/// Returns the process-wide mutant, which new states start with.
pub(crate) fn planted() -> Option<Mutant> {
    EVERYWHERE.get().copied()
}
