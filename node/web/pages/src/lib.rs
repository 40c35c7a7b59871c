//! The framework of the web pages: the request extractor with its sessions and forms, languages, the layout, navigation
//! and the page builder. It also has the help pages, and the parts of pages that several capabilities show.
//!
//! Start at [`capability::Capability`], then [`request::PageRequest`] and [`builder::PageBuilder`].
//!
//! A crate whose templates extend or import those in `templates/` names that directory in its `askama.toml`.

pub mod approval;
pub mod assets;
mod banner;
mod barcode;
pub mod builder;
pub mod capability;
pub mod console;
pub mod disputes;
pub mod field_labels;
pub mod form;
pub mod headers;
pub mod help;
pub mod knowledge_base;
pub mod labelled;
pub mod labels;
pub mod lang;
pub mod layout;
pub mod navigation;
pub mod notice;
pub mod operations;
pub mod orders;
pub mod page;
pub mod paging;
mod permissions;
pub mod portal;
pub mod products;
mod qr;
pub mod reads;
pub mod request;
pub mod routes;
pub mod session;
pub mod site_map;
mod start_page;
pub mod subjects;
pub mod task;
pub mod terms;
mod unmasking;
pub mod upload;
pub mod webhook_log;
pub mod work_orders;
