//! The environment file with which `mpss accept` tests the nation.

use std::path::{Path, PathBuf};

use mpss_cli::secret_files::write_private;
use mpss_routing::{national_plan, subscribers_of};
use serde_json::{Map, Value, json};

use super::nation::{GROUPS, GroupPlan, HOME, NATIONAL, OPERATOR, PARTNERS, PUBLIC, SERVING};
use super::seed::{ISMP_URL, SMSC_URL, SP_URL, TEST_MERCHANT};
use super::setup::{PARTNER_KEYS, key_file};
use super::state::SeedState;
use crate::command_line::Failure;
use crate::demo::subscribers::PASSWORD;

const BANK_URL: &str = "http://bank:9103";
/// The positions of the test numbers among a province's numbers. The portal's wallets have lower ones.
const TEST_NUMBERS: std::ops::Range<usize> = 1_000..1_005;

/// Writes the file into the volume `admin`, and returns its path.
pub(super) fn write(admin: &Path, state: &mut SeedState) -> Result<PathBuf, Failure> {
    let keys = PARTNER_KEYS.map(|(partner, _)| (partner.to_owned(), json!([{ "file": key_file(partner) }])));
    let provinces = GROUPS.map(|plan| (plan.province().to_string(), province(plan, state)));
    let environment = json!({
        "payment_password": PASSWORD,
        "books": true,
        "simulators": { "sp": SP_URL, "sms": SMSC_URL, "ismp": ISMP_URL, "bank": BANK_URL },
        "keys": Map::from_iter(keys),
        "provinces": Map::from_iter(provinces),
    });
    let path = admin.join("environment.toml");
    write_private(&path, &toml::to_string(&environment).expect("tables of strings are TOML"))?;
    Ok(path)
}

fn province(plan: GroupPlan, state: &mut SeedState) -> Value {
    let mut users = Vec::new();
    for (name, roles) in plan.users().into_iter().filter(|(_, roles)| *roles != "security") {
        let factors = &state.of(plan).users[name];
        let roles: Vec<_> = roles.split(',').collect();
        users.push(
            json!({ "name": name, "roles": roles, "password": factors.password, "totp_key": factors.totp_key() }),
        );
    }
    let mut province = json!({
        "ca": format!("{}/ca.pem", plan.name),
        "public_urls": plan.urls(PUBLIC),
        "partner_urls": plan.urls(PARTNERS),
        "operator_urls": plan.urls(OPERATOR),
        "users": users,
    });
    if plan != NATIONAL {
        let numbers = subscribers_of(&national_plan(), plan.province()).take(TEST_NUMBERS.end).skip(TEST_NUMBERS.start);
        province["numbers"] = numbers.map(|number| number.to_string()).collect();
        province["channel_token"] = state.of(plan).channel.as_str().into();
        province["agent_token"] = state.of(plan).channel.as_str().into();
    }
    if plan == HOME {
        province["stands_for"] = "51".into();
    }
    if let Some(merchant) = state.test_merchant.as_ref().filter(|_| plan == SERVING) {
        let key = json!({ "id": merchant.key_id, "secret": merchant.secret });
        province["merchants"] = json!([{ "id": merchant.id, "simulated_as": TEST_MERCHANT, "key": key }]);
    }
    province
}
