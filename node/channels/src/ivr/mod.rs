//! IVR (interactive voice response; product §2: operations by IVR): a gateway brings each step of a call, and is told
//! which prompts to play and which keys to collect.
//!
//! ```text
//!  step ─▶ whose number? ─▶ state (of the gateway's keeping) + digits ─▶ menu ─▶ Next ──────────────▶ said
//!             └─no: says where                                             └─▶ Deed ─▶ Home ─▶ after ─┘
//! ```
//!
//! Nothing of a call is kept here. Whatever is done because of a step is done under the id of the call and the step's number,
//! so that a step which comes again, because our answer was lost, gets the same answer and does nothing again, at whichever
//! node it comes in. That a subscriber calls from the line is one factor; what changes an account needs the payment
//! password as well, as on the web; a purchase needs the code that was texted. Account changes are told by text as well,
//! by the rules themselves.

use mpss_core::caller::{Caller, CallerRequest, Proof, Who};
use mpss_core::context::Context;
use mpss_core::home::Home;
use mpss_core::request_error::RequestError;
use mpss_core::sms::Words;
use mpss_domain::accounts::Language;
use mpss_domain::sms::answer::SmsAnswer;
use mpss_domain::{
    AccountId, AccountKind, AccountSelector, AccountStatus, LogTime, Money, Msisdn, Operator, Outcome, Refusal, Reply,
    Request, State,
};
use sha2::{Digest, Sha256};

pub mod menu;
pub mod prompts;
pub mod token;
pub mod voicexml;

#[cfg(test)]
mod tests;

use menu::{Deed, Heard, Next, Offer, Place, Standing, Switch, Then};
use prompts::{Part, Sentence};
use token::StepOf;

/// Accounts to freeze or unfreeze: the first kind that exists.
const USUAL: [AccountKind; 3] = [AccountKind::StoredValue, AccountKind::Communication, AccountKind::Bank];

/// The IVR (interactive voice response) engine. Cheap to share.
pub struct Calls {
    context: Context,
    home: Home,
    words: Words,
}

/// Result of one step of a call.
#[derive(Debug, Clone)]
pub struct Stepped {
    /// Prompts, and how the call continues.
    pub next: Next,
    /// The log's reply, when something was done.
    pub reply: Option<Reply>,
}

impl From<Next> for Stepped {
    fn from(next: Next) -> Self {
        Self { next, reply: None }
    }
}

impl Calls {
    pub fn new(context: Context) -> Self {
        Self { home: Home::new(context.clone()), words: Words::new(context.clone()), context }
    }

    /// One step of a call: where it stands, `None` for the first, and what was entered.
    ///
    /// # Errors
    /// [`RequestError::Busy`], [`RequestError::Unavailable`], [`RequestError::Unknown`]: the same step is to come again.
    pub async fn step(
        &self,
        of: &StepOf<'_>,
        standing: Option<Standing>,
        digits: &str,
    ) -> Result<Stepped, RequestError> {
        let offer = self.offer();
        let heard = match standing {
            None => Heard::Next(menu::begin(offer)),
            Some(standing) => menu::hear(standing, digits, offer),
        };
        let stepped = match (heard, standing) {
            // In which language it is told where to call has to be known first.
            (Heard::Next(next), _) if next.asks_for(Place::Language) => next.into(),
            (Heard::Next(next), _) => self.stranger(of.caller, next.language)?.unwrap_or(next).into(),
            (Heard::Do(deed), Some(standing)) => match self.stranger(of.caller, standing.language)? {
                Some(next) => next.into(),
                None => self.carry_out(of, standing, deed, offer).await?,
            },
            (Heard::Do(_), None) => unreachable!("a call begins with a question"),
        };
        if of.step < self.context.settings.ivr.call_steps_max {
            return Ok(stepped);
        }
        Ok(Stepped { next: menu::cut_off(stepped.next), ..stepped })
    }

    fn offer(&self) -> Offer {
        let settings = &self.context.settings.ivr;
        let language = match settings.languages.as_str() {
            "chinese" => Some(Language::Chinese),
            "english" => Some(Language::English),
            _ => None,
        };
        Offer { language, operator: !settings.operator.is_empty(), tries_max: settings.entry_tries_max }
    }

    /// Prompts for a caller whose home province is another one.
    fn stranger(&self, caller: Msisdn, language: Language) -> Result<Option<Next>, RequestError> {
        let wall = LogTime(self.context.seams.clock.wall_ms());
        let home = self.context.replica.read(|state| {
            let plan = state.plan();
            (plan.epoch > 0).then(|| plan.lookup(caller, state.now().max(wall)))
        });
        let home = home.ok_or_else(|| RequestError::Unavailable("no number plan is in force yet".into()))?;
        let home = home.filter(|found| found.operator == Operator::ChinaTelecom).map(|found| found.home);
        let is_here = home == Some(self.context.province);
        Ok((!is_here).then(|| menu::elsewhere(language, home.map(|province| province.to_string()))))
    }

