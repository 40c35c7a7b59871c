//! A form for every staff operation of the API, generated from its OpenAPI document (decision 0418).
//!
//! Other pages link to these forms with [`PageRequest::operation_link`], or submit them from a table row with
//! [`PageRequest::row_action`]. A new endpoint therefore needs no handler here.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::Request;
use mpss_domain::staff::Principal;
use mpss_http::ErrorCode;
use mpss_http::validation::text;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder};
use mpss_pages::catalogue::{Body, Operation, Part};
use mpss_pages::form::Fields;
use mpss_pages::layout::{FormError, status_of};
use mpss_pages::notice;
use mpss_pages::operation_input::PREFILLED;
use mpss_pages::operation_links::{BACK, RUN};
use mpss_pages::page::Page;
use mpss_pages::request::{ErrorPage, PageRequest, PageResult};
use mpss_pages::routes::{OPERATIONS, PENDING_APPROVALS};
use mpss_pages::upload::Upload;
use mpss_support::pages::recovery::{self, CHECK_IDENTITY};
use serde_json::Value;

mod result;
mod titles;

/// The field with the user's reason, for the checker and the audit log.
const PURPOSE: &str = "purpose";
/// The operation that its maker must repeat after the approval.
const REPEATED: &str = "change_members";
/// Maximum size of a JSON response, in bytes.
const RESPONSE_BYTES_MAX: usize = 16 << 20;

pub(crate) fn pages() -> Vec<Page> {
    vec![
        Page::at(OPERATIONS).get(list),
        Page::at("/operations/{id}").get(show).post(submit),
        Page::at("/operations/{id}/upload").upload(submit),
    ]
}

fn require_user(request: &PageRequest) -> Result<&Principal, ErrorPage> {
    request.principal.as_deref().ok_or_else(|| request.not_signed_in())
}

/// Returns the operation in the path, or a 404 page if the user may not request it.
fn require_operation(request: &PageRequest) -> Result<&'static Operation, ErrorPage> {
    require_user(request)?;
    request.operation(request.id()).ok_or_else(|| request.not_found().into())
}

async fn list(request: PageRequest) -> PageResult {
    let user = require_user(&request)?;
    let lang = request.lang;
    let mut page = PageBuilder::named(&request, OPERATIONS);
    page.hint(request.t("以下是您有权执行的全部操作。", "These are all the operations that your roles permit."));
    page.form(Form::search(&request, OPERATIONS, request.t("操作名称", "Operation")));
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for operation in request.portal.map.catalogue.operations.iter().filter(|operation| operation.is_open_to(user)) {
        if request.matches_search(&[operation.title(lang), operation.path, operation.id]) {
            groups.entry(titles::of_tag(lang, operation.tag)).or_default().push(operation);
        }
    }
    if groups.is_empty() {
        page.empty_state(request.t("没有符合条件的操作。", "No matching operations."));
    }
    for ((_, tag), operations) in groups {
        let link =
            |operation: &Operation| Cell::text(operation.title(lang)).link(format!("{OPERATIONS}/{}", operation.id));
        let (reads, changes): (Vec<&Operation>, Vec<_>) = operations.into_iter().partition(|one| one.is_read());
        page.heading(tag);
        page.columns(|page| {
            for (title, all) in [(lang.t("办理", "Change"), changes), (lang.t("查询", "Look up"), reads)] {
                if !all.is_empty() {
                    page.panel(title, None, |page| page.menu(all.into_iter().map(link).collect()));
                }
            }
        });
    }
    Ok(page.render(None))
}

async fn show(request: PageRequest) -> PageResult {
    let (operation, given) = (require_operation(&request)?, &request.query);
    if operation.is_read() && given.non_empty(RUN).is_some() {
        let outcome = send(&request, operation, given, None).await;
        return render(&request, operation, given, Some(outcome));
    }
    let Some(path) = operation.path_with(given).ok().filter(|_| operation.replaces) else {
        return render(&request, operation, given, None);
    };
    let current = match request.api().call(Request::get(path)).await {
        Ok(current) => current,
        Err(problem) if is_transient(&problem) => return Err(request.error_page(&problem).into()),
        // A first version has no current values.
        Err(_) => return render(&request, operation, given, None),
    };
    let body =
        operation.inputs.iter().filter(|input| input.part == Part::Body && given.non_empty(&input.name).is_none());
    let stored = body.map(|input| (input.name.clone(), input.initial_text(operation.id, &current)));
    let given = given.without(PREFILLED).map(|(name, value)| (name.to_owned(), value.to_owned()));
    let fields = stored.chain(given).chain([(PREFILLED.to_owned(), "1".to_owned())]).collect();
    render(&request, operation, &fields, None)
}

