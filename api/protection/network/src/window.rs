//! Counts the events of one address in fixed periods. A period begins with its first event.

use only1mcp_domain::model::RequestRate;

#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Window {
    end_ms: u64,
    count: u32,
    /// The count of the period before, unless a whole period has passed since.
    previous: u32,
}

impl Window {
    fn advance(&mut self, rate: RequestRate, now_ms: u64) {
        if now_ms >= self.end_ms {
            let follows = now_ms < self.end_ms.saturating_add(rate.period_ms());
            let previous = if follows { self.count } else { 0 };
            *self = Self { end_ms: now_ms.saturating_add(rate.period_ms()), count: 0, previous };
        }
    }

    pub(crate) fn add(&mut self, rate: RequestRate, now_ms: u64) {
        self.advance(rate, now_ms);
        self.count = self.count.saturating_add(1);
    }

    /// For a limit: returns the time until the next event is allowed; `None` if it is now.
    pub(crate) fn wait_ms(&mut self, limit: RequestRate, now_ms: u64) -> Option<u64> {
        self.advance(limit, now_ms);
        (self.count >= limit.count()).then(|| self.end_ms.saturating_sub(now_ms))
    }

    /// For a threshold: returns by how many events it is exceeded. The excess holds for the next period too, or a flood
    /// would get through at the start of each.
    pub(crate) fn excess(&mut self, threshold: RequestRate, now_ms: u64) -> u32 {
        self.advance(threshold, now_ms);
        self.count.max(self.previous).saturating_sub(threshold.count())
    }

    /// For an exceeded threshold: returns the pause after which it no longer is.
    pub(crate) fn pause_ms(&self, threshold: RequestRate, now_ms: u64) -> u64 {
        let next_period_ms = if self.count > threshold.count() { threshold.period_ms() } else { 0 };
        self.end_ms.saturating_add(next_period_ms).saturating_sub(now_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn three_a_second() -> RequestRate {
        "3/second".parse().unwrap()
    }

    #[test]
    fn limit_resets_at_the_end_of_its_period() {
        let (mut window, limit) = (Window::default(), three_a_second());
        for now_ms in [100, 200, 300] {
            assert_eq!(window.wait_ms(limit, now_ms), None);
            window.add(limit, now_ms);
        }
        assert_eq!(window.wait_ms(limit, 400), Some(700));
        assert_eq!(window.wait_ms(limit, 1_099), Some(1));
        assert_eq!(window.wait_ms(limit, 1_100), None);
    }

    #[test]
    fn exceeded_threshold_holds_for_one_more_period() {
        let (mut window, threshold) = (Window::default(), three_a_second());
        let mut hit = |now_ms| {
            window.add(threshold, now_ms);
            (window.excess(threshold, now_ms), window.pause_ms(threshold, now_ms))
        };
        assert_eq!([0, 0, 0].map(|now_ms| hit(now_ms).0), [0, 0, 0]);
        assert_eq!(hit(500), (1, 1_500));
        assert_eq!(hit(1_200), (1, 1_000));
        assert_eq!(hit(2_200).0, 0);
    }

    #[test]
    fn announced_pause_is_enough() {
        let (mut window, threshold) = (Window::default(), three_a_second());
        (0..9).for_each(|_| window.add(threshold, 0));
        let pause_ms = window.pause_ms(threshold, 0);
        let mut early = window;
        assert!(early.excess(threshold, pause_ms - 1) > 0);
        assert_eq!(window.excess(threshold, pause_ms), 0);
    }
}
