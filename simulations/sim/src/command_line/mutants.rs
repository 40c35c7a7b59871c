//! Mutants (deliberate bugs), available in builds with the cargo feature `mutants`.

use mpss_mutants::Mutant;

use super::arguments::DEFAULT_SCENARIO;

/// Returns the names of the mutants that the simulation can trigger; none without the cargo feature `mutants`.
pub(super) fn names() -> Vec<&'static str> {
    Mutant::SIMULATED.iter().filter(|_| mpss_mutants::IS_AVAILABLE).map(|mutant| mutant.name()).collect()
}

/// Returns the built-in scenario that can trigger `mutant`.
pub(super) fn scenario_of(mutant: &str) -> &'static str {
    match mutant {
        "timeout-treated-as-decline"
        | "unknown-not-reversed"
        | "bet-awarded-twice"
        | "awarded-bet-reversed"
        | "recharge-credited-before-use"
        | "bank-top-up-credited-early"
        | "upp-order-paid-twice"
        | "late-upp-payment-revives"
        | "upp-not-notified" => "rails",
        "ocs-credit-repeated" => "ocs",
        "stock-outside-apply"
        | "revealed-card-restocked"
        | "ticket-checked-twice"
        | "used-ticket-refunded"
        | "bill-paid-twice"
        | "any-bill-without-password"
        | "bill-usage-not-restored" => "products",
        "own-clock-trusted" | "incarnations-not-compared" | "isolated-leader-stays" | "corrupt-message-accepted" => {
            "one-wrong-machine"
        }
        "claimed-province-trusted" => "lying-province",
        "claimed-replica-trusted" | "non-member-served" => "stolen-certificate",
        "cdr-lost-at-leader-change"
        | "cdr-file-number-twice"
        | "sale-cleared-before-delivery"
        | "cut-after-first-command"
        | "item-closed-without-posting"
        | "correction-posted-twice"
        | "fee-by-tomorrows-plan"
        | "day-chosen-by-requester" => "accounting",
        "bank-charge-not-posted" | "payout-instructed-twice" | "small-debit-taken-as-charge" => "month",
        "cold-treated-as-missing" | "cold-request-treated-as-new" | "proof-of-any-page" | "stale-row-recalled" => {
            "cold-rows"
        }
        "journal-checksum-ignored"
        | "journal-damage-ends-file"
        | "journal-not-synced"
        | "journal-repair-asks-one-replica"
        | "journal-loss-not-reported"
        | "journal-scrub-skips-old-files"
        | "log-not-scrubbed"
        | "snapshot-not-scrubbed"
        | "metadata-not-scrubbed"
        | "blobs-not-scrubbed"
        | "bit-not-corrected"
        | "disk-reserve-ignored" => "disks",
        "sms-codes-unlimited"
        | "account-opened-without-proof"
        | "former-owner-keeps-access"
        | "account-revealed-before-proof"
        | "replay-without-password"
        | "guesses-unlimited"
        | "caller-limits-shared"
        | "pin-failures-shared"
        | "staff-locked-by-name"
        | "pool-funded-alone"
        | "payout-redirected-alone"
        | "threshold-per-command"
        | "bank-top-up-replayed" => "attackers",
        "reset-without-checker" | "code-survives-sim-change" => "takeover",
        "dispute-refunded-again" | "dispute-reported-once" => "customer-service",
        "phone-bill-decided-twice" | "collection-retried-unreversed" => "corporate",
        "spending-limit-per-number" | "risk-hit-raised-twice" => "compliance",
        "journal-index-not-rebuilt" => "lost-index",
        "sp-oversold" => "rush",
        "rail-oversold" => "slow-bank",
        "code-pays-twice" | "replacement-card-used" => "all-parties",
        _ => DEFAULT_SCENARIO,
    }
}

/// Returns a seed that detected `mutant` when few others did. It is tried first; if it no longer works, it costs only
/// one extra run.
pub(super) fn likely_seed(mutant: &str) -> Option<u64> {
    match mutant {
        "replacement-card-used" => Some(24),
        "stale-row-recalled" => Some(17),
        "torn-tail-truncated" => Some(16),
        "limit-outside-apply" => Some(11),
        "lease-read-by-deposed-leader" => Some(22),
        "late-debit-revives" => Some(8),
        "recharge-credited-before-use" => Some(5),
        "bank-top-up-credited-early" | "isolated-leader-stays" => Some(4),
        "timeout-treated-as-decline" | "code-pays-twice" | "proof-of-any-page" => Some(3),
        "late-upp-payment-revives" | "debit-at-wrong-province" | "snapshot-omits-requests" | "disk-reserve-ignored" => {
            Some(2)
        }
        _ => None,
    }
}

/// Enables a mutant in this process.
pub(super) fn enable(name: &str) -> Result<(), String> {
    if !mpss_mutants::IS_AVAILABLE {
        return Err("--mutant: this build has no mutants; build it with --features mutants".to_owned());
    }
    let mutant =
        Mutant::from_name(name).ok_or_else(|| format!("--mutant: {name:?} is none of {}", names().join(", ")))?;
    mutant.plant_in_process();
    Ok(())
}
