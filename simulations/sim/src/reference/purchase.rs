//! Purchases (购买; source §4.2, §6.3). Refusals are checked in this order: request id, quantity
//! and amount, number, product, reference, open amount, SP, scope, stock, bill, recipient, draw; then in the home province: account, password,
//! status, limits, funds.

use std::collections::BTreeMap;

use mpss_domain::base::encrypted::EncryptedRecipient;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::bills::Bill;
use mpss_domain::fulfilment::lottery::Draw;
use mpss_domain::orders::OrderEvent;
use mpss_domain::products::{ProductRef, ProductStatus, Terms};
use mpss_domain::state::journal::PostingReason;
use mpss_domain::{
    AccountId, AccountKind, AccountSelector, Effect, HiddenReason, LedgerAccount, LogTime, Money, Msisdn, OrderId,
    Outcome, PaymentId, ProductId, ProvinceId, Purchase, Refusal, Scope, SmsContent, SpId,
};

use super::Reference;
use super::accounts::check_in_use;
use super::bill_limits::{Authorization, BillPayment};
use super::days::day_of;
use super::orders::Sale;
use super::payments::Decision;
use super::pin_cards::CARDS_PER_ORDER_MAX;
use super::wallet::Movement;

/// Maximum number of free orders per subscriber and day.
const FREE_ORDERS_MAX: usize = 10;

/// Checks that an amount is within the range of one request.
pub(super) fn check_amount(amount: Money) -> Result<(), Refusal> {
    if amount <= Money::ZERO || amount > Money::REQUEST_MAX {
        return Err(Refusal::AmountOutOfRange);
    }
    Ok(())
}

/// Price and terms of an order.
pub(super) struct Quote {
    amount: Money,
    from_vault: bool,
    draw: Option<Draw>,
}

/// A payment that passed every check.
pub(super) struct Debit<'a> {
    pub(super) payment: PaymentId,
    pub(super) order: OrderId,
    pub(super) serving: ProvinceId,
    pub(super) msisdn: Msisdn,
    pub(super) account: AccountId,
    pub(super) amount: Money,
    pub(super) epoch: u64,
    pub(super) against: LedgerAccount,
    pub(super) title: &'a str,
    pub(super) bill: Option<BillPayment>,
}

impl Reference {
    pub(super) fn place_order(
        &mut self,
        purchase: &Purchase,
        (bill, to): (Option<Bill>, Option<&EncryptedRecipient>),
        by: Option<Authorization>,
    ) -> Result<Outcome, Refusal> {
        let &Purchase { msisdn, home, epoch, location, product, quantity, account, channel, password_check, .. } =
            purchase;
        let Quote { amount, from_vault, draw } = self.check_deal(purchase, (bill, to))?;
        let terms = self.terms_of(product).expect("just checked").clone();
        let version = u32::try_from(self.products[&product].versions.len()).expect("versions are counted in 32 bits");
        let product = ProductRef { id: product, version };
        let paid_here = home == self.province;
        let payer = if paid_here {
            // A node that sent no password check assumed another home province.
            let by = by
                .or(password_check.filter(|_| bill.is_none()).map(Authorization::Password))
                .ok_or(Refusal::PasswordChanged)?;
            Some(self.check_payer(msisdn, account, by, amount)?)
        } else {
            None
        };

        let id: OrderId = self.ids.next(self.now, self.province);
        let payment: PaymentId = self.ids.next(self.now, self.province);
        // An order that is paid here records the kind of the default account.
        let is_resolved = account == AccountSelector::Default && paid_here;
        let account = if is_resolved { AccountSelector::Kind(AccountKind::StoredValue) } else { account };
        let sale = Sale {
            payment,
            msisdn,
            home,
            location,
            product,
            sp: terms.sp,
            scope: terms.scope,
            quantity,
            amount,
            reference: purchase.reference.clone(),
            account,
            channel,
            epoch,
            pay_by: LogTime(self.now.0.saturating_add(self.policy.payment_timeout_ms)),
            deliver_by: LogTime(0),
            timeline: Vec::new(),
            from_vault,
            bill,
            draw,
            to: to.cloned(),
            sent: None,
            has_tickets: false,
            gates: BTreeMap::new(),
        };
        self.orders.insert(id, sale);
        if from_vault {
            self.reserve(id);
        }
        self.event(id, OrderEvent::Created);
        if let Some((payer, bill)) = payer {
            self.debit(&Debit {
                payment,
                order: id,
                serving: self.province,
                msisdn,
                account: payer,
                amount,
                epoch,
                against: LedgerAccount::SpPayable(terms.sp),
                title: &terms.title,
                bill,
            });
            self.paid(id);
        } else {
            self.event(id, OrderEvent::PaymentRequested);
            let takeover = LogTime(self.now.0.saturating_add(self.policy.payment_takeover_ms));
            self.effect_not_before(takeover, Effect::ResolvePayment { order: id, home });
        }
        Ok(Outcome::Order(id))
    }

