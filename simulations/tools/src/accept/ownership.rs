//! Checks that the test numbers and merchants are the tester's. A mistyped one may be a customer's.

use std::collections::BTreeSet;

use mpss_client::endpoints;
use mpss_domain::staff::Permission;
use mpss_domain::{Msisdn, Refusal};
use mpss_steps::Caller;

use super::nation::{Nation, refusal, text};
use super::numbers::{Number, WALLET};

/// Returns a line with the name of each merchant, and with the open accounts of each number. It only reads. Fails if a
/// merchant is not simulated as the file says.
pub(super) async fn describe(nation: &Nation) -> Result<Vec<String>, String> {
    let mut lines = Vec::new();
    for code in nation.provinces().filter(|code| nation.environment.staff(*code, Permission::SpRead).is_ok()) {
        for merchant in &nation.environment.province(code)?.merchants {
            let id = merchant.id.0;
            let key = format!("provinces.{code}.merchants: {id}");
            let sp = nation.read(code, &format!("/v1/sps/{id}")).await.map_err(|reason| format!("{key}: {reason}"))?;
            // The URL of a merchant behind the ISAG is in the nodes' settings.
            let name = merchant.simulated_as.as_ref().filter(|_| merchant.isag.is_none());
            let path = name.map(|name| format!("/sps/{name}/webhooks")).unwrap_or_default();
            if !text(&sp["webhook_url"]).ends_with(&path) {
                return Err(format!("{key}: its webhook URL does not end with {path}; correct id or simulated_as"));
            }
            lines.push(format!("Merchant {id} is {}.", sp["name"]));
        }
    }
    for number in read_numbers(nation).await? {
        let kinds = number.accounts.keys().filter(|kind| number.open(kind).is_some());
        let with_balance = |kind: &String| {
            if kind == WALLET { format!("{kind} with {} yuan", number.balance()) } else { kind.clone() }
        };
        let kinds: Vec<_> = kinds.map(with_balance).collect();
        if !kinds.is_empty() {
            lines.push(format!("Number {} has accounts that the run may borrow: {}.", number.msisdn, kinds.join(", ")));
        }
    }
    Ok(lines)
}

/// Enters the payment password once for each number that has had an account, and fails if it is wrong. Returns the
/// numbers with which that is not possible, because they are locked or frozen.
pub(super) async fn prove_numbers(nation: &Nation) -> Result<BTreeSet<Msisdn>, String> {
    let mut unproven = BTreeSet::new();
    for Number { msisdn, home, accounts, is_locked, .. } in read_numbers(nation).await? {
        let Some(account) = accounts.values().next() else { continue };
        if is_locked || accounts.values().any(|account| account.status == "frozen") {
            unproven.insert(msisdn);
            continue;
        }
        // The node checks the password first, and then finds nothing to unfreeze.
        let request = endpoints::unfreeze_account(&account.id, &nation.payment_password).cast();
        let response = Box::pin(nation.exchange(home, Caller::Subscriber(msisdn), request)).await?;
        if response.code() != Refusal::AccountNotFrozen.code() {
            return Err(format!(
                "provinces.{home}.numbers: {msisdn} may be a customer's, because payment_password was {}\n\
                 Correct the number or the password. No money was moved.",
                refusal(&response)
            ));
        }
    }
    Ok(unproven)
}

async fn read_numbers(nation: &Nation) -> Result<Vec<Number>, String> {
    let mut numbers = Vec::new();
    for code in nation.provinces().filter(|code| nation.environment.staff(*code, Permission::SubscriberRead).is_ok()) {
        for number in &nation.environment.province(code)?.numbers {
            numbers.push(Number::read(nation, code, number.0).await?);
        }
    }
    Ok(numbers)
}
