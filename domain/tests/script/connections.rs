//! Script steps for the disconnection of provinces.
//!
//! ```text
//! disconnect 51     connect 51
//! copy-directory 51,44          the national platform has disconnected these provinces; or `none`
//! ```

use mpss_domain::command::{DirectoryChange, SetProvinceConnected};
use mpss_domain::directory::{Directory, Disconnection};
use mpss_domain::{Command, LogTime};

use super::step::{ScriptStep, province};

pub(super) fn command(step: &ScriptStep<'_>, at: LogTime) -> Result<Command, String> {
    let (name, reason) = (step.name(0)?, "suspected fraud".to_owned());
    if step.keyword == "copy-directory" {
        let mut copy = Directory::default();
        for code in name.split(',').filter(|code| *code != "none") {
            let row = Disconnection { at, by: "guo".to_owned(), reason: reason.clone(), is_removal: false };
            copy.disconnected.insert(province(code)?, row);
        }
        return Ok(Command::ChangeDirectory(Box::new(DirectoryChange::Copied(copy))));
    }
    let (province, connected) = (province(name)?, step.keyword == "connect");
    Ok(Command::SetProvinceConnected(Box::new(SetProvinceConnected { province, connected, reason })))
}
