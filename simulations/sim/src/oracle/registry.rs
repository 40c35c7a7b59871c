//! The list of all properties, and the condition under which their final checks can run.

use super::cold_rows::Shadows;
use super::{
    Property, accounting, acknowledged, after_commit, agreement, attacks, awards, balance_reads, bill_payers, bills,
    card_buyers, clearing, cold_rows, compliance, corporate, debits_at_home, delegation, deliveries, dispute_progress,
    dispute_refunds, durability, finality, forgeries, group, idempotency, late_debits, limits, log_ids, log_time,
    milestones, money, month, one_debit, payment_codes, rail_work, rails, recharges, recovery, replay, reversals, sms,
    sp_work, stock, storage, takeovers, ticket_checks, upp, used_products, versions, visibility,
};
use crate::country::Country;
use crate::tally::Tally;

/// Returns `true` if nothing is pending and all replicas have converged.
#[must_use]
pub fn is_idle(country: &Country) -> bool {
    if country.oracles().has_rolled_back() {
        return finality::is_done(country) && agreement::have_converged(country) && recovery::is_done(country);
    }
    finality::is_done(country)
        && agreement::have_converged(country)
        && versions::behind(country).is_empty()
        && accounting::is_done(country)
        && cold_rows::are_on_disk(country)
        && country.smsc().is_idle()
}

/// Returns the name and source of every property.
#[must_use]
pub fn catalogue() -> Vec<(&'static str, &'static str)> {
    let properties = all_properties(&Tally::new(), &Shadows::new(Tally::new()));
    properties
        .iter()
        .map(|property| (property.name(), property.clause()))
        .chain([attacks::PRIVACY, cold_rows::SAME_REPLIES, storage::TRUE_REPORTS])
        .chain(month::ALL)
        .chain(corporate::ALL)
        .chain(compliance::ALL)
        .collect()
}

pub(crate) fn all_properties(tally: &Tally, twins: &Shadows) -> Vec<Box<dyn Property>> {
    let mut all: Vec<Box<dyn Property>> = vec![
        Box::<forgeries::Forgeries>::default(),
        Box::<attacks::SubscriberProof>::default(),
        Box::<attacks::BankReplays>::default(),
        Box::<attacks::LoneEmployees>::default(),
        Box::<attacks::Lockouts>::default(),
        Box::new(takeovers::Takeovers),
        Box::<takeovers::ResetSecrets>::default(),
        Box::<durability::Durability>::default(),
        Box::<log_ids::LogIds>::default(),
        Box::<log_time::LogTimes>::default(),
        Box::<agreement::Agreement>::default(),
        Box::<money::Money>::default(),
        Box::<limits::Limits>::default(),
        Box::<one_debit::OneDebit>::default(),
        Box::<idempotency::Idempotency>::default(),
        Box::<debits_at_home::DebitsAtHome>::default(),
        Box::<visibility::Visibility>::default(),
        Box::<reversals::Reversals>::default(),
        Box::<dispute_refunds::DisputeRefunds>::default(),
        Box::new(dispute_progress::DisputeProgress),
        Box::<delegation::Delegation>::default(),
        Box::<late_debits::LateDebits>::default(),
        Box::<stock::Stock>::default(),
        Box::<card_buyers::CardBuyers>::default(),
        Box::<ticket_checks::TicketChecks>::default(),
        Box::<used_products::UsedProducts>::default(),
        Box::<bills::Bills>::default(),
        Box::<bill_payers::BillPayers>::default(),
        Box::new(recharges::Recharges::new(tally.clone())),
        Box::<upp::Upp>::default(),
        Box::new(payment_codes::PaymentCodes::new(tally.clone())),
        Box::<sms::SmsDelivery>::default(),
        Box::<after_commit::AfterCommit>::default(),
        Box::new(milestones::Milestones::new(tally.clone())),
        Box::<finality::Finality>::default(),
        Box::<clearing::Clearing>::default(),
        Box::new(rails::Rails::new(tally.clone())),
        Box::<awards::Awards>::default(),
        Box::<deliveries::Deliveries>::default(),
        Box::<sp_work::SpWork>::default(),
        Box::<rail_work::RailWork>::default(),
        Box::<acknowledged::AcknowledgedChanges>::default(),
        Box::<balance_reads::BalanceReads>::default(),
        Box::<group::Group>::default(),
        Box::<versions::Versions>::default(),
        Box::new(replay::Replay::new(tally.clone())),
        // Determines the lost records, so it precedes the properties that read the journal.
        Box::new(storage::Storage),
        Box::new(cold_rows::ColdRowsOnDisk(twins.clone())),
    ];
    all.extend(accounting::all(tally));
    all.push(Box::new(recovery::Recovery));
    all
}
