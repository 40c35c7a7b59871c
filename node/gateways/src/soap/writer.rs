//! XML writer whose output is well-formed by construction, with all text escaped.

/// XML declaration.
const DECLARATION: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";

/// Returns `true` if XML 1.0 allows the character.
pub(super) const fn is_character(c: char) -> bool {
    matches!(c, '\t' | '\n' | '\r' | '\u{20}'..='\u{d7ff}' | '\u{e000}'..='\u{fffd}' | '\u{10000}'..='\u{10ffff}')
}

/// An XML document under construction.
#[derive(Debug)]
pub struct XmlWriter(String);

impl XmlWriter {
    /// Builds a document; `root` writes its root element.
    pub fn document(root: impl FnOnce(&mut Self)) -> String {
        let mut written = Self(DECLARATION.to_owned());
        root(&mut written);
        written.0.push('\n');
        written.0
    }

    /// Writes an element with its attributes; `content` writes its children.
    pub fn element(&mut self, name: &str, attributes: &[(&str, &str)], content: impl FnOnce(&mut Self)) {
        self.begin(name, attributes);
        let bare = self.0.len();
        self.0.push('>');
        let empty = self.0.len();
        content(self);
        if self.0.len() == empty {
            self.0.truncate(bare);
            self.0.push_str("/>");
        } else {
            self.0.push_str("</");
            self.0.push_str(name);
            self.0.push('>');
        }
    }

    /// Writes an empty element.
    pub fn empty(&mut self, name: &str, attributes: &[(&str, &str)]) {
        self.element(name, attributes, |_| {});
    }

    /// Writes an element that contains only text.
    pub fn leaf(&mut self, name: &str, text: &str) {
        self.element(name, &[], |content| content.text(text));
    }

    /// Writes an element that contains only text, or nothing if `text` is `None`.
    pub fn leaf_of(&mut self, name: &str, text: Option<&str>) {
        if let Some(text) = text {
            self.leaf(name, text);
        }
    }

    /// Writes escaped text. Characters that XML does not allow become `U+FFFD`.
    pub fn text(&mut self, text: &str) {
        for c in text.chars() {
            match c {
                '<' => self.0.push_str("&lt;"),
                '>' => self.0.push_str("&gt;"),
                '&' => self.0.push_str("&amp;"),
                '"' => self.0.push_str("&quot;"),
                '\'' => self.0.push_str("&apos;"),
                // A literal CR would be parsed as a line feed, or as a space in an attribute.
                '\r' => self.0.push_str("&#13;"),
                c if is_character(c) => self.0.push(c),
                _ => self.0.push('\u{fffd}'),
            }
        }
    }

    fn begin(&mut self, name: &str, attributes: &[(&str, &str)]) {
        self.0.push('<');
        self.0.push_str(name);
        for (name, value) in attributes {
            self.0.push(' ');
            self.0.push_str(name);
            self.0.push_str("=\"");
            self.text(value);
            self.0.push('"');
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::read;
    use super::*;

    #[test]
    fn written_xml_round_trips() {
        let text = "a<b>&\"'\r\n中\u{1}\u{fffe}";
        let document = XmlWriter::document(|root| {
            root.element("a", &[("k", text)], |content| {
                content.leaf("b", text);
                content.leaf_of("c", None);
                content.empty("d", &[]);
            });
        });
        assert!(document.ends_with("<d/></a>\n"), "{document}");
        let read = read(document.as_bytes()).expect("well-formed");
        assert_eq!(read.child("b").map(|b| b.text.as_str()), Some("a<b>&\"'\r\n中\u{fffd}\u{fffd}"));
        // The parser normalises whitespace in attributes.
        assert_eq!(read.attribute("", "k"), Some("a<b>&\"'\r 中\u{fffd}\u{fffd}"));
        assert_eq!(read.children.len(), 2);
    }
}
