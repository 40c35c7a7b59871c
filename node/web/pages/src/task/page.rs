//! The page of a task.

use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::{Request, encoded};
use mpss_domain::Refusal;
use mpss_domain::staff::Permission;
use mpss_http::{ErrorCode, Problem};
use serde_json::{Value, json};

use super::controls::{ADD_ROW, Controls, REMOVE_ROW};
use super::document::{decode, encode, get, is_same, plain, remove, set, split_mac};
use super::input::{Input, Kind, fields};
use super::links::BACK;
use super::reading::{Reader, Texts, fill, fill_row, is_origin_key, row_numbers, rows_at, unit_key};
use super::submission::{Outcome, PURPOSE, place};
use super::{File, Scope, Source, Task};
use crate::builder::{Cell, Field, Form, PageBuilder, Table};
use crate::form::Fields;
use crate::labels::any_role;
use crate::layout::{FormError, status_of};
use crate::notice;
use crate::page::Page;
use crate::request::{ErrorPage, PageRequest, PageResult, TOKEN, WORK_ORDER};
use crate::routes::PENDING_APPROVALS;
use crate::routes::TASKS;
use crate::upload::{FILE, Upload};

/// The hidden field with the current values when the form was opened.
const OPENED: &str = "opened";
/// The hidden field with a MAC of the value that the form was opened to replace.
const REPLACED: &str = "replaced";
/// The field in which the user names a subject.
const FIND: &str = "find";
/// The error code of a form whose current values are no longer those with which it was opened.
const CHANGED_MEANWHILE: &str = "changed_meanwhile";
/// Maximum size of an attachment, in bytes.
const FILE_BYTES_MAX: usize = 10 << 20;

/// Returns the routes of all tasks.
pub fn pages() -> Vec<Page> {
    vec![Page::at("/tasks/{id}").get(show).post(submit), Page::at("/tasks/{id}/upload").upload(submit)]
}

/// Returns the task in the path, or a 404 page if the user may not do it.
fn require_task(request: &PageRequest) -> Result<&'static Task, ErrorPage> {
    request.principal.as_ref().ok_or_else(|| request.not_signed_in())?;
    request.task(request.id()).ok_or_else(|| request.not_found().into())
}

async fn show(mut request: PageRequest) -> PageResult {
    let task = require_task(&request)?;
    let link = task.link(&request.query);
    request.attribute_reads(task.path(), &link);
    if let Some(subject) = task.missing_subject(&link) {
        return Ok(ask_for_subject(&request, task, &link, subject));
    }
    let current = request.or_error_page(task.current(&request, &link).await)?;
    let record = Box::pin(task.record(&request, &link)).await;
    let view = View { task, scope: Scope { record: &record, ..Scope::new(&request, &link, &current) } };
    let mut texts = Texts::new();
    fill(&task.inputs, "", &current, &mut texts);
    let mut proposed = Vec::new();
    for input in fields(&task.inputs).into_iter().filter(|input| task.takes_proposal(input)) {
        for (name, text) in texts.iter_mut().filter(|(name, _)| *name == input.key || *name == unit_key(&input.key)) {
            if request.query.non_empty(name).is_some() {
                *text = request.query.all(name).join(",");
                proposed.extend(input.is_shown(&view.scope).then(|| input.label.get(request.lang)));
            }
        }
    }
    proposed.dedup();
    Ok(view.render(Shown { proposed, ..Shown::new(texts.into_iter().collect(), task.shown_values(&current)) }))
}

