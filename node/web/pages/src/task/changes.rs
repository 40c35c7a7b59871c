//! Shows values and their changes with the labels and units of a task's form.

use std::cmp::Reverse;

use mpss_client::approvals::ApprovalChange;
use mpss_domain::ApprovalId;
use mpss_domain::base::ids::AnyId;
use serde_json::Value;

use super::document::{get, is_same, plain};
use super::input::{Input, Kind};
use super::{Scope, Task};
use crate::builder::{Cell, Table};
use crate::form::Fields;
use crate::request::PageRequest;

/// A change, with its label and its two values in words if a task declares its field.
pub type DescribedChange = (ApprovalChange, Option<[Cell; 3]>);

/// The input that declares a value.
struct Found<'a> {
    input: &'a Input,
    /// The labels of the rows that contain the value, and then its own.
    labels: Vec<String>,
    /// The heading of its group, and the ids of the records that `labels` name.
    captions: Vec<String>,
    /// Sorts values into the order of the form.
    position: Vec<usize>,
}

/// Finds the input for the value at `path` of `document`.
fn find<'a>(scope: &Scope<'_>, inputs: &'a [Input], path: &str, document: &Value) -> Option<Found<'a>> {
    inputs.iter().enumerate().find_map(|(position, input)| {
        let mut found = find_in(scope, input, path, document).or_else(|| {
            let text = input.text_of(get(document, &input.name));
            let mut branches: Vec<_> = input.branches.iter().collect();
            branches.sort_by_key(|branch| !branch.applies_to(&text));
            branches.into_iter().find_map(|branch| find(scope, &branch.inputs, path, document))
        })?;
        found.position.insert(0, position);
        Some(found)
    })
}

fn find_in<'a>(scope: &Scope<'_>, input: &'a Input, path: &str, document: &Value) -> Option<Found<'a>> {
    let label = input.label.get(scope.lang);
    let names = || [Some(&input.name), input.recorded_as.as_ref()].into_iter().flatten();
    let rest = names().find_map(|name| path.strip_prefix(name.as_str())?.strip_prefix('.'));
    match &input.kind {
        Kind::Group { inputs, .. } => {
            let mut found = find(scope, inputs, path, document)?;
            found.captions.insert(0, label.to_owned());
            Some(found)
        }
        Kind::Hidden | Kind::Fixed(_) | Kind::File | Kind::Attachment => None,
        _ if names().any(|name| name == path) => {
            Some(Found { input, labels: vec![label.to_owned()], captions: Vec::new(), position: Vec::new() })
        }
        Kind::Lines(_) | Kind::Checkboxes(_) => {
            let position = vec![rest?.parse().ok()?];
            Some(Found { input, labels: vec![label.to_owned()], captions: Vec::new(), position })
        }
        Kind::Rows(rows) => {
            let (row, path) = if rows.is_scalar() {
                (rest?, "")
            } else {
                rest?.rsplit_once('.').filter(|_| rows.key.is_some()).or(rest?.split_once('.'))?
            };
            let values = get(get(document, &input.name), row);
            let mut found = find(scope, &rows.inputs, path, values)?;
            let number = row.parse::<usize>().ok().filter(|_| rows.key.is_none());
            // The key or the first input says which row this is.
            let naming = rows.inputs.iter().find(|input| rows.key.as_ref().is_none_or(|key| *key == input.name))?;
            let name = if number.is_some() { plain(get(values, &naming.name)) } else { row.to_owned() };
            let is_named =
                number.is_none() || matches!(naming.kind, Kind::Choice(_)) && naming.name != path && !name.is_empty();
            let title =
                [number.map(|number| (number + 1).to_string()), is_named.then(|| naming.describe(scope, &name))];
            found
                .labels
                .insert(0, title.into_iter().flatten().fold(label.to_owned(), |all, part| format!("{all} {part}")));
            found.captions.extend(Some(naming.ids(scope, &name)).filter(|ids| is_named && !ids.is_empty()));
            found.position.insert(0, number.unwrap_or(0));
            Some(found)
        }
        _ => None,
    }
}

impl Input {
    /// Returns a value in words, above the ids of the records that it names. Names need not be unique, and others may
    /// have chosen them to look alike.
    pub(super) fn cell(&self, scope: &Scope<'_>, text: &str) -> Cell {
        Cell::text(self.describe(scope, text)).caption(self.ids(scope, text))
    }

    /// Returns the ids that [`Self::describe`] replaces with names.
    fn ids(&self, scope: &Scope<'_>, text: &str) -> String {
        let values = text.split(", ").map(|value| value.rsplit_once(':').map_or(value, |(_, id)| id));
        let ids: Vec<_> = values.filter(|id| id.parse::<AnyId>().is_ok()).collect();
        if ids.is_empty() || self.describe(scope, text) == text { String::new() } else { ids.join(", ") }
    }

