//! Uploads the statements of the custody bank (accounting 5.7).

use std::time::Duration;

use mpss_client::{Request, endpoints};
use mpss_domain::accounting::Counterparty;
use mpss_domain::{BusinessDay, ProvinceId};
use mpss_partners::bank::{StatementFormat, custody_account_number};
use mpss_runtime::Clock;

use super::FinanceWorkload;
use crate::country::Country;
use crate::oracle::month::{WORK, check_balance};
use crate::workload::ClientRequest;
use crate::world::Midnight;

pub(crate) const STATEMENT_FORMATS: [StatementFormat; 3] =
    [StatementFormat::Camt053, StatementFormat::Camt053V08, StatementFormat::Mt940];
/// Time after midnight at which a statement is sent. It exceeds the skew of any province.
const DELAY: Duration = Duration::from_secs(5);

/// Returns the request that imports the statement of `day`, or `None` if the bank was closed.
pub(crate) fn statement_upload(
    country: &Country,
    province: ProvinceId,
    day: BusinessDay,
    format: StatementFormat,
) -> Option<Request> {
    let file = country.rails().with_custody(|bank| bank.statement(&custody_account_number(province), day, format));
    let file = file.expect("the entries fit their fields")?;
    let layout = if format == StatementFormat::Mt940 { "mt940" } else { "camt053" };
    Some(endpoints::import_reconciliation_file("custody", &day.to_string(), Some(layout), file).cast())
}

impl FinanceWorkload {
    /// Imports the statements in order, and compares the ledger with the bank after each.
    pub(super) async fn import_statements(&self, midnights: &[Midnight]) {
        let (country, province) = (self.country(), self.province);
        let format = *self.random("statements").pick(&STATEMENT_FORMATS);
        for &Midnight { day, at } in midnights {
            country.clock().sleep_until(at + DELAY).await;
            let Some(upload) = statement_upload(country, province, day, format) else { continue };
            let request =
                ClientRequest::new("finance desk", "custody_statement", province, &format!("statement-{day}"), &upload);
            let response = self.session.send(&request).await;
            let closing = country.rails().with_custody(|bank| bank.balance(&custody_account_number(province), day));
            let checked = self.wait_for(|state| {
                let run = state.run_of(&Counterparty::Custody, day)?;
                (run.result.is_some() && !state.is_to_match(run)).then(|| check_balance(state, day, closing))
            });
            match checked
                .await
                .unwrap_or_else(|| Err((WORK, format!("the statement of {day} is not matched: {response:?}"))))
            {
                Ok(()) => country.tally().count("statements compared"),
                // The bank has movements that a restore has lost.
                Err(_) if country.oracles().has_rolled_back() => {}
                Err(((property, clause), what)) => {
                    country.oracles().report_violation(property, clause, format!("{province}: {what}"));
                }
            }
        }
    }
}
