//! Script steps for line events and withdrawals.
//!
//! ```text
//! line alice terminated sequence=1          also new_owner, new_sim, and new_number with to=18900000002
//! port alice to=mobile [sequence=1]         a line event; by default a later one than all before
//! port-file ports=2                         port-page alice,bob to=mobile day=2026-11-01 file=1 from=0
//! claim alice amount=10.00 to=bob           or agent=counter, or holder=alice; from a former owner's last wallet, unless `exactly`
//! withdraw-balance alice amount=10.00       has the code 111111 sent; `code=111111` enters it
//! ```

use mpss_domain::Command;
use mpss_domain::command::{ApplyPorts, ImportPortFile};
use mpss_domain::command::{ClaimBalance, ClaimPayee, LineEvent, RecordLineEvent, SmsCode, Withdraw};
use mpss_domain::number_plan::{PortFileSummary, PortedNumber};

use super::Runner;
use super::accounting::payout_account;
use super::step::{ScriptStep, operator};

impl Runner {
    pub(super) fn port_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let number = |key: &str| step.need(key)?.parse::<u32>().map_err(|_| format!("{key} is a number"));
        if step.keyword == "port-file" {
            let ports = number("ports")?;
            let summary = PortFileSummary { sha256: [1; 32], blob: [2; 32], lines: ports, ports, leaving: 0 };
            return Ok(Command::ImportPortFile(Box::new(ImportPortFile { summary })));
        }
        let operator = operator(step.need("to")?)?;
        if step.keyword == "port" {
            let sequence = number("sequence").map_or(self.index + 1, u64::from);
            let event = LineEvent::Ported(operator);
            return Ok(Command::RecordLineEvent(RecordLineEvent {
                msisdn: self.msisdn(step.name(0)?)?,
                sequence,
                event,
            }));
        }
        let day = step.need("day")?.parse().map_err(|_| "day is a date")?;
        let ports =
            step.name(0)?.split(',').map(|name| self.msisdn(name).map(|msisdn| PortedNumber { msisdn, operator, day }));
        Ok(Command::ApplyPorts(ApplyPorts {
            file: number("file")?,
            from: number("from")?,
            ports: ports.collect::<Result<_, _>>()?,
        }))
    }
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
