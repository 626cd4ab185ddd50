//! A tenant's reporting zone and fiscal year reach everything that takes a period.

use serde_json::{Value, json};

use crate::cluster::Cluster;

async fn ctl(cluster: &Cluster, line: &str) -> Result<Value, String> {
    cluster.try_ctl(1, &cluster.root_key(), &line.split(' ').collect::<Vec<_>>()).await
}

fn days(report: &Value) -> [&str; 3] {
    ["first_day", "last_day", "zone"].map(|field| report[field].as_str().unwrap())
}

pub async fn reports_follow_the_calendar_of_their_tenant(cluster: &Cluster) {
    let ok = async |line: &str| ctl(cluster, line).await.unwrap();
    ok("tenant create kyoto --reporting-zone Asia/Tokyo --fiscal-year-start 3").await;
    let refused = ctl(cluster, "tenant update kyoto --reporting-zone Asia/Atlantis").await.unwrap_err();
    assert!(refused.contains("reporting_zone") && refused.contains("INVALID"), "{refused}");

    // An older client leaves both settings out.
    let file = cluster.path("kyoto.json");
    std::fs::write(&file, json!({"tenants": [{"id": "kyoto", "name": "Kyoto"}]}).to_string()).unwrap();
    cluster.ctl(1, &["apply", "-f", file.to_str().unwrap()]).await;

    let report = ok("cost report --tenant kyoto --period FY2024-Q4 --compare").await;
    assert_eq!(days(&report), ["2023-12-01", "2024-02-29", "Asia/Tokyo"]);
    assert_eq!([&report["from"], &report["previous_first_day"]], ["2023-11-30T15:00:00.000Z", "2023-09-01"]);
    let report = ok("cost report --tenant kyoto --period FY2024 --zone UTC").await;
    assert_eq!(days(&report), ["2023-03-01", "2024-02-29", "UTC"]);

    let create = "schedule create closing --report statements --frequency monthly --tenant kyoto";
    assert!(cluster.ctl_text(create).await.contains("06:00 JST"));
    let month = ok("statement preview 2024-02 --tenant kyoto").await;
    assert_eq!(days(&month), ["2024-02-01", "2024-02-29", "Asia/Tokyo"]);

    let pack = cluster.path("kyoto-pack");
    let export = [
        "compliance",
        "export",
        "--tenant=kyoto",
        "--framework=soc2",
        "--period=FY2024",
        "--dir",
        pack.to_str().unwrap(),
    ];
    assert_eq!(days(&cluster.ctl(1, &export).await["manifest"]), ["2023-03-01", "2024-02-29", "Asia/Tokyo"]);

    for page in ["costs?period=FY2024", "audit?since=FY2024"] {
        let html = cluster.get(1, &format!("/console/kyoto/{page}"), Some(&cluster.root_key())).await.text();
        assert!(html.contains("2023-03-01 through 2024-02-29 (Asia/Tokyo)"), "{html}");
    }
}
