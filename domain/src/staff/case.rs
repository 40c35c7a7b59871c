//! The description of a staff command that the permission check, maker-checker and the audit log share.

use std::fmt::Display;

use serde::Serialize;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::base::encoding;
use crate::base::ids::{CorporateId, Msisdn, OrderId, ProductId, SpId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::staff::{Name, Permission};
use crate::state::State;

/// A command that staff users and tokens may issue. Implemented beside the command's rule, and required by the `staff`
/// marker in the command table.
pub(crate) trait StaffCommand {
    /// Returns the required permission and the audit fields. The rows that the command names may not exist.
    fn case(&self, state: &State) -> Case;
}

/// The permission and audit fields of a staff command. Must not contain secrets.
#[derive(Debug, Clone)]
pub struct Case {
    /// The required permission.
    pub permission: Permission,
    /// Ids and names of the affected rows.
    pub about: Vec<String>,
    /// The affected subscriber.
    pub customer: Option<Msisdn>,
    /// The current value; may be null. A request to replace it can be approved only while it stays the same.
    pub before: Value,
    /// The requested value; may be null.
    pub after: Value,
    /// The encoded state that the command would undo, where `before` does not identify it. It must stay the same too,
    /// but is not shown.
    pub(crate) undone: Vec<u8>,
    /// Whether `before` is only shown, because it also changes without a competing edit.
    pub(crate) is_before_ignored: bool,
    /// The affected subscribers, if there are several.
    pub(crate) customers: Vec<Msisdn>,
    /// The SP that owns all affected rows. Users of an SP are refused unless it is theirs.
    pub(crate) sp: Option<SpId>,
    /// The corporate customer that owns all affected rows. Administrators are refused unless it is theirs.
    pub(crate) corporate: Option<CorporateId>,
    /// The only user who may issue the command, if it concerns that user's own credentials.
    pub(crate) owner: Option<Name>,
    /// The affected order.
    pub(crate) order: Option<OrderId>,
    /// The amount returned to the subscriber, in fen.
    pub(crate) returned: Money,
    /// The reason that the command itself carries; replaces the reason in the envelope.
    pub(crate) reason: Option<String>,
    /// Whether this command awaits approval, although its permission does not always require that.
    pub(crate) needs_checker: bool,
    /// The money that the command grants, if it needs a checker only from a daily total on.
    pub(crate) granted: Option<GrantedAmount>,
}

/// An amount that counts towards its maker's daily total.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct GrantedAmount {
    /// In fen.
    pub(crate) amount: Money,
    /// The total from which the command needs a checker, in fen.
    pub(crate) threshold: Money,
}

impl Case {
    pub(crate) fn new(permission: Permission, about: impl Display) -> Self {
        Self {
            permission,
            about: vec![about.to_string()],
            customer: None,
            before: Value::Null,
            after: Value::Null,
            undone: Vec::new(),
            is_before_ignored: false,
            customers: Vec::new(),
            sp: None,
            corporate: None,
            owner: None,
            order: None,
            returned: Money::ZERO,
            reason: None,
            needs_checker: false,
            granted: None,
        }
    }

    pub(crate) fn of_sp(permission: Permission, id: SpId) -> Self {
        Self { sp: Some(id), ..Self::new(permission, id) }
    }

    pub(crate) fn of_corporate(permission: Permission, id: CorporateId) -> Self {
        Self { corporate: Some(id), ..Self::new(permission, id) }
    }

    pub(crate) fn of_product(state: &State, permission: Permission, id: ProductId) -> Self {
        Self { sp: state.product(id).map(|product| product.terms().sp), ..Self::new(permission, id) }
    }

    pub(crate) fn of_order(state: &State, permission: Permission, id: OrderId) -> Self {
        let (customer, sp) = state.order(id).map(|order| (order.msisdn, order.sp)).unzip();
        Self { customer, sp, order: Some(id), ..Self::new(permission, id) }
    }

    pub(crate) fn customer(self, customer: Option<Msisdn>) -> Self {
        Self { customer, ..self }
    }

    pub(crate) fn customers(self, customers: Vec<Msisdn>) -> Self {
        if customers.len() == 1 { self.customer(Some(customers[0])) } else { Self { customers, ..self } }
    }

    pub(crate) fn before(self, before: impl Serialize) -> Self {
        Self { before: serde_json::to_value(before).unwrap_or_default(), ..self }
    }

    pub(crate) fn after(self, after: impl Serialize) -> Self {
        Self { after: serde_json::to_value(after).unwrap_or_default(), ..self }
    }

    /// Names the block or the version that the command ends, so that its request cannot end a later one.
    pub(crate) fn undoes(mut self, undone: impl Serialize) -> Self {
        encoding::encode_onto(&undone, &mut self.undone);
        self
    }

    /// Names all that must stay the same until the approval, in place of `before`.
    pub(crate) fn depends_only_on(self, state: impl Serialize) -> Self {
        Self { is_before_ignored: true, ..self.undoes(state) }
    }

    pub(crate) fn amount(self, amount: Money) -> Self {
        self.after(json!({ "amount": amount.to_string() }))
    }

    /// Returns the digest of what the command replaces, or `None` if it neither sets nor undoes a value.
    pub(super) fn replaced_digest(&self) -> Option<[u8; 32]> {
        let before = if self.is_before_ignored { &Value::Null } else { &self.before };
        let digest = || Sha256::new().chain_update(before.to_string()).chain_update(&self.undone).finalize();
        (!self.after.is_null() || !self.undone.is_empty()).then(|| digest().into())
    }

    /// Marks the command as returning `amount` to the subscriber, for the given reason.
    pub(crate) fn returning(self, amount: Money, reason: &str) -> Self {
        Self { returned: amount, reason: Some(reason.to_owned()), ..self.amount(amount) }
    }
}

/// The self-approval check of every maker-checker workflow. The node itself (`None`) is exempt, as it is from
/// permissions.
///
/// # Errors
/// [`Refusal::DecidedByMaker`] if `checker` is one of `makers`.
pub(crate) fn check_not_maker<'a>(
    checker: Option<Name>,
    makers: impl IntoIterator<Item = &'a str>,
) -> Result<(), Refusal> {
    let Some(checker) = checker.map(|name| name.to_string()) else { return Ok(()) };
    if makers.into_iter().any(|maker| maker == checker) { Err(Refusal::DecidedByMaker) } else { Ok(()) }
}
