//! Writer for ISO 20022 documents: one element per line, with all text escaped.

use quick_xml::escape::escape;

use crate::amount::yuan;

pub(crate) struct Xml {
    text: String,
    depth: usize,
}

impl Xml {
    /// Builds a document for a `message` type such as `pain.001.001.09`.
    pub(crate) fn document(message: &str, root: &str, inside: impl FnOnce(&mut Self)) -> Vec<u8> {
        let text = format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<Document xmlns=\"urn:iso:std:iso:20022:tech:xsd:{message}\">\n"
        );
        let mut xml = Self { text, depth: 1 };
        xml.element(root, inside);
        (xml.text + "</Document>\n").into_bytes()
    }

    pub(crate) fn element(&mut self, name: &str, inside: impl FnOnce(&mut Self)) {
        self.line(&format!("<{name}>"));
        self.depth += 1;
        inside(self);
        self.depth -= 1;
        self.line(&format!("</{name}>"));
    }

    /// Writes `text` nested in the elements of a `path` such as `Id/Othr/Id`. Empty text is omitted, as ISO 20022
    /// requires.
    pub(crate) fn leaf(&mut self, path: &str, text: &str) {
        if text.is_empty() {
            return;
        }
        let text = text.replace(|letter: char| letter.is_control() || matches!(letter, '\u{fffe}' | '\u{ffff}'), " ");
        let inner = escape(text.as_str()).into_owned();
        self.line(&path.rsplit('/').fold(inner, |inner, name| format!("<{name}>{inner}</{name}>")));
    }

    /// Writes free text, truncated to the limit of 140 characters.
    pub(crate) fn free_text(&mut self, path: &str, text: &str) {
        self.leaf(path, &text.chars().take(140).collect::<String>());
    }

    pub(crate) fn amount(&mut self, name: &str, fen: u64) {
        self.line(&format!("<{name} Ccy=\"CNY\">{}</{name}>", yuan(fen)));
    }

    fn line(&mut self, line: &str) {
        self.text.extend(std::iter::repeat_n("  ", self.depth));
        self.text.push_str(line);
        self.text.push('\n');
    }
}
