//! Script steps for line events and withdrawals.
//!
//! ```text
//! line alice terminated sequence=1          also new_owner, new_sim, and new_number with to=18900000002
//! claim alice amount=10.00 to=bob           or agent=counter, or holder=alice; from a former owner's last wallet, unless `exactly`
//! withdraw-balance alice amount=10.00       has the code 111111 sent; `code=111111` enters it
//! ```

use mpss_domain::Command;
use mpss_domain::command::{ClaimBalance, ClaimPayee, LineEvent, RecordLineEvent, SmsCode, Withdraw};

use super::Runner;
use super::accounting::payout_account;
use super::step::ScriptStep;

impl Runner {
    pub(super) fn line_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        if step.keyword == "withdraw-balance" {
            let account = self.account(step.name(0)?)?;
            let msisdn = self.state.account(account).ok_or("there is no such account")?.msisdn;
            let code = match step.get("code") {
                Some(code) => SmsCode::Entered(code.parse().map_err(|_| "code is a number")?),
                None => SmsCode::New(111_111),
            };
            let password_check = self.password_check(step, msisdn);
            return Ok(Command::Withdraw(Withdraw { account, amount: step.money("amount")?, password_check, code }));
        }
        if step.keyword == "claim" {
            let payee = match (step.get("agent"), step.get("holder")) {
                (Some(agent), _) => ClaimPayee::Agent(agent.parse().map_err(|_| "agent is a name")?),
                (None, Some(holder)) => ClaimPayee::Bank(Box::new(payout_account(holder))),
                (None, None) => ClaimPayee::Account(self.account(step.need("to")?)?),
            };
            let named = self.account(step.name(0)?)?;
            let account = self
                .state
                .former_owner_of(named)
                .filter(|_| !step.names.contains(&"exactly"))
                .map_or(named, |owner| owner.wallet);
            return Ok(Command::ClaimBalance(ClaimBalance { account, amount: step.money("amount")?, payee }));
        }
        let event = match step.name(1)? {
            "terminated" => LineEvent::Terminated,
            "new_owner" => LineEvent::NewOwner,
            "new_number" => LineEvent::NewNumber(self.msisdn(step.need("to")?)?),
            "new_sim" => LineEvent::NewSim,
            other => return Err(format!("no line event is called {other}")),
        };
        let sequence = step.need("sequence")?.parse().map_err(|_| "sequence is a number")?;
        Ok(Command::RecordLineEvent(RecordLineEvent { msisdn: self.msisdn(step.name(0)?)?, sequence, event }))
    }
}
