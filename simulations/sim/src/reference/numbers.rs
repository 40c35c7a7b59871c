//! The home province and the operator of a number (source §4.2).

use std::collections::BTreeMap;

use mpss_domain::command::{ApplyPorts, LineEvent, RecordLineEvent};
use mpss_domain::number_plan::PortedNumber;
use mpss_domain::{Msisdn, Operator, ProvinceId, Refusal, State};

use super::days::first_moment;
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

    /// Checks the ported numbers (携号转网) after a page of a file. Only the page at the file's cursor counts, and the
    /// newest port of a number stands.
    pub(super) fn check_ports(&mut self, page: &ApplyPorts) {
        let before = self.before;
        let after = self.found.state;
        let file_in = |state: &State| state.port_files().iter().find(|file| file.number == page.file).copied();
        let Some((file, moved)) = file_in(before).zip(file_in(after)) else { return };
        let applied = moved.cursor.saturating_sub(file.cursor) as usize;
        let left = if file.cursor == page.from { file.summary.ports.saturating_sub(file.cursor) as usize } else { 0 };
        let due = left.min(page.ports.len());
        // One command may stop early, at its limit of ports, closed accounts or records.
        if applied > due || applied == 0 && due > 0 {
            self.differences.push(format!("{applied} ports were applied, and {due} are due"));
        }
        let mut expected = ports_of(before);
        let found = ports_of(after);
        for line in page.ports.iter().take(applied) {
            let known_day = expected.get(&line.msisdn).map(|known| known.day);
            // A line event of the same day, or a later owner of the number, takes precedence.
            let may_be_outdated = known_day == Some(line.day) && self.memory.has_gaps
                || line.operator != Operator::ChinaTelecom
                    && before.number_history(line.msisdn).since >= first_moment(line.day.next());
            if known_day <= Some(line.day) && (!may_be_outdated || found.get(&line.msisdn) == Some(line)) {
                expected.insert(line.msisdn, *line);
            }
        }
        self.expect_ports(&expected, &found);
    }

    /// Checks the ported numbers after a line event.
    pub(super) fn check_port_event(&mut self, &RecordLineEvent { msisdn, event, .. }: &RecordLineEvent) {
        let mut expected = ports_of(self.before);
        if let LineEvent::Ported(operator) = event
            && self.found.refusal().is_none()
        {
            expected.insert(msisdn, PortedNumber { msisdn, operator, day: self.today });
        }
        self.expect_ports(&expected, &ports_of(self.found.state));
    }

    fn expect_ports(&mut self, expected: &BTreeMap<Msisdn, PortedNumber>, found: &BTreeMap<Msisdn, PortedNumber>) {
        if let Some(number) = expected.keys().chain(found.keys()).find(|key| expected.get(key) != found.get(key)) {
            self.expect("a ported number", &expected.get(number), &found.get(number));
        }
    }
}

fn ports_of(state: &State) -> BTreeMap<Msisdn, PortedNumber> {
    state.ports().map(|port| (port.msisdn, port)).collect()
}
