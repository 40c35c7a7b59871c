//! SMS queries: balances and the statement.

use mpss_domain::sms::reply::{AccountSummary, SmsReply};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{AccountKind, AccountSelector, AccountStatus, Msisdn, State};

use super::{SmsCommands, no_account};
use crate::request_error::RequestError;

/// Maximum number of transactions in a statement, to keep the SMS readable.
const STATEMENT_LINES_MAX: usize = 5;

/// Maximum number of journal records scanned. Not every record moves money.
const RECORDS_MAX: usize = 64;

impl SmsCommands {
    /// Returns the balances and limits of a subscriber's open accounts.
    pub async fn own_accounts(&self, of: Msisdn) -> Result<SmsReply, RequestError> {
        let query = move |state: &State| {
            let ids = state.subscriber(of).map(|subscriber| subscriber.accounts).unwrap_or_default();
            let accounts = ids.into_iter().flatten().filter_map(|id| state.account(id));
            let open = accounts.filter(|account| account.status != AccountStatus::Closed);
            open.map(|account| {
                let kept_here = account.kind == AccountKind::StoredValue && state.link(account.id).is_none();
                AccountSummary {
                    kind: account.kind,
                    status: account.status,
                    balance: kept_here.then_some(account.available),
                    limits: (account.per_payment_limit, account.daily_limit),
                }
            })
            .collect()
        };
        Ok(SmsReply::Accounts(self.context.replica.read_linearizable(query).await?))
    }

    /// Returns the latest transactions of the virtual account.
    pub(super) async fn statement(&self, of: Msisdn) -> Result<SmsReply, RequestError> {
        let query = move |state: &State| {
            let account = state.select_account(of, AccountSelector::Kind(AccountKind::StoredValue))?;
            Some((account.id, account.available, account.last_record))
        };
        let (account, balance, newest) = self.context.replica.read_linearizable(query).await?.ok_or_else(no_account)?;
        let (mut moves, mut scanned, mut next) = (Vec::new(), 0, newest);
        'records: while let Some(position) = next {
            let records = match self.home.records_back_from(position, STATEMENT_LINES_MAX).await {
                Err(RequestError::RecordLost) => return Ok(SmsReply::IncompleteStatement(moves, balance)),
                records => records?,
            };
            for record in records {
                scanned += 1;
                next = record.previous;
                if let JournalBody::Posted { statement: Some(line), .. } = &record.body
                    && line.account == account
                {
                    moves.push((record.at, line.amount));
                }
                if moves.len() == STATEMENT_LINES_MAX || scanned == RECORDS_MAX {
                    break 'records;
                }
            }
        }
        Ok(SmsReply::Statement(moves, balance))
    }
}
