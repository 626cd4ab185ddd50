//! The tour of the README, `only1mcp dev --tour`, succeeds.

use crate::cluster::run;

#[tokio::test]
async fn extended_every_step_of_the_tour_succeeds() {
    let directory = tempfile::tempdir().unwrap();
    let dir = directory.path().to_str().unwrap();
    let (succeeded, output) = run(&["dev", "--tour", "--base-port", "20100", "--dir", dir]).await;
    assert!(succeeded, "{output}");
    assert!(output.contains("export PATH=") && !output.contains("has no sandbox"), "{output}");
    assert!(output.contains("No further mail was sent."), "{output}");
    assert!(
        output.contains("budget_exceeded") && output.contains("The agent was stopped at 0.00"),
        "{output}"
    );
    assert!(output.contains("Every step came out as expected."), "{output}");
}
