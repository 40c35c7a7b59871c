//! Business statistics (source §9.1.2).

use std::collections::{BTreeMap, BTreeSet};

use axum::extract::State;
use axum::response::Response;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::download;
use mpss_client::{Figures, LedgerCheck, StatisticsGroup, StatisticsResponse, StatisticsStatusResponse};
use mpss_core::statistics::query::{DayCheck, Dimension, Query, Summary};
use mpss_core::statistics::{self, Status};
use mpss_domain::statistics::{Measure, Measures};
use mpss_domain::{ProvinceId, Refusal};
use mpss_formats::csv::{Cell, Writer};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::{ProductId, SpId, Value, YuanSum};
use utoipa::IntoParams;
use utoipa::openapi::Required;
use utoipa::openapi::path::{Parameter, ParameterBuilder, ParameterIn};
use utoipa::openapi::schema::{ObjectBuilder, SchemaType, Type};

use super::rows;

const PARAMETERS: &[&str] = &[
    "rows",
    "columns",
    "from",
    "to",
    "area",
    "format",
    "day",
    "hour",
    "sp",
    "product",
    "serving",
    "home",
    "scope",
    "channel",
    "account",
    "application",
    "result",
];

pub(super) fn routes() -> Vec<Route> {
    // No response has a phone number, but a name or a digest can look like one.
    let all =
        [route!(show, StatisticsRead), route!(show_status, StatisticsRebuild), route!(rebuild, StatisticsRebuild)];
    all.into_iter().map(Route::unmasked).collect()
}

/// The parameters that name dimensions or their values. Their schemas come from [`Dimension`].
struct DimensionParameters;

impl IntoParams for DimensionParameters {
    fn into_params(_: impl Fn() -> Option<ParameterIn>) -> Vec<Parameter> {
        let text = || ObjectBuilder::new().schema_type(SchemaType::new(Type::String));
        let parameter = |name: &str, description: &str, example: &str, schema: ObjectBuilder| {
            ParameterBuilder::new()
                .name(name)
                .parameter_in(ParameterIn::Query)
                .required(Required::False)
                .description(Some(description))
                .example(Some(example.into()))
                .schema(Some(schema))
                .build()
        };
        let names = Dimension::ALL.map(|(name, _)| name);
        let list = || text().pattern(Some(format!("^(({0})(,({0})){{0,3}})?$", names.join("|"))));
        let hour = text().pattern(Some("^[0-9]{4}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3])$"));
        let filter = |dimension: Dimension, description: &str, example: &str| {
            let schema = match dimension {
                Dimension::Sp => SpId::FORMAT.request_schema().into(),
                Dimension::Product => ProductId::FORMAT.request_schema().into(),
                Dimension::Serving | Dimension::Home => values::ProvinceId::FORMAT.request_schema().into(),
                _ => text().enum_values(Some(BTreeSet::from_iter(dimension.values()))),
            };
            parameter(dimension.name(), description, example, schema)
        };
        vec![
            parameter("rows", &format!("Dimensions, separated by commas: {}", names.join(", ")), "sp,day", list()),
            parameter(
                "columns",
                "Further dimensions; at most four with those of the rows, each once",
                "channel",
                list(),
            ),
            parameter("hour", "Only this hour in China", "2026-11-23T08", hour),
            filter(Dimension::Sp, "Only the SP with this id", "S20260101120000000-44-00001"),
            filter(Dimension::Product, "Only the product with this id", "G20260101120000000-44-00001"),
            filter(Dimension::Serving, "Only orders that this province took", "44"),
            filter(Dimension::Home, "Only this province's subscribers", "44"),
            filter(Dimension::Scope, "Only this scope", "local"),
            filter(Dimension::Channel, "Only this channel", "app"),
            filter(Dimension::Account, "Only this kind of account", "virtual"),
            filter(Dimension::Application, "Only this application", "lottery"),
            filter(
                Dimension::Result,
                "Only this result: a delivery, a refusal, or a reversal before delivery",
                "delivered",
            ),
        ]
    }
}

