//! The payload of a day-end certificate (轧账证书, accounting 6.4). The node signs it.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::accounting::balancing::{AGE_BANDS, AdjustmentStatus};
use crate::accounting::days::DayStatus;
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::state::State;

/// Maximum number of corrections listed in a certificate.
const CORRECTS_MAX: usize = 1_000;

impl State {
    /// Returns the certificate payload of `day` as canonical JSON, or `None` unless `day` is netted and next to be
    /// certified.
    ///
    /// Per-SP accounts are aggregated, as in `sp_payable:*`; `books_sha256` covers them individually. Cumulative totals
    /// are given as balances, so that any JSON library represents every number exactly.
    #[must_use]
    pub fn certificate_payload(&self, day: BusinessDay) -> Option<String> {
        let row = self
            .first_day_before(DayStatus::Certified)
            .filter(|row| (row.cut.day, row.status) == (day, DayStatus::Netted))?;
        let cut = &row.cut;
        let report = row.report.as_ref()?;
        let custody = self.custody(day)?;
        let mut accounts = BTreeMap::<String, i128>::new();
        for line in self.books_at(day).unwrap_or_default() {
            let name = line.name.split_once(":S").map_or(line.name.clone(), |(account, _)| format!("{account}:*"));
            *accounts.entry(name).or_default() += line.debit - line.credit;
        }
        let fen = |fen: i128| i64::try_from(fen).map_or(Value::Null, Value::from);
        let numbers = self.skipped_cdr_files().issued(cut.files.0..=cut.files.1);
        let files = numbers.filter_map(|number| self.cdr_file(number)).map(|row| {
            json!({ "number": row.file.number, "records": row.file.records, "sha256": row.rendered.map(|file| hex::encode(file.sha256)) })
        });
        let checks = report.checks.iter().map(|check| {
            json!({ "id": format!("K{}", check.number), "ok": check.ok, "books_fen": fen(check.books), "other_fen": fen(check.other) })
        });
        let positions: Vec<_> =
            row.positions.iter().filter_map(|pair| Some((pair.seen_by(self.province)?, pair.from_day))).collect();
        let net: Money = positions.iter().map(|((_, owes, is_owed), _)| *is_owed - *owes).sum();
        let positions = positions.iter().map(|((peer, owes, is_owed), from_day)| {
            json!({ "province": peer.to_string(), "due_to_fen": owes.as_fen(), "due_from_fen": is_owed.as_fen(), "from_day": from_day.to_string() })
        });
        let mut by_age = [0; AGE_BANDS.len() + 1];
        self.suspense_items().for_each(|item| by_age[item.age_band(self.open_day())] += item.item.as_fen());
        let corrects = self.adjustments().filter(|row| row.status == AdjustmentStatus::Posted && row.at.business_day() == day).filter_map(|row| {
            let first = row.decisions.iter().filter_map(|(decision, _)| self.difference(decision.difference)).map(|difference| difference.day).min()?;
            (first < day).then(|| json!({ "adjustment_id": row.id.to_string(), "day": first.to_string(), "fen": row.fen().as_fen() }))
        });
        let mut cdrs = json!({ "first": cut.cdrs.0, "last": cut.cdrs.1 });
        let skipped = cut.cdrs.1 + 1 - cut.cdrs.0 - self.skipped_cdrs().count(cut.cdrs.0..=cut.cdrs.1);
        if skipped > 0 {
            cdrs["skipped"] = skipped.into();
        }
        let mut payload = json!({
            "province": self.province.to_string(), "day": day.to_string(),
            "first_index": cut.entries.0, "last_index": cut.entries.1,
            "state_digest": format!("{:032x}", cut.digest), "books_sha256": hex::encode(report.books_sha256),
            "lines": { "count": report.entries.count, "sum_fen": report.entries.sum.as_fen(), "digest": format!("{:032x}", report.entries.digest) },
            "trial_balance": accounts.into_iter().map(|(account, balance)| json!({ "account": account, "balance_fen": fen(balance) })).collect::<Vec<_>>(),
            "checks": checks.collect::<Vec<_>>(),
            "cdrs": cdrs, "cdr_files": files.collect::<Vec<_>>(),
            "positions": positions.collect::<Vec<_>>(), "net_fen": net.as_fen(),
            "deferred": row.deferred.iter().map(ToString::to_string).collect::<Vec<_>>(),
            "signed_at_index": self.index,
            "open_differences": self.accounting.balancing.open.len(),
            "suspense": { "at_cut_fen": row.suspense.as_fen(), "by_age_fen": by_age },
            "custody": {
                "client_fen": custody.money.client.as_fen(), "due_fen": custody.money.due.as_fen(),
                "balance_fen": custody.balance.map(Money::as_fen), "strict": custody.strict.name(), "with_due": custody.with_due.name(),
            },
            "corrects": corrects.take(CORRECTS_MAX).collect::<Vec<_>>(),
            "previous_sha256": self.accounting.days.last_certificate.map(hex::encode),
        });
        if let Some(loss) = &report.loss {
            let waived: Vec<_> = loss.waived_checks.iter().map(|number| format!("K{number}")).collect();
            payload["journal_loss"] = json!({ "lost_cdrs": loss.cdrs, "waived_checks": waived });
        }
        // Key order would otherwise depend on a Cargo feature.
        payload.sort_all_objects();
        Some(payload.to_string())
    }
}
