//! Script steps for the publications of the national platform.
//!
//! ```text
//! see-changes after=0 are="sp:airline on:flight:1" upto=2     at the national platform
//! import-products after=0 upto=2 sp=airline on=flight version=1          in a province; also gone=flight, suspended=airline, reset=yes
//! import-block 1 doc=7 | number=alice                         the platform's entry 1; without a party, its end
//! national-key 1      national-codes 1                        the key with this id arrives; the leader assigns a page
//! national-products shown="flight:1" upto=2
//! ```

use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::{AssignNationalCodes, NationalKey};
use mpss_domain::compliance::blocklist::{BlocklistMode, BlocklistTarget, NationalEntry};
use mpss_domain::nation::{NationalProduct, NationalSp, Progress, Publication, PublicationPage, Version};
use mpss_domain::products::{Application, Terms};
use mpss_domain::{Command, Money, ProductCode, ProductId, ProvinceId, Scope, SpId};
use mpss_domain::{LogTime, NationalCode};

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
    /// Returns the command that applies the platform's next page.
    pub(super) fn page_of(&self, publications: Vec<Publication>) -> Command {
        let after = self.state.publication_version();
        let upto = Version { number: after.number + 1, ..after };
        Command::ImportPublications(Box::new(PublicationPage { after, upto, is_last: true, publications }))
    }

    /// In scripts, a person's national code has the digits of `doc`.
    pub(super) fn national_person_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let id = step.name(0)?.parse().map_err(|_| "the first word is a number")?;
        Ok(match step.keyword {
            "national-key" => Command::SetNationalKey(NationalKey { id, encrypted: vec![1] }),
            "national-codes" => {
                let keys = self.state.uncoded_persons().take(1).map(|person| person.identity.key);
                let codes = keys
                    .map(|key| (key, NationalCode::of_digest(number(step, "doc").map_or(key.0, Into::into))))
                    .collect();
                Command::AssignNationalCodes(Box::new(AssignNationalCodes { key: id, codes }))
            }
            _ => {
                let person = number(step, "doc")
                    .ok()
                    .map(|doc| BlocklistTarget::NationalCode(NationalCode::of_digest(doc.into())));
                let target = step
                    .get("number")
                    .map(|name| self.msisdn(name))
                    .transpose()?
                    .map(BlocklistTarget::Number)
                    .or(person)
                    .or_else(|| Some(BlocklistTarget::Sp(self.sp(step.get("sp")?))));
                let entry =
                    |target| NationalEntry { target, mode: BlocklistMode::Both, until: START.plus_ms(30 * 86_400_000) };
                self.page_of(vec![Publication::BlocklistEntry(id, target.map(entry))])
            }
        })
    }
    pub(super) fn import_command(step: &ScriptStep<'_>) -> Result<Command, String> {
        let mut changes = Vec::new();
        let sp = step.get("suspended").or_else(|| step.get("sp"));
        if let Some(name) = sp {
            let suspended = step.get("suspended").is_some();
            changes.push(Publication::Sp(NationalSp { id: national(name), name: name.into(), suspended }));
        }
        if let Some(name) = step.get("on") {
            let terms = Terms {
                sp: national::<SpId>(step.get("of").unwrap_or("airline")),
                title: name.into(),
                application: Application::Ticketing,
                scope: Scope::National,
                price: Money::yuan(1),
                has_open_amount: false,
                delivery_deadline_ms: 60_000,
            };
            let code = ProductCode::new(ProvinceId::NATIONAL, 1);
            let version = u32::try_from(number(step, "version")?).map_err(|_| "a version is small")?;
            changes.push(Publication::Product(NationalProduct { id: national(name), version, terms, code }));
        }
        if let Some(name) = step.get("gone") {
            changes.push(Publication::ProductWithdrawn(national::<ProductId>(name)));
        }
        if step.get("more").is_some() {
            changes.extend((0..500).map(|number| Publication::BlocklistEntry(number, None)));
        }
        let after = Version { series: LogTime(0), number: number(step, "after")? };
        let upto = Version { series: LogTime(step.get("reset").is_some().into()), number: number(step, "upto")? };
        Ok(Command::ImportPublications(Box::new(PublicationPage { after, upto, is_last: true, publications: changes })))
    }

    pub(super) fn see_national_products(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let shown: Vec<_> = (self.state.national_products())
            .map(|(product, sp)| format!("{}:{}:{}", sp.name, product.terms.title, product.version))
            .collect();
        let mut shown = shown;
        shown.sort();
        same("the listed products", shown.join(" ").as_str(), step.need("shown")?)?;
        same("upto", self.state.publication_version().number, number(step, "upto")?)
    }

    pub(super) fn see_changes(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let max = step.get("max").map_or(Ok(1_000), str::parse).map_err(|_| "max is a number")?;
        let version = Version { number: number(step, "after")?, ..self.state.publication_version() };
        let page = self.state.next_page(ProvinceId::NATIONAL, &Progress { version, ..Progress::default() }, max);
        let upto = page.as_ref().map_or(version.number, |page| page.upto.number);
        let name_of =
            |id: ProductId| self.products.iter().find(|(_, known)| **known == id).map_or("?", |(name, _)| name);
        let notified: Vec<_> = (page.iter().flat_map(|page| &page.publications))
            .map(|change| match change {
                Publication::Sp(sp) if sp.suspended => format!("suspended:{}", sp.name),
                Publication::Sp(sp) => format!("sp:{}", sp.name),
                Publication::Product(product) => format!("on:{}:{}", name_of(product.id), product.version),
                Publication::ProductWithdrawn(id) => format!("gone:{}", name_of(*id)),
                other => format!("{other:?}"),
            })
            .collect();
        same("the changes", notified.join(" ").as_str(), step.need("are")?)?;
        same("upto", upto, number(step, "upto")?)
    }
}
