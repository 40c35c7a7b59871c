//! Cross-checks between settings. A relation is checked only if its values are valid, so each mistake is reported once.

use std::collections::BTreeMap;

use crate::check::CheckedValues;

/// Maximum number of initial members. More replicas only slow down writes.
pub(crate) const INITIAL_MEMBERS_MAX: usize = 9;

pub(crate) fn check(checked: &mut CheckedValues) {
    replication(checked);
    timeouts(checked);
    listeners(checked);
    initial_members(checked);
    peppers(checked);
    crate::tls::check(checked);
    crate::access::check(checked);
    crate::initial_staff::check(checked);
    crate::accounting::check(checked);
    crate::alarms::check(checked);
    crate::service_levels::check(checked);
    crate::nation::check(checked);
    crate::rails::check(checked, "rails.bank_");
    crate::banks::check(checked);
    crate::ocs::check(checked);
    crate::recharge::check(checked);
    crate::identity::check(checked);
    crate::upp::check(checked);
    crate::sp::check(checked);
    crate::password_encryption::check(checked);
    crate::isag::check(checked);
    crate::portal::check(checked);
    crate::ivr::check(checked);
    crate::outbox::check(checked);
    crate::smpp::check(checked);
    crate::smgp::check(checked);
    crate::isag_sms::check(checked);
    at_most(checked, "rails.bank_reconnect_min_ms", "rails.bank_reconnect_max_ms");
    at_most(checked, "ocs.reconnect_min_ms", "ocs.reconnect_max_ms");
    at_most(checked, "smpp.reconnect_min_ms", "smpp.reconnect_max_ms");
    at_most(checked, "smpp.receipt_wait_ms", "smpp.give_up_ms");
    if checked.text("smgp.address").is_some_and(|address| !address.is_empty()) {
        at_most(checked, "smpp.receipt_wait_ms", "smgp.give_up_ms");
    }
}

fn replication(checked: &mut CheckedValues) {
    let (heartbeat, election_min) = ("replication.heartbeat_ms", "replication.election_min_ms");
    if let (Some(beat), Some(min)) = (checked.number(heartbeat), checked.number(election_min))
        && beat.saturating_mul(2) >= min
    {
        // One lost heartbeat must not cause an election.
        let limit = checked.shown(election_min);
        checked.add(heartbeat, format!("must be less than half of {limit}"));
    }
    less(checked, election_min, "replication.election_max_ms");
    at_most(checked, "replication.batch_commands_max", "replication.queue_commands_max");
    at_most(checked, "replication.segment_bytes", "replication.snapshot_log_bytes");
}

fn timeouts(checked: &mut CheckedValues) {
    at_most(checked, "dispatch.attempt_timeout_ms", "dispatch.payment_timeout_ms");
    at_most(checked, "dispatch.backoff_min_ms", "dispatch.backoff_max_ms");
    at_most(checked, "outbox.backoff_min_ms", "outbox.backoff_max_ms");
    at_most(checked, "http.header_timeout_ms", "http.request_timeout_ms");
    // The inner timeouts must expire first, so that the request still gets a response.
    less(checked, "replication.propose_timeout_ms", "http.request_timeout_ms");
    less(checked, "dispatch.payment_timeout_ms", "http.request_timeout_ms");
}

fn listeners(checked: &mut CheckedValues) {
    let keys = ["listen.public", "listen.peer", "listen.raft", "portal.listen"];
    for (position, key) in keys.iter().enumerate() {
        for earlier in &keys[..position] {
            let (Some(address), Some(other)) = (checked.text(key), checked.text(earlier)) else { continue };
            if address == other && !address.ends_with(":0") {
                let other = checked.shown(earlier);
                checked.add(key, format!("must differ from {other}"));
            }
        }
    }
}

fn initial_members(checked: &mut CheckedValues) {
    if checked.has_problem_in("initial_members") {
        return;
    }
    let mut names: Vec<String> = checked.names("initial_members").into_iter().map(str::to_owned).collect();
    names.sort_by_key(|name| name.parse::<u64>().ok());
    if let Some(number) = checked.number("node.number")
        && !names.is_empty()
        && !names.contains(&number.to_string())
    {
        let expected = format!(
            "must be one of the initial members ({}); a replica that joins an existing group must not list initial members",
            names.join(", ")
        );
        checked.add("node.number", expected);
    }
    // Detects a file that was copied from another node without changing the replica number.
    let port = checked.text("listen.raft").and_then(|address| address.rsplit_once(':')).map(|(_, port)| port);
    let (own_key, own) = match checked.text("node.host").filter(|host| !host.is_empty()).zip(port) {
        Some((host, port)) => ("node.host", Some(format!("{host}:{port}"))),
        None => ("listen.raft", checked.text("listen.raft").map(str::to_owned)),
    };
    let number = checked.number("node.number");
    let is_own = |name: &&String| checked.text(&format!("initial_members.{name}.raft_address")) == own.as_deref();
    if let Some(name) = names.iter().find(is_own).filter(|name| number.is_some_and(|number| name.parse() != Ok(number)))
    {
        let name = name.clone();
        let address = checked.shown(own_key);
        checked.add("node.number", format!("must be {name}: {address} is the address of initial member {name}"));
    }
    if let Some(extra) = names.get(INITIAL_MEMBERS_MAX) {
        let expected = format!("exceeds the limit: a group starts with {INITIAL_MEMBERS_MAX} replicas at most");
        checked.add(&format!("initial_members.{extra}.raft_address"), expected);
    }
    for setting in ["raft_address", "public_url"] {
        let mut seen: BTreeMap<String, String> = BTreeMap::new();
        for name in &names {
            let key = format!("initial_members.{name}.{setting}");
            let Some(value) = checked.text(&key).map(str::to_owned) else { continue };
            if let Some(earlier) = seen.get(&value) {
                let other = checked.shown(earlier);
                checked.add(&key, format!("must differ from {other}"));
            } else {
                seen.insert(value, key);
            }
        }
    }
}

fn peppers(checked: &mut CheckedValues) {
    if checked.names("password.peppers").is_empty() && !checked.has_problem_in("password") {
        let expected = "at least one pepper is needed, 32 bytes as 64 hex digits; set it as \
                        MPSS__PASSWORD__PEPPERS__1 or in a settings file that its owner alone can read";
        checked.add("password.peppers", expected.to_owned());
    }
}

fn less(checked: &mut CheckedValues, small: &str, large: &str) {
    relate(checked, small, large, "less than", |small, large| small < large);
}

fn at_most(checked: &mut CheckedValues, small: &str, large: &str) {
    relate(checked, small, large, "at most", |small, large| small <= large);
}

fn relate(checked: &mut CheckedValues, small: &str, large: &str, relation: &str, holds: fn(u64, u64) -> bool) {
    if let (Some(a), Some(b)) = (checked.number(small), checked.number(large))
        && !holds(a, b)
    {
        let limit = checked.shown(large);
        checked.add(small, format!("must be {relation} {limit}"));
    }
}
