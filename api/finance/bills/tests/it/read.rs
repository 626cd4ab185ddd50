//! The same made-up bill in the forms in which it gets saved, and files that leave something open.

use jiff::civil::Date;
use only1mcp_bills::{Bill, DateOrder, ReadOptions};
use only1mcp_domain::money::Exact;

const ITEMS: &str = "big=1234.5 small=-0.25";

pub fn november() -> ReadOptions {
    ReadOptions {
        days: Date::new(2026, 11, 1).unwrap()..=Date::new(2026, 11, 30).unwrap(),
        model_column: None,
        cost_column: None,
        date_column: None,
        currency_column: None,
        currency: None,
        bytes_max: 1 << 20,
        decimal: None,
        date_order: None,
        usd_per_unit: None,
    }
}

pub fn in_usd() -> ReadOptions {
    ReadOptions { currency: Some("usd".into()), ..november() }
}

/// Returns the items, or the error.
pub fn read(file: impl AsRef<[u8]>, options: &ReadOptions) -> String {
    match Bill::read(file.as_ref(), options) {
        Ok(bill) => bill
            .items
            .iter()
            .map(|(item, amount)| format!("{}={amount}", item.name()))
            .collect::<Vec<_>>()
            .join(" "),
        Err(error) => error.to_string(),
    }
}

#[test]
fn layouts_and_number_formats_give_the_same_bill() {
    for file in [
        "model,cost\nbig,1000\nsmall,-0.25\nbig,234.5",
        "\u{feff}sep=;\r\nInvoice 7;;\r\n;;\r\n Model ;Cost (USD);\r\nbig;1.234,50;\r\n;;\r\nsmall;-0,25;\r\nTotal;1.234,25;\r\nThank you;;\r\n",
        "BilledCost\tSkuId\r\"$1,234.50\"\tbig\r($0.25)\tsmall\rBilledCost\tSkuId\r$ -\tbig\r",
        "line_item|amount_value|amount_currency\nbig|1.2345E+3|usd\nsmall|0.25-|usd\nbig Total|1234.5|usd",
        "model;cost_in_usd\nbig;1\u{a0}234,5000000000000004\nsmall;−,25",
        "start_time,end_time,amount_value,line_item\n1793491200,1793577600,,\n1793577600,1793664000,1234.5,big\n,,-0.25,small",
        "model,cost,total\nbig,1234.500000000000000000000000000000000000000001,\nbig,0E-6176,\nbig,0E+300,\nsmall,-25e-2,-25e-2",
        "model,cost,Invoice date\nbig,1234.5,2026-12-02\nsmall,-0.25,2027-01-14",
        "model,cost\nbig,1234.5\nTotal,1234.51\nsmall,-0.25\nTotal,-0.25",
        "model,cost\nbig,1234.5\nsmall,-0.25\nSubtotal,1234.25\nTotal due,0",
        "model,cost\nbig,1'234.50 USD\nsmall,-$.25\n",
        "model,cost\nbig,\"1,234\"\nbig,0.500\nsmall,-0.250",
    ] {
        assert_eq!(read(file, &in_usd()), ITEMS, "{file}");
    }
}

#[test]
fn encodings_of_spreadsheets_are_read() {
    let utf16: Vec<u8> = "\u{feff}model\tcost\r\nbig\t1234.5\r\nsmall\t-0.25"
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    assert_eq!(read(utf16, &in_usd()), ITEMS);
    let [model_column, cost_column] = ["Größe", "betrag"].map(|name| Some(name.to_owned()));
    let options =
        ReadOptions { model_column, cost_column, usd_per_unit: Exact::parse("1.25").ok(), ..november() };
    assert_eq!(read(b"Gr\xf6\xdfe;Betrag\r\nbig;987,60 \x80\r\nsmall;-0,20 \x80", &options), ITEMS);
}

