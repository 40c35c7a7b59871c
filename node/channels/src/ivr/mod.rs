//! IVR (interactive voice response). A voice gateway sends each step of a call and receives the prompts to
//! play and the keys to collect.
//!
//! ```text
//!  step ─▶ local number? ─▶ state (kept by the gateway) + digits ─▶ menu ─▶ Next ──────────────▶ prompts
//!             └─no: names the home province                             └─▶ operation ─▶ after ─────┘
//! ```
//!
//! Nodes store no call state. The idempotency key of an operation is derived from the call id and the step number, so a
//! repeated step gets the same response from any node and is applied once. A calling number can be forged, so the
//! balance and account changes need the payment password, and a purchase needs the code sent by SMS. The domain
//! reports account changes by SMS.

use mpss_core::caller::{AuthMethod, Caller, CallerIdentity, CallerRequest};
use mpss_core::context::Context;
use mpss_core::home::Home;
use mpss_core::request_error::RequestError;
use mpss_core::sms::SmsCommands;
use mpss_domain::accounts::Language;
use mpss_domain::sms::reply::SmsReply;
use mpss_domain::{
    AccountId, AccountKind, AccountSelector, AccountStatus, LogTime, Money, Msisdn, Operator, Outcome, Reply, Request,
    State,
};
use sha2::{Digest, Sha256};

pub mod menu;
pub mod prompts;
pub mod token;
pub mod voicexml;

#[cfg(test)]
mod tests;

use menu::{AccountAction, CallOperation, CallState, CallStep, InputResult, MenuOptions, MenuPosition, NextAction};
use prompts::{PromptPart, Sentence};
use token::StepId;

/// Account kinds in the order in which one is chosen for freezing or unfreezing.
const ACCOUNT_KINDS: [AccountKind; 3] = [AccountKind::StoredValue, AccountKind::Communication, AccountKind::Bank];

/// The IVR engine: runs the menu and the operations that callers choose.
pub struct IvrEngine {
    context: Context,
    home: Home,
    inbound_sms: SmsCommands,
}

/// Result of one step of a call.
#[derive(Debug, Clone)]
pub struct StepResult {
    /// The prompts and the action that follows them.
    pub next: CallStep,
    /// The state machine's reply, if the step proposed a command.
    pub reply: Option<Reply>,
}

impl From<CallStep> for StepResult {
    fn from(next: CallStep) -> Self {
        Self { next, reply: None }
    }
}

impl IvrEngine {
    /// Creates the engine of a node.
    pub fn new(context: Context) -> Self {
        Self { home: Home::new(context.clone()), inbound_sms: SmsCommands::new(context.clone()), context }
    }

    /// Runs one step of a call. `call_state` is `None` for the first step.
    ///
    /// # Errors
    /// [`RequestError::Busy`], [`RequestError::Unavailable`], [`RequestError::Unknown`]: the gateway must repeat the
    /// step.
    pub async fn step(
        &self,
        of: &StepId<'_>,
        call_state: Option<CallState>,
        digits: &str,
    ) -> Result<StepResult, RequestError> {
        let options = self.offer();
        let input = match call_state {
            None => InputResult::CallStep(menu::first_step(options)),
            Some(call_state) => menu::handle_input(call_state, digits, options),
        };
        let result = match (input, call_state) {
            // The language must be known before a caller is referred to another province.
            (InputResult::CallStep(next), _) if next.prompts_for(MenuPosition::Language) => next.into(),
            (InputResult::CallStep(next), _) => self.redirect(of.caller, next.language)?.unwrap_or(next).into(),
            (InputResult::Run(operation), Some(call_state)) => match self.redirect(of.caller, call_state.language)? {
                Some(next) => next.into(),
                None => self.run_operation(of, call_state, operation, options).await?,
            },
            (InputResult::Run(_), None) => unreachable!("the first step only prompts"),
        };
        if of.step < self.context.settings.ivr.call_steps_max {
            return Ok(result);
        }
        Ok(StepResult { next: menu::end_at_step_limit(result.next), ..result })
    }

    fn offer(&self) -> MenuOptions {
        let settings = &self.context.settings.ivr;
        let language = match settings.languages.as_str() {
            "chinese" => Some(Language::Chinese),
            "english" => Some(Language::English),
            _ => None,
        };
        MenuOptions { language, operator: !settings.operator.is_empty(), attempts_max: settings.entry_attempts_max }
    }

    /// Returns the final step for a caller that this province does not serve, or `None` for a local subscriber.
    fn redirect(&self, caller: Msisdn, language: Language) -> Result<Option<CallStep>, RequestError> {
        let wall = LogTime(self.context.env.clock.wall_ms());
        let home = self.context.replica.read(|state| {
            let plan = state.plan();
            (plan.epoch > 0).then(|| plan.lookup(caller, state.now().max(wall)))
        });
        let home = home.ok_or_else(|| RequestError::Unavailable("no number plan is installed yet".into()))?;
        let home = home.filter(|found| found.operator == Operator::ChinaTelecom).map(|found| found.home);
        let is_here = home == Some(self.context.province);
        Ok((!is_here).then(|| menu::refer_to_home(language, home.map(|province| province.to_string()))))
    }

