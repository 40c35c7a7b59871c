//! Script steps for tills, printed signs and password-free codes.
//!
//! ```text
//! terminal till sp=shop kind=device|portal|sign product=goods [roaming=visitors]     block-terminal till
//! sell o1 at=till ref=r1 product=goods code=c1 [amount=5.00]     also buyer=, account= and home=
//! reverse-sale r1 at=till [unless-paid]
//! scan o1 at=sign product=goods buyer=alice amount=5.00          takes the keys of `order`
//! pay-at-sign p1 payer=alice amount=5.00                         another province's sign; takes the keys of `pay`
//! free-code c1 account=alice     password-free alice on|off     both take session=1, an old session; by default a new one
//! see-till till [sales=o2,o1] [r1=o1|cancelled|none]
//! see-allowance alice [password_free=800.00] [signs=500.00]
//! ```

use mpss_domain::audit::tree::leaf;
use mpss_domain::base::encrypted::EncryptedCode;
use mpss_domain::base::ids::{IssuedId, TerminalId};
use mpss_domain::command::{
    BlockTerminal, IssuePasswordFreeCode, PayRequest, PaymentKind, ReverseSale, SetPasswordFree,
};
use mpss_domain::compliance::tills::{Allowance, SaleRecord, TerminalKind, TerminalTerms};
use mpss_domain::{Command, LogTime, OrderId, OrderReference, Purchase, PurchaseKind};

use super::step::{ScriptStep, money, same};
use super::{Runner, payment_codes};

pub(super) fn reference(text: &str) -> Result<OrderReference, String> {
    text.parse().map_err(|error| format!("{text}: {error}"))
}

impl Runner {
    /// Returns the terminal with this name, or an id that does not exist.
    pub(super) fn terminal_id(&self, name: &str) -> TerminalId {
        let mut all = self.sps.values().flat_map(|sp| self.state.terminals_of(*sp, None));
        all.find(|row| row.terms.name == name).map_or(TerminalId::from_bits(1), |row| row.id)
    }

    pub(super) fn till_command(&mut self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let (name, terminal) = (step.name(0)?, self.terminal_id(step.get("at").unwrap_or_default()));
        let session = step.get("session").map(str::parse).transpose().map_err(|_| "session is a number")?.map(LogTime);
        Ok(match step.keyword {
            "terminal" => Command::RegisterTerminal(Box::new(TerminalTerms {
                sp: self.sps[step.need("sp")?],
                name: name.to_owned(),
                kind: match step.need("kind")? {
                    "device" => TerminalKind::Device(leaf(name.as_bytes())),
                    "portal" => TerminalKind::Portal,
                    _ => TerminalKind::Sign,
                },
                product: self.product(step.need("product")?),
                roaming_product: step.get("roaming").map(|name| self.product(name)),
            })),
            "block-terminal" => Command::BlockTerminal(BlockTerminal { terminal: self.terminal_id(name) }),
            "sell" => self.code_command(step)?,
            "reverse-sale" => {
                let (reference, unless_paid) = (reference(name)?, step.names.contains(&"unless-paid"));
                Command::ReverseSale(Box::new(ReverseSale { terminal, reference, unless_paid }))
            }
            "scan" => {
                let kind = PurchaseKind::Sign(terminal);
                Command::PlaceOrder(Purchase { kind, ..self.purchase(step)? })
            }
            "pay-at-sign" => {
                let plain = ScriptStep { keyword: "pay", names: step.names.clone(), values: step.values.clone() };
                let Command::Pay(request) = self.payment_command(&plain)? else { return Err("not a payment".into()) };
                Command::Pay(Box::new(PayRequest { kind: PaymentKind::Sign, ..*request }))
            }
            "free-code" => Command::IssuePasswordFreeCode(Box::new(IssuePasswordFreeCode {
                account: self.account(step.need("account")?)?,
                session: session.unwrap_or(self.at),
                code: payment_codes::code(name),
                encrypted: EncryptedCode::new(vec![7; 60]),
            })),
            _ => Command::SetPasswordFree(SetPasswordFree {
                msisdn: self.msisdn(name)?,
                enabled: step.name(1)? == "on",
                session,
            }),
        })
    }

    pub(super) fn see_till(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let terminal = self.terminal_id(step.name(0)?);
        let name_of = |order: OrderId| {
            let named = self.orders.iter().find(|(_, id)| **id == order);
            named
                .filter(|_| self.state.terminal_of(order) == Some(terminal))
                .map_or("unnamed", |(name, _)| name.as_str())
        };
        for (&key, &value) in &step.values {
            let is = if key == "sales" {
                self.state.sales_at(terminal, None).map(name_of).collect::<Vec<_>>().join(",")
            } else {
                match self.state.till_sale(terminal, reference(key)?) {
                    Some(SaleRecord::Placed(order)) => name_of(order).to_owned(),
                    Some(SaleRecord::Cancelled) => "cancelled".to_owned(),
                    None => "none".to_owned(),
                }
            };
            same(key, is.as_str(), value)?;
        }
        Ok(())
    }

    pub(super) fn see_allowance(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let (msisdn, today) = (self.msisdn(step.name(0)?)?, self.at.business_day());
        for (&key, &value) in &step.values {
            let allowance = if key == "signs" { Allowance::Signs } else { Allowance::PasswordFree };
            same(key, self.state.allowance_left(msisdn, allowance, today), money(value)?)?;
        }
        Ok(())
    }
}
