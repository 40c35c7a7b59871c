//! The act of each command that staff can ask for, and the rows it concerns. A command without a line here is refused to
//! every person and token.

use std::collections::BTreeMap;
use std::fmt::Display;

use serde::Serialize;
use serde_json::{Value, json};

use crate::accounting::Counterparty;
use crate::base::ids::{Msisdn, OrderId, ProductId, SpId};
use crate::base::money::Money;
use crate::machine::command::{UploadTarget, Verb};
use crate::number_plan::NumberPlan;
use crate::sps::keys::SpKeyMaterial;
use crate::staff::people::PersonChange;
use crate::staff::{Act, Grant, Holder, Name, Role};
use crate::state::State;

/// A command as rights, second person and audit log see it. Holds no secret.
#[derive(Debug, Clone)]
pub struct Case {
    /// Its line in the table of acts.
    pub act: Act,
    /// Ids and names of the rows concerned.
    pub about: Vec<String>,
    /// The subscriber concerned.
    pub customer: Option<Msisdn>,
    /// The value that it replaces; may be null.
    pub before: Value,
    /// The value that it asks for; may be null.
    pub after: Value,
    /// The SP that owns all rows concerned.
    pub(super) sp: Option<SpId>,
    pub(super) order: Option<OrderId>,
    /// Money that goes back to the customer, in fen.
    pub(super) returned: Money,
}

impl Case {
    fn new(act: Act, about: impl Display) -> Self {
        let (before, after) = (Value::Null, Value::Null);
        Self {
            act,
            about: vec![about.to_string()],
            customer: None,
            before,
            after,
            sp: None,
            order: None,
            returned: Money::ZERO,
        }
    }

    fn from(self, before: impl Serialize) -> Self {
        Self { before: serde_json::to_value(before).unwrap_or_default(), ..self }
    }

    fn to(self, after: impl Serialize) -> Self {
        Self { after: serde_json::to_value(after).unwrap_or_default(), ..self }
    }
}

impl State {
    /// The case of `verb`; `by_sp` when somebody of an SP asks.
    #[must_use]
    pub fn case_of(&self, verb: &Verb, by_sp: bool) -> Option<Case> {
        of_orders(self, verb, by_sp)
            .or_else(|| of_goods(self, verb))
            .or_else(|| of_sps(self, verb))
            .or_else(|| of_province(self, verb))
            .or_else(|| of_accounting(self, verb))
    }
}

fn amount(amount: Money) -> Value {
    json!({ "amount": amount.to_string() })
}

fn of_orders(state: &State, verb: &Verb, by_sp: bool) -> Option<Case> {
    let order = |act, id: OrderId| Case {
        customer: state.order(id).map(|order| order.msisdn),
        order: Some(id),
        sp: state.order(id).map(|order| order.sp),
        ..Case::new(if by_sp { Act::OwnOrder } else { act }, id)
    };
    Some(match verb {
        Verb::ReverseOrder(ask) => {
            let returned = state.order(ask.order).map_or(Money::ZERO, |order| order.amount);
            Case { returned, ..order(Act::OrderReverse, ask.order).to(amount(returned)) }
        }
        Verb::RefundOrder(ask) => {
            Case { returned: ask.amount, ..order(Act::OrderRefund, ask.order).to(amount(ask.amount)) }
        }
        Verb::RecordDeliveries(ask) => {
            let [(id, delivered)] = ask.answers[..] else { return None };
            order(Act::OrderSettleDelivery, id).to(json!({ "delivered": delivered }))
        }
        Verb::RecordShipment(ask) => order(Act::OrderSettleDelivery, ask.order)
            .to(json!({ "carrier": ask.carrier, "tracking_number": ask.tracking.to_string() })),
        Verb::TopUpCash(ask) => Case {
            customer: state.account(ask.account).map(|account| account.msisdn),
            ..Case::new(Act::CashTopUp, ask.account).to(amount(ask.amount))
        },
        Verb::RecordTier(ask) => Case { customer: Some(ask.msisdn), ..Case::new(Act::SubscriberTier, "tier") }
            .from(state.subscriber(ask.msisdn).map(|row| row.tier.name()))
            .to(ask.tier.name()),
        _ => return None,
    })
}