    /// Returns the text of a value, as in an [`ApprovalChange`], in the words of the form.
    pub(super) fn describe(&self, scope: &Scope<'_>, text: &str) -> String {
        let lang = scope.lang;
        let list =
            |one: &dyn Fn(&str) -> String| text.split(", ").map(one).collect::<Vec<_>>().join(lang.t("、", ", "));
        match &self.kind {
            _ if text.is_empty() => {
                self.blank.as_ref().map_or(lang.t("无", "None"), |blank| blank.get(lang)).to_owned()
            }
            Kind::Choice(options) => options.label(scope, text),
            Kind::Checkboxes(options) => list(&|value| options.label(scope, value)),
            Kind::Lines(line) => list(&|value| line.describe(scope, value)),
            Kind::Rows(rows) if rows.is_scalar() => list(&|value| rows.inputs[0].describe(scope, value)),
            _ => self.words(lang, text),
        }
    }
}

impl Task {
    /// Describes `changes` between `sides`, in the order of the form. The sides are null if they are not known.
    fn describe(
        &self,
        scope: &Scope<'_>,
        changes: Vec<ApprovalChange>,
        sides: [&Value; 2],
    ) -> Vec<(Vec<usize>, DescribedChange)> {
        let is_new = sides[0].is_null() && changes.iter().all(|change| change.before.is_empty());
        let describe = |change: ApprovalChange| {
            let [old, new] = sides.map(|side| {
                find(scope, &self.inputs, &change.field, side)
                    .or_else(|| find(scope, &self.subjects, &change.field, side))
            });
            let Some((old, new)) = old.zip(new) else { return (vec![usize::MAX], (change, None)) };
            let before = if is_new { Cell::text("") } else { old.input.cell(scope, &change.before) };
            let after = new.input.cell(scope, &change.after);
            let Found { labels, captions, position, .. } = if change.after.is_empty() { old } else { new };
            (position, (change, Some([Cell::text(labels.join(" · ")).caption(captions.join(" · ")), before, after])))
        };
        changes.into_iter().map(describe).collect()
    }

    /// Returns the changes between two documents in the shape of the form, in its order.
    fn compare(&self, scope: &Scope<'_>, sides: [&Value; 2]) -> Vec<DescribedChange> {
        let mut described = self.describe(scope, ApprovalChange::between(sides), sides);
        described.sort_by(|a, b| a.0.cmp(&b.0));
        described.into_iter().map(|(_, change)| change).collect()
    }

    /// Returns a table of the declared values in which two documents in the shape of the form differ.
    pub(super) fn change_table(&self, scope: &Scope<'_>, sides: [&Value; 2], [old, new]: [&str; 2]) -> Table {
        let rows = self.compare(scope, sides).into_iter().filter_map(|(_, cells)| cells);
        Table::new([scope.lang.t("项目", "Item"), old, new]).side_by_side().with_rows(rows)
    }

    pub(super) fn in_form_shape(&self, document: &Value) -> Value {
        self.shapes
            .filter(|_| !document.is_null())
            .map_or_else(|| document.clone(), |[to_form, _]| to_form(document.clone()))
    }

    /// Returns both `sides` in the shape of the form, unless that would lose a value.
    fn reshape(&self, sides: [&Value; 2]) -> [Value; 2] {
        let reshaped = sides.map(|side| self.in_form_shape(side));
        let is_lossless = self.shapes.is_none_or(|[_, to_api]| {
            sides.iter().zip(&reshaped).all(|(side, shaped)| side.is_null() || is_same(&to_api(shaped.clone()), side))
        });
        if is_lossless { reshaped } else { sides.map(Value::clone) }
    }
}

/// Returns `true` for the number of a version that follows the current one, which tells a person nothing.
fn is_next_version(change: &ApprovalChange) -> bool {
    let number = |text: &str| if text.is_empty() { Some(0) } else { text.parse::<u64>().ok() };
    change.field == "version"
        && number(&change.before).and_then(|before| before.checked_add(1)) == number(&change.after)
}

