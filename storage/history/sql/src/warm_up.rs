//! Runs a typical query on a made-up row while the process waits for the real one. That maps the engine's code and
//! initializes its statics.

use std::io::{self, Cursor, Write};

use only1mcp_tables::protocol::{NextBatch, Start, frame};
use only1mcp_tables::{Batch, Vector};

const QUERY: &str =
    "SELECT tool_name, count(*), max(duration_ms) FROM calls WHERE duration_ms > 0 GROUP BY 1 ORDER BY 2";
const MEMORY_BYTES: usize = 32 << 20;

/// Makes the next query of this process start faster. It does not involve the node.
pub fn warm_up() -> io::Result<()> {
    run_sample(Box::new(io::sink()))
}

fn run_sample(output: Box<dyn Write + Send>) -> io::Result<()> {
    let batch =
        Batch { rows: 1, vectors: vec![Vector::constant_text("upstream__tool"), Vector::constant(1)] };
    let input = [
        frame(&Start { query: QUERY.to_owned(), ..Start::default() }),
        frame(&NextBatch { batch: Some(batch) }),
        frame(&NextBatch { batch: None }),
    ];
    crate::run(Box::new(Cursor::new(input.concat())), output, MEMORY_BYTES, MEMORY_BYTES)
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use only1mcp_tables::protocol::{Event, FromEngine};

    use super::*;

    #[test]
    fn sample_query_returns_its_row() {
        let ((mut reader, writer), mut output) = (io::pipe().unwrap(), Vec::new());
        run_sample(Box::new(writer)).unwrap();
        reader.read_to_end(&mut output).unwrap();
        let text = String::from_utf8_lossy(&output);
        assert!(text.contains("upstream__tool"), "{text}");
        assert!(output.ends_with(&frame(&FromEngine { event: Some(Event::Done(())) })), "{text}");
    }
}