    /// Runs the checks of the serving province.
    pub(super) fn check_deal(
        &self,
        purchase: &Purchase,
        (bill, to): (Option<Bill>, Option<&EncryptedRecipient>),
    ) -> Result<Quote, Refusal> {
        let &Purchase { msisdn, home, epoch, location, product, quantity, .. } = purchase;
        let known = self.products.get(&product);
        // A quantity can be too large even for an unknown product, which counts as one fen.
        let price = known.map_or(1, |product| product.versions[product.versions.len() - 1].price.as_fen());
        let mut fen = i128::from(price) * i128::from(quantity);
        if let (Some(bill), Some(_)) = (bill, known) {
            // The price is the maximum amount of one bill.
            let fits = quantity == 1 && bill.amount.as_fen() <= price;
            fen = if fits { i128::from(bill.amount.as_fen().max(0)) } else { 0 };
        }
        if let (None, Some(terms)) = (bill, self.terms_of(product))
            && (purchase.amount.is_some() || terms.has_open_amount)
        {
            let stated = purchase.amount.map_or(price, Money::as_fen);
            fen = if quantity == 1 { stated.max(0).into() } else { 0 };
        }
        let is_free = price == 0 && quantity == 1 && bill.is_none() && purchase.amount.is_none();
        if fen == 0 && !is_free || fen > i128::from(Money::REQUEST_MAX.as_fen()) {
            return Err(Refusal::AmountOutOfRange);
        }
        let amount = Money::fen(i64::try_from(fen).expect("at most what one request may move"));
        let from_vault = known.is_some_and(|product| self.sells_from_vault(product));
        if from_vault && quantity > CARDS_PER_ORDER_MAX {
            return Err(Refusal::AmountOutOfRange);
        }
        if home == ProvinceId::NATIONAL {
            return Err(Refusal::NotHome);
        }
        self.check_home(msisdn, home, epoch)?;
        let product = known.ok_or(Refusal::ProductNotFound)?;
        let terms = &product.versions[product.versions.len() - 1];
        if let Some(order) = self.order_with_reference(terms.sp, purchase) {
            return Err(Refusal::ReferenceUsed(Some(order)));
        }
        if product.status != ProductStatus::Published {
            return Err(Refusal::ProductNotPublished);
        }
        match purchase.amount {
            None if terms.has_open_amount && ["pos", "isag", "api"].contains(&purchase.channel.name()) => {
                return Err(Refusal::AmountNeeded);
            }
            Some(stated) if !terms.has_open_amount && stated != terms.price => return Err(Refusal::AmountNotOpen),
            Some(stated) if stated > terms.price => return Err(Refusal::AmountAbovePrice),
            _ => {}
        }
        if self.sps[&terms.sp].suspended {
            return Err(Refusal::SpSuspended);
        }
        check_visible(terms.scope, self.province, home, location)?;
        if matches!(purchase.kind, mpss_domain::PurchaseKind::Quoted(quoted) | mpss_domain::PurchaseKind::Shipped(_, Some(quoted)) if quoted != amount)
        {
            return Err(Refusal::PriceChanged);
        }
        if from_vault && self.for_sale(product.id).len() < quantity as usize {
            return Err(Refusal::OutOfStock);
        }
        self.check_bill(terms, bill)?;
        self.check_recipient(terms, to)?;
        let draw = self.open_draw(product.id, terms)?;
        Ok(Quote { amount, from_vault, draw })
    }

    /// Returns the newest order of `sp` with the reference of `purchase`, if it is open or within the retention period.
    fn order_with_reference(&self, sp: SpId, purchase: &Purchase) -> Option<OrderId> {
        purchase.reference.as_ref()?;
        let (id, sale) = self.orders.iter().rfind(|(_, sale)| sale.sp == sp && sale.reference == purchase.reference)?;
        let age_ms = self.now.0.saturating_sub(id.issued_at().0);
        (age_ms <= self.policy.retention_ms || !sale.status().is_final()).then_some(*id)
    }

    /// Returns the current terms of a product.
    pub(super) fn terms_of(&self, product: ProductId) -> Option<&Terms> {
        self.products.get(&product).and_then(|product| product.versions.last())
    }