/// Asks for a `subject` that the link lacks, or goes on with the one that the user has named.
fn ask_for_subject(request: &PageRequest, task: &'static Task, link: &Fields, subject: &Input) -> Response {
    let scope = Scope::new(request, link, &Value::Null);
    let input = Input { key: FIND.to_owned(), is_optional: false, ..subject.clone() };
    let kept = || request.query.without(FIND).filter(|(name, _)| *name != subject.name && *name != WORK_ORDER);
    let error = match request.query.has(FIND).then(|| input.read_value(&scope, &request.query, FIND, &Value::Null)) {
        Some(Ok(value)) => {
            let mut query = form_urlencoded::Serializer::new(String::new());
            query.extend_pairs(kept()).append_pair(&subject.name, &plain(&value));
            query.extend_pairs(request.work_order().map(|id| (WORK_ORDER, id.to_string())));
            return request.redirect(&format!("{}?{}", task.path(), query.finish()));
        }
        Some(Err(error)) => Some(FormError { field: FIND.to_owned(), ..error }),
        None => None,
    };
    let mut page = View { task, scope }.page();
    let controls = Controls { scope, texts: &request.query, errors: error.as_slice(), lost_files: &[] };
    let form = kept().fold(Form::get(task.path()).vertical(), |form, (name, value)| form.hidden_as(name, value));
    page.form(form.fields(controls.fields(&[input], "", &Value::Null)).button(request.t("下一步", "Next")));
    page.render_with(StatusCode::OK, error)
}

async fn submit(mut request: PageRequest) -> PageResult {
    let task = require_task(&request)?;
    let mut upload = request.upload.take();
    let mut files = Vec::new();
    let attachments = task.count(|kind| matches!(kind, Kind::Attachment));
    if let Some(first) = upload.take_if(|_| attachments > 0) {
        files = Box::pin(request.read_files(first, FILE_BYTES_MAX, attachments))
            .await
            .map_err(|problem| request.error_page(&problem))?;
    }
    if !task.has_authentic_values(&request) {
        let text = request.t("表单已失效，请重新打开。", "This form is no longer valid. Open it again.");
        return Ok(request.message(StatusCode::BAD_REQUEST, text, ErrorCode::InvalidValue.code()));
    }
    let link = task.link(&request.form);
    request.attribute_reads(task.path(), &link);
    if let Some(subject) = task.missing_subject(&link) {
        return Ok(ask_for_subject(&request, task, &link, subject));
    }
    let current = request.or_error_page(task.current(&request, &link).await)?;
    let record = Box::pin(task.record(&request, &link)).await;
    let view = View { task, scope: Scope { record: &record, ..Scope::new(&request, &link, &current) } };
    let opened = decode(request.form.get(OPENED)).unwrap_or_else(|| task.shown_values(&current));
    let mut shown = Shown::new(request.form.clone(), opened);
    shown.lost_files = files.iter().map(|file| file.input.clone()).collect();
    shown.lost_files.extend(upload.as_ref().filter(|file| !file.is_missing()).map(|_| FILE.to_owned()));
    if request.form.non_empty(REPLACED).is_some_and(|seen| view.replaced_mac().as_deref() != Some(seen)) {
        let text = request.t(
            "您填写期间，他人修改了现行内容，本次尚未提交。请核对本页显示的最新内容后再次提交。",
            "Another user changed the current value while you were editing, so nothing was submitted. Check it on this page and submit the form again.",
        );
        let errors = vec![FormError::new("", text, CHANGED_MEANWHILE)];
        return Ok(view.render(Shown { errors, status: StatusCode::CONFLICT, ..shown }));
    }
    if let Some(texts) = task.with_row_change(&request.form) {
        return Ok(view.render(Shown { texts, ..shown }));
    }

    // The form is read against the values that the user saw.
    let mut document = task.starting_values(&current);
    task.copy_shown(&shown.opened, &mut document, |_| true);
    let mut reader = Reader::new(view.scope, &request.form);
    reader.read(&task.inputs, &mut document);
    for control in reader.controls.iter().filter(|control| !control.input.is_optional) {
        let is_missing = match control.input.kind {
            Kind::File => upload.as_ref().is_none_or(Upload::is_missing),
            Kind::Attachment => !files.iter().any(|file| file.input == control.key),
            _ => false,
        };
        if is_missing {
            reader.errors.push(FormError::new(
                &control.key,
                request.t("请选择文件。", "Choose a file."),
                ErrorCode::MissingField.code(),
            ));
        }
    }
    if !reader.errors.is_empty() {
        return Ok(view.render(Shown { errors: reader.errors, status: StatusCode::BAD_REQUEST, ..shown }));
    }
    if let Some(page) = view.compare(&shown, &document, !files.is_empty() || upload.is_some()) {
        return Ok(page);
    }

    let values = match task.request_values(&view.scope, document) {
        Ok(values) => values,
        Err(error) => return Ok(view.render(Shown { errors: vec![error], status: StatusCode::BAD_REQUEST, ..shown })),
    };
    match Box::pin(task.send(&request, values, files, upload)).await {
        Ok(outcome) => Ok(view.result(outcome)),
        Err(problem) => {
            if let (Some(refusal_page), Some(back), true) =
                (task.refusal_page, link.local_path(BACK), problem.status < 500)
                && let Some(page) = refusal_page(&request, back, &problem).await
            {
                return Ok(page);
            }
            let explained = task.explanation.and_then(|explain| explain(&view.scope, &problem));
            shown.errors = vec![explained.unwrap_or_else(|| place(request.lang, &reader.controls, &problem))];
            Ok(view.render(Shown { status: status_of(Some(&problem)), problem: Some(problem), ..shown }))
        }
    }
}

