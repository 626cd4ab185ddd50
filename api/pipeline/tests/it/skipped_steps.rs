//! Shows that skipping a step does not compile. It runs rustc itself, because the test runner runs no doctests, and
//! `compile_fail` accepts any error.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

const PRELUDE: &str = "use only1mcp_pipeline::{*, held::*, ports::*}; fn any<T>() -> T { loop {} } fn send(_: SendPermit<'_>) {}";
const PARAMETERS: &str = "<F: AnswerFormat, S: StreamFormat>(stream: OpenStream<S>, call: Admitted<'_>, format: &F, answer: Held<F::Message, Final>)";

/// Function bodies, each with the error that it must cause.
const CASES: &[(&str, Option<&str>)] = &[
    // All steps in order.
    (
        "send(call.dispatchable().await.unwrap().permit(1).await); call.release(format, answer, any()).await;",
        None,
    ),
    // A decision without the inspection.
    ("CallRequest { inspection: None, ..any() };", Some("E0639")),
    // A call without a decision, or without its approval.
    ("Admitted::new(any(), any(), any());", Some("E0624")),
    ("any::<NeedsApproval>().dispatchable();", Some("E0599")),
    // Sending too early, twice on one permit, or after the end.
    ("call.permit(1);", Some("E0599")),
    ("send(call.dispatchable().await.unwrap());", Some("E0308")),
    ("send(Default::default());", Some("E0277")),
    ("let permit = any(); send(permit); send(permit);", Some("E0382")),
    (
        "let ready = call.dispatchable().await.unwrap(); call.stop(any()).await; ready.permit(1);",
        Some("E0505"),
    ),
    // An answer without the seal and the record.
    ("answer.message;", Some("E0616")),
    ("Released { answer: 1, receipt: any(), handle: any() };", Some("E0639")),
    ("any::<Clearance>().open(answer);", Some("E0308")),
    // Settling without metering, or twice.
    ("call.handle().port.complete(any());", Some("E0616")),
    ("call.stop(any()).await; call.release(format, answer, any()).await;", Some("E0382")),
    // A chunk before the seal, past the checks, or after the end.
    ("call.pass(any());", Some("E0599")),
    ("any::<Clearance>().open(any::<Held<u8, Chunk>>());", Some("E0308")),
    ("let mut stream = stream; stream.end(any(), any()).await; stream.pass(any()).await;", Some("E0382")),
    // A later read without its checks.
    ("FollowUpPermit {};", Some("E0639")),
    ("Clearance {};", Some("E0639")),
];

#[test]
fn skipping_a_step_does_not_compile() {
    let (mut source, mut expected) = (PRELUDE.to_owned(), BTreeSet::new());
    for (line, (body, code)) in (2..).zip(CASES) {
        source += &format!("\npub async fn line_{line}{PARAMETERS} {{ {body} }}");
        expected.extend(code.map(|code| (line, code)));
    }
    let errors = compile(&source);
    let found: BTreeSet<_> = errors.lines().filter_map(line_and_code).collect();
    assert_eq!(found, expected, "{errors}");
}

/// Shape: `<anon>:3:14: error[E0639]: text`. The code is empty if the error has none.
fn line_and_code(message: &str) -> Option<(u32, &str)> {
    let (line, rest) = message.strip_prefix("<anon>:")?.split_once(':')?;
    let code = rest.split_once("error[").and_then(|(_, rest)| rest.split_once(']'));
    Some((line.parse().ok()?, code.map_or("", |(code, _)| code)))
}

/// Returns the compiler's messages.
fn compile(source: &str) -> String {
    let binary = env::current_exe().unwrap();
    let dependencies = binary.parent().unwrap();
    let mut rustc = Command::new(env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()))
        .args(["-", "--edition=2024", "--crate-type=lib", "--emit=metadata", "--error-format=short"])
        .args(["--cap-lints=allow", "--out-dir", env!("CARGO_TARGET_TMPDIR")])
        .arg(format!("-Ldependency={}", dependencies.display()))
        .arg(format!("--extern=only1mcp_pipeline={}", newest_library(dependencies).display()))
        .stdin(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    rustc.stdin.take().unwrap().write_all(source.as_bytes()).unwrap();
    String::from_utf8(rustc.wait_with_output().unwrap().stderr).unwrap()
}

/// Cargo keeps the libraries of earlier builds with other settings.
fn newest_library(directory: &Path) -> PathBuf {
    let libraries = fs::read_dir(directory).unwrap().map(Result::unwrap).filter(|entry| {
        let name = entry.file_name().to_string_lossy().into_owned();
        name.starts_with("libonly1mcp_pipeline-") && name.ends_with(".rlib")
    });
    libraries.max_by_key(|entry| entry.metadata().unwrap().modified().unwrap()).unwrap().path()
}
