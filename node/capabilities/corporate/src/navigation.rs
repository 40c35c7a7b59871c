//! The links in the console's sidebar.

use mpss_domain::staff::Permission::{CorporateRead, PhoneBillRead};
use mpss_pages::navigation::Audience::{Companies, StaffWith};
use mpss_pages::navigation::{Link, Section};
use mpss_pages::routes::{BILL_FILES, COLLECTIONS, COMPANY, CORPORATE};

pub(crate) const LINKS: &[Link] = &[
    Link::new(Section::Start, COMPANY, Companies, "home", "总览", "Overview"),
    Link::new(Section::Start, "/corporate/my/members", Companies, "user", "成员", "Members"),
    Link::new(Section::Start, "/corporate/my/member-file", Companies, "document", "批量导入", "Upload members"),
    Link::new(Section::Start, "/corporate/my/products", Companies, "grid", "集团产品", "Corporate products"),
    Link::new(Section::Start, "/corporate/my/statements", Companies, "orders", "对账单", "Statements"),
    Link::new(Section::Corporate, CORPORATE, StaffWith(CorporateRead), "user", "集团客户", "Corporate customers"),
    Link::new(Section::Corporate, BILL_FILES, StaffWith(PhoneBillRead), "orders", "话费账单", "Phone bill files"),
    Link::new(Section::Corporate, COLLECTIONS, StaffWith(CorporateRead), "bank", "托收", "Collections"),
];
