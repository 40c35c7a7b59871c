//! The policies by topic: the current values with their origin, the scheduled changes and the history.

use mpss_domain::policy::{
    Policies, PolicyAuthors, PolicyChange, PolicyKey, PolicySetting, PolicyValue, ScheduledPolicy,
};
use mpss_domain::staff::Permission;
use mpss_domain::{Refusal, State};
use mpss_pages::builder::{Cell, Form, PageBuilder, Table, Tone};
use mpss_pages::console::Console;
use mpss_pages::lang::Lang;
use mpss_pages::layout::china_time;
use mpss_pages::page::Page;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::POLICIES;

use self::changes::may_read;
use crate::pages::forms;
use crate::policy_keys::topics::{AREAS, TOPICS, Topic};
use crate::policy_keys::{self, Entry, pick};

pub(crate) mod changes;
pub(crate) mod tasks;
mod upload;

const HISTORY: &str = "/policies/history";
/// Number of past changes on the page of a topic.
const RECENT_CHANGES: usize = 3;

pub(crate) fn pages() -> Vec<Page> {
    let own = [Page::at(POLICIES).get(list), Page::at(HISTORY).get(history), Page::at("/policies/{id}").get(show)];
    own.into_iter().chain(upload::pages()).collect()
}

/// Returns the fact that names the `rule` by which `version` of a `province`'s policy has refused a payment.
pub fn deciding_rule(request: &PageRequest, province: &str, version: u32, rule: Option<&str>) -> (&'static str, Cell) {
    let lang = request.lang;
    // The policy's page has only the active values of this province.
    let is_shown = request.can(Permission::BooksRead)
        && request.portal.province().to_string() == province
        && request.policies(|policies| policies.version()) == version;
    let describe = |rule: &str| {
        // A rule is a key, a table of keys, or else the error code.
        let table = format!("{rule}.");
        match policy_keys::listed().find(|entry| entry.key == rule || entry.key.starts_with(&table)) {
            Some(entry) => {
                let name = if entry.key == rule { entry.full_name(lang) } else { pick(lang, entry.topic.title).into() };
                Cell::text(name).link_if(is_shown.then(|| path_of(entry.topic)))
            }
            None if rule == Refusal::TransactionNotAllowed.code() && request.can(Permission::BlocklistRead) => {
                Cell::text(lang.t("黑名单", "Blocklist"))
            }
            None => Cell::text(lang.t("系统内置检查", "Built-in check")),
        }
    };
    (lang.t("拒绝依据", "Deciding rule"), rule.map(describe).unwrap_or_default())
}

fn path_of(topic: &Topic) -> String {
    format!("{POLICIES}/{}", topic.id)
}

fn is_of(topic: &Topic, key: &str) -> bool {
    policy_keys::find(key).is_some_and(|entry| entry.topic.id == topic.id)
}

/// The current values, and their origins.
struct Values<'a> {
    lang: Lang,
    state: &'a State,
    active: Vec<PolicyKey>,
    defaults: Vec<PolicyKey>,
    published: Vec<String>,
    unlike_published: Vec<String>,
}

impl<'a> Values<'a> {
    fn new(lang: Lang, state: &'a State) -> Self {
        Self {
            lang,
            state,
            active: state.policies().keys(),
            defaults: Policies::default().keys(),
            published: state.keys_from_publications(),
            unlike_published: state.keys_unlike_publications(),
        }
    }

    fn scheduled(&self) -> impl Iterator<Item = (&'a ScheduledPolicy, &'a PolicySetting)> {
        self.state.policy_rows().scheduled.iter().flat_map(|row| row.settings.iter().map(move |new| (row, new)))
    }

    /// Returns a table with the name, the value and the origin of each entry.
    fn table(&self, entries: impl Iterator<Item = &'static Entry>, name: impl Fn(&Entry) -> Cell) -> Table {
        let lang = self.lang;
        let rows = entries.filter_map(|entry| {
            let value = value_of(&self.active, entry)?;
            let next = self.scheduled().find(|(_, new)| new.key == entry.key && new.value != *value);
            let next = next.map(|(row, new)| {
                let at = china_time(row.active_from, 16);
                let text = entry.text(lang, &new.value);
                lang.t(format!("{at} 起改为 {text}"), format!("{text} from {at}"))
            });
            let shown = Cell::text(entry.text(lang, value)).caption(next.unwrap_or_default());
            Some([name(entry), shown, self.origin(entry, value)])
        });
        Table::new(lang.t(["配置项", "当前值", "来源"], ["Setting", "Value", "Origin"])).side_by_side().with_rows(rows)
    }

    fn origin(&self, entry: &Entry, value: &PolicyValue) -> Cell {
        let lang = self.lang;
        if self.published.contains(&entry.key) {
            Cell::badge(origin_name(lang, true), Tone::Good)
        } else if self.unlike_published.contains(&entry.key) {
            Cell::badge(lang.t("与全国发布不一致", "Differs from the nation"), Tone::Warn)
        } else if value_of(&self.defaults, entry) == Some(value) {
            Cell::nowrap(lang.t("默认", "Default"))
        } else {
            Cell::badge(origin_name(lang, false), Tone::Plain)
        }
    }

