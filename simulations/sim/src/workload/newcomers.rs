//! Further subscribers, who are imported from another system, or who open a wallet and take its money out again.

use std::time::Duration;

use mpss_client::compliance::persons::{PersonDocumentRequest, verify_identity};
use mpss_client::{OpenAccountRequest, Request, WithdrawRequest, endpoints};
use mpss_core::amount::yuan;
use mpss_core::staff::built_in::{self, AGENT};
use mpss_domain::command::{ApplyImportPage, StartImport};
use mpss_domain::migration::{CHAIN_END, ImportPage, ImportSummary, ImportedAccount, ImportedSubscriber, chain_link};
use mpss_domain::{AccountId, AccountKind, Command, LogTime, Money, Msisdn, State};
use mpss_partners::identity::Citizen;
use mpss_routing::subscribers_of;
use mpss_runtime::{Clock, Random};
use mpss_server::development::authorization;
use serde_json::json;

use super::api_session::{Body, ClientRequest, ClientResponse};
use super::client::STAFF;
use super::compliance::id_number;
use super::finance::{FinanceWorkload, MAKER};
use super::fixtures::{PASSWORD, SimSubscriber};
use super::flows::Flow;
use super::subscriber::SubscriberWorkload;
use crate::country::number_plan;
use crate::external::ISMP_KEY;
use crate::oracle::compliance::NAME;
use crate::world::SeededRandom;

/// The positions among a province's numbers that newcomers have; after those of the attackers' victims.
const POSITIONS: [u64; 2] = [30_000, 1_000_000];
/// The money with which a newcomer starts, in fen.
pub(super) const BALANCE: i64 = 3_000;
/// The operator who imports.
const OPERATOR: &str = "wei";
/// Time in which an order is delivered and an SMS arrives if there is no fault.
pub(super) const SETTLING: Duration = Duration::from_millis(700);

impl SubscriberWorkload {
    fn new_number(&self, random: &SeededRandom) -> Msisdn {
        let position = random.between(POSITIONS[0], POSITIONS[1]);
        subscribers_of(&number_plan(), self.me.home).at(position).expect("a province has a million numbers")
    }

    /// Has a newcomer open a wallet here and buy. Returns `None` if that fails, or if the UPP keeps all wallets.
    pub(super) async fn newcomer(&self, key: &str, random: &SeededRandom) -> Option<Box<Self>> {
        if self.session.country().plan().upp_accounts.contains(&self.me.home) {
            return None;
        }
        let msisdn = self.new_number(random).to_string();
        let open = endpoints::open_account(&OpenAccountRequest::new(&msisdn, "virtual", PASSWORD));
        let account = self.as_staff(&format!("{key}-open"), &open).await?.text("account_id");
        self.as_staff(&format!("{key}-cash"), &endpoints::top_up_in_cash(&account, &yuan(BALANCE))).await?;
        let me = SimSubscriber { msisdn, home: self.me.home, account };
        let mut newcomer = Box::new(Self::new(self.session.clone(), me, self.fixtures.clone(), self.rules.clone()));
        Box::pin(newcomer.buy(Flow::National, &format!("{key}-buy"), random)).await;
        self.session.country().clock().sleep(SETTLING).await;
        Some(newcomer)
    }

    /// Has a newcomer take money out in one of four ways. A refund of the purchase follows.
    pub(super) async fn leave(&self, key: &str, random: &SeededRandom) -> Option<()> {
        let mut leaver = Box::pin(self.newcomer(key, random)).await?;
        let close = endpoints::close_account(&leaver.me.account, PASSWORD);
        let way = random.below(4);
        if way < 2 && !Box::pin(leaver.bind_card(key, random)).await {
            return None;
        }
        match way {
            0 => drop(leaver.send(Flow::Leave, self.me.home, key, &close).await),
            1 => drop(Box::pin(leaver.withdraw(key, random)).await),
            2 => {
                let (name, value) = authorization(AGENT.token);
                self.as_staff(key, &close.with_field("pay_out", true).header(&name, value)).await;
            }
            _ => drop(Box::pin(leaver.lose_line(key)).await),
        }
        Box::pin(leaver.return_order(Flow::Refund, &format!("{key}-refund"), random)).await;
        Some(())
    }

    /// Sends a request of staff to the home province. Returns `None` unless it succeeds.
    pub(super) async fn as_staff<T>(&self, key: &str, request: &Request<T>) -> Option<ClientResponse> {
        let addressed = ClientRequest::new(STAFF, Flow::Leave.name(), self.me.home, key, request);
        // A JSON body alone would lose the headers.
        let addressed = ClientRequest { body: Body::Prepared(request.cast()), ..addressed };
        Box::pin(self.session.send(&addressed)).await.filter(ClientResponse::is_success)
    }

