//! The steps from a merchant's application to its first sale. They are derived from the state, so none is ticked by hand.

use std::collections::BTreeMap;

use mpss_domain::accounting::Counterparty;
use mpss_domain::products::{Product, ProductStatus};
use mpss_domain::sps::admission::{AdmissionStatus, SpApplication};
use mpss_domain::staff::{ApprovalStatus, Permission};
use mpss_domain::{ApprovalId, Command, SpId, State};
use mpss_pages::builder::{Cell, PageBuilder, Tone};
use mpss_pages::lang::Lang;
use mpss_pages::request::PageRequest;
use mpss_pages::routes::{APPLICATIONS, PENDING_APPROVALS};

/// A step of the admission.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    Application,
    Review,
    Agreement,
    Fees,
    User,
    /// Optional, because a merchant that uses only the console signs no requests.
    Key,
    Product,
    Sale,
}

/// How far a step has got.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Progress {
    /// An earlier step must be done first.
    Later,
    Open,
    /// A request awaits its checker.
    Requested(ApprovalId),
    /// A user is invited, or a product is on its way to the shop.
    Begun,
    Done,
}

impl Step {
    const ALL: [Self; 8] = [
        Self::Application,
        Self::Review,
        Self::Agreement,
        Self::Fees,
        Self::User,
        Self::Key,
        Self::Product,
        Self::Sale,
    ];

    fn name(self, lang: Lang) -> &'static str {
        match self {
            Self::Application => lang.t("录入申请", "Application"),
            Self::Review => lang.t("审核资质", "Review"),
            Self::Agreement => lang.t("设置结算协议", "Agreement"),
            Self::Fees => lang.t("设置费率", "Fees"),
            Self::User => lang.t("开通商户账号", "Merchant's user"),
            Self::Key => lang.t("添加接口密钥", "Signing key"),
            Self::Product => lang.t("上架首件商品", "First product"),
            Self::Sale => lang.t("完成首笔测试交易", "Test sale"),
        }
    }

    /// Says who does the step.
    fn guidance(self, lang: Lang) -> &'static str {
        match self {
            Self::Application => "",
            Self::Review => lang.t(
                "由录入人以外的审核员核对证照并定级。",
                "A reviewer who did not enter it checks the documents, and sets the grade.",
            ),
            Self::Agreement => lang
                .t("由财务设置结算周期等条款，另一人复核。", "Finance sets the terms of settlement, with a checker."),
            Self::Fees => lang.t(
                "由财务设置，另一人复核。未设置前按本省标准费率收费；没有标准费率的，不收手续费。",
                "Finance sets them, with a checker. Until then, the province's standard fees apply, if it has any.",
            ),
            Self::User => lang.t(
                "由安全管理员新增账号，并把邀请链接发给商户。",
                "A security officer adds the user, and sends the merchant the invitation.",
            ),
            Self::Key => lang.t(
                "由商户或审核员添加，安全管理员复核。不调用接口的商户可跳过。",
                "The merchant or a reviewer adds it, and a security officer approves. Only the API needs one.",
            ),
            Self::Product => lang.t(
                "由商户或审核员添加，经他人审核后上架。",
                "The merchant or a reviewer adds it. It is published after another user's review.",
            ),
            Self::Sale => lang.t(
                "用本人手机号在用户商城购买该商品，商户系统确认发货即完成。之后可在订单页退款。",
                "Buy the product in the shop with your own number, and have the merchant's system deliver it. It can then be refunded.",
            ),
        }
    }

    /// Returns the task that does the step for `sp`, with the name and the value of its link's parameter.
    fn task(self, sp: SpId) -> Option<(&'static str, &'static str, String)> {
        Some(match self {
            Self::Agreement => ("set_agreement", "counterparty", Counterparty::Sp(sp).to_string()),
            Self::Fees => ("set_fee_plan", "id", sp.to_string()),
            Self::User => ("add_merchant_user", "sp_id", sp.to_string()),
            Self::Key => ("set_sp_key", "id", sp.to_string()),
            Self::Product => ("upload_product", "sp_id", sp.to_string()),
            Self::Application | Self::Review | Self::Sale => return None,
        })
    }
}

/// The checklists of all applications. It reads the users, the products and the approval requests once.
pub(crate) struct Checklists<'a> {
    state: &'a State,
    /// Whether one of a merchant's users has enrolled.
    users: BTreeMap<SpId, bool>,
    /// The product of a merchant that is nearest to being on sale.
    products: BTreeMap<SpId, &'a Product>,
    /// The pending requests that do a step, each with a text that has the id of its merchant.
    requests: Vec<(Step, ApprovalId, String)>,
}

fn readiness(product: &Product) -> u8 {
    match product.status {
        ProductStatus::Deleted => 0,
        ProductStatus::Rejected { .. } | ProductStatus::Withdrawn => 1,
        ProductStatus::InReview => 2,
        ProductStatus::Approved => 3,
        ProductStatus::Published => 4,
    }
}

