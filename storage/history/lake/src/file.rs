//! Collects batches of rows, and encodes them as one file with one row group.

use std::sync::Arc;

use only1mcp_tables::{Batch, Table, Vector};
use parquet::basic::Compression;
use parquet::column::writer::{ColumnWriter, ColumnWriterImpl};
use parquet::data_type::{ByteArray, DataType};
use parquet::errors::{ParquetError, Result};
use parquet::file::properties::WriterProperties;
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::parser::parse_message_type;

use crate::schema::message;

/// A file ends with the batch that reaches either size. They limit the memory of a run.
const FILE_ROWS: u64 = 500_000;
const FILE_TEXT_BYTES: usize = 32 << 20;
/// What a text takes besides its bytes while it is encoded.
const TEXT_OVERHEAD_BYTES: usize = 24;

pub struct ParquetFile {
    table: &'static Table,
    batches: Vec<Batch>,
    rows: u64,
    text_bytes: usize,
}

impl ParquetFile {
    pub fn new(table: &'static Table) -> Self {
        Self { table, batches: Vec::new(), rows: 0, text_bytes: 0 }
    }

    /// Adds rows, which must have the table's [exported columns](crate::exported_columns).
    pub fn push(&mut self, batch: Batch) {
        let dictionaries = batch.vectors.iter().map(|vector| &vector.dictionary);
        self.text_bytes +=
            dictionaries.map(|texts| TEXT_OVERHEAD_BYTES * texts.len() + texts.joined().len()).sum::<usize>();
        self.rows += batch.rows;
        self.batches.push(batch);
    }

    pub fn rows(&self) -> u64 {
        self.rows
    }

    pub fn is_full(&self) -> bool {
        self.rows >= FILE_ROWS || self.text_bytes >= FILE_TEXT_BYTES
    }

    /// Errors: a batch does not fit the table.
    pub fn encode(self) -> Result<Vec<u8>> {
        let schema = Arc::new(parse_message_type(&message(self.table))?);
        let properties = WriterProperties::builder().set_compression(Compression::SNAPPY).build();
        let mut file = SerializedFileWriter::new(Vec::new(), schema, Arc::new(properties))?;
        if self.rows == 0 {
            return file.into_inner();
        }
        let (mut group, mut position) = (file.next_row_group()?, 0);
        while let Some(mut column) = group.next_column()? {
            for batch in &self.batches {
                let vector = batch.vectors.get(position).ok_or_else(malformed)?;
                write_vector(column.untyped(), vector, usize::try_from(batch.rows)?)?;
            }
            column.close()?;
            position += 1;
        }
        group.close()?;
        file.into_inner()
    }
}

fn malformed() -> ParquetError {
    ParquetError::General("a batch of rows does not fit its table".to_owned())
}

fn write_vector(writer: &mut ColumnWriter<'_>, vector: &Vector, rows: usize) -> Result<()> {
    let numbers = vector.map(rows, |number| number).map_err(|_| malformed())?;
    match writer {
        ColumnWriter::BoolColumnWriter(writer) => write(writer, &numbers, |number| Some(number != 0)),
        ColumnWriter::Int64ColumnWriter(writer) => write(writer, &numbers, |number| number.try_into().ok()),
        ColumnWriter::FixedLenByteArrayColumnWriter(writer) => {
            write(writer, &numbers, |number| Some(number.to_be_bytes().to_vec().into()))
        }
        ColumnWriter::ByteArrayColumnWriter(writer) => {
            let texts = vector.dictionary.texts().map_err(|_| malformed())?;
            let texts: Vec<ByteArray> = texts.into_iter().map(ByteArray::from).collect();
            write(writer, &numbers, |number| texts.get(usize::try_from(number).ok()?).cloned())
        }
        _ => Err(malformed()),
    }
}

fn write<T: DataType>(
    writer: &mut ColumnWriterImpl<'_, T>,
    numbers: &[Option<i128>],
    convert: impl Fn(i128) -> Option<T::T>,
) -> Result<()> {
    let values: Option<Vec<T::T>> = numbers.iter().flatten().copied().map(convert).collect();
    let definitions: Vec<i16> = numbers.iter().map(|number| number.is_some().into()).collect();
    writer.write_batch(&values.ok_or_else(malformed)?, Some(&definitions), None).map(drop)
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use only1mcp_domain::ids::{PrincipalId, TenantId};
    use only1mcp_domain::model::{Principal, PrincipalKind};
    use only1mcp_tables::{BatchBuilder, PRINCIPALS, TABLES};
    use parquet::file::reader::{FileReader as _, SerializedFileReader};

    use super::*;
    use crate::exported_columns;

    fn rows(file: ParquetFile) -> Vec<String> {
        let reader = SerializedFileReader::new(Bytes::from(file.encode().unwrap())).unwrap();
        reader.get_row_iter(None).unwrap().map(|row| row.unwrap().to_string()).collect()
    }

    fn principals(ids: &[&str]) -> Batch {
        let columns = exported_columns(&PRINCIPALS).filter_map(|column| PRINCIPALS.position(column.name));
        let mut batch = BatchBuilder::new(&columns.collect::<Vec<_>>()).unwrap();
        for id in ids {
            batch.push(&Principal {
                tenant: TenantId::system(),
                id: PrincipalId::new(id).unwrap(),
                kind: PrincipalKind::Person,
                display_name: String::new(),
                email: String::new(),
                personal: None,
                projects: Vec::new(),
                attributes: Default::default(),
                enabled: true,
                created_at: Default::default(),
                updated_at: Default::default(),
            });
        }
        batch.finish()
    }

    #[test]
    fn batches_with_their_own_dictionaries_become_one_file() {
        let mut file = ParquetFile::new(&PRINCIPALS);
        file.push(principals(&["a", "b"]));
        file.push(principals(&["c"]));
        let ids: Vec<String> =
            rows(file).iter().map(|row| row.split('"').nth(1).unwrap().to_owned()).collect();
        assert_eq!(ids, ["a", "b", "c"]);
    }

    #[test]
    fn every_table_can_be_empty() {
        assert!(TABLES.into_iter().all(|table| rows(ParquetFile::new(table)).is_empty()));
    }

    #[test]
    fn file_is_full_at_its_number_of_rows() {
        let mut file = ParquetFile::new(&PRINCIPALS);
        file.push(Batch { rows: FILE_ROWS - 1, vectors: Vec::new() });
        assert!(!file.is_full());
        file.push(principals(&["a"]));
        assert!(file.is_full());
        assert!(file.encode().is_err(), "the first batch has no columns");
    }
}
