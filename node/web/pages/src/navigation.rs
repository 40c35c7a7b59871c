//! The sidebar of the staff console. The permission table determines which pages a user sees.
//!
//! The pages of a [`Section`] share one entry, and are its tabs. The pages that a role uses most come first, and have
//! entries of their own as long as the sidebar has room.

use mpss_domain::staff::{Permission, Principal, Role};

use crate::lang::Lang;
use crate::routes;

/// Maximum number of entries in the sidebar, for any combination of roles.
pub const ENTRIES_MAX: usize = 12;

/// The users who see a link.
#[derive(Clone, Copy)]
pub enum Audience {
    /// Every signed-in user.
    All,
    /// Every user who has this permission.
    AllWith(Permission),
    /// The operator's own users.
    Staff,
    /// Those of them who have this permission.
    StaffWith(Permission),
    /// The users of a merchant.
    Merchants,
    /// The administrators of a corporate customer.
    Companies,
}

impl Audience {
    pub(crate) fn includes(self, user: &Principal) -> bool {
        match self {
            Self::All => true,
            Self::AllWith(permission) => user.may_initiate(permission),
            Self::Staff => !user.is_external(),
            Self::StaffWith(permission) => !user.is_external() && user.may_initiate(permission),
            Self::Merchants => user.sp.is_some(),
            Self::Companies => user.corporate.is_some(),
        }
    }
}

/// A group of related pages, in the default order. No user may see more than [`ENTRIES_MAX`] of them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Section {
    /// The overview and statistics.
    Start,
    /// The requests that await a checker.
    Approvals,
    /// Orders.
    Orders,
    /// Sales in a shop and ticket checks; only for merchants.
    Till,
    /// Customer service.
    Service,
    /// Merchants and products.
    Merchants,
    /// Corporate pay.
    Corporate,
    /// Reconciliation and the day-end close.
    Reconciliation,
    /// Settlement and the books.
    Finance,
    /// Compliance.
    Compliance,
    /// Monitoring.
    Monitoring,
    /// Keys and webhooks; only for merchants.
    Integration,
    /// Administration.
    Administration,
    /// The knowledge base.
    Help,
}

impl Section {
    /// Returns the icon and the name of the entry for several pages.
    fn heading(self, lang: Lang) -> (&'static str, &'static str) {
        let (icon, zh, en) = match self {
            Self::Start => ("home", "总览与统计", "Overview"),
            Self::Approvals => ("check", "待复核", "Pending approvals"),
            Self::Orders => ("orders", "订单", "Orders"),
            Self::Till => ("card_sale", "收款与检票", "Tills and tickets"),
            Self::Service => ("message", "客户服务", "Customer service"),
            Self::Merchants => ("shopping", "商户与商品", "Merchants and products"),
            Self::Corporate => ("user", "集团代付", "Corporate pay"),
            Self::Reconciliation => ("difference", "对账与轧账", "Reconciliation"),
            Self::Finance => ("bank", "结算与账务", "Settlement and books"),
            Self::Compliance => ("shield", "合规管理", "Compliance"),
            Self::Monitoring => ("servers", "运行监控", "Monitoring"),
            Self::Integration => ("key", "技术对接", "Integration"),
            Self::Administration => ("sliders", "系统管理", "Administration"),
            Self::Help => ("book", "帮助中心", "Help"),
        };
        (icon, lang.t(zh, en))
    }
}

/// What an entry of the sidebar holds.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Content {
    /// The page at this path.
    One(&'static str),
    /// The pages of a section that have no entry of their own.
    Group(Section),
}

/// Returns the entries that a role uses most, in order. The first is its start page.
const fn favourites(role: Role) -> &'static [Content] {
    use Content::{Group, One};
    use Section::*;
    use routes::*;
    match role {
        Role::Service1 | Role::Service2 => {
            &[One(SERVICE), One(WORK_ORDERS), One(DISPUTES), Group(Orders), Group(Approvals)]
        }
        Role::Compliance => {
            &[One(COMPLIANCE), One(RISK_CASES), Group(Approvals), One(BLOCKLIST), Group(Compliance), Group(Service)]
        }
        Role::Finance => {
            &[Group(Start), Group(Approvals), Group(Reconciliation), Group(Finance), One(AGREEMENTS), One(DAYS)]
        }
        Role::Reviewer => {
            &[Group(Start), One(REVIEW), One(APPLICATIONS), Group(Approvals), Group(Merchants), Group(Service)]
        }
        Role::Operator => &[Group(Start), One(ALARMS), One(CLUSTER), Group(Approvals), Group(Administration)],
        Role::National => &[Group(Start), One(NATION), One(ALARMS), Group(Monitoring), Group(Approvals)],
        Role::Security => &[Group(Start), One(USERS), Group(Approvals), Group(Administration)],
        Role::Auditor => &[Group(Start), Group(Orders), Group(Administration)],
        Role::Sp => &[One(SP_HOME), Group(Orders), Group(Till), Group(Merchants), Group(Finance), Group(Service)],
        Role::Corporate => &[
            One(COMPANY),
            One("/corporate/my/members"),
            One("/corporate/my/member-file"),
            One("/corporate/my/statements"),
        ],
        Role::Monitor => &[],
    }
}

