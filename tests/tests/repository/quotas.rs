//! `docs/reference/quotas.md` names a limit for every change that an outside party can request.

#![allow(clippy::expect_used, reason = "a test")]

use std::collections::BTreeSet;

use mpss_domain::quotas::Quota;
use mpss_domain::staff::{CallerType, Permission, Role};
use mpss_server::capabilities::ROUTES;

use crate::architecture::read;

fn is_open_to_outsiders(permission: &Permission) -> bool {
    let rule = permission.rule();
    rule.caller_types.iter().any(|caller| *caller != CallerType::Replica)
        || rule.makers.iter().any(|role| matches!(role, Role::Sp | Role::Corporate))
}

#[test]
fn every_change_by_an_outside_party_names_its_limit() {
    let text = read("docs/reference/quotas.md");
    let (_, table) = text.split_once("| operations | limit |").expect("the table of operations");
    let names_in = |column: usize| -> BTreeSet<&str> {
        let cells = table.lines().filter_map(|row| row.split('|').nth(column));
        cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)).collect()
    };
    let changes = ROUTES.operations.values().flatten().filter(|operation| operation.method != "GET");
    let open = changes.filter(|operation| operation.permissions.iter().any(is_open_to_outsiders));
    let open: BTreeSet<&str> = open.map(|operation| operation.id.as_str()).collect();
    assert_eq!(&open ^ &names_in(1), BTreeSet::new(), "these operations lack a limit, or no longer need one");
    assert_eq!(names_in(2), Quota::ALL.iter().map(|quota| quota.key()).collect());
}
