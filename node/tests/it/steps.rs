//! Tests that share one cluster between several scripts or checks. Each is a step with a result of its own, and a step
//! that fails does not hide those after it.

use std::panic::AssertUnwindSafe;

use futures_util::FutureExt as _;
use tokio::time::Instant;

/// The results of a test's steps. Dropping it fails the test if a step has failed.
#[derive(Default)]
pub struct Steps {
    failed: Vec<String>,
}

impl Steps {
    /// Runs a step, and prints its result and duration.
    pub async fn run(&mut self, name: &str, step: impl Future<Output = ()>) {
        let began = Instant::now();
        let passed = AssertUnwindSafe(Box::pin(step)).catch_unwind().await.is_ok();
        let result = if passed { "PASS" } else { "FAIL" };
        println!("step {result} [{:>5.1} s] {name}", began.elapsed().as_secs_f64());
        if !passed {
            self.failed.push(name.to_owned());
        }
    }
}

impl Drop for Steps {
    fn drop(&mut self) {
        // A second panic would abort the process before the cluster is stopped.
        if !std::thread::panicking() {
            assert!(self.failed.is_empty(), "failed steps: {}", self.failed.join(", "));
        }
    }
}

/// Runs a call of an async function as a step that is named after the function.
macro_rules! step {
    ($steps:ident, $($path:ident)::+($($argument:expr),* $(,)?)) => {
        $steps.run([$(stringify!($path)),+].join("::").as_str(), $($path)::+($($argument),*)).await
    };
}
pub(crate) use step;

#[tokio::test]
#[should_panic(expected = "failed steps: first, third")]
async fn failed_step_fails_the_test_after_all_steps_ran() {
    let mut steps = Steps::default();
    steps.run("first", async { panic!("on purpose") }).await;
    steps.run("second", async {}).await;
    steps.run("third", async { panic!("on purpose") }).await;
}
