//! The reception of publications.

use mpss_domain::nation::{Publication, PublicationPage, Version};
use mpss_domain::policy::{ApplyPolicy, PolicyPublication};

use super::*;

#[tokio::test(start_paused = true)]
async fn only_the_national_platform_publishes_to_a_province_and_counts_its_subscribers() {
    let mut peer = TestPeer::open().await;
    let router = peer.router.clone();
    let id = LogTime(7);
    let row = PolicyPublication { id, active_from: id, settings: ApplyPolicy::of("awards.tax_ppm=1").settings };
    let upto = Version { series: id, number: 1 };
    let publications = vec![Publication::Policies(vec![row])];
    let body = json!({ "page": PublicationPage { after: Version::default(), upto, is_last: true, publications } });
    for (province, status, scheduled) in [(51, 403, 0), (0, 200, 1), (0, 200, 1)] {
        peer.router = router.clone().layer(axum::Extension(NodeName { province, number: 1 }));
        let (found, report) = peer.post(UPDATE_PATH, &body).await;
        assert_eq!(
            (found, peer.node.context.replica.read(|state| state.policy_rows().scheduled.len())),
            (status, scheduled)
        );
        assert!(status != 200 || report["progress"]["version"] == json!(upto), "{report}");
        assert_eq!(peer.post(BLOCKS_PATH, &json!([{ "first": 1_890_000, "last": 1_890_000 }])).await.0, status);
    }
}
