//! The sidebar of the staff console. The permission table determines which links a user sees.

use mpss_domain::staff::Permission;
use mpss_domain::staff::{Principal, Role};

use crate::lang::Lang;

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
    /// Customer-service agents.
    Agents,
    /// Staff other than agents who have this permission.
    OthersWith(Permission),
    /// The users of a merchant.
    Merchants,
    /// The administrators of a corporate customer.
    Companies,
}

use Audience::{Agents, All, AllWith, Companies, Merchants, OthersWith, Staff, StaffWith};

/// A section of the sidebar, in display order. A user's first link is their start page.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Section {
    /// The links above the first title.
    Start,
    /// Customer service.
    Service,
    /// Compliance.
    Compliance,
    /// Monitoring.
    Monitoring,
    /// Merchants.
    Merchants,
    /// Corporate pay.
    Corporate,
    /// Finance.
    Finance,
    /// Administration.
    Administration,
}

impl Section {
    fn title(self, lang: Lang) -> &'static str {
        match self {
            Self::Start => "",
            Self::Service => lang.t("客户服务", "Customer service"),
            Self::Compliance => lang.t("合规", "Compliance"),
            Self::Monitoring => lang.t("运行监控", "Monitoring"),
            Self::Merchants => lang.t("商户管理", "Merchants"),
            Self::Corporate => lang.t("集团代付", "Corporate pay"),
            Self::Finance => lang.t("财务", "Finance"),
            Self::Administration => lang.t("系统管理", "Administration"),
        }
    }
}

/// The declaration of a link in the sidebar.
pub struct Link {
    section: Section,
    path: &'static str,
    audience: Audience,
    icon: &'static str,
    zh: &'static str,
    en: &'static str,
}

impl Link {
    /// Declares a link to `path` with its Chinese and English name.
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

/// A titled group of links.
pub struct NavSection {
    /// Empty for the first section.
    pub(crate) title: &'static str,
    pub(crate) items: Vec<NavItem>,
}

/// A navigation link.
pub struct NavItem {
    /// The path of the linked page.
    pub path: &'static str,
    /// The text of the link.
    pub name: &'static str,
    pub(crate) icon: &'static str,
    /// True if the link leads to the current page or a parent of it.
    pub is_current: bool,
}

/// Returns the sidebar of `user` on the page at the path `here`.
pub(crate) fn sections(
    links: impl Iterator<Item = &'static Link>,
    lang: Lang,
    user: &Principal,
    here: &str,
) -> Vec<NavSection> {
    let is_agent = user.has_any(&[Role::Service1, Role::Service2]);
    let is_shown = |link: &&Link| match link.audience {
        All => true,
        AllWith(permission) => user.may_initiate(permission),
        Staff => !user.is_external(),
        StaffWith(permission) => !user.is_external() && user.may_initiate(permission),
        Agents => !user.is_external() && is_agent,
        OthersWith(permission) => !user.is_external() && !is_agent && user.may_initiate(permission),
        Merchants => user.sp.is_some(),
        Companies => user.corporate.is_some(),
    };
    let mut links: Vec<_> = links.filter(is_shown).collect();
    links.sort_by_key(|link| link.section);
    let current = current(links.iter().map(|link| link.path), here);
    let item = |link: &&Link| NavItem {
        path: link.path,
        name: lang.t(link.zh, link.en),
        icon: link.icon,
        is_current: current == Some(link.path),
    };
    let sections = links.chunk_by(|one, next| one.section == next.section);
    sections
        .map(|links| NavSection { title: links[0].section.title(lang), items: links.iter().map(item).collect() })
        .collect()
}

/// Returns the longest of `paths` that is `here` or a parent of it.
pub(crate) fn current(paths: impl Iterator<Item = &'static str>, here: &str) -> Option<&'static str> {
    let contains = |path: &&str| here.strip_prefix(path).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
    paths.filter(contains).max_by_key(|path| path.len())
}

/// Returns the name of the page at `path` in the sidebar; empty if it has none.
pub(crate) fn name(mut links: impl Iterator<Item = &'static Link>, lang: Lang, path: &str) -> &'static str {
    links.find(|link| link.path == path).map_or("", |link| lang.t(link.zh, link.en))
}
