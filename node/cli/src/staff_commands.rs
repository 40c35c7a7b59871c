//! Selects the module that runs a command of staff.

use super::arguments::staff::{AdminSubcommand, SalesSubcommand, StaffSubcommand};
use super::staff::{connect, login, permissions, token, user};
use super::{Failure, Printer, account, api, approval, audit, numbers, policy, product, risk, sp};

pub(super) fn run(command: &StaffSubcommand, printer: &mut Printer) -> Result<(), Failure> {
    match command {
        StaffSubcommand::Login { url, province, name, ca, json } => {
            printer.set_json(*json);
            login(url, *province, name, ca, printer)
        }
        StaffSubcommand::Approval { options, action } => {
            approval::run(&connect(options, printer)?, action, options.wait, printer)
        }
        StaffSubcommand::Api { options, action } => api::run(connect(options, printer)?, action, options.wait, printer),
        StaffSubcommand::Admin(command) => match command {
            AdminSubcommand::User { options, action } => user(options, action, printer),
            AdminSubcommand::Token { options, action } => token(options, action, printer),
            AdminSubcommand::Permissions { role, json } => permissions(role.as_deref(), *json, printer),
            AdminSubcommand::Policy { options, action } => policy::run(options, action, printer),
            AdminSubcommand::Numbers { options, action } => numbers::run(options, action, printer),
            AdminSubcommand::Audit { options, action } => audit::run(options, action, printer),
            AdminSubcommand::Risk(action) => risk::run(action, printer),
        },
        StaffSubcommand::Sales(command) => match command {
            SalesSubcommand::Sp { options, action } => {
                sp::run(&connect(options, printer)?, action, options.wait, printer)
            }
            SalesSubcommand::Product { options, action } => {
                product::run(&connect(options, printer)?, action, options.wait, printer)
            }
            SalesSubcommand::Account(action) => account::run(action, printer),
        },
    }
}
