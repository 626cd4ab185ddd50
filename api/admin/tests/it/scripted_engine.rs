//! Stands in for the SQL engine, so that tests decide what a node is asked for. The text of a query is a command:
//!
//! - `scan TABLE COLUMN,… FROM_MS TO_MS [COLUMN=TEXT]` returns exactly the rows that the node sends;
//! - `killed TOTAL` ends without a response, until so many processes have;
//! - `open COUNT` opens so many scans;
//! - `rows COUNT BYTES` returns rows of one value.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use only1mcp_admin::ports::{EngineExit, EngineProcess, SqlPort};
use only1mcp_tables::protocol::{
    Cell, Event, FromEngine, Header, NextBatch, ResultRow, Rows, Scan, Start, frame,
};
use only1mcp_tables::{Batch, Vector};
use tokio::io::{self, AsyncReadExt as _, AsyncWriteExt as _, DuplexStream};

static KILLED: AtomicU32 = AtomicU32::new(0);

pub struct ScriptedEngine;

impl SqlPort for ScriptedEngine {
    fn start(&self, _: Duration) -> io::Result<EngineProcess> {
        let (node, engine) = io::duplex(64 << 10);
        let (output, input) = io::split(node);
        tokio::spawn(run(Pipe(engine)));
        Ok(EngineProcess {
            input: Box::new(input),
            output: Box::new(io::BufReader::new(output)),
            exit: Box::pin(std::future::ready(EngineExit::Killed)),
        })
    }
}

struct Pipe(DuplexStream);

impl Pipe {
    async fn send(&mut self, event: Event) -> io::Result<()> {
        self.0.write_all(&frame(&FromEngine { event: Some(event) })).await
    }

    async fn receive<M: prost::Message + Default>(&mut self) -> io::Result<M> {
        let mut bytes = vec![0; self.0.read_u32_le().await? as usize];
        self.0.read_exact(&mut bytes).await?;
        Ok(M::decode(bytes.as_slice()).unwrap())
    }
}

async fn run(mut pipe: Pipe) -> io::Result<()> {
    let Start { query, .. } = pipe.receive().await?;
    let header = Event::Header(Header::default());
    match query.split(' ').collect::<Vec<_>>()[..] {
        ["scan", table, columns, from_ms, to_ms, ref equals @ ..] => {
            let equals = equals.iter().filter_map(|pair| pair.split_once('='));
            let scan = Scan {
                table: table.into(),
                columns: columns.split(',').map(str::to_owned).collect(),
                from_ms: from_ms.parse().unwrap(),
                to_ms: to_ms.parse().unwrap_or(u64::MAX),
                equals: equals.map(|(column, text)| (column.to_owned(), text.to_owned())).collect(),
                ..Scan::default()
            };
            pipe.send(Event::Open(scan)).await?;
            pipe.send(header).await?;
            loop {
                pipe.send(Event::Next(0)).await?;
                let NextBatch { batch: Some(batch) } = pipe.receive().await? else { break };
                pipe.send(Event::Rows(rows(&batch))).await?;
            }
        }
        ["killed", total] if KILLED.load(Ordering::SeqCst) < total.parse().unwrap() => {
            KILLED.fetch_add(1, Ordering::SeqCst);
            return Ok(());
        }
        ["open", count] => {
            for id in 0..count.parse().unwrap() {
                pipe.send(Event::Open(Scan { id, table: "grants".into(), ..Scan::default() })).await?;
            }
            pipe.send(header).await?;
        }
        ["rows", count, bytes] => {
            pipe.send(header).await?;
            let (mut left, bytes): (usize, usize) = (count.parse().unwrap(), bytes.parse().unwrap());
            let row = ResultRow { cells: vec![Cell { text: (bytes > 0).then(|| "x".repeat(bytes)) }] };
            while left > 0 {
                let count = left.min((1 << 20) / (bytes + 16)).max(1);
                pipe.send(Event::Rows(Rows { rows: vec![row.clone(); count] })).await?;
                left -= count;
            }
        }
        _ => pipe.send(header).await?,
    }
    pipe.send(Event::Done(())).await
}

fn rows(batch: &Batch) -> Rows {
    let count = batch.rows as usize;
    let texts = |vector: &Vector| {
        let texts = vector.dictionary.texts().unwrap();
        let text =
            |number: i128| texts.get(number as usize).map_or_else(|| number.to_string(), ToString::to_string);
        vector.map(count, |number| number.map(text)).unwrap()
    };
    let columns: Vec<_> = batch.vectors.iter().map(texts).collect();
    let row = |row: usize| ResultRow {
        cells: columns.iter().map(|texts| Cell { text: texts[row].clone() }).collect(),
    };
    Rows { rows: (0..count).map(row).collect() }
}
