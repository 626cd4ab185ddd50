use proptest::prelude::*;

use super::escapes::LEVELS_MAX;
use super::*;
use crate::model::Glob;

fn is_refused(uri: &str) -> bool {
    ambiguity(&format!("up__{uri}")).is_some()
}

/// Whether the pattern allows the URI, and whether it restricts it.
fn verdicts(pattern: &str, uri: &str) -> (bool, bool) {
    let (pattern, item) = (Glob::new(format!("up__{pattern}")).unwrap(), format!("up__{uri}"));
    (pattern.allows(&item), pattern.restricts(&item))
}

#[test]
fn rules_apply_to_an_empty_path_and_to_both_forms_of_an_international_host() {
    for (pattern, uri) in [
        ("https://wiki.example/*", "https://wiki.example?page=pay"),
        ("https://*.example/*", "https://wiki.example:443"),
        ("https://wiki.example/?page=pay", "https://wiki.example?page=pay"),
        ("https://wiki.example?page=*", "https://wiki.example/?page=pay"),
        ("file://xn--bro-hoa/pay", "file://büro/pay"),
        ("https://büro.example/*", "https://XN--bro-hoa.example/pay"),
    ] {
        assert_eq!(verdicts(pattern, uri), (false, true), "{pattern} {uri}");
        let pattern = Glob::new(format!("up__{pattern}")).unwrap();
        assert!(!Matching::LiteralOrigins.restricts(&pattern, &format!("up__{uri}")), "{uri}");
    }
    assert_eq!(verdicts("https://wiki.example/*", "https://wiki.example.org"), (false, false));
    assert_eq!(verdicts("file://xn--bro-hoa/pay", "file://bäro/pay"), (false, false));
}

#[test]
fn ambiguous_uris_are_refused() {
    for step in [
        "../",
        "./",
        "%2e%2E/",
        ".%2e/",
        "..%2f",
        "..%5C",
        "%252e%252e/",
        "..;x/",
        "..%20/",
        ".\t./",
        "x?/../../",
        "x#/../",
        "..?",
        "%c0%ae%c0%ae/",
        "\u{ff0e}\u{ff0e}/",
        "\u{2025}\u{ff1b}/",
        "\u{ff05}2e./",
        "x%00",
    ] {
        for start in ["file:///a/", "docs://a/", "docs:a/", "a/"] {
            assert!(is_refused(&format!("{start}{step}b")), "{start}{step}b");
        }
    }
    for uri in [
        "docs:../a",
        "file:///docs//etc/a",
        "file:///docs/%2Fetc/a",
        "docs://../a",
        " file:///a",
        "file:///a ",
        r"file:///a\b",
        "https:a.example/b",
        "https:///a.example",
        "https://a.example:1@b.example/",
        "http://3221225991/",
        "file://n%C2%ADas/a",
        "file://127.1/a",
        "file://xn--rsum-bpad.pdf",
        "ftp://0x7f.0.0.1/a",
        "ftp:a.example/b",
        r"ftp://a.example\@b.example/c",
        "purge\0",
    ] {
        assert!(is_refused(uri), "{uri}");
    }
}

#[test]
fn legitimate_uris_pass_unchanged() {
    for uri in [
        "gitlab://projects/group%2fproject/files/src%2Fmain.rs",
        "https://git.example/compare/a..b?x=%2F#L1",
        "urn:isbn:0451450523",
        "mailto:ann@acme.example",
        "data:text/plain,a%0Ab",
        "Note://Ann/100%",
        "file:///My Documents/%C3%9Cber/.env",
        "file://README.md",
        "file:/a/%7Eb",
        "file://./a",
        r"file://C:\a\b",
        "file:///app/[...slug]",
        "postgres://ann@db:5432/t",
        "s3://bucket/a//b",
        "https://{host}/a{?q}",
        "file:///{+path}",
        "slack://#general",
        "http:get",
        "ftp:get",
        "file://résumé.pdf",
        "ftp://ann@192.0.2.1:2121/a",
        "file://C:/Über/a",
        r"file://C:\Über\a",
        "file://app.log.1",
    ] {
        assert!(!is_refused(uri), "{uri}");
        assert_eq!(normalize_uri(uri), uri);
        assert_eq!([verdicts(uri, uri), verdicts("*", uri)], [(true, true); 2], "{uri}");
    }
    assert_eq!(normalize_uri("FILE:///%70ay%20%31"), "file:///pay%201");
}

#[test]
fn levels_of_encoding_are_bounded() {
    let encoded = |levels: usize| format!("x:%{}20a", "25".repeat(levels - 1));
    assert!(!is_refused(&encoded(LEVELS_MAX)) && is_refused(&encoded(LEVELS_MAX + 1)));
}

