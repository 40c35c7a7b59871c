//! A province with realistic subscribers, whose partners approve everything at once.

use std::ops::Range;

use mpss_domain::accounts::password::{LegacyHashing, LegacyScheme};
use mpss_domain::accounts::{Language, Tier};
use mpss_domain::base::encrypted::EncryptedIdentity;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::cold::{ColdPolicy, Recall};
use mpss_domain::compliance::persons::{Identity, IdentityFinding, IdentitySource, PersonKey};
use mpss_domain::migration::{
    CHAIN_END, ImportPage, ImportSummary, ImportTotals, ImportedAccount, ImportedSubscriber, chain_link,
};
use mpss_domain::policy::{ApplyPolicy, PolicySetting, PolicyValue};
use mpss_domain::products::{Application, Terms};
use mpss_domain::rails::call::{CallReport, CallResult, CallStep, Subject};
use mpss_domain::rails::funding::{Billing, Card, FundingSource};
use mpss_domain::{
    AccountId, AccountKind, AccountSelector, Batch, Channel, Command, CommandEnvelope, Effect, EffectId, JournalRecord,
    LogTime, Money, Msisdn, NationalCode, Outcome, PasswordCheck, PasswordVerifier, ProductId, ProvinceId,
    PurchaseKind, Request, Scope, SmsContent, SpId, State, command,
};

use crate::cold_disk::Disk;

pub(crate) const DAY_MS: u64 = 86_400_000;
pub(crate) const PRICE: Money = Money::yuan(1);
pub(crate) const RIGHT: PasswordCheck = PasswordCheck { verifier_version: 1, matches: true, by_owner: true };

/// 2026-11-23 10:00 in China.
const START: LogTime = LogTime(1_795_399_200_000);
const BATCH: usize = 128;

/// The length of a typical encrypted name and ID number, in bytes.
const CIPHERTEXT_BYTES: usize = 73;

/// The keys of the policy `payment-institution` that keep a row for each subscriber.
const POLICY_KEYS: [&str; 4] =
    ["step_up.enabled", "step_up.velocity.enabled", "persons.spending.enabled", "persons.expiry.enabled"];

pub(crate) fn number(subscriber: u64) -> Msisdn {
    Msisdn::new(18_900_000_000 + subscriber).expect("11 digits")
}

pub(crate) fn other_province() -> ProvinceId {
    ProvinceId::new(51).expect("Sichuan")
}

/// Returns a value that is distributed like a hash.
pub(crate) fn scrambled(value: u64) -> u128 {
    (u128::from(value) + 1).wrapping_mul(0x2360_ED05_1FC6_5DA4_4385_DF64_9FCC_F645)
}

pub(crate) struct Province {
    pub(crate) state: State,
    pub(crate) now: LogTime,
    pub(crate) sp: SpId,
    /// The number of request ids used, or `None` to send commands without one.
    pub(crate) requests: Option<u64>,
    /// The confirmation codes that subscribers were sent, oldest first.
    pub(crate) codes: Vec<u32>,
    disk: Disk,
    /// Writes a log entry's records to the disk.
    write: fn(&mut Disk, &[JournalRecord]),
}

impl Province {
    /// Returns Guangdong with one SP, and the default eviction policy.
    pub(crate) fn new(write: fn(&mut Disk, &[JournalRecord])) -> Self {
        let state = State::new(ProvinceId::new(44).expect("Guangdong"));
        let mut province = Self {
            state,
            now: START,
            sp: SpId::from_bits(0),
            requests: None,
            codes: Vec::new(),
            disk: Disk::default(),
            write,
        };
        province.run(Command::SetColdPolicy(ColdPolicy { after_ms: 3_600_000, rows_max: 1_000_000 }));
        let enable = |key: &str| PolicySetting { key: key.to_owned(), value: PolicyValue::from_short("true") };
        let settings = POLICY_KEYS.map(enable).to_vec();
        province.run(Command::ApplyPolicy(Box::new(ApplyPolicy {
            settings,
            based_on: None,
            active_from: None,
            publish: false,
        })));
        let admit = command::AdmitSp { name: "南粤商户".into(), webhook_url: "https://sp.example/webhooks".into() };
        let Outcome::Sp(sp) = province.run(Command::AdmitSp(admit)) else { panic!("not admitted") };
        province.sp = sp;
        province
    }

