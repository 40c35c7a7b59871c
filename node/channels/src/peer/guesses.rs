//! The budgets for the passwords and changes that another province sends.

use mpss_core::request_error::RequestError;
use mpss_domain::alarms::AlarmCode;
use mpss_domain::{Msisdn, Outcome, ProvinceId, Refusal, Reply};
use mpss_http::Problem;

use super::PeerState;

/// The way in which a request arrives. Each has its own budgets, so that guesses on the web cannot stop a freeze by SMS.
enum Route {
    Payment,
    Sms,
}

impl Route {
    fn key(self, province: ProvinceId) -> u64 {
        u16::from_be_bytes([self as u8, province.code()]).into()
    }
}

impl PeerState {
    /// Counts a payment or an order of `province` as a change.
    pub(super) fn admit_purchase(&self, province: ProvinceId) -> Result<(), Problem> {
        self.admit_change(Route::Payment, province)
    }

    /// Counts a forwarded SMS as a change.
    pub(super) fn admit_sms(&self, province: ProvinceId) -> Result<(), Problem> {
        self.admit_change(Route::Sms, province)
    }

    fn admit_change(&self, route: Route, province: ProvinceId) -> Result<(), Problem> {
        let Some(budget) = &self.changes else { return Ok(()) };
        budget.charge(route.key(province)).inspect_err(|_| {
            let sender = format!("province:{province}");
            self.context.alarms.note_exhausted_budget(AlarmCode::QuotaNearLimit, sender, budget.limit());
        })
    }

    /// Makes room for further changes of `province`, if `result` is a new payment or order.
    pub(super) fn count_sale(&self, province: ProvinceId, payer: Msisdn, result: &Result<Reply, RequestError>) {
        if let Some(budget) = &self.changes
            && let Ok(Reply {
                outcome: Outcome::Paid(_) | Outcome::Held(_) | Outcome::Order(_), replayed: false, ..
            }) = result
        {
            budget.count_success(Route::Payment.key(province), payer.number());
        }
    }

    /// Runs `work`. If it is a province's `guess` at a subscriber's password, its result counts in that province's budget.
    ///
    /// # Errors
    /// Those of `work`; [`Refusal::ProvinceBusy`] if the budget is used up. The seller would retry a 429, and its waiting
    /// orders would displace those that guess nothing.
    pub(super) async fn within_budget(
        &self,
        guess: Option<(ProvinceId, Msisdn)>,
        work: impl Future<Output = Result<Reply, RequestError>>,
    ) -> Result<Reply, RequestError> {
        self.guess(Route::Payment, guess, work).await
    }

    /// Like [`Self::within_budget`], for a forwarded SMS.
    pub(super) async fn within_sms_budget(
        &self,
        province: ProvinceId,
        sender: Msisdn,
        work: impl Future<Output = Result<Reply, RequestError>>,
    ) -> Result<Reply, RequestError> {
        self.guess(Route::Sms, Some((province, sender)), work).await
    }

    async fn guess(
        &self,
        route: Route,
        guess: Option<(ProvinceId, Msisdn)>,
        work: impl Future<Output = Result<Reply, RequestError>>,
    ) -> Result<Reply, RequestError> {
        let Some((budget, (province, payer))) = self.failures.as_ref().zip(guess) else { return work.await };
        let key = route.key(province);
        let Ok(attempt) = budget.begin(key).await else {
            self.context.alarms.note_exhausted_budget(
                AlarmCode::CredentialGuessing,
                format!("province:{province}"),
                budget.limit(),
            );
            return Err(RequestError::refused(Refusal::ProvinceBusy));
        };
        let result = work.await;
        if matches!(result, Ok(Reply { outcome: Outcome::Paid(_) | Outcome::Held(_), .. })) {
            budget.count_success(key, payer.number());
        }
        match result {
            Err(RequestError::Unknown) => attempt.finish_unknown(),
            Err(RequestError::Refused { refusal, .. }) | Ok(Reply { outcome: Outcome::Refused(refusal), .. }) => {
                attempt.finish(matches!(refusal, Refusal::WrongPassword | Refusal::WrongCode));
            }
            _ => attempt.finish(false),
        }
        result
    }
}
