//! The accounting terms that are set before the workload starts, each with approval (accounting 4.1, 5.1).

use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::fees::channel::ChannelFees;
use mpss_domain::accounting::fees::{FeeRule, RefundFee, Tier};
use mpss_domain::accounting::terms::CustodyAccount;
use mpss_domain::command::{AccountingPolicy, Agreement, DecideApproval, FeePlan};
use mpss_domain::products::Application;
use mpss_domain::{BusinessDay, Command, Money, Outcome, SpId};
use mpss_partners::bank::custody_account_number;

use super::{CHECKER, FinanceWorkload, MAKER};

/// Records per CDR file; few, so that files close often.
const RECORDS_MAX: u32 = 9;
/// Threshold for approval; about half of all adjustments reach it.
const APPROVAL_FROM: Money = Money::fen(200);

impl FinanceWorkload {
    /// Sets the policy, the agreements, and fee plans that change at each of the next two midnights.
    ///
    /// # Errors
    /// Returns an error if a change is refused.
    pub async fn agree_terms(&self) -> Result<(), String> {
        let known = self.wait_for(|state| {
            let delivering =
                state.sps().filter(|sp| ["accepts", "slow"].iter().any(|resolution| sp.name.starts_with(resolution)));
            Some((state.open_day(), delivering.map(|sp| sp.id).collect::<Vec<_>>()))
        });
        let (today, sps) = known.await.ok_or_else(|| format!("{} has no leader", self.province))?;
        let number = custody_account_number(self.province);
        let custody_account =
            CustodyAccount { name: "示例支付平台".to_owned(), bank: "示例银行".to_owned(), number };
        let policy =
            AccountingPolicy { version: 1, records_max: RECORDS_MAX, custody_account, ..AccountingPolicy::default() };
        let mut changes = vec![Command::SetAccountingPolicy(Box::new(policy))];
        for party in self.parties_with_files().into_iter().chain([Counterparty::EverySp, Counterparty::EveryAgent]) {
            let mut terms = Agreement { approval_from: APPROVAL_FROM, ..Agreement::default_for(party, today) };
            terms.settle.reserve_ppm = 50_000;
            if terms.counterparty.is_bank() {
                terms.channel_fees = Some(ChannelFees::of_ppm(6_000));
            }
            if !matches!(terms.counterparty, Counterparty::EverySp | Counterparty::EveryAgent) {
                let payer = terms.counterparty.to_string();
                terms.payer = self.country().rails().with_custody(|bank| bank.payers.profile(&payer).name);
            }
            changes.push(Command::SetAgreement(Box::new(terms)));
        }
        for (sp, other) in sps.iter().zip(sps.iter().cycle().skip(1)).filter(|(sp, other)| sp != other).take(2) {
            changes.extend(plans(*sp, *other, today.next()).map(|plan| Command::SetFeePlan(Box::new(plan))));
        }
        for (nth, command) in changes.into_iter().enumerate() {
            self.change(&format!("terms {nth}"), command).await?;
        }
        Ok(())
    }

    async fn change(&self, key: &str, command: Command) -> Result<(), String> {
        let name = command.name();
        let refused = |outcome| format!("{}: {name} returned {outcome:?}", self.province);
        let approval = match self.propose_as(MAKER, key, command).await {
            Some(Outcome::ApprovalPending(approval)) => approval,
            other => return Err(refused(other)),
        };
        let decision = DecideApproval { approval, approved: true, reason: String::new() };
        match self.propose_as(CHECKER, &format!("{key} approved"), Command::DecideApproval(Box::new(decision))).await {
            Some(Outcome::Done) => Ok(()),
            other => Err(refused(other)),
        }
    }
}

/// Returns two entirely different plans, whose rates and shares require rounding.
fn plans(sp: SpId, other: SpId, from: BusinessDay) -> [FeePlan; 2] {
    let tiers = vec![Tier { upto: Some(Money::fen(1_100)), ppm: 52_500 }, Tier { upto: None, ppm: 17_500 }];
    let rules = vec![
        FeeRule { fixed: Money::fen(30), ..FeeRule::default() },
        FeeRule { application: Some(Application::Lottery), tiers, min: Money::fen(5), ..FeeRule::default() },
    ];
    let later = FeeRule { ppm: 72_500, fixed: Money::fen(2), max: Some(Money::fen(33)), ..FeeRule::default() };
    let shares = |ppm: u32| vec![(sp, ppm), (other, 1_000_000 - ppm)];
    [
        FeePlan { sp, valid_from: from, refund_fee: RefundFee::Returned, rules, shares: shares(666_667) },
        FeePlan {
            sp,
            valid_from: from.next(),
            refund_fee: RefundFee::Kept,
            rules: vec![later],
            shares: shares(500_000),
        },
    ]
}
