//! Queries: accounts, the statement and the balance of the bank card.

use mpss_domain::sms::reply::{AccountDetails, AccountSummary, SmsReply};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{Account, AccountKind, AccountSelector, AccountStatus, LogTime, Money, Msisdn, Refusal, State};

use super::{OperationResult, SelfService};
use crate::balance::wallet_balance;
use crate::request_error::RequestError;

/// Maximum number of transactions in a statement, to keep it short enough to read or hear.
const STATEMENT_LINES_MAX: usize = 5;

/// Maximum number of journal records scanned. Not every record moves money.
const RECORDS_MAX: usize = 64;

type QueryResult = Result<OperationResult, RequestError>;

impl SelfService {
    /// Returns the balances and limits of a subscriber's open accounts, and their other details if requested.
    pub(super) async fn accounts(&self, of: Msisdn, with_details: bool) -> QueryResult {
        let query = move |state: &State| {
            let ids = state.subscriber(of).map(|subscriber| subscriber.accounts).unwrap_or_default();
            let accounts = ids.into_iter().flatten().filter_map(|id| state.account(id));
            let open = accounts.filter(|account| account.status != AccountStatus::Closed);
            let open: Vec<_> = open.map(|account| (account, state.limits_of(&account))).collect();
            (open, state.select_account(of, AccountSelector::Default).map(|account| account.id), state.now())
        };
        let (accounts, default, now) = self.context.replica.read_linearizable(query).await?;
        let today = now.max(LogTime(self.context.env.clock.wall_ms())).business_day();
        let mut all = Vec::new();
        for (account, limits) in accounts {
            let Account { id, kind, status, opened_at, .. } = account;
            let summary = AccountSummary { kind, status, balance: self.balance(&account).await, limits };
            let (used_today, is_default) = (account.used_on(today), default == Some(id));
            all.push(AccountDetails { summary, opened_at, used_today, is_default });
        }
        Ok(OperationResult::Reply(if with_details && !all.is_empty() {
            SmsReply::Details(all)
        } else {
            SmsReply::Accounts(all.into_iter().map(|details| details.summary).collect())
        }))
    }

    /// Returns the balance of a wallet, unless its keeper does not respond.
    async fn balance(&self, account: &Account) -> Option<Money> {
        if account.kind == AccountKind::StoredValue {
            wallet_balance(&self.context, account.id).await.ok()
        } else {
            None
        }
    }

    /// Returns the latest transactions of an account.
    pub(super) async fn statement(&self, of: Msisdn, kind: Option<AccountKind>) -> QueryResult {
        let id = self.account(of, kind, false).await?;
        let account = self.context.replica.read(|state| state.account(id));
        let account = account.ok_or(RequestError::refused(Refusal::AccountNotFound))?;
        let balance = self.balance(&account).await;
        let mut moves = Vec::new();
        let mut scanned = 0;
        let mut next = account.last_record;
        'records: while let Some(position) = next {
            let records = match self.home.records_back_from(position, STATEMENT_LINES_MAX).await {
                Err(RequestError::RecordLost) => {
                    return Ok(OperationResult::Reply(SmsReply::IncompleteStatement(moves, balance)));
                }
                records => records?,
            };
            for record in records {
                scanned += 1;
                next = record.previous;
                if let JournalBody::Posted { statement: Some(line), .. } = &record.body
                    && line.account == id
                {
                    moves.push((record.at, line.amount));
                }
                if moves.len() == STATEMENT_LINES_MAX || scanned == RECORDS_MAX {
                    break 'records;
                }
            }
        }
        Ok(OperationResult::Reply(SmsReply::Statement(moves, balance)))
    }

    /// Returns the balance of the subscriber's bound card.
    pub(super) async fn bank_balance(&self, of: Msisdn) -> QueryResult {
        let account = self.account(of, Some(AccountKind::Bank), false).await?;
        let (last_four, balance) = self.home.bank_balance(account).await?;
        Ok(OperationResult::Reply(SmsReply::BankBalance { last_four, available: balance.available }))
    }
}
