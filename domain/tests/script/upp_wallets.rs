//! Script steps for wallets that the UPP keeps. As the subject of a call, an account names its latest sweep, and a
//! transfer the sweep that funds it.
//!
//! ```text
//! migrate alice     migrate-batch alice bob     respond alice credit approved     respond t1 hold approved
//! ```

use mpss_domain::rails::call::Subject;
use mpss_domain::{Command, command};

use super::Runner;
use super::step::ScriptStep;

impl Runner {
    pub(super) fn migration_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        if step.keyword == "migrate-batch" {
            let accounts = step.names.iter().map(|name| self.account(name)).collect::<Result<_, _>>()?;
            return Ok(Command::MigrateWallets(command::MigrateWallets { accounts }));
        }
        let name = step.name(0)?;
        let password_check = self.password_check(step, self.msisdn(name)?);
        Ok(Command::MigrateWallet(command::MigrateWallet { account: self.account(name)?, password_check }))
    }

    /// Returns the sweep that `name` stands for, if any.
    pub(super) fn sweep(&self, name: &str) -> Option<Subject> {
        let (account, transfer) = (self.accounts.get(name), self.transfers.get(name));
        let calls = self.state.calls().filter(|call| {
            matches!(call.subject, Subject::Sweep(id) if account == Some(&call.account) || transfer == Some(&id))
        });
        calls.last().map(|call| call.subject)
    }
}
