//! Tests of accounting headers and of the day-end close endpoints.

use mpss_core::accounting::close::REQUESTER_HEADER;
use mpss_core::accounting::journal;

use super::*;

impl TestPeer {
    /// Sends a request with the client certificate of `province` and one extra header.
    async fn send_as(&self, province: u8, target: (&str, &str), header: (&str, &str), body: &Value) -> (u16, Value) {
        let request = Request::builder().method(target.0).uri(target.1).header(header.0, header.1);
        let request = request.extension(NodeName { province, number: 1 }).body(Body::from(body.to_string()));
        let (parts, body) = self.router.clone().oneshot(request.unwrap()).await.unwrap().into_parts();
        (parts.status.as_u16(), serde_json::from_slice(&body.collect().await.unwrap().to_bytes()).unwrap())
    }
}

#[tokio::test(start_paused = true)]
async fn home_records_products_and_days_and_shows_each_province_its_own_entries() {
    let peer = TestPeer::open().await;
    let day = peer.node.context.replica.read(mpss_domain::State::open_day);
    let (sp, payments) = (peer.id('S'), [peer.payment(100), peer.payment(200)]);
    let product_header = format!("{sp};{};2;lottery;app", peer.id('G'));
    let pay = async |payment, product_header| {
        peer.send_as(51, ("POST", PAYMENTS), (notes::PRODUCT_HEADER, product_header), payment).await.1
    };
    assert_eq!(pay(&payments[0], &product_header).await["clearing_day"], day.to_string());
    assert_eq!(pay(&payments[1], "no;product").await["result"]["kind"], "done");
    let last = peer.node.context.replica.read(mpss_domain::State::last_cdr);
    let sellers = journal::read(&peer.node.context, move |store| {
        let mut sellers = Vec::new();
        journal::for_each_cdr(store, last - 1..=last, |_, cdr| {
            sellers.push(cdr.product_details.map(|product_header| product_header.sp.to_string()))
        })?;
        Ok(sellers)
    });
    assert_eq!(sellers.await.unwrap(), [Some(sp), None]);

    let postings = async |province, claimed| {
        peer.send_as(province, ("POST", "/peer/v1/postings"), (REQUESTER_HEADER, claimed), &json!({ "from": 0 })).await
    };
    let (own, other) = (postings(51, "51").await.1, postings(11, "11").await.1);
    assert_eq!([&own["postings"][0]["amount"], &own["claim"]["amount"]], ["-1.00", "-3.00"]);
    assert_eq!([&other["postings"], &other["claim"]["amount"]], [&json!([]), &json!("0.00")]);
    assert_eq!(postings(11, "51").await.0, 403);

    let clearing = format!("/peer/v1/clearing/{day}");
    let get = async |province, claimed, path| {
        peer.send_as(province, ("GET", path), (REQUESTER_HEADER, claimed), &Value::Null).await
    };
    assert_eq!(get(51, "51", &clearing).await.1["code"], "day_open");
    peer.node.advance_time(86_400_000).await;
    assert_eq!(pay(&payments[0], &product_header).await["clearing_day"], day.to_string(), "repeated after midnight");
    let id = payments[0]["payment_id"].as_str().unwrap();
    let refund = json!({ "refund_id": peer.id('R'), "amount_fen": 30, "serving": "51" });
    let (_, refunded) = peer.post(&format!("{PAYMENTS}/{id}/refunds"), &refund).await;
    assert_eq!([&refunded["purchase_day"], &refunded["clearing_day"]], [&day.to_string(), &day.next().to_string()]);

    let capture = format!("{PAYMENTS}/{}/capture", payments[1]["payment_id"].as_str().unwrap());
    for _ in 0..2 {
        let (_, late) = peer.post(&capture, &json!({ "amount_fen": 1, "serving": "51" })).await;
        assert_eq!([&late["clearing_day"], &late["rest_day"]], [&day.to_string(), &day.next().to_string()]);
    }

    let (_, digests) = get(51, "51", &clearing).await;
    assert_eq!((&digests["total"]["sum_fen"], digests["buckets"].as_array().unwrap().len()), (&json!(300), 256));
    let all = format!("{clearing}/buckets/{}", (0..256).map(|bucket| bucket.to_string()).collect::<Vec<_>>().join(","));
    assert_eq!(get(51, "51", &all).await.1["lines"][0], format!("purchase|{id}|100"));
    assert_eq!(get(11, "11", &all).await.1["lines"], json!([]));
    assert_eq!(get(11, "51", &all).await.0, 403);
    let report = format!("/peer/v1/position-reports/{day}");
    assert_eq!((get(51, "51", &report).await.0, get(0, "00", &report).await.0), (403, 200));

    let query = json!({ "from": day.0, "to": day.0, "dimensions": ["Serving"], "filters": [], "is_away": true });
    let ask = async |province, claimed| {
        peer.send_as(province, ("POST", mpss_core::statistics::PATH), (REQUESTER_HEADER, claimed), &query).await
    };
    assert_eq!((ask(51, "51").await.0, ask(51, "00").await.0), (403, 403));
    assert_eq!(ask(0, "00").await.1["groups"][0][0], json!(["51"]));
}