    /// Applies one log entry, after recalling the rows that it needs.
    fn apply(&mut self, mut commands: Vec<CommandEnvelope>) -> Vec<Outcome> {
        let needs_proofs = |one: &&CommandEnvelope| self.state.refers_to_cold_rows(&one.command);
        let proofs = commands.iter().filter(needs_proofs);
        let proofs = proofs.flat_map(|one| self.state.clone().proofs_for(one, &self.disk).expect("on disk"));
        let recall = Command::Recall(Recall { proofs: proofs.collect() });
        commands.insert(0, CommandEnvelope::internal(recall));
        self.now = self.now.plus_ms(1);
        let applied = self.state.apply(self.state.index() + 1, &Batch { at: self.now, commands });
        (self.write)(&mut self.disk, &applied.journal);
        applied.replies.into_iter().skip(1).map(|reply| reply.outcome).collect()
    }

    /// Applies commands and returns their outcomes, without serving the outbox.
    pub(crate) fn try_all(&mut self, commands: &[Command]) -> Vec<Outcome> {
        let mut outcomes = Vec::new();
        for chunk in commands.chunks(BATCH) {
            let with_request = |command: &Command| {
                self.requests = self.requests.map(|count| count + 1);
                let request = self.requests.map(|count| Request { key: scrambled(count), content: 1 });
                CommandEnvelope::new(request, command.clone())
            };
            let envelopes = chunk.iter().map(with_request).collect();
            outcomes.extend(self.apply(envelopes));
        }
        outcomes
    }

    /// Applies commands that must succeed, and finishes their transactions.
    pub(crate) fn run_all(&mut self, commands: &[Command]) -> Vec<Outcome> {
        let mut outcomes = Vec::new();
        for chunk in commands.chunks(BATCH) {
            for (command, outcome) in chunk.iter().zip(self.try_all(chunk)) {
                let has_failed =
                    matches!(outcome, Outcome::Refused(_) | Outcome::OrderDeclined(..) | Outcome::NotInMemory);
                assert!(!has_failed, "{command:?}: {outcome:?}");
                outcomes.push(outcome);
            }
            self.serve_outbox();
        }
        outcomes
    }

    pub(crate) fn run(&mut self, command: Command) -> Outcome {
        self.run_all(&[command]).remove(0)
    }

    /// Responds to every effect that is due.
    pub(crate) fn serve_outbox(&mut self) {
        loop {
            let due = self.state.effects_from(EffectId(0)).filter(|row| row.not_before <= self.now);
            let due: Vec<_> = due.take(BATCH).map(|row| (row.id, row.effect.clone())).collect();
            if due.is_empty() {
                return;
            }
            let responses = due.into_iter().flat_map(|(id, effect)| self.respond(id, &effect));
            let responses = responses.map(CommandEnvelope::internal).collect();
            self.apply(responses);
        }
    }

    fn respond(&mut self, id: EffectId, effect: &Effect) -> Vec<Command> {
        if let Effect::Sms { content: SmsContent::ConfirmWithdrawal { code, .. }, .. } = effect {
            self.codes.push(*code);
        }
        match *effect {
            Effect::DeliveryWebhook { order, .. } => {
                vec![Command::RecordDeliveries(command::RecordDeliveries { responses: vec![(order, true)] })]
            }
            Effect::CreditTransfer { transfer, .. } => {
                vec![Command::RecordTransferCredit(command::RecordTransferCredit { transfer, result: Ok(()) })]
            }
            Effect::Call { call, .. } => {
                let row = self.state.call(call).expect("an effect's call is open");
                let reference = format!("{:012}", row.keys.serial);
                let result = match (row.subject, row.step) {
                    (Subject::Recharge(_), CallStep::Hold) => CallResult::CardValue { reference, amount: PRICE },
                    _ => CallResult::Approved { reference },
                };
                vec![
                    Command::BeginCalls(command::BeginCalls { calls: vec![call] }),
                    Command::RecordCalls(command::RecordCalls { results: vec![CallReport { call, result }] }),
                ]
            }
            _ => {
                assert!(effect.ends_when_acknowledged(), "{effect:?}");
                vec![Command::AcknowledgeEffects(command::AcknowledgeEffects { effects: vec![id] })]
            }
        }
    }

