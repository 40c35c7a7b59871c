//! Reconciliation run page: progress, results by class, and both files.

use std::io::Read;

use axum::body::Body;
use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use data_encoding::HEXLOWER;
use mpss_client::{MatchProgress, Request};
use mpss_domain::Money;
use mpss_domain::accounting::reconciliation::{Class, Run, RunStatus};
use mpss_domain::staff::Permission;
use mpss_http::ErrorCode;
use mpss_pages::builder::{Cell, PageBuilder, Table, Tone};
use mpss_pages::console::Console;
use mpss_pages::labelled::Labelled;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{AGREEMENTS, DIFFERENCES, RUNS};
use mpss_values::MatchPhase;
use serde::Deserialize;

/// Chunk size for streaming a file, in bytes.
const CHUNK_BYTES: u64 = 256 << 10;

/// Progress of a run, which only the API reports.
#[derive(Deserialize)]
struct RunResponse {
    progress: Option<MatchProgress>,
}

/// Returns the status badge of a run, distinguishing an overdue file from a pending one.
pub fn status(console: &Console<'_>, run: &Run) -> Cell {
    let due = console.state.agreement_on(&run.counterparty, run.day).and_then(|terms| terms.file_due_at(run.day));
    if run.files.is_empty() && due.is_some_and(|due| due <= console.now()) {
        return Cell::badge(console.t("文件逾期", "File overdue"), Tone::Bad);
    }
    console.state.run_status(run).badge(console.lang)
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let (state, run) = (&console.state, console.lookup(|state, id| state.run(id))?);
    let party = console.party(&run.counterparty);
    let day = run.day;
    let here = format!("{RUNS}/{}", run.id);
    let mut page =
        console.page(&console.t(format!("{party} · {day} 对账"), format!("{party} · reconciliation of {day}")), &here);
    if request.query.non_empty("repeated").is_some() {
        page.note(
            console
                .t("该文件已上传过，未重复处理。", "This file was already uploaded and has not been processed again."),
        );
    }
    if state.run_status(run) == RunStatus::Matching {
        add_progress(&console, &mut page).await;
    }
    if run.result.as_ref().is_some_and(|result| result.incomplete) {
        page.warning(console.t(
            "我方部分记录已丢失，相应交易显示为单边且未入账。请核实后备注关闭。",
            "Some of our entries are lost, so their lines appear one-sided and were not posted. Check them, and close them with a note.",
        ));
    } else if run.result.as_ref().is_some_and(|result| result.flooded) {
        page.warning(console.t(
            "差错过多，很可能是文件或格式有误。未自动入账，仅列出前 1000 笔。请上传正确的文件，或自该日起提高协议的差错率上限。",
            "Too many differences: the file or its format is probably wrong. Nothing was posted; the first 1,000 are listed. Upload the correct file, or raise the agreement's maximum difference rate from this day.",
        ));
    } else if run.result.as_ref().is_some_and(|result| result.no_agreement) {
        page.note(console.t(
            "未签订对账协议：仅核对，不入账。",
            "No agreement with this counterparty: records are matched, but nothing is posted.",
        ));
    }
    let terms = state.agreement_on(&run.counterparty, day);
    let version = terms
        .map(|terms| terms.version)
        .map(|version| console.t(format!("第 {version} 版"), format!("Version {version}")));
    page.facts(vec![
        (console.t("状态", "Status"), status(&console, run)),
        (console.t("批次号", "Run ID"), Cell::text(run.id)),
        (
            console.t("文件时限", "File due"),
            terms.and_then(|terms| terms.file_due_at(day)).map(Cell::time).unwrap_or_default(),
        ),
        (
            console.t("协议", "Agreement"),
            Cell::maybe(version)
                .link(format!("{AGREEMENTS}/{}", mpss_http::percent::encoded(&run.counterparty.to_string()))),
        ),
    ]);

    add_results(&console, &mut page, run);
    add_fees(&console, &mut page, run);
    add_files(&console, &mut page, run, &here);
    Ok(page.render(None))
}

async fn add_progress(console: &Console<'_>, page: &mut PageBuilder<'_>) {
    // Only the leader knows the progress. If it is unreachable, the bar is indeterminate.
    let response =
        console.request.api().call(Request::<RunResponse>::at("GET", &["reconciliations", console.request.id()])).await;
    let progress = response.ok().and_then(|response| response.progress).filter(|progress| progress.of > 0);
    let phase = match progress.as_ref().map(|progress| progress.phase) {
        Some(MatchPhase::Reading) => console.t("正在读取我方流水", "Reading our records"),
        Some(MatchPhase::Recording) => console.t("正在记录结果", "Recording the result"),
        _ => console.t("正在对账", "Matching"),
    };
    let done_and_total = progress.map(|progress| (progress.done, progress.of));
    let part =
        done_and_total.map_or_else(String::new, |(done, of)| format!(" {}%", done.min(of).saturating_mul(100) / of));
    page.progress(
        console.t(
            format!("{phase}{part}，本页会自动刷新。"),
            format!("{phase}{part}. This page refreshes automatically."),
        ),
        done_and_total,
    );
}

