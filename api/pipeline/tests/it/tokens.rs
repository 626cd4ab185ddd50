//! Compares the estimate with a real tokenizer, on texts that it was not fitted to.

use only1mcp_pipeline::estimate_tokens;

/// With their tokens in `o200k_base`.
const TEXTS: [(u64, &str); 10] = [
    (
        27,
        "The invoice for March was higher than expected, because two teams had started to summarize every support ticket. Finance asked for a daily limit.\n",
    ),
    (
        33,
        "{\"id\":4711,\"title\":\"Login fails after upgrade\",\"labels\":[\"bug\",\"urgent\"],\"assignee\":{\"name\":\"Ann Lee\"},\"closed\":false}\n",
    ),
    (
        41,
        "def total(rows: list[Row]) -> int:\n    paid = [row.amount for row in rows if row.is_paid]\n    return sum(paid) - len(paid) * FEE\n",
    ),
    (41, "date,region,orders,revenue\n2026-03-01,north,1204,18340.50\n2026-03-02,south,987,15002.75\n"),
    (
        43,
        "2026-03-01T10:15:02.113Z WARN worker-3 request to 10.0.4.17:8443 timed out after 5000 ms, retrying\n",
    ),
    (59, "7f3c9a1e-52bd-4e08-9c41-d06b8e2af573 c41d8e07b95a3f62e1d04c7a98b35f20d6e17a4c\n"),
    (
        21,
        "Die Rechnung für März war höher als erwartet, weil zwei Abteilungen jede Anfrage zusammenfassen ließen.\n",
    ),
    (
        22,
        "Счёт за март оказался выше ожидаемого, потому что две команды начали обрабатывать каждую заявку.\n",
    ),
    (30, "三月份的账单比预期高，因为两个团队开始对每张工单进行总结。财务部门要求设置每日限额。\n"),
    (36, "三月の請求額は予想より高くなりました。二つのチームがすべての問い合わせを要約し始めたためです。\n"),
];

/// Returns the text as it stands in a JSON string: in UTF-8, and in ASCII.
fn encodings(text: &str) -> [String; 2] {
    let json = serde_json::to_string(text).unwrap();
    let json = &json[1..json.len() - 1];
    let escape = |unit: u16| match u8::try_from(unit) {
        Ok(byte) if byte.is_ascii() => char::from(byte).to_string(),
        _ => format!("\\u{unit:04x}"),
    };
    [json.to_owned(), json.encode_utf16().map(escape).collect()]
}

#[test]
fn estimate_is_within_its_stated_error_at_every_length() {
    for (tokens, text) in TEXTS {
        let percent_max = if text.is_ascii() { 20 } else { 40 };
        for (json, times) in
            encodings(text).iter().flat_map(|json| [1, 13, 64, 20_000].map(|times| (json, times)))
        {
            let (estimate, real) = (estimate_tokens(&json.repeat(times)), tokens * times as u64);
            assert!(estimate.abs_diff(real) * 100 <= real * percent_max, "{estimate} for {real}: {json}");
        }
    }
}

#[test]
fn escapes_count_as_their_characters() {
    for text in TEXTS.map(|(_, text)| text).into_iter().chain(["done 🎉🎉"]) {
        let [plain, escaped] = encodings(text).map(|json| estimate_tokens(&json));
        assert_eq!(plain, escaped, "{text}");
    }
    assert_eq!(["", "a", "\\"].map(estimate_tokens), [0, 1, 1]);
}