/// Returns a GET of `path`, with the subjects of `link` in place of their names in braces.
fn read_of(path: &str, link: &Fields) -> Request<Value> {
    let named = |path: String, (name, value)| path.replace(&format!("{{{name}}}"), &encoded(value));
    Request::get(link.without(BACK).fold(path.to_owned(), named))
}

impl Task {
    /// Returns the record that the task reads; null if there is none, or if the API does not show it to this user.
    async fn record(&self, request: &PageRequest, link: &Fields) -> Value {
        let Some(path) = self.record_path else { return Value::Null };
        request.api().call(read_of(path, link)).await.unwrap_or_default()
    }

    fn path(&self) -> String {
        format!("{TASKS}/{}", self.id)
    }

    fn count(&self, is_wanted: fn(&Kind) -> bool) -> usize {
        fields(&self.inputs).into_iter().filter(|input| is_wanted(&input.kind)).count()
    }

    /// Returns the fields of `given` that say what the task is about, and where the user came from.
    fn link(&self, given: &Fields) -> Fields {
        let hidden = fields(&self.inputs).into_iter().filter(|input| matches!(input.kind, Kind::Hidden));
        let names = self.subjects.iter().chain(hidden).map(|input| input.name.as_str());
        let values = names.map(|name| (name, given.non_empty(name))).chain([(BACK, given.local_path(BACK))]);
        values.filter_map(|(name, value)| Some((name.to_owned(), value?.to_owned()))).collect()
    }

    /// Returns `true` if a link may fill in `input`. In an edit, its value would pass for the current one, and the
    /// link's author could then approve a change that the maker has not noticed.
    const fn takes_proposal(&self, input: &Input) -> bool {
        !matches!(input.kind, Kind::Rows(_) | Kind::Secret) && (input.is_fresh || !self.is_edit())
    }

    /// Appends a MAC to the encoded values of a hidden field.
    fn with_mac(&self, request: &PageRequest, text: &str) -> String {
        let (values, _) = split_mac(text);
        format!("{values}.{}", request.portal.session_keys.values_mac(&self.id, values))
    }

    /// Returns `true` if all current values that the form carries come from this task's page. They are used without
    /// checks or limits.
    fn has_authentic_values(&self, request: &PageRequest) -> bool {
        let mut carried = request.form.without("").filter(|(name, _)| *name == OPENED || is_origin_key(name));
        carried.all(|(_, text)| {
            let (values, mac) = split_mac(text);
            text.is_empty() || request.portal.session_keys.verify_values(&self.id, values, mac)
        })
    }