fn add_results(console: &Console<'_>, page: &mut PageBuilder<'_>, run: &Run) {
    let mut table = Table::new([
        console.t("结果", "Result"),
        console.t("笔数", "Records"),
        console.t("金额", "Amount"),
        console.t("已转挂账", "Posted to suspense"),
        console.t("未平账笔数", "Unresolved"),
    ]);
    let mut counts = console.state.run_counts(run);
    counts.retain(|(_, count)| count.lines > 0);
    counts.sort_by_key(|(class, _)| (*class != Class::Matched, class.differs()));
    let (mut parked_in_all, mut open_in_all) = (Money::ZERO, 0);
    for (class, count) in counts {
        let rows: Vec<_> = console.state.differences_of(run.id).filter(|row| row.class == class).collect();
        let parked = rows.iter().map(|row| row.parked).sum();
        let open = rows.iter().filter(|row| !row.status.is_final()).count();
        (parked_in_all, open_in_all) = (parked_in_all + parked, open_in_all + open);
        let list =
            (!rows.is_empty()).then(|| format!("{DIFFERENCES}?run_id={}&class={}&status=all", run.id, class.name()));
        let name = list.into_iter().fold(Cell::text(class.label(console.lang)), Cell::link);
        let open = if open == 0 { Cell::default() } else { Cell::count(open).highlighted(true) };
        table.row([name, Cell::count(count.lines), Cell::yuan(count.sum), Cell::yuan_if_any(parked), open]);
    }
    let all = Cell::text(console.t("全部差错", "All differences"))
        .link(format!("{DIFFERENCES}?run_id={}&status=all", run.id));
    if console.state.differences_of(run.id).next().is_some() {
        table.total([all, Cell::default(), Cell::default(), Cell::yuan(parked_in_all), Cell::count(open_in_all)]);
    }
    page.section(console.t("对账结果", "Results"), table);
    if parked_in_all != Money::ZERO {
        page.hint(super::suspense::signs(console));
    }
}

fn add_fees(console: &Console<'_>, page: &mut PageBuilder<'_>, run: &Run) {
    let Some(result) = run.result.as_ref().filter(|_| run.counterparty.is_channel()) else { return };
    if (result.fees, result.accrued_fees) != (Money::ZERO, Money::ZERO) {
        page.heading(console.t("渠道手续费", "Channel fees"));
        page.figures(vec![
            (console.t("对方收取", "Charged"), Cell::yuan(result.fees)),
            (console.t("已计提", "Accrued"), Cell::yuan(result.accrued_fees)),
            (console.t("按文件补记", "Added from the file"), Cell::yuan(run.posted.fees)),
            (console.t("超出协议", "Above the agreement"), Cell::yuan(result.excess_fees)),
        ]);
    }
}

fn add_files(console: &Console<'_>, page: &mut PageBuilder<'_>, run: &Run, here: &str) {
    let mut table = Table::new([
        console.t("版本", "Version"),
        console.t("接收时间", "Received"),
        console.t("格式", "Format"),
        console.t("笔数", "Records"),
        console.t("金额", "Amount"),
        "SHA-256",
    ]);
    for (files, label) in [
        (&run.files, console.t("当前版本", "current")),
        (&run.dispute_files, console.t("当前退单文件", "current dispute file")),
    ] {
        for (index, (file, at, by)) in files.iter().enumerate().rev() {
            let current = if index + 1 == files.len() { label } else { "" };
            table.row([
                Cell::text(index + 1).caption(current),
                Cell::time(*at).caption(by),
                Cell::text(super::upload::layout_label(console.lang, &file.layout.to_string())),
                Cell::count(file.lines),
                Cell::yuan(file.sum),
                Cell::default().caption(HEXLOWER.encode(&file.sha256)),
            ]);
        }
    }
    page.heading(console.t("对账文件", "Files"));
    page.table_or(table, console.t("尚未收到对方文件。", "The counterparty's file has not been received."));
    let mut links =
        vec![Cell::text(console.t("下载我方流水（CSV）", "Download our records (CSV)")).link(format!("{here}/ours"))];
    if run.file().is_some() && console.request.can(Permission::PayoutRelease) {
        links.push(Cell::text(console.t("下载对方文件", "Download counterparty file")).link(format!("{here}/theirs")));
    }
    if !run.dispute_files.is_empty() && console.request.can(Permission::PayoutRelease) {
        let label = console.t("下载退单文件", "Download dispute file");
        links.push(Cell::text(label).link(format!("{here}/theirs?disputes=1")));
    }
    page.links(links);
}

pub(super) async fn ours(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let run = console.lookup(|state, id| state.run(id))?;
    let (party, day) = (run.counterparty.to_string(), run.day.to_string());
    console.download(&["reconciliations", &party, "lines"], &[("day", &day)], &format!("ours-{party}-{day}.csv")).await
}

/// Streams the counterparty's current transaction or dispute file unchanged. Bank files contain account numbers, so
/// this requires the payout permission and is audited.
pub(super) async fn theirs(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::PayoutRelease).await?;
    let wants_disputes = request.query.non_empty("disputes").is_some();
    let (run, file) = console.lookup(|state, id| {
        let run = state.run(id)?;
        let files = if wants_disputes { &run.dispute_files } else { &run.files };
        Some((run, &files.last()?.0))
    })?;
    let blob = console.state.open_file(file.sha256).await.map_err(|error| {
        tracing::warn!(%error, run = %run.id, "failed to read a reconciliation file");
        request.error_page(&ErrorCode::Unavailable.into())
    })?;

    let spawner = request.portal.env().spawner.clone();
    let chunks = futures::stream::try_unfold((blob, spawner), async |(mut blob, spawner)| {
        let read = spawner.blocking("blob", async move {
            let mut chunk = Vec::new();
            blob.by_ref().take(CHUNK_BYTES).read_to_end(&mut chunk).map(|_| (chunk, blob))
        });
        let (chunk, blob) = read.await.ok_or(std::io::ErrorKind::Interrupted)??;
        std::io::Result::Ok((!chunk.is_empty()).then_some((chunk, (blob, spawner))))
    });
    let bytes = ([(CONTENT_TYPE, "application/octet-stream")], Body::from_stream(chunks)).into_response();
    Ok(console.request.attachment(bytes, &format!("theirs-{}-{}.{}.txt", run.counterparty, run.day, file.layout)))
}
