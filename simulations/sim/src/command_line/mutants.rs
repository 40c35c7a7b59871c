//! Mutants (deliberate bugs), available in builds with the cargo feature `mutants`.

use mpss_mutants::Mutant;

use super::arguments::EVERYTHING;

/// Returns the names of the mutants that the simulation can trigger; none without the cargo feature `mutants`.
pub(super) fn names() -> Vec<&'static str> {
    Mutant::SIMULATED.iter().filter(|_| mpss_mutants::IS_AVAILABLE).map(|mutant| mutant.name()).collect()
}

/// Returns the arguments that select a scenario that can trigger `mutant`.
pub(super) fn scenario_of(mutant: &str) -> &'static str {
    match mutant {
        "timeout-treated-as-decline" | "unknown-not-reversed" => {
            "swarm --replicas=1 --with=one-day,phone-bill,bank-card,ismp_loses,bank_loses,bank_late"
        }
        "replacement-card-used" => {
            "swarm --replicas=1 --subscribers=8 --with=one-day,bank-card,bank-top-ups,sp_late,bank_late,disputes"
        }
        "bet-awarded-twice" | "awarded-bet-reversed" => "swarm --replicas=1 --with=one-day,awards",
        "recharge-credited-before-use" => "swarm --replicas=1 --with=one-day,recharge-cards,recharge_loses",
        "bank-top-up-credited-early" => "swarm --replicas=1 --with=one-day,bank-top-ups,bank_loses",
        "upp-order-paid-twice" | "late-upp-payment-revives" | "upp-not-notified" => {
            "swarm --replicas=1 --with=one-day,upp-orders,bank-card,bank_late"
        }
        "debit-at-wrong-province" => "swarm --with=new_plan",
        "late-debit-revives" => "overtaking",
        "ocs-credit-repeated" => "ocs",
        "stock-outside-apply" | "revealed-card-restocked" => "swarm --replicas=1 --with=one-day,pin-cards",
        "ticket-checked-twice" | "used-ticket-refunded" => "swarm --replicas=1 --with=one-day,tickets",
        "bill-paid-twice" | "any-bill-without-password" | "bill-usage-not-restored" => {
            "swarm --replicas=1 --with=one-day,bills"
        }
        "code-pays-twice" => "swarm --replicas=1 --with=one-day,payment-codes",
        "own-clock-trusted" => "swarm --replicas=3 --with=one-day,wrong_clock",
        "incarnations-not-compared" => "swarm --replicas=3 --with=one-day,older_disk,second_copy",
        "isolated-leader-stays" => "one-wrong-machine",
        "corrupt-message-accepted" => "swarm --replicas=3 --with=one-day,bit_flip_message",
        "claimed-province-trusted" => "swarm --replicas=1 --with=one-day,lying_province",
        "claimed-replica-trusted" | "non-member-served" => "swarm --replicas=3 --with=one-day,stolen_certificate",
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
        _ => EVERYTHING,
    }
}

/// Returns a seed that detected `mutant` when few others did. It is tried first; if it no longer works, it costs only
/// one extra run.
pub(super) fn likely_seed(mutant: &str) -> Option<u64> {
    match mutant {
        "stale-row-recalled" => Some(17),
        "torn-tail-truncated" => Some(16),
        "limit-outside-apply" => Some(11),
        "lease-read-by-deposed-leader" => Some(22),
        "stock-outside-apply" => Some(5),
        "replacement-card-used" | "isolated-leader-stays" => Some(4),
        "proof-of-any-page" | "claimed-province-trusted" => Some(3),
        "debit-at-wrong-province" | "snapshot-omits-requests" | "disk-reserve-ignored" => Some(2),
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
