//! The home province of a number (source §4.2).

use mpss_domain::{Msisdn, Operator, ProvinceId, Refusal};

use super::plan_history::lists;
use super::step::{Step, require};

impl Step<'_> {
    /// Checks the `home` that a sender derived from its plan of `epoch`. Only the home knows the operator. The ranges of a
    /// sender with a newer plan are trusted, as is any sender before the first plan. The national platform is no
    /// number's home.
    pub(super) fn check_home(&self, msisdn: Msisdn, home: ProvinceId, epoch: u64) -> Result<(), Refusal> {
        require(home != ProvinceId::NATIONAL, Refusal::NotHome)?;
        let own_epoch = self.before.plan().epoch;
        let released = self.before.handover(self.province).map_or(&[][..], |own| &own.blocks);
        match self.before.number_info(msisdn) {
            _ if own_epoch == 0 => Ok(()),
            Some(info) if info.home == self.province && info.operator != Operator::ChinaTelecom => {
                Err(Refusal::ForeignOperator)
            }
            _ if own_epoch < epoch => Ok(()),
            None => Err(Refusal::UnknownNumber),
            Some(info) => {
                let is_released = home == self.province && lists(released, msisdn.prefix());
                require(info.home == home && !is_released, Refusal::NotHome)
            }
        }
    }

    /// Checks that this province is the number's home under its own plan.
    pub(super) fn check_at_home(&self, msisdn: Msisdn) -> Result<(), Refusal> {
        self.check_home(msisdn, self.province, self.before.plan().epoch)
    }
}
