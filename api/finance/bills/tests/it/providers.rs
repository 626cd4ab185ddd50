//! Sample bills with the providers' headings and naming, and made-up amounts. None needs an option.

use only1mcp_bills::{Bill, Recorded, compare};
use only1mcp_domain::money::{Exact, PicoUsd};

use crate::compare::recorded;
use crate::read::november;

/// Compares a bill with 10 USD for each model. Returns its format, its amount column, and all that does not match.
fn reconciled(file: &str, models: &[&str]) -> String {
    let bill = Bill::read(file.as_bytes(), &november()).unwrap();
    assert_eq!(bill.layout.currency.as_deref(), Some("USD"));
    let records: Vec<_> = models.iter().map(|model| recorded(model, Some("10"))).collect();
    let comparison = compare(&bill, &records, "maker", &[], Exact::parse("0").unwrap()).unwrap();
    let rows = comparison.rows.iter().filter(|row| row.status.name() != "matches");
    let rows = rows.map(|row| format!("; {} {}", row.model, row.status.name()));
    let left_out = comparison.left_out.iter().map(|(name, amount)| format!("; without {name} {amount}"));
    format!("{} {}{}", bill.layout.format, bill.layout.cost_column, rows.chain(left_out).collect::<String>())
}

#[test]
fn focus_of_several_clouds() {
    let file = "BilledCost,BillingCurrency,ChargeCategory,ChargeDescription,ChargePeriodStart,EffectiveCost,ServiceCategory,ServiceName,SkuId,Tags
10.000,USD,Usage,$0.0008 per 1K input tokens for NovaPro in US East (N. Virginia),2026-11-02T00:00:00Z,9,AI and Machine Learning,Amazon Bedrock,Q7X,NULL
10.000,USD,Usage,Azure OpenAI - gpt 4.1 Inp glbl - US East 2,2026-11-02T00:00Z,9,AI and Machine Learning,Azure AI Services,DZ1,\"{\n\"\"a\"\": 1,\n\"\"b\"\": 2}\"
10.000,USD,Usage,NULL,2026-11-02 00:00:00,9,Web,Search,lookup,NULL
3.000,USD,Usage,Crawl Total,2026-11-02 00:00:00,9,Web,Search,crawl,NULL
7.125,USD,Usage,Instance hour,2026-11-02T00:00:00Z,7,Compute,Amazon EC2,H2K,NULL";
    assert_eq!(
        reconciled(file, &["amazon.nova-pro-v1:0", "gpt-4.1", "web__lookup"]),
        "FOCUS BilledCost; Crawl Total not_recorded; without Compute 7.125"
    );
}

#[test]
fn aws_cost_and_usage_reports() {
    let legacy = "lineItem/LineItemType,lineItem/UsageStartDate,lineItem/ProductCode,lineItem/UsageType,lineItem/CurrencyCode,lineItem/UnblendedCost,lineItem/BlendedCost,product/ProductName,pricing/currency
Usage,2026-11-02T07:00:00Z,abc1,USE1-MP:USE1_InputTokenCount-Units,USD,10,9,Claude 3.5 Sonnet v2 (Amazon Bedrock Edition),USD
Usage,2026-11-02T07:00:00Z,abc2,USE1-MP:USE1_InputTokenCount-Units,USD,4,9,Claude 3 Haiku (Amazon Bedrock Edition),USD
Tax,2026-11-01T00:00:00Z,abc1,,USD,1.9,1.9,Claude 3.5 Sonnet v2 (Amazon Bedrock Edition),
Usage,2026-11-02T07:00:00Z,AmazonBedrock,USW2-Llama3-1-70B-output-tokens,USD,1.0E1,9,Amazon Bedrock,USD
Usage,2026-11-02T07:00:00Z,AmazonS3,Requests-Tier1,USD,5.0E-6,0,Amazon Simple Storage Service,USD";
    assert_eq!(
        reconciled(
            legacy,
            &["us.anthropic.claude-3-5-sonnet-20241022-v2:0", "meta.llama3-1-70b-instruct-v1:0"]
        ),
        "AWS CUR lineItem/UnblendedCost; Claude 3 Haiku (Amazon Bedrock Edition) not_recorded; without AmazonS3 0.000005; \
         without Tax 1.9"
    );
    let second = r#"line_item_currency_code,line_item_resource_id,line_item_unblended_cost,line_item_usage_start_date,line_item_usage_type,product
USD,,10,2026-11-02T07:00:00.000Z,EUC1-MP:EUC1_OutputTokenCount-Units,"{""product_name"":""Claude Sonnet 4.5 (Amazon Bedrock Edition)""}"
USD,arn:aws:bedrock:us-east-1::foundation-model/amazon.titan-embed-text-v2:0,10,2026-11-02T07:00:00.000Z,USE1-TitanEmbeddingV2-Text-input-tokens,{}"#;
    assert_eq!(
        reconciled(second, &["eu.anthropic.claude-sonnet-4-5-20250929-v1:0", "amazon.titan-embed-text-v2:0"]),
        "AWS CUR line_item_unblended_cost"
    );
}

