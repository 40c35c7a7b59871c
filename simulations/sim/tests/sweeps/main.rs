//! Simulations for CI: pinned runs and sweeps over fixed seeds. `.ci/run all-sweeps` runs them; `cargo test` does not.

mod http_layer;
mod one_party_dead;
#[path = "../simulator.rs"]
mod simulator;

use simulator::{count, passes, simulate};

/// Sweeps seeds 1 to `last` of a scenario at its full length.
fn sweep(scenario: &str, last: u64, model_percent_min: u64) {
    let report = passes(&["sweep", "--counters", scenario, "--seeds", &format!("1..{last}")]);
    assert!(report.contains(&format!("passed: {last} seeds, 0 violations")), "{report}");
    assert_model_compared(&report, model_percent_min);
    assert_production_features_ran(&report);
}

/// Asserts that the sweep exercised what a production configuration turns on.
fn assert_production_features_ran(report: &str) {
    for counter in [
        "nodes that refused development tokens",
        "requests signed by SPs",
        "audit records",
        "blocks evicted",
        "rows recalled",
        "journal records compared",
        "SMS delivered over SMPP",
        "audit checkpoints cosigned",
    ] {
        assert!(count(report, counter) > 0, "{counter}: {report}");
    }
    assert_eq!(count(report, "SMS duplicated over SMPP"), 0, "{report}");
}

/// Asserts that the reference model compared at least this share of the log entries.
fn assert_model_compared(report: &str, percent_min: u64) {
    let (compared, skipped) = (count(report, "model entries compared"), count(report, "model entries not compared"));
    assert!(compared > 0 && 100 * compared >= percent_min * (compared + skipped), "{report}");
}

#[test]
fn every_fault_at_full_length_violates_no_property() {
    sweep("everything", 3, 90);
}

#[test]
fn eviction_to_disk_violates_no_property() {
    sweep("cold-rows", 3, 90);
}

#[test]
fn swarm_violates_no_property_and_its_link_faults_meet_requests() {
    let report = passes(&["sweep", "--counters", "--seeds", "1..20"]);
    assert!(report.contains("passed: 20 seeds, 0 violations"), "{report}");
    let idle = count(&report, "faults that met no request");
    assert!(report.contains("met no request (") && idle <= 3, "{report}");
    assert_model_compared(&report, 70);
    assert_production_features_ran(&report);
    for flow in ["bill", "card", "award", "recharge", "upp", "sp_charge", "dispute", "incident", "leave"] {
        assert!(count(&report, flow) > 0, "{flow}: {report}");
    }
}

#[test]
fn rare_features_of_the_swarm_move_money() {
    for (seed, commands) in [
        (9, &["RecordLineEvent"][..]),
        (16, &["CancelDraw"]),
        (30, &["MigrateWallet", "MigrateWallets"]),
        (45, &["ReleasePayouts", "BookLostPrepayment", "ReleaseCollection"]),
    ] {
        let output = simulate(&["sweep", "--counters", "--seeds", &format!("{seed}..{seed}"), "--require=money"]);
        let report = String::from_utf8_lossy(&output.stdout);
        let missing: Vec<&str> =
            report.split([',', ' ', '\n']).filter_map(|word| word.strip_prefix("money:")).collect();
        assert!(report.contains("1 seeds, 0 violations") && !missing.is_empty(), "{report}");
        assert!(commands.iter().all(|command| !missing.contains(command)), "seed {seed}: {missing:?}");
    }
}

#[test]
fn payment_at_a_forgetful_ocs_violates_no_property() {
    let report = passes(&["sweep", "--counters", "ocs", "--seeds", "1..3"]);
    assert!(report.contains("3 seeds, 0 violations"), "{report}");
    for case in [
        "refund abandoned",
        "OCS: 5012 to a repeat",
        "OCS: 3002 after execution",
        "OCS: requests during a reconnect",
        "OCS: late answers",
        "OCS: smaller grants",
    ] {
        assert!(count(&report, case) > 0, "{case}: {report}");
    }
}

