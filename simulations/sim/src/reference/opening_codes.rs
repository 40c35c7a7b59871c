//! Account opening with an SMS code (`docs/decisions/0902-subscriber-proof.md`).

use mpss_domain::command::{OpenAccountByCode, SmsCode};
use mpss_domain::{Command, Effect, LogTime, Outcome, Refusal, SmsContent};

use super::Reference;
use super::days::day_of;

/// Time for which a code is valid, in ms.
const VALID_MS: u64 = 600_000;
/// Maximum number of unanswered SMS, and of wrong codes, per number and day. The phone's owner has as many again.
const DAILY_MAX: usize = 5;

impl Reference {
    /// Checks, in order: number, daily limit, code, and then as for any opening.
    pub(super) fn open_account_by_code(&mut self, command: &OpenAccountByCode) -> Result<Outcome, Refusal> {
        let (msisdn, now) = (command.opening.msisdn, self.now);
        let sender = usize::from(command.opening.password_check.by_owner);
        self.check_at_home(msisdn)?;
        let codes = self.opening_codes.entry(msisdn).or_default();
        codes.unanswered[sender].retain(|at| day_of(*at) == day_of(now));
        codes.wrong[sender].retain(|at| day_of(*at) == day_of(now));
        match command.code {
            SmsCode::New(_) if codes.unanswered[sender].len() >= DAILY_MAX => Err(Refusal::SmsLimitReached),
            SmsCode::New(code) => {
                let (code, until) = (code % 1_000_000, LogTime(now.0 + VALID_MS));
                codes.unanswered[sender].push(now);
                codes.current = Some((code, until));
                let content = SmsContent::ConfirmOpening { code, until };
                self.effect(Effect::Sms { to: msisdn, language: command.opening.language, content });
                Err(Refusal::SmsCodeNeeded)
            }
            SmsCode::Entered(_) if codes.wrong[sender].len() >= DAILY_MAX => Err(Refusal::SmsCodesLocked),
            SmsCode::Entered(code) if codes.current.is_none_or(|(sent, until)| sent != code || until <= now) => {
                codes.wrong[sender].push(now);
                Err(Refusal::WrongCode)
            }
            SmsCode::Entered(_) => {
                let opened = self.open_account(&Command::OpenAccount(command.opening.clone()))?;
                let codes = self.opening_codes.entry(msisdn).or_default();
                codes.current = None;
                codes.unanswered[sender].pop();
                Ok(opened)
            }
        }
    }
}
