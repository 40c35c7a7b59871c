//! Script steps for imports from another system. Rows are collected until a page sends them.
//!
//! ```text
//! import-start pages=2 [sps] [source=old] [future]     import-keys     import-cancel 1
//! legacy alice msisdn=18900000001 balance=10.00 [cash=4.00 frozen=back_office tier=full doc=1 valid=2020-01-01
//!     spent=5.00 daily=1.00 id=w1 lost card]            `card` adds a bank account, named alice-card
//! legacy-sp shop owed=1.00|debt=1.00 reserve=2.00 ppm=6000       legacy-port 13900000001 to=telecom
//! import-page 0 [import=1] [digest=9]                   see-check none,subscriber_exists
//! see-import 1 status=finished applied=2,10.00 skipped=0,0.00      subscribers and their balances
//! rehash alice version=1     see-hash alice legacy=no
//! ```

use mpss_domain::accounting::fees::FeeRule;
use mpss_domain::accounts::password::{LegacyHashing, LegacyScheme};
use mpss_domain::accounts::{Language, Tier};
use mpss_domain::base::encrypted::EncryptedIdentity;
use mpss_domain::command::{ApplyImportPage, ApproveImportKeys, CancelImport, ReplaceLegacyPassword, StartImport};
use mpss_domain::compliance::persons::{Identity, PersonKey};
use mpss_domain::migration::{
    CHAIN_END, FrozenBy, ImportPage, ImportSummary, ImportTotals, ImportedAccount, ImportedSp, ImportedSubscriber,
    SkipReason, chain_link,
};
use mpss_domain::number_plan::PortedNumber;
use mpss_domain::rails::funding::{Card, FundingSource};
use mpss_domain::sps::admission::RiskGrade;
use mpss_domain::sps::keys::SpKeyAlgorithm;
use mpss_domain::{AccountKind, BusinessDay, Command, Money, PasswordVerifier};

use super::accounting::payout_account;
use super::accounts::verifier;
use super::step::{ScriptStep, operator, same};
use super::{Runner, START};

const SP_FILE: [u8; 32] = [7; 32];

/// The rows of the next page.
#[derive(Default)]
pub(super) struct Draft {
    page: ImportPage,
    /// The name of each account, with its legacy id.
    names: Vec<(String, String)>,
    is_sent: bool,
}

/// Returns the link of page `index` in an import whose pages have the digests 1, 2 and so on.
fn link(index: u32, pages: u32) -> [u8; 32] {
    (index..pages).rev().fold(CHAIN_END, |rest, page| chain_link(&[page as u8 + 1; 32], &rest))
}

fn number(text: &str) -> Result<u32, String> {
    text.parse().map_err(|_| format!("{text} is not a number"))
}

fn legacy_subscriber(step: &ScriptStep<'_>) -> Result<ImportedSubscriber, String> {
    let name = step.name(0)?;
    let balance = step.maybe_money("balance")?.unwrap_or_default();
    let wallet = ImportedAccount {
        legacy_id: step.get("id").unwrap_or(name).to_owned(),
        funding: None,
        frozen_by: step.get("frozen").and_then(FrozenBy::from_name),
        balance,
        cash: step.maybe_money("cash")?.unwrap_or(balance),
        per_payment_limit: None,
        daily_limit: step.maybe_money("daily")?,
        opened_on: BusinessDay(START.business_day().0 - 1_000),
    };
    let card = Card {
        bank: "01020000".into(),
        token: "9000000000000001".into(),
        last_four: "1234".into(),
        pre_freeze: false,
        bank_name: None,
    };
    let bank_account = step.names.contains(&"card").then(|| ImportedAccount {
        legacy_id: format!("{name}-card"),
        funding: Some(FundingSource::Card(Box::new(card))),
        frozen_by: None,
        balance: Money::ZERO,
        cash: Money::ZERO,
        ..wallet.clone()
    });
    let valid_until = step.get("valid").map(str::parse).transpose().map_err(|_| "valid is a date")?;
    let identity = step.get("doc").map(number).transpose()?.map(|key| Identity {
        key: PersonKey(key.into()),
        national_code: None,
        data: EncryptedIdentity::new(vec![2]),
        valid_until,
    });
    let hashing = LegacyHashing { scheme: LegacyScheme::Md5SaltLast, salt: [1].into() };
    let spent = step.maybe_money("spent")?.unwrap_or_default();
    Ok(ImportedSubscriber {
        msisdn: step.need("msisdn")?.parse().map_err(|_| "msisdn is a number")?,
        tier: Tier::ALL.into_iter().find(|tier| step.get("tier") == Some(tier.name())).unwrap_or_default(),
        language: Language::Chinese,
        verifier: PasswordVerifier { legacy: Some(Box::new(hashing)), ..verifier() },
        identity,
        is_lost: step.names.contains(&"lost"),
        spent,
        spent_in_year: spent,
        default_kind: AccountKind::StoredValue,
        accounts: [wallet].into_iter().chain(bank_account).collect(),
    })
}

