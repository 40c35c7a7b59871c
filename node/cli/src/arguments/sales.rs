//! Arguments of the commands for SPs, products, approval requests and subscribers' accounts.

use std::path::PathBuf;

use clap::builder::TypedValueParser;
use clap::{Args, Subcommand};
use mpss_domain::Msisdn;

use super::notation::{milliseconds, msisdn, yuan};
use super::staff::CredentialArguments;

/// Subcommands of `mpss sales sp`.
#[derive(Debug, Subcommand)]
pub enum SpSubcommand {
    /// Add an SP, which another reviewer must approve
    ///
    /// Adds nothing if an SP of this name exists or awaits approval.
    Add {
        /// Name of the SP
        name: String,
        /// URL to which the SP's orders are posted; HTTPS, in one of outbound.webhook_networks
        #[arg(long, value_name = "URL")]
        webhook_url: String,
    },
    /// List the SPs of the province
    List,
    /// Show an SP and its signing keys
    Show {
        /// Name or id of the SP
        sp: String,
    },
    /// Stop the sale of all products of an SP immediately
    Suspend {
        /// Name or id of the SP
        sp: String,
    },
    /// Lift the suspension of an SP, which an operator must approve
    Resume {
        /// Name or id of the SP
        sp: String,
    },
    /// Add a key with which an SP signs its requests, which a security officer must approve
    AddKey(SpKeyArguments),
}

/// Arguments of `mpss sales sp add-key`.
#[derive(Debug, Args)]
pub struct SpKeyArguments {
    /// Name or id of the SP
    pub sp: String,
    /// An id that the SP has not used before, such as 2026-a
    pub key_id: String,
    /// ed25519 or sm2-sm3, with --public-key; hmac-sha256 or isag-md5, with --secret-file
    #[arg(long, default_value = "ed25519")]
    pub algorithm: String,
    /// The SP's public key
    #[arg(long, value_name = "HEX", required_unless_present = "secret_file", conflicts_with = "secret_file")]
    pub public_key: Option<String>,
    /// A file with the shared secret; for hmac-sha256 in hex
    #[arg(long, value_name = "FILE")]
    pub secret_file: Option<PathBuf>,
}

/// Subcommands of `mpss sales product`.
#[derive(Debug, Subcommand)]
pub enum ProductSubcommand {
    /// Add a product, which another reviewer must approve
    ///
    /// Adds nothing if the SP has a product with the same terms that is neither rejected nor withdrawn.
    Add(ProductArguments),
    /// List the products of the province
    List {
        /// Only the products of this SP, given by name or id
        #[arg(long)]
        sp: Option<String>,
        /// Only the products with this status
        #[arg(long, value_parser = ["in_review", "rejected", "approved", "published", "withdrawn"])]
        status: Option<String>,
    },
    /// Approve or reject a product that another user has added
    Review {
        /// Title, code or id of the product
        product: String,
        /// Reject the product for this reason
        #[arg(long, value_name = "TEXT")]
        reject: Option<String>,
        /// The version of the terms that you approve, as `mpss approval show` prints it
        #[arg(long, value_name = "N", default_value_t = 1)]
        terms_version: u32,
    },
    /// Put an approved product on sale
    Publish {
        /// Title, code or id of the product
        product: String,
    },
    /// Take a product off sale
    Withdraw {
        /// Title, code or id of the product
        product: String,
    },
}

/// Arguments of `mpss sales product add`.
#[derive(Debug, Args)]
pub struct ProductArguments {
    /// The title that subscribers see
    pub title: String,
    /// Name or id of the SP that sells the product
    #[arg(long)]
    pub sp: String,
    /// Price of one unit
    #[arg(long, value_name = "YUAN", value_parser = yuan)]
    pub price: String,
    /// Let each order have any amount up to the price, as at a till; only for pay_per_use
    #[arg(long)]
    pub open_amount: bool,
    /// One of pay_per_use, bill_payment, lottery, card_sale, shopping and ticketing
    #[arg(long, default_value = "pay_per_use")]
    pub application: String,
    /// The buyers: the province's subscribers, its visitors, or all; national is only for province 00
    #[arg(long, default_value = "local", value_parser = ["local", "roaming", "national"])]
    pub scope: String,
    /// Time within which the SP must deliver; the default depends on the application
    #[arg(long = "delivery-deadline", value_name = "DURATION")]
    #[arg(value_parser = milliseconds(0..=u64::from(u32::MAX)).try_map(u32::try_from))]
    pub delivery_deadline_ms: Option<u32>,
    /// Put the product on sale if it is approved; use it with --wait
    #[arg(long)]
    pub publish: bool,
    /// Recognize a repetition by this idempotency key instead of the terms. Users of an SP need it, because they cannot
    /// list products
    #[arg(long, value_name = "ID")]
    pub request_id: Option<String>,
}

