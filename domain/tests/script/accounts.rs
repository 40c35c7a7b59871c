//! Script steps for accounts, passwords and the selection of the paying account.
//!
//! ```text
//! open alice msisdn=18900000001 tier=full daily=100.00 per_payment=60.00
//! open bob msisdn=18900000002 send=111111        a channel has this code sent; `code=111111` enters it
//! change alice daily=50.00 new_password=yes password=wrong -> refused wrong_password
//! freeze alice for=1h
//! sign-in msisdn=18900000001 password=wrong -> refused wrong_password
//! close alice agent=a1                           `alice` then also names the newest closing refund and its call
//! make-default alice                             `account=default` in a purchase selects it
//! checked msisdn=18900000001 tier=full           the subscriber's identity was verified
//! account alice balance=100.00 held=0.00 used=0.00 open_orders=0 status=active default=yes refund=paying
//! ```

use mpss_domain::accounts::{Language, Tier};
use mpss_domain::{
    AccountKind, AccountSelector, AccountStatus, Command, Msisdn, PasswordCheck, PasswordVerifier, command,
};

use super::Runner;
use super::step::{ScriptStep, duration_ms, money, same};

pub(super) fn verifier() -> PasswordVerifier {
    PasswordVerifier { pepper: 1, salt: [7; 16], tag: [9; 32], legacy: None }
}

fn tier(step: &ScriptStep<'_>) -> Tier {
    match step.get("tier") {
        Some("anonymous") => Tier::Anonymous,
        Some("full") => Tier::Full,
        _ => Tier::Basic,
    }
}

impl Runner {
    pub(super) fn account_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        if step.keyword == "open" {
            let msisdn = self.msisdn(step.need("msisdn")?)?;
            let opening = command::OpenAccount {
                msisdn,
                kind: match step.get("kind") {
                    Some("communication") => AccountKind::Communication,
                    Some("bank") => AccountKind::Bank,
                    _ => AccountKind::StoredValue,
                },
                tier: tier(step),
                language: if step.get("language") == Some("english") { Language::English } else { Language::Chinese },
                verifier: verifier(),
                password_check: self.password_check(step, msisdn),
                per_payment_limit: step.maybe_money("per_payment")?,
                daily_limit: step.maybe_money("daily")?,
                funding: None,
            };
            let number = |text: &str| text.parse::<u32>().map_err(|_| "a code is a number");
            let code = match (step.get("send"), step.get("code")) {
                (Some(code), _) => command::SmsCode::New(number(code)?),
                (None, Some(code)) => command::SmsCode::Entered(number(code)?),
                (None, None) => return Ok(Command::OpenAccount(opening)),
            };
            return Ok(Command::OpenAccountByCode(Box::new(command::OpenAccountByCode { opening, code })));
        }
        if step.keyword == "sign-in" {
            let msisdn = self.msisdn(step.need("msisdn")?)?;
            return Ok(Command::CheckPassword(command::CheckPassword {
                msisdn,
                password_check: self.password_check(step, msisdn),
            }));
        }
        if step.keyword == "sign-out" {
            return Ok(Command::RevokeSessions(command::RevokeSessions { msisdn: self.msisdn(step.need("msisdn")?)? }));
        }
        if step.keyword == "checked" {
            let msisdn = self.msisdn(step.need("msisdn")?)?;
            return Ok(Command::RecordTier(command::RecordTier { msisdn, tier: tier(step) }));
        }
        let account = self.account(step.name(0)?)?;
        let owner = self.state.account(account).map(|account| account.msisdn);
        let password_check = owner
            .map_or(PasswordCheck { verifier_version: 0, matches: false, by_owner: false }, |owner| {
                self.password_check(step, owner)
            });
        Ok(match step.keyword {
            "change" => Command::ChangeAccount(command::ChangeAccount {
                account,
                password_check,
                verifier: matches!(step.get("new_password"), Some("yes" | "number")).then(verifier),
                is_from_number: step.get("new_password") == Some("number"),
                per_payment_limit: step.maybe_money("per_payment")?,
                daily_limit: step.maybe_money("daily")?,
            }),
            "close" => Command::CloseAccount(command::CloseAccount {
                account,
                password_check,
                pay_out_agent: step.get("agent").map(str::to_owned),
            }),
            "freeze" => {
                let until = match step.get("for") {
                    Some("past") => Some(self.at),
                    Some(text) => Some(self.at.plus_ms(duration_ms(text)?)),
                    None => None,
                };
                Command::FreezeAccount(command::FreezeAccount { account, password_check, until })
            }
            "make-default" => Command::SetDefaultAccount(command::SetDefaultAccount { account, password_check }),
            "unfreeze" => Command::UnfreezeAccount(command::UnfreezeAccount { account, password_check }),
            _ => Command::TopUpCash(command::TopUpCash { account, amount: step.money("amount")? }),
        })
    }

    /// Returns the result with which the HTTP layer would verify the step's password.
    pub(super) fn password_check(&self, step: &ScriptStep<'_>, msisdn: Msisdn) -> PasswordCheck {
        let version = self.state.subscriber(msisdn).map_or(0, |subscriber| subscriber.credential.version);
        let by_owner = step.get("sender") != Some("stranger");
        match step.get("password") {
            Some("wrong") => PasswordCheck { verifier_version: version, matches: false, by_owner },
            Some("stale") => PasswordCheck { verifier_version: version.saturating_sub(1), matches: true, by_owner },
            _ => PasswordCheck { verifier_version: version, matches: true, by_owner },
        }
    }

    pub(super) fn selector(&self, step: &ScriptStep<'_>) -> Result<AccountSelector, String> {
        Ok(match step.get("account") {
            Some("communication") => AccountSelector::Kind(AccountKind::Communication),
            Some("bank") => AccountSelector::Kind(AccountKind::Bank),
            Some("default") => AccountSelector::Default,
            Some(name) => AccountSelector::Id(self.account(name)?),
            None => AccountSelector::Kind(AccountKind::StoredValue),
        })
    }

    pub(super) fn see_account(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let account = self.state.account(self.account(step.name(0)?)?).ok_or("there is no such account")?;
        for (key, value) in &step.values {
            match *key {
                "balance" => same(key, account.available, money(value)?)?,
                "held" => same(key, account.held, money(value)?)?,
                "used" => same(key, account.used_on(self.state.now().business_day()), money(value)?)?,
                "daily" => same(key, account.daily_limit, money(value)?)?,
                "per_payment" => same(key, account.per_payment_limit, money(value)?)?,
                "open_orders" => same(key, account.open_orders.to_string().as_str(), value)?,
                "status" => same(key, account.status.name(), value)?,
                "default" => {
                    let default = self.state.select_account(account.msisdn, AccountSelector::Default);
                    same(key, if default == Some(account) { "yes" } else { "no" }, value)?;
                }
                "refund" => {
                    let newest = self.state.withdrawals().filter(|row| row.wallet == account.id).last();
                    same(key, newest.map_or("none", |row| row.status.name()), value)?;
                }
                "unfreezes_in" => {
                    let AccountStatus::Frozen { until: Some(until) } = account.status else {
                        return Err("it has no unfreeze date".into());
                    };
                    same(key, until.ms_since(self.at), duration_ms(value)?)?;
                }
                other => return Err(format!("an account has no {other}")),
            }
        }
        Ok(())
    }
}
