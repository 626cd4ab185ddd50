//! Generates what tools read and write: prose, source code, logs and JSON. It is the same in every run. It has no secret,
//! but it has the digits, labels, escapes and URLs at which detectors look more closely, and a few email addresses.

use serde_json::json;

const NOUNS: &str = "order invoice customer shipment account contract report queue worker request release schema index \
    warehouse payment refund ticket review branch session forecast supplier region quota message batch cache policy";
const WORDS: &str = "the the the a of of to to and and in is was for that with on as it not be by from after before when \
    we they should could still only again failed returns changed needs approved delayed missing expected previous \
    yesterday because however manually configuration migration timeout deployment key token number address team's";

// `§` stands for a noun, `~` for some words, `#` for a number, `^` for two digits, and `¤` for eight hexadecimal digits.
const PROSE: [&str; 8] = [
    "The § ~, ~ § ~. ",
    "Since 2026-03-^, ~ # § records ~. ",
    "Please check why ~ \"§ ~\" ~.\n\n",
    "- Each § ~ `§_§` ~\n",
    "See https://wiki.example.com/§/#?q=§%20§&page=^ ~. ",
    "It ~ (^,4^.^ EUR, or ^ %) ~. ",
    "Zoë’s § from München — ~. ",
    "Our § ~; ~ § ~.\n",
];
const CODE: [&str; 6] = [
    "def load_§(§_id: int, limit=#) -> dict:\n    \"\"\"Returns ~.\"\"\"\n    return client.get(f\"/§/{§_id}\").json()\n\n",
    "\tif err := §.Update(ctx, §); err != nil {\n\t\treturn fmt.Errorf(\"~: %w\\n\", err)\n\t}\n",
    "  const § = await §s.filter((item) => item.§ > # && !item.§);\n",
    "    // Note: ~ § ~.\n",
    "SELECT §_id, count(*) FROM §s WHERE status = '§' GROUP BY 1 LIMIT #;\n",
    "2026-03-^T14:^:^Z INFO §::§ trace=¤¤ took=#ms ~\n",
];
const RECORDS: [&str; 3] = [
    "{\"id\":#,\"type\":\"§\",\"title\":\"~\",\"total\":#.^,\"created_at\":\"2026-04-^T09:^:^Z\",\"closed\":false}\n",
    "{\n  \"§_id\": \"¤-a1^-4c^-9e^-f0^¤\",\n  \"labels\": [\"§\", \"§\"],\n  \"body\": \"~\\n~\",\n  \"parent\": null\n}\n",
    "{\"sha\":\"¤¤¤¤¤\",\"path\":\"src/§/§.ts\",\"url\":\"https://git.example.com/§/pull/#\",\"message\":\"~\"}\n",
];
const CONTACT: &str = "Ask maria.§@northwind-traders.com ~.\n";
const SECTION_BYTES: usize = 600;
const SECTIONS_PER_CONTACT: usize = 30;

pub struct Generator {
    state: u64,
    nouns: Vec<&'static str>,
    words: Vec<&'static str>,
}

impl Generator {
    pub fn new() -> Self {
        Self { state: 1, nouns: NOUNS.split(' ').collect(), words: WORDS.split(' ').collect() }
    }

    /// Returns a text that takes a little over `bytes` as a JSON string.
    pub fn text(&mut self, bytes: usize) -> String {
        let (mut text, mut size) = (String::new(), 0);
        while size < bytes {
            let templates = [PROSE.as_slice(), &CODE, &RECORDS][self.below(3)];
            let end = bytes.min(size + SECTION_BYTES);
            let mut contact = (self.below(SECTIONS_PER_CONTACT) == 0).then_some(CONTACT);
            while size < end {
                let template = contact.take().unwrap_or(templates[self.below(templates.len())]);
                let line = self.fill(template);
                size += json!(line).to_string().len() - 2;
                text.push_str(&line);
            }
        }
        text
    }

    fn fill(&mut self, template: &str) -> String {
        let expand = |character: char| match character {
            '§' => {
                let at = self.below(self.nouns.len());
                self.nouns[at].to_owned()
            }
            '~' => (0..3 + self.below(6)).map(|_| self.word()).collect::<Vec<_>>().join(" "),
            '#' => (self.below(100_000) >> self.below(12)).to_string(),
            '^' => (10 + self.below(19)).to_string(),
            '¤' => format!("{:04x}{:04x}", self.below(1 << 16), self.below(1 << 16)),
            other => other.to_string(),
        };
        template.chars().map(expand).collect()
    }

    fn word(&mut self) -> &'static str {
        let at = self.below(self.words.len());
        self.words[at]
    }

    fn below(&mut self, bound: usize) -> usize {
        self.state = self.state * 48_271 % 2_147_483_647;
        usize::try_from(self.state).unwrap() % bound
    }
}
