//! Rules on countries, and the database behind them.

use std::sync::Arc;

use only1mcp_domain::model::NetworkRule;
use only1mcp_network::{Countries, CountriesError, Country};
use only1mcp_test_support::country_database::bytes;

use crate::site::{Site, rule};

const NETWORKS: [(&str, &str, &str); 4] = [
    ("192.0.2.0/24", "country", "KP"),
    ("198.51.100.0/24", "country", "SE"),
    ("203.0.113.0/24", "registered_country", "IR"),
    ("2001:db8::/32", "country", "IR"),
];

fn geo_block() -> NetworkRule {
    let exempt = vec!["192.0.2.128/25".parse().unwrap()];
    NetworkRule { block: true, countries: vec!["KP".into(), "IR".into()], exempt, ..rule("geo_block") }
}

#[tokio::test]
async fn listed_countries_are_blocked_except_for_exempt_networks() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, bytes(&NETWORKS)).unwrap();
    let site =
        Site::with_countries([geo_block()], Some(Arc::new(Countries::open(file.path()).unwrap()))).await;
    for (client, status) in [
        ("192.0.2.7", 403),
        ("203.0.113.7", 403),
        ("2001:db8::7", 403),
        ("192.0.2.200", 200),
        ("198.51.100.7", 200),
        ("10.1.1.1", 200),
    ] {
        assert_eq!(site.status(client, "/", &[]).await, Some(status), "{client}");
    }
    let refused = site.connect("192.0.2.7").await.get("/", &[]).await.unwrap();
    assert!(
        refused.text.contains("address_blocked") && refused.text.contains("geo_block"),
        "{}",
        refused.text
    );
    assert!(!site.guard.status().lacks_countries);
}

#[tokio::test]
async fn without_a_database_countries_match_every_public_address() {
    let site = Site::with_rules([]).await;
    assert!(!site.guard.status().lacks_countries);
    site.put(geo_block());
    assert!(site.guard.status().lacks_countries);
    for client in ["198.51.100.7", "100.128.0.1", "2001:db8::7"] {
        let refused = site.connect(client).await.get("/", &[]).await.unwrap();
        assert!(
            refused.status == 403 && refused.text.contains("country_database"),
            "{client}: {}",
            refused.text
        );
    }
    for client in ["192.0.2.200", "127.0.0.1", "10.1.1.1", "100.127.0.1", "fd00::7"] {
        assert_eq!(site.status(client, "/", &[]).await, Some(200), "{client}");
    }
    assert_eq!(site.status("198.51.100.7", "/health/ready", &[]).await, Some(200));
}

#[test]
fn changed_file_is_reloaded_and_a_broken_one_is_not() {
    let (file, ip) = (tempfile::NamedTempFile::new().unwrap(), "192.0.2.7".parse().unwrap());
    std::fs::write(&file, bytes(&NETWORKS)).unwrap();
    let countries = Countries::open(file.path()).unwrap();
    std::fs::write(&file, "half a download").unwrap();
    assert!(matches!(countries.reload(), Err(CountriesError::Unreadable { .. })));
    assert!(countries.reload().is_ok(), "the same file is reported once");
    assert_eq!(countries.of(ip), Country::Code(*b"KP"));
    std::fs::write(&file, bytes(&[("192.0.2.0/24", "country", "SE")])).unwrap();
    countries.reload().unwrap();
    assert_eq!(countries.of(ip), Country::Code(*b"SE"));
}

#[test]
fn database_without_countries_is_refused() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, bytes(&[("192.0.2.0/24", "continent", "EU")])).unwrap();
    assert!(matches!(Countries::open(file.path()), Err(CountriesError::NoCountries { .. })));
}
