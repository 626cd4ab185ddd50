//! Conditions on paths, hosts, elements and absent fields, as calls meet them.

use only1mcp_domain::decide::{Decision, Reason};
use only1mcp_domain::model::{ArgumentCondition, IfAbsent, Quantifier, ToolRestriction, prefix_warning};
use serde_json::{Value, json};

use crate::oracle_rule_records::{acme, ann_calls, as_ann, equals, field, on, restriction};
use crate::oracle_world::World;

#[derive(Clone, Copy, PartialEq, Debug)]
enum Outcome {
    Matches,
    Differs,
    Unreadable,
}
use Outcome::*;

pub fn within(pointer: &str, directory: &str) -> ArgumentCondition {
    ArgumentCondition { within: Some(directory.to_owned()), ..field(pointer) }
}

pub fn hosts(pointer: &str, hosts: &[&str]) -> ArgumentCondition {
    ArgumentCondition { hosts: hosts.iter().map(|host| (*host).to_owned()).collect(), ..field(pointer) }
}

/// Returns how the condition of a role judges the arguments, and how that of a deny does.
fn outcomes(condition: &ArgumentCondition, arguments: &Value) -> [Outcome; 2] {
    let (calls, arguments) = (on([condition.clone()]), arguments.to_string());
    let in_role = match ann_calls(&World::of_ann([calls.clone()]).compiled(), &arguments) {
        Ok(()) => Matches,
        Err(Reason::ArgumentNotAllowed) => Differs,
        Err(Reason::ArgumentMissing) => Unreadable,
        Err(other) => panic!("{other:?}"),
    };
    let in_deny = match ann_calls(&World::of_ann([None]).denying(calls).compiled(), &arguments) {
        Ok(()) => Differs,
        Err(Reason::ExplicitDeny) => Matches,
        Err(Reason::ArgumentMissing) => Unreadable,
        Err(other) => panic!("{other:?}"),
    };
    [in_role, in_deny]
}

#[track_caller]
fn assert_values(condition: &ArgumentCondition, expected: Outcome, values: &[&str]) {
    for value in values {
        assert_eq!(outcomes(condition, &json!({"a": value})), [expected; 2], "{value:?}: {condition}");
    }
}

#[test]
fn within_normalizes_the_path() {
    let open = &within("/a", "/srv/open/");
    assert_values(open, Matches, &["/srv/open", "/srv//open/./a", "/srv/x/../open/a", "/srv/open/what?#1"]);
    assert_values(open, Differs, &["/srv/open/../b", "/srv/open//../b", "/srv/opened/a", "/srv", "/"]);
    assert_values(open, Unreadable, &["srv/open/a", "../a", "~/a", "/srv/open/%2e%2e/b", r"/srv/open/..\b"]);
    let relative = &within("/a", "docs/public");
    assert_values(relative, Matches, &["./docs/public/a"]);
    assert_values(relative, Differs, &["docs/public/../a", "docs/publication"]);
    assert_values(relative, Unreadable, &["/docs/public/a", "docs/../../docs/public/a"]);
    assert_eq!(outcomes(open, &json!({"a": ["/srv/open/a"]})), [Unreadable; 2]);
}

#[test]
fn within_reads_file_urls_as_url_parsers_do() {
    let open = &within("/a", "/srv/open");
    assert_values(open, Matches, &["file:///srv/open/a%20b"]);
    assert_values(open, Differs, &["file:///srv/open/../b"]);
    let ambiguous = [
        "file:///srv/b?/../open/a",
        "file:///srv/b#/../open/a",
        "file:///srv/open/.\t./b",
        "file:///srv/open/.\n./b",
        "file://other.example/srv/open/a",
    ];
    assert_values(open, Unreadable, &ambiguous);
}

#[test]
fn within_reads_windows_paths() {
    let drive = &within("/a", r"C:\Data");
    assert_values(drive, Matches, &[r"c:\DATA\a", "C:/Data./a", "file:///C:/Data/a"]);
    assert_values(drive, Differs, &[r"C:\Data\..\b", r"C:\Database", r"D:\Data\a"]);
    assert_values(drive, Unreadable, &[r"\Data\a", r"\:\..\Data\a", r"\\?\C:\Data\a"]);
    let share = &within("/a", r"\\files\team\open");
    assert_values(share, Matches, &[r"\\FILES\team\b\..\open\a"]);
    assert_values(share, Differs, &[r"\\files\team\open\..\b"]);
    let ambiguous = [r"\\files\team\..\open\a", r"\\files\other\..\team\open", r"\\?\UNC\files\team\open\a"];
    assert_values(share, Unreadable, &ambiguous);
}

#[test]
fn hosts_test_only_the_host() {
    let known = &hosts("/a", &["Example.com", "*.docs.example", "192.0.2.0/24", "2001:db8::1"]);
    let matching = [
        "HTTPS://EXAMPLE.COM.:8443/a",
        "https://ann:word@example.com",
        "https://a.b.docs.example/",
        "http://192.0.2.7",
        "http://[::ffff:c000:207]/",
        "http://[2001:DB8:0::1]:80",
    ];
    assert_values(known, Matches, &matching);
    let others = [
        "https://example.com@other.example/",
        "https://example.com.other.example/",
        "https://other.example/example.com",
        "https://www.example.com",
        "https://docs.example",
        "https://mydocs.example",
        "http://198.51.100.7",
    ];
    assert_values(known, Differs, &others);
    let ambiguous = [
        "example.com",
        r"https://other.example\@example.com",
        "http://3221225991",
        "http://0xc0.0.2.7",
        "http://192.0.519",
    ];
    assert_values(known, Unreadable, &ambiguous);
}

