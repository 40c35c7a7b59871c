//! The list of all mutants.

macro_rules! mutants {
    ($($(#[$list_doc:meta])* $list:ident { $($(#[$doc:meta])* $variant:ident $name:literal,)* })*) => {
        /// A deliberate bug.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Mutant { $($($(#[$doc])* $variant,)*)* }

        impl Mutant {
            $($(#[$list_doc])* pub const $list: &[Self] = &[$(Self::$variant,)*];)*

            /// Returns the name used on the command line and in business scripts.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $($(Self::$variant => $name,)*)* }
            }

            /// Returns the mutant with this name, if any.
            #[must_use]
            pub fn from_name(name: &str) -> Option<Self> {
                match name { $($($name => Some(Self::$variant),)*)* _ => None }
            }
        }
    };
}

mutants! {
    /// The mutants that `mpss-sim hunt` must detect.
    SIMULATED {
        // Business rules.
        /// The serving province does not post a home province's payment, so clearing does not net to zero.
        ClearingOneSide "clearing-one-side",
        /// A retried request is treated as new and debits twice.
        DoubleDebitOnRetry "double-debit-on-retry",
        /// A credit is posted without its debit, which stops the replica.
        CreditWithoutDebit "credit-without-debit",
        /// A payment that arrives after its own reversal still debits.
        LateDebitRevives "late-debit-revives",
        /// A transfer that the payee's province refuses is never returned to the payer.
        HoldNeverReleased "hold-never-released",
        /// `apply` does not check the daily limit, as if the proposer's check were enough.
        LimitOutsideApply "limit-outside-apply",
        /// A province debits subscribers whose home is another province according to its own number plan.
        DebitAtWrongProvince "debit-at-wrong-province",
        /// Delivery responses of SPs are recorded in hash map order.
        DigestByMapOrder "digest-by-map-order",
        /// A repeated reversal returns the money a second time.
        ReversedTwice "reversed-twice",
        /// A roaming product is also sold to the province's own subscribers.
        RoamingSoldToLocals "roaming-sold-to-locals",
        /// The subscriber is not notified when an account is frozen.
        FreezeNotNotified "freeze-not-notified",
        /// An account stays frozen after its unfreeze date.
        UnfreezeSkipped "unfreeze-skipped",
        /// The former owner of a number keeps the password and the accounts, and so can spend on the next owner's bill.
        FormerOwnerKeepsAccess "former-owner-keeps-access",
        /// An external call that times out is treated as declined and is not reversed.
        TimeoutTreatedAsDecline "timeout-treated-as-decline",
        /// An external call that is abandoned is not reversed.
        UnknownNotReversed "unknown-not-reversed",
        /// A credit that the OCS has not answered is sent again, as on the other rails.
        OcsCreditRepeated "ocs-credit-repeated",
        /// A repeated or different award number awards the same bet again.
        BetAwardedTwice "bet-awarded-twice",
        /// A bet can be reversed after it was awarded.
        AwardedBetReversed "awarded-bet-reversed",
        /// `apply` does not check the card stock, as if the proposer's check were enough.
        StockOutsideApply "stock-outside-apply",
        /// A card that was revealed to its buyer can be reversed and returns to stock.
        RevealedCardRestocked "revealed-card-restocked",
        /// A used ticket is accepted again.
        TicketCheckedTwice "ticket-checked-twice",
        /// An order can be reversed or refunded after its tickets were used.
        UsedTicketRefunded "used-ticket-refunded",
        /// `apply` does not check whether a bill is already paid, as if the proposer's query to the SP were enough.
        BillPaidTwice "bill-paid-twice",
        /// Any bill can be paid without the password, not only bills of previously paid customers.
        AnyBillWithoutPassword "any-bill-without-password",
        /// The daily allowance that a bill payment used is never restored.
        BillUsageNotRestored "bill-usage-not-restored",
        /// An SP receives more orders than it can deliver in time.
        SpOversold "sp-oversold",
        /// A provider receives more debits than it can respond to in time.
        RailOversold "rail-oversold",
        /// The value of a recharge card is credited when the card is reserved, whether or not it is then used.
        RechargeCreditedBeforeUse "recharge-credited-before-use",
        /// A repeated UPP order number is paid again.
        UppOrderPaidTwice "upp-order-paid-twice",
        /// A UPP order that arrives after its own reversal is still paid.
        LateUppPaymentRevives "late-upp-payment-revives",
        /// SMS codes can be requested and guessed without a daily limit.
        SmsCodesUnlimited "sms-codes-unlimited",
        /// A number without an account gets its own refusal before any proof.
        AccountRevealedBeforeProof "account-revealed-before-proof",
        /// A channel opens an account without the SMS code.
        AccountOpenedWithoutProof "account-opened-without-proof",
        /// A one-time payment code can pay repeatedly until it expires.
        CodePaysTwice "code-pays-twice",
        /// Wrong passwords from any address lock a staff user out at every address.
        StaffLockedByName "staff-locked-by-name",
        /// Wrong recharge PINs of other callers lock out the account's owner.
        PinFailuresShared "pin-failures-shared",
        /// Callers have no failure budget, so one of them can lock any number of passwords.
        GuessesUnlimited "guesses-unlimited",
        /// All callers share one failure budget and each subscriber's rate limit.
        CallerLimitsShared "caller-limits-shared",
        /// The capture or reversal of a call uses the replacement card instead of the call's original card.
        ReplacementCardUsed "replacement-card-used",
        /// The UPP is not notified of the result of a pending payment.
        UppNotNotified "upp-not-notified",
        /// A top-up by bank card in real-time mode is credited on request, before the bank responds.
        BankTopUpCreditedEarly "bank-top-up-credited-early",
        /// A top-up that the bank has pushed is credited again if it is repeated with a new idempotency key.
        BankTopUpReplayed "bank-top-up-replayed",
        /// The CDR file closed by a day cut reuses the number of the previous file.
        CdrFileNumberTwice "cdr-file-number-twice",
        /// An SP's clearing entry is written at payment instead of at delivery.
        SaleClearedBeforeDelivery "sale-cleared-before-delivery",
        /// The first command after midnight is applied before the day is cut.
        CutAfterFirstCommand "cut-after-first-command",
        /// A written-off item is closed without a posting.
        ItemClosedWithoutPosting "item-closed-without-posting",
        /// An adjustment that is approved twice is posted twice.
        CorrectionPostedTwice "correction-posted-twice",
        /// One user funds a prize pool without a checker.
        PoolFundedAlone "pool-funded-alone",
        /// One user changes a payout account without a checker.
        PayoutRedirectedAlone "payout-redirected-alone",
        /// An approval threshold applies to each command instead of its maker's daily total.
        ThresholdPerCommand "threshold-per-command",
        /// A delivery is priced by the fee plan of the next day.
        FeeByTomorrowsPlan "fee-by-tomorrows-plan",
        /// The requesting province dates its clearing entries with its own business day.
        DayChosenByRequester "day-chosen-by-requester",
        /// The charges on a custody statement are not posted.
        BankChargeNotPosted "bank-charge-not-posted",
        /// A payout file pays its first settlement twice, under two references.
        PayoutInstructedTwice "payout-instructed-twice",
        /// Any unknown debit within the limits for charges is booked as a bank charge.
        SmallDebitTakenAsCharge "small-debit-taken-as-charge",
        /// An evicted order or payment is treated as nonexistent.
        ColdTreatedAsMissing "cold-treated-as-missing",
        /// A request whose stored reply was evicted is treated as new.
        ColdRequestTreatedAsNew "cold-request-treated-as-new",
        /// The proof of an evicted row is accepted with any page.
        ProofOfAnyPage "proof-of-any-page",
        /// A row that was recalled and evicted again can be recalled in its outdated version.
        StaleRowRecalled "stale-row-recalled",
        /// One agent has a reset code sent without a checker.
        ResetWithoutChecker "reset-without-checker",
        /// A reset code that was sent to the old SIM stays valid after a change of SIM.
        CodeSurvivesSimChange "code-survives-sim-change",
        /// A dispute does not count the refunds since its opening, and so refunds its claim again.
        DisputeRefundedAgain "dispute-refunded-again",
        /// Only the opening of a dispute is reported to the buyer's home province.
        DisputeReportedOnce "dispute-reported-once",
        /// A bill file ignores what the company has paid of an earlier version of a bill.
        PhoneBillDecidedTwice "phone-bill-decided-twice",
        /// A collection whose debit got no response is retried without a reversal.
        CollectionRetriedUnreversed "collection-retried-unreversed",
        /// A person may spend the limit once for each number.
        SpendingLimitPerNumber "spending-limit-per-number",
        /// Only the last hit of a suspicious pattern is known to be raised, so a new leader raises the others again.
        RiskHitRaisedTwice "risk-hit-raised-twice",

        // The runtime.
        /// Frames between replicas are accepted even if their checksum is wrong.
        CorruptMessageAccepted "corrupt-message-accepted",

        // Replication.
        /// The log acknowledges entries before they are synced.
        AckBeforeSync "ack-before-sync",
        /// A vote is written but not synced.
        VoteNotSynced "vote-not-synced",
        /// An unreadable log tail is silently dropped, even if it is known to have been synced or may have been
        /// acknowledged.
        TornTailTruncated "torn-tail-truncated",
        /// A leader serves reads without confirming its leadership.
        LeaseReadByDeposedLeader "lease-read-by-deposed-leader",
        /// A state loaded from a snapshot has lost its request deduplication table.
        SnapshotOmitsRequests "snapshot-omits-requests",
        /// A replica timestamps entries with its local clock and ignores the group's clock.
        OwnClockTrusted "own-clock-trusted",
        /// Incarnations are not checked, so a cloned or rolled-back data directory is accepted.
        IncarnationsNotCompared "incarnations-not-compared",
        /// A leader that receives no responses does not step aside.
        IsolatedLeaderStays "isolated-leader-stays",
        /// The sender's node id in an envelope is not checked against its certificate.
        ClaimedReplicaTrusted "claimed-replica-trusted",
        /// A node that is not a member of the group is served like a member.
        NonMemberServed "non-member-served",
        /// A journal record is used although its checksum does not match.
        JournalChecksumIgnored "journal-checksum-ignored",
        /// A damaged journal record makes the rest of its file unreadable.
        JournalDamageEndsFile "journal-damage-ends-file",
        /// The log is purged although the journal records that it produced are not synced.
        JournalNotSynced "journal-not-synced",
        /// A gap of the journal is requested from only one other replica.
        JournalRepairAsksOneReplica "journal-repair-asks-one-replica",
        /// A gap of the journal that no replica can fill is not reported.
        JournalLossNotReported "journal-loss-not-reported",
        /// The scrub reads only the newest file of the journal.
        JournalScrubSkipsOldFiles "journal-scrub-skips-old-files",
        /// A lost index of the journal is taken for complete.
        JournalIndexNotRebuilt "journal-index-not-rebuilt",
        /// The scrub does not rewrite a damaged log.
        LogNotScrubbed "log-not-scrubbed",
        /// The scrub does not replace a damaged snapshot.
        SnapshotNotScrubbed "snapshot-not-scrubbed",
        /// The scrub does not rewrite damaged metadata files.
        MetadataNotScrubbed "metadata-not-scrubbed",
        /// The scrub does not replace damaged or missing blobs.
        BlobsNotScrubbed "blobs-not-scrubbed",
        /// A single flipped bit in the log, a snapshot or a metadata file is not corrected at startup.
        BitNotCorrected "bit-not-corrected",
        /// Writes are accepted until the disk is full.
        DiskReserveIgnored "disk-reserve-ignored",

        // The node.
        /// An SMS is marked as sent before the SMSC has accepted it.
        SmsDroppedOnCrash "sms-dropped-on-crash",
        /// A new leader ignores reversals that its predecessor had started to forward.
        ReversalLostOnLeaderChange "reversal-lost-on-leader-change",
        /// The province named in a message is not checked against the certificate.
        ClaimedProvinceTrusted "claimed-province-trusted",
        /// The first CDR file that a replica writes after a leader change lacks a record.
        CdrLostAtLeaderChange "cdr-lost-at-leader-change",
        /// A stored reply is returned even if the repetition has another password.
        ReplayWithoutPassword "replay-without-password",
    }

    /// The mutants that no simulation can trigger. Each has its own test.
    NOT_SIMULATED {
        // Business rules. These need a partner that never responds, a restore, or a purchase that overtakes a revocation.
        /// A recharge card whose use is unknown is not credited after the timeout.
        RechargeLostAfterTimeout "recharge-lost-after-timeout",
        /// Sequences continue from the restore point.
        NumbersNotFenced "numbers-not-fenced",
        /// Payout files can be created right after a restore.
        PayoutsNotHeld "payouts-not-held",
        /// A lost payout is not deducted from a settlement that was drawn before the release.
        LostPayoutNotDeducted "lost-payout-not-deducted",
        /// `apply` does not check the caller's credential, as if the proposer's local check were enough.
        CredentialOutsideApply "credential-outside-apply",

        // Backup and restore: the simulator takes no backups, so the tests of `cluster` detect these.
        /// A log file ends at its last intact entry, even if the manifest lists more.
        LogDamageTakenForEnd "log-damage-taken-for-end",
        /// The journal ends at its last intact record, even if the manifest lists more.
        JournalDamageTakenForEnd "journal-damage-taken-for-end",
        /// A damaged snapshot is skipped and not reported.
        SnapshotDamageIgnored "snapshot-damage-ignored",
        /// The contents of blobs are not checked.
        BlobsNotVerified "blobs-not-verified",
        /// Entries after the end in the manifest are not read.
        UnlistedEntriesIgnored "unlisted-entries-ignored",
        /// The journal is not compared with its checksum in the manifest.
        ForeignRecordsAccepted "foreign-records-accepted",
        /// A point outside the backup is taken for the nearest one.
        OutsidePointAccepted "outside-point-accepted",
        /// A restore tolerates every loss.
        RejectedSourceRestored "rejected-source-restored",
        /// A restore does not replay the log into a gap of the journal.
        GapNotReplayed "gap-not-replayed",
        /// The journal is not copied to the backup.
        JournalNotCopied "journal-not-copied",
        /// The scrub skips the backup.
        NotScrubbed "not-scrubbed",
        /// Snapshots and log files are pruned although a gap of the journal needs them.
        NeededLogPruned "needed-log-pruned",
    }

    /// Panics that a province must survive. The development binary plants them for tests and drills.
    PANICS {
        /// The end of a freeze panics in `apply`, after it has changed the account.
        UnfreezePanics "unfreeze-panics",
        /// A cash top-up of 6.66 yuan panics in `apply`.
        TopUpPanics "top-up-panics",
        /// Every backtest panics.
        BacktestPanics "backtest-panics",
        /// The leader panics whenever it looks for the next timer.
        TimekeeperPanics "timekeeper-panics",
        /// Every evaluation of the alarms panics.
        AlarmEvaluatorPanics "alarm-evaluator-panics",
    }
}