#[test]
fn rows_outside_the_period_are_left_out() {
    for (inside, outside) in [
        ("2026-11-30T23:59:59Z", "2026-12-01T00:00:00Z"),
        ("11/03/2026", "10/31/2026"),
        ("03/11/2026 08:00", "31/10/2026 08:00"),
        ("03.11.26", "11.03.26"),
        ("\"Nov 3, 2026\"", "3-Oct-26"),
        ("2026-11", "December 2026"),
        ("46327", "46326"),
        ("20261101", "20261031"),
        ("1793491200", "1793491199"),
    ] {
        let file = format!("date,model,cost\n{inside},big,1234.5\n{outside},big,9\n,small,-0.25");
        assert_eq!(read(&file, &in_usd()), ITEMS, "{file}");
        assert_eq!(Bill::read(file.as_bytes(), &in_usd()).unwrap().rows_outside_period, 1);
    }
}

#[test]
fn what_a_file_leaves_open_is_settled_by_an_option() {
    let file = "model;cost\nbig;1.234";
    assert!(read(file, &in_usd()).starts_with("line 2: \"1.234\" can be read in two ways: pass --decimal"));
    assert_eq!(read(file, &ReadOptions { decimal: Some(','), ..in_usd() }), "big=1234");
    let file = "date,model,cost\n11/03/2026,big,1\n03/11/2026,big,2";
    assert!(read(file, &in_usd()).contains("--date-order"));
    assert_eq!(read(file, &ReadOptions { date_order: Some(DateOrder::DayFirst), ..in_usd() }), "big=2");
    assert_eq!(read(file, &ReadOptions { date_column: Some(String::new()), ..in_usd() }), "big=3");
}

#[test]
fn another_currency_is_never_taken_for_usd() {
    let converted = ReadOptions { usd_per_unit: Exact::parse("0.75").ok(), ..november() };
    for (file, expected) in [
        ("MeterName,CostInBillingCurrency,BillingCurrencyCode\nbig,10,CAD", "it is in \"CAD\""),
        ("MeterName,CostInBillingCurrency,BillingCurrency,costInUsd\nbig,10,CAD,", "it is in \"CAD\""),
        ("MeterName,CostInBillingCurrency,PricingCurrency\nbig,10,USD", "it names no currency"),
        ("model,cost,currency\nbig,10,", "it names no currency"),
        ("model,cost\nbig,10", "it names no currency"),
        ("model,cost,List price (USD)\nbig,10,12", "it names no currency"),
        ("model,Cost ($),Invoice Currency\nbig,$10,CAD", "it is in \"CAD\""),
        ("model,Cost (CZK)\nbig,10", "it is in \"CZK\""),
        ("In Canadian dollars\nmodel,cost\nbig,10", "line 1: the bill may be in other dollars"),
        ("model,cost,unit\nbig,10,Euros", "line 2: the bill may be in euros"),
        ("model,cost\nbig,10\nTotal (CAD),10", "line 3: the bill may be in CAD"),
        ("model,cost\nbig,A$10", "it is in \"AUD\""),
        ("model,cost,Währung\nbig,10,eur", "line 2: the bill may be in EUR"),
        ("All amounts in NZD\nmodel,cost\nbig,$10", "line 1: the bill may be in NZD"),
        ("model,cost\nbig,10\nPayable in £", "line 3: the bill may be in GBP"),
    ] {
        assert!(read(file, &november()).contains(expected), "{file}: {}", read(file, &november()));
        assert_eq!(read(file, &converted), "big=7.5", "{file}");
    }
    let file = "model,cost,List currency,Payment currency\nbig,10,USD,CAD";
    assert!(read(file, &november()).ends_with("choose with --currency-column"));
    assert_eq!(
        read(file, &ReadOptions { currency_column: Some("List currency".into()), ..november() }),
        "big=10"
    );
    for file in [
        "All amounts in USD\nmodel,cost\nbig,10",
        "model,Cost ($)\nbig,10",
        "model,cost\nbig,10\nTotal (USD),10",
    ] {
        assert_eq!(read(file, &november()), "big=10", "{file}");
    }
    let in_usd = in_usd();
    assert_eq!(read("MeterName,CostInBillingCurrency\nbig,10", &in_usd), "big=10");
    assert!(read("model,cost\nbig,€10", &in_usd).contains("but --currency says"));
    assert!(read("model,cost_usd\nbig,€10", &november()).contains("or cells are in \"USD\""));
    assert_eq!(
        Bill::read(b"Try our audit plan\nmodel,cost\nbig,$10", &november()).unwrap().layout.currency,
        None
    );
}