/// Subcommands of `mpss approval`.
#[derive(Debug, Subcommand)]
pub enum ApprovalSubcommand {
    /// List the pending requests that you made or may approve, and the products in review
    List,
    /// Show a request with the changes, postings and SMS messages that it would produce, or a product's terms
    Show {
        /// Id of the request or the product
        id: String,
    },
    /// Approve a request or a product; for an invitation, print the activation code
    Approve {
        /// Id of the request or the product
        id: String,
        /// Reason for the audit log; not for a product
        #[arg(long, value_name = "TEXT")]
        reason: Option<String>,
        /// For a product, the version of the terms that you approve, as `mpss approval show` prints it
        #[arg(long, value_name = "N", default_value_t = 1)]
        terms_version: u32,
    },
    /// Reject a request or a product, or withdraw your own request
    Reject {
        /// Id of the request or the product
        id: String,
        /// Reason for the rejection
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
}

/// The listener and the token of a channel.
#[derive(Debug, Args)]
pub struct ChannelArguments {
    /// Public listener of a node, as https://host:port
    #[arg(long, value_name = "URL", env = "MPSS_PUBLIC_URL", hide_env_values = true)]
    #[allow(rustdoc::bare_urls, reason = "help text")]
    pub public_url: String,
    /// The token that `mpss admin token channel` printed; not needed in development mode
    #[command(flatten)]
    pub credentials: CredentialArguments,
    /// Print the result as JSON
    #[arg(long)]
    pub json: bool,
}

/// Subcommands of `mpss sales account`.
#[derive(Debug, Subcommand)]
pub enum AccountSubcommand {
    /// Open an account
    ///
    /// Prompts for the subscriber's payment password, and then for the code that the subscriber receives by SMS, or reads
    /// them as lines from standard input.
    Open {
        /// The subscriber's phone number
        #[arg(value_parser = msisdn)]
        number: Msisdn,
        /// A wallet (virtual), or an account that is charged to the phone bill (communication)
        #[arg(long, default_value = "virtual", value_parser = ["virtual", "communication"])]
        kind: String,
        /// The code that an earlier run has sent, at most ten minutes ago
        #[arg(long, value_name = "CODE")]
        sms_code: Option<String>,
        /// The channel
        #[command(flatten)]
        channel: ChannelArguments,
    },
    /// Credit cash to a wallet, as a channel that has a daily limit
    ///
    /// The same top-up within 72 hours counts as a repetition and credits nothing, unless it has a new --request-id.
    /// A repetition without --request-id exits 1.
    TopUp {
        /// The subscriber's phone number, or the id of the wallet
        account: String,
        /// The amount received
        #[arg(value_name = "YUAN", value_parser = yuan)]
        amount: String,
        /// Idempotency key, such as the number of the receipt; by default it is derived from the other arguments
        #[arg(long, value_name = "ID")]
        request_id: Option<String>,
        /// The channel
        #[command(flatten)]
        channel: ChannelArguments,
    },
    /// Buy a product from a subscriber's default account
    ///
    /// Prompts for the subscriber's payment password, or reads it from standard input. The same purchase within 72 hours
    /// counts as a repetition and debits nothing, unless it has a new --request-id. A repetition without --request-id
    /// exits 1.
    Buy(PurchaseArguments),
}

/// Arguments of `mpss sales account buy`.
#[derive(Debug, Args)]
pub struct PurchaseArguments {
    /// The subscriber's phone number
    #[arg(value_parser = msisdn)]
    pub number: Msisdn,
    /// Title, code or id of the product
    pub product: String,
    /// Number of units
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub quantity: u32,
    /// Idempotency key; by default it is derived from the other arguments
    #[arg(long, value_name = "ID")]
    pub request_id: Option<String>,
    /// Wait for the delivery; exit 1 if the order ends without one
    #[arg(long)]
    pub wait: bool,
    /// The channel
    #[command(flatten)]
    pub channel: ChannelArguments,
}
