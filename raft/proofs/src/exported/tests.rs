//! Tests that the verifier names every kind of tampering with an exported file.

use std::io::Cursor;

use only1mcp_domain::audit::{
    self, AuditEvent, ChainHead, EventActor, EventKind, EventOutcome, EventResource, Severity,
};
use only1mcp_domain::hex;
use only1mcp_domain::ids::{NodeId, TenantId};
use only1mcp_domain::time::TimestampMs;

use super::format::{FORMAT, Head, Header, Line, readable};
use super::{ExportError, Report, Verification, VerifyOptions, verify};

pub fn event(number: u64) -> AuditEvent {
    AuditEvent {
        kind: EventKind::AccessGranted,
        severity: Severity::Info,
        tenant: TenantId::new(if number.is_multiple_of(2) { "acme" } else { "other" }).unwrap(),
        actor: EventActor { tenant: "acme".into(), id: format!("user-{number}"), via: "key".into() },
        impersonator: None,
        action: "tools/call".into(),
        resource: EventResource { kind: "tool".into(), id: "demo__echo".into() },
        outcome: EventOutcome::Success,
        reason: String::new(),
        call: None,
        decision: None,
        revision: None,
        node: NodeId(1),
        observed_at: TimestampMs(number),
        log_time: TimestampMs(number),
        request_id: String::new(),
        session_id: String::new(),
        ip_address: None,
        user_agent: String::new(),
        geo_location: None,
        before_state: None,
        after_state: None,
        diff: None,
        details: vec![("a".into(), "b".into())],
        personal: Vec::new(),
        signature: None,
    }
}

/// Returns a header and one line per event, where odd events are only places, and the chain's head after each event.
fn lines(count: u64) -> (Vec<String>, Vec<Head>) {
    let mut head = ChainHead::default();
    let header = Header {
        format: FORMAT.into(),
        cluster_id: "00".repeat(32),
        tenant: "acme".into(),
        start: Head::of(head),
        end_index: count,
        log_time_ms: 9,
        epoch: 2,
        frontier: Vec::new(),
    };
    let mut out = vec![serde_json::to_string(&header).unwrap()];
    let mut heads = Vec::new();
    for number in 1..=count {
        let event = event(number);
        let sealed = head.append(audit::encode(&event));
        let whole = number % 2 == 0;
        let line = Line {
            index: number,
            digest: sealed.digest.to_string(),
            hash: sealed.hash.to_string(),
            bytes: whole.then(|| hex::encode(&sealed.bytes)),
            expired: None,
            event: whole.then(|| readable(&event)),
            personal: None,
        };
        out.push(serde_json::to_string(&line).unwrap());
        heads.push(Head::of(head));
    }
    (out, heads)
}

fn check(lines: &[String], heads: &[Head]) -> Result<Report, String> {
    let text: String = lines.iter().map(|line| format!("{line}\n")).collect();
    let asked = VerifyOptions { heads: heads.to_vec(), ..VerifyOptions::default() };
    verify(Cursor::new(text), &asked).map_err(|fault| fault.to_string())
}

#[test]
fn a_valid_file_agrees_with_all_its_heads() {
    let (lines, heads) = lines(6);
    let report = check(&lines, &heads).unwrap();
    assert_eq!((report.events, report.places, report.heads), (6, 3, 6));
    assert_eq!(report.end, heads[5]);
    assert_eq!(report.epoch, 2);
    let before = lines[0].replace(",\"epoch\":2", "");
    let before: Vec<String> = [before].into_iter().chain(lines[1..].iter().cloned()).collect();
    assert_eq!(check(&before, &heads).unwrap().epoch, 1, "a file written before epochs existed");
}

#[test]
fn every_kind_of_tampering_is_named() {
    let (good, heads) = lines(6);
    type Tamper = fn(&mut Vec<String>);
    let cases: [(&str, Tamper); 9] = [
        ("event 2 was edited", |f| f[2] = f[2].replacen("75736572", "75736573", 1)),
        ("differs from its canonical bytes", |f| f[2] = f[2].replace("user-2", "user-3")),
        ("event 3 was deleted", |f| drop(f.remove(3))),
        ("event 2 was moved", |f| f.swap(2, 3)),
        ("event 2 was inserted", |f| f.insert(3, f[2].clone())),
        ("ends at event 5; 6 was promised", |f| drop(f.pop())),
        ("the chain breaks at event 3", |f| f[3] = other_digest(&f[3])),
        ("no header", |f| drop(f.remove(0))),
        ("has text but no bytes", |f| f[3] = f[3].replace('}', ",\"event\":{}}")),
    ];
    for (expected, tamper) in cases {
        let mut file = good.clone();
        tamper(&mut file);
        let fault = check(&file, &heads[..5]).unwrap_err();
        assert!(fault.contains(expected), "expected {expected:?}, got {fault:?}");
    }
}

/// Returns the line with another digest of the same length.
fn other_digest(line: &str) -> String {
    let mut line: Line = serde_json::from_str(line).unwrap();
    line.digest = "ab".repeat(32);
    serde_json::to_string(&line).unwrap()
}

