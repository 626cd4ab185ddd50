//! Interprets a witness's answer to `add-checkpoint`.
//! Source: C2SP tlog-witness, in its current and its earlier version. They differ in the answer to a fork at the size
//! that the witness signed last: 422 in the current one, 409 in the earlier one.

use only1mcp_proofs::{NoteSignature, VerifierKey};

/// A request to a witness.
#[derive(Clone, Copy, Debug)]
pub struct WitnessRequest<'a> {
    pub key: &'a VerifierKey,
    /// The checkpoint's text.
    pub text: &'a str,
    pub size: u64,
    /// The size that the witness signed last, as far as this node knows; the proof starts there. 0: none.
    pub old: u64,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum WitnessAnswer {
    Signed(NoteSignature),
    /// The witness signed this size last, which is not where the proof starts.
    MovedTo(u64),
    /// The witness signed a chain that this one does not continue.
    Forked,
    Refused(String),
}

impl WitnessRequest<'_> {
    pub fn interpret(self, status: u16, body: &str) -> WitnessAnswer {
        let refused = || WitnessAnswer::Refused(format!("it answers {status}: {}", body.trim_end()));
        match status {
            200 => self.signature(body),
            409 => match body.trim_end().parse() {
                Ok(size) if size != self.old => WitnessAnswer::MovedTo(size),
                _ if self.old == self.size => WitnessAnswer::Forked,
                _ => refused(),
            },
            // The proof fits this node's own tree, so the witness must have another one.
            422 if self.old > 0 => WitnessAnswer::Forked,
            _ => refused(),
        }
    }

    /// Finds the signature by the configured key. A witness may sign with several keys, and in formats unknown to this
    /// version.
    fn signature(self, body: &str) -> WitnessAnswer {
        let mut lines = body.lines().filter_map(|line| NoteSignature::parse(line).ok());
        let ours = lines.find(|signature| signature.verified(self.key, self.text).is_some());
        ours.map_or_else(
            || {
                WitnessAnswer::Refused(
                    "no signature in its answer is that key's over this checkpoint".to_owned(),
                )
            },
            WitnessAnswer::Signed,
        )
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_proofs::{KeyType, SigningKey};

    use super::*;

    const TEXT: &str = "only1mcp/test\n9\n";

    fn signed(name: &str, seed: u8, text: &str) -> NoteSignature {
        NoteSignature::cosignature(name, &SigningKey::from_seed([seed; 32]), text, 42)
    }

    fn interpret(old: u64, status: u16, body: &str) -> WitnessAnswer {
        let public = SigningKey::from_seed([1; 32]).public();
        let key = VerifierKey { name: "w.test".into(), of: KeyType::Cosignature, key: public };
        WitnessRequest { key: &key, text: TEXT, size: 9, old }.interpret(status, body)
    }

    #[test]
    fn signature_by_the_configured_key_is_found_among_others() {
        let ours = signed("w.test", 1, TEXT);
        let longer = NoteSignature { name: "w.test".into(), id: [6; 4], bytes: vec![7; 2_428] };
        let (renamed, other) = (signed("x.test", 1, TEXT), signed("w.test", 2, TEXT));
        let stale = signed("w.test", 1, "only1mcp/test\n8\n");
        for body in [
            format!("{ours}\n"),
            format!("{ours}\n{longer}\n{other}\n"),
            format!("{longer}\n{renamed}\n{other}\n{ours}\n"),
            format!("{stale}\n{ours}\n"),
            format!("{ours}\n{stale}\n"),
            format!("\nsomething else\n{ours}"),
        ] {
            assert_eq!(interpret(4, 200, &body), WitnessAnswer::Signed(ours.clone()), "{body}");
        }
        for body in [String::new(), format!("{renamed}\n{other}\n"), format!("{stale}\n")] {
            assert!(matches!(interpret(4, 200, &body), WitnessAnswer::Refused(_)), "{body}");
        }
    }

    #[test]
    fn fork_is_distinguished_from_another_signed_size() {
        for (old, status, body, means) in [
            (4, 409, "7\n", WitnessAnswer::MovedTo(7)),
            (4, 409, "12\n", WitnessAnswer::MovedTo(12)),
            (9, 409, "12\n", WitnessAnswer::MovedTo(12)),
            (9, 409, "0\n", WitnessAnswer::MovedTo(0)),
            (9, 422, "", WitnessAnswer::Forked),
            (4, 422, "no proof\n", WitnessAnswer::Forked),
            // By the earlier version.
            (9, 409, "9\n", WitnessAnswer::Forked),
            (9, 409, "", WitnessAnswer::Forked),
        ] {
            assert_eq!(interpret(old, status, body), means, "{old} {status} {body:?}");
        }
        for (old, status, body) in [(4, 409, "4\n"), (4, 409, ""), (0, 422, ""), (4, 404, ""), (4, 500, "x")]
        {
            assert!(
                matches!(interpret(old, status, body), WitnessAnswer::Refused(_)),
                "{old} {status} {body:?}"
            );
        }
    }
}