    /// Proves the subscriber's identity, and withdraws to the card with the code of an SMS.
    async fn withdraw(&self, key: &str, random: &SeededRandom) -> Option<()> {
        let country = self.session.country();
        let SimSubscriber { msisdn, home, account } = &self.me;
        let draw = |low, high| usize::try_from(random.between(low, high)).unwrap_or(1);
        let id_number = id_number(draw(1, 28), draw(0, 999));
        let citizen = Citizen { name: NAME.to_owned(), sources: 3, msisdns: vec![msisdn.clone()], valid_until: None };
        country.rails().identity().set_citizen(&id_number, citizen);
        let document =
            PersonDocumentRequest { full_name: NAME.into(), id_number: id_number.as_str().into(), valid_until: None };
        self.send(Flow::Leave, *home, &format!("{key}-verify"), &verify_identity(msisdn, &document)).await?;

        let body =
            WithdrawRequest { amount: yuan(BALANCE / 2).into(), payment_password: PASSWORD.into(), sms_code: None };
        let withdrawal = endpoints::withdraw_balance(account, &body);
        self.send(Flow::Leave, *home, &format!("{key}-code"), &withdrawal).await?;
        country.clock().sleep(SETTLING).await;
        let sms = country.smsc().model.messages_to(msisdn).pop()?;
        let code = sms.split(|letter: char| !letter.is_ascii_digit()).find(|digits| digits.len() == 6)?;
        self.send(Flow::Leave, *home, key, &withdrawal.with_field("sms_code", code)).await.map(drop)
    }

    /// Has the ISMP terminate the line, after which the former owner claims cash.
    pub(super) async fn lose_line(&self, key: &str) -> Option<()> {
        let event = json!({ "msisdn": self.me.msisdn, "event": "terminated", "sequence": 1 });
        let report: Request = Request::post("/v1/ismp/line-events", event);
        self.as_staff(&format!("{key}-line"), &report.signed(&ISMP_KEY)).await?;
        // The money of a wallet at the UPP moves to a new one.
        let id: AccountId = self.me.account.parse().ok()?;
        let find = |state: &State| {
            let wallet = state.former_owner_of(id)?.wallet;
            (wallet == id || !state.account(id)?.available.is_positive()).then_some(wallet)
        };
        let wallet = self.wait_for(self.me.home, find).await.unwrap_or(id);
        let claim = json!({ "amount": yuan(BALANCE / 2), "to": format!("agent:{}", AGENT.name) });
        let claim: Request = Request::post(format!("/v1/accounts/{wallet}/claims"), claim);
        self.as_staff(key, &claim).await.map(drop)
    }

    /// Imports a subscriber with a balance, and applies the page twice. The commands are proposed at a node.
    pub(super) async fn import(&self, key: &str, random: &SeededRandom) -> Option<()> {
        let own: Msisdn = self.me.msisdn.parse().expect("a number");
        let read = |state: &State| Some((state.subscriber(own)?.clone(), state.now()));
        let (template, now) = self.wait_for(self.me.home, read).await?;
        let account = ImportedAccount {
            legacy_id: key.to_owned(),
            funding: None,
            frozen_by: None,
            balance: Money::fen(BALANCE),
            cash: Money::ZERO,
            per_payment_limit: None,
            daily_limit: None,
            opened_on: now.business_day(),
        };
        let row = ImportedSubscriber {
            msisdn: self.new_number(random),
            tier: template.tier,
            language: template.language,
            verifier: template.credential.verifier.clone(),
            identity: None,
            is_lost: false,
            spent: Money::ZERO,
            spent_in_year: Money::ZERO,
            default_kind: AccountKind::StoredValue,
            accounts: vec![account],
        };
        let mut digest = [0; 32];
        random.fill(&mut digest);
        let summary = ImportSummary {
            source: built_in::name("legacy"),
            cut_off: LogTime(now.0 - 1),
            manifest: digest,
            files: Vec::new(),
            sp_file: None,
            totals: row.totals(),
            pages: 1,
            chain: chain_link(&digest, &CHAIN_END),
        };
        let staff = FinanceWorkload::new(&self.session, self.me.home);
        let start = Command::StartImport(Box::new(StartImport { summary }));
        Box::pin(staff.execute_as([OPERATOR, MAKER], key, start)).await?;
        let find = |state: &State| Some(state.imports().iter().find(|row| row.summary.manifest == digest)?.number);
        let import = self.wait_for(self.me.home, find).await?;
        let page = ImportPage { ports: Vec::new(), subscribers: vec![row], sps: Vec::new() };
        let page =
            Command::ApplyImportPage(Box::new(ApplyImportPage { import, index: 0, digest, rest: CHAIN_END, page }));
        for attempt in 0..2 {
            Box::pin(staff.propose_as(OPERATOR, &format!("{key}-{attempt}"), page.clone())).await;
        }
        Some(())
    }
}