#[test]
fn only_utf8_exports_are_valid_with_any_line_ends() {
    let (lines, heads) = lines(4);
    let text: String = lines.iter().map(|line| format!("{line}\r\n")).collect();
    let verified = |bytes: Vec<u8>| {
        let asked = VerifyOptions { heads: heads.clone(), ..VerifyOptions::default() };
        verify(Cursor::new(bytes), &asked).map_err(|fault| fault.to_string())
    };
    assert_eq!(verified(format!("\u{feff}{text}").into_bytes()).unwrap().end, heads[3]);
    let utf16 = std::iter::once(0xfeff).chain(text.encode_utf16()).flat_map(u16::to_le_bytes).collect();
    assert!(verified(utf16).unwrap_err().contains("save it as UTF-8"));
    let mut latin = text.into_bytes();
    let place = latin.iter().rposition(|byte| *byte == b'u').unwrap();
    latin[place] = 0xfc;
    assert!(verified(latin).unwrap_err().contains("line 5: is not UTF-8"));
}

#[test]
fn a_rewritten_chain_is_a_fork_from_a_known_head() {
    let (lines, _) = lines(4);
    let forged = Head { index: 3, hash: "11".repeat(32) };
    assert!(check(&lines, &[forged]).unwrap_err().contains("forked"));
    let later = Head { index: 9, hash: "11".repeat(32) };
    assert!(check(&lines, &[later]).unwrap_err().contains("9 was promised"));
}

#[test]
fn a_cut_line_and_a_wrong_start_are_refused() {
    let (lines, _) = lines(2);
    let mut text: String = lines.iter().map(|line| format!("{line}\n")).collect();
    text.truncate(text.len() - 5);
    let fault = verify(Cursor::new(text), &VerifyOptions::default()).unwrap_err().to_string();
    assert!(fault.contains("cut in the middle"), "{fault}");
    let mut other = lines.clone();
    other[0] = other[0].replace(&"00".repeat(32), &"22".repeat(32));
    assert!(check(&other, &[]).unwrap_err().contains("starts from"));
}

/// Verifies a file with a new verification for each step, which resumes the one before.
pub fn verify_in_steps(text: &str, asked: &VerifyOptions, events: u64) -> Result<Report, ExportError> {
    let mut verification = Verification::open(Cursor::new(text), asked)?;
    while verification.advance(events)? {
        let saved = verification.save("1");
        verification = Verification::open(Cursor::new(text), asked)?;
        assert!(verification.resume(&saved, "1")?);
    }
    verification.finish()
}

#[test]
fn a_file_of_several_chunks_is_checked_in_order() {
    let (mut lines, heads) = lines(3_000);
    let text = format!("\u{feff}{}\r\n", lines.join("\r\n"));
    assert!(text.len() > 2 << 19, "three chunks need more than {} bytes", text.len());
    let report = verify_in_steps(&text, &VerifyOptions::default(), 1_700).unwrap();
    assert_eq!((report.events, &report.end), (3_000, &heads[2_999]));
    lines[2_900] = "no JSON".to_owned();
    lines.swap(10, 2_800);
    assert!(
        check(&lines, &[]).unwrap_err().contains("line 11: event 2800 follows event 9: event 10 was moved")
    );
}

#[test]
fn a_saved_state_resumes_only_the_same_verification() {
    let (lines, heads) = lines(6);
    let (text, asked) = (lines.join("\n") + "\n", VerifyOptions::default());
    let mut first = Verification::open(Cursor::new(&text), &asked).unwrap();
    assert!(first.advance(4).unwrap());
    let saved = first.save("1");
    let resumed_at = |text: &str, asked: &VerifyOptions, saved: &str, version: &str| {
        let mut verification = Verification::open(Cursor::new(text), asked).unwrap();
        (verification.resume(saved, version).unwrap(), verification.index())
    };
    assert_eq!(resumed_at(&text, &asked, &saved, "1"), (true, 4));
    let stricter = VerifyOptions { heads: vec![heads[1].clone()], ..VerifyOptions::default() };
    for refused in [
        resumed_at(&text, &asked, &saved, "2"),
        resumed_at(&text, &stricter, &saved, "1"),
        resumed_at(&text.replace("\"log_time_ms\":9", "\"log_time_ms\":8"), &asked, &saved, "1"),
        resumed_at(&text, &asked, &saved.replace("\"events\":4", "\"events\":5"), "1"),
        resumed_at(&text, &asked, "", "1"),
    ] {
        assert_eq!(refused, (false, 0));
    }
}

#[test]
fn a_file_that_starts_at_the_highest_index_is_read_to_its_end() {
    let (lines, _) = lines(1);
    let header = lines[0].replace("\"index\":0", &format!("\"index\":{}", u64::MAX));
    let (text, asked) = (format!("{header}\n"), VerifyOptions::default());
    let mut verification = Verification::open(Cursor::new(&text), &asked).unwrap();
    assert_eq!(verification.index(), u64::MAX);
    assert!(!verification.advance(1).unwrap());
    assert!(verification.finish().is_err());
}
