//! Changes to a signed pack, and packs that a dishonest node had the cluster sign.

use only1mcp_domain::activity::PACK_ACTION;
use only1mcp_packs::{Batch, Collector, Manifest, PROOF_FILE, Pack, Recomputation, Recomputed};
use only1mcp_proofs::exported::{ExportedEvent, FORMAT, Head, Header};

use crate::samples::{CLUSTER_KEY, Sample, chain, pinned, trail};

const CALLS: &str = "events-calls.csv";

fn verify(sample: &Sample) -> Result<u64, &'static str> {
    Pack::open(sample)
        .and_then(|pack| pack.verify(&pinned(), &[]))
        .map(|proven| proven.index)
        .map_err(|fault| fault.code)
}

/// Recomputes from an export of `tenant` after the event `start`, in which the event `expired` has lost its payload.
fn recompute(sample: &Sample, tenant: &str, start: u64, expired: u64) -> Result<Recomputed, &'static str> {
    let header = Header {
        format: FORMAT.into(),
        cluster_id: String::new(),
        tenant: tenant.into(),
        start: Head { index: start, hash: String::new() },
        end_index: 7,
        log_time_ms: 3_000,
        epoch: 1,
        frontier: Vec::new(),
    };
    let pack = Pack::open(sample).unwrap();
    let mut recomputation = Recomputation::new(&pack, &header).map_err(|fault| fault.code)?;
    for (index, event) in (1_u64..).zip(trail()).filter(|(index, _)| *index > start) {
        let is_shown = index != expired && (tenant == "*" || tenant == event.tenant.as_str());
        let exported =
            ExportedEvent { index, event: is_shown.then(|| Box::new(event)), is_expired: index == expired };
        recomputation.push(&exported).map_err(|fault| fault.code)?;
    }
    recomputation.finish().map_err(|fault| fault.code)
}

fn edit_calls(sample: &mut Sample, edit: impl Fn(&mut Vec<String>)) {
    let mut lines: Vec<String> = sample.files[CALLS].lines().map(|line| format!("{line}\n")).collect();
    edit(&mut lines);
    sample.files.insert(CALLS.into(), lines.concat());
}

/// Released packs are recomputed by later binaries, so these lines must never change.
#[test]
fn tables_have_one_frozen_line_for_each_event_of_the_tenant_and_period() {
    let sample = Sample::new(2);
    assert_eq!(
        sample.files[CALLS],
        "index,time,call,actor_tenant,actor,via,impersonator,action,item,outcome,grant\n\
         2,1970-01-01T00:00:01.000Z,,acme,ann,key:k1,,tools/call,demo__echo,success,g1\n\
         6,1970-01-01T00:00:01.999Z,,acme,ann,key:k1,,tools/call,demo__echo,success,g1\n"
    );
    assert_eq!(
        sample.files["events-refusals.csv"].lines().nth(1).unwrap(),
        r#"4,1970-01-01T00:00:01.200Z,AccessDenied,acme,ann,key:k1,,tools/call,tool,"'=cmd()\n9,forged",success,,"{""grant"":""g1"",""seal_mode"":""journaled""}""#
    );
    let calls = sample.manifest.tables.iter().find(|table| table.name == "events-calls").unwrap();
    assert_eq!((calls.rows, calls.index_range), (2, Some((2, 6))));
    let gaps: Vec<&str> = sample.manifest.gaps.iter().map(|gap| gap.kind.as_str()).collect();
    assert_eq!(gaps, ["lost_events", "journaled_calls", "unmonitored"]);
}

#[test]
fn restore_after_the_period_is_a_gap_and_later_events_are_no_rows() {
    let mut manifest = Manifest {
        to_ms: 1_100,
        last_index: 2,
        gaps: Vec::new(),
        tables: Vec::new(),
        ..Sample::new(2).manifest
    };
    let mut collector = Collector::new(&manifest);
    assert!(collector.push(Batch::of(&manifest, &chain(&trail())[1..], |_| None)).is_empty());
    drop(collector.finish(&mut manifest));
    assert_eq!(manifest.gaps[0].kind, "lost_events");
    assert_eq!(manifest.tables.iter().map(|table| table.rows).sum::<u64>(), 1);
}