#[test]
fn forged_identities_violate_no_property() {
    let with = "--with=one-day,lying_province,stolen_certificate";
    let report = passes(&["sweep", "--counters", with, "--replicas=3", "--seeds", "1..3"]);
    assert!(count(&report, "lying_province") > 0 && count(&report, "stolen_certificate") > 0, "{report}");
}

#[test]
fn every_attack_completes_and_violates_no_property() {
    let report = passes(&["sweep", "--counters", "attackers", "--seeds", "1..4", "--require", "attacks"]);
    assert!(report.contains("4 seeds, 0 violations"), "{report}");
    for refusal in ["password_locked", "sms_codes_locked", "duplicate_request", "bad_signature", "decided_by_maker"] {
        assert!(count(&report, refusal) > 0, "{refusal}: {report}");
    }
}

#[test]
fn customer_service_and_takeovers_are_covered_and_violate_no_property() {
    let report = passes(&["sweep", "--counters", "customer-service", "--seeds", "1..1"]);
    assert!(report.contains("1 seeds, 0 violations"), "{report}");
    // These depend on the winner of a race, so a single seed often lacks one of them.
    let races = ["answer after the deadline", "leader crashed at a deadline", "reversal during a dispute"];
    let (covered, missed) = report.split_once("\nverdict").expect("the report has a verdict");
    assert!(covered.matches("  service:").count() > races.len(), "{report}");
    for situation in missed.split("service:").skip(1) {
        assert!(races.iter().any(|race| situation.trim_start().starts_with(race)), "{situation}: {report}");
    }
    for happened in ["disputes", "acknowledged texts", "delegated requests", "rows recalled", "province_cut"] {
        assert!(count(&report, happened) > 0, "{happened}: {report}");
    }
    let report = passes(&["sweep", "--counters", "takeover", "--seeds", "1..2", "--require", "attacks"]);
    assert!(report.contains("2 seeds, 0 violations"), "{report}");
}

#[test]
fn months_of_corporate_pay_are_covered_and_violate_no_property() {
    let report = passes(&["sweep", "--counters", "corporate", "--seeds", "1..1"]);
    assert!(report.contains("1 seeds, 0 violations"), "{report}");
    // The province and the national platform close every day from 31 January to 5 April.
    assert!(count(&report, "days certified") >= 2 * 65, "{report}");
    for happened in [
        "bills credited",
        "bills corrected upwards",
        "bills corrected downwards",
        "bills during a pause",
        "bills over the monthly limit",
        "bills with uncoverable purchases",
        "bill files with losses at the ISMP",
        "crashes during bill files",
        "crashes during collections",
        "collections with a late response",
        "collections with a lost message",
        "undo approved",
        "prepayments with a bonus",
        "statements of companies compared",
        "pauses of coverage",
        "resumptions of coverage",
        "invitations accepted",
        "coverages ended",
        "lines in the files of the rails",
        "province_cut",
    ] {
        assert!(count(&report, happened) > 0, "{happened}: {report}");
    }
}

#[test]
fn rules_for_payment_institutions_are_covered_and_violate_no_property() {
    let report = passes(&["sweep", "--counters", "compliance", "--seeds", "1..1"]);
    assert!(report.contains("1 seeds, 0 violations"), "{report}");
    assert_eq!(count(&report, "stories raised once"), 2 * 5, "{report}");
    assert_eq!(count(&report, "spending limits reached to the fen"), 2 * 2, "{report}");
    assert_eq!(count(&report, "crashes during the search for patterns"), 2 * 2, "{report}");
    for happened in [
        "numbers verified",
        "codes sent at home",
        "codes sent while roaming",
        "codes that only the new policy needs",
        "decisions under the old policy",
        "decisions under the new policy",
        "unpaid as too_frequent",
        "unpaid as transaction_not_allowed",
        "unpaid as sign_limit_exceeded",
        "payments at signs",
        "payment codes used",
        "sales paid at tills",
        "sales reversed by tills",
        "sales reversed before they arrived",
        "grades lowered by a case",
        "disks searched for names",
        "crashes of leaders",
        "province_cut",
    ] {
        assert!(count(&report, happened) > 0, "{happened}: {report}");
    }
}