    /// Does something and says what it came to.
    async fn carry_out(
        &self,
        of: &StepOf<'_>,
        standing: Standing,
        deed: Deed,
        offer: Offer,
    ) -> Result<Stepped, RequestError> {
        match self.act(of.caller, request(of, deed.name()), deed).await {
            Ok((says, reply)) => Ok(Stepped { next: menu::after(standing, Ok(says), offer), reply }),
            Err(RequestError::Refused { refusal, .. }) => Ok(menu::after(standing, Err(refusal), offer).into()),
            Err(error) => Err(error),
        }
    }

    async fn act(
        &self,
        caller: Msisdn,
        request: CallerRequest,
        deed: Deed,
    ) -> Result<(Vec<Part>, Option<Reply>), RequestError> {
        match deed {
            Deed::Balance => Ok((self.balance(caller).await?, None)),
            Deed::Switch(switch, password) => {
                let account = self.account(caller).await?;
                let (sentence, reply) = match switch {
                    Switch::Freeze => {
                        (Sentence::AccountFrozen, self.home.freeze(request, account, password, None).await?)
                    }
                    Switch::Thaw => (Sentence::AccountThawed, self.home.unfreeze(request, account, password).await?),
                };
                Ok((vec![Part::Say(sentence)], Some(reply)))
            }
            Deed::Confirm { code, agreed } => {
                let reply = self.home.confirm(request, caller, code, agreed).await?;
                Ok((word_of(&reply.outcome), Some(reply)))
            }
        }
    }

    /// Reads out a subscriber's balances.
    async fn balance(&self, of: Msisdn) -> Result<Vec<Part>, RequestError> {
        let SmsAnswer::Accounts(accounts) = self.words.own_accounts(of).await? else {
            unreachable!("accounts are answered with accounts")
        };
        let mut says = Vec::new();
        for account in &accounts {
            says.push(Part::Say(match account.kind {
                AccountKind::StoredValue => Sentence::AccountVirtual,
                AccountKind::Communication => Sentence::AccountCommunication,
                AccountKind::Bank => Sentence::AccountBank,
            }));
            says.push(Part::Say(match account.status {
                AccountStatus::Pending => Sentence::StatusPending,
                AccountStatus::Active => Sentence::StatusActive,
                AccountStatus::Frozen { .. } | AccountStatus::Closed => Sentence::StatusFrozen,
            }));
            says.extend(account.balance.into_iter().flat_map(available));
        }
        Ok(if says.is_empty() { vec![Part::Say(Sentence::NoAccounts)] } else { says })
    }

    /// The account that is frozen or unfrozen. One that was closed is taken when there is no other, so that a step
    /// which comes again after that is still the same request.
    async fn account(&self, of: Msisdn) -> Result<AccountId, RequestError> {
        let look = move |state: &State| {
            let mine = || USUAL.into_iter().filter_map(|kind| state.select_account(of, AccountSelector::Kind(kind)));
            let open = mine().find(|account| account.status != AccountStatus::Closed);
            open.or_else(|| mine().next()).map(|account| account.id)
        };
        let found = self.context.replica.read_linearizable(look).await?;
        found.ok_or(RequestError::refused(Refusal::AccountNotFound))
    }
}

impl Next {
    fn asks_for(&self, place: Place) -> bool {
        matches!(self.then, Then::Collect(standing) if standing.place == place)
    }
}

fn available(amount: Money) -> [Part; 2] {
    [Part::Say(Sentence::Available), Part::Amount(amount)]
}

/// Prompts for the result of a purchase confirmation.
fn word_of(outcome: &Outcome) -> Vec<Part> {
    let Outcome::ConfirmationReply(word) = outcome else { return vec![Part::Say(Sentence::ResultByText)] };
    let sentence = if word.agreed { Sentence::PurchaseAgreed } else { Sentence::PurchaseRefused };
    let mut says = vec![Part::Say(sentence), Part::Name(word.title.clone()), Part::Amount(word.amount)];
    if word.agreed {
        says.push(Part::Say(Sentence::ResultByText));
    }
    says
}

/// The request for what is done because of a step, asked for by the subscriber who calls. What was entered is no part of
/// it: a step is done once, and the answer to it stays what it was.
fn request(of: &StepOf<'_>, deed: &str) -> CallerRequest {
    let mut digest = Sha256::new();
    digest.update(b"mpss-ivr-step");
    of.write(|part| digest.update(part));
    let key = u128::from_be_bytes(digest.finalize()[..16].try_into().expect("SHA-256 has 32 bytes"));
    let content = Sha256::new().chain_update(b"mpss-ivr-deed").chain_update(deed).finalize();
    let id = Request { key, content: u64::from_be_bytes(content[..8].try_into().expect("SHA-256 has 32 bytes")) };
    CallerRequest::new(Caller::new(Who::Subscriber(of.caller), Proof::CallingNumber), id)
}