#[test]
fn equivalent_spellings_match_in_both_directions() {
    for (one, other) in [
        ("file:///My Docs/Über~", "FILE://localhost/My%20D%6fcs/%c3%9cber%7e"),
        ("file:/a", "file:///a"),
        ("https://a.example/b%2fc", "HTTPS://A.Example.:0443/b%2Fc"),
        ("http://[2001:DB8:0::1]/", "http://[2001:db8::1]:/"),
    ] {
        assert_eq!([verdicts(one, other), verdicts(other, one)], [(true, true); 2], "{one}");
    }
}

#[test]
fn other_readings_restrict_but_do_not_allow() {
    for (pattern, uri) in [
        ("file:///pay/*", "file:////pay/june"),
        ("file:///pay/*", "file://host/pay/june"),
        ("file:///pay/*", "file://pay/june"),
        ("file:///pay/*", "file:pay/june"),
        ("file:///pay/*", "file:///./PAY./june"),
        ("file:///pay/*", "file:///%2570ay%2Fjune"),
        ("file:///c:/pay/*", r"file://C:\pay\june"),
        ("file:///a/../pay//*", "file:///pay/june"),
        ("db://prod/pay", "db://ann@PROD:1/pay;v=1/?a#b"),
        ("file:///C:/pay/*", "file://C:/pay/june"),
        ("file://C:/pay/*", "file:///C:/pay/june"),
        ("db://ann@prod/pay", "db://ann:@prod/pay"),
        ("db://prod/pay/", "db://prod/pay"),
        ("git://p/a%2Fb/*", "git://p/a/b/c"),
        ("pay/*", "/pay/june"),
        ("/pay/*", "./pay/june"),
        ("mailto:a@b", "MAILTO:a%40b"),
        ("https://*.a.example/*", "https://b.example/.a.example/x"),
        ("https://a.example/q?t=pay", "https://a.example/q?&t=pay&"),
        ("*.pem", "file:///key.pem?"),
        ("*.md", "file:///key.pem#.md"),
    ] {
        assert_eq!(verdicts(pattern, uri), (false, true), "{pattern} {uri}");
    }
}

#[test]
fn other_unicode_forms_restrict_but_do_not_allow() {
    for (pattern, uri) in [
        ("file:///Löhne/*", "file:///Lo\u{308}hne/june"),
        ("file:///Löhne/*", "file:///LO%25CC%2588HNE/june"),
        ("db://prod/Lo%CC%88hne", "db://prod/Löhne"),
        ("file:///pay/*", "file:///\u{ff50}ay\u{ff0f}june"),
        ("docs:한/*", "docs:\u{1112}\u{1161}\u{11ab}/a"),
        ("file://nas/pay", "file://\u{ff4e}as/pay"),
        ("Löhne.*", "Lo\u{308}hne.txt"),
    ] {
        assert_eq!(verdicts(pattern, uri), (false, true), "{pattern} {uri}");
        let pattern = Glob::new(format!("up__{pattern}")).unwrap();
        assert!(!Matching::UnnormalizedUris.restricts(&pattern, &format!("up__{uri}")), "{uri}");
    }
}

#[test]
fn different_resources_stay_apart() {
    for (pattern, uri) in [
        ("file:///pay/*", "file:///payments/a"),
        ("file:///pay/*", "file:///docs/pay/a"),
        ("file:///a%2A", "file:///ab"),
        ("*/../*", "file:///a/b"),
        ("file:///a/../*", "file:///a/b"),
        ("*%2F*", "file:///a/b"),
        ("*%2e*", "file:///a.b"),
        ("/*", "file:///a"),
        ("file:///cafe*", "file:///café"),
        ("file:///a\u{ff0a}", "file:///ab"),
        ("*\u{ff0f}*", "file:///a/b"),
        ("db://prod/pay", "db://prod/Pay"),
        ("db://prod/*", "db://test/prod/a"),
        ("db://*:*@*", "db://ann@prod/a"),
        ("db://t?id=1", "db://t?id=2"),
        ("mail://ann@acme/*", "mail://bob@acme/a"),
        ("https://a.example/*", "https://a.example:8443/a"),
    ] {
        assert_eq!(verdicts(pattern, uri), (false, false), "{pattern} {uri}");
    }
}

#[test]
fn a_suffix_neither_avoids_nor_selects_a_price() {
    let prices = |pattern| Glob::new(pattern).unwrap().prices("up__file:///film.mp4?.txt");
    assert!(prices("up__*.mp4") && !prices("up__*.txt"));
}

proptest! {
    #[test]
    fn what_matches_literally_also_restricts(
        pattern in "(file:|https:|x:)?(/|\\*|a|ü|%2f|%61|%|\\?|\\.){0,5}",
        uri in "(file:|https:|x:)?(/|a|ü|%2F|%c3|%|\\?|#|@|:|\\.){0,7}",
    ) {
        let (_, restricts) = verdicts(&pattern, &uri);
        prop_assert!(restricts || !Glob::text_matches(&pattern, &uri));
        prop_assert!(is_refused(&uri) || normalize_uri(&uri).len() <= uri.len());
    }
}
