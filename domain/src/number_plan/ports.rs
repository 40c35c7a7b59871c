//! Ported numbers (携号转网). Only the home province knows them; all other groups route by range.

use crate::base::ids::{Msisdn, ProvinceId};
use crate::base::refusal::Refusal;
use crate::number_plan::{NumberInfo, Operator, PortedNumber};
use crate::state::State;

impl State {
    /// Returns the home province of a number, and its operator as far as this group knows it.
    #[must_use]
    pub fn number_info(&self, msisdn: Msisdn) -> Option<NumberInfo> {
        let info = self.plan().lookup(msisdn)?;
        let port = self.number_plan.ports.get(&msisdn).filter(|_| info.home == self.province);
        Some(NumberInfo { operator: port.map_or(info.operator, |port| port.operator), ..info })
    }

    /// Returns the home province of a number.
    ///
    /// # Errors
    /// [`Refusal::UnknownNumber`]; in the home province, [`Refusal::ForeignOperator`] if another operator serves it.
    pub fn home_of(&self, msisdn: Msisdn) -> Result<ProvinceId, Refusal> {
        let info = self.number_info(msisdn).ok_or(Refusal::UnknownNumber)?;
        let is_foreign = info.home == self.province && info.operator != Operator::ChinaTelecom;
        if is_foreign { Err(Refusal::ForeignOperator) } else { Ok(info.home) }
    }

    /// Returns the latest port of each ported number of this province, in the order of the numbers.
    pub fn ports(&self) -> impl Iterator<Item = PortedNumber> {
        let ports = self.number_plan.ports.iter();
        ports.map(|(msisdn, port)| PortedNumber { msisdn: *msisdn, operator: port.operator, day: port.day })
    }

    /// Returns the number of this province's numbers that have been ported.
    #[must_use]
    pub fn ported_numbers(&self) -> usize {
        self.number_plan.ports.len()
    }
}
