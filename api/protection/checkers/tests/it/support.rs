//! Which entities Presidio lacks.

use only1mcp_checkers::{CheckError, SupportGap, support_request};
use only1mcp_domain::model::{Checker, CheckerType};

use crate::checker;

#[test]
fn list_is_requested_next_to_the_url() {
    for (path, language, expected) in [
        ("/analyze", "", "/supportedentities?language=en"),
        ("", "de", "/supportedentities?language=de"),
        ("/pii/analyze/?code=a/b", "a&b", "/pii/supportedentities?code=a/b&language=a%26b"),
    ] {
        let (url, language) = (format!("https://checker.example:3000{path}"), language.to_owned());
        let presidio = Checker { url, language, secret: "hush".into(), ..checker(CheckerType::Presidio) };
        let request = support_request(&presidio).unwrap();
        assert_eq!(request.uri().to_string(), format!("https://checker.example:3000{expected}"));
        assert_eq!(request.headers()["authorization"], "Bearer hush");
    }
    assert!(support_request(&checker(CheckerType::Webhook)).is_none());
}

#[test]
fn gaps_name_what_is_missing_and_explain_only_their_own_errors() {
    let presidio =
        Checker { entities: vec!["PERSON".into(), "UK_NINO".into()], ..checker(CheckerType::Presidio) };
    assert_eq!(SupportGap::of(&presidio, Ok(r#"["UK_NINO", "URL", "PERSON"]"#)), None);
    for (response, text, explains) in [
        (Ok(r#"["PERSON"]"#), "no recognizer for UK_NINO in the language en", false),
        (Ok(r#"["URL"]"#), "no recognizer for PERSON, UK_NINO in", true),
        (Ok("[]"), "no entities for the language en", true),
        (Err(CheckError::Status(500)), "no entities for the language en", true),
        (Err(CheckError::Status(404)), "responded with HTTP status 404", false),
        (Ok("<html>"), "it is not a list of names", false),
    ] {
        let gap = SupportGap::of(&presidio, response).unwrap();
        assert!(gap.warning().contains(text) && gap.affects_success(&presidio), "{gap}");
        assert_eq!(gap.clone().explain(&presidio, CheckError::Status(503)), CheckError::Status(503));
        assert_eq!(gap.explain(&presidio, CheckError::Status(500)).to_string().contains(text), explains);
    }
}

#[test]
fn single_entity_needs_no_list() {
    let presidio = Checker { entities: vec!["PERSON".into()], ..checker(CheckerType::Presidio) };
    assert!(!SupportGap::of(&presidio, Ok("")).unwrap().affects_success(&presidio));
}