#[test]
#[ignore = "full tier: sends 100 000 purchases through nine replicas"]
fn month_of_100_000_purchases_gives_the_same_30_cases_on_all_replicas() {
    let report = passes(&["sweep", "--counters", "compliance-month", "--seeds", "1..1"]);
    assert!(report.contains("1 seeds, 0 violations"), "{report}");
    assert_eq!(count(&report, "stories raised once"), 30, "{report}");
    assert!(count(&report, "ordinary purchases") > 99_000, "{report}");
}

#[test]
fn work_per_purchase_does_not_grow_from_2_to_4_provinces() {
    let report = passes(&["country", "--sizes", "2,4", "--seconds", "10"]);
    assert!(report.contains("passed: work per purchase"), "{report}");
}

#[test]
#[ignore = "full tier: 96 replicas"]
fn work_per_purchase_does_not_grow_from_2_to_31_provinces() {
    let report = passes(&["country"]);
    assert!(report.contains("passed: work per purchase"), "{report}");
}

#[test]
#[ignore = "full tier: 96 replicas"]
fn one_plan_reaches_31_provinces_despite_partitions_and_a_long_outage() {
    let report = passes(&["run", "one-plan"]);
    assert!(report.contains("new_plan 1"), "{report}");
}

#[test]
fn same_seed_twice_gives_equal_traces() {
    let report = passes(&["twice", "--seeds", "2..2", "--seconds", "20"]);
    assert!(report.contains("twice: 1 equal traces"), "{report}");
}

#[test]
fn trace_depends_on_the_seed_and_not_on_the_log_level() {
    let trace = |options: &[&str]| {
        let report = passes(&[&["run", "--seconds", "10"], options].concat());
        report.lines().find(|line| line.starts_with("trace")).expect("the report has a trace").to_owned()
    };
    let quiet = trace(&["--seed", "6"]);
    assert_eq!(quiet, trace(&["--seed", "6", "--log", "info"]));
    assert_ne!(quiet, trace(&["--seed", "5"]));
}

#[test]
fn short_runs_with_every_fault_violate_no_property() {
    let report =
        passes(&["sweep", "--counters", "everything", "--seeds", "1..8", "--seconds", "30", "--require", "attacks"]);
    assert!(report.contains("8 seeds, 0 violations"), "{report}");
    assert_model_compared(&report, 90);
    assert!(count(&report, "crashes") > 10, "{report}");
}

#[test]
fn cards_and_tickets_are_covered_and_violate_no_property() {
    let with = "--with=one-day,pin-cards,tickets";
    let report = passes(&["sweep", "--counters", with, "--replicas=1", "--subscribers=8", "--seeds=1..5"]);
    assert!(report.contains("5 seeds, 0 violations"), "{report}");
    // The properties are vacuous unless these events occur.
    for happened in [
        "cards revealed",
        "cards sold out",
        "tickets admitted",
        "tickets refused as used",
        "tickets refused as invalid",
        "out_of_stock",
        "card_revealed",
        "not_the_buyer",
        "batch_mismatch",
        "ticket_used",
    ] {
        assert!(count(&report, happened) > 0, "{happened}: {report}");
    }
}

#[test]
fn panics_and_lost_sites_lose_nothing() {
    let report = passes(&["sweep", "--counters", "bugs-and-sites", "--seeds", "1..1"]);
    for happened in ["task_panic", "site_lost", "halts after the panic of an essential task", "days certified"] {
        assert!(count(&report, happened) > 0, "{happened}: {report}");
    }
}

#[test]
fn restored_groups_certify_every_day() {
    let report = passes(&["sweep", "--counters", "restore", "--seeds", "1..2"]);
    assert!(count(&report, "provinces opened after a restore") > 0, "{report}");
    assert!(report.contains("not compared  after a restore"), "{report}");
}