    fn missing_subject(&self, link: &Fields) -> Option<&Input> {
        self.subjects.iter().find(|subject| !link.has(&subject.name))
    }

    /// Returns `false` if the user of a merchant or a company may have named another's record. The API checks that for
    /// its own responses.
    fn is_about_own_record(&self, request: &PageRequest, link: &Fields) -> bool {
        let scope = Scope::new(request, link, &Value::Null);
        let is_known = |subject: &Input| matches!(&subject.kind, Kind::Choice(options) if options.knows(&scope, link.get(&subject.name)));
        request
            .principal
            .as_ref()
            .is_some_and(|user| !user.is_external() || self.subjects.first().is_some_and(is_known))
    }

    /// Returns the current values in the shape of the form; null if there are none.
    async fn current(&self, request: &PageRequest, link: &Fields) -> Result<Value, ApiProblem> {
        let values = match &self.source {
            None => Value::Null,
            Some(Source::State(..)) if !self.is_about_own_record(request, link) => {
                return Err(Problem::not_found(Refusal::NotPermitted).into());
            }
            Some(Source::State(permission, values)) => {
                values(&*request.read(*permission).await?, link).unwrap_or_default()
            }
            Some(Source::Response(path, values)) => {
                match request.api().call(read_of(path.unwrap_or(self.operation.path), link)).await {
                    Ok(response) => values(&response),
                    Err(problem) if problem.status == StatusCode::NOT_FOUND => Value::Null,
                    // An empty form would reset the values.
                    Err(problem) => return Err(problem),
                }
            }
        };
        Ok(self.in_form_shape(&values))
    }

    /// Returns the values that a request has if the user changes nothing.
    fn starting_values(&self, current: &Value) -> Value {
        let mut document = if current.is_object() { current.clone() } else { json!({}) };
        for input in
            fields(&self.inputs).into_iter().filter(|input| input.is_fresh || matches!(input.kind, Kind::Secret))
        {
            remove(&mut document, &input.name);
        }
        document
    }

    /// Returns the part of `document` that the form shows.
    fn shown_values(&self, document: &Value) -> Value {
        let mut shown = Value::Null;
        self.copy_shown(document, &mut shown, |_| true);
        shown
    }

    /// Copies the values that the form shows and whose names are wanted.
    fn copy_shown(&self, from: &Value, to: &mut Value, is_wanted: impl Fn(&Input) -> bool) {
        for input in fields(&self.inputs).into_iter().filter(|input| input.is_prefilled() && is_wanted(input)) {
            let value = get(from, &input.name);
            match input.kind {
                Kind::Switch if value.is_null() == get(to, &input.name).is_null() => {}
                _ => set(to, &input.name, value.clone()),
            }
        }
    }

    /// Returns the texts of `form` with a row added or removed, if the user has asked for that.
    fn with_row_change(&self, form: &Fields) -> Option<Fields> {
        let mut texts: Texts = form.without("").map(|(name, text)| (name.to_owned(), text.to_owned())).collect();
        if let Some(key) = form.non_empty(ADD_ROW) {
            let number = row_numbers(form, key).into_iter().max().map_or(0, |last| usize::from(last) + 1);
            fill_row(rows_at(&self.inputs, key)?, key, number, &Value::Null, &mut texts);
        } else {
            let (key, number) = form.non_empty(REMOVE_ROW)?.rsplit_once('.')?;
            texts.retain(|(name, text)| name != key || text != number);
        }
        Some(texts.into_iter().collect())
    }

    async fn send(
        &'static self,
        request: &PageRequest,
        values: Value,
        files: Vec<File>,
        upload: Option<Upload>,
    ) -> Result<Outcome, ApiProblem> {
        let mut submission = self.submission(request, values, files)?;
        submission.upload = upload;
        match &self.sender {
            Some(sender) => sender(request, submission).await.map(Outcome::Json),
            None => submission.exchange(request).await,
        }
    }
}

