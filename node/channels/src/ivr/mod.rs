//! IVR (interactive voice response). A voice gateway sends each step of a call and receives the prompts to
//! play and the keys to collect.
//!
//! ```text
//!  step ─▶ local number? ─▶ state (kept by the gateway) + digits ─▶ menu ─▶ Next ──────────────▶ prompts
//!             └─no: transfer to the call centre                         └─▶ operation ─▶ after ─────┘
//! ```
//!
//! Nodes store no call state. The idempotency key of an operation is derived from the call id and the step number, so a
//! repeated step gets the same response from any node and is applied once. A calling number can be forged, so every
//! operation on an account needs the payment password, a code sent by SMS or the PIN of a recharge card. The domain
//! reports account changes by SMS.

use mpss_core::caller::{AuthMethod, Caller, CallerIdentity, CallerRequest};
use mpss_core::context::Context;
use mpss_core::home::Home;
use mpss_core::request_error::RequestError;
use mpss_core::self_service::{OperationResult, Requester, SelfService, home_province};
use mpss_domain::accounts::Language;
use mpss_domain::sms::reply::SmsReply;
use mpss_domain::support::work_orders::CallTarget;
use mpss_domain::{Channel, Command, Msisdn, Outcome, ProvinceId, Reply, Request, WorkOrderId, command};
use sha2::{Digest, Sha256};

pub mod functions;
pub mod menu;
pub mod prompts;
mod results;
pub mod token;
pub mod voicexml;

#[cfg(test)]
mod tests;

use functions::CallOperation;
use menu::{CallState, CallStep, InputResult, MenuOptions, MenuPosition, NextAction};
use prompts::{PromptPart, Sentence};
use token::StepId;

/// The IVR engine: runs the menu and the operations that callers choose.
pub struct IvrEngine {
    context: Context,
    home: Home,
    service: SelfService,
}

/// Result of one step of a call.
#[derive(Debug, Clone)]
pub struct StepResult {
    /// The prompts and the action that follows them.
    pub next: CallStep,
    /// The state machine's reply, if the step proposed a command.
    pub reply: Option<Reply>,
    /// The work order of a call that has asked for an agent.
    pub work_order: Option<WorkOrderId>,
    /// The extension to which a transfer goes; `None` for the call centre.
    pub extension: Option<String>,
}

/// The origin of a call.
enum Calling {
    /// A number of this province.
    Local(Msisdn),
    /// A number of this operator in another province.
    Visitor(ProvinceId),
    /// Another operator's number, a fixed line, or a withheld number.
    Stranger,
}

impl From<CallStep> for StepResult {
    fn from(next: CallStep) -> Self {
        Self { next, reply: None, work_order: None, extension: None }
    }
}

