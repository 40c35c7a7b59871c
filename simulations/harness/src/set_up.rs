//! What every tool needs before its first purchase: an SP, a product on sale and a wallet with money.

use mpss_client::{Client, ClientError, OpenAccountRequest, ProductRequest, SpResponse, endpoints};
use mpss_values::{AccountId, ProductId, SpId};

/// Creates records in one province through its API.
#[derive(Clone, Copy)]
pub struct SetUp<'a> {
    /// The client that makes the changes.
    pub maker: &'a Client,
    /// The client that reviews products.
    pub checker: &'a Client,
    /// The URLs of the province's nodes.
    pub nodes: &'a [String],
}

impl<'a> SetUp<'a> {
    /// Uses a client with the tokens of the built-in users, and so is both maker and checker.
    #[must_use]
    pub const fn new(client: &'a Client, nodes: &'a [String]) -> Self {
        Self { maker: client, checker: client, nodes }
    }

    /// Admits an SP. The maker's client must obtain the approval itself, as that of the built-in users does.
    ///
    /// # Errors
    /// Returns the error of the request.
    pub async fn admit_sp(self, name: &str, webhook_url: &str) -> Result<SpId, ClientError> {
        let admission = endpoints::admit_sp(name, webhook_url).cast::<SpResponse>();
        Ok(self.maker.call(self.nodes, &admission).await?.sp_id)
    }

    /// Uploads, reviews and publishes a product.
    ///
    /// # Errors
    /// Returns the error of the first request that fails.
    pub async fn put_on_sale(self, product: &ProductRequest<'_>) -> Result<ProductId, ClientError> {
        let id = self.maker.call(self.nodes, &endpoints::upload_product(product)).await?.product_id;
        self.checker.call(self.nodes, &endpoints::approve_product(&id)).await?;
        self.maker.call(self.nodes, &endpoints::publish_product(&id)).await?;
        Ok(id)
    }

    /// Opens a wallet, and pays in `cash` yuan.
    ///
    /// # Errors
    /// Returns the error of the first request that fails.
    pub async fn open_wallet(self, opening: &OpenAccountRequest<'_>, cash: &str) -> Result<AccountId, ClientError> {
        let id = self.maker.call(self.nodes, &endpoints::open_account(opening)).await?.account_id;
        self.maker.call(self.nodes, &endpoints::top_up_in_cash(&id, cash)).await?;
        Ok(id)
    }
}
