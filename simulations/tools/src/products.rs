//! Products for the demo, the bench, the sandbox and the trial nation.

use mpss_client::{Client, ClientError, ProductRequest, endpoints};

/// Uploads, approves and publishes a product as the built-in users, and returns its id.
pub(crate) async fn put_on_sale(
    client: &Client,
    nodes: &[String],
    product: &ProductRequest<'_>,
) -> Result<String, ClientError> {
    put_on_sale_as(client, client, nodes, product).await
}

/// Uploads and publishes a product as `maker`, has `checker` approve it in between, and returns its id.
pub(crate) async fn put_on_sale_as(
    maker: &Client,
    checker: &Client,
    nodes: &[String],
    product: &ProductRequest<'_>,
) -> Result<String, ClientError> {
    let id = maker.call(nodes, &endpoints::upload_product(product)).await?.product_id;
    checker.call(nodes, &endpoints::approve_product(&id)).await?;
    maker.call(nodes, &endpoints::publish_product(&id)).await?;
    Ok(id)
}
