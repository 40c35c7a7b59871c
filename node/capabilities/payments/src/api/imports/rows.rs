//! The conversion of single rows. The plaintext of a password hash, a name or an ID number ends here.

use mpss_api::access::sp_signature::key_id;
use mpss_api::api_state::ApiState;
use mpss_domain::accounting::fees::FeeRule;
use mpss_domain::accounting::settlement::PayoutAccount;
use mpss_domain::accounts::password::{LegacyHashing, LegacyScheme};
use mpss_domain::base::ids::SpKeyId;
use mpss_domain::compliance::persons::Identity;
use mpss_domain::migration::{FrozenBy, ImportedAccount, ImportedSp, ImportedSubscriber};
use mpss_domain::number_plan::PortedNumber;
use mpss_domain::rails::funding::{Billing, Card, FundingSource};
use mpss_domain::sps::keys::{OPEN_KEYS_MAX, SpKeyAlgorithm};
use mpss_domain::{AccountKind, BankName, BusinessDay, Money, Msisdn, PasswordVerifier};
use mpss_http::Problem;
use mpss_http::validation::{field, text};
use mpss_secrets::card_cipher::CardCipher;
use mpss_secrets::card_cipher::identity::{IdNumber, NationalCodeKey, PersonName};
use mpss_secrets::message_signature::VerifyKey;
use mpss_values as values;
use zeroize::Zeroizing;

use super::cells::{self, Cells, invalid};
use crate::api::rails::bank::digits;
use crate::api::sps::webhook_target;

/// Maximum length of an old system's salt, in bytes.
const SALT_BYTES_MAX: usize = 64;

/// The keys and settings with which rows are converted.
pub(super) struct RowReader {
    api: ApiState,
    vault: CardCipher,
    national_key: Option<NationalCodeKey>,
    today: BusinessDay,
}

/// A row of `accounts.csv`.
pub(super) struct AccountRow {
    pub(super) account: ImportedAccount,
    pub(super) is_default: bool,
}

impl RowReader {
    pub(super) fn new(api: &ApiState) -> Result<Self, Problem> {
        let national_key = mpss_core::nation::persons::key(&api.context);
        Ok(Self {
            api: api.clone(),
            vault: api.card_cipher()?.clone(),
            national_key,
            today: api.wall_time().business_day(),
        })
    }

    pub(super) fn port(&self, cells: &mut Cells<'_>) -> Option<PortedNumber> {
        let msisdn = cells.required("msisdn", cells::msisdn);
        let operator = cells.required("operator", field::parse_as::<values::Operator>);
        let day = cells.required("date", |column, text| cells::past_day(column, text, self.today));
        Some(PortedNumber { msisdn: msisdn?, operator: operator?, day: day? })
    }

    /// Returns a subscriber without accounts, unless the number is invalid. Other invalid cells get a default.
    pub(super) fn subscriber(&self, cells: &mut Cells<'_>) -> Option<ImportedSubscriber> {
        let msisdn = cells.required("msisdn", cells::msisdn);
        let tier = cells.required("tier", field::parse_as::<values::Tier>).unwrap_or_default();
        let language = cells.optional("language", field::parse_as::<values::Language>).unwrap_or_default();
        let is_lost = cells.optional("loss_reported", cells::flag).unwrap_or_default();
        let spent = cells.amount("spent_fen", Money::INPUT_MAX);
        let spent_in_year = cells.amount("spent_this_year_fen", spent);
        let verifier = self.verifier(cells, msisdn);
        let identity = self.identity(cells);
        let context = &self.api.context;
        Some(ImportedSubscriber {
            msisdn: msisdn?,
            tier,
            language,
            verifier: verifier.unwrap_or_else(|| context.password_verifier.unusable_verifier(&*context.env.random)),
            identity,
            is_lost,
            spent,
            spent_in_year,
            default_kind: AccountKind::StoredValue,
            accounts: Vec::new(),
        })
    }

    fn verifier(&self, cells: &mut Cells<'_>, msisdn: Option<Msisdn>) -> Option<PasswordVerifier> {
        if !cells.has("password_hash") {
            return None;
        }
        let schemes = LegacyScheme::ALL.map(|scheme| (scheme.name(), scheme));
        let scheme = cells.required("password_scheme", |column, text| field::choice(column, text, &schemes));
        let salt = cells.row.get("password_salt").as_bytes();
        if salt.len() > SALT_BYTES_MAX {
            cells.report("password_salt", "invalid_value", format!("at most {SALT_BYTES_MAX} bytes"));
        }
        let hashing = LegacyHashing { scheme: scheme?, salt: salt.into() };
        let msisdn = msisdn?;
        let context = &self.api.context;
        cells.optional("password_hash", |column, text| {
            let hash = hex::decode(text).ok().map(Zeroizing::new);
            hash.and_then(|hash| {
                context.password_verifier.legacy_verifier(msisdn, hashing, &hash, &*context.env.random)
            })
            .ok_or_else(|| invalid(column, "32 hexadecimal digits for MD5, and 64 for SHA-256 and SM3"))
        })
    }