#[test]
fn accounting_is_covered_and_closes_every_day() {
    let report = passes(&["sweep", "--counters", "accounting", "--seeds", "1..2"]);
    assert!(report.contains("2 seeds, 0 violations"), "{report}");
    assert_model_compared(&report, 70);
    // Two seeds, three provinces and the national platform, two days.
    assert_eq!(count(&report, "days certified"), 2 * 4 * 2, "{report}");
    for happened in [
        "CDR files compared",
        "errors injected into files",
        "adjustments posted",
        "settlements approved",
        "statements compared",
        "crash_at_work",
        "file_incomplete",
        "decided_by_maker",
        "approval_decided",
    ] {
        assert!(count(&report, happened) > 0, "{happened}: {report}");
    }
}

#[test]
fn month_with_the_realistic_bank_violates_no_property() {
    let report = passes(&["sweep", "--counters", "month", "--seeds", "1..2"]);
    assert!(report.contains("2 seeds, 0 violations"), "{report}");
    // Two provinces and the national platform close the 28 days of both seeds, the day before, and all run-off days but the last.
    assert_eq!(count(&report, "days certified"), 3 * (2 * 28 + count(&report, "run-off days")), "{report}");
    for happened in
        ["statements compared", "thefts reported", "crashes of leaders", "ApplyCash", "CancelPayouts", "SweepFees"]
    {
        assert!(count(&report, happened) > 0, "{happened}: {report}");
    }
}

#[test]
fn lost_index_is_rebuilt_without_a_repair() {
    let report = passes(&["sweep", "--counters", "lost-index", "--seeds", "1..2"]);
    assert_eq!(count(&report, "index_lost"), 2, "{report}");
}

#[test]
fn damage_on_all_disks_is_covered_and_violates_no_property() {
    let report = passes(&["sweep", "--counters", "disks", "--seeds", "1..4"]);
    assert!(report.contains("4 seeds, 0 violations"), "{report}");
    assert_model_compared(&report, 90);
    for happened in [
        "full journal files",
        "blocks evicted",
        "records hit by bit_flip_journal",
        "records hit by bad_sectors",
        "records hit by journal_file_lost",
        "index_lost",
        "starts on full disks",
        "snapshots before power cuts",
        "unsynced journal bytes at power cuts",
        "repairs of journal",
        "repairs of log",
        "repairs of snapshot",
        "repairs of metadata",
        "repairs of blobs",
        "journal records lost",
        "accept_loss",
        "incomplete CDR files",
    ] {
        assert!(count(&report, happened) > 0, "{happened}: {report}");
    }
}

#[test]
fn every_flow_passes_under_random_faults() {
    let report = passes(&["sweep", "flows", "--seeds", "1..1"]);
    let totals = report.lines().find_map(|line| line.strip_prefix("verdict       passed: 16 runs, 0 failed, "));
    let hits = totals.and_then(|totals| totals.split(' ').next()?.parse::<u64>().ok());
    assert!(hits.is_some_and(|hits| hits >= 16), "{report}");
}

#[test]
fn further_scenarios_with_steps_pass_under_random_faults() {
    for scenario in ["card-and-bill", "closing", "upp-wallet", "by-phone", "free-products", "sp-requests"] {
        let report = passes(&["run", scenario, "--step-faults", "4", "--seed", "1"]);
        assert!(count(&report, "steps as expected") > 0, "{scenario}: {report}");
    }
}

#[test]
fn flow_with_faults_during_its_steps_gives_equal_traces() {
    let report = passes(&["twice", "6.3.5", "--step-faults", "4", "--seeds", "2..2"]);
    assert!(report.contains("1 equal traces"), "{report}");
}

#[test]
fn pinned_runs_violate_no_property() {
    let report = passes(&["pinned"]);
    assert!(report.contains(" pinned runs, 0 violations"), "{report}");
}
