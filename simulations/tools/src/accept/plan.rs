//! The plan of one flow: its steps, adapted to the state that the test numbers and merchants have just before it.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::staff::Permission;
use mpss_domain::{Money, Msisdn, ProvinceId};
use mpss_steps::{Given, Script, Step, Treatment};

use super::nation::{Nation, amount};
use super::numbers::{self, Number};
use super::test_bed::{issuer, orders_of};

pub(super) struct Plan {
    /// The steps, each with its treatment.
    pub(super) script: Script,
    /// The number of each subscriber as it was before the flow, by the line that first names the subscriber.
    pub(super) numbers: BTreeMap<usize, Number>,
    /// The ids of the orders that these numbers had before the flow.
    pub(super) earlier_orders: BTreeSet<String>,
    /// The province and the earlier balance of each prize pool that the flow uses, by the merchant's id.
    pub(super) pools: BTreeMap<String, (ProvinceId, Money)>,
}

impl Plan {
    /// Plans a script to which [`needs::apply`](super::needs::apply) has been applied. It only reads. Among numbers
    /// that fit equally well, `turn` selects, which spreads the daily limits on wrong passwords and codes. It
    /// uses no number of `unproven`.
    pub(super) async fn make(
        nation: &Nation,
        script: &Script,
        unproven: &BTreeSet<Msisdn>,
        turn: usize,
    ) -> Result<Self, String> {
        let mut script = script.clone();
        let mut candidates = Vec::new();
        for home in numbers::homes(&script) {
            let listed = &nation.environment.province(home)?.numbers;
            for number in listed.iter().cycle().skip(turn % listed.len().max(1)).take(listed.len()) {
                candidates.push(Number::read(nation, home, number.0).await?);
            }
        }
        candidates.retain(|number| !unproven.contains(&number.msisdn));
        let numbers = numbers::assign(&nation.environment, &candidates, &mut script);
        let mut earlier_orders = BTreeSet::new();
        for number in numbers.values().filter(|number| !number.accounts.is_empty()) {
            earlier_orders.extend(orders_of(nation, number.home, number.msisdn).await?);
        }
        let mut plan = Self { script, numbers, earlier_orders, pools: BTreeMap::new() };
        plan.read_merchants(nation).await?;
        plan.script.skip_dependents();
        Ok(plan)
    }

    /// Checks that the merchants are active, and adapts the steps to their prize pools.
    async fn read_merchants(&mut self, nation: &Nation) -> Result<(), String> {
        let has_prizes = self.script.steps().any(|step| matches!(step.keyword(), "fund-pool" | "see-pool" | "award"));
        // The earlier balance of the pool, for the name of each SP and of its products and orders.
        let mut balances = BTreeMap::<String, Money>::new();
        for (_, step) in self.script.steps_mut() {
            if let Treatment::Given(Given::Sp(sp), _) = &step.treatment {
                let id = sp.id.clone();
                let code = step.province("in").expect("validated");
                let merchant = nation.read(code, &format!("/v1/sps/{id}")).await;
                let merchant = merchant.map_err(|reason| format!("the read of the test merchant {id} was {reason}"))?;
                if merchant["status"] != "active" || issuer(&id) != Some(code) {
                    return Err(format!("the test merchant {id} is not an active SP of province {code}"));
                }
                if has_prizes && nation.environment.staff(code, Permission::AwardRead).is_ok() {
                    let balance = amount(&nation.read(code, &format!("/v1/sps/{id}/prize-pool")).await?["balance"]);
                    balances.insert(step.name().to_owned(), balance);
                    self.pools.insert(id, (code, balance));
                }
            }
            let Some(balance) = step.names().iter().find_map(|name| balances.get(name)).copied() else { continue };
            if step.get("sp").or(step.get("product")).is_some() {
                balances.insert(step.name().to_owned(), balance);
            } else if step.keyword() == "see-pool" {
                step.raise("balance", balance);
            } else if step.may_be_refused("pool_too_small") && balance.is_positive() {
                step.treatment = Treatment::Skip("the test merchant's prize pool is not empty".to_owned());
            }
        }
        Ok(())
    }

    /// Returns the steps that are not skipped.
    pub(super) fn active_steps(&self) -> impl Iterator<Item = &Step> {
        self.script.steps().filter(|step| !matches!(step.treatment, Treatment::Skip(_)))
    }

    /// Returns the total that these steps pay into the prize pool of a merchant.
    pub(super) fn pool_payments(&self, merchant: &str) -> Money {
        let is_admission =
            |step: &&Step| matches!(&step.treatment, Treatment::Given(Given::Sp(sp), _) if sp.id == merchant);
        let name = self.active_steps().find(is_admission).map(Step::name);
        let payments = self.active_steps().filter(|step| step.keyword() == "fund-pool" && Some(step.name()) == name);
        payments.filter_map(|step| step.amount("amount")).sum()
    }

    /// Returns the provinces that these steps name.
    pub(super) fn provinces(&self) -> BTreeSet<ProvinceId> {
        self.active_steps().filter_map(|step| step.province("in").or(step.province("to"))).collect()
    }

    /// Returns `true` if one of these steps asserts a posting or a CDR.
    pub(super) fn reads_books(&self) -> bool {
        self.active_steps().any(|step| matches!(step.keyword(), "see-posting" | "see-cdrs"))
    }
}
