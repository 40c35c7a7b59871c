//! QR codes as inline SVG, which needs no script and complies with the content security policy.

use std::fmt::Write as _;

use fast_qr::QRBuilder;

/// Width of the blank border, in modules (ISO/IEC 18004, 9.1).
const QUIET_ZONE: usize = 4;

/// Returns a QR code of `text`, or an empty string if it is too long. `label` is for screen readers and is not escaped.
pub(crate) fn image(text: &str, label: &str) -> String {
    let Ok(code) = QRBuilder::new(text).build() else { return String::new() };
    let side = code.size + 2 * QUIET_ZONE;
    let mut svg = format!(
        "<svg viewBox=\"0 0 {side} {side}\" role=\"img\" aria-label=\"{label}\" shape-rendering=\"crispEdges\"><path d=\""
    );
    for row in 0..code.size {
        let mut column = 0;
        while column < code.size {
            let dark = code[row][column..].iter().take_while(|module| module.value()).count();
            if dark > 0 {
                write!(svg, "M{} {}h{dark}v1h-{dark}z", column + QUIET_ZONE, row + QUIET_ZONE)
                    .expect("writing to a String cannot fail");
            }
            column += dark + 1;
        }
    }
    svg.push_str("\"/></svg>");
    svg
}