/// The declaration of a page in the navigation.
pub struct Link {
    section: Section,
    path: &'static str,
    audience: Audience,
    icon: &'static str,
    zh: &'static str,
    en: &'static str,
}

impl Link {
    /// Declares a link to `path` with its Chinese and English name. `icon` is shown if the page has its own entry.
    #[must_use]
    pub const fn new(
        section: Section,
        path: &'static str,
        audience: Audience,
        icon: &'static str,
        zh: &'static str,
        en: &'static str,
    ) -> Self {
        Self { section, path, audience, icon, zh, en }
    }
}

/// An entry of the sidebar, which leads to its first page.
pub struct Entry {
    pub(crate) name: &'static str,
    pub(crate) icon: &'static str,
    /// At least one page.
    pub pages: Vec<NavItem>,
}

impl Entry {
    pub(crate) fn path(&self) -> &'static str {
        self.pages[0].path
    }

    pub(crate) fn is_current(&self) -> bool {
        self.pages.iter().any(|page| page.is_current)
    }
}

/// A navigation link.
pub struct NavItem {
    /// The path of the linked page.
    pub path: &'static str,
    /// The text of the link.
    pub name: &'static str,
    /// The name of the icon.
    pub icon: &'static str,
    /// True if the link leads to the current page or a parent of it.
    pub is_current: bool,
}

/// Returns the sidebar of `user` on the page at the path `here`.
pub fn sidebar(links: impl Iterator<Item = &'static Link>, lang: Lang, user: &Principal, here: &str) -> Vec<Entry> {
    let mut links: Vec<_> = links.filter(|link| link.audience.includes(user)).collect();
    links.sort_by_key(|link| link.section);
    let current = current(links.iter().map(|link| link.path), here);
    let mut order: Vec<_> = user.roles.iter().flat_map(|role| favourites(*role)).copied().collect();
    order.extend(links.iter().map(|link| Content::Group(link.section)));
    let mut groups = arrange(&links, &order);
    // The last page with an entry of its own returns to its section, which takes its position.
    while groups.len() > ENTRIES_MAX {
        let section_of = |content: Content| links.iter().find(|link| content == Content::One(link.path));
        let Some((last, link)) = order.iter().rev().find_map(|content| Some((*content, section_of(*content)?))) else {
            break;
        };
        let group = Content::Group(link.section);
        order.iter_mut().filter(|content| **content == last).for_each(|content| *content = group);
        groups = arrange(&links, &order);
    }
    let item = |link: &&Link| NavItem {
        path: link.path,
        name: lang.t(link.zh, link.en),
        icon: link.icon,
        is_current: current == Some(link.path),
    };
    let entry = |links: Vec<&Link>| {
        let pages: Vec<_> = links.iter().map(item).collect();
        let (icon, name) = match &pages[..] {
            [only] => (only.icon, only.name),
            _ => links[0].section.heading(lang),
        };
        Entry { name, icon, pages }
    };
    groups.into_iter().map(entry).collect()
}

/// Distributes `links` over the entries of `order`. Omits entries that are repeated or empty.
fn arrange(links: &[&'static Link], order: &[Content]) -> Vec<Vec<&'static Link>> {
    let entry_of = |link: &Link| match Content::One(link.path) {
        own if order.contains(&own) => own,
        _ => Content::Group(link.section),
    };
    let distinct = order.iter().enumerate().filter(|(index, content)| !order[..*index].contains(content));
    distinct
        .map(|(_, content)| Vec::from_iter(links.iter().copied().filter(|link| entry_of(link) == *content)))
        .filter(|links| !links.is_empty())
        .collect()
}

/// Returns the longest of `paths` that is `here` or a parent of it.
pub(crate) fn current(paths: impl Iterator<Item = &'static str>, here: &str) -> Option<&'static str> {
    let contains = |path: &&str| here.strip_prefix(path).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
    paths.filter(contains).max_by_key(|path| path.len())
}

/// Returns the name of the page at `path` in the navigation; empty if it has none.
pub(crate) fn name(mut links: impl Iterator<Item = &'static Link>, lang: Lang, path: &str) -> &'static str {
    links.find(|link| link.path == path).map_or("", |link| lang.t(link.zh, link.en))
}