fn of_goods(state: &State, verb: &Verb) -> Option<Case> {
    let product = |act, id: ProductId| Case { sp: state.product(id).map(|row| row.terms().sp), ..Case::new(act, id) };
    let upload = |target: UploadTarget, terms: &crate::products::Terms| {
        let case = match target {
            UploadTarget::Existing(id) => product(Act::ProductUpload, id),
            UploadTarget::New | UploadTarget::Referenced(_) => sp(Act::ProductUpload, terms.sp),
        };
        Case { sp: case.sp.filter(|sp| *sp == terms.sp), ..case }
            .to(json!({ "price": terms.price.to_string(), "title": terms.title }))
    };
    Some(match verb {
        Verb::UploadProduct(ask) => upload(ask.target, &ask.terms),
        Verb::ReviewProduct(ask) => product(Act::ProductReview, ask.product).to(json!({ "rejected": ask.rejected })),
        Verb::PublishProduct(ask) => product(Act::ProductPublish, ask.product),
        Verb::WithdrawProduct(ask) => product(Act::ProductWithdraw, ask.product),
        Verb::DeleteProduct(ask) => product(Act::ProductDelete, ask.product),
        Verb::SetDraw(ask) => product(Act::DrawSet, ask.product),
        Verb::CancelDraw(ask) => product(Act::DrawCancel, ask.product).to(json!({ "draw_id": ask.draw.to_string() })),
        Verb::LoadCards(ask) => product(Act::CardsLoad, ask.product).to(json!({ "cards": ask.lines.len() })),
        _ => return None,
    })
}

fn sp(act: Act, id: SpId) -> Case {
    Case { sp: Some(id), ..Case::new(act, id) }
}

fn of_sps(state: &State, verb: &Verb) -> Option<Case> {
    Some(match verb {
        Verb::AdmitSp(ask) => Case::new(Act::SpAdd, &ask.name).to(json!({ "notice_url": ask.notice_url })),
        Verb::AskAdmission(ask) => Case::new(Act::SpEnter, &ask.name).to(json!({ "notice_url": ask.notice_url })),
        Verb::DecideAdmission(ask) => Case::new(Act::SpAdmit, ask.application).to(&ask.verdict),
        Verb::RenewDocument(ask) => Case::new(Act::SpDocument, ask.application).to(json!({
            "file": ask.document.file, "kind": ask.document.kind.name(), "valid_until": ask.document.valid_until.to_string(),
        })),
        Verb::SetSpSuspended(ask) => sp(if ask.suspended { Act::SpSuspend } else { Act::SpResume }, ask.sp),
        Verb::SetSpKey(ask) => {
            let public_key = match &ask.material {
                SpKeyMaterial::Public(bytes) => Some(hex::encode(bytes)),
                SpKeyMaterial::Secret(_) => None,
            };
            sp(Act::SpKeySet, ask.sp)
                .to(json!({ "algorithm": ask.algorithm.name(), "key_id": ask.key.to_string(), "public_key": public_key }))
        }
        Verb::EndSpKey(ask) => sp(Act::SpKeyEnd, ask.sp).from(json!({ "key_id": ask.key.to_string() })),
        Verb::FundPool(ask) => sp(if ask.out { Act::PoolOut } else { Act::PoolIn }, ask.sp).to(amount(ask.amount)),
        Verb::AskAward(ask) => {
            Case { customer: Some(ask.msisdn), sp: Some(ask.sp), ..Case::new(Act::AwardAsk, ask.order).to(amount(ask.prize)) }
        }
        Verb::DecideAward(ask) => Case {
            customer: state.award(ask.award).map(|award| award.msisdn),
            ..Case::new(Act::AwardDecide, ask.award).to(json!({ "approved": ask.approved }))
        },
        _ => return None,
    })
}