const fn merchant_of(application: &SpApplication) -> Option<SpId> {
    if let AdmissionStatus::Admitted { sp, .. } = application.status { Some(sp) } else { None }
}

impl<'a> Checklists<'a> {
    pub(crate) fn of(state: &'a State) -> Self {
        let mut users = BTreeMap::new();
        for (_, user) in state.staff_users().filter(|(_, user)| !user.suspended) {
            if let Some(sp) = user.grant.sp {
                *users.entry(sp).or_default() |= user.factors.is_some();
            }
        }
        let mut products = BTreeMap::new();
        for product in state.products().filter(|product| product.status != ProductStatus::Deleted) {
            let best = products.entry(product.terms().sp).or_insert(product);
            if readiness(product) > readiness(best) {
                *best = product;
            }
        }
        let pending = state.approval_requests().filter(|row| row.status == ApprovalStatus::Pending);
        let requests = pending.filter_map(|row| {
            let case = row.case(state);
            let step = match (row.command()?, case.permission) {
                (Command::SetAgreement(_), _) => Step::Agreement,
                (Command::SetFeePlan(_), _) => Step::Fees,
                (_, Permission::UserAdd) => return Some((Step::User, row.id, case.after.to_string())),
                (_, Permission::SpKeySet) => Step::Key,
                _ => return None,
            };
            Some((step, row.id, case.about.concat()))
        });
        Self { state, users, products, requests: requests.collect() }
    }

    fn progress(&self, application: &SpApplication, step: Step) -> Progress {
        let state = self.state;
        let Some(sp) = merchant_of(application) else {
            return match step {
                Step::Application => Progress::Done,
                Step::Review => Progress::Open,
                _ => Progress::Later,
            };
        };
        let party = Counterparty::Sp(sp);
        let has_sold = state.first_sale(sp).is_some();
        let is_on_sale = self.products.get(&sp).is_some_and(|product| product.status == ProductStatus::Published);
        let is_done = match step {
            Step::Application | Step::Review => true,
            Step::Agreement => {
                !state.agreement_versions(&party).is_empty() || state.agreement_on(&party, state.open_day()).is_some()
            }
            Step::Fees => !state.fee_plans(sp).is_empty() || state.standard_fee_plan(sp).is_some(),
            Step::User => self.users.get(&sp) == Some(&true),
            Step::Key => state.sp_keys(sp).any(|(_, key)| key.is_open_at(state.now())),
            Step::Product => has_sold || is_on_sale,
            Step::Sale => has_sold,
        };
        let id = sp.to_string();
        let request = self.requests.iter().find(|(known, _, about)| *known == step && about.contains(&id));
        match (step, request) {
            _ if is_done => Progress::Done,
            (_, Some((_, request, _))) => Progress::Requested(*request),
            (Step::User, _) if self.users.contains_key(&sp) => Progress::Begun,
            (Step::Product, _) if self.products.contains_key(&sp) => Progress::Begun,
            (Step::Sale, _) if !is_on_sale => Progress::Later,
            _ => Progress::Open,
        }
    }

    /// Returns the required steps that are not done. A rejected application has none.
    fn remaining(&self, application: &SpApplication) -> Vec<Step> {
        let is_rejected = matches!(application.status, AdmissionStatus::Rejected { .. });
        let remains = |step: &Step| *step != Step::Key && self.progress(application, *step) != Progress::Done;
        Step::ALL.into_iter().filter(|step| !is_rejected && remains(step)).collect()
    }

