//! Chinese and English names for the values of the compliance API.

use mpss_pages::lang::Lang;
use mpss_pages::work_orders::Names;

/// Returns the name of `value`, or `value` itself if it has none.
pub(crate) fn name<'a>(names: &Names, lang: Lang, value: &'a str) -> &'a str {
    match names.of(lang, value) {
        "" => value,
        known => known,
    }
}
