//! Products for the demo, the bench and the sandbox.

use mpss_api_types::{Client, ClientError, ProductRequest, endpoints};

/// Uploads, approves and publishes a product as the built-in users, and returns its id.
pub(crate) async fn put_on_sale(
    client: &Client,
    nodes: &[String],
    product: &ProductRequest<'_>,
) -> Result<String, ClientError> {
    let id = client.call(nodes, &endpoints::upload_product(product)).await?.product_id;
    client.call(nodes, &endpoints::approve_product(&id)).await?;
    client.call(nodes, &endpoints::publish_product(&id)).await?;
    Ok(id)
}
