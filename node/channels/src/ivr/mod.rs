//! IVR (interactive voice response, product §2). A voice gateway sends each step of a call and receives the prompts to
//! play and the keys to collect.
//!
//! ```text
//!  step ─▶ local number? ─▶ state (kept by the gateway) + digits ─▶ menu ─▶ Next ──────────────▶ prompts
//!             └─no: names the home province                             └─▶ operation ─▶ after ─────┘
//! ```
//!
//! Nodes store no call state. The idempotency key of an operation is derived from the call id and the step number, so a
//! repeated step gets the same response from any node and is applied once. The calling number is one authentication
//! factor. An account change also needs the payment password, and a purchase needs the code sent by SMS. The domain
//! reports account changes by SMS.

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

/// Account kinds in the order in which one is chosen for freezing or unfreezing.
const ACCOUNT_KINDS: [AccountKind; 3] = [AccountKind::StoredValue, AccountKind::Communication, AccountKind::Bank];

/// The IVR engine: runs the menu and the operations that callers choose.
pub struct Calls {
    context: Context,
    home: Home,
    words: Words,
}

/// Result of one step of a call.
#[derive(Debug, Clone)]
pub struct Stepped {
    /// The prompts and the action that follows them.
    pub next: Next,
    /// The state machine's reply, if the step proposed a command.
    pub reply: Option<Reply>,
}

impl From<Next> for Stepped {
    fn from(next: Next) -> Self {
        Self { next, reply: None }
    }
}

impl Calls {
    /// Creates the engine of a node.
    pub fn new(context: Context) -> Self {
        Self { home: Home::new(context.clone()), words: Words::new(context.clone()), context }
    }

    /// Runs one step of a call. `standing` is `None` for the first step.
    ///
    /// # Errors
    /// [`RequestError::Busy`], [`RequestError::Unavailable`], [`RequestError::Unknown`]: the gateway must repeat the
    /// step.
    pub async fn step(
        &self,
        of: &StepOf<'_>,
        standing: Option<Standing>,
        digits: &str,
    ) -> Result<Stepped, RequestError> {
        let offer = self.offer();
        let input = match standing {
            None => Heard::Next(menu::begin(offer)),
            Some(standing) => menu::hear(standing, digits, offer),
        };
        let stepped = match (input, standing) {
            // The language must be known before a caller is referred to another province.
            (Heard::Next(next), _) if next.prompts_for(Place::Language) => next.into(),
            (Heard::Next(next), _) => self.redirect(of.caller, next.language)?.unwrap_or(next).into(),
            (Heard::Do(operation), Some(standing)) => match self.redirect(of.caller, standing.language)? {
                Some(next) => next.into(),
                None => self.run_operation(of, standing, operation, offer).await?,
            },
            (Heard::Do(_), None) => unreachable!("the first step only prompts"),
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

    /// Returns the final step for a caller that this province does not serve, or `None` for a local subscriber.
    fn redirect(&self, caller: Msisdn, language: Language) -> Result<Option<Next>, RequestError> {
        let wall = LogTime(self.context.seams.clock.wall_ms());
        let home = self.context.replica.read(|state| {
            let plan = state.plan();
            (plan.epoch > 0).then(|| plan.lookup(caller, state.now().max(wall)))
        });
        let home = home.ok_or_else(|| RequestError::Unavailable("no number plan is installed yet".into()))?;
        let home = home.filter(|found| found.operator == Operator::ChinaTelecom).map(|found| found.home);
        let is_here = home == Some(self.context.province);
        Ok((!is_here).then(|| menu::elsewhere(language, home.map(|province| province.to_string()))))
    }

    /// Runs an operation and returns the step that announces its result.
    async fn run_operation(
        &self,
        of: &StepOf<'_>,
        standing: Standing,
        operation: Deed,
        offer: Offer,
    ) -> Result<Stepped, RequestError> {
        match self.execute(of.caller, request(of, operation.name()), operation).await {
            Ok((says, reply)) => Ok(Stepped { next: menu::after(standing, Ok(says), offer), reply }),
            Err(RequestError::Refused { refusal, .. }) => Ok(menu::after(standing, Err(refusal), offer).into()),
            Err(error) => Err(error),
        }
    }

    async fn execute(
        &self,
        caller: Msisdn,
        request: CallerRequest,
        operation: Deed,
    ) -> Result<(Vec<Part>, Option<Reply>), RequestError> {
        match operation {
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
                Ok((confirmation_prompts(&reply.outcome), Some(reply)))
            }
        }
    }

    /// Returns the prompts that read out a subscriber's balances.
    async fn balance(&self, of: Msisdn) -> Result<Vec<Part>, RequestError> {
        let SmsAnswer::Accounts(accounts) = self.words.own_accounts(of).await? else {
            unreachable!("the account query returns accounts")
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

    /// Returns the account to freeze or unfreeze. Falls back to a closed account, so that a step repeated after the
    /// closure is still the same request.
    async fn account(&self, of: Msisdn) -> Result<AccountId, RequestError> {
        let read = move |state: &State| {
            let accounts =
                || ACCOUNT_KINDS.into_iter().filter_map(|kind| state.select_account(of, AccountSelector::Kind(kind)));
            let open = accounts().find(|account| account.status != AccountStatus::Closed);
            open.or_else(|| accounts().next()).map(|account| account.id)
        };
        let found = self.context.replica.read_linearizable(read).await?;
        found.ok_or(RequestError::refused(Refusal::AccountNotFound))
    }
}

impl Next {
    fn prompts_for(&self, place: Place) -> bool {
        matches!(self.then, Then::Collect(standing) if standing.place == place)
    }
}

fn available(amount: Money) -> [Part; 2] {
    [Part::Say(Sentence::Available), Part::Amount(amount)]
}

/// Prompts for the result of a purchase confirmation.
fn confirmation_prompts(outcome: &Outcome) -> Vec<Part> {
    let Outcome::ConfirmationReply(reply) = outcome else { return vec![Part::Say(Sentence::ResultByText)] };
    let sentence = if reply.agreed { Sentence::PurchaseAgreed } else { Sentence::PurchaseRefused };
    let mut says = vec![Part::Say(sentence), Part::Name(reply.title.clone()), Part::Amount(reply.amount)];
    if reply.agreed {
        says.push(Part::Say(Sentence::ResultByText));
    }
    says
}

/// Returns the request of a step, on behalf of the calling subscriber. The digits are not part of its digest, so a step
/// is applied once and its response never changes.
fn request(of: &StepOf<'_>, operation: &str) -> CallerRequest {
    let mut digest = Sha256::new();
    digest.update(b"mpss-ivr-step");
    of.write(|part| digest.update(part));
    let key = u128::from_be_bytes(digest.finalize()[..16].try_into().expect("SHA-256 has 32 bytes"));
    let content = Sha256::new().chain_update(b"mpss-ivr-deed").chain_update(operation).finalize();
    let id = Request { key, content: u64::from_be_bytes(content[..8].try_into().expect("SHA-256 has 32 bytes")) };
    CallerRequest::new(Caller::new(Who::Subscriber(of.caller), Proof::CallingNumber), id)
}
