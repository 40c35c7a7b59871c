//! Script steps for the distribution of national products to provinces.
//!
//! ```text
//! see-changes after=0 are="sp:airline on:flight:1" upto=2     at the national platform
//! import-products after=0 upto=2 sp=airline on=flight version=1          in a province; also gone=flight, suspended=airline, reset=yes
//! national-products shown="flight:1" upto=2
//! ```

use mpss_domain::base::ids::IssuedId;
use mpss_domain::products::national_products::{ImportNationalProducts, NationalProduct, NationalSp, ProductChange};
use mpss_domain::products::{Application, Terms};
use mpss_domain::{Command, Money, ProductCode, ProductId, ProvinceId, Scope, SpId};

use super::step::{ScriptStep, same};
use super::{Runner, START};

/// Derives an id of the national platform from a name.
fn national<I: IssuedId>(name: &str) -> I {
    let serial = name.bytes().fold(0_u16, |sum, byte| sum.wrapping_mul(31).wrapping_add(u16::from(byte)));
    I::issue(START, ProvinceId::NATIONAL, serial)
}

fn number(step: &ScriptStep<'_>, key: &str) -> Result<u64, String> {
    step.need(key)?.parse().map_err(|_| format!("{key} is a number"))
}

impl Runner {
    pub(super) fn import_command(step: &ScriptStep<'_>) -> Result<Command, String> {
        let mut changes = Vec::new();
        let sp = step.get("suspended").or_else(|| step.get("sp"));
        if let Some(name) = sp {
            let suspended = step.get("suspended").is_some();
            changes.push(ProductChange::Sp(NationalSp { id: national(name), name: name.into(), suspended }));
        }
        if let Some(name) = step.get("on") {
            let terms = Terms {
                sp: national::<SpId>(step.get("of").unwrap_or("airline")),
                title: name.into(),
                application: Application::Ticketing,
                scope: Scope::National,
                price: Money::yuan(1),
                delivery_deadline_ms: 60_000,
            };
            let code = ProductCode::new(ProvinceId::NATIONAL, 1);
            let version = u32::try_from(number(step, "version")?).map_err(|_| "a version is small")?;
            changes.push(ProductChange::OnSale(NationalProduct { id: national(name), version, terms, code }));
        }
        if let Some(name) = step.get("gone") {
            changes.push(ProductChange::Gone(national::<ProductId>(name)));
        }
        if step.get("more").is_some() {
            changes.extend((0..500).map(|_| ProductChange::Gone(national("nothing"))));
        }
        let (after, upto) = (number(step, "after")?, number(step, "upto")?);
        Ok(Command::ImportNationalProducts(Box::new(ImportNationalProducts {
            after,
            upto,
            reset: step.get("reset").is_some(),
            changes,
        })))
    }

    pub(super) fn see_national_products(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let shown: Vec<_> = (self.state.national_products())
            .map(|(product, sp)| format!("{}:{}:{}", sp.name, product.terms.title, product.version))
            .collect();
        let mut shown = shown;
        shown.sort();
        same("the listed products", shown.join(" ").as_str(), step.need("shown")?)?;
        same("upto", self.state.national_products_upto(), number(step, "upto")?)
    }

    pub(super) fn see_changes(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let max = step.get("max").map_or(Ok(1_000), str::parse).map_err(|_| "max is a number")?;
        let (changes, upto) = self.state.product_changes_after(number(step, "after")?, max);
        let name_of =
            |id: ProductId| self.products.iter().find(|(_, known)| **known == id).map_or("?", |(name, _)| name);
        let notified: Vec<_> = (changes.iter())
            .map(|change| match change {
                ProductChange::Sp(sp) if sp.suspended => format!("suspended:{}", sp.name),
                ProductChange::Sp(sp) => format!("sp:{}", sp.name),
                ProductChange::OnSale(product) => format!("on:{}:{}", name_of(product.id), product.version),
                ProductChange::Gone(id) => format!("gone:{}", name_of(*id)),
            })
            .collect();
        same("the changes", notified.join(" ").as_str(), step.need("are")?)?;
        same("upto", upto, number(step, "upto")?)
    }
}