fn of_province(state: &State, verb: &Verb) -> Option<Case> {
    let policy = |name: &str| Case::new(Act::PolicySet, name);
    let names = |roles: &[Role]| roles.iter().map(|role| role.name()).collect::<Vec<_>>();
    let grant = |grant: &Grant| {
        json!({
            "company_account": grant.company_account, "msisdn": grant.msisdn.map(Msisdn::masked),
            "roles": names(&grant.roles), "sp_id": grant.sp.map(|sp| sp.to_string()),
        })
    };
    Some(match verb {
        Verb::SetPolicy(new) => policy("policy").from(state.policy()).to(new),
        Verb::SetActPolicy(new) => policy("act-policy").from(state.act_policy()).to(new),
        Verb::WitnessAnew(ask) => {
            let tree = state.witnessed_tree(ask.province);
            Case::new(Act::WitnessAnew, ask.province)
                .from(json!({ "lines": tree.size(), "root": hex::encode(tree.root()) }))
        }
        Verb::SetBillPolicy(new) => policy("bill-policy").from(state.bill_policy()).to(new),
        Verb::SetAwardPolicy(new) => policy("award-policy").from(state.award_policy()).to(new),
        Verb::SetAdmissionPolicy(new) => policy("sp-admission-policy").from(state.admission_policy()).to(new),
        Verb::InstallNumberPlan(new) => Case::new(Act::PlanInstall, "number-plan")
            .from(plan_beside(state.plan(), new))
            .to(plan_beside(new, state.plan())),
        Verb::PortNumber(ask) => Case { customer: Some(ask.msisdn), ..Case::new(Act::NumberPort, "number-plan") }
            .to(json!({ "from": ask.from.to_string(), "operator": ask.operator })),
        Verb::PermitGroupChange(ask) => {
            Case::new(if ask.of_members { Act::GroupChange } else { Act::LeaderTransfer }, "group").to(&ask.change)
        }
        Verb::ChangePerson(ask) => match &ask.change {
            PersonChange::Add(new, _) => Case::new(Act::PersonAdd, ask.name).to(grant(new)),
            PersonChange::Grant(new) => Case::new(Act::PersonRole, ask.name)
                .from(state.person(ask.name).map(|row| grant(&row.grant)))
                .to(grant(new)),
            PersonChange::Invite(_) => Case::new(Act::PersonFactor, ask.name),
            PersonChange::Suspend => Case::new(Act::PersonSuspend, ask.name),
            PersonChange::SignOut => Case::new(Act::SignOut, ask.name),
        },
        Verb::MakeToken(ask) => match &ask.holder {
            Holder::Script { roles, .. } => Case::new(Act::TokenMake, ask.name)
                .to(json!({ "days": ask.days, "from": ask.from, "roles": names(roles) })),
            Holder::Channel { cash_a_day } => Case::new(Act::ChannelSet, ask.name)
                .to(json!({ "daily_ceiling": cash_a_day.to_string(), "days": ask.days, "from": ask.from })),
        },
        Verb::EndToken(ask) => {
            let is_channel = state.token(ask.name).is_some_and(|token| token.made.maker().is_none());
            Case::new(if is_channel { Act::ChannelEnd } else { Act::TokenEnd }, ask.name)
        }
        _ => return None,
    })
}

fn of_accounting(state: &State, verb: &Verb) -> Option<Case> {
    let terms = |about: &dyn Display| Case::new(Act::AgreementMake, about);
    let approved = |approved: bool| json!({ "approved": approved });
    Some(match verb {
        Verb::SetAccountingPolicy(new) => {
            terms(&"accounting-policy").from(state.accounting_policy().to_json()).to(new.to_json())
        }
        Verb::SetAgreement(new) => terms(&new.counterparty)
            .from(state.agreement_versions(&new.counterparty).last().map(|last| last.to_json()))
            .to(new.to_json()),
        Verb::SetFeePlan(new) => {
            terms(&new.sp).from(state.fee_plans(new.sp).last().map(|last| last.to_json())).to(new.to_json())
        }
        Verb::SetLayout(new) => terms(&new.name).from(state.layout_versions(new.name).last()).to(&new.text),
        Verb::SetPayoutAccount(new) => {
            let shown = |(holder, account): (&str, &crate::sps::admission::SettlementAccount)| json!({ "bank": account.bank, "last_four": account.last_four, "name": holder });
            let before = state.payout_account(&new.counterparty, state.payout_account_version(&new.counterparty));
            terms(&new.counterparty).from(before.map(shown)).to(shown((&new.account.holder, &new.account.account)))
        }
        Verb::CloseCdrFile => Case::new(Act::CdrClose, "cdr-files"),
        Verb::RecordCdrReceipt(told) => Case::new(Act::CdrReceipt, format_args!("cdr-file:{}", told.file))
            .to(json!({ "accepted": told.accepted, "rejected": told.rejected.len() })),
        Verb::TakeFile(ask) => Case {
            sp: if let Counterparty::Sp(sp) = ask.counterparty { Some(sp) } else { None },
            ..Case::new(Act::ReconUpload, &ask.counterparty)
        }
        .to(json!({ "day": ask.day.to_string(), "sha256": hex::encode(ask.file.sha256) })),
        Verb::Adjust(ask) => {
            let ways: BTreeMap<_, _> =
                ask.decisions.iter().map(|decision| (decision.difference.to_string(), decision.way.name())).collect();
            let customer = if let [one] = &ask.decisions[..] {
                state.difference(one.difference).and_then(|row| row.msisdn)
            } else {
                None
            };
            Case { customer, ..Case::new(Act::ReconAdjust, "differences").to(ways) }
        }
        Verb::ReverseAdjustment(ask) => Case::new(Act::ReconAdjust, ask.adjustment).to("reversed"),
        Verb::DecideAdjustment(ask) => Case::new(Act::ReconApprove, ask.adjustment).to(approved(ask.approved)),
        Verb::Settle(ask) => {
            Case::new(Act::SettlementMake, &ask.counterparty).to(json!({ "upto_day": ask.upto_day.to_string() }))
        }
        Verb::DecideSettlement(ask) => Case::new(Act::SettlementApprove, ask.settlement).to(approved(ask.approved)),
        Verb::InstructPayouts(ask) => {
            Case::new(Act::PayoutRelease, "payouts").to(json!({ "settlements": ask.settlements.len() }))
        }
        Verb::RecordPayout(told) => Case::new(Act::PayoutRelease, told.settlement).to(json!({ "paid": told.paid })),
        _ => return None,
    })
}

