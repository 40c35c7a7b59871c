//! The tab that leads to the subscriber's accounts, settings and customer service.

use askama::Template;
use axum::http::StatusCode;
use mpss_client::SubscriberResponse;
use mpss_pages::layout::Layout;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_values::{AccountKind, AccountStatus};

use super::accounts;

#[derive(Template)]
#[template(path = "portal/subscriber/me.html")]
struct MePage {
    p: Layout,
    /// `None` if the accounts cannot be read. The page still offers customer service and the sign-out.
    subscriber: Option<SubscriberResponse>,
    /// The URL, icon and name of each link, in groups.
    groups: [Vec<(&'static str, &'static str, &'static str)>; 3],
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let found = accounts::subscriber_of(&request, request.require_subscriber()?).await;
    let (p, _) = request.layout_with_error(request.t("我的", "Me"), "/me", found.as_ref().err());
    let subscriber = found.ok().map(|mut subscriber| {
        subscriber.accounts.retain(|account| account.status != AccountStatus::Closed);
        subscriber
    });
    let mut money = vec![
        ("/accounts", "sliders", p.t("账户管理：限额、提现、冻结", "Accounts: limits, withdrawal, freezing")),
        ("/monthly-bill", "calendar", p.t("月账单", "Monthly bill")),
    ];
    if subscriber.iter().flat_map(|found| &found.accounts).all(|account| account.kind != AccountKind::Bank) {
        money.push(("/bind", "bank", p.t("绑定银行卡", "Link a bank card")));
    }
    let security = vec![
        ("/identity", "shield", p.t("实名认证", "Identity and tier")),
        ("/password", "key", p.t("修改支付密码", "Change payment password")),
        ("/pay-code?with=password#password-free", "code", p.t("小额免密", "Password-free codes")),
        ("/sms", "phone", p.t("短信记录", "SMS history")),
    ];
    let service = vec![
        ("/support", "message", p.t("客服与投诉", "Customer service")),
        ("/help", "book", p.t("帮助中心", "Help centre")),
        ("/about", "document", p.t("关于我们", "About us")),
    ];
    Ok(request.render(StatusCode::OK, &MePage { p, subscriber, groups: [money, security, service] }))
}
