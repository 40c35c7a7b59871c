//! Streaming XML reader with size limits. It rejects document type declarations, and thus all entities except the five
//! predefined ones (accounting 8.2).

use std::io::{self, BufRead, BufReader, Read};

use encoding_rs::Encoding;
use mpss_domain::base::notation::file_text;
use quick_xml::events::{BytesStart, Event};

use crate::text_lines::utf8;
use crate::{Fault, FileLimits, ReadError};

/// Maximum nesting depth.
const DEPTH_MAX: usize = 32;
/// Maximum size of the path of an element with children. Callers search the path of each child.
const PATH_BYTES_MAX: usize = 512;

/// A completely parsed element.
pub(super) struct Element<'a> {
    /// Line number of the start tag.
    pub(super) at: u64,
    /// Path of local names from the root, each preceded by `/`.
    pub(super) path: &'a str,
    /// Text content, if the element has no children.
    pub(super) text: &'a str,
    /// Value of the `Ccy` attribute.
    pub(super) currency: &'a str,
}

/// Calls `each` at the end of every element. If a `Document` declares namespaces other than the W3C's, one of them
/// must contain `message`.
pub(super) fn walk(
    file: &mut dyn Read,
    message: &str,
    limits: FileLimits,
    each: &mut dyn FnMut(Element<'_>) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    let (mut file, _) = utf8(file, declared_encoding)?;
    let file: &mut dyn Read = &mut file;
    let metered =
        MeteredReader { file: BufReader::new(file), line: 1, consumed: 0, consumed_max: limits.line_bytes_max };
    let mut reader = quick_xml::Reader::from_reader(metered);
    reader.config_mut().expand_empty_elements = true;
    let mut buffer = Vec::new();
    let mut path = String::new();
    let mut text = String::new();
    let mut currency = String::new();
    // For each open element: its line number and the length of its parent's path.
    let mut open = Vec::new();
    let mut rooted = false;
    loop {
        buffer.clear();
        reader.get_mut().consumed = 0;
        let at = reader.get_ref().line;
        let fault = |reason: &str| ReadError::from(Fault::new(at, path.rsplit('/').next().unwrap_or(""), reason));
        let event = reader.read_event_into(&mut buffer).map_err(|error| match error {
            quick_xml::Error::Io(error) => match std::sync::Arc::try_unwrap(error) {
                Ok(error) => error.into(),
                Err(shared) => ReadError::Io(io::Error::other(shared)),
            },
            error => fault(&format!("not well-formed XML in UTF-8: {:.120}", error.to_string())),
        })?;
        match event {
            Event::Start(start) => {
                let attributes = attributes(&start).ok_or_else(|| fault("an attribute is not well-formed"))?;
                let mut namespaces = attributes
                    .iter()
                    .filter(|(name, value)| name.starts_with("xmlns") && !value.starts_with("http://www.w3.org/"))
                    .peekable();
                let is_declared = start.local_name().as_ref() == "Document" && namespaces.peek().is_some();
                if is_declared && !namespaces.any(|(_, value)| value.contains(message)) {
                    return Err(fault(&format!("not a document of {message}")));
                }
                rooted = true;
                if open.len() == DEPTH_MAX || path.len() > PATH_BYTES_MAX {
                    return Err(fault("elements are nested too deeply"));
                }
                currency = attributes.into_iter().find(|(name, _)| name == "Ccy").unwrap_or_default().1;
                open.push((at, path.len()));
                path.push('/');
                path.push_str(start.local_name().as_ref());
                text.clear();
            }
            Event::End(_) => {
                let (at, length) = open.pop().ok_or_else(|| fault("end tag without a start tag"))?;
                each(Element { at, path: &path, text: text.trim(), currency: &currency })?;
                path.truncate(length);
                text.clear();
            }
            Event::Text(piece) => text.push_str(&piece.xml10_content()),
            Event::CData(piece) => text.push_str(&piece.xml10_content()),
            Event::GeneralRef(name) => match quick_xml::escape::resolve_xml_entity(&name) {
                Some(predefined) => text.push_str(predefined),
                None => text.push(name.resolve_char_ref().ok().flatten().ok_or_else(|| fault("entities are refused"))?),
            },
            Event::DocType(_) => return Err(fault("a document type is refused")),
            Event::Eof if rooted && open.is_empty() => return Ok(()),
            Event::Eof => return Err(fault("unexpected end of document")),
            Event::Empty(_) | Event::Decl(_) | Event::PI(_) | Event::Comment(_) => {}
        }
        if open.is_empty() && !file_text(text.trim()).trim().is_empty() {
            return Err(Fault::new(at, "", "text outside of an XML document").into());
        }
        if text.len() > limits.line_bytes_max {
            return Err(too_long(at, limits.line_bytes_max).into());
        }
    }
}

/// Returns the encoding that the XML declaration names.
fn declared_encoding(head: &[u8]) -> Option<&'static Encoding> {
    let text = String::from_utf8_lossy(head);
    let label = text.split_once("?>")?.0.split_once("encoding")?.1.split(['"', '\'']).nth(1)?;
    Encoding::for_label(label.as_bytes()).map(Encoding::output_encoding)
}

fn attributes(start: &BytesStart<'_>) -> Option<Vec<(String, String)>> {
    let mut all = start.attributes();
    // The duplicate-name check takes quadratic time, and no attribute is read twice here.
    all.with_checks(false);
    all.map(|attribute| attribute.ok().map(|it| (it.key.as_ref().to_owned(), it.value.into_owned()))).collect()
}

fn too_long(at: u64, bytes_max: usize) -> Fault {
    Fault::new(at, "", format!("a tag or text is longer than {bytes_max} bytes"))
}

/// Reader that counts lines and fails before the parser buffers too much for one event.
struct MeteredReader<'a> {
    file: BufReader<&'a mut dyn Read>,
    line: u64,
    consumed: usize,
    consumed_max: usize,
}

impl Read for MeteredReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.fill_buf()?.read(buffer)?;
        self.consume(read);
        Ok(read)
    }
}

impl BufRead for MeteredReader<'_> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.consumed > self.consumed_max {
            return Err(io::Error::other(too_long(self.line, self.consumed_max)));
        }
        self.file.fill_buf()
    }

    fn consume(&mut self, bytes: usize) {
        self.line += self.file.buffer().iter().take(bytes).filter(|byte| **byte == b'\n').count() as u64;
        self.consumed += bytes;
        self.file.consume(bytes);
    }
}
