//! One run of reconciliation: how far it is, its classes, both files, and what it has posted.

use std::io::Read;

use axum::body::Body;
use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use data_encoding::HEXLOWER;
use mpss_channels::http::ApiProblem;
use mpss_channels::intake::EdgeCode;
use mpss_domain::Money;
use mpss_domain::accounting::reconciliation::{Class, Run, RunStatus};
use mpss_domain::audit::notes::Note;
use mpss_domain::staff::Act;
use serde::Deserialize;

use super::desk::Desk;
use super::names::Named;
use crate::routes::{DIFFERENCES, RUNS, TERMS};
use crate::sheet::{Cell, Sheet, Table, Tone};
use crate::visit::{Shown, Visit};

/// Bytes of a file that are read at a time.
const PIECE_BYTES: u64 = 256 << 10;

/// What the API knows of a run beyond the state.
#[derive(Deserialize)]
struct Working {
    progress: Option<Progress>,
}

#[derive(Deserialize)]
struct Progress {
    phase: String,
    done: u64,
    of: u64,
}

/// Where a run stands; a file that is late is worse than one that is not there yet.
pub(crate) fn status(desk: &Desk<'_>, run: &Run) -> Cell {
    let due = desk.state.agreement_on(&run.counterparty, run.day).and_then(|terms| terms.file_due_at(run.day));
    if run.files.is_empty() && due.is_some_and(|due| due <= desk.now()) {
        return Cell::badge(desk.t("文件逾期", "File overdue"), Tone::Bad);
    }
    desk.state.run_status(run).badge(desk.lang)
}

pub(super) async fn show(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::AccountingRead).await?;
    let (state, run) = (&desk.state, desk.named(|state, id| state.run(id))?);
    let (party, day, here) = (desk.party(&run.counterparty), run.day, format!("{RUNS}/{}", run.id));
    let mut sheet =
        desk.sheet(&desk.t(format!("{party} · {day} 对账"), format!("{party} · reconciliation of {day}")), &here);
    if visit.query.said("repeated").is_some() {
        sheet.note(
            desk.t("该文件已上传过，未重复处理。", "This file was already uploaded and has not been processed again."),
        );
    }
    if state.run_status(run) == RunStatus::Matching {
        show_progress(&desk, &mut sheet).await;
    }
    if run.result.as_ref().is_some_and(|result| result.flooded) {
        sheet.warning(desk.t(
            "差错过多，很可能是文件或格式有误。未自动入账，仅列出前 1000 笔。",
            "Too many differences: the file or its format is probably wrong. Nothing was posted; the first 1,000 are listed.",
        ));
    } else if run.result.as_ref().is_some_and(|result| result.no_agreement) {
        sheet.note(desk.t(
            "未签订对账协议：仅核对，不入账。",
            "No agreement with this counterparty: records are matched, but nothing is posted.",
        ));
    }
    let terms = state.agreement_on(&run.counterparty, day);
    let version = terms
        .map(|terms| terms.version)
        .map(|version| desk.t(format!("第 {version} 版"), format!("Version {version}")));
    sheet.facts(vec![
        (desk.t("状态", "Status"), status(&desk, run)),
        (desk.t("批次号", "Run ID"), Cell::text(run.id)),
        (
            desk.t("文件时限", "File due"),
            terms.and_then(|terms| terms.file_due_at(day)).map(Cell::time).unwrap_or_default(),
        ),
        (
            desk.t("协议", "Agreement"),
            Cell::maybe(version).to(format!("{TERMS}/{}", mpss_channels::http::encoded(&run.counterparty.to_string()))),
        ),
    ]);

    show_classes(&desk, &mut sheet, run);
    show_files(&desk, &mut sheet, run, &here);
    Ok(sheet.shown(None))
}

async fn show_progress(desk: &Desk<'_>, sheet: &mut Sheet<'_>) {
    // The leader alone knows how far it is; when it can not be asked, the bar has no length.
    let working = desk.visit.api().get::<Working>(&["reconciliations", desk.visit.id()], &[]).await;
    let progress = working.ok().and_then(|working| working.progress).filter(|progress| progress.of > 0);
    let phase = match progress.as_ref().map(|progress| progress.phase.as_str()) {
        Some("reading") => desk.t("正在读取我方流水", "Reading our records"),
        Some("recording") => desk.t("正在记录结果", "Recording the result"),
        _ => desk.t("正在对账", "Matching"),
    };
    let done_of = progress.map(|progress| (progress.done, progress.of));
    let part = done_of.map_or_else(String::new, |(done, of)| format!(" {}%", done.min(of).saturating_mul(100) / of));
    sheet.progress(
        desk.t(
            format!("{phase}{part}，本页会自动刷新。"),
            format!("{phase}{part}. This page refreshes automatically."),
        ),
        done_of,
    );
}

