//! The policy, agreements, fee plans and prize pools with which a province starts the month.

use mpss_client::endpoints;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::fees::channel::ChannelFees;
use mpss_domain::accounting::fees::{FeeRule, RefundFee};
use mpss_domain::accounting::terms::CustodyAccount;
use mpss_domain::command::{AccountingPolicy, Agreement, FeePlan};
use mpss_domain::{Command, Money};
use mpss_formats::statement::Movement;
use mpss_partners::bank::{Booking, custody_account_number};

use crate::oracle::month::Failure;
use crate::scenario::Month;
use crate::workload::client::{Client, STAFF};

/// The counterparties that send daily files.
pub(super) const CHANNELS: [Counterparty; 3] = [Counterparty::Bank, Counterparty::Ismp, Counterparty::Recharge];
pub(super) const BANK_NAME: &str = "示例银行";
/// The deposit of each SP for prizes.
const PRIZE_POOL: Money = Money::yuan(1_000);

pub(super) async fn agree(client: &Client, month: &Month) -> Result<(), Failure> {
    let (province, today) = (client.province, client.today());
    let policy = AccountingPolicy {
        version: 1,
        holidays: month.custody.holidays.iter().copied().collect(),
        working_days: month.custody.working_days.iter().copied().collect(),
        custody_account: CustodyAccount {
            name: client.name_of(&Counterparty::Province(province)),
            bank: BANK_NAME.to_owned(),
            number: custody_account_number(province),
        },
        ..AccountingPolicy::default()
    };
    client.execute(Command::SetAccountingPolicy(Box::new(policy))).await?;

    let mut parties = vec![Counterparty::Custody, Counterparty::EverySp, Counterparty::Upp];
    parties.extend(
        client.country().plan().provinces.iter().filter(|peer| **peer != province).copied().map(Counterparty::Province),
    );
    if !province.is_national() {
        parties.extend(CHANNELS);
        parties.push(Counterparty::EveryAgent);
    }
    for party in parties {
        let mut terms = Agreement::default_for(party.clone(), today);
        terms.approval_from = Money::fen(month.approval_from_fen.into());
        terms.channel_fees = party.is_bank().then(|| ChannelFees::of_ppm(month.cards.fee_ppm));
        match party {
            Counterparty::EverySp => {
                (terms.settle.reserve_ppm, terms.settle.reserve_days) = (month.reserve_ppm, month.reserve_days);
            }
            Counterparty::Upp => terms.file_due = None,
            // Agents have no payer's name, so staff must apply their part payments.
            Counterparty::Custody | Counterparty::EveryAgent => {}
            _ => terms.payer = client.name_of(&party),
        }
        client.execute(Command::SetAgreement(Box::new(terms))).await?;
    }

    let state = client.idle_state().await?;
    let sps: Vec<_> = state.sps().map(|sp| (sp.id, sp.name.clone())).collect();
    for ((sp, name), refund_fee) in sps.into_iter().zip([RefundFee::Returned, RefundFee::Kept].into_iter().cycle()) {
        let rules = vec![FeeRule { ppm: month.sp_fee_ppm, ..FeeRule::default() }];
        let plan = FeePlan { sp, valid_from: today.next(), refund_fee, rules, shares: Vec::new() };
        client.execute(Command::SetFeePlan(Box::new(plan))).await?;
        client.book(Booking::new(Movement::Received, PRIZE_POOL, &name, "奖池资金"));
        client.call(STAFF, &endpoints::fund_prize_pool(&sp.to_string(), &PRIZE_POOL.to_string())).await?;
    }
    Ok(())
}