#[test]
fn wildcard_defaults_are_strict_in_roles_and_in_rules() {
    let (inside, outside) = ("/srv/a", "/etc/a");
    for (elements, paths, expected) in [
        (None, json!([inside, inside]), [Matches; 2]),
        (None, json!([inside, outside]), [Differs, Matches]),
        (None, json!({"x": outside, "y": inside}), [Differs, Matches]),
        (None, json!([outside]), [Differs; 2]),
        (None, json!([]), [Matches, Differs]),
        (None, json!(inside), [Unreadable; 2]),
        (Some(Quantifier::Every), json!([inside, outside]), [Differs; 2]),
        (Some(Quantifier::Every), json!([]), [Matches; 2]),
        (Some(Quantifier::Any), json!([outside, inside]), [Matches; 2]),
        (Some(Quantifier::Any), json!([]), [Differs; 2]),
        (Some(Quantifier::Any), json!([inside, 7]), [Unreadable; 2]),
    ] {
        let condition = ArgumentCondition { elements, ..within("/paths/*", "/srv") };
        assert_eq!(outcomes(&condition, &json!({"paths": paths})), expected, "{elements:?} {paths}");
    }
    let negated = ArgumentCondition { not: true, ..within("/edits/*/file", "/srv") };
    let edits = json!({"edits": [{"file": inside}, {"file": outside}]});
    assert_eq!(outcomes(&negated, &edits), [Differs, Matches], "`not` applies to each element");
}

#[test]
fn wildcard_skips_no_element_of_a_long_list() {
    let max = only1mcp_domain::limits::ARGUMENT_MEMBERS_MAX;
    for (count, expected) in [(max, Matches), (max + 1, Unreadable)] {
        assert_eq!(outcomes(&equals("/a/*", "x"), &json!({"a": vec!["x"; count]})), [expected; 2]);
    }
}

#[test]
fn if_absent_decides_only_for_absent_fields() {
    for (if_absent, expected) in
        [(None, Unreadable), (Some(IfAbsent::Match), Matches), (Some(IfAbsent::NoMatch), Differs)]
    {
        let condition = ArgumentCondition { if_absent, ..equals("/options/force", "true") };
        for absent in [json!(null), json!({}), json!({"options": {}}), json!({"options": {"force": null}})] {
            for not in [false, true] {
                assert_eq!(
                    outcomes(&ArgumentCondition { not, ..condition.clone() }, &absent),
                    [expected; 2],
                    "{absent}"
                );
            }
        }
        for (options, expected) in [
            (json!({"force": true}), Matches),
            (json!({"force": false}), Differs),
            (json!({"Force": true}), Unreadable),
            (json!({"force": {}}), Unreadable),
            (json!("force"), Unreadable),
        ] {
            assert_eq!(outcomes(&condition, &json!({"options": options})), [expected; 2], "{options}");
        }
    }
}

#[test]
fn refusals_name_the_condition() {
    let clause =
        |world: &World, arguments: &str| match as_ann(arguments, |request| world.compiled().decide(&request))
        {
            Decision::Deny(denial) => denial.clause.unwrap(),
            Decision::Allow(_) => panic!("{arguments} is allowed"),
        };
    let role = World::of_ann([on([equals("/mode", "read"), within("/path", "/srv")])]);
    let outside = clause(&role, r#"{"mode": "read", "path": "/etc"}"#);
    assert!(outside.contains(r#"/path is inside "/srv""#) && !outside.contains("/mode"), "{outside}");
    assert!(clause(&role, r#"{"mode": "read", "path": "a"}"#).contains("not an unambiguous path"));

    let when = on([hosts("/url", &["example.com"])]);
    let rule = ToolRestriction { when: when.clone(), ..restriction(&acme(), "r", "*") };
    let approval = ToolRestriction { everyone: true, require_approval: true, ..rule.clone() };
    let restricted = |rule| World { restrictions: vec![rule], ..World::of_ann([None]) };
    for world in [World::of_ann([None]).denying(when), restricted(rule), restricted(approval)] {
        let named = clause(&world, r#"{"url": "https://example.com"}"#);
        assert_eq!(named, "the rule applies when /url has the host example.com");
    }
}

#[test]
fn prefix_on_paths_and_urls_is_warned_of() {
    for (pointer, prefix, advice) in [
        ("/a", "/srv/", "`within`"),
        ("/a", r"C:\Data", "`within`"),
        ("/a", "file:///srv", "`within`"),
        ("/filePaths/*", "docs", "`within`"),
        ("/url", "https://example.com", "`hosts`"),
    ] {
        assert!(
            prefix_warning(pointer, prefix).is_some_and(|text| text.contains(advice)),
            "{pointer} {prefix}"
        );
    }
    for (pointer, prefix) in [("/branch", "feature/"), ("/url", "https://"), ("/url", "https://example.com/")]
    {
        assert_eq!(prefix_warning(pointer, prefix), None);
    }
}
