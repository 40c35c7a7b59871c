//! Script steps for one-time payment codes.
//!
//! ```text
//! code c1 account=alice amount=20.00            alice requests a code for up to this amount
//! pay-by-code p1 code=c1 amount=5.00            another province presents it
//! guess by=51 times=3                           another province presents unknown codes
//! see-code c1 open
//! ```

use mpss_domain::base::encrypted::EncryptedCode;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::compliance::tills::TillSale;
use mpss_domain::fulfilment::payment_codes::{IssueCode, PaymentCode};
use mpss_domain::orders::pay_request::PayRequest;
use mpss_domain::{
    AccountId, AccountSelector, Channel, Command, CommandEnvelope, LogTime, Msisdn, Purchase, Scope, command,
};

use super::compliance_tills::reference;
use super::step::{ScriptStep, province, same};
use super::{Runner, START};

/// Derives the digest of a code from its name. Scripts do not use the digits.
pub(super) fn code(name: &str) -> PaymentCode {
    let digest = name.bytes().fold(0xcbf2_9ce4_8422_2325_u128, |hash, byte| {
        (hash ^ u128::from(byte)).wrapping_mul(0x0100_0000_0000_0000_0000_013b)
    });
    PaymentCode::new(digest)
}

impl Runner {
    /// Returns the owner of the code. `buyer=` presents it as another subscriber's.
    fn owner(&self, step: &ScriptStep<'_>, code: PaymentCode) -> Result<(Msisdn, AccountSelector), String> {
        let row = self.state.payment_code(code);
        let msisdn = match (step.get("buyer"), row) {
            (Some(buyer), _) => self.msisdn(buyer)?,
            (None, Some(row)) => row.msisdn,
            (None, None) => self.msisdn("18900000009")?,
        };
        let placeholder = AccountId::issue(LogTime(START.0 - 1), self.state.province(), 1);
        let account = match step.get("account") {
            Some(account) => self.account(account)?,
            None => row.map_or(placeholder, |row| row.account),
        };
        Ok((msisdn, AccountSelector::Id(account)))
    }

    pub(super) fn code_command(&mut self, step: &ScriptStep<'_>) -> Result<Command, String> {
        if step.keyword == "guess" {
            let by = province(step.need("by")?)?;
            let times: u32 = step.get("times").map_or(Ok(1), str::parse).map_err(|_| "times is a number")?;
            for _ in 1..times {
                self.apply(CommandEnvelope::internal(Command::CountGuess(command::CountGuess { by })));
            }
            return Ok(Command::CountGuess(command::CountGuess { by }));
        }
        if step.keyword == "code" {
            let account = self.account(step.need("account")?)?;
            let msisdn =
                self.state.account(account).map_or_else(|| self.msisdn("18900000009"), |row| Ok(row.msisdn))?;
            let encrypted = EncryptedCode::new(vec![7; 60]);
            let (password_check, amount) = (self.password_check(step, msisdn), step.money("amount")?);
            let code = code(step.name(0)?);
            return Ok(Command::IssueCode(Box::new(IssueCode { account, password_check, amount, code, encrypted })));
        }
        let code = code(step.need("code")?);
        let (msisdn, account) = self.owner(step, code)?;
        let epoch = self.epoch(step)?;
        if step.keyword == "pay-by-code" {
            let (payment, order) = self.foreign_payment(step)?;
            let serving = province(step.get("serving").unwrap_or("51"))?;
            let request = PayRequest {
                payment,
                order,
                serving,
                msisdn,
                epoch,
                scope: Scope::Roaming,
                location: serving,
                account,
                amount: step.money("amount")?,
                title: "a ride".into(),
                password_check: self.password_check(&ScriptStep::parse(""), msisdn),
                kind: command::PaymentKind::Code(code),
            };
            return Ok(Command::Pay(Box::new(request)));
        }
        let home = step.get("home").map_or(Ok(self.state.province()), province)?;
        let purchase = Purchase {
            msisdn,
            home,
            epoch,
            location: self.state.province(),
            product: self.product(step.need("product")?),
            quantity: step.get("quantity").map_or(Ok(1), str::parse).map_err(|_| "quantity is a number")?,
            amount: step.maybe_money("amount")?,
            reference: Some(Box::new(reference(step.need("ref")?)?)),
            account,
            channel: Channel::Pos,
            password_check: None,
            kind: command::PurchaseKind::Plain,
        };
        let code = (home == self.state.province()).then_some(code);
        let terminal = self.terminal_id(step.need("at")?);
        let sale = TillSale { terminal, code };
        Ok(Command::PlaceOrder(command::Purchase { kind: command::PurchaseKind::Till(Box::new(sale)), ..purchase }))
    }

    pub(super) fn see_code(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let is = match self.state.payment_code(code(step.name(0)?)) {
            None => "pruned",
            Some(row) if row.used.is_some() => "used",
            Some(row) if self.state.now() >= row.until => "expired",
            Some(_) => "open",
        };
        same("the code", is, step.name(1)?)
    }
}