impl IvrEngine {
    /// Creates the engine of a node.
    pub fn new(context: Context) -> Self {
        Self { home: Home::new(context.clone()), service: SelfService::new(context.clone()), context }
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
        let result = match (self.identify(of.caller)?, input) {
            (Calling::Stranger, input) if options.operator => menu::transfer(input.language()).into(),
            // The language must be known before a caller is referred elsewhere.
            (_, InputResult::CallStep(next)) if next.prompts_for(MenuPosition::Language) => next.into(),
            (Calling::Stranger, input) => menu::turn_away(input.language()).into(),
            (Calling::Visitor(home), input) => menu::refer_to_home(input.language(), home, options).into(),
            (Calling::Local(caller), InputResult::CallStep(next)) if next.action == NextAction::Transfer => {
                Box::pin(self.route_call(of, caller, next, options)).await
            }
            (Calling::Local(_), InputResult::CallStep(next)) => next.into(),
            (Calling::Local(caller), InputResult::Run(call_state, operation)) => {
                self.run_operation(of, caller, call_state, operation, options).await?
            }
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

    fn identify(&self, caller: Option<Msisdn>) -> Result<Calling, RequestError> {
        let Some(caller) = caller else { return Ok(Calling::Stranger) };
        if self.context.replica.read(|state| state.plan().epoch) == 0 {
            return Err(RequestError::Unavailable("no number plan is installed yet".into()));
        }
        Ok(match home_province(&self.context, caller) {
            Some(home) if home == self.context.province => Calling::Local(caller),
            Some(home) => Calling::Visitor(home),
            None => Calling::Stranger,
        })
    }

    /// Opens the work order of a call that asks for an agent. Returns `transfer` with its destination, or else the
    /// promise of a call-back, followed by the main menu.
    async fn route_call(
        &self,
        of: &StepId<'_>,
        caller: Msisdn,
        transfer: CallStep,
        options: MenuOptions,
    ) -> StepResult {
        let command = Command::RequestCall(command::RequestCall { msisdn: caller });
        let reply = self.context.propose(&request(of, caller, "RequestCall"), command).await.ok();
        // Callers need a person most when the province cannot commit, so any failure leads to the call centre.
        let Some(Outcome::CallRouted(routing)) = reply.as_ref().map(|reply| reply.outcome.clone()) else {
            return transfer.into();
        };
        let (next, extension) = match routing.target {
            CallTarget::Agent(extension) => (transfer, Some(extension)),
            CallTarget::CallCentre => (transfer, None),
            CallTarget::CallBack(due) => {
                let promise = vec![
                    PromptPart::Say(Sentence::CallBack),
                    PromptPart::Date(due.business_day()),
                    PromptPart::Time(due),
                ];
                let at_menu = CallState::at(MenuPosition::Menu, transfer.language);
                (menu::after_operation(at_menu, Ok(promise), options), None)
            }
        };
        StepResult { next, reply, work_order: Some(routing.work_order), extension }
    }

    /// Runs an operation and returns the step that announces its result.
    async fn run_operation(
        &self,
        of: &StepId<'_>,
        caller: Msisdn,
        mut call_state: CallState,
        operation: CallOperation,
        options: MenuOptions,
    ) -> Result<StepResult, RequestError> {
        let function = operation.function;
        let (mut reply, say) = (None, PromptPart::Say);
        let result = match self.execute(of, caller, call_state.language, operation).await {
            Ok(OperationResult::Applied(applied)) => {
                let prompts = results::of_change(function, &applied.outcome);
                reply = Some(applied);
                Ok(prompts)
            }
            Ok(OperationResult::Reply(SmsReply::Unavailable)) => Err(say(Sentence::Unavailable)),
            Ok(OperationResult::Reply(response)) => {
                if let SmsReply::Offer(offer) = &response {
                    // The signed state carries the price that the caller hears to the order.
                    call_state.entered.amount = offer.price;
                }
                Ok(results::of_reply(&response))
            }
            Ok(OperationResult::NotBought { refusal, .. }) | Err(RequestError::Refused { refusal, .. }) => {
                Err(PromptPart::Refused(refusal))
            }
            Err(RequestError::Malformed { code: "weak_password", .. }) => Err(say(Sentence::WeakPassword)),
            Err(error) => return Err(error),
        };
        Ok(StepResult { reply, ..StepResult::from(menu::after_operation(call_state, result, options)) })
    }

    async fn execute(
        &self,
        of: &StepId<'_>,
        caller: Msisdn,
        language: Language,
        CallOperation { function, operation, password }: CallOperation,
    ) -> Result<OperationResult, RequestError> {
        let request = request(of, caller, &format!("{function:?}"));
        if let Some(password) = password {
            Box::pin(self.home.check_password(request.clone(), caller, password)).await?;
        }
        let by = Requester { msisdn: caller, language, channel: Channel::Ivr, received_in: self.context.province };
        self.service.execute(by, request, operation).await
    }
}

impl CallStep {
    fn prompts_for(&self, position: MenuPosition) -> bool {
        matches!(self.action, NextAction::Collect(call_state) if call_state.position == position)
    }
}

/// Returns the request of a step, on behalf of the calling subscriber. The digits are not part of its digest, so a step
/// is applied once and its response never changes.
fn request(of: &StepId<'_>, caller: Msisdn, operation: &str) -> CallerRequest {
    let mut digest = Sha256::new();
    digest.update(b"mpss-ivr-step");
    of.write(|part| digest.update(part));
    let key = u128::from_be_bytes(digest.finalize()[..16].try_into().expect("SHA-256 has 32 bytes"));
    let content = Sha256::new().chain_update(b"mpss-ivr-operation").chain_update(operation).finalize();
    let id = Request { key, content: u64::from_be_bytes(content[..8].try_into().expect("SHA-256 has 32 bytes")) };
    let caller = Caller::new(CallerIdentity::Subscriber(caller), AuthMethod::CallingNumber);
    // The calling number of a voice call can be forged.
    CallerRequest::new(Caller { proven_number: None, ..caller }, id)
}
