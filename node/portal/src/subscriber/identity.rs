//! Real-name verification (实名认证). The page shows a name and an ID number only masked, and never fills them in again.

use askama::Template;
use mpss_api::ApiProblem;
use mpss_client::compliance::persons::{self, PersonDocumentRequest, PersonInfo, PersonStatusResponse};
use mpss_pages::lang::Lang;
use mpss_pages::layout::{Layout, yuan};
use mpss_pages::request::{PageRequest, PageResult};
use mpss_values::{IdDocumentStatus, IdentitySource, SpendingPeriod, Tier};

/// The API's name of each source, in Chinese and in English.
const SOURCES: [(IdentitySource, &str, &str); 8] = [
    (IdentitySource::Operator, "电信运营商", "Phone carrier"),
    (IdentitySource::Police, "公安", "Police"),
    (IdentitySource::Bank, "银行", "Bank"),
    (IdentitySource::SocialInsurance, "社保", "Social insurance"),
    (IdentitySource::HousingFund, "公积金", "Housing fund"),
    (IdentitySource::Tax, "税务", "Tax office"),
    (IdentitySource::CreditBureau, "征信机构", "Credit bureau"),
    (IdentitySource::InPerson, "营业厅面对面核验", "In person at an outlet"),
];

#[derive(Template)]
#[template(path = "portal/subscriber/identity.html")]
struct IdentityPage {
    p: Layout,
    tier: Tier,
    /// The central bank's class of the tier.
    class: &'static str,
    facts: Vec<(&'static str, String)>,
    /// The sentences that say what the subscriber still has to do.
    missing: Vec<String>,
    /// The source and the time of each recorded check.
    checks: Vec<(String, String)>,
    /// True if a check has just passed.
    is_confirmed: bool,
    has_online_checks: bool,
    /// The number of online checks that may still fail today.
    attempts_left: u8,
    /// The date that was entered.
    valid_until: String,
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    render(&request, None).await
}

pub(super) async fn verify(request: PageRequest) -> PageResult {
    let (form, number) = (&request.form, request.require_subscriber()?.to_string());
    let done = async {
        let document = PersonDocumentRequest {
            full_name: form.get("full_name").into(),
            id_number: form.get("id_number").into(),
            valid_until: form.non_empty("valid_until").map(Into::into),
        };
        let call = persons::verify_identity(&number, &document).with_key(request.idempotency_key(&number)?);
        request.api().call(call).await
    };
    match done.await {
        Ok(_) => Ok(request.redirect("/identity?done=verified")),
        Err(problem) => render(&request, Some(&problem)).await,
    }
}

async fn render(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    let (lang, number) = (request.lang, request.require_subscriber()?.to_string());
    let found = request.or_error_page(request.api().call(persons::identity(&number)).await)?;
    let (mut p, status) = request.layout_with_error(lang.t("实名认证", "Identity"), "/identity", problem);
    if let Some(error) = p.error.as_mut()
        && let Some(text) = field_error(lang, &error.field)
    {
        text.clone_into(&mut error.text);
    }
    let checks = found.person.iter().flat_map(|person| &person.checks).map(|check| {
        let known = SOURCES.iter().find(|(name, ..)| *name == check.source);
        let source = known.map_or(check.source.name(), |&(_, zh, en)| lang.t(zh, en));
        (source.to_owned(), p.datetime_short(check.at))
    });
    let checks = checks.collect();
    let page = IdentityPage {
        p,
        class: match found.tier {
            Tier::Anonymous => lang.t("Ⅰ类账户", "Class I"),
            Tier::Basic => lang.t("Ⅱ类账户", "Class II"),
            _ => lang.t("Ⅲ类账户", "Class III"),
        },
        facts: facts(lang, &found),
        missing: missing(lang, &found),
        checks,
        is_confirmed: found.person.is_some() && request.query.non_empty("done").is_some(),
        has_online_checks: found.online_checks,
        attempts_left: found.attempts_left.unwrap_or(0),
        valid_until: request.form.get("valid_until").to_owned(),
        tier: found.tier,
    };
    Ok(request.render(status, &page))
}

/// Returns the message for an invalid field, because that of the API is written for developers.
fn field_error(lang: Lang, field: &str) -> Option<&'static str> {
    Some(match field {
        "full_name" => lang.t("请输入身份证上的姓名。", "Enter your name as it is on your ID card."),
        "id_number" => {
            lang.t("身份证号码有误，请核对全部18位。", "This ID number is not valid. Check all 18 characters.")
        }
        "valid_until" => lang.t(
            "请填写身份证有效期的截止日期，长期有效的请留空。",
            "Enter the last day on your ID card, or nothing if it does not expire.",
        ),
        _ => return None,
    })
}