impl PageRequest {
    /// Returns the tasks that need the permission called `action`.
    fn tasks_of(&self, action: &str) -> impl Iterator<Item = &'static Task> {
        let all: &'static [Task] = self.tasks().all();
        all.iter().filter(move |task| task.operation.permissions.iter().any(|one| one.rule().name == action))
    }

    /// Returns the label, the old value and the new value of each of `changes` that a task of the permission called
    /// `action` declares.
    pub fn describe_changes(&self, action: &str, changes: &[ApprovalChange]) -> Vec<Option<[Cell; 3]>> {
        let link = Fields::default();
        let scope = Scope::new(self, &link, &Value::Null);
        let all = self.tasks_of(action).map(|task| task.describe(&scope, changes.to_vec(), [&Value::Null; 2]));
        let best = all.min_by_key(|described| described.iter().filter(|(_, (_, cells))| cells.is_none()).count());
        best.map_or_else(|| vec![None; changes.len()], |best| best.into_iter().map(|(_, (_, cells))| cells).collect())
    }

    /// Returns every change between the two `sides` of an approval request or an audit record, described by the task
    /// that declares most of them. `action` is the name of the permission, and `about` has the subjects.
    pub fn describe_sides(&self, action: &str, about: &[String], sides: [&Value; 2]) -> Vec<DescribedChange> {
        let describe = |task: &Task| {
            let link = task.subjects.iter().map(|subject| subject.name.clone()).zip(about.iter().cloned()).collect();
            let [before, after] = task.reshape(sides);
            let scope = Scope::new(self, &link, &before);
            let described = task.compare(&scope, [&before, &after]);
            let unknown = described.iter().filter(|(_, cells)| cells.is_none()).count();
            // Of two tasks that declare the changes, the one that knows more of the other values fits better.
            let values = ApprovalChange::between([&Value::Null, &after]);
            let known =
                values.iter().filter(|value| find(&scope, &task.inputs, &value.field, &after).is_some()).count();
            ((unknown, Reverse(known)), task.operation.id, described)
        };
        let mut ranked: Vec<_> = self.tasks_of(action).map(describe).collect();
        ranked.sort_by_key(|(rank, ..)| *rank);
        let mut ranked = ranked.into_iter();
        let plain = || ("", ApprovalChange::between(sides).into_iter().map(|change| (change, None)).collect());
        let (operation, mut all) = ranked.next().map_or_else(plain, |(_, operation, described)| (operation, described));
        // Other tasks of the same operation may declare the rest.
        for (change, cells) in ranked.filter(|(_, other, _)| *other == operation).flat_map(|(.., described)| described)
        {
            if let Some((_, gap)) = all.iter_mut().find(|(own, cells)| cells.is_none() && own.field == change.field) {
                *gap = cells;
            }
        }
        all.retain(|(change, _)| !is_next_version(change));
        all
    }

    /// Describes the `changes` that the API has shown this user for the approval request `id`. None is left out,
    /// except the number of the next version.
    pub fn describe_approval(&self, id: ApprovalId, action: &str, changes: &[ApprovalChange]) -> Vec<DescribedChange> {
        let case = self.portal.context.replica.read(|state| Some(state.approval_request(id)?.case(state)));
        let key = |change: &ApprovalChange| (change.field.clone(), change.before.clone(), change.after.clone());
        // This replica may lag, and it lacks the requests of other provinces.
        let local = case.map(|case| (ApprovalChange::between([&case.before, &case.after]), case));
        let local = local.filter(|(own, _)| {
            own.len() <= changes.len() && own.iter().map(key).eq(changes.iter().take(own.len()).map(key))
        });
        let (mut all, rest) = match local {
            Some((own, case)) => {
                (self.describe_sides(action, &case.about, [&case.before, &case.after]), &changes[own.len()..])
            }
            None => (Vec::new(), changes),
        };
        let rest = rest.iter().cloned().zip(self.describe_changes(action, rest));
        all.extend(rest.filter(|(change, _)| !is_next_version(change)));
        all
    }

    /// Returns the heading of each group of the task `id`, with a table of its values in `document`.
    pub fn task_groups(&self, id: &str, document: &Value) -> Vec<(&'static str, Table)> {
        let Some(task) = self.tasks().get(id) else { return Vec::new() };
        let document = task.in_form_shape(document);
        let scope = Scope::new(self, &self.query, &document);
        let values = ApprovalChange::between([&Value::Null, &document]);
        let group = |group: &'static Input| {
            let Kind::Group { inputs, .. } = &group.kind else { return None };
            let found = values.iter().filter_map(|value| Some((find(&scope, inputs, &value.field, &document)?, value)));
            let mut found: Vec<_> = found.collect();
            found.sort_by(|a, b| a.0.position.cmp(&b.0.position));
            let rows = found.into_iter().map(|(Found { input, labels, captions, .. }, value)| {
                [Cell::text(labels.join(" · ")).caption(captions.join(" · ")), input.cell(&scope, &value.after)]
            });
            let table = Table::new([self.t("项目", "Item"), self.t("内容", "Value")]).side_by_side().with_rows(rows);
            Some((group.label.get(self.lang), table))
        };
        task.inputs.iter().filter_map(group).collect()
    }

    /// Returns a table of the values of the task `id` in which two documents differ, under their `headings`.
    pub fn task_changes(&self, id: &str, sides: [&Value; 2], headings: [&str; 2]) -> Table {
        let Some(task) = self.tasks().get(id) else { return Table::default() };
        let [old, new] = sides.map(|side| task.in_form_shape(side));
        task.change_table(&Scope::new(self, &self.query, &old), [&old, &new], headings)
    }
}
