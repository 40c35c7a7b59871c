//! The part of the OpenAPI document that one kind of caller needs, so that a generated client has nothing else.

use std::collections::BTreeSet;

use mpss_api::access::Listener;
use serde_json::Value;

/// The tag of the SPs' operations, and the prefix of their ids.
const SP_TAG: &str = "sp";
const SP_ID_PREFIX: &str = "sp_";

/// The introduction of the document for merchants.
const MERCHANT_INTRODUCTION: &str = "The requests that a merchant (SP, 商户) sends to MPSS, and the webhooks that it receives. \
`/docs/become-an-sp` shows how to generate a client and to sign its requests.\n\n\
Amounts are decimal strings in yuan with two decimals, unless their name ends in `_fen`. Times are RFC 3339. \
A request must have no unknown fields; responses and webhooks may gain fields, and enumerations may gain values.\n\n\
A write requires an `Idempotency-Key`. After a timeout, 429, 503 or 504, resend the request with the same key: it is executed once. \
Errors are `application/problem+json` (RFC 9457) with a stable `code`.";

/// The callers for which a document is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Audience {
    /// SPs.
    Merchant,
    /// The other callers of the SP listener, such as banks and ticket gates.
    Partner,
    /// Subscribers and channels.
    Public,
    /// Staff and scripts.
    Operator,
    /// All callers.
    All,
}

impl Audience {
    /// Each audience with its name in a query.
    pub(crate) const NAMES: [(&str, Self); 5] = [
        ("merchant", Self::Merchant),
        ("partner", Self::Partner),
        ("public", Self::Public),
        ("operator", Self::Operator),
        ("all", Self::All),
    ];

    /// Returns the audience whose document `listener` serves by default.
    pub(crate) const fn of(listener: Listener) -> Self {
        match listener {
            Listener::Sp => Self::Merchant,
            Listener::Public => Self::Public,
            Listener::Operator => Self::Operator,
            Listener::Metrics | Listener::Forwarded | Listener::Development => Self::All,
        }
    }

    /// Returns the operations of `document` that this audience calls, with the tags and components that they use.
    pub(crate) fn extract(self, mut document: Value) -> Value {
        if let Some(paths) = document["paths"].as_object_mut() {
            paths.retain(|_, item| {
                item.as_object_mut().is_some_and(|methods| {
                    methods.retain(|_, operation| self.calls(operation));
                    !methods.is_empty()
                })
            });
        }
        match self {
            Self::Merchant => address_merchants(&mut document),
            Self::All => {}
            Self::Partner | Self::Public | Self::Operator => {
                document.as_object_mut().and_then(|fields| fields.remove("webhooks"));
            }
        }
        remove_unused(&mut document);
        document
    }

    fn calls(self, operation: &Value) -> bool {
        let has = |list: &str, name: &str| items(&operation[list]).any(|item| item == name);
        match self {
            Self::Merchant => has("tags", SP_TAG),
            Self::Partner => has("x-mpss-listener", "sp") && !has("tags", SP_TAG),
            Self::Public => has("x-mpss-listener", "public"),
            Self::Operator => has("x-mpss-listener", "operator"),
            Self::All => true,
        }
    }
}

/// Replaces the introduction, and drops the prefix that tells the SPs' operations from those of staff. A generated
/// method is then `getOrder`, not `spGetOrder`.
fn address_merchants(document: &mut Value) {
    document["info"]["title"] = "MPSS merchant API".into();
    document["info"]["description"] = MERCHANT_INTRODUCTION.into();
    let paths = document["paths"].as_object_mut().into_iter().flat_map(|paths| paths.values_mut());
    for operation in paths.filter_map(Value::as_object_mut).flat_map(|methods| methods.values_mut()) {
        if let Some(id) = operation["operationId"].as_str().and_then(|id| id.strip_prefix(SP_ID_PREFIX)) {
            operation["operationId"] = id.to_owned().into();
        }
    }
}

/// Removes the tags, security schemes and schemas that no operation uses.
fn remove_unused(document: &mut Value) {
    let paths = values(&document["paths"]).chain(values(&document["webhooks"]));
    let operations = Vec::from_iter(paths.flat_map(values));
    let tags = Vec::from_iter(operations.iter().flat_map(|operation| items(&operation["tags"])).cloned());
    let requirements = operations.iter().flat_map(|operation| items(&operation["security"]));
    let schemes = BTreeSet::from_iter(requirements.filter_map(Value::as_object).flat_map(|one| one.keys().cloned()));

    let mut schemas = BTreeSet::new();
    let mut pending = operations;
    while let Some(value) = pending.pop() {
        if let Some(name) = value["$ref"].as_str().and_then(|reference| reference.rsplit('/').next())
            && schemas.insert(name.to_owned())
        {
            pending.push(&document["components"]["schemas"][name]);
        }
        pending.extend(items(value).chain(values(value)));
    }

    if let Some(all) = document["tags"].as_array_mut() {
        all.retain(|tag| tags.contains(&tag["name"]));
    }
    for (kind, used) in [("schemas", schemas), ("securitySchemes", schemes)] {
        if let Some(all) = document["components"][kind].as_object_mut() {
            all.retain(|name, _| used.contains(name));
        }
    }
}

fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

fn values(object: &Value) -> impl Iterator<Item = &Value> {
    object.as_object().into_iter().flat_map(|fields| fields.values())
}