#[test]
fn honest_pack_verifies_and_is_recomputed() {
    let sample = Sample::new(2);
    assert_eq!(verify(&sample), Ok(8));
    assert_eq!(recompute(&sample, "*", 0, 0), Ok(Recomputed { rows: 3, expired_rows: 0, hidden_events: 0 }));
    assert_eq!(
        recompute(&sample, "acme", 0, 0),
        Ok(Recomputed { rows: 3, expired_rows: 0, hidden_events: 2 })
    );
    assert_eq!(recompute(&sample, "*", 0, 2), Ok(Recomputed { rows: 2, expired_rows: 1, hidden_events: 1 }));
    assert_eq!(recompute(&sample, "other", 0, 0), Err("NOT_COVERED"));
}

#[test]
fn tampered_pack_is_refused() {
    type Tamper = fn(&mut Sample);
    let cases: [(&str, Tamper); 8] = [
        ("PACK_EDITED", |sample| edit_calls(sample, |lines| lines.truncate(2))),
        ("PACK_EDITED", |sample| drop(sample.files.remove(CALLS))),
        ("PACK_EDITED", |sample| drop(sample.files.insert("summary.txt".into(), "All is well.".into()))),
        ("PACK_EDITED", |sample| {
            edit_calls(sample, |lines| lines.truncate(2));
            sample.write_manifest();
        }),
        ("PACK_EDITED", |sample| {
            sample.manifest.gaps.clear();
            sample.write_manifest();
        }),
        ("NOT_A_PACK", |sample| drop(sample.files.remove(PROOF_FILE))),
        // Any reader can put a hash into the event of a query.
        ("NOT_A_PACK", |sample| sample.sign(CLUSTER_KEY, "audit.export")),
        ("QUORUM_MISSING", |sample| sample.sign(CLUSTER_KEY + 1, PACK_ACTION)),
    ];
    let honest = Sample::new(2);
    for (case, (code, tamper)) in cases.into_iter().enumerate() {
        let mut sample = honest.clone();
        tamper(&mut sample);
        assert_eq!(verify(&sample), Err(code), "case {case}");
    }
}

#[test]
fn recomputation_finds_forged_rows_under_a_valid_signature() {
    type Forge = fn(&mut Vec<String>);
    let cases: [(&str, Forge); 8] = [
        ("ROW_DROPPED", |lines| drop(lines.remove(1))),
        ("ROW_DROPPED", |lines| lines.truncate(2)),
        ("ROW_CHANGED", |lines| lines[2] = lines[2].replace("ann", "bob")),
        ("ROW_CHANGED", |lines| lines[0] = lines[0].replace("actor,via", "via,actor")),
        ("ROW_ADDED", |lines| lines.insert(2, lines[1].clone())),
        ("ROW_ADDED", |lines| lines.insert(2, lines[1].replacen('2', "3", 1))),
        ("ROW_ADDED", |lines| lines.push(lines[1].replacen('2', "7", 1))),
        ("ROW_ADDED", |lines| lines.push(lines[1].replacen('2', "99", 1))),
    ];
    let honest = Sample::new(2);
    for (case, (code, forge)) in cases.into_iter().enumerate() {
        let mut sample = honest.clone();
        edit_calls(&mut sample, forge);
        sample.sign(CLUSTER_KEY, PACK_ACTION);
        assert_eq!(verify(&sample), Ok(8), "case {case}");
        assert_eq!(recompute(&sample, "acme", 0, 0), Err(code), "case {case}");
    }
}

#[test]
fn narrowed_index_range_hides_no_event() {
    let sample = Sample::new(4);
    assert_eq!(recompute(&sample, "acme", 0, 0), Err("ROW_DROPPED"));
    assert_eq!(recompute(&sample, "acme", 3, 0), Err("NOT_COVERED"));
}