    fn identity(&self, cells: &mut Cells<'_>) -> Option<Identity> {
        if !["full_name", "id_number", "valid_until"].iter().any(|column| cells.has(column)) {
            return None;
        }
        let name = cells.required("full_name", |column, text| {
            PersonName::parse(text).ok_or_else(|| invalid(column, "a name has 2 to 50 letters, middle dots or spaces"))
        });
        let number = cells.required("id_number", |column, text| {
            IdNumber::parse(text, self.today).map_err(|error| invalid(column, error.to_string()))
        });
        let valid_until = if number.as_ref().is_some_and(IdNumber::is_travel_document) {
            cells.required("valid_until", cells::day)
        } else {
            cells.optional("valid_until", cells::day)
        };
        let number = number?;
        let identity = self.vault.encrypt_identity(&name?, &number, valid_until, &*self.api.context.env.random);
        Some(Identity { national_code: self.national_key.as_ref().map(|key| key.code(&number)), ..identity })
    }

    /// Returns an account, unless a cell is invalid.
    pub(super) fn account(&self, cells: &mut Cells<'_>) -> Option<AccountRow> {
        let legacy_id = cells.required("legacy_id", cells::legacy_id);
        let kind = cells.required("kind", field::parse_as::<values::AccountKind>);
        let is_frozen = cells
            .required("status", |column, text| field::choice(column, text, &[("active", false), ("frozen", true)]));
        let parties = FrozenBy::ALL.map(|party| (party.name(), party));
        let frozen_by = if is_frozen == Some(true) {
            cells.required("frozen_by", |column, text| field::choice(column, text, &parties))
        } else {
            cells.forbid(&["frozen_by"], "only for a frozen account");
            None
        };
        let is_default = cells.optional("is_default", cells::flag).unwrap_or_default();
        let opened_on = cells.required("opened_on", |column, text| cells::past_day(column, text, self.today));
        let funding = kind.and_then(|kind| self.funding(cells, kind));
        if kind == Some(AccountKind::StoredValue) && funding.is_none() && !cells.has("balance_fen") {
            cells.report("balance_fen", "missing_field", "a wallet needs its balance");
        }
        let balance = cells.amount("balance_fen", if funding.is_some() { Money::ZERO } else { Money::REQUEST_MAX });
        let cash = cells.amount("cash_fen", if cells.is_valid() { balance } else { Money::INPUT_MAX });
        if cells.amount("held_fen", Money::INPUT_MAX).is_positive() {
            cells.report("held_fen", "open_hold", "capture or release the hold in the old system");
        }
        let limit = |column: &'static str, text: &str| {
            Some(cells::fen(column, text)?)
                .filter(|limit| limit.is_positive())
                .ok_or_else(|| invalid(column, "positive, or empty for the maximum"))
        };
        let per_payment_limit = cells.optional("per_payment_limit_fen", limit);
        let daily_limit = cells.optional("daily_limit_fen", limit);
        if daily_limit.is_some() && per_payment_limit > daily_limit {
            cells.report("per_payment_limit_fen", "conflicting_fields", "at most the daily limit");
        }
        let account = ImportedAccount {
            legacy_id: legacy_id?,
            funding,
            frozen_by,
            balance,
            cash,
            per_payment_limit,
            daily_limit,
            opened_on: opened_on?,
        };
        cells.is_valid().then_some(AccountRow { account, is_default })
    }

    fn funding(&self, cells: &mut Cells<'_>, kind: AccountKind) -> Option<FundingSource> {
        if kind != AccountKind::Bank {
            cells.forbid(&["bank_name", "bank", "card_token", "card_last_four"], "only for a bank account");
        }
        match kind {
            AccountKind::StoredValue => cells
                .optional("funding", |column, text| field::choice(column, text, &[("upp", ())]))
                .map(|()| FundingSource::Upp),
            AccountKind::Communication => {
                let modes = Billing::ALL.map(|billing| (billing.name(), billing));
                cells
                    .required("funding", |column, text| field::choice(column, text, &modes))
                    .map(FundingSource::PhoneBill)
            }
            AccountKind::Bank => self.card(cells).map(|card| FundingSource::Card(Box::new(card))),
        }
    }

    fn card(&self, cells: &mut Cells<'_>) -> Option<Card> {
        let mode = cells.required("funding", field::parse_as::<values::BindingMode>);
        let bank = cells.required("bank", |column, text| digits(column, text, 8..=11));
        let token = cells.required("card_token", |column, text| digits(column, text, 13..=19));
        let last_four = cells.required("card_last_four", |column, text| digits(column, text, 4..=4));
        let banks = &self.api.context.rails.named_banks;
        let bank_name = cells.optional("bank_name", |column, text| {
            let known = text.parse::<BankName>().ok().filter(|name| banks.contains_key(name));
            known.ok_or_else(|| invalid(column, "an additional bank of the settings, or empty for the first bank"))
        });
        Some(Card {
            bank: bank?.to_owned(),
            token: token?.to_owned(),
            last_four: last_four?.to_owned(),
            pre_freeze: mode? == values::BindingMode::PreFreeze,
            bank_name,
        })
    }

    /// Returns an SP, unless a cell is invalid.
    pub(super) fn sp(&self, cells: &mut Cells<'_>) -> Option<ImportedSp> {
        let settings = &self.api.context.settings;
        let legacy_id = cells.required("legacy_id", cells::legacy_id);
        let name = name_in(cells, "name");
        let webhook_url = cells.required("webhook_url", |_, text| webhook_target::validate(settings, text));
        let grade = cells.optional("grade", field::parse_as::<values::RiskGrade>);
        let status = cells.optional("status", field::parse_as::<values::SpStatus>);
        let keys = cells.optional("public_keys", public_keys).unwrap_or_default();
        let payout_account = self.payout_account(cells);
        let fee = fee(cells);
        let owed = cells.required("owed_fen", cells::fen);
        let reserve = cells.amount("reserve_fen", Money::INPUT_MAX);
        let reserve_until = cells.optional("reserve_until", cells::day);
        let sp = ImportedSp {
            legacy_id: legacy_id?,
            name: name?,
            grade,
            is_suspended: status == Some(values::SpStatus::Suspended),
            webhook_url: webhook_url?,
            keys,
            payout_account,
            fee,
            owed: owed?,
            reserve,
            reserve_until,
        };
        cells.is_valid().then_some(sp)
    }

    fn payout_account(&self, cells: &mut Cells<'_>) -> Option<PayoutAccount> {
        if !["payout_name", "payout_bank", "payout_number"].iter().any(|column| cells.has(column)) {
            return None;
        }
        let holder = name_in(cells, "payout_name");
        let bank = name_in(cells, "payout_bank");
        let number = cells.required("payout_number", field::bank_account)?;
        let holder = holder?;
        let account = self.vault.settlement_account(&holder, bank?, &number, &*self.api.context.env.random);
        Some(PayoutAccount { holder, account })
    }
}

