//! Minimal SVG writer. It has two layers, so that a grid can be added once its height is known and still lie
//! underneath.

use std::fmt::Write;

/// A rectangle, in pixels.
#[derive(Debug, Clone, Copy)]
pub struct Area {
    /// Left edge.
    pub x: i64,
    /// Top edge.
    pub y: i64,
    /// Width.
    pub width: i64,
    /// Height.
    pub height: i64,
}

/// An SVG drawing under construction.
#[derive(Debug, Default)]
pub struct Svg {
    below: String,
    above: String,
}

/// Escapes text for element content and attribute values. Characters that are invalid in HTML or XML become U+FFFD.
pub fn escape(content: &str) -> String {
    let mut text = String::with_capacity(content.len());
    for character in content.chars() {
        match character {
            '&' => text.push_str("&amp;"),
            '<' => text.push_str("&lt;"),
            '>' => text.push_str("&gt;"),
            '"' => text.push_str("&quot;"),
            '\'' => text.push_str("&#39;"),
            other => text.push(sanitize_char(other)),
        }
    }
    text
}

/// Returns `character`, or U+FFFD if it is a noncharacter (U+FFFE, U+FFFF) or a control character other than newline or
/// tab.
pub fn sanitize_char(character: char) -> char {
    match character {
        '\n' | '\t' => character,
        '\u{FFFE}' | '\u{FFFF}' => char::REPLACEMENT_CHARACTER,
        other if other.is_control() => char::REPLACEMENT_CHARACTER,
        other => other,
    }
}

impl Svg {
    /// Draws a rectangle with the tooltip `title`.
    pub fn area(&mut self, class: &str, area: Area, title: &str) {
        push_area(&mut self.above, class, area, title);
    }

    /// Draws a rectangle in the lower layer.
    pub fn area_below(&mut self, class: &str, area: Area, title: &str) {
        push_area(&mut self.below, class, area, title);
    }

    /// Draws a line.
    pub fn line(&mut self, class: &str, from: (i64, i64), to: (i64, i64)) {
        push_line(&mut self.above, class, from, to);
    }

    /// Draws a line in the lower layer.
    pub fn line_below(&mut self, class: &str, from: (i64, i64), to: (i64, i64)) {
        push_line(&mut self.below, class, from, to);
    }

    /// Draws text that starts at `at`. With the class `end` or `middle`, it ends or is centred there instead.
    pub fn text(&mut self, class: &str, at: (i64, i64), content: &str) {
        self.text_with_title(class, at, content, "");
    }

    /// Draws text with the tooltip `title`.
    pub fn text_with_title(&mut self, class: &str, (x, y): (i64, i64), content: &str, title: &str) {
        put(&mut self.above, format_args!("<text class=\"{class}\" x=\"{x}\" y=\"{y}\">"));
        push_title(&mut self.above, title);
        put(&mut self.above, format_args!("{}</text>", escape(content)));
    }

    /// Draws a path; `data` is SVG path data.
    pub fn path(&mut self, class: &str, data: &str, title: &str) {
        put(&mut self.above, format_args!("<path class=\"{class}\" d=\"{data}\">"));
        push_title(&mut self.above, title);
        self.above.push_str("</path>");
    }

    /// Draws a dot.
    pub fn dot(&mut self, class: &str, (x, y): (i64, i64), radius: i64) {
        put(&mut self.above, format_args!("<circle class=\"{class}\" cx=\"{x}\" cy=\"{y}\" r=\"{radius}\"/>"));
    }

    /// Opens a group with the tooltip `title`, until [`Svg::close`].
    pub fn open(&mut self, class: &str, title: &str) {
        put(&mut self.above, format_args!("<g class=\"{class}\">"));
        push_title(&mut self.above, title);
    }

    /// Closes the group that [`Svg::open`] opened.
    pub fn close(&mut self) {
        self.above.push_str("</g>");
    }

    /// Returns the complete `<svg>` element. `label` is its text for screen readers.
    pub fn finish(self, class: &str, (width, height): (i64, i64), label: &str) -> String {
        format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" class=\"{class}\" role=\"img\" aria-label=\"{}\" \
             width=\"{width}\" height=\"{height}\" viewBox=\"0 0 {width} {height}\">{}{}</svg>",
            escape(label),
            self.below,
            self.above
        )
    }
}

fn push_area(text: &mut String, class: &str, area: Area, title: &str) {
    let Area { x, y, width, height } = area;
    put(text, format_args!("<rect class=\"{class}\" x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{height}\""));
    if title.is_empty() {
        text.push_str("/>");
    } else {
        text.push('>');
        push_title(text, title);
        text.push_str("</rect>");
    }
}

fn push_line(text: &mut String, class: &str, (x1, y1): (i64, i64), (x2, y2): (i64, i64)) {
    put(text, format_args!("<line class=\"{class}\" x1=\"{x1}\" y1=\"{y1}\" x2=\"{x2}\" y2=\"{y2}\"/>"));
}

fn push_title(text: &mut String, title: &str) {
    if !title.is_empty() {
        put(text, format_args!("<title>{}</title>", escape(title)));
    }
}

fn put(text: &mut String, what: std::fmt::Arguments<'_>) {
    text.write_fmt(what).expect("writing to a String cannot fail");
}

/// Estimates the width of `content` in the drawings' font, in pixels. Chinese characters count double.
pub fn text_width(content: &str) -> i64 {
    i64::try_from(unicode_width::UnicodeWidthStr::width(content)).unwrap_or(0) * 63 / 10
}

/// Truncates `content` to a width of `pixels`, adding an ellipsis if anything is cut.
pub fn truncated(content: &str, pixels: i64) -> String {
    if text_width(content) <= pixels {
        return content.to_owned();
    }
    let mut text = String::new();
    for character in content.chars() {
        text.push(character);
        if text_width(&text) + 7 > pixels {
            text.pop();
            break;
        }
    }
    text.push('…');
    text
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test")]

    use super::*;

    #[test]
    fn text_is_escaped_and_truncated() {
        assert_eq!(escape("<a href=\"x\">&'"), "&lt;a href=&quot;x&quot;&gt;&amp;&#39;");
        assert_eq!(escape("a\u{0}\u{1b}b\u{FFFF}\n"), "a\u{FFFD}\u{FFFD}b\u{FFFD}\n");
        assert_eq!(truncated("short", 100), "short");
        let long = truncated("广东 Guangdong province", 60);
        assert!(long.ends_with('…') && text_width(&long) <= 66, "{long}");
    }
}