    /// Lets `ms` pass, with the ticks that an idle leader would propose.
    pub(crate) fn wait(&mut self, ms: u64) {
        let end = self.now.plus_ms(ms);
        while let Some(due) = self.state.next_tick().filter(|due| *due <= end) {
            self.now = self.now.max(due);
            self.apply(vec![CommandEnvelope::internal(Command::Tick)]);
            self.serve_outbox();
        }
        self.now = self.now.max(end);
    }

    pub(crate) fn publish(&mut self, application: Application) -> ProductId {
        let terms = Terms {
            sp: self.sp,
            title: "商品名称".into(),
            application,
            scope: Scope::Local,
            price: PRICE,
            has_open_amount: false,
            delivery_deadline_ms: 60_000,
        };
        let upload = command::UploadProduct { target: command::UploadTarget::New, terms };
        let Outcome::Product(product) = self.run(Command::UploadProduct(upload)) else { panic!("not uploaded") };
        self.run(Command::ReviewProduct(command::ReviewProduct { product, rejected: None, version: None }));
        self.run(Command::PublishProduct(command::PublishProduct { product }));
        product
    }

    /// Adds subscribers with a funded wallet, a phone bill and a verified name. `has_card` selects those who bind one.
    pub(crate) fn add_subscribers(&mut self, subscribers: Range<u64>, has_card: fn(u64) -> bool) {
        let verifier = PasswordVerifier { pepper: 1, salt: [7; 16], tag: [9; 32], legacy: None };
        for first in subscribers.clone().step_by(BATCH) {
            let page = first..subscribers.end.min(first + BATCH as u64);
            let mut commands = Vec::new();
            for subscriber in page.clone() {
                let msisdn = number(subscriber);
                for funding in [None, Some(FundingSource::PhoneBill(Billing::Postpaid))] {
                    commands.push(Command::OpenAccount(command::OpenAccount {
                        msisdn,
                        kind: funding.as_ref().map_or(AccountKind::StoredValue, FundingSource::account_kind),
                        tier: Tier::Basic,
                        language: Language::Chinese,
                        verifier: verifier.clone(),
                        password_check: RIGHT,
                        per_payment_limit: None,
                        daily_limit: None,
                        funding,
                    }));
                }
                commands.push(verification(subscriber));
            }
            self.run_all(&commands);
            let card_holders = page.clone().filter(|subscriber| has_card(*subscriber));
            self.run_all(&Vec::from_iter(card_holders.flat_map(|subscriber| binding(subscriber, &verifier))));
            let top_up = |subscriber| command::TopUpCash { account: self.wallet(subscriber), amount: Money::yuan(900) };
            self.run_all(&Vec::from_iter(page.map(top_up).map(Command::TopUpCash)));
        }
    }

    /// Imports the subscribers that [`Self::add_subscribers`] adds, each with a password hash and a salt of 16 bytes.
    pub(crate) fn import_subscribers(&mut self, subscribers: Range<u64>, has_card: fn(u64) -> bool) {
        let rows = Vec::from_iter(subscribers.map(|subscriber| imported(subscriber, has_card(subscriber))));
        let pages = rows.len().div_ceil(BATCH);
        let link = |index: usize| (index..pages).fold(CHAIN_END, |rest, _| chain_link(&[1; 32], &rest));
        let summary = ImportSummary {
            source: "old".parse().expect("a name"),
            cut_off: START,
            manifest: [1; 32],
            files: Vec::new(),
            sp_file: None,
            totals: ImportTotals::default(),
            pages: pages as u32,
            chain: link(0),
        };
        self.run(Command::StartImport(Box::new(command::StartImport { summary })));
        for (index, rows) in rows.chunks(BATCH).enumerate() {
            let page = ImportPage { subscribers: rows.to_vec(), ..ImportPage::default() };
            let rest = link(index + 1);
            let command = command::ApplyImportPage { import: 1, index: index as u32, digest: [1; 32], rest, page };
            self.run(Command::ApplyImportPage(Box::new(command)));
        }
        assert_eq!(self.state.imports()[0].applied.subscribers, rows.len() as u64);
    }