    /// Runs the checks of the home province, from the password on.
    pub(super) fn check_payer(
        &mut self,
        msisdn: Msisdn,
        selector: AccountSelector,
        by: Authorization,
        amount: Money,
    ) -> Result<(AccountId, Option<BillPayment>), Refusal> {
        let named = match selector {
            AccountSelector::Id(id) => Some(id),
            AccountSelector::Kind(kind) => self.newest_account(msisdn, kind),
            // The model has no other kind of account.
            AccountSelector::Default => self.newest_account(msisdn, AccountKind::StoredValue),
        };
        let Some(id) = named.filter(|id| self.wallets.get(id).is_some_and(|wallet| wallet.msisdn == msisdn)) else {
            // Only the password reveals that the account is missing.
            return match by {
                Authorization::Password(check_result) | Authorization::Bill(_, Some(check_result)) => {
                    self.check_password_of(msisdn, check_result).and(Err(Refusal::AccountNotFound))
                }
                Authorization::Bill(_, None) => self.check_unlocked(msisdn, true).and(Err(Refusal::PasswordNeeded)),
            };
        };
        let wallet = &self.wallets[&id];
        if wallet.kind != AccountKind::StoredValue {
            return Err(Refusal::AccountKindUnsupported);
        }
        let (kind, limit) = (wallet.kind, wallet.per_payment_limit);
        match by {
            Authorization::Password(check_result) | Authorization::Bill(_, Some(check_result)) => {
                self.check_password(msisdn, id, check_result)?
            }
            Authorization::Bill(customer, None) => self.check_no_password(msisdn, customer, (amount, limit))?,
        }
        let wallet = &self.wallets[&id];
        let has_password = !matches!(by, Authorization::Bill(_, None));
        let disclosed = |refusal| if has_password { refusal } else { Refusal::PasswordNeeded };
        check_in_use(wallet).map_err(disclosed)?;
        if matches!(by, Authorization::Bill(..)) {
            self.check_bill_limits(msisdn, kind, amount).map_err(disclosed)?;
        } else {
            self.check_limits(id, amount)?;
        }
        if amount > wallet.balance() {
            return Err(disclosed(Refusal::InsufficientFunds));
        }
        if amount == Money::ZERO && self.free_orders_today(msisdn) >= FREE_ORDERS_MAX {
            return Err(Refusal::DailyLimitExceeded);
        }
        Ok((id, Self::of_bill(kind, by)))
    }

    /// Counts reversed orders too.
    fn free_orders_today(&self, msisdn: Msisdn) -> usize {
        let paid = self.payments.values().filter(|payment| payment.account.is_some() && payment.msisdn == Some(msisdn));
        paid.filter(|payment| payment.amount == Money::ZERO && payment.day == day_of(self.now)).count()
    }

    fn check_limits(&self, id: AccountId, amount: Money) -> Result<(), Refusal> {
        let wallet = &self.wallets[&id];
        // A lowered maximum applies at once, regardless of the subscriber's own limit.
        let limits = self.limits(wallet.kind, self.subscribers[&wallet.msisdn].tier);
        if amount > wallet.per_payment_limit || amount > limits.per_payment {
            return Err(Refusal::PerPaymentLimitExceeded);
        }
        let used = wallet.used_on(day_of(self.now)) + amount;
        if used > wallet.daily_limit || used > limits.daily {
            return Err(Refusal::DailyLimitExceeded);
        }
        Ok(())
    }

    /// Debits a purchase.
    pub(super) fn debit(&mut self, debit: &Debit<'_>) {
        let &Debit { order, amount, account, bill, .. } = debit;
        let used = if bill.is_some() { Money::ZERO } else { amount };
        let out = Movement::of(-amount, PostingReason::Purchase(order), debit.against).using(used);
        let balance = self.move_money(account, &out);
        let decision = Decision {
            order: Some(order),
            msisdn: Some(debit.msisdn),
            account: Some(account),
            serving: debit.serving,
            amount,
            epoch: debit.epoch,
            day: day_of(self.now),
            at: self.now,
            index: self.index,
            declined: None,
            reversal: None,
            refunds: Vec::new(),
            bill,
        };
        self.payments.insert(debit.payment, decision);
        if let Some(bill) = bill {
            self.know_customer(debit.msisdn, bill);
        }
        let title = debit.title.to_owned();
        let content = match amount {
            Money::ZERO => SmsContent::FreeOrderPlaced { order, title },
            _ => SmsContent::Debited { order, title, amount, balance },
        };
        self.send_sms(debit.msisdn, content);
    }
}

/// Checks that a subscriber of `home` who is in `location` may buy a product of `owner`.
pub(super) fn check_visible(
    scope: Scope,
    owner: ProvinceId,
    home: ProvinceId,
    location: ProvinceId,
) -> Result<(), Refusal> {
    let own_subscriber = home == owner;
    let hidden = match scope {
        Scope::National => return Ok(()),
        Scope::Local => (!own_subscriber).then_some(HiddenReason::NotHomeSubscriber),
        Scope::Roaming if own_subscriber => Some(HiddenReason::VisitorsOnly),
        Scope::Roaming => (location != owner).then_some(HiddenReason::NotVisiting),
    };
    hidden.map_or(Ok(()), |because| Err(Refusal::NotVisible(because)))
}