    /// Runs an operation and returns the step that announces its result.
    async fn run_operation(
        &self,
        of: &StepId<'_>,
        call_state: CallState,
        operation: CallOperation,
        options: MenuOptions,
    ) -> Result<StepResult, RequestError> {
        match self.execute(of.caller, request(of, operation.name()), operation).await {
            Ok((prompts, reply)) => {
                Ok(StepResult { next: menu::after_operation(call_state, Ok(prompts), options), reply })
            }
            Err(RequestError::Refused { refusal, .. }) => {
                Ok(menu::after_operation(call_state, Err(refusal), options).into())
            }
            Err(error) => Err(error),
        }
    }

    async fn execute(
        &self,
        caller: Msisdn,
        request: CallerRequest,
        operation: CallOperation,
    ) -> Result<(Vec<PromptPart>, Option<Reply>), RequestError> {
        match operation {
            CallOperation::Account(action, password) => {
                let (sentence, reply) = match (action, self.account(caller).await?) {
                    (AccountAction::Freeze, Some(account)) => {
                        (Sentence::AccountFrozen, self.home.freeze(request, account, password, None).await?)
                    }
                    (AccountAction::Unfreeze, Some(account)) => {
                        (Sentence::AccountUnfrozen, self.home.unfreeze(request, account, password).await?)
                    }
                    // For a number without an account, every password is wrong.
                    (AccountAction::Balance, _) | (_, None) => {
                        let reply = self.home.check_password(request, caller, password).await?;
                        return Ok((self.balance(caller).await?, Some(reply)));
                    }
                };
                Ok((vec![PromptPart::Say(sentence)], Some(reply)))
            }
            CallOperation::Confirm { code, agreed } => {
                let reply = self.home.confirm(request, caller, None, code, agreed).await?;
                Ok((confirmation_prompts(&reply.outcome), Some(reply)))
            }
        }
    }

    /// Returns the prompts that read out a subscriber's balances.
    async fn balance(&self, of: Msisdn) -> Result<Vec<PromptPart>, RequestError> {
        let SmsReply::Accounts(accounts) = self.inbound_sms.own_accounts(of).await? else {
            unreachable!("the account query returns accounts")
        };
        let mut prompts = Vec::new();
        for account in &accounts {
            prompts.push(PromptPart::Say(match account.kind {
                AccountKind::StoredValue => Sentence::AccountVirtual,
                AccountKind::Communication => Sentence::AccountCommunication,
                AccountKind::Bank => Sentence::AccountBank,
            }));
            prompts.push(PromptPart::Say(match account.status {
                AccountStatus::Pending => Sentence::StatusPending,
                AccountStatus::Active => Sentence::StatusActive,
                AccountStatus::Frozen { .. } | AccountStatus::Closed => Sentence::StatusFrozen,
            }));
            prompts.extend(account.balance.into_iter().flat_map(available));
        }
        Ok(if prompts.is_empty() { vec![PromptPart::Say(Sentence::NoAccounts)] } else { prompts })
    }

    /// Returns the account to freeze or unfreeze. Falls back to a closed account, so that a step repeated after the
    /// closure is still the same request.
    async fn account(&self, of: Msisdn) -> Result<Option<AccountId>, RequestError> {
        let read = move |state: &State| {
            let accounts =
                || ACCOUNT_KINDS.into_iter().filter_map(|kind| state.select_account(of, AccountSelector::Kind(kind)));
            let open = accounts().find(|account| account.status != AccountStatus::Closed);
            open.or_else(|| accounts().next()).map(|account| account.id)
        };
        Ok(self.context.replica.read_linearizable(read).await?)
    }
}

impl CallStep {
    fn prompts_for(&self, position: MenuPosition) -> bool {
        matches!(self.action, NextAction::Collect(call_state) if call_state.position == position)
    }
}

fn available(amount: Money) -> [PromptPart; 2] {
    [PromptPart::Say(Sentence::Available), PromptPart::Amount(amount)]
}

/// Prompts for the result of a purchase confirmation.
fn confirmation_prompts(outcome: &Outcome) -> Vec<PromptPart> {
    let Outcome::ConfirmationReply(reply) = outcome else { return vec![PromptPart::Say(Sentence::ResultBySms)] };
    let sentence = if reply.agreed { Sentence::PurchaseAgreed } else { Sentence::PurchaseRefused };
    let mut prompts =
        vec![PromptPart::Say(sentence), PromptPart::Name(reply.title.clone()), PromptPart::Amount(reply.amount)];
    if reply.agreed {
        prompts.push(PromptPart::Say(Sentence::ResultBySms));
    }
    prompts
}

/// Returns the request of a step, on behalf of the calling subscriber. The digits are not part of its digest, so a step
/// is applied once and its response never changes.
fn request(of: &StepId<'_>, operation: &str) -> CallerRequest {
    let mut digest = Sha256::new();
    digest.update(b"mpss-ivr-step");
    of.write(|part| digest.update(part));
    let key = u128::from_be_bytes(digest.finalize()[..16].try_into().expect("SHA-256 has 32 bytes"));
    let content = Sha256::new().chain_update(b"mpss-ivr-operation").chain_update(operation).finalize();
    let id = Request { key, content: u64::from_be_bytes(content[..8].try_into().expect("SHA-256 has 32 bytes")) };
    CallerRequest::new(Caller::new(CallerIdentity::Subscriber(of.caller), AuthMethod::CallingNumber), id)
}