fn name_in(cells: &mut Cells<'_>, column: &'static str) -> Option<String> {
    let name = cells.row.get_name(column);
    cells.required(column, |column, _| text::text(column, name, text::NAME_CHARS_MAX))
}

fn public_keys(column: &'static str, text: &str) -> Result<Vec<(SpKeyId, SpKeyAlgorithm, Vec<u8>)>, Problem> {
    let mut keys: Vec<(SpKeyId, SpKeyAlgorithm, Vec<u8>)> = Vec::new();
    let parse = |word: &str| {
        let [id, algorithm, key] = word.split(':').collect::<Vec<_>>().try_into().ok()?;
        let algorithm = SpKeyAlgorithm::from_name(algorithm).filter(|algorithm| !algorithm.is_secret())?;
        let bytes = VerifyKey::new(algorithm, &hex::decode(key).ok()?).ok()?.public_bytes()?;
        Some((key_id(id).ok()?, algorithm, bytes))
    };
    for word in text.split_whitespace() {
        let key =
            parse(word).filter(|(id, ..)| keys.len() < OPEN_KEYS_MAX && keys.iter().all(|(other, ..)| other != id));
        keys.push(
            key.ok_or_else(|| invalid(column, "up to 8 of ID:ed25519:HEX or ID:sm2-sm3:HEX, separated by spaces"))?,
        );
    }
    Ok(keys)
}

fn fee(cells: &mut Cells<'_>) -> Option<FeeRule> {
    if !["fee_ppm", "fee_fixed_fen", "fee_min_fen", "fee_max_fen"].iter().any(|column| cells.has(column)) {
        return None;
    }
    let rate = |column: &'static str, text: &str| {
        text.parse::<u32>()
            .ok()
            .filter(|ppm| *ppm <= 1_000_000)
            .ok_or_else(|| invalid(column, "0 to 1000000 parts per million"))
    };
    let rule = FeeRule {
        ppm: cells.optional("fee_ppm", rate).unwrap_or(0),
        fixed: cells.amount("fee_fixed_fen", Money::REQUEST_MAX),
        min: cells.amount("fee_min_fen", Money::REQUEST_MAX),
        max: cells.optional("fee_max_fen", cells::fen),
        ..FeeRule::default()
    };
    if !rule.is_valid() {
        cells.report("fee_max_fen", "conflicting_fields", "at least fee_min_fen");
    }
    Some(rule)
}