    /// Returns the name of the first required step that is not done.
    pub(crate) fn next_step(&self, lang: Lang, application: &SpApplication) -> Option<&'static str> {
        self.remaining(application).first().map(|step| step.name(lang))
    }

    /// Returns `true` if an admitted merchant has a required step that the user can begin.
    pub(crate) fn awaits(&self, request: &PageRequest, application: &SpApplication) -> bool {
        let Some(sp) = merchant_of(application) else { return false };
        self.remaining(application).into_iter().any(|step| {
            self.progress(application, step) == Progress::Open
                && step.task(sp).is_some_and(|(task, ..)| request.task(task).is_some())
        })
    }

    /// Adds the checklist of `sp`, while it has one that is not complete.
    pub(crate) fn add_if_open(page: &mut PageBuilder<'_>, state: &'a State, sp: SpId) {
        let Some(application) = state.application_of(sp) else { return };
        let checklists = Self::of(state);
        if !checklists.remaining(application).is_empty() {
            checklists.add(page, application);
        }
    }

    /// Adds the checklist of an application.
    pub(crate) fn add(&self, page: &mut PageBuilder<'_>, application: &SpApplication) {
        let lang = page.request.lang;
        let title = match self.remaining(application).len() {
            0 => lang.t("入驻清单：已完成", "Admission: complete").to_owned(),
            count => lang.t(format!("入驻清单：还差 {count} 步"), format!("Admission: {count} to do")),
        };
        let rows = (1..).zip(Step::ALL).map(|(number, step)| self.row(page, application, number, step)).collect();
        page.card("checklist", |page| {
            page.heading(&title);
            page.list(rows);
        });
    }

    /// Returns a step with its explanation and its link, and its status.
    fn row(&self, page: &PageBuilder<'_>, application: &SpApplication, number: u8, step: Step) -> (Cell, Cell) {
        let request = page.request;
        let lang = request.lang;
        let progress = self.progress(application, step);
        let (detail, record) = self.record(request, application, step, progress);
        let task = merchant_of(application).and_then(|sp| step.task(sp)).and_then(|(task, name, value)| {
            request.task_link(task, &page.layout.here, &[(name, &value)]).map(|(_, link)| link)
        });
        let (link, status) = match progress {
            Progress::Done => (record.or(task), Cell::badge(lang.t("已完成", "Done"), Tone::Good)),
            Progress::Requested(id) => {
                let may_read = request.own_sp().is_none() && request.can(Permission::ApprovalRead);
                let link = may_read.then(|| format!("{PENDING_APPROVALS}?id={id}"));
                (link, Cell::badge(lang.t("待复核", "Awaits a checker"), Tone::Warn))
            }
            Progress::Begun => (record, Cell::badge(lang.t("进行中", "In progress"), Tone::Warn)),
            Progress::Open if task.is_some() => (task.clone(), Cell::text(lang.t("去办理", "Do it now")).link_if(task)),
            Progress::Open if step == Step::Key => (None, Cell::badge(lang.t("可选", "Optional"), Tone::Plain)),
            Progress::Open => (record, Cell::badge(lang.t("待办理", "To do"), Tone::Warn)),
            Progress::Later => (None, Cell::badge(lang.t("未开始", "Later"), Tone::Plain)),
        };
        let general = if progress == Progress::Done { "" } else { step.guidance(lang) };
        let name =
            Cell::text(format!("{number}. {}", step.name(lang))).link_if(link.filter(|link| *link != page.layout.here));
        (name.caption(detail.as_deref().unwrap_or(general)), status)
    }

    /// Returns what is known about a step, and the URL of its record if the user may open that.
    fn record(
        &self,
        request: &PageRequest,
        application: &SpApplication,
        step: Step,
        progress: Progress,
    ) -> (Option<String>, Option<String>) {
        let state = self.state;
        let lang = request.lang;
        let sp = merchant_of(application);
        let product = sp.and_then(|sp| self.products.get(&sp));
        let product_page = product.map(|product| crate::console::product::path(request, product.id));
        let say = |zh: &str, en: &str| Some(lang.t(zh, en).to_owned());
        match (step, progress, sp) {
            (Step::Application | Step::Review, ..) => {
                (None, request.can(Permission::ApplicationRead).then(|| format!("{APPLICATIONS}/{}", application.id)))
            }
            (Step::Agreement, Progress::Done, Some(sp))
                if state.agreement_versions(&Counterparty::Sp(sp)).is_empty() =>
            {
                (
                    say(
                        "适用全部商户的通用协议，财务可另行约定。",
                        "The agreement for all merchants applies, unless finance sets another.",
                    ),
                    None,
                )
            }
            (Step::Fees, Progress::Done, Some(sp)) if state.fee_plans(sp).is_empty() => {
                (say("适用标准费率，财务可另行约定。", "The standard fees apply, unless finance sets others."), None)
            }
            (Step::User, Progress::Begun, _) => {
                (say("已发出邀请，等待商户激活账号。", "The user is invited, and has not enrolled yet."), None)
            }
            (Step::Product, Progress::Begun, _) => {
                let next = match product.map(|product| &product.status) {
                    Some(ProductStatus::InReview) => {
                        say("商品已提交，等待审核员审核。", "The product awaits a reviewer.")
                    }
                    Some(ProductStatus::Approved) => {
                        say("商品已通过审核，请上架。", "The product is approved. Publish it.")
                    }
                    _ => say(
                        "商品被驳回或已下架，请重新提交。",
                        "The product was rejected or withdrawn. Submit it again.",
                    ),
                };
                (next, product_page)
            }
            (Step::Product, Progress::Done, _) => (product.map(|product| product.terms().title.clone()), product_page),
            (Step::Sale, Progress::Done, Some(sp)) => {
                // The order may have been pruned, but the list of orders keeps it.
                (
                    state.first_sale(sp).map(|id| id.to_string()),
                    crate::orders::link(request, &[("sp", &sp.to_string())]),
                )
            }
            _ => (None, None),
        }
    }
}
