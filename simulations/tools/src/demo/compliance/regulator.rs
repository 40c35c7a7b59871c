//! The steps that inform the public and the regulator: the disclosures, the agreement and the monthly report.

use std::time::Duration;

use mpss_client::compliance::{disclosures, reports};
use mpss_domain::Month;
use mpss_harness::launcher::Ledgers;
use serde_json::json;
use sha2::{Digest, Sha256};

use super::{OFFICER, Payer, Story, with_token};
use crate::command_line::Failure;
use crate::demo::office::{rows, text};

/// Timeout for the replicas to reach one log position.
const IDLE_TIMEOUT: Duration = Duration::from_secs(20);

impl Story<'_, '_> {
    pub(super) async fn disclose(&mut self, payer: &Payer) -> Result<(), Failure> {
        let operator = json!({ "/operator/name/zh": "示例支付有限公司" });
        let about = self.send(disclosures::disclosures().cast(), operator).await?.body;
        let (topics, version) = (rows(&about["sections"]).len(), &about["version"]);
        (self.report)("公众", &format!("reads the disclosures: {topics} topics, from policy version {version}"), None);

        let agreement = &about["agreement_version"];
        let accepted = json!({ "/acceptances/0/version": agreement, "/acceptances/0/at_opening": true });
        let session = self.sign_in(payer).await?;
        self.send(with_token(disclosures::standing(&payer.msisdn).cast(), &session), accepted).await?;
        (self.report)(&payer.actor, &format!("has accepted service agreement {agreement} at the opening"), None);
        Ok(())
    }

    /// Only a month that has ended has a report. The skipped days are cut, but their checks are not awaited.
    pub(super) async fn report_month(&mut self) -> Result<(), Failure> {
        let violations = Box::pin(Ledgers::settled(self.cluster, IDLE_TIMEOUT)).await.violations();
        if !violations.is_empty() {
            return Err(Failure::check(format!("expected balanced books, but found {violations:?}")));
        }
        let month = Month::at(self.now());
        self.advance_to(month.next().first_day().start().plus_ms(10 * 60_000)).await?;
        let month = month.to_string();
        self.office.send(reports::request(&month)).await?;
        let issued = json!({ "/editions/0/summary/incomplete": false });
        let report = self.office.expect(&format!("/v1/regulator-reports/{month}"), issued).await?;
        let summary = &report["editions"][0]["summary"];
        let cases =
            rows(&summary["totals"]).iter().find(|row| row["section"] == "reported_cases" && row["item"] == "total");
        let file = self.office.send(reports::file(&month, 1)).await?.file;
        if cases.is_none_or(|row| row["count"] != 1)
            || hex::encode(Sha256::digest(&file)) != text(&summary["file_sha256"])
        {
            return Err(Failure::check(format!(
                "the summary must have one case and the file's digest, and is {summary}"
            )));
        }
        let lines = String::from_utf8_lossy(&file).lines().skip(1).count();
        let what = format!("issues the regulator's report of {month}: {lines} lines, one reported case, signed");
        (self.report)(OFFICER, &what, None);
        Ok(())
    }
}
