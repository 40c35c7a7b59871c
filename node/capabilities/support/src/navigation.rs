//! The links in the console's sidebar.

use mpss_domain::staff::Permission::{DisputeRead, SubscriberRead, WorkOrderRead};
use mpss_pages::navigation::Audience::StaffWith;
use mpss_pages::navigation::{Link, Section};
use mpss_pages::routes::{DISPUTES, SERVICE, WORK_ORDERS};

pub(crate) const LINKS: &[Link] = &[
    Link::new(Section::Service, SERVICE, StaffWith(SubscriberRead), "phone", "用户查询", "Find a subscriber"),
    Link::new(Section::Service, WORK_ORDERS, StaffWith(WorkOrderRead), "message", "工单", "Work orders"),
    Link::new(Section::Service, DISPUTES, StaffWith(DisputeRead), "difference", "争议", "Disputes"),
];
