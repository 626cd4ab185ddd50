//! The stored form of a checker, which feature level 23 adds.

use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{AnyRecord, Checker, CheckerType};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;
use only1mcp_proto::codec::{decode_row, encode_row, write_plain};
use only1mcp_test_support::golden::golden;

fn checker() -> Checker {
    let (tenant, id) = (TenantId::new("acme").unwrap(), RecordId::new("names").unwrap());
    Checker {
        secret: "hush".into(),
        timeout_ms: 2_000,
        fail_open: true,
        language: "de".into(),
        entities: vec!["PERSON".into()],
        score_percent_min: 60,
        description: "all fields".into(),
        ..Checker::new(tenant, id, CheckerType::Presidio, "https://presidio.example/analyze")
    }
}

#[test]
fn checker_keeps_its_bytes() {
    let row = RowValue::from(Versioned { revision: 7, value: checker() });
    let stored = golden("row.checker.v1.hex", &encode_row(&row));
    assert_eq!(decode_row(row.key().table().unwrap(), &stored).unwrap(), row);
}

#[test]
fn checker_secret_is_hidden_and_does_not_follow_a_new_url() {
    let stored = AnyRecord::from(checker());
    assert!(!format!("{stored:?} {:?}", write_plain(&stored)).contains("hush"));
    for (url, secret) in [(checker().url, "hush"), ("https://other.example/analyze".to_owned(), "")] {
        let mut update =
            write_plain(&Checker { url: url.clone(), secret: String::new(), ..checker() }.into()).unwrap();
        update.fill_secrets_from(Some(&stored));
        let expected = AnyRecord::from(Checker { url, secret: secret.into(), ..checker() });
        assert_eq!(AnyRecord::try_from(update).unwrap(), expected);
    }
}