fn facts(lang: Lang, status: &PersonStatusResponse) -> Vec<(&'static str, String)> {
    let mut facts = Vec::new();
    if let Some(person) = &status.person {
        let valid_until = person.valid_until.as_deref().unwrap_or(lang.t("长期", "No expiry"));
        facts.extend([
            (lang.t("姓名", "Name"), person.name_masked.clone()),
            (lang.t("证件号码", "ID number"), person.id_number_masked.clone()),
            (lang.t("证件有效期至", "Valid until"), valid_until.to_owned()),
            (lang.t("已认证的号码", "Your numbers"), person.numbers.join(lang.t("、", ", "))),
        ]);
    }
    if let Some(spending) = &status.spending {
        let limit = match spending.period {
            SpendingPeriod::Year => lang.t("余额支付年度限额", "Yearly wallet limit"),
            _ => lang.t("余额支付累计限额", "Lifetime wallet limit"),
        };
        facts.extend([(limit, yuan(spending.limit)), (lang.t("剩余额度", "Left to spend"), yuan(spending.remaining))]);
    }
    facts.push((lang.t("客户识别编码", "Customer code"), status.customer_code.clone()));
    facts
}

fn missing(lang: Lang, status: &PersonStatusResponse) -> Vec<String> {
    let mut sentences = Vec::new();
    match &status.person {
        Some(person) => sentences.extend(expiry_notice(lang, person)),
        None if status.tier == Tier::Anonymous => {
            sentences.push(lang.t("本号码尚未核验身份。", "This number's identity has not been checked.").to_owned());
        }
        // The tier is the policy's starting tier, or staff have set it.
        None => sentences.push(
            lang.t(
                "当前等级由平台设定，本号码尚未登记身份证件。",
                "We assigned this tier to your number. No ID card is on record for it yet.",
            )
            .to_owned(),
        ),
    }
    if status.spending.as_ref().is_some_and(|spending| !spending.transfers_allowed) {
        sentences.push(lang.t("当前等级不能转账。", "This tier cannot send transfers.").to_owned());
    }
    // The tier of a lapsed document does not depend on the number of sources.
    if status.tier == Tier::Full
        || status.person.as_ref().is_some_and(|person| person.document_status == IdDocumentStatus::Lapsed)
    {
        return sentences;
    }
    let (tier, needed) = match status.tier {
        Tier::Anonymous => (lang.t("基础实名（Ⅱ类）", "basic tier (class II)"), status.basic_sources),
        _ => (lang.t("完整实名（Ⅲ类）", "full tier (class III)"), status.full_sources),
    };
    let checks = status.person.iter().flat_map(|person| &person.checks);
    let confirmed = checks.filter(|check| check.source != IdentitySource::InPerson).count();
    sentences.push(lang.t(
        format!("升级为{tier}须通过{needed}个外部渠道的核验，您已通过{confirmed}个。也可持本人身份证到营业厅核验，直接升级为完整实名。"),
        format!(
            "For the {tier}, {needed} of the outside sources must confirm your identity; {confirmed} did so. \
             A check of your ID card at a service outlet gives the full tier at once."
        ),
    ));
    sentences
}

fn expiry_notice(lang: Lang, person: &PersonInfo) -> Option<String> {
    Some(match (person.document_status, &person.lapses_on) {
        (IdDocumentStatus::Valid, _) => return None,
        (IdDocumentStatus::Lapsed, _) => lang
            .t(
                "您的证件已过期，现按Ⅰ类账户的限额办理，余额不受影响。用新证件重新认证即可恢复。",
                "Your ID card has expired, so the limits of class I apply until you verify a new one. Your balance is not affected.",
            )
            .to_owned(),
        (_, Some(day)) => lang.t(
            format!("您的证件已过期。请在{day}之前用新证件重新认证，否则将按Ⅰ类账户的限额办理。"),
            format!("Your ID card has expired. Verify a new one before {day}, or the limits of class I apply."),
        ),
        (_, None) => lang.t("您的证件已过期，请用新证件重新认证。", "Your ID card has expired. Verify a new one.").to_owned(),
    })
}