fn legacy_sp(step: &ScriptStep<'_>) -> Result<ImportedSp, String> {
    let name = step.name(0)?;
    let debt = step.maybe_money("debt")?.unwrap_or_default();
    Ok(ImportedSp {
        legacy_id: name.to_owned(),
        name: name.to_owned(),
        grade: Some(RiskGrade::A),
        is_suspended: false,
        webhook_url: "https://sp.example/webhooks".into(),
        keys: vec![("old".parse().expect("a key id"), SpKeyAlgorithm::Ed25519, vec![1; 32])],
        payout_account: Some(payout_account(name)),
        fee: step.get("ppm").map(number).transpose()?.map(|ppm| FeeRule { ppm, ..FeeRule::default() }),
        owed: step.maybe_money("owed")?.unwrap_or_default() - debt,
        reserve: step.maybe_money("reserve")?.unwrap_or_default(),
        reserve_until: Some(BusinessDay(START.business_day().0 + 3)),
    })
}

impl Runner {
    pub(super) fn migration_import_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        Ok(match step.keyword {
            "import-start" => {
                let pages = number(step.need("pages")?)?;
                let summary = ImportSummary {
                    source: step.get("source").unwrap_or("old").parse().map_err(|_| "source is a name")?,
                    cut_off: if step.names.contains(&"future") { self.at.plus_ms(1_000) } else { START },
                    manifest: [1; 32],
                    files: Vec::new(),
                    sp_file: step.names.contains(&"sps").then_some(SP_FILE),
                    totals: ImportTotals::default(),
                    pages,
                    chain: link(0, pages),
                };
                Command::StartImport(Box::new(StartImport { summary }))
            }
            "import-keys" => Command::ApproveImportKeys(ApproveImportKeys { sp_file: SP_FILE }),
            "import-cancel" => Command::CancelImport(CancelImport { import: number(step.name(0)?)? }),
            "rehash" => Command::ReplaceLegacyPassword(Box::new(ReplaceLegacyPassword {
                msisdn: self.msisdn(step.name(0)?)?,
                verifier_version: number(step.need("version")?)?,
                verifier: verifier(),
            })),
            _ => {
                let index = number(step.name(0)?)?;
                let last = self.state.imports().last();
                Command::ApplyImportPage(Box::new(ApplyImportPage {
                    import: step.get("import").map(number).transpose()?.or(last.map(|row| row.number)).unwrap_or(1),
                    index,
                    digest: [step.get("digest").map_or(Ok(index + 1), number)? as u8; 32],
                    rest: link(index + 1, last.map_or(0, |row| row.summary.pages)),
                    page: self.import_draft.page.clone(),
                }))
            }
        })
    }

    pub(super) fn add_legacy_row(&mut self, step: &ScriptStep<'_>) -> Result<(), String> {
        let draft = &mut self.import_draft;
        if draft.is_sent {
            *draft = Draft::default();
        }
        let name = step.name(0)?;
        match step.keyword {
            "legacy" => {
                let row = legacy_subscriber(step)?;
                self.msisdns.insert(name.to_owned(), row.msisdn);
                let names = [name.to_owned(), format!("{name}-card")];
                draft.names.extend(names.into_iter().zip(row.accounts.iter().map(|one| one.legacy_id.clone())));
                draft.page.subscribers.push(row);
            }
            "legacy-sp" => draft.page.sps.push(legacy_sp(step)?),
            _ => {
                let msisdn = name.parse().map_err(|_| "a port has a number")?;
                let day = BusinessDay(START.business_day().0 - 1);
                draft.page.ports.push(PortedNumber { msisdn, operator: operator(step.need("to")?)?, day });
            }
        }
        Ok(())
    }

    pub(super) fn send_import_page(&mut self, step: &ScriptStep<'_>, expected: &str) -> Result<(), String> {
        self.submit(step, expected)?;
        self.import_draft.is_sent = true;
        let Some(source) = self.state.imports().last().map(|import| import.summary.source) else { return Ok(()) };
        for (name, legacy_id) in &self.import_draft.names {
            let Some(id) = self.state.imported_account(source, legacy_id) else { continue };
            self.accounts.insert(name.clone(), id);
            self.bindings.extend(self.state.binding_of(id).map(|binding| (name.clone(), binding)));
        }
        for row in &self.import_draft.page.sps {
            self.sps.extend(self.state.imported_sp(source, &row.legacy_id).map(|id| (row.name.clone(), id)));
        }
        Ok(())
    }

    pub(super) fn see_import(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        if step.keyword == "see-hash" {
            let subscriber = self.state.subscriber(self.msisdn(step.name(0)?)?).ok_or("no subscriber")?;
            return same("legacy", subscriber.credential.verifier.legacy.is_some(), step.need("legacy")? == "yes");
        }
        if step.keyword == "see-check" {
            let source = "old".parse().expect("a name");
            let found = self.state.check_import_page(source, START, &self.import_draft.page);
            let reasons = [found.ports, found.subscribers, found.sps].concat();
            let names: Vec<_> = reasons.into_iter().map(|reason| reason.map_or("none", SkipReason::name)).collect();
            return same("the check", names.join(",").as_str(), step.name(0)?);
        }
        let import = self.state.import(number(step.name(0)?)?).ok_or("there is no such import")?;
        let describe = |totals: ImportTotals| format!("{},{}", totals.subscribers, totals.wallets);
        same("status", import.status.name(), step.need("status")?)?;
        same("applied", describe(import.applied).as_str(), step.need("applied")?)?;
        same("skipped", describe(import.skipped).as_str(), step.need("skipped")?)
    }
}
