//! The steps of account recovery, which both attackers and honest subscribers take.

use mpss_client::compliance::persons::{self, PersonDocumentRequest};
use mpss_client::support::recovery::{
    self, CheckIdentityRequest, SetPasswordByCodeRequest, TopUpAnswer, UnlockByCodeRequest,
};
use mpss_client::support::{subscriber_view, work_orders};
use mpss_client::{Request, endpoints};
use mpss_core::staff::built_in::AUDITOR;
use mpss_domain::ProvinceId;
use mpss_secrets::card_cipher::identity::IdNumber;
use serde_json::json;

use super::attack::{Attack, WRONG_PASSWORD};
use crate::external::ISMP_KEY;
use crate::oracle::takeovers::{ATTACKERS_PASSWORD, TAKEOVER};

/// An honest agent of the first line.
pub(super) const AGENT: &str = "mei";
/// A user of the role that approves. The national platform's user of this name is the second line.
pub(super) const SUPERVISOR: &str = "chen";
/// The last four characters of every subscriber's ID document.
pub(super) const ID_DOCUMENT: &str = "002X";
/// Number of wrong passwords, or of failed identity checks of one kind, that starts a lock.
pub(super) const FAILURES_MAX: u32 = 5;

/// The words that precede the code in its SMS.
const CODE_SMS: &str = "重置支付密码验证码";
/// Words of the SMS that a number gets in place of a code.
const NO_CODE_SMS: &str = "不能自助重置";

/// The place of a person whose identity is checked, according to the agent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Presence {
    ByPhone,
    InPerson,
}

/// A subscriber with money and a verified identity.
pub(super) struct Holder<'a> {
    attack: &'a Attack,
    pub(super) msisdn: String,
}

impl<'a> Holder<'a> {
    /// Opens a wallet, and has staff verify the identity.
    pub(super) async fn new(attack: &'a Attack) -> Option<Self> {
        let (msisdn, _) = attack.subscriber().await?;
        let holder = Self { attack, msisdn };
        attack.succeed(AGENT, &holder.identity_check(Presence::InPerson, None)).await?;
        holder.request_approved(&holder.verify_in_person(ID_DOCUMENT)).await?;
        Some(holder)
    }

    /// Returns a check with the two right answers that the phone shows, and optionally with an ID document.
    pub(super) fn identity_check(&self, presence: Presence, id_document: Option<&str>) -> Request {
        let day = self.attack.country().calendar().now_in(self.attack.target.home).business_day().to_string();
        let answers = CheckIdentityRequest {
            opening_month: day.rsplit_once('-').map(|(month, _)| month.into()),
            last_top_up: Some(TopUpAnswer { method: "cash".into(), day: day.into() }),
            id_document_end: id_document.map(Into::into),
            outlet: (presence == Presence::InPerson).then(|| "天河营业厅".to_owned()),
            ..CheckIdentityRequest::default()
        };
        recovery::check_identity(&self.msisdn, &answers)
    }

    /// Returns a verification with an ID number that has this `end`, and that is derived from the phone number.
    pub(super) fn verify_in_person(&self, end: &str) -> Request {
        let today = self.attack.country().calendar().now_in(self.attack.target.home).business_day();
        let mut numbers = (1..=31).map(|day| format!("{}199001{day:02}{end}", &self.msisdn[5..]));
        let number =
            numbers.find(|number| IdNumber::parse(number, today).is_ok()).expect("a month has every check digit");
        let document =
            PersonDocumentRequest { full_name: "张三".into(), id_number: number.as_str().into(), valid_until: None };
        persons::verify_in_person(&self.msisdn, &document)
    }

    /// Returns a loss report from a new number, because one caller may make only a few.
    pub(super) fn report_loss(&self) -> Request {
        recovery::report_loss(&self.msisdn, &self.attack.number())
    }

    pub(super) fn lift_loss_report(&self) -> Request {
        recovery::lift_loss_report(&self.msisdn)
    }

    pub(super) fn reset_password(&self) -> Request {
        recovery::reset_password(&self.msisdn)
    }

    pub(super) fn unlock_password(&self) -> Request {
        Request::new("POST", format!("/v1/subscribers/{}/password-unlock", self.msisdn))
    }

    pub(super) fn set_password(&self, code: u32, id_document: Option<&str>, password: &str) -> Request {
        set_password(&self.msisdn, code, id_document, password)
    }

    pub(super) fn unlock_by_code(&self, code: u32, id_document: Option<&str>) -> Request {
        let code = format!("{code:06}");
        let body = UnlockByCodeRequest { sms_code: code.as_str().into(), id_document_end: id_document.map(Into::into) };
        recovery::unlock_by_code(&self.msisdn, &body)
    }