fn show_classes(desk: &Desk<'_>, sheet: &mut Sheet<'_>, run: &Run) {
    let mut table = Table::new([
        desk.t("结果", "Result"),
        desk.t("笔数", "Records"),
        desk.t("金额", "Amount"),
        desk.t("已转挂账", "Posted to suspense"),
        desk.t("未平账笔数", "Unresolved"),
    ]);
    let mut counts = desk.state.run_counts(run);
    counts.retain(|(_, count)| count.lines > 0);
    counts.sort_by_key(|(class, _)| (*class != Class::Matched, class.differs()));
    let (mut parked_in_all, mut open_in_all) = (Money::ZERO, 0);
    for (class, count) in counts {
        let rows: Vec<_> = desk.state.differences_of(run.id).filter(|row| row.class == class).collect();
        let parked = rows.iter().map(|row| row.parked).sum();
        let open = rows.iter().filter(|row| !row.status.is_over()).count();
        (parked_in_all, open_in_all) = (parked_in_all + parked, open_in_all + open);
        let list =
            (!rows.is_empty()).then(|| format!("{DIFFERENCES}?run_id={}&class={}&status=all", run.id, class.name()));
        let name = list.into_iter().fold(Cell::text(class.called(desk.lang)), Cell::to);
        let open = if open == 0 { Cell::default() } else { Cell::count(open).marked(true) };
        table.row([name, Cell::count(count.lines), Cell::money(count.sum), Cell::money_if_any(parked), open]);
    }
    let all =
        Cell::text(desk.t("全部差错", "All differences")).to(format!("{DIFFERENCES}?run_id={}&status=all", run.id));
    if desk.state.differences_of(run.id).next().is_some() {
        table.total([all, Cell::default(), Cell::default(), Cell::money(parked_in_all), Cell::count(open_in_all)]);
    }
    sheet.section(desk.t("对账结果", "Results"), table);
    if parked_in_all != Money::ZERO {
        sheet.hint(super::suspense::signs(desk));
    }
}

fn show_files(desk: &Desk<'_>, sheet: &mut Sheet<'_>, run: &Run, here: &str) {
    let mut table = Table::new([
        desk.t("版本", "Version"),
        desk.t("接收时间", "Received"),
        desk.t("格式", "Format"),
        desk.t("笔数", "Records"),
        desk.t("金额", "Amount"),
        "SHA-256",
    ]);
    for (place, (file, at)) in run.files.iter().enumerate().rev() {
        let in_force = if place + 1 == run.files.len() { desk.t("当前版本", "current") } else { "" };
        table.row([
            Cell::text(place + 1).over(in_force),
            Cell::time(*at).over(&file.by),
            Cell::text(file.layout),
            Cell::count(file.lines),
            Cell::money(file.sum),
            Cell::default().over(HEXLOWER.encode(&file.sha256)),
        ]);
    }
    sheet.heading(desk.t("对账文件", "Files"));
    sheet.table_or(table, desk.t("尚未收到对方文件。", "The counterparty's file has not been received."));
    let mut links =
        vec![Cell::text(desk.t("下载我方流水（CSV）", "Download our records (CSV)")).to(format!("{here}/ours"))];
    if run.file().is_some() && desk.visit.may(Act::PayoutRelease) {
        links.push(Cell::text(desk.t("下载对方文件", "Download counterparty file")).to(format!("{here}/theirs")));
    }
    sheet.links(links);
}

pub(super) async fn ours(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::AccountingRead).await?;
    let run = desk.named(|state, id| state.run(id))?;
    let (party, day) = (run.counterparty.to_string(), run.day.to_string());
    desk.download(&["reconciliations", &party, "lines"], &[("day", &day)], &format!("ours-{party}-{day}.csv")).await
}

/// Their file in force, as it came. A bank's has account numbers, so it takes the right to see those, and the look is audited.
pub(super) async fn theirs(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::PayoutRelease).await?;
    let (run, file) = desk.named(|state, id| state.run(id).and_then(|run| Some((run, run.file()?))))?;
    if let Some(rights) = &visit.rights {
        let (act, about) = (Act::PayoutRelease.rule().name.to_owned(), vec![run.id.to_string()]);
        let note = Note { act, who: rights.to_string(), about, customer: None, reason: String::new(), refused: None };
        visit.told(visit.portal.api.staff().note_before(note).await.map_err(ApiProblem::from))?;
    }
    let context = &visit.portal.context;
    let paper = context.replica.papers().open(file.sha256).await.map_err(|error| {
        tracing::warn!(%error, run = %run.id, "a counterparty's file can not be read");
        visit.refused(&EdgeCode::Unavailable.into())
    })?;

    let pieces = futures::stream::try_unfold((paper, context.seams.spawner.clone()), async |(mut paper, spawner)| {
        let read = spawner.blocking("paper", async move {
            let mut piece = Vec::new();
            paper.by_ref().take(PIECE_BYTES).read_to_end(&mut piece).map(|_| (piece, paper))
        });
        let (piece, paper) = read.await.ok_or(std::io::ErrorKind::Interrupted)??;
        std::io::Result::Ok((!piece.is_empty()).then_some((piece, (paper, spawner))))
    });
    let bytes = ([(CONTENT_TYPE, "application/octet-stream")], Body::from_stream(pieces)).into_response();
    Ok(desk.saved_as(bytes, &format!("theirs-{}-{}.{}.txt", run.counterparty, run.day, file.layout)))
}
