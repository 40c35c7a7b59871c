//! Fills in and submits the forms of pages as a browser does.

use super::*;

/// Returns the text between each `start` and the next `end`, with entities decoded.
pub(super) fn between(html: &str, start: &str, end: &str) -> Vec<String> {
    let parts = html.split(start).skip(1).filter_map(|rest| Some(rest.split_once(end)?.0));
    let entities = [("&#34;", "\""), ("&#39;", "'"), ("&#60;", "<"), ("&#62;", ">"), ("&#38;", "&")];
    let decode =
        |part: &str| entities.iter().fold(part.to_owned(), |text, (entity, plain)| text.replace(entity, plain));
    parts.map(decode).collect()
}

fn first(html: &str, start: &str, end: &str) -> String {
    between(html, start, end).into_iter().next().unwrap_or_default()
}

/// A control of a form.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Control {
    pub(super) name: String,
    pub(super) value: String,
    /// The `type` of an input, `select` or `textarea`; for a text, its `inputmode` if it has one.
    pub(super) kind: String,
    pub(super) options: Vec<String>,
    /// False for a checkbox or a radio button that is not checked.
    pub(super) is_sent: bool,
}

/// The last POST form of a page.
#[derive(Debug, Clone)]
pub(super) struct HtmlForm {
    pub(super) action: String,
    pub(super) controls: Vec<Control>,
    pub(super) html: String,
    is_multipart: bool,
}

impl HtmlForm {
    #[track_caller]
    pub(super) fn of(html: &str) -> Self {
        let form = html.rsplit("<form").find(|form| first(form, "method=\"", "\"") == "post");
        let form = form.unwrap_or_else(|| panic!("no form: {html}")).split("</form>").next().unwrap();
        let controls = form.match_indices('<').filter_map(|(start, _)| {
            let (tag, rest) = form[start + 1..].split_once('>')?;
            let attribute = |name: &str| first(tag, &format!(" {name}=\""), "\"");
            let unquoted = |name: &str| first(&format!("{tag} "), &format!(" {name}="), " ").replace('"', "");
            let mut control = Control {
                name: attribute("name"),
                value: attribute("value"),
                kind: tag.split(' ').next()?.to_owned(),
                options: Vec::new(),
                is_sent: true,
            };
            match control.kind.as_str() {
                "textarea" => control.value = first(&format!(">{rest}"), ">", "</textarea"),
                "select" => {
                    let options: Vec<_> = rest.split("</select>").next()?.split("<option").skip(1).collect();
                    let selected = options.iter().find(|option| option.contains("\" selected")).or(options.first());
                    control.value = first(selected?, "value=\"", "\"");
                    control.options = options.iter().map(|option| first(option, "value=\"", "\"")).collect();
                }
                "input" => {
                    control.kind = [unquoted("type"), unquoted("inputmode")]
                        .into_iter()
                        .find(|kind| !kind.is_empty())
                        .unwrap_or_default();
                    control.is_sent =
                        !["checkbox", "radio"].contains(&control.kind.as_str()) || tag.contains(" checked");
                }
                _ => return None,
            }
            Some(control).filter(|control| !control.name.is_empty())
        });
        Self {
            action: first(form, "action=\"", "\""),
            controls: controls.collect(),
            html: form.to_owned(),
            is_multipart: form.contains("multipart/form-data"),
        }
    }

    /// Returns the names and the values that a browser would send.
    pub(super) fn fields(&self) -> Vec<(&str, &str)> {
        let sent = self.controls.iter().filter(|control| control.is_sent);
        sent.map(|control| (control.name.as_str(), control.value.as_str())).collect()
    }

    /// Returns the value of the control called `name`.
    #[track_caller]
    pub(super) fn value(&self, name: &str) -> &str {
        self.fields().into_iter().find(|(known, _)| *known == name).unwrap_or_else(|| panic!("no {name}: {self:?}")).1
    }
}

impl Browser<'_> {
    /// Submits `form` with `changes`. The value of a file's control is its content.
    pub(super) async fn send_form(&mut self, form: &HtmlForm, changes: &[(&str, &str)]) -> PageResponse {
        let kept = form.fields().into_iter().filter(|(name, _)| changes.iter().all(|(changed, _)| changed != name));
        let mut all: Vec<_> = kept.chain(changes.iter().copied()).collect();
        if !form.is_multipart {
            return self.post(&form.action, &all).await;
        }
        let is_file = |name: &str| name == "file" || name.starts_with("file.");
        all.sort_by_key(|(name, _)| form.controls.iter().position(|control| control.name == *name));
        let part = |(name, value): &(&str, &str)| {
            let file = if value.is_empty() { "; filename=\"\"" } else { "; filename=\"scan.pdf\"" };
            let file = if is_file(name) { file } else { "" };
            format!("--cut\r\ncontent-disposition: form-data; name=\"{name}\"{file}\r\n\r\n{value}\r\n")
        };
        let body = all.iter().map(part).collect::<String>() + "--cut--\r\n";
        self.send("POST", &form.action, Some(("multipart/form-data; boundary=cut", body.into()))).await
    }

    /// Opens the form at `link`.
    pub(super) async fn open_form(&mut self, link: &str) -> HtmlForm {
        HtmlForm::of(&self.assert_contains(link, &[]).await)
    }

    /// Opens a form, and submits it with `changes`. These may name the task's subject.
    pub(super) async fn edit(&mut self, link: &str, changes: &[(&str, &str)]) -> PageResponse {
        let mut page = self.assert_contains(link, &[]).await;
        if page.contains(" name=\"find\"") {
            let query: Vec<_> = changes.iter().map(|(name, value)| format!("{name}={}", encoded(value))).collect();
            let separator = if link.contains('?') { '&' } else { '?' };
            page = self.assert_contains(&format!("{link}{separator}{}", query.join("&")), &[]).await;
        }
        self.send_form(&HtmlForm::of(&page), changes).await
    }
}
