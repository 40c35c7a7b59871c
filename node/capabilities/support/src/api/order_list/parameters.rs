//! The parameters of a list of orders.

use std::collections::BTreeSet;

use mpss_client::support::order_list::{ANY_REVERSAL, PAYMENT_DECLINED};
use mpss_core::statistics::orders::{LAST_MINUTE, OrderFilter};
use mpss_domain::base::order_reference::OrderReference;
use mpss_domain::staff::{Permission, Principal};
use mpss_domain::{BusinessDay, Msisdn, OrderId, ProductId, Refusal, State};
use mpss_http::query::Query;
use mpss_http::validation::text;
use mpss_http::{ErrorCode, Problem};
use mpss_values::{self as values, Value};
use utoipa::IntoParams;
use utoipa::openapi::Required;
use utoipa::openapi::path::{Parameter, ParameterBuilder, ParameterIn};
use utoipa::openapi::schema::{Object, Type};

use super::causes;

/// Default length of the period, in days.
const DAYS: u32 = 30;
/// Maximum length of the period, in days.
const DAYS_MAX: u32 = 366;
/// Maximum length of `q`, in characters.
const SEARCH_CHARS_MAX: usize = 64;

/// Returns the names of the filters, followed by the given ones.
macro_rules! filters_and {
    ($($name:literal),*) => {
        &[
            "from", "to", "from_time", "to_time", "status", "cause", "sp", "product", "channel", "min_amount",
            "max_amount", "q", "away", "serving", "home", "scope", "account", "application", $($name),*
        ]
    };
}

/// The names of the parameters that filter a list of orders.
pub const FILTERS: &[&str] = filters_and!();
pub(super) const OF_PAGE: &[&str] = filters_and!("cursor", "limit");
pub(super) const OF_FILE: &[&str] = filters_and!("language");

/// The description of [`FILTERS`].
pub(super) struct Filters;

impl IntoParams for Filters {
    fn into_params(_: impl Fn() -> Option<ParameterIn>) -> Vec<Parameter> {
        fn of<T: Value>() -> Object {
            T::FORMAT.request_schema()
        }
        let [mut time, mut cause, mut search] = [(); 3].map(|()| Object::with_type(Type::String));
        time.pattern = Some("^([01][0-9]|2[0-3]):[0-5][0-9]$".to_owned());
        let names: BTreeSet<_> =
            causes::all().map(|cause| cause.name()).chain([PAYMENT_DECLINED, ANY_REVERSAL]).collect();
        cause.enum_values = Some(names.into_iter().map(Into::into).collect());
        search.max_length = Some(SEARCH_CHARS_MAX);
        let all = [
            ("from", of::<values::Day>(), "The first day; by default the period has 30 days, and at most 366"),
            ("to", of::<values::Day>(), "The last day; defaults to today"),
            ("from_time", time.clone(), "The first minute of the first day, in China"),
            ("to_time", time, "The last minute of the last day, in China"),
            ("status", of::<values::OrderListStatus>(), "The event; by default each purchase is listed once"),
            ("cause", cause, "The reason for a failure or a reversal; `any_reversal` selects all reversals"),
            ("sp", of::<values::SpId>(), "Only this merchant"),
            ("product", of::<values::ProductId>(), "Only this product"),
            ("channel", of::<values::Channel>(), "Only this channel"),
            ("min_amount", of::<values::Yuan>(), "The lowest amount, in yuan"),
            ("max_amount", of::<values::Yuan>(), "The highest amount, in yuan"),
            (
                "q",
                search,
                "An order's id or its merchant's reference, which override the other filters; the last four digits of \
                 the buyer's number; or words in the name of a product or merchant",
            ),
            ("away", Object::with_type(Type::Boolean), "Lists the subscribers' purchases in other provinces instead"),
            ("serving", of::<values::ProvinceId>(), "Only orders that this province took"),
            ("home", of::<values::ProvinceId>(), "Only this province's subscribers"),
            ("scope", of::<values::Scope>(), "Only this scope"),
            ("account", of::<values::AccountKind>(), "Only this kind of account; not for merchants"),
            ("application", of::<values::Application>(), "Only this application"),
        ];
        let parameter = |(name, schema, description): (&str, Object, &str)| {
            let builder = ParameterBuilder::new().name(name).parameter_in(ParameterIn::Query).required(Required::False);
            builder.description(Some(description)).schema(Some(schema)).build()
        };
        all.into_iter().map(parameter).collect()
    }
}

/// A list that a caller may see.
pub(super) struct Search {
    pub(super) filter: OrderFilter,
    /// The order that `q` may name.
    pub(super) order: Option<OrderId>,
    /// The reference that `q` may be.
    pub(super) reference: Option<OrderReference>,
}

fn minute(given: &Query, name: &'static str) -> Result<Option<u16>, Problem> {
    let parse = |text: &str| (0..=LAST_MINUTE).find(|at| text == format!("{:02}:{:02}", at / 60, at % 60));
    let invalid = || {
        Problem::field(ErrorCode::InvalidTime, name, "a time of day is written as 08:30")
            .in_chinese("时刻的格式为 08:30")
    };
    given.get(name).map(|text| parse(text).ok_or_else(invalid)).transpose()
}

