//! Subscribers of the scripted day, with numbers from the national number plan. The accounts are fictitious, so their
//! numbers are shown unmasked.

use mpss_domain::{Msisdn, NumberPlan, Operator, ProvinceId};
use mpss_routing::{national_plan, subscribers_of};

use crate::command_line::Failure;

/// The payment password of every subscriber.
pub(crate) const PASSWORD: &str = "482913";
/// A password that no subscriber has.
pub(crate) const WRONG_PASSWORD: &str = "739164";
/// Number of phone numbers reserved per scripted day and province.
const SUBSCRIBERS_PER_DAY: usize = 50;
/// Number of concurrent buyers while a leader is killed.
pub(crate) const CROWD: usize = 8;

/// A subscriber.
#[derive(Debug, Clone)]
pub(crate) struct DemoSubscriber {
    /// Display name.
    pub(crate) name: &'static str,
    /// Phone number.
    pub(crate) msisdn: Msisdn,
    /// Home province, by the number plan.
    pub(crate) home: ProvinceId,
}

/// All subscribers of one scripted day.
#[derive(Debug, Clone)]
pub(crate) struct Subscribers {
    /// 北京: travels to Guangdong.
    pub(crate) traveller: DemoSubscriber,
    /// 广东: buys locally and sends a transfer.
    pub(crate) local: DemoSubscriber,
    /// 四川: receives a transfer.
    pub(crate) payee: DemoSubscriber,
    /// 四川: freezes the account.
    pub(crate) careful: DemoSubscriber,
    /// 四川: moves the wallet to the UPP.
    pub(crate) mover: DemoSubscriber,
    /// 广东: has a very low balance.
    pub(crate) poor: DemoSubscriber,
    /// 广东: has low limits.
    pub(crate) thrifty: DemoSubscriber,
    /// 广东: enters wrong passwords.
    pub(crate) forgetful: DemoSubscriber,
    /// 广东: gives up the number.
    pub(crate) former_owner: DemoSubscriber,
    /// 广东: the same person, with another number.
    pub(crate) claimant: DemoSubscriber,
    /// 广东: changes to the phone bill and closes the wallet.
    pub(crate) leaver: DemoSubscriber,
    /// 广东: the concurrent buyers.
    pub(crate) crowd: Vec<DemoSubscriber>,
    /// A number in no range of the number plan.
    pub(crate) unknown: Msisdn,
    /// A number of another operator.
    pub(crate) foreign: Msisdn,
}

impl Subscribers {
    /// Returns the subscribers of the `day`-th scripted day in a data directory.
    pub(crate) fn of_day(day: u64) -> Result<Self, Failure> {
        let plan = national_plan();
        let from = usize::try_from(day).unwrap_or(usize::MAX).saturating_mul(SUBSCRIBERS_PER_DAY);
        let draw = |code: u8, names: &[&'static str]| -> Result<Vec<DemoSubscriber>, Failure> {
            let home = ProvinceId::new(code).expect("a province of the demo");
            let users: Vec<_> = subscribers_of(&plan, home)
                .skip(from)
                .zip(names)
                .map(|(msisdn, name)| DemoSubscriber { name, msisdn, home })
                .collect();
            if users.len() < names.len() {
                return Err(Failure::usage(format!(
                    "--data-dir: all numbers of province {home} are used up; choose a new directory"
                )));
            }
            Ok(users)
        };
        let [traveller] = take(draw(11, &["李娜"])?);
        let [payee, careful, mover] = take(draw(51, &["张丽", "刘洋", "罗平"])?);
        let mut names = vec!["陈静", "黄伟", "何敏", "林涛", "周明", "周明", "吴芳"];
        names.extend(["区一", "区二", "区三", "区四", "区五", "区六", "区七", "区八"]);
        let mut guangdong = draw(44, &names)?;
        let crowd = guangdong.split_off(names.len() - CROWD);
        let [local, poor, thrifty, forgetful, former_owner, claimant, leaver] = take(guangdong);
        let (unknown, foreign) = (unassigned(&plan, None)?, unassigned(&plan, Some(Operator::ChinaMobile))?);
        Ok(Self {
            traveller,
            local,
            payee,
            careful,
            mover,
            poor,
            thrifty,
            forgetful,
            former_owner,
            claimant,
            leaver,
            crowd,
            unknown,
            foreign,
        })
    }
}

fn take<const N: usize>(users: Vec<DemoSubscriber>) -> [DemoSubscriber; N] {
    users.try_into().expect("one subscriber per name")
}

/// Returns the first number that belongs to `operator`, or to no range if that is `None`.
fn unassigned(plan: &NumberPlan, operator: Option<Operator>) -> Result<Msisdn, Failure> {
    const HANDSETS: std::ops::Range<u64> = 1_390_000..1_999_999;
    HANDSETS
        .filter_map(|prefix| Msisdn::new(prefix * 10_000 + 1_234))
        .find(|number| {
            // Only the home province refuses another operator's number.
            plan.lookup(*number).map(|info| (info.operator, info.home.code()))
                == operator.map(|operator| (operator, 44))
        })
        .ok_or_else(|| Failure::check("the number plan has no number that must be refused"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subscribers_have_numbers_of_their_province_that_differ_by_day() {
        let plan = national_plan();
        let (first, second) = (Subscribers::of_day(0).expect("subscribers"), Subscribers::of_day(1).expect("another"));
        for subscriber in [&first.traveller, &first.local, &first.payee, &first.careful, &first.crowd[7]] {
            let home = plan.home_of(subscriber.msisdn);
            assert_eq!(home, Ok(subscriber.home), "{}", subscriber.name);
        }
        assert_eq!(first.crowd.len(), CROWD);
        assert_ne!(first.local.msisdn, second.local.msisdn);
        assert_eq!(plan.home_of(first.unknown), Err(mpss_domain::Refusal::UnknownNumber));
        assert!(plan.lookup(first.foreign).is_some_and(|info| info.operator != Operator::ChinaTelecom));
    }
}