    pub(crate) fn wallet(&self, subscriber: u64) -> AccountId {
        let wallet = self.state.select_account(number(subscriber), AccountSelector::Kind(AccountKind::StoredValue));
        wallet.expect("the subscriber was added").id
    }

    pub(crate) fn purchase(
        &self,
        subscriber: u64,
        product: ProductId,
        from: AccountKind,
        kind: PurchaseKind,
    ) -> Command {
        Command::PlaceOrder(command::Purchase {
            msisdn: number(subscriber),
            home: self.state.province(),
            epoch: 0,
            location: self.state.province(),
            product,
            quantity: 1,
            amount: None,
            reference: None,
            account: AccountSelector::Kind(from),
            channel: Channel::App,
            password_check: Some(RIGHT),
            kind,
        })
    }
}

fn imported(subscriber: u64, has_card: bool) -> ImportedSubscriber {
    let account = |funding: Option<FundingSource>| {
        let balance = if funding.is_none() { Money::yuan(900) } else { Money::ZERO };
        ImportedAccount {
            legacy_id: format!("{subscriber}-{:?}", funding.as_ref().map(FundingSource::account_kind)),
            funding,
            frozen_by: None,
            balance,
            cash: balance,
            per_payment_limit: None,
            daily_limit: None,
            opened_on: START.business_day(),
        }
    };
    let card = has_card.then(|| Some(FundingSource::Card(Box::new(card(subscriber)))));
    let hashing = LegacyHashing { scheme: LegacyScheme::Md5SaltLast, salt: [7; 16].into() };
    ImportedSubscriber {
        msisdn: number(subscriber),
        tier: Tier::Basic,
        language: Language::Chinese,
        verifier: PasswordVerifier { pepper: 1, salt: [7; 16], tag: [9; 32], legacy: Some(Box::new(hashing)) },
        identity: Some(identity(subscriber)),
        is_lost: false,
        spent: Money::ZERO,
        spent_in_year: Money::ZERO,
        default_kind: AccountKind::StoredValue,
        accounts: [None, Some(FundingSource::PhoneBill(Billing::Postpaid))]
            .into_iter()
            .chain(card)
            .map(account)
            .collect(),
    }
}

fn identity(subscriber: u64) -> Identity {
    Identity {
        key: PersonKey(scrambled(subscriber)),
        national_code: Some(NationalCode::of_digest(scrambled(subscriber))),
        data: EncryptedIdentity::new(vec![2; CIPHERTEXT_BYTES]),
        valid_until: Some(START.plus_ms(3_000 * DAY_MS).business_day()),
    }
}

fn verification(subscriber: u64) -> Command {
    let identity = identity(subscriber);
    let finding = IdentityFinding::Confirmed(IdentitySource::ALL[..3].to_vec());
    Command::VerifyIdentity(Box::new(command::VerifyIdentity { msisdn: number(subscriber), identity, finding }))
}

fn card(subscriber: u64) -> Card {
    Card {
        bank: "工商银行".into(),
        token: format!("{subscriber:024}"),
        last_four: "1234".into(),
        pre_freeze: false,
        bank_name: None,
    }
}

fn binding(subscriber: u64, verifier: &PasswordVerifier) -> [Command; 2] {
    let msisdn = number(subscriber);
    let card = card(subscriber);
    let confirmation = command::ConfirmBinding {
        msisdn,
        code: 1,
        language: Language::Chinese,
        tier: Tier::Basic,
        verifier: verifier.clone(),
        password_check: RIGHT,
        per_payment_limit: None,
        daily_limit: None,
    };
    [Command::BindCard(command::BindCard { msisdn, card, code: 1 }), Command::ConfirmBinding(confirmation)]
}
