//! The failure budget for the passwords that another province sends.

use mpss_core::request_error::RequestError;
use mpss_domain::{Msisdn, Outcome, ProvinceId, Refusal, Reply};
use mpss_http::Problem;

use super::PeerState;

impl PeerState {
    /// Runs `work`. If it is a province's `guess` at a subscriber's password, its result counts in that province's budget.
    ///
    /// # Errors
    /// Fails without running `work` if the budget is used up.
    pub(super) async fn within_budget(
        &self,
        guess: Option<(ProvinceId, Msisdn)>,
        work: impl Future<Output = Result<Reply, RequestError>>,
    ) -> Result<Result<Reply, RequestError>, Problem> {
        let Some((budget, (province, payer))) = self.failures.as_ref().zip(guess) else { return Ok(work.await) };
        let key = province.code().into();
        let raise_alarm =
            |_: &Problem| self.context.alarms.note_exhausted_budget(format!("province:{province}"), budget.limit());
        let attempt = budget.begin(key).await.inspect_err(raise_alarm)?;
        let result = work.await;
        if matches!(result, Ok(Reply { outcome: Outcome::Paid(_) | Outcome::Held(_), .. })) {
            budget.count_success(key, payer.number());
        }
        match result {
            Err(RequestError::Unknown) => attempt.finish_unknown(),
            _ => attempt.finish(matches!(result, Err(RequestError::Refused { refusal: Refusal::WrongPassword, .. }))),
        }
        Ok(result)
    }
}