#[test]
fn compressed_parts_are_read_up_to_the_bound() {
    use std::io::Write as _;

    let part = format!("\u{feff}cost,model\n{}", "1,big\n".repeat(100));
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    encoder.write_all(part.as_bytes()).unwrap();
    let (file, bytes_max) = (encoder.finish().unwrap().repeat(2), 2 * part.len() as u64);
    assert_eq!(read(&file, &ReadOptions { bytes_max, ..in_usd() }), "big=200");
    assert!(read(&file, &ReadOptions { bytes_max: bytes_max - 1, ..november() }).starts_with("it is larger"));
    assert!(read(&file[..file.len() - 9], &november()).starts_with("it is a damaged gzip file"));
}

#[test]
fn faults_are_named_with_their_line() {
    for (file, expected) in [
        ("", "no row has headings"),
        ("what,price\nbig,1", "no row has headings"),
        ("PK\u{3}\u{4}", "it is a workbook"),
        ("model,cost\nbig,4\nbig,6\nTotal,10.02", "line 4: the rows add up to 10, not to this total"),
        ("model,cost,Invoice date\nbig,1,2026-10-31", "line 2: \"Invoice date\" is outside the period"),
        ("model,cost,Due\nbig,1,2027-01-15", "line 2: \"Due\" is outside the period"),
        ("PAR1", "it is a Parquet file"),
        ("usage_date_utc,model,output_tokens\n2026-11-01,big,7", "no row has a heading for the amount"),
        ("amount_value,amount_currency,line_item\n1,usd,", "no row names a model"),
        ("line_item,amount_currency,amount_value,project\nbig,usd,1", "line 2: it has fewer cells"),
        ("model,cost,total\nbig,1,20", "line 1: several columns could be the amount, \"cost\" and \"total\""),
        ("model,cost,Datum\nbig,1,30.11.2026\nbig,1,31.10.2026", "line 3: \"Datum\" is outside the period"),
        ("model,cost\n", "it has no rows"),
        ("model,cost,cost\nbig,1,2", "line 1: several columns"),
        ("model,cost\nbig,1\nbig,#N/A", "line 3: \"#N/A\" is not an amount"),
        ("model,cost\nbig,1\nsmall,\nbig,2", "line 3: \"\" is not an amount"),
        ("model,cost\nbig,1e99", "line 2: \"1e99\" is not an amount"),
        ("model;cost\nbig;1.5\nbig;1,5", "line 3: \"1,5\" is not an amount"),
        ("model,cost\nbig,1,5", "line 2: it has more cells"),
        ("model,cost\nbig,1\n\"big,2\nbig,3\n", "line 3: a quote is not closed"),
        ("model,cost\nbig,1\n,1", "line 3: it has only an amount"),
        ("model,cost\nbig,€1", "line 2: it is in \"EUR\": pass its exchange rate"),
        ("model,cost,currency\nbig,1,USD\nbig,1,CZK", "line 3: it is in \"CZK\", and earlier rows"),
        ("date,model,cost\nsoon,big,1", "line 2: \"soon\" is not a date"),
        ("date,model,cost\n11. Okt 2026,big,1", "line 2: \"11. Okt 2026\" is not a date"),
        ("date,model,cost\n2026-10-01,big,1", "no row has a date from 2026-11-01 to 2026-11-30"),
    ] {
        assert!(read(file, &november()).starts_with(expected), "{file}: {}", read(file, &november()));
    }
}
