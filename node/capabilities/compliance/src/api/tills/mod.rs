//! The wallet at a till (手机钱包): terminals, their sales, printed signs and password-free payment codes.

use mpss_api::access::Route;

mod password_free;
mod sales;
mod signs;
mod terminals;

const PAGE_DEFAULT: usize = 50;
const PAGE_MAX: usize = 200;

pub(crate) fn routes() -> Vec<Route> {
    [terminals::routes(), sales::routes(), signs::routes(), password_free::routes()].into_iter().flatten().collect()
}
