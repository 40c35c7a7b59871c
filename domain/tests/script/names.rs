//! Resolution of script names to ids. An undefined name of a product, order or refund resolves to an id that does not
//! exist.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::{AccountId, LogTime, Msisdn, OrderId, Outcome, PaymentId, ProductId, ProvinceId, RefundId};

use super::step::{ScriptStep, duration_ms, province};
use super::{Runner, START};

impl Runner {
    /// Binds the step's name to the object that it created.
    pub(super) fn learn(&mut self, step: &ScriptStep<'_>, outcome: Outcome) -> Result<(), String> {
        let name = step.names.first().map(|name| (*name).to_owned()).unwrap_or_default();
        match outcome {
            Outcome::Account(view)
                if matches!(step.keyword, "open" | "open-bill" | "open-card" | "open-upp" | "confirm") =>
            {
                self.msisdns.insert(name.clone(), view.account.msisdn);
                {
                    self.accounts.insert(name, view.account.id);
                }
            }
            Outcome::Sp(id) => {
                self.sps.insert(name, id);
            }
            Outcome::Product(id) => {
                self.products.insert(step.get("as").map_or(name, str::to_owned), id);
            }
            Outcome::Order(id) if matches!(step.keyword, "order" | "request-confirm" | "sell" | "scan") => {
                self.orders.insert(name, id);
            }
            Outcome::Refund(_, id) if step.keyword == "refund" => {
                self.refunds.insert(step.get("as").unwrap_or("refund").to_owned(), id);
            }
            Outcome::Binding(id) if step.keyword == "bind" => {
                self.bindings.insert(name, id);
            }
            Outcome::Award(id) if step.keyword == "award" => {
                self.awards.insert(name, id);
            }
            Outcome::TopUpAccepted(id) => {
                self.top_ups.insert(name, id);
            }
            Outcome::Payer(id) if step.keyword == "payer" => {
                self.payers.insert(name, id);
            }
            Outcome::Transfer(id) if step.keyword == "transfer" => {
                self.transfers.insert(name, id);
            }
            Outcome::BindingRequest(id) if step.keyword == "binding-request" => {
                self.binding_requests.insert(name, id);
            }
            Outcome::SpApplication(id) => {
                self.applications.insert(name, id);
            }
            Outcome::ApprovalPending(id) => {
                self.approvals.insert(step.need("request")?.to_owned(), id);
            }
            Outcome::WorkOrder(_) | Outcome::CallRouted(_) => self.work_order_names.learn(name, outcome),
            Outcome::Upp(view) => self.learn_upp(name, &view),
            other => self.learn_accounting(step, name, &other),
        }
        Ok(())
    }

    pub(super) fn msisdn(&self, text: &str) -> Result<Msisdn, String> {
        match self.msisdns.get(text) {
            Some(msisdn) => Ok(*msisdn),
            None => text.parse().map_err(|error| format!("{text}: {error}")),
        }
    }

    /// Returns the account with this name; `unknown` is an account that does not exist.
    pub(super) fn account(&self, name: &str) -> Result<AccountId, String> {
        if name == "unknown" {
            return Ok(AccountId::issue(LogTime(START.0 - 1), self.state.province(), 1));
        }
        self.accounts.get(name).copied().ok_or_else(|| format!("no account is called {name}"))
    }

    pub(super) fn product(&self, name: &str) -> ProductId {
        let unknown = ProductId::issue(LogTime(START.0 - 1), self.state.province(), 1);
        self.products.get(name).copied().unwrap_or(unknown)
    }

    pub(super) fn order(&self, name: &str) -> OrderId {
        let unknown = OrderId::issue(LogTime(START.0 - 1), self.state.province(), 1);
        self.orders.get(name).copied().unwrap_or(unknown)
    }

    pub(super) fn refund(&self, name: &str) -> RefundId {
        let foreign = name.bytes().fold(0_u16, |sum, byte| sum.wrapping_mul(31).wrapping_add(u16::from(byte)));
        let unknown = RefundId::issue(START, ProvinceId::new(65).expect("Xinjiang"), foreign);
        self.refunds.get(name).copied().unwrap_or(unknown)
    }

    /// Returns the ids of another province's payment, creating them at the first use of the name.
    pub(super) fn foreign_payment(&mut self, step: &ScriptStep<'_>) -> Result<(PaymentId, OrderId), String> {
        let name = step.name(0)?.to_owned();
        if let Some(known) = self.payments.get(&name) {
            return Ok(*known);
        }
        let serving = province(step.get("serving").unwrap_or("51"))?;
        let at = LogTime(self.at.0 - step.get("age").map_or(Ok(0), duration_ms)?);
        self.foreign_ids += 1;
        let ids = (PaymentId::issue(at, serving, self.foreign_ids), OrderId::issue(at, serving, self.foreign_ids));
        self.payments.insert(name, ids);
        Ok(ids)
    }
}
