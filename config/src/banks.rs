//! Additional banks. A section `[banks.NAME]` has the `rails.bank_` settings without that prefix.

use std::collections::BTreeMap;

use config::{Map, Value, ValueKind};
use serde::Deserialize;

use crate::check::CheckedValues;
use crate::key::{Key, Kind};
use crate::layers::DEFAULT;
use crate::rails::{self, RailSettings};

pub(crate) const KEYS: &[Key] = &[
    Key {
        path: "banks.*.card_prefixes",
        kind: Kind::List {
            of: "strings of 1 to 12 digits",
            accepts: |prefix| (1..=12).contains(&prefix.len()) && prefix.bytes().all(|byte| byte.is_ascii_digit()),
        },
    },
    Key { path: "banks.*.other_inbound_key", kind: Kind::LongKeyOrEmpty },
];

/// Maximum number of additional banks. A request is verified against each bank's keys.
const BANKS_MAX: usize = 16;

/// An additional bank.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BankSettings {
    /// Its connection and keys, in the form of the first bank's. The ISMP's fields are empty.
    pub rails: RailSettings,
    /// Leading digits of the card numbers whose binding requests go to this bank.
    pub card_prefixes: Vec<String>,
    /// HMAC key that is also accepted during a rotation: 64 hex digits, or empty.
    pub other_inbound_key: String,
}

impl std::fmt::Debug for BankSettings {
    /// Omits the keys.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("BankSettings")
            .field("rails", &self.rails)
            .field("card_prefixes", &self.card_prefixes)
            .finish_non_exhaustive()
    }
}

/// Derives the defaults of a bank's section from the layer of defaults.
pub(crate) fn defaults(root: &Map<String, Value>) -> Vec<(String, Value)> {
    let origin = DEFAULT.to_owned();
    let mut all = vec![
        ("card_prefixes".to_owned(), Value::new(Some(&origin), ValueKind::Array(Vec::new()))),
        ("other_inbound_key".to_owned(), Value::new(Some(&origin), "")),
    ];
    if let Some(ValueKind::Table(first)) = root.get("rails").map(|section| &section.kind) {
        all.extend(
            first.iter().filter_map(|(key, value)| Some((key.strip_prefix("bank_")?.to_owned(), value.clone()))),
        );
    }
    all
}

/// Adds the settings that a bank's section omits.
pub(crate) fn add_defaults(root: &mut Map<String, Value>, defaults: &[(String, Value)]) {
    let Some(ValueKind::Table(banks)) = root.get_mut("banks").map(|section| &mut section.kind) else { return };
    for bank in banks.values_mut() {
        let ValueKind::Table(section) = &mut bank.kind else { continue };
        for (key, value) in defaults {
            section.entry(key.clone()).or_insert_with(|| value.clone());
        }
    }
}

/// Returns `banks.NAME.` for each bank.
fn sections(checked: &CheckedValues) -> Vec<String> {
    checked.names("banks").into_iter().map(|name| format!("banks.{name}.")).collect()
}

/// Checks each bank's link, and that every inbound key and card prefix identifies one bank.
pub(crate) fn check(checked: &mut CheckedValues) {
    let mut keys = BTreeMap::new();
    for version in checked.names("key_versions.bank.keys") {
        if let Some(key) = checked.text(&format!("key_versions.bank.keys.{version}")) {
            keys.insert(key.to_ascii_lowercase(), "every version of rails.bank_inbound_key".to_owned());
        }
    }
    let mut prefixes = BTreeMap::new();
    for (index, section) in sections(checked).into_iter().enumerate() {
        if index == BANKS_MAX {
            checked.add(section.trim_end_matches('.'), format!("there may be {BANKS_MAX} additional banks"));
        }
        rails::check(checked, &section);
        for path in [format!("{section}inbound_key"), format!("{section}other_inbound_key")] {
            let key = checked.text(&path).filter(|key| !key.is_empty()).map(str::to_ascii_lowercase);
            if let Some(other) = key.and_then(|key| keys.insert(key, path.clone())) {
                checked.add_secret(&path, format!("must differ from {other}"));
            }
        }
        let path = format!("{section}card_prefixes");
        for prefix in checked.texts(&path) {
            if let Some(other) = prefixes.insert(prefix.clone(), path.clone()) {
                checked.add(&path, format!("{prefix} is already in {other}"));
            }
        }
    }
}

/// Moves the checked values to [`BankSettings::rails`].
pub(crate) fn nest(checked: &mut CheckedValues) {
    for section in sections(checked) {
        for key in rails::FIRST_BANK_KEYS {
            checked.rename(&key.path.replace("rails.bank_", &section), format!("{section}{}", key.path));
        }
        for key in rails::KEYS {
            checked.put(&format!("{section}{}", key.path), if key.path.ends_with("_max") { "0" } else { "" });
        }
    }
}
