//! Regular expressions for the schemas of requests.

use std::sync::LazyLock;

use mpss_domain::ProvinceId;

/// A counterparty other than a province, a single SP, a sender or a payer account.
const COUNTERPARTY: &str = r"(bank|custody)(:[a-z0-9]{1,12})?|wechat|alipay|ismp|ocs|recharge|upp|upp_accounts|billing|own_funds|sp:\*|agent:[^\x00-\x1f\x7f-\x9f]{1,400}";

/// A target of cash application that has neither an id nor a counterparty.
const CASH_TARGET: &str = "bank_charges|interest_income|own_funds|written_off|(payout|movement):[0-9]{1,19}";

/// A generated id without its type letter: a time from 2020 on, a province and a serial number.
static ID_PATTERN: LazyLock<String> = LazyLock::new(|| {
    const DAY: &str = "((0[1-9]|1[0-2])(0[1-9]|1[0-9]|2[0-8])|(0[13-9]|1[0-2])(29|30)|(0[13578]|1[02])31)";
    const LEAP_DAY: &str = "20([2468][048]|[357][26])0229";
    const TIME: &str = "([01][0-9]|2[0-3])[0-5][0-9][0-5][0-9][0-9]{3}";
    const SERIAL: &str = "([0-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])";
    let provinces = Vec::from_iter(provinces()).join("|");
    format!("(20([2-7][0-9]|8[0-8]){DAY}|{LEAP_DAY}){TIME}-({provinces})-{SERIAL}")
});

/// Returns the regular expression of a generated id without its type letter.
#[must_use]
pub fn id_pattern() -> &'static str {
    &ID_PATTERN
}

/// Returns the two-digit codes of the national platform and all provinces.
pub(crate) fn provinces() -> impl Iterator<Item = String> {
    std::iter::once(0).chain(ProvinceId::ALL).map(|code| format!("{code:02}"))
}

pub(crate) fn counterparty() -> String {
    let provinces = Vec::from_iter(provinces()).join("|");
    format!("({COUNTERPARTY}|province:({provinces})|(sp:S|sender:D|owner:A|corporate:H){})", id_pattern())
}

pub(crate) fn cash_target() -> String {
    format!("({CASH_TARGET}|(settlement:N|fees:N|entry:D){}|on_account:{})", id_pattern(), counterparty())
}
