//! Style sheets, the web app manifest with its icons, and the console's script. They are part of the binary.

use std::sync::OnceLock;

use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};

const CSS: &str = "text/css; charset=utf-8";
/// The rules that the console adds to [`mpss_api::html::STYLE`].
pub const CONSOLE_CSS: &str = include_str!("../assets/console.css");

/// The style sheet of all pages.
pub static STYLE: Asset = Asset::new("/portal.css", CSS, mpss_api::html::STYLE.as_bytes());
/// The additional style sheet of subscriber pages.
pub static WALLET_STYLE: Asset = Asset::new("/wallet.css", CSS, include_bytes!("../assets/wallet.css"));
/// The additional style sheet of staff pages.
pub static CONSOLE_STYLE: Asset = Asset::new("/console.css", CSS, CONSOLE_CSS.as_bytes());
/// The script that refreshes staff pages and keeps the files of their forms.
pub static CONSOLE_SCRIPT: Asset =
    Asset::new("/console.js", "text/javascript; charset=utf-8", include_bytes!("../assets/console.js"));
/// The manifest that lets a phone install the subscriber portal. There is no service worker, so nothing is kept offline.
pub static MANIFEST: Asset =
    Asset::new("/manifest.webmanifest", "application/manifest+json", include_bytes!("../assets/manifest.webmanifest"));
/// The icons that the manifest names.
pub static ICONS: [Asset; 2] = [
    Asset::new("/icon-192.png", "image/png", include_bytes!("../assets/icon-192.png")),
    Asset::new("/icon-512.png", "image/png", include_bytes!("../assets/icon-512.png")),
];

/// A static file.
pub struct Asset {
    /// The path at which the file is served.
    pub path: &'static str,
    media_type: &'static str,
    content: &'static [u8],
    url: OnceLock<String>,
}

impl Asset {
    const fn new(path: &'static str, media_type: &'static str, content: &'static [u8]) -> Self {
        Self { path, media_type, content, url: OnceLock::new() }
    }

    /// Returns the URL, with a content hash that invalidates browser caches.
    pub(crate) fn url(&self) -> &str {
        self.url.get_or_init(|| format!("{}?{}", self.path, HEXLOWER.encode(&Sha256::digest(self.content)[..4])))
    }

    /// Returns the file, which browsers may cache for an hour.
    pub fn response(&self) -> Response {
        ([(CONTENT_TYPE, self.media_type), (CACHE_CONTROL, "public, max-age=3600")], self.content).into_response()
    }
}
