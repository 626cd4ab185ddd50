//! Which of Anthropic's beta flags a provider receives. Bedrock and Vertex AI reject a request with one that they do not
//! know, and agents send new flags with each release, so these presets pass only the known ones.
//! Source: LiteLLM 1.116, `anthropic_beta_headers_config.json`.

use std::collections::{BTreeMap, BTreeSet};

use crate::model::ModelPreset;

/// Stands for all flags without an entry of their own. As a replacement, it keeps the flag.
pub const ANY_FLAG: &str = "*";

const TOOL_SEARCH: (&str, &str) = ("advanced-tool-use-2025-11-20", "tool-search-tool-2025-10-19");
const ON_ALL_CLOUDS: &str = "compact-2026-01-12 computer-use-2025-01-24 computer-use-2025-11-24 context-1m-2025-08-07 \
    context-management-2025-06-27 dangerous-tool-use-2026-09-03 effort-2025-11-24 fine-grained-tool-streaming-2025-05-14 \
    thinking-binding-controls-2026-08-01 thinking-display-updates-2026-08-18 tool-search-tool-2025-10-19";
const ON_BEDROCK_AND_VERTEX: &str = "compact-2026-09-04 inline-tools-2026-09-15 mid-conversation-output-config-2026-07-01 \
    mid-conversation-tool-changes-2026-07-01";
const ON_MANTLE_AND_VERTEX: &str = "claude-code-20250219 interleaved-thinking-2025-05-14 output-128k-2025-02-19 \
    per-turn-control-2026-07-01 structured-outputs-2025-11-13 token-efficient-tools-2025-02-19 tool-examples-2025-10-29 \
    web-search-2025-03-05";
const ON_VERTEX: &str = "afk-mode-2026-01-31 extended-cache-ttl-2025-04-11 mid-conversation-system-clear-at-2026-08-21 \
    model-context-window-exceeded-2025-08-26 pdfs-2024-09-25 prompt-caching-2024-07-31 prompt-caching-scope-2026-01-05 \
    redact-thinking-2026-02-12 structured-outputs-2025-12-15 task-budgets-2026-03-13 thinking-token-count-2026-05-13 \
    token-counting-2024-11-01";
const SERVER_FALLBACK: &str = "server-side-fallback-2026-06-01";

/// Maps flags to their replacements. An empty replacement removes the flag.
pub struct BetaFlags<'a>(pub BTreeMap<&'a str, &'a str>);

impl<'a> BetaFlags<'a> {
    /// Returns the preset's table with the entries of a provider's record.
    pub fn new(preset: ModelPreset, of_record: &'a BTreeMap<String, String>) -> Self {
        let known: &[&str] = match preset {
            ModelPreset::Bedrock => &[ON_ALL_CLOUDS, SERVER_FALLBACK, ON_BEDROCK_AND_VERTEX],
            ModelPreset::BedrockMantle => &[ON_ALL_CLOUDS, SERVER_FALLBACK, ON_MANTLE_AND_VERTEX],
            ModelPreset::Vertex => {
                &[ON_ALL_CLOUDS, SERVER_FALLBACK, ON_BEDROCK_AND_VERTEX, ON_MANTLE_AND_VERTEX, ON_VERTEX]
            }
            _ => &[],
        };
        let flags = known.iter().flat_map(|list| list.split_whitespace());
        let mut table: BTreeMap<&str, &str> = flags.map(|flag| (flag, flag)).collect();
        if !known.is_empty() {
            table.extend([TOOL_SEARCH, (ANY_FLAG, "")]);
        }
        table.extend(of_record.iter().map(|(flag, replacement)| (flag.as_str(), replacement.as_str())));
        Self(table)
    }

    /// Returns the value of `anthropic-beta` for the provider, from the caller's values. It may be empty.
    pub fn apply<'s>(&'s self, values: impl IntoIterator<Item = &'s str>) -> String {
        let (mut kept, mut seen) = (Vec::new(), BTreeSet::new());
        for flag in values.into_iter().flat_map(|value| value.split(',')).map(str::trim) {
            let replacement = self.0.get(flag).or(self.0.get(ANY_FLAG)).copied();
            let flag = replacement.filter(|replacement| *replacement != ANY_FLAG).unwrap_or(flag);
            if !flag.is_empty() && seen.insert(flag) {
                kept.push(flag);
            }
        }
        kept.join(",")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn record_overrides_the_preset() {
        let sent =
            ["advanced-tool-use-2025-11-20, new-2099", "tool-search-tool-2025-10-19,effort-2025-11-24"];
        for (preset, entries, expected) in [
            (ModelPreset::Bedrock, &[][..], "tool-search-tool-2025-10-19,effort-2025-11-24"),
            (
                ModelPreset::Vertex,
                &[("new-2099", "*"), ("effort-2025-11-24", "")],
                "tool-search-tool-2025-10-19,new-2099",
            ),
            (
                ModelPreset::BedrockMantle,
                &[("*", "*")],
                "tool-search-tool-2025-10-19,new-2099,effort-2025-11-24",
            ),
            (ModelPreset::Foundry, &[("new-2099", "other"), ("*", "")], "other"),
        ] {
            let of_record = entries.iter().map(|(flag, to)| ((*flag).to_owned(), (*to).to_owned())).collect();
            assert_eq!(BetaFlags::new(preset, &of_record).apply(sent), expected, "{preset}");
        }
    }
}