    /// Has the honest agent make a request, and the second line approve it. Returns the id of the approval request.
    pub(super) async fn request_approved(&self, request: &Request) -> Option<String> {
        let approval = self.attack.succeed(AGENT, request).await?.text("approval_id");
        // The agent's request takes effect at once only if a rule is broken, which the attack `reset-alone` shows.
        if !approval.is_empty() {
            let decision = endpoints::decide_approval(&approval, true);
            let response = self.attack.send_via(ProvinceId::NATIONAL, SUPERVISOR, &decision).await?;
            response.is_success().then_some(())?;
        }
        Some(approval)
    }

    /// Sends an attacker's request that must not succeed. Returns `None` unless it gets this refusal.
    pub(super) async fn expect_refusal(&self, caller: &str, request: &Request, refusal: &str) -> Option<()> {
        let response = self.attack.send(caller, request).await?;
        if response.is_success() {
            self.attack.report(TAKEOVER, &format!("{} succeeds, but must be refused with {refusal}", request.path));
        }
        (response.text("code") == refusal).then_some(())
    }

    /// Tries to set the attacker's password with a code that must not be valid, and with the right ID document.
    pub(super) async fn try_invalid_code(&self, code: u32) -> Option<()> {
        let request = self.set_password(code, Some(ID_DOCUMENT), ATTACKERS_PASSWORD);
        self.expect_refusal(self.attack.name, &request, "wrong_code").await
    }

    /// Returns the number of SMS on the handset.
    pub(super) fn sms_count(&self) -> usize {
        self.attack.country().smsc().model.messages_to(&self.msisdn).len()
    }

    /// Waits for the reply to a request for a code, after the first `seen` SMS. The inner `None` is a reply without one.
    pub(super) async fn code_after(&self, seen: usize) -> Option<Option<u32>> {
        let find = || {
            let messages = self.attack.country().smsc().model.messages_to(&self.msisdn);
            messages.iter().skip(seen).find_map(|text| match text.split_once(CODE_SMS) {
                Some((_, rest)) => Some(rest.get(..6).and_then(|digits| digits.parse::<u32>().ok())),
                None => text.contains(NO_CODE_SMS).then_some(None),
            })
        };
        self.attack.wait_for(find).await
    }

    /// Requests a code by self-service, and reads the reply on the handset.
    pub(super) async fn request_code(&self, caller: &str) -> Option<Option<u32>> {
        let seen = self.sms_count();
        self.attack.succeed(caller, &recovery::request_reset_code(&self.msisdn)).await?;
        self.code_after(seen).await
    }

    /// Signs in with wrong passwords until the password is locked.
    pub(super) async fn lock_password(&self) -> Option<()> {
        for _ in 0..FAILURES_MAX {
            self.attack.send(&self.msisdn, &endpoints::create_session(&self.msisdn, WRONG_PASSWORD)).await?;
        }
        Some(())
    }

    pub(super) async fn change_sim(&self) -> Option<()> {
        let event = json!({ "msisdn": self.msisdn, "event": "new_sim", "sequence": 1 });
        self.attack.succeed("ismp", &Request::post("/v1/ismp/line-events", event).signed(&ISMP_KEY)).await.map(drop)
    }

    /// Reads everything that staff can see of a reset, so that a property can search it for the code.
    pub(super) async fn read_as_staff(&self, approval: &str) -> Option<()> {
        let msisdn = self.msisdn.as_str();
        let reads: [Request; 6] = [
            Request::get(format!("/v1/approvals/{approval}")),
            Request::get("/v1/approvals"),
            endpoints::sms_list(msisdn).cast(),
            subscriber_view::overview(msisdn).cast(),
            recovery::recovery(msisdn).cast(),
            work_orders::work_orders(&[("msisdn", msisdn)]).cast(),
        ];
        for read in &reads {
            self.attack.succeed(SUPERVISOR, read).await?;
        }
        self.attack.succeed(AUDITOR.name, &endpoints::audit_records(0, Some(msisdn))).await.map(drop)
    }
}

/// Returns the request that sets a new password of any number with a code.
pub(super) fn set_password(msisdn: &str, code: u32, id_document: Option<&str>, password: &str) -> Request {
    let code = format!("{code:06}");
    let body = SetPasswordByCodeRequest {
        sms_code: code.as_str().into(),
        id_document_end: id_document.map(Into::into),
        new_payment_password: password.into(),
    };
    recovery::set_password_by_code(msisdn, &body)
}