    /// Returns the badge of a topic that has a scheduled change or published values.
    fn badge(&self, topic: &Topic) -> Cell {
        let changes = |new: &PolicySetting| self.active.iter().any(|old| old.key == new.key && old.value != new.value);
        if self.scheduled().any(|(_, new)| is_of(topic, &new.key) && changes(new)) {
            Cell::badge(self.lang.t("有变更待生效", "Change scheduled"), Tone::Warn)
        } else if self.published.iter().any(|key| is_of(topic, key)) {
            Cell::badge(origin_name(self.lang, true), Tone::Good)
        } else {
            Cell::default()
        }
    }
}

fn value_of<'a>(keys: &'a [PolicyKey], entry: &Entry) -> Option<&'a PolicyValue> {
    keys.iter().find(|row| row.key == entry.key).map(|row| &row.value)
}

fn origin_name(lang: Lang, is_national: bool) -> &'static str {
    if is_national {
        lang.t("全国平台发布", "Published nationally")
    } else {
        lang.t("本级设置", "Set locally")
    }
}

fn readable(request: &PageRequest) -> impl Iterator<Item = &'static Entry> {
    policy_keys::listed().filter(|entry| may_read(request, &entry.key))
}

async fn list(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::BooksRead).await?;
    let lang = console.lang;
    let values = Values::new(lang, &console.state);
    let mut page = PageBuilder::named(&request, POLICIES);
    page.quiet_button(lang.t("变更记录", "History"), HISTORY);
    page.quiet_button(lang.t("导入与导出", "Import and export"), upload::PATH);
    page.form(Form::search(&request, POLICIES, lang.t("搜索配置项，如“每日限额”", "Search the settings")));
    if request.query.non_empty("q").is_some() {
        let found = readable(&request)
            .filter(|entry| request.matches_search(&[&entry.full_name(lang), entry.hint(lang), &entry.key]));
        let table = values.table(found, |entry| Cell::text(entry.full_name(lang)).link(path_of(entry.topic)));
        page.table_or(table, lang.t("没有符合条件的配置项，请换个词试试。", "No matching settings."));
        return Ok(page.render(None));
    }
    add_pending(&mut page, |_| true).await;
    add_scheduled(&mut page, &values, |_| true);
    add_dropped(&mut page, &values);
    page.columns(|page| {
        for (area, title) in AREAS {
            let topics = TOPICS.iter().filter(|topic| topic.area == area);
            let topics = topics.filter(|topic| readable(&request).any(|entry| entry.topic.id == topic.id));
            let item = |topic: &Topic| {
                let name = Cell::text(pick(lang, topic.title)).caption(pick(lang, topic.summary));
                (name.link(path_of(topic)), values.badge(topic))
            };
            let items: Vec<_> = topics.map(item).collect();
            if !items.is_empty() {
                page.panel(pick(lang, title), None, |page| page.list(items));
            }
        }
    });
    Ok(page.render(None))
}

async fn show(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::BooksRead).await?;
    let lang = console.lang;
    let entries: Vec<_> = readable(&request).filter(|entry| entry.topic.id == request.id()).collect();
    let Some(topic) = entries.first().map(|entry| entry.topic) else { return Ok(request.not_found()) };
    let values = Values::new(lang, &console.state);
    let mut page = PageBuilder::new(&request, pick(lang, topic.title), &path_of(topic));
    if request.portal.province().is_national() {
        page.task_buttons(&[&tasks::id(topic, true)], &[]);
    }
    page.task_buttons(&[&tasks::id(topic, false)], &[]);
    page.quiet_button(lang.t("全部策略", "All policies"), POLICIES);
    if !request.can(Permission::PolicySet) && !upload::may_publish(&request) {
        page.hint(upload::who_may_change(lang));
    }
    add_pending(&mut page, |key| is_of(topic, key)).await;
    add_scheduled(&mut page, &values, |key| is_of(topic, key));
    page.table(values.table(entries.into_iter(), |entry| Cell::text(entry.name(lang)).caption(entry.hint(lang))));
    let past = past_changes(&console.state, |key| is_of(topic, key));
    if !past.is_empty() {
        page.heading(lang.t("最近变更", "Recent changes"));
        past.iter().take(RECENT_CHANGES).for_each(|change| add_past(&mut page, change));
        page.links(vec![Cell::text(lang.t("全部变更记录", "All changes")).link(HISTORY)]);
    }
    Ok(page.render(None))
}

/// Adds the pending requests that name a key for which `is_wanted` holds.
async fn add_pending(page: &mut PageBuilder<'_>, is_wanted: impl Fn(&str) -> bool) {
    let mut approvals = forms::pending(page.request).await;
    approvals.retain(|approval| {
        approval.about.first().is_some_and(|subject| subject == changes::SUBJECT)
            && approval.changes.iter().any(|change| is_wanted(&change.field))
    });
    forms::add_pending(page, &approvals);
}