/// Get business statistics.
///
/// A sale counts in the province that took the order, on the day of its delivery. The figures include every
/// acknowledged request. An SP's user gets only that SP's figures.
#[utoipa::path(
    get, path = "/v1/statistics", tag = "accounting", operation_id = "get_statistics",
    params(
        DimensionParameters,
        ("from" = Option<values::Day>, Query, description = "The first day; defaults to `to`. A period has at most 366 days, or 2 with `hour`", example = "2026-11-23"),
        ("to" = Option<values::Day>, Query, description = "The last day; defaults to today", example = "2026-11-24"),
        ("area" = Option<values::StatisticsArea>, Query, description = "`province` (default): its sales. `away`: its subscribers' purchases in other provinces. `nation`: the sales of all provinces; only at the national platform", example = "province"),
        ("format" = Option<values::ResponseFormat>, Query, description = "`json` (default) or `csv`", example = "json"),
        ("day" = Option<values::Day>, Query, description = "One day, in place of `from` and `to`"),
    ),
    responses((status = 200, description = "The figures", content((StatisticsResponse = "application/json"), (String = "text/csv")))),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (given, context) = (call.query(PARAMETERS)?, &api.context);
    let dimensions = |name: &'static str| -> Result<Vec<Dimension>, Problem> {
        let names = given.get(name).filter(|list| !list.is_empty()).into_iter().flat_map(|list| list.split(','));
        names.map(|one| field::choice(name, one, &Dimension::ALL)).collect()
    };
    let (row_dimensions, column_dimensions) = (dimensions("rows")?, dimensions("columns")?);
    let area = given.value::<values::StatisticsArea>("area")?.unwrap_or(values::StatisticsArea::Province);
    let is_csv = given.value::<values::ResponseFormat>("format")? == Some(values::ResponseFormat::Csv);
    let [day, from, to] = ["day", "from", "to"].map(|name| rows::optional(&given, name, rows::day));
    let day = day?;
    let from = from?;
    let to = to?;
    if day.is_some() && from.or(to).is_some() {
        return Err(Problem::field(ErrorCode::ConflictingFields, "day", "give either day, or from and to"));
    }
    let to = day.or(to).unwrap_or_else(|| context.replica.read(mpss_domain::State::open_day));
    let filters = Dimension::ALL.iter().filter_map(|(name, dimension)| Some((*dimension, given.get(name)?.to_owned())));
    let mut query = Query {
        from: from.unwrap_or(to),
        to,
        dimensions: [&row_dimensions[..], &column_dimensions[..]].concat(),
        filters: filters.collect(),
        is_away: area == values::StatisticsArea::Away,
    };

    let own_sp = call.caller.principal().and_then(|principal| principal.sp).map(|sp| sp.to_string());
    if let Some(own) = &own_sp {
        if area != values::StatisticsArea::Province || given.get("sp").is_some_and(|sp| sp != own) {
            return Err(Refusal::NotPermitted.into());
        }
        query.filters.push((Dimension::Sp, own.clone()));
    }
    let provinces = match area {
        values::StatisticsArea::Nation if context.province.is_national() => {
            statistics::of_nation(context, &query).await?
        }
        values::StatisticsArea::Nation => {
            return Err(Problem::field(ErrorCode::InvalidChoice, "area", "only the national platform has `nation`"));
        }
        values::StatisticsArea::Province | values::StatisticsArea::Away => {
            vec![(context.province, Some(statistics::of_province(context, &query).await?))]
        }
    };
    // A large table takes too long for a thread that serves purchases.
    let render = move || {
        let mut table = tabulate(&query, row_dimensions.len(), provinces);
        if own_sp.is_some() {
            table.checks.clear();
        }
        if !is_csv {
            return response::found(&table);
        }
        let name = format!("statistics-{}-{}.csv", query.from, query.to);
        download::as_file(Response::default(), download::CSV, &name, csv(&table).into())
    };
    Ok(context.on_thread("statistics table", render).await?)
}

/// Sums the provinces' groups into cells and totals. The first `rows` dimensions are those of the rows.
fn tabulate(query: &Query, rows: usize, provinces: Vec<(ProvinceId, Option<Summary>)>) -> StatisticsResponse {
    let mut included = Vec::new();
    let mut missing_provinces = Vec::new();
    let mut known_names = BTreeMap::new();
    let mut checks = Vec::new();
    let mut incomplete = false;
    let mut groups = Vec::new();
    let all = query.dimensions.len();
    for (province, summary) in provinces {
        let Some(summary) = summary else {
            missing_provinces.push(province.into());
            continue;
        };
        included.push(province.into());
        known_names.extend(summary.names);
        checks.extend(summary.checks.iter().map(ledger_check));
        incomplete |= summary.is_incomplete;
        groups.extend(summary.groups);
    }
    let sum_by = |range: std::ops::Range<usize>| -> Vec<StatisticsGroup> {
        let mut sums = BTreeMap::<&[String], Measures>::new();
        groups.iter().for_each(|(keys, measures)| *sums.entry(&keys[range.clone()]).or_default() += measures);
        let buyers = query.buyers_measure(&query.dimensions[range]);
        sums.iter()
            .map(|(keys, sums)| StatisticsGroup { keys: keys.to_vec(), figures: figures(sums, buyers) })
            .collect()
    };
    let names = |dimensions: &[Dimension]| dimensions.iter().map(|one| one.name().to_owned()).collect();
    let nothing = || figures(&Measures::default(), query.buyers_measure(&[]));
    StatisticsResponse {
        from: query.from.into(),
        to: query.to.into(),
        rows: names(&query.dimensions[..rows]),
        columns: names(&query.dimensions[rows..]),
        cells: sum_by(0..all),
        row_totals: sum_by(0..rows),
        column_totals: sum_by(rows..all),
        total: sum_by(0..0).pop().map_or_else(nothing, |group| group.figures),
        names: known_names,
        provinces: included,
        missing_provinces,
        incomplete,
        checks,
    }
}

