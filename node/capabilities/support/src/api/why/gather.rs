//! Gathers an order's events from its serving and its home province. Either may be down.

use std::pin::pin;
use std::time::Duration;

use futures::future::join;
use mpss_api::api_request::ApiRequest;
use mpss_api::api_state::ApiParts;
use mpss_api::delegation::payment_of;
use mpss_core::caller::{AuthMethod, CallerIdentity};
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::cold::ColdRef;
use mpss_domain::{OrderId, ProvinceId, Refusal, State};
use mpss_http::{ErrorCode, Problem};

use super::records::{self, within};
use super::timeline::{Audience, Event, Records, Timeline};

/// Time after which the possible home provinces are asked, although the serving province has not named the right one.
const HEDGE_AFTER: Duration = Duration::from_millis(300);

/// Another province's answer.
enum Answer {
    Records(Records),
    /// The order does not exist, or the caller may not read it.
    Refused(Problem),
    /// The province is down, overloaded or disconnected.
    Silent,
}

fn not_found() -> Problem {
    Problem::not_found(Refusal::OrderNotFound)
}

/// Returns this province's events of an order, as far as the caller may see them.
///
/// The access check covers only the orders of this province. For any other, this function checks that the caller may
/// read its payment.
pub(super) async fn own_records(
    api: &ApiParts,
    call: &ApiRequest,
    id: OrderId,
    audience: Audience,
) -> Result<Records, Problem> {
    let (serving, payment) = (id.province().ok_or_else(not_found)?, payment_of(id));
    let name: ColdRef = if serving == api.here() { id.into() } else { payment.into() };
    // Cloning the state is cheap, and the scans then block no other request.
    let state = api.context.replica.read_linearizable_with_cold(name, |state: &State| Box::new(state.clone())).await;
    let state = state.map_err(RequestError::from)?;
    let order = state.order(id);
    if order.is_none() && (serving == api.here() || audience == Audience::Merchant) {
        return Err(not_found());
    }
    // The province that speaks for the caller. A subscriber's session needs none.
    let (voucher, may_read_payment) = match &call.caller.identity {
        CallerIdentity::Subscriber(msisdn) => {
            let payer = state.payment(payment).and_then(|row| row.msisdn);
            let payer = payer.or_else(|| state.confirmation(payment).map(|row| row.msisdn));
            let history = api.number_history(&call.caller, *msisdn);
            let buyer = payer.or_else(|| history.number_at(id.issued_at()));
            let is_own = buyer.is_some_and(|buyer| history.owns(buyer, id.issued_at()));
            (call.forwarded_by().filter(|_| call.caller.auth == AuthMethod::Certificate), is_own)
        }
        CallerIdentity::Staff(principal, _) => {
            (principal.delegating_province().filter(|province| !province.is_national()), !principal.is_external())
        }
        CallerIdentity::Sp(sp) if order.is_some_and(|order| order.sp == *sp) => (None, false),
        _ => return Err(not_found()),
    };
    if order.is_none() && voucher.is_some_and(|province| province != serving) {
        return Err(Refusal::NotPermitted.into());
    }
    let of_serving = async {
        let Some(order) = order else { return Vec::new() };
        Box::pin(records::of_serving(api, &state, order, audience)).await
    };
    let of_home = async {
        if may_read_payment { Box::pin(records::of_home(api, &state, id, voucher.is_none())).await } else { Vec::new() }
    };
    let (mut serving, mut home) = join(of_serving, of_home).await;
    if let Some(row) = state.payment(payment).filter(|_| may_read_payment) {
        let rejection = row.msisdn.and_then(|msisdn| state.rejection_of_order(msisdn, id));
        let entry = super::blocklist::describe(call, &state, rejection.and_then(|rejection| rejection.blocklist_entry));
        home.extend(entry.map(|entry| Event::Blocklist(entry).at(row.at)));
    }
    for entries in [&mut serving, &mut home] {
        entries.retain(|entry| entry.event.is_shown_to(audience));
    }
    Ok(Records { serving, home })
}

