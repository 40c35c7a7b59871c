//! Script steps for SPs and their products.
//!
//! ```text
//! admit lottery
//! upload ticket sp=lottery title="双色球" price=10.00 scope=national by=lucy deadline=90s
//! review ticket by=rita
//! publish ticket
//! withdraw ticket
//! delete ticket
//! list r1 sp=lottery price=10.00 by=lucy as=ticket      imports under the SP's own reference r1
//! suspend lottery
//! ```

use mpss_domain::base::ids::IssuedId;
use mpss_domain::products::{Application, Terms};
use mpss_domain::{Command, LogTime, ProvinceId, SpId, command};

use super::step::{ScriptStep, duration_ms, scope};
use super::{Runner, START};

impl Runner {
    pub(super) fn catalogue_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let name = step.name(0)?;
        Ok(match step.keyword {
            "admit" => {
                Command::AdmitSp(command::AdmitSp { name: name.into(), webhook_url: "http://sp.example/notice".into() })
            }
            "suspend" => Command::SetSpSuspended(command::SetSpSuspended { sp: self.sp(name), suspended: true }),
            "resume" => Command::SetSpSuspended(command::SetSpSuspended { sp: self.sp(name), suspended: false }),
            "upload" => Command::UploadProduct(command::UploadProduct {
                target: step.get("change").map(|name| self.product(name)).into(),
                terms: self.terms(step)?,
            }),
            "list" => Command::UploadProduct(command::UploadProduct {
                target: command::UploadTarget::Referenced(name.parse().map_err(|error| format!("{name}: {error}"))?),
                terms: self.terms(step)?,
            }),
            "review" => Command::ReviewProduct(command::ReviewProduct {
                product: self.product(name),
                rejected: step.get("reject").map(str::to_owned),
                version: step.get("version").map(str::parse).transpose().map_err(|_| "version= is a number")?,
            }),
            "publish" => Command::PublishProduct(command::PublishProduct { product: self.product(name) }),
            "delete" => Command::DeleteProduct(command::DeleteProduct { product: self.product(name) }),
            _ => Command::WithdrawProduct(command::WithdrawProduct { product: self.product(name) }),
        })
    }

    fn terms(&self, step: &ScriptStep<'_>) -> Result<Terms, String> {
        Ok(Terms {
            sp: self.sp(step.need("sp")?),
            title: step.get("title").unwrap_or(step.name(0)?).into(),
            application: match step.get("application") {
                Some("pay_per_use") => Application::PayPerUse,
                Some("shopping") => Application::Shopping,
                Some("card_sale") => Application::CardSale,
                Some("ticketing") => Application::Ticketing,
                Some("bill_payment") => Application::BillPayment,
                _ => Application::Lottery,
            },
            scope: scope(step.get("scope").unwrap_or("local"))?,
            price: step.money("price")?,
            has_open_amount: step.names.contains(&"open-amount"),
            delivery_deadline_ms: step.get("deadline").map_or(Ok(0), duration_ms)? as u32,
        })
    }

    /// Returns the SP with this name, or else an unknown one: of the platform if the name ends in `@00`.
    pub(super) fn sp(&self, name: &str) -> SpId {
        let province = if name.ends_with("@00") { ProvinceId::NATIONAL } else { self.state.province() };
        let unknown = SpId::issue(LogTime(START.0 - 1), province, 1);
        self.sps.get(name).copied().unwrap_or(unknown)
    }
}
