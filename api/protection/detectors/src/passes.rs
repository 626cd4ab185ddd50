//! The passes over one text that need no keyword. Each is made once, however many sets ask for it.

use only1mcp_domain::ids::Digest;
use only1mcp_domain::model::Detector;

use crate::matches::Match;
use crate::numbers;
use crate::upstream_secrets::UpstreamSecrets;

#[derive(Default)]
pub(crate) struct Passes {
    /// By whether cards and IBANs are wanted, because a match of one kind hides one of the other.
    numbers: [[Option<Vec<Match<'static>>>; 2]; 2],
    /// The rules of one call are compiled with the same secrets, so only the last result is kept.
    secrets: (Option<Digest>, Vec<Match<'static>>),
}

impl Passes {
    pub(crate) fn numbers(&mut self, detectors: &[Detector], text: &str) -> &[Match<'static>] {
        let [cards, ibans] =
            [Detector::PaymentCard, Detector::Iban].map(|one| usize::from(detectors.contains(&one)));
        let Some(known) = self.numbers.get_mut(cards).and_then(|row| row.get_mut(ibans)) else { return &[] };
        known.get_or_insert_with(|| {
            let mut found = Vec::new();
            numbers::find(detectors, text.as_bytes(), &mut found);
            found
        })
    }

    pub(crate) fn secrets(&mut self, secrets: &UpstreamSecrets, text: &str) -> &[Match<'static>] {
        let (searched, found) = &mut self.secrets;
        if searched.replace(secrets.digest) != Some(secrets.digest) {
            found.clear();
            secrets.find(text, found);
        }
        found
    }
}