/// The lines of `plan` that `other` has not: how many, and the first of them.
fn plan_beside(plan: &NumberPlan, other: &NumberPlan) -> Value {
    const SHOWN_MAX: usize = 200;
    let known: BTreeMap<_, _> = other.ranges.iter().map(|range| (range.first, range)).collect();
    let ranges = plan.ranges.iter().filter(|range| known.get(&range.first) != Some(range));
    let ported = plan.ported.iter().filter(|(number, row)| other.ported.get(number) != Some(row));
    let count = ranges.clone().count() + ported.clone().count();
    let ranges = ranges.map(|range| (format!("{}-{} {}", range.first, range.last, range.province), range.operator));
    let ported = ported.map(|(number, row)| (format!("{} {}", number.masked(), row.from), row.operator));
    let shown = ranges.chain(ported).take(SHOWN_MAX).map(|(line, operator)| format!("{line} {}", json!(operator)));
    let more = (count > SHOWN_MAX).then(|| format!("and {} more", count - SHOWN_MAX));
    json!({ "epoch": plan.epoch, "lines": shown.chain(more).collect::<Vec<_>>() })
}

/// The command with the proved name wherever it says who asks, so that its own rules compare people and not words.
pub(super) fn in_name_of(mut verb: Verb, name: Name) -> Verb {
    let text = name.to_string();
    match &mut verb {
        Verb::UploadProduct(ask) => ask.by = text,
        Verb::ReviewProduct(ask) => ask.by = text,
        Verb::CancelDraw(ask) => ask.by = text,
        Verb::AskAdmission(ask) => ask.by = text,
        Verb::DecideAdmission(ask) => ask.by = text,
        Verb::RenewDocument(ask) => ask.by = text,
        Verb::FundPool(ask) => ask.by = text,
        Verb::AskAward(ask) => ask.by = text,
        Verb::DecideAward(ask) => ask.by = text,
        Verb::RecordTier(ask) => ask.checked_by = text,
        Verb::TopUpCash(ask) => ask.agent = text,
        Verb::TakeFile(ask) => ask.file.by = text,
        Verb::Adjust(ask) => ask.by = text,
        Verb::DecideAdjustment(ask) => ask.by = text,
        Verb::ReverseAdjustment(ask) => ask.by = text,
        Verb::Settle(ask) => ask.by = text,
        Verb::DecideSettlement(ask) => ask.by = text,
        Verb::InstructPayouts(ask) => ask.by = text,
        Verb::RecordPayout(ask) => ask.by = text,
        Verb::ChangePerson(ask) if ask.change == PersonChange::SignOut => ask.name = name,
        Verb::MakeToken(ask) => {
            if let Holder::Script { maker, .. } = &mut ask.holder {
                *maker = name;
            }
        }
        _ => {}
    }
    verb
}