async fn submit(mut request: PageRequest) -> PageResult {
    let (operation, file) = (require_operation(&request)?, request.upload.take());
    if operation.is_read() {
        return Err(request.not_found().into());
    }
    let outcome = send(&request, operation, &request.form, file).await;
    let refusal = outcome.as_ref().err().filter(|problem| operation.id == CHECK_IDENTITY && problem.status < 500);
    if let (Some(problem), Some(path)) = (refusal, back(&request.form))
        && let Some(page) = Box::pin(recovery::refused_check(&request, path, problem)).await
    {
        return Ok(page);
    }
    let next = match &outcome {
        Ok(Outcome::Json(response)) if response["secret"].is_null() => match response["approval_id"].as_str() {
            Some(id) => (operation.id != REPEATED).then(|| format!("{PENDING_APPROVALS}?id={id}")),
            None => {
                // A drain and a transfer of the leadership are kinds of one operation.
                let kind = request.form.non_empty("change").filter(|kind| notice::exists(kind));
                let path = back(&request.form).filter(|_| !matches!(operation.body, Body::File(_)));
                path.map(|path| notice::link(path, kind.unwrap_or(operation.id)))
            }
        },
        _ => None,
    };
    next.map_or_else(|| render(&request, operation, &request.form, Some(outcome)), |path| Ok(request.redirect(&path)))
}

/// Returns `true` for a failure that says nothing about the request itself.
fn is_transient(problem: &ApiProblem) -> bool {
    problem.status >= 500 || problem.status == StatusCode::TOO_MANY_REQUESTS
}

/// Returns the path to go back to, unless it could lead to another site.
fn back(fields: &Fields) -> Option<&str> {
    fields.local_path(BACK)
}

/// A successful response of the API.
enum Outcome {
    Json(Value),
    File(Response),
}

async fn send(
    request: &PageRequest,
    operation: &Operation,
    fields: &Fields,
    file: Option<Upload>,
) -> Result<Outcome, ApiProblem> {
    let mut call = operation.request(fields)?;
    if !operation.is_read() {
        // The forms of a page share its request id, so the key also depends on what is requested.
        let subject = format!("{} {} {}", request.staff_name().unwrap_or_default(), operation.id, call.path);
        call = call.with_key(request.idempotency_key(&subject)?).header("accept", "application/json");
    }
    let purpose = fields.non_empty(PURPOSE).map(|purpose| text::text(PURPOSE, purpose, text::REASON_CHARS_MAX));
    let api = request.api_with_reason(purpose.transpose()?.unwrap_or_default());
    let response = api.stream(call, file.map(Upload::into_body)).await?;
    if response.headers().get(CONTENT_TYPE).is_none_or(|media_type| media_type != "application/json") {
        return Ok(Outcome::File(response));
    }
    let body = axum::body::to_bytes(response.into_body(), RESPONSE_BYTES_MAX).await.ok();
    Ok(Outcome::Json(body.and_then(|body| serde_json::from_slice(&body).ok()).ok_or(ErrorCode::OutcomeUnknown)?))
}

/// Renders the form with `fields`, and the outcome of a request if one was made.
fn render(
    request: &PageRequest,
    operation: &'static Operation,
    fields: &Fields,
    outcome: Option<Result<Outcome, ApiProblem>>,
) -> PageResult {
    let mut page = PageBuilder::new(request, operation.title(request.lang), &format!("{OPERATIONS}/{}", operation.id));
    if let Some(path) = back(fields) {
        page.quiet_button(request.t("← 返回", "← Back"), path);
    }
    let problem = match outcome {
        Some(Ok(Outcome::File(file))) => {
            let media_type = file.headers().get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
            let extension =
                ["csv", "xml", "json"].into_iter().find(|known| media_type.contains(known)).unwrap_or("txt");
            return Ok(request.attachment(file, &format!("{}.{extension}", operation.id)));
        }
        Some(Ok(Outcome::Json(response))) => {
            if operation.is_read() {
                add_form(request, &mut page, operation, fields)?;
                result::add(&mut page, operation, &response);
            } else {
                add_receipt(request, &mut page, operation, &response);
            }
            return Ok(page.render(None));
        }
        Some(Err(problem)) => Some(problem),
        None => None,
    };
    page.layout.keep_request_id(fields, problem.as_ref());
    add_form(request, &mut page, operation, fields)?;
    let error = problem.as_ref().map(|problem| FormError::of(problem, request.lang));
    Ok(page.render_with(status_of(problem.as_ref()), error))
}

