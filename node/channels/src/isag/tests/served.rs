//! Tests of the served WSDL and of overload.

use super::*;

async fn get(fixture: &Fixture, path: &str, host: &str) -> SoapResponse {
    let request = HttpRequest::get(format!("/isag/services/{path}")).header("host", host);
    fixture.send_request(request.body(Body::empty()).unwrap()).await
}

#[tokio::test(start_paused = true)]
async fn wsdl_uses_the_host_header() {
    let fixture = Fixture::open().await;
    for interface in Interface::ALL {
        for query in ["wsdl", "wsdl=interface&names=ctcc", "wsdl=faults&names=parlayx", "xsd=common&names=ctcc"] {
            let response = get(&fixture, &format!("{}?{query}", interface.name()), "isag.example:8080").await;
            assert_eq!(
                (response.status, &response.headers["content-type"]),
                (StatusCode::OK, &"text/xml; charset=utf-8".parse().unwrap())
            );
            mpss_gateways::soap::read(response.text.as_bytes()).unwrap();
            let addressed =
                response.text.contains(&format!("http://isag.example:8080/isag/services/{}", interface.name()));
            assert_eq!(addressed, !query.starts_with("xsd"), "{query}: {}", response.text);
        }
    }
    for host in ["a\"b", "a/b", "<x>", ""] {
        let response = get(&fixture, "AmountCharging?wsdl", host).await;
        let listens = fixture.node.context.settings.listen.public.to_string();
        assert!(response.text.contains(&format!("location=\"http://{listens}/isag")), "{host}: {}", response.text);
    }
    for path in ["AmountCharging", "AmountCharging?xsd", "Other?wsdl", "AmountCharging?wsdl=../x"] {
        assert_eq!(get(&fixture, path, "h").await.status, 404, "{path}");
    }
}

#[tokio::test(start_paused = true)]
async fn overload_returns_a_fault_without_effect() {
    Box::pin(second_charge_is_refused(1)).await;
}

#[tokio::test(start_paused = true)]
async fn sp_gets_only_a_quarter_of_the_requests_in_progress() {
    Box::pin(second_charge_is_refused(4)).await;
}

async fn second_charge_is_refused(requests_max: usize) {
    let fixture = Fixture::open_with(|settings| settings.isag.requests_in_flight_max = requests_max).await;
    fixture.subscriber.set_behavior(Behavior::Never);
    let code = fixture.code();
    {
        let mut first = Box::pin(fixture.charges("R1", &code));
        while fixture.subscriber.started.lock().is_empty() {
            assert!(futures::poll!(&mut first).is_pending());
            tokio::time::sleep(std::time::Duration::from_millis(1)).await;
        }
        let response = fixture.charges("R2", &code).await;
        assert_eq!((response.fault_line().as_str(), response.headers.contains_key("retry-after")), ("SVC1000", true));
    }
    assert_eq!((fixture.subscriber.started.lock().len(), fixture.in_flight.count()), (1, 0));
}