#[test]
fn azure_exports() {
    let enterprise = "Date,MeterCategory,MeterSubCategory,MeterName,CostInBillingCurrency,BillingCurrencyCode
11/02/2026,Foundry Models,Azure OpenAI,gpt-4o-0806-Inp-glbl Tokens,10,USD
11/03/2026,Foundry Models,Azure OpenAI GPT5,5 mini outpt Gl 1M Tokens,10,USD
10/11/2026,Foundry Models,Azure OpenAI,gpt-4o-0806-Inp-glbl Tokens,6,USD
11/03/2026,Storage,Tables,Read Operations,2,USD";
    assert_eq!(
        reconciled(enterprise, &["gpt-4o", "gpt-5-mini"]),
        "Azure CostInBillingCurrency; without Storage 2"
    );
    for (header, row, column) in [
        (
            "date,meterName,billingCurrency,pricingCurrency,costInBillingCurrency,costInUsd",
            "EUR,USD,9,10",
            "costInUsd",
        ),
        ("UsageDate,Meter,CostUSD,Cost,Currency", "10,14,CAD", "CostUSD"),
        ("UsageDateTime,MeterName,PreTaxCost,Currency", "10,USD", "PreTaxCost"),
    ] {
        let file = format!("{header}\n2026-11-02,gpt 4.1 Inp regnl Tokens,{row}");
        assert_eq!(reconciled(&file, &["gpt-4.1"]), format!("Azure {column}"));
    }
    // A bill without any model does not match for lack of anything to compare.
    let other = "MeterCategory,MeterName,Cost,BillingCurrency\nStorage,Reads,2,USD";
    assert_eq!(reconciled(other, &[]), "Azure Cost; Reads not_recorded");
}

#[test]
fn openai_and_anthropic_costs() {
    let openai = r#"start_time,end_time,start_time_iso,amount_value,amount_currency,line_item,project_id
1793491200,1793577600,2026-11-01T00:00:00,,,,
1793577600,1793664000,2026-11-02T00:00:00,7.500000000000000000000000000000000,usd,"gpt-4o-2024-08-06, input",p
1793577600,1793664000,2026-11-02T00:00:00,2.5,usd,"batch api | gpt-4o-2024-08-06, output",p
1793577600,1793664000,2026-11-02T00:00:00,0E-6176,usd,"gpt-4o-2024-08-06, cached input",p"#;
    assert_eq!(reconciled(openai, &["gpt-4o"]), "OpenAI amount_value");
    let anthropic = "usage_date_utc,model,workspace,token_type,cost_usd,list_price_usd,cost_type
2026-11-02,Claude Haiku 3.5,Default,input_no_cache,10.00,11.00,token
2026-11-02,Claude Sonnet 4.5,Default,output,10.00,11.00,token
2026-11-02,--,Default,--,0.30,0.30,web_search";
    assert_eq!(
        reconciled(anthropic, &["claude-3-5-haiku-20241022", "claude-sonnet-4-5-20250929"]),
        "Anthropic cost_usd; web_search not_recorded"
    );
}

#[test]
fn aws_discount_columns_count_once() {
    let head = "line_item_line_item_type,line_item_usage_start_date,line_item_product_code,line_item_usage_type,line_item_currency_code,line_item_unblended_cost";
    let row = "2026-11-02T07:00:00Z,AmazonBedrock,USE1-Large-input-tokens,USD";
    for (columns, rows) in [
        (",line_item_net_unblended_cost,discount_total_discount", format!("Usage,{row},12.5,10,-2.5")),
        (",discount_total_discount", format!("Usage,{row},12.5,-2.5")),
        (",discount_total_discount", format!("Usage,{row},12.5,-2.5\nEdpDiscount,{row},-2.5,")),
        (",discount_total_discount", format!("Usage,{row},12.5,0\nEdpDiscount,{row},-2.5,0")),
        (",discount/EdpDiscount,discount/PrivateRateDiscount", format!("Usage,{row},12.5,-2,-0.5")),
        (",line_item_net_unblended_cost", format!("Usage,{row},10,")),
    ] {
        let outcome = reconciled(&format!("{head}{columns}\n{rows}"), &["large"]);
        assert!(!outcome.contains(';'), "{rows}: {outcome}");
    }
}

#[test]
fn azure_meter_is_never_added_to_its_family() {
    let bill = |meter: &str| {
        let row = |meter| format!("2026-11-02,Foundry Models,Azure OpenAI GPT5,{meter},10,USD");
        let head = "date,meterCategory,meterSubCategory,meterName,costInBillingCurrency,billingCurrency";
        format!("{head}\n{}\n{}", row("GPT 5 Inpt Glbl 1M Tokens"), row(meter))
    };
    assert!(!reconciled(&bill("GPT 5.5 ShortCo inp Gl 1M Tokens"), &["gpt-5", "gpt-5.5"]).contains(';'));
    for meter in
        ["5.5 ShortCo inp Gl 1M Tokens", "5 nano inp Gl 1M Tokens", "GPT 5 codex Inpt Glbl 1M Tokens"]
    {
        let outcome = reconciled(&bill(meter), &["gpt-5"]);
        assert!(outcome.ends_with("not_recorded") && !outcome.contains("; gpt-5 "), "{outcome}");
    }
}

#[test]
fn anthropic_search_rows_meet_the_searches_of_all_models() {
    let file =
        "usage_date_utc,model,workspace,api_key,usage_type,context_window,token_type,cost_usd,cost_type
2026-11-02,Large 4.5,Default,main,message,200k,output,9.00,token
2026-11-02,--,Default,main,--,--,--,1.00,web_search";
    let bill = Bill::read(file.as_bytes(), &november()).unwrap();
    let model = Recorded { search_cost: PicoUsd::parse("1").unwrap(), ..recorded("large-4-5", Some("10")) };
    let rows = compare(&bill, &[model], "anthropic", &[], Exact::parse("0").unwrap()).unwrap().rows;
    let rows: Vec<_> = rows.iter().map(|row| (&*row.model, row.status.name())).collect();
    assert_eq!(rows, [("large-4-5", "matches"), ("web_search", "matches")]);
}
