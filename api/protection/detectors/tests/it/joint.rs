//! Sets that search together, and the filter for many secrets, against searches without either.

use only1mcp_detectors::{DetectorSet, JointSearch, Pattern};
use only1mcp_domain::model::{Detector, Transport};
use only1mcp_domain_test_support::secrets::{ASSIGNMENTS, Generator, upstream};

use crate::found;

#[test]
fn each_set_finds_what_it_finds_alone() {
    let pattern = Pattern { name: "ticket".into(), regex: r"T-\d+".into(), keywords: Vec::new() };
    let mut sets = vec![DetectorSet::new(&[], &[pattern], &[]).unwrap()];
    for name in ["secrets", "credentials", "personal_data", "iban", "us_ssn", "secrets", "personal_data"] {
        sets.push(DetectorSet::new(&Detector::select(name), &[], &[]).unwrap());
    }
    for secret in ["x7Kq2mZp9", "x7Kq2mZp9", "Zt4Lw8Rb2"] {
        let crm =
            upstream(Transport::Http { url: "https://crm.example/mcp".into() }, &[("X-Api-Key", secret)]);
        sets.push(DetectorSet::new(&[Detector::UpstreamSecret, Detector::PaymentCard], &[], &[crm]).unwrap());
    }
    let mut generator = Generator(3);
    let mut texts = Vec::from_iter(generator.samples().into_iter().step_by(8).map(|sample| sample.text));
    texts.extend(ASSIGNMENTS.iter().step_by(8).map(|form| form.replace('§', &generator.text(12))));
    texts.push("\nname,ssn,password\nAnn,219-09-9999,x7Kq2mZp9\n\nDE89 3704 0044 0532 0130 00".into());
    texts.push("Zt4Lw8Rb2 pays with 4532 0151 1283 0366".into());
    texts.push(r#"{"type":{"coding":[{"code":"MR"}]},"value":"884512"}"#.into());
    texts.extend([serde_json::to_string(&texts.join("\n")).unwrap(), "\\".repeat(1_024)]);
    // Names of one length with the same ends are remembered in the same slot.
    texts.extend(["T_1", "T-1", "son", "ssn", "219099999", ""].map(String::from));
    let (mut joint, mut counts) = (JointSearch::new(sets.iter().enumerate()), [0; 11]);
    let label = ["mrn".to_owned()];
    for (field, labels, exempt) in
        [("", &[][..], 0), ("", &[], 3), ("ssn", &[], 1), ("son", &label, 2), ("", &label, 2)]
    {
        for text in &texts {
            let alone = sets
                .iter()
                .enumerate()
                .map(|(key, set)| (key, set.search_except(field, labels, text, &|_, _| key == exempt)));
            let alone =
                Vec::from_iter(alone.filter(|(_, one)| !one.matches.is_empty() || one.not_checked.is_some()));
            let together = joint.run(field, labels, text, &|key, _, _| key == exempt);
            assert_eq!(format!("{together:?}"), format!("{alone:?}"), "{field} {text}");
            alone.iter().for_each(|(key, one)| counts[*key] += one.matches.len());
        }
    }
    assert!(!counts.contains(&0), "{counts:?}");
}

#[test]
fn a_secret_is_found_among_many_as_among_few() {
    let mut generator = Generator(4);
    let mut secrets = vec!["x7Kq2mZp".to_owned(), "x7Kq2mZp9é4".to_owned()];
    secrets.extend((0..63).map(|_| generator.text(32)));
    let with_key = |secret: &String| {
        upstream(Transport::Http { url: "https://crm.example/mcp".into() }, &[("X-Api-Key", secret.as_str())])
    };
    let upstreams = Vec::from_iter(secrets.iter().map(with_key));
    for count in [3, 64, 65] {
        let set = DetectorSet::new(&[Detector::UpstreamSecret], &[], &upstreams[..count]).unwrap();
        for secret in &secrets[..3] {
            for gap in (0..12).map(|length| ".".repeat(length)) {
                let text = format!("{gap}{secret}{gap}{}{gap}{secret}{gap}{secret}", &secrets[2][..9]);
                assert_eq!(found(&set, &text), vec![format!("upstream_secret {secret}"); 3], "{text}");
            }
        }
    }
}