fn add_form(
    request: &PageRequest,
    page: &mut PageBuilder<'_>,
    operation: &'static Operation,
    fields: &Fields,
) -> Result<(), ErrorPage> {
    let (lang, path) = (request.lang, page.layout.here.clone());
    if !operation.description.is_empty() {
        page.english_hint(&operation.description.replace('`', ""));
    }
    // A change starts from the current values, so the form first asks which record to change.
    let asks_for_record = operation.replaces && operation.path_with(fields).is_err();
    let shown = operation.inputs.iter().filter(|input| !asks_for_record || input.part == Part::Path);
    let form = match operation.body {
        _ if operation.is_read() => Form::get(path).hidden(RUN, [1]),
        _ if asks_for_record => Form::get(path),
        Body::File(_) => Form::post(format!("{path}/upload")),
        Body::None | Body::Json => Form::post(path),
    };
    let mut form =
        shown.fold(form.vertical(), |form, input| form.field(input.field(lang, &fields.all(&input.name).join(","))));
    form = form.hidden(BACK, back(fields)).hidden(PREFILLED, fields.non_empty(PREFILLED));
    let needs_approval = operation.needs_approval(require_user(request)?) && !asks_for_record;
    if needs_approval && !operation.inputs.iter().any(|input| ["reason", "note", "memo"].contains(&input.name.as_str()))
    {
        form = form.field(
            Field::text(PURPOSE, lang.t("事由（供复核人参考）", "Reason, for the checker")).value(fields.get(PURPOSE)),
        );
    }
    if matches!(operation.body, Body::File(_)) {
        form = form.field(Field::file(lang.t("文件", "File")));
    }
    if !operation.is_read() || !operation.inputs.is_empty() || fields.non_empty(RUN).is_none() {
        page.form(form.button(match () {
            () if operation.is_read() => lang.t("查询", "Look up"),
            () if asks_for_record => lang.t("下一步", "Next"),
            () if needs_approval => lang.t("提交复核", "Request approval"),
            () => lang.t("提交", "Submit"),
        }));
    }
    Ok(())
}

/// Adds the result of a change.
fn add_receipt(request: &PageRequest, page: &mut PageBuilder<'_>, operation: &'static Operation, response: &Value) {
    let approval = response["approval_id"].as_str();
    page.status(match approval {
        Some(id) => request.t(format!("已提交复核，申请编号 {id}。"), format!("Submitted for approval as {id}.")),
        None => request.t("操作已完成。", "Done.").to_owned(),
    });
    if let Some(secret) = response["secret"].as_str() {
        page.warning(match secret.starts_with('/') {
            true => request.t(
                "邀请链接仅显示这一次。请在其前面加上本站地址，转交被邀请人；激活码由复核人另行告知。",
                "This invitation is shown only once. Put this site's address before it and give it to the user. The checker gives them the activation code.",
            ),
            false => request.t("令牌仅显示这一次，请妥善保存。", "This token is shown only once. Store it now."),
        });
        page.codes(vec![secret.to_owned()]);
    } else if approval.is_some() {
        page.note(request.t(
            "请保留本页。复核通过后，在一小时内点击下方按钮执行变更。",
            "Keep this page open. Within an hour of the approval, press the button to make the change.",
        ));
        request.form.get("request_id").clone_into(&mut page.layout.request_id);
        let names = operation.inputs.iter().map(|input| input.name.as_str()).chain([BACK, PURPOSE]);
        let form = names.fold(Form::post(&page.layout.here), |form, name| form.hidden(name, request.form.all(name)));
        page.form(form.button(request.t("执行变更", "Make the change")));
    } else if operation.id != REPEATED {
        result::add(page, operation, response);
    }
}
