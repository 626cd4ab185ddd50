//! Measures the CPU time of a call in pairs, with and without a feature, and the confidence interval of the ratio.

use crate::common::Args;
use crate::common::cluster::Cluster;
use crate::common::load::{self, Target};

/// The number of pairs. Changes in the machine's speed affect both measurements of a pair alike.
pub const PAIRS: usize = 12;
/// The 97.5 % point of Student's t with `PAIRS - 1` degrees of freedom.
const T: f64 = 2.201;
const _: () = assert!(PAIRS == 12, "another number of pairs has another T");

pub struct Paired {
    /// The geometric mean with the feature. Units: microseconds.
    pub with: f64,
    pub without: f64,
    pub ratio: f64,
    /// The ratio lies between these with 95 % certainty.
    pub low: f64,
    pub high: f64,
}

/// A cluster, and the targets of its calls.
pub type Load<'a> = (&'a Cluster, &'a [Target]);

impl Paired {
    /// Measures all pairs, each on all nodes of a cluster together.
    pub async fn measure(what: &str, with: Load<'_>, without: Load<'_>, args: &Args) -> Self {
        let mut pairs = Vec::new();
        for number in 0..PAIRS {
            eprintln!("{what}, pair {} of {PAIRS} …", number + 1);
            // The order alternates, so that neither is always the first.
            let pair = if number % 2 == 0 {
                let first = cpu_us(with, args).await;
                (first, cpu_us(without, args).await)
            } else {
                let first = cpu_us(without, args).await;
                (cpu_us(with, args).await, first)
            };
            pairs.push(pair);
        }
        Self::of(&pairs)
    }

    fn of(pairs: &[(f64, f64)]) -> Self {
        let count = pairs.len() as f64;
        let mean = |of: &dyn Fn(&(f64, f64)) -> f64| pairs.iter().map(of).sum::<f64>() / count;
        let (with, without) = (mean(&|pair| pair.0.ln()), mean(&|pair| pair.1.ln()));
        let ratio = with - without;
        let variance = mean(&|pair| (pair.0.ln() - pair.1.ln() - ratio).powi(2)) * count / (count - 1.0);
        let half = T * (variance / count).sqrt();
        Self {
            with: with.exp(),
            without: without.exp(),
            ratio: ratio.exp(),
            low: (ratio - half).exp(),
            high: (ratio + half).exp(),
        }
    }
}

impl std::fmt::Display for Paired {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { ratio, low, high, .. } = self;
        write!(f, "{ratio:.3}, with 95 % certainty from {low:.3} to {high:.3} (the upper end counts)")
    }
}

async fn cpu_us((cluster, targets): Load<'_>, args: &Args) -> f64 {
    let sample = load::run(targets, args, &cluster.pids()).await;
    assert_eq!(sample.failed, 0, "calls failed, the first with {:?}", sample.first_failure);
    let calls = sample.latencies.count() as f64;
    eprintln!("  {:.0} calls/s", calls / sample.lasted.as_secs_f64());
    sample.cpu.as_secs_f64() * 1e6 / calls
}
