//! A coding agent's request: prose, source code and JSON results, with their quotes, line breaks and non-ASCII text.

use bytes::Bytes;
use serde_json::{Value, json};

pub const MODEL: &str = "bench-model";

const LINES: [&str; 8] = [
    "The import of order # failed again last night, and the log only says \"connection reset by peer\". ",
    "Please find out why the retry does not run, and keep the public interface as it is.\n\n",
    "```python\ndef load_#(path: str) -> dict:\n    with open(path, encoding=\"utf-8\") as file:\n        return json.load(file)\n```\n",
    "\tif err != nil {\n\t\treturn fmt.Errorf(\"read row #: %w\\n\", err)\n\t}\n",
    "{\"id\": #, \"status\": \"open\", \"path\": \"C:\\\\data\\\\orders.csv\"}\n",
    "Zoë’s note from the München office — 請求書 # is still missing.\n",
    "- The worker acknowledges message # before its transaction commits, so a crash in between loses the order.\n",
    "I will read the configuration first, then run the failing test with verbose output to confirm the cause. ",
];

/// Returns a request of a little over `bytes`, in messages of about 2 KB.
pub fn request(bytes: usize) -> Bytes {
    let (mut messages, mut size, mut random) = (Vec::new(), 0, 1_usize);
    while size < bytes {
        let mut text = String::new();
        while text.len() < 2_000 {
            random = random * 48_271 % 2_147_483_647;
            text += &LINES[random % LINES.len()].replace('#', &(random % 10_000).to_string());
        }
        let role = ["user", "assistant"][messages.len() % 2];
        let message = json!({"role": role, "content": text});
        size += message.to_string().len();
        messages.push(message);
    }
    let options = json!({"include_usage": true});
    json!({"model": MODEL, "messages": messages, "max_tokens": 1_000, "stream": true, "stream_options": options})
        .to_string()
        .into()
}

pub fn messages_of(request: &[u8]) -> Value {
    serde_json::from_slice::<Value>(request).unwrap()["messages"].take()
}