/// Parses a parameter whose type names one of `all` without converting to it.
fn named<T: Copy>(
    given: &Query,
    name: &'static str,
    all: &[T],
    name_of: fn(T) -> &'static str,
) -> Result<Option<T>, Problem> {
    let choices: Vec<_> = all.iter().map(|one| (name_of(*one), *one)).collect();
    given.get(name).map(|text| mpss_http::validation::field::choice(name, text, &choices)).transpose()
}

/// Returns the search that `given` describes, restricted to what `user` may see.
pub(super) fn read(given: &Query, user: &Principal, state: &State) -> Result<Search, Problem> {
    let to = given.value::<values::Day>("to")?.unwrap_or_else(|| state.open_day());
    let from = given.value::<values::Day>("from")?.unwrap_or(BusinessDay(to.0.saturating_sub(DAYS - 1)));
    if from > to || to.0 - from.0 >= DAYS_MAX {
        let problem = Problem::field(ErrorCode::OutOfRange, "from", "the period must have 1 to 366 days");
        return Err(problem.in_chinese("开始日期不能晚于结束日期，且跨度不超过 366 天"));
    }
    let mut filter = OrderFilter::new(state.province(), from..=to);
    filter.from.1 = minute(given, "from_time")?.unwrap_or(0);
    filter.to.1 = minute(given, "to_time")?.unwrap_or(LAST_MINUTE);
    filter.is_away = given.flag("away")?;
    filter.status = given.value::<values::OrderListStatus>("status")?;
    filter.serving = given.value::<values::ProvinceId>("serving")?;
    filter.home = given.value::<values::ProvinceId>("home")?;
    filter.scope = given.value::<values::Scope>("scope")?;
    filter.channel = named(given, "channel", &mpss_domain::Channel::ALL, mpss_domain::Channel::name)?;
    filter.account = given.value::<values::AccountKind>("account")?;
    filter.application = given.value::<values::Application>("application")?;
    let least = given.value::<values::Yuan>("min_amount")?.unwrap_or(*filter.amounts.start());
    filter.amounts = least..=given.value::<values::Yuan>("max_amount")?.unwrap_or(*filter.amounts.end());
    filter.products = given.value::<values::ProductId>("product")?.map(|product| [product].into());

    let sp = given.value::<values::SpId>("sp")?;
    if user.sp.is_some() && (filter.is_away || filter.account.is_some() || sp.is_some_and(|sp| Some(sp) != user.sp)) {
        return Err(Refusal::NotPermitted.into());
    }
    filter.sellers = user.sp.or(sp).map(|sp| [sp].into());
    if given.get("cause") == Some(ANY_REVERSAL) {
        filter.causes = Some(causes::reversals().collect());
    } else if let Some(name) = given.get("cause") {
        if name != PAYMENT_DECLINED && !causes::all().any(|cause| cause.name() == name) {
            return Err(Problem::field(ErrorCode::InvalidChoice, "cause", "must be a cause as shown in the list"));
        }
        // A filter by a hidden cause would reveal it.
        let is_grouped = user.sp.is_some() || name == PAYMENT_DECLINED;
        let shown = |cause: &'static str| if is_grouped { causes::for_merchant(cause) } else { cause };
        filter.causes = Some(causes::all().filter(|cause| shown(cause.name()) == name).collect());
    }

    let text = given.get("q").map(|words| text::text("q", words, SEARCH_CHARS_MAX)).transpose()?.unwrap_or_default();
    let text: &str = &text;
    let may_read = user.may_initiate(Permission::OrderRead);
    // A search for a whole number would reveal its masked digits.
    let digits = match text.parse::<Msisdn>() {
        Ok(number) => Some((number.number() % 10_000) as u16),
        Err(_) => text.parse().ok().filter(|_| text.len() == 4),
    };
    filter.buyer_digits = digits.filter(|_| may_read);
    if filter.buyer_digits.is_none() && !text.is_empty() {
        filter.products = Some(products_named(state, text, &filter));
    }
    if let Some(products) = filter.products.as_ref().filter(|_| filter.sellers.is_none() && !filter.is_away) {
        filter.sellers = Some(products.iter().filter_map(|id| Some(state.product(*id)?.terms().sp)).collect());
    }
    Ok(Search { filter, order: text.parse().ok(), reference: text.parse().ok().filter(|_| may_read) })
}

/// Returns the products that `filter` selects, and that have each word of `text` in their title or their seller's name.
fn products_named(state: &State, text: &str, filter: &OrderFilter) -> BTreeSet<ProductId> {
    let text = text.to_lowercase();
    let found = state.products().filter(|product| {
        let terms = product.terms();
        let names = || format!("{} {}", terms.title, state.sp(terms.sp).map_or("", |sp| &sp.name)).to_lowercase();
        filter.sellers.as_ref().is_none_or(|sellers| sellers.contains(&terms.sp))
            && filter.products.as_ref().is_none_or(|products| products.contains(&product.id))
            && text.split_whitespace().all(|word| names().contains(word))
    });
    found.map(|product| product.id).collect()
}
