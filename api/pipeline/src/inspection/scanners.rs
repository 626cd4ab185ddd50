//! Compiles inspection rules, and compiles them again when the secrets that they search for are rotated.

use std::sync::Arc;

use arc_swap::ArcSwapOption;
use only1mcp_domain::decide::ActiveRule;
use only1mcp_domain::model::{Detector, InspectionRule, Upstream};
use only1mcp_inspection::Scanner;
use parking_lot::Mutex;

use super::examine::on_other_thread;
use crate::Pipeline;
use crate::ports::CallerInfo;

#[derive(Default)]
struct Prepared {
    /// The scanner, and the last generation of secrets for which it is valid.
    scanner: ArcSwapOption<(Arc<Scanner>, u64)>,
    compiling: Mutex<()>,
}

impl Prepared {
    fn of(rule: &ActiveRule) -> Option<&Self> {
        rule.prepared(|_| Self::default())
    }

    fn get(&self, generation: u64) -> Option<Arc<Scanner>> {
        self.scanner
            .load()
            .as_deref()
            .filter(|(_, last)| generation <= *last)
            .map(|(scanner, _)| scanner.clone())
    }

    fn compile(&self, rule: &InspectionRule, upstreams: &[Arc<Upstream>], generation: u64) -> Arc<Scanner> {
        let _alone = self.compiling.lock();
        self.get(generation).unwrap_or_else(|| {
            let scanner = Arc::new(Scanner::new(rule, upstreams));
            let has_secrets =
                rule.detectors.iter().any(|name| Detector::select(name).contains(&Detector::UpstreamSecret));
            self.scanner
                .store(Some(Arc::new((scanner.clone(), if has_secrets { generation } else { u64::MAX }))));
            scanner
        })
    }
}

/// The first call under a rule compiles it, on another thread.
pub(super) async fn compiled(
    pipeline: &Pipeline,
    caller: &CallerInfo,
    rules: &[Arc<ActiveRule>],
) -> Option<Arc<[Arc<Scanner>]>> {
    // Read before the upstreams, so that they are at least as new.
    let generation = pipeline.host.secrets_generation();
    let ready = |rule: &Arc<ActiveRule>| {
        let prepared = Prepared::of(rule)?;
        let trivial =
            || (!rule.record.scans_values()).then(|| prepared.compile(&rule.record, &[], generation));
        prepared.get(generation).or_else(trivial)
    };
    if let Some(scanners) = rules.iter().map(ready).collect() {
        return Some(scanners);
    }
    let (rules, upstreams) = (rules.to_vec(), pipeline.host.upstreams(&caller.tenant));
    let compile = move || -> Option<Arc<[Arc<Scanner>]>> {
        rules
            .iter()
            .map(|rule| Some(Prepared::of(rule)?.compile(&rule.record, &upstreams, generation)))
            .collect()
    };
    Box::pin(on_other_thread(compile)).await.flatten()
}