/// The state of a form.
struct Shown {
    texts: Fields,
    /// The current values that the user has seen.
    opened: Value,
    status: StatusCode,
    errors: Vec<FormError>,
    problem: Option<ApiProblem>,
    is_unchanged: bool,
    /// What another user has changed since the form was opened.
    conflict: Option<Table>,
    /// The labels of the inputs that the link has filled in.
    proposed: Vec<&'static str>,
    /// The controls in which the user has chosen a file. Only the script can fill them in again.
    lost_files: Vec<String>,
}

impl Shown {
    const fn new(texts: Fields, opened: Value) -> Self {
        Self {
            texts,
            opened,
            status: StatusCode::OK,
            errors: Vec::new(),
            problem: None,
            is_unchanged: false,
            conflict: None,
            proposed: Vec::new(),
            lost_files: Vec::new(),
        }
    }
}

/// The page of a task for one record.
struct View<'a> {
    task: &'static Task,
    scope: Scope<'a>,
}

impl<'a> View<'a> {
    /// Starts the page with its title and its subjects.
    fn page(&self) -> PageBuilder<'a> {
        let Scope { request, lang, link, .. } = self.scope;
        let mut page = PageBuilder::new(request, self.task.title(lang), &self.task.path());
        if !request.query.has(BACK) && request.form.has(TOKEN) {
            let mut query = form_urlencoded::Serializer::new(String::new());
            page.layout.other_language += &format!("&{}", query.extend_pairs(link.without("")).finish());
        }
        let back = link.local_path(BACK);
        let target = back.unwrap_or_else(|| page.layout.first()).to_owned();
        page.quiet_button(lang.t("← 返回", "← Back"), target);
        back.into_iter().for_each(|back| page.highlight_owner_of(back));
        let named = self.task.subjects.iter().filter_map(|subject| {
            Some((subject.label.get(lang), subject.cell(&self.scope, link.non_empty(&subject.name)?)))
        });
        let named: Vec<_> = named.collect();
        if !named.is_empty() {
            page.facts(named);
        }
        page
    }

    /// Returns the form again if `document` changes nothing, or if another user has changed the values since the
    /// `submitted` form was opened.
    fn compare(&self, submitted: &Shown, document: &Value, has_file: bool) -> Option<Response> {
        let Self { task, scope } = self;
        let opened = &submitted.opened;
        if scope.current.is_null() {
            return (!opened.is_null()).then(|| self.report_removal());
        }
        let latest = task.shown_values(scope.current);
        let mut merged = task.starting_values(scope.current);
        task.copy_shown(document, &mut merged, |input| !is_same(get(document, &input.name), get(opened, &input.name)));
        let all = fields(&task.inputs);
        let has_other_change = all.iter().any(|input| match input.kind {
            Kind::Secret => !input.is_fresh && !get(document, &input.name).is_null(),
            Kind::Fixed(ref value) => ![value, &Value::Null].contains(&get(scope.current, &input.name)),
            _ => false,
        });
        let is_unchanged = !has_file && !has_other_change && is_same(&task.shown_values(&merged), &latest);
        if !is_unchanged && is_same(opened, &latest) {
            return None;
        }
        let form = &scope.request.form;
        let is_kept =
            |name: &str| name == PURPOSE || all.iter().any(|input| input.is_fresh && name.starts_with(&input.key));
        let mut texts = Texts::new();
        fill(&task.inputs, "", &merged, &mut texts);
        texts.retain(|(name, _)| !is_kept(name));
        texts.extend(
            form.without("").filter(|(name, _)| is_kept(name)).map(|(name, text)| (name.to_owned(), text.to_owned())),
        );
        let mut shown = Shown::new(texts.into_iter().collect(), latest.clone());
        shown.is_unchanged = is_unchanged;
        shown.lost_files.clone_from(&submitted.lost_files);
        if !is_unchanged {
            let text = scope.lang.t(
                "您填写期间，他人修改了以下内容，本次尚未提交。表单已合并双方的修改，同一项以您填写的为准，请核对后再次提交。",
                "Another user changed these values while you were editing, so nothing was submitted. The form now has their changes and yours, and yours where both differ. Check it and submit it again.",
            );
            let headings = scope.lang.t(["您打开时", "现在"], ["When you opened the form", "Now"]);
            shown.conflict = Some(task.change_table(scope, [opened, &latest], headings));
            shown.errors = vec![FormError::new("", text, CHANGED_MEANWHILE)];
            shown.status = StatusCode::CONFLICT;
        }
        Some(self.render(shown))
    }

    /// Returns a MAC of the value that the task [replaces](Task::replaces).
    fn replaced_mac(&self) -> Option<String> {
        let value = self.task.replaced?(&self.scope);
        Some(self.scope.request.portal.session_keys.values_mac(&self.task.id, &format!("{REPLACED} {}", json!(value))))
    }

    /// Returns the page that says that the record has been removed since its form was opened.
    fn report_removal(&self) -> Response {
        let text = self.scope.lang.t(
            "您填写期间，该记录已被他人删除或停用，本次未提交。",
            "Another user removed or revoked this record while you were editing, so nothing was submitted.",
        );
        self.page().render_with(StatusCode::CONFLICT, Some(FormError::new("", text, CHANGED_MEANWHILE)))
    }

    fn render(&self, shown: Shown) -> Response {
        let Self { task, scope } = self;
        let Scope { request, lang, link, current, .. } = *scope;
        let mut page = self.page();
        match &shown.problem {
            Some(problem) => page.layout.keep_request_id(&request.form, Some(problem)),
            // Nothing was sent now, but an earlier submission may have an unknown outcome.
            None => page.layout.reuse_request_id(&request.form),
        }
        // The preface, the options and even the choice of inputs may say something about the subscriber.
        if let Some(msisdn) = request.customer().filter(|_| request.can(Permission::SubscriberRead)) {
            request.audit_subscriber_read(msisdn);
        }
        if shown.is_unchanged {
            page.status(
                lang.t(
                    "内容与现行的相同，未提交任何修改。",
                    "These values are already active, so nothing was submitted.",
                )
                .to_owned(),
            );
        }
        shown.conflict.into_iter().for_each(|table| page.table(table));
        task.intro.iter().for_each(|intro| page.paragraph(intro.get(lang)));
        task.preface.iter().for_each(|add| add(&mut page, scope));
        task.warning.iter().for_each(|warning| page.note(warning.get(lang)));
        if !shown.proposed.is_empty() {
            let labels = shown.proposed.join(lang.t("、", ", "));
            page.note(&lang.t(
                format!("以下项目由链接带入，提交前请核对：{labels}。"),
                format!("The link has filled in these fields, so check them before you submit: {labels}."),
            ));
        }

        let has_file = task.count(|kind| matches!(kind, Kind::File | Kind::Attachment)) > 0;
        let form = Form::post(task.path() + if has_file { "/upload" } else { "" }).of_task();
        let form = link.without("").fold(form, |form, (name, value)| form.hidden_as(name, value));
        let form = form.hidden(OPENED, task.is_edit().then(|| task.with_mac(request, &encode(&shown.opened))));
        let form = form.hidden(REPLACED, self.replaced_mac());
        let texts = shown.texts.without("").map(|(name, text)| {
            let is_origin = is_origin_key(name) && !text.is_empty();
            (name.to_owned(), if is_origin { task.with_mac(request, text) } else { text.to_owned() })
        });
        let texts: Fields = texts.collect();
        let mut controls =
            Controls { scope: *scope, texts: &texts, errors: &shown.errors, lost_files: &shown.lost_files }.fields(
                &task.inputs,
                "",
                current,
            );
        let needs_approval = request.principal.as_deref().is_some_and(|user| task.operation.needs_approval(user));
        if needs_approval
            && !fields(&task.inputs).iter().any(|input| ["reason", "note", "memo"].contains(&input.name.as_str()))
        {
            let label = lang.t("事由（供复核人参考，选填）", "Reason, for the checker (optional)");
            let field = Field::input(PURPOSE, label, "class=long maxlength=200").value(shown.texts.get(PURPOSE));
            // A streamed file must be last.
            controls.insert(controls.len().saturating_sub(task.count(|kind| matches!(kind, Kind::File))), field);
        }
        let label = match &task.submit {
            Some(label) => label.get(lang),
            None if needs_approval || task.is_repeated => lang.t("提交复核", "Request approval"),
            None if task.is_edit() => lang.t("保存", "Save"),
            None => lang.t("提交", "Submit"),
        };
        let form = form.fields(controls);
        page.form(if task.warning.is_some() { form.danger(label) } else { form.button(label) });
        page.render_with(shown.status, shown.errors.into_iter().next())
    }

    /// Returns the page that follows a successful request.
    fn result(&self, outcome: Outcome) -> Response {
        let Self { task, scope: Scope { request, lang, link, .. } } = *self;
        let response = match outcome {
            Outcome::Json(response) => response,
            Outcome::File(file) => {
                let is_csv =
                    file.headers().get(CONTENT_TYPE).is_some_and(|value| value.as_bytes().starts_with(b"text/csv"));
                return request.attachment(file, &format!("{}.{}", task.id, if is_csv { "csv" } else { "txt" }));
            }
        };
        let approval = response["approval_id"].as_str();
        let secret = response["secret"].as_str();
        let next = match approval {
            _ if secret.is_some() => None,
            Some(_) if task.is_repeated => None,
            Some(id) => Some(format!("{PENDING_APPROVALS}?id={id}")),
            None if task.receipt.is_some() => None,
            None => {
                let path =
                    task.next.and_then(|next| next(&response)).or_else(|| link.local_path(BACK).map(str::to_owned));
                path.map(|path| notice::link(&path, &task.id))
            }
        };
        if let Some(path) = next {
            return request.redirect(&path);
        }
        let mut page = self.page();
        let mut checkers: Vec<_> =
            task.operation.permissions.iter().flat_map(|permission| permission.rule().checkers).copied().collect();
        checkers.dedup();
        let checkers = any_role(lang, &checkers);
        let pending = lang.t(
            format!("已提交，由{checkers}复核通过后生效。"),
            format!("Submitted. It takes effect when a second user approves it ({checkers})."),
        );
        page.status(if approval.is_some() { pending } else { task.notice(lang) });
        match (task.receipt, secret) {
            (Some(add), _) => add(&mut page, &response),
            (None, Some(secret)) => {
                page.warning(lang.t("以下内容仅显示这一次，请妥善保存。", "This is shown only once. Store it now."));
                page.codes(vec![secret.to_owned()]);
            }
            (None, None) => {}
        }
        if approval.is_some() && task.is_repeated {
            page.note(lang.t(
                "请保留本页。复核通过后，在一小时内点击下方按钮执行变更。",
                "Keep this page open. Within an hour of the approval, press the button to make the change.",
            ));
            request.form.get("request_id").clone_into(&mut page.layout.request_id);
            let entered = request.form.without(TOKEN).filter(|(name, _)| !["request_id", WORK_ORDER].contains(name));
            let form = entered.fold(Form::post(task.path()), |form, (name, value)| form.hidden_as(name, value));
            page.form(form.button(lang.t("执行变更", "Make the change")));
        }
        if let Some(id) = approval {
            page.links(vec![
                Cell::text(lang.t("查看复核申请", "Open the approval request"))
                    .link(format!("{PENDING_APPROVALS}?id={id}")),
            ]);
        }
        page.render(None)
    }
}