/// Adds the events of the other provinces to `own`.
///
/// # Errors
/// The serving province's refusal of the caller, or `unavailable` if no province that knows the order answers.
pub(super) async fn timeline(
    api: &ApiParts,
    call: &ApiRequest,
    id: OrderId,
    audience: Audience,
    own: Records,
) -> Result<Timeline, Problem> {
    let (here, serving) = (api.here(), id.province().ok_or_else(not_found)?);
    let own_orders_home = own.order().map(|order| order.home);
    if let Some(home) = own_orders_home.filter(|home| *home == here || audience == Audience::Merchant) {
        return Ok(Timeline::new(serving, home, own));
    }
    let Records { serving: own_serving, home: own_home } = own;
    let (answer, mut homes) = if serving == here {
        (Answer::Records(Records { serving: own_serving, home: Vec::new() }), None)
    } else {
        let candidates = if own_home.is_empty() { possible_homes(api, call, serving)? } else { Vec::new() };
        Box::pin(ask_serving(api, call, serving, &candidates)).await
    };
    let records = match answer {
        Answer::Refused(problem) => return Err(problem),
        Answer::Records(records) if records.order().is_some() => Some(records),
        Answer::Records(_) | Answer::Silent => None,
    };
    let has_payment = |answer: &Answer| matches!(answer, Answer::Records(records) if !records.home.is_empty());
    let home = records.as_ref().and_then(Records::order).map(|order| order.home);
    let home = home
        .or_else(|| (!own_home.is_empty()).then_some(here))
        .or_else(|| homes.iter().flatten().find(|(_, answer)| has_payment(answer)).map(|(province, _)| *province));
    let unavailable = || {
        let detail = format!("the order's serving province, {serving} ({}), does not answer", serving.name_en());
        Problem::detailed(ErrorCode::Unavailable, detail)
    };
    let home = home.ok_or_else(unavailable)?;

    let is_serving_silent = records.is_none();
    let mut records = records.unwrap_or_default();
    let mut gap = None;
    if home == here {
        records.home = own_home;
    } else if home != serving {
        if homes.is_none() {
            homes = Some(Box::pin(ask(api, call, &[home])).await);
        }
        records.home.clear();
        match homes.into_iter().flatten().find(|(province, _)| *province == home).map(|(_, answer)| answer) {
            Some(Answer::Records(theirs)) => records.home = theirs.home,
            answer => gap = Some(Event::NoAnswer { is_refusal: matches!(answer, Some(Answer::Refused(_))) }),
        }
    }
    let now = api.wall_time();
    if records.home.is_empty() {
        records.home.push(gap.unwrap_or(Event::NoPayment).at(now));
    }
    if is_serving_silent {
        records.serving.push(Event::NoAnswer { is_refusal: false }.at(now));
    }
    let timeline = Timeline::new(serving, home, records);
    // A reversal that has arrived before its payment does not say whose order it was.
    let is_known = timeline.order().is_some() || timeline.payment().is_some_and(|payment| payment.msisdn.is_some());
    if is_known { Ok(timeline) } else { Err(unavailable()) }
}

/// Returns the other provinces that may be the home of an order that the caller may read.
fn possible_homes(api: &ApiParts, call: &ApiRequest, serving: ProvinceId) -> Result<Vec<ProvinceId>, Problem> {
    let mut provinces = match call.caller.identity {
        CallerIdentity::Subscriber(msisdn) => Vec::from_iter(api.remote_home(msisdn)?),
        _ if api.here().is_national() => api.other_provinces(),
        _ => Vec::new(),
    };
    provinces.retain(|province| *province != serving);
    Ok(provinces)
}

/// Asks the serving province. Unless it answers promptly, also asks `homes`, so that two timeouts never add up.
async fn ask_serving(
    api: &ApiParts,
    call: &ApiRequest,
    serving: ProvinceId,
    homes: &[ProvinceId],
) -> (Answer, Option<Vec<(ProvinceId, Answer)>>) {
    let mut asked = pin!(async { ask(api, call, &[serving]).await.pop().map_or(Answer::Silent, |(_, answer)| answer) });
    let early = within(api, HEDGE_AFTER, asked.as_mut()).await;
    let (answer, homes) = match early {
        Some(Answer::Silent) => (Answer::Silent, ask(api, call, homes).await),
        Some(answer) => return (answer, None),
        None => join(asked, ask(api, call, homes)).await,
    };
    (answer, Some(homes))
}

/// Sends the caller's request to `provinces`, concurrently. Each answers with its own records.
async fn ask(api: &ApiParts, call: &ApiRequest, provinces: &[ProvinceId]) -> Vec<(ProvinceId, Answer)> {
    if provinces.is_empty() {
        return Vec::new();
    }
    let classify = |answer: Result<Records, Problem>| match answer {
        Ok(records) => Answer::Records(records),
        Err(problem) if matches!(problem.status(), 401..=404) => Answer::Refused(problem),
        Err(_) => Answer::Silent,
    };
    let answers = Box::pin(api.ask_provinces::<Records>(call, provinces, call.target())).await;
    answers.into_iter().map(|(province, answer)| (province, classify(answer))).collect()
}