/// Returns who has decided a change.
fn decided_by(lang: Lang, is_national: bool, PolicyAuthors { maker, checker }: PolicyAuthors) -> String {
    let maker = maker.map(|name| lang.t(format!("{name} 发起"), format!("Requested by {name}")));
    let checker = checker.map(|name| lang.t(format!("{name} 复核"), format!("approved by {name}")));
    let origin = (is_national || maker.is_none()).then(|| origin_name(lang, is_national).to_owned());
    [origin, maker, checker].into_iter().flatten().collect::<Vec<_>>().join(" · ")
}

fn add_scheduled(page: &mut PageBuilder<'_>, values: &Values<'_>, is_wanted: impl Fn(&str) -> bool) {
    let request = page.request;
    let lang = request.lang;
    let all = values.state.policy_rows().scheduled.iter();
    for row in all.filter(|row| row.settings.iter().any(|new| is_wanted(&new.key) && may_read(request, &new.key))) {
        let at = china_time(row.active_from, 16);
        let is_national = row.publication.is_some();
        let may_cancel = match is_national && !row.is_declinable {
            true => upload::may_publish(request),
            false => request.can(Permission::PolicySet),
        };
        let cancel = request.row_action(tasks::CANCEL, &page.layout.here, &[("number", &row.number.to_string())]);
        page.panel(&lang.t(format!("将于 {at} 生效"), format!("Scheduled for {at}")), None, |page| {
            page.hint(&decided_by(lang, is_national, row.authors));
            let table = changes::table(request, &changes::against(&values.active, &row.settings));
            page.table_or(table, lang.t("各项取值与现值相同。", "Its values are the current ones."));
            if let Some(form) = cancel.filter(|_| may_cancel) {
                let label = match row.is_declinable {
                    true => lang.t("本省不采用", "Decline"),
                    false => lang.t("取消变更", "Cancel the change"),
                };
                let effect = lang
                    .t("取消须在生效前通过复核。", "A checker must approve the cancellation before the change is due.");
                page.form(form.field(forms::purpose_field(request)).confirm(label, effect));
            }
        });
    }
}

/// Adds the last change that was dropped, until the policy changes again.
fn add_dropped(page: &mut PageBuilder<'_>, values: &Values<'_>) {
    let rows = values.state.policy_rows();
    let last = rows.history.last().map(|row| row.at);
    let Some(dropped) = rows.dropped.as_ref().filter(|row| last <= Some(row.active_from)) else { return };
    let at = china_time(dropped.active_from, 16);
    page.warning(&values.lang.t(
        format!("原定于 {at} 生效的以下变更与当时的其他配置冲突，未能生效。"),
        format!("This change, which was due at {at}, contradicted the other values and was dropped."),
    ));
    page.table(changes::table(page.request, &changes::against(&values.active, &dropped.settings)));
}

/// An activation, with the changes that a page shows of it.
struct PastChange {
    at: String,
    is_national: bool,
    authors: PolicyAuthors,
    changes: Vec<PolicyChange>,
}

/// Returns the remembered changes of the keys for which `is_wanted` holds, newest first.
fn past_changes(state: &State, is_wanted: impl Fn(&str) -> bool) -> Vec<PastChange> {
    let all = state.policy_rows().history.iter().rev().map(|row| PastChange {
        at: china_time(row.at, 16),
        is_national: row.is_national,
        authors: row.authors,
        changes: row.changes.iter().flatten().filter(|change| is_wanted(&change.key)).cloned().collect(),
    });
    all.filter(|row| !row.changes.is_empty()).collect()
}

fn add_past(page: &mut PageBuilder<'_>, past: &PastChange) {
    let request = page.request;
    let title = format!("{} · {}", past.at, decided_by(request.lang, past.is_national, past.authors));
    page.panel(&title, None, |page| page.table(changes::table(request, &past.changes)));
}

async fn history(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::BooksRead).await?;
    let lang = console.lang;
    let mut page = PageBuilder::new(&request, lang.t("策略变更记录", "History of the policies"), HISTORY);
    page.quiet_button(lang.t("全部策略", "All policies"), POLICIES);
    page.form(Form::search(&request, HISTORY, lang.t("日期、人员或配置项", "Date, user or setting")));
    let mut past = past_changes(&console.state, |key| may_read(&request, key));
    past.retain_mut(|row| {
        let by = decided_by(lang, row.is_national, row.authors);
        row.changes.retain(|change| {
            let name = policy_keys::find(&change.key).map(|entry| entry.full_name(lang)).unwrap_or_default();
            request.matches_search(&[&row.at, &by, &name, &change.key])
        });
        !row.changes.is_empty()
    });
    let (past, paged) = page.paginate(past);
    if past.is_empty() {
        page.empty_state(lang.t("没有符合条件的变更。", "No matching changes."));
    }
    past.iter().for_each(|change| add_past(&mut page, change));
    page.pagination(paged);
    page.hint(lang.t(
        "本页最多保留最近 256 次变更，更早的变更见审计日志。",
        "This page keeps at most the last 256 changes. The audit log has the earlier ones.",
    ));
    Ok(page.render(None))
}
