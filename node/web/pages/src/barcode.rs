//! Code 128 barcodes (ISO/IEC 15417) as inline SVG, for scanners that cannot read QR codes.

use std::fmt::Write as _;

use code128::Code128;

/// Height of the bars, in modules.
const HEIGHT: u32 = 40;

/// Returns a barcode of the ASCII `text`, with its quiet zones. `label` is for screen readers and is not escaped.
pub(crate) fn image(text: &str, label: &str) -> String {
    let code = Code128::encode(text.as_bytes());
    let width = code.len();
    let mut svg = format!(
        "<svg viewBox=\"0 0 {width} {HEIGHT}\" role=\"img\" aria-label=\"{label}\" shape-rendering=\"crispEdges\"><path d=\""
    );
    for bar in code.bar_coordinates() {
        write!(svg, "M{} 0h{dark}v{HEIGHT}h-{dark}z", bar.x, dark = bar.width)
            .expect("writing to a String cannot fail");
    }
    svg.push_str("\"/></svg>");
    svg
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests")]
mod tests {
    use super::image;

    #[test]
    fn payment_code_is_drawn_in_digit_pairs_with_check_symbol_and_quiet_zones() {
        let svg = image("514401234567890124", "code");
        assert!(svg.starts_with("<svg viewBox=\"0 0 154 40\""), "{svg}");
        let mut edges = Vec::new();
        for bar in svg.split('M').skip(1) {
            let (x, rest) = bar.split_once(" 0h").unwrap();
            let (x, width): (u32, u32) = (x.parse().unwrap(), rest.split_once('v').unwrap().0.parse().unwrap());
            edges.extend([x, x + width]);
        }
        assert_eq!((edges[0], edges[edges.len() - 1]), (10, 144));
        let widths: String = edges.windows(2).map(|pair| (pair[1] - pair[0]).to_string()).collect();
        // From the table of the standard: start C, nine pairs of digits, the check symbol 62, and stop.
        let symbols = "211232 213113 132131 222122 312131 113123 141122 212141 222122 311222 431111 2331112";
        assert_eq!(widths, symbols.replace(' ', ""));
    }
}