fn figures(sums: &Measures, buyers: Option<Measure>) -> Figures {
    let count = |measure: Measure| u64::try_from(sums[measure]).unwrap_or(0);
    Figures {
        orders: count(Measure::Orders),
        rejected: count(Measure::Rejected),
        units: count(Measure::Units),
        amount: YuanSum(sums[Measure::Amount].into()),
        reversed: YuanSum(sums[Measure::Reversed].into()),
        refunded: YuanSum(sums[Measure::Refunded].into()),
        prizes: YuanSum(sums[Measure::Prizes].into()),
        fees: YuanSum(sums[Measure::Fees].into()),
        buyers: buyers.map(count),
    }
}

fn ledger_check(check: &DayCheck) -> LedgerCheck {
    LedgerCheck {
        province: check.province.into(),
        day: check.day.into(),
        equal: check.ledger == Some(check.counted),
        net: check.counted.net.into(),
        ledger_net: check.ledger.map(|ledger| ledger.net.into()),
        fees: check.counted.fees.into(),
        ledger_fees: check.ledger.map(|ledger| ledger.fees.into()),
    }
}

/// Writes one line for each cell and one for the total, whose last field names what is missing from it.
fn csv(table: &StatisticsResponse) -> Vec<u8> {
    // Each field before the figures: its heading, the index of its key, and whether it is the name of that key.
    let mut fields = Vec::new();
    for (index, dimension) in table.rows.iter().chain(&table.columns).enumerate() {
        fields.push((dimension.clone(), index, false));
        if matches!(dimension.as_str(), "sp" | "product") {
            fields.push((format!("{dimension}_name"), index, true));
        }
    }
    let measures = "orders rejected units amount reversed refunded prizes fees buyers note".split(' ');
    let mut writer = Writer::new(&fields.iter().map(|(name, ..)| name.as_str()).chain(measures).collect::<Vec<_>>());
    let mut note = "total".to_owned();
    if !table.missing_provinces.is_empty() {
        note += &format!("; missing provinces: {}", table.missing_provinces.join(" "));
    }
    if table.incomplete {
        note += "; incomplete: journal records are lost";
    }
    let cells = table.cells.iter().filter(|cell| !cell.keys.is_empty()).map(|cell| (&cell.keys[..], &cell.figures, ""));
    for (keys, of, note) in cells.chain([(&[][..], &table.total, note.as_str())]) {
        let keys = fields.iter().map(|(_, index, is_name)| {
            let text = keys.get(*index).and_then(|key| if *is_name { table.names.get(key) } else { Some(key) });
            text.map_or(Cell::Empty, |text| Cell::Named(text))
        });
        let amounts = [&of.amount, &of.reversed, &of.refunded, &of.prizes, &of.fees].map(ToString::to_string);
        let amounts = amounts.iter().map(|amount| Cell::Plain(amount));
        let line = keys.chain([of.orders, of.rejected, of.units].map(Cell::Count)).chain(amounts);
        writer.row(&line.chain([of.buyers.map_or(Cell::Empty, Cell::Count), Cell::Plain(note)]).collect::<Vec<_>>());
    }
    ["\u{feff}".as_bytes(), &writer.take()].concat()
}

/// Get the progress and the digests of the responding node's statistics.
#[utoipa::path(
    get, path = "/v1/statistics/status", tag = "operation", operation_id = "get_statistics_status",
    responses((status = 200, description = "The progress", body = StatisticsStatusResponse)),
)]
async fn show_status(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    status(&api).await
}

/// Rebuild the responding node's statistics from its journal.
///
/// `GET /v1/statistics/status` shows the progress. The request is not stored: repeating it starts again.
#[utoipa::path(
    post, path = "/v1/statistics/rebuild", tag = "operation", operation_id = "rebuild_statistics",
    responses((status = 200, description = "The rebuild has begun", body = StatisticsStatusResponse)),
)]
async fn rebuild(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.key()?;
    call.query(&[])?;
    call.no_body()?;
    tracing::info!(caller = %call.caller, "a rebuild of the statistics was requested");
    statistics::discard(&api.context).await?;
    status(&api).await
}

async fn status(api: &ApiState) -> HandlerResult {
    let Status { batches_read, batches, stored, digest } = statistics::status(&api.context).await?;
    Ok(response::found(&StatisticsStatusResponse {
        node: api.context.number,
        batches_read,
        batches,
        stored_until: stored.map(|(day, _)| day.into()),
        stored_digest: stored.map(|(_, digest)| hex::encode(digest)),
        digest: digest.map(hex::encode),
    }))
}
