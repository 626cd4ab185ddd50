//! What a row of a bill charges for.

use csv::StringRecord;

use crate::columns::Columns;
use crate::table::{cell, words};

/// A row with one of these words may charge for a model, so it is never left out as another service.
const MODEL_WORDS: &str = "ai openai anthropic claude gemini bedrock foundry cognitive learning model models token tokens \
                           inference";

/// What the amounts and the layout of a bill say about a row. A recorded model is a charge, whatever they say.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Role {
    Charge,
    Tax,
    Total,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Item {
    /// The texts that may name its model, the most telling first.
    pub(crate) names: Vec<String>,
    /// The service of a cloud, if nothing in the row suggests a model.
    pub(crate) other_service: Option<String>,
    /// The provider marks it as a tax.
    pub(crate) is_tax: bool,
    pub(crate) role: Role,
}

impl Item {
    pub(crate) fn of(row: &StringRecord, columns: &Columns<'_>, role: Role) -> Self {
        let text = |column: Option<usize>| column.map(|column| cell(row, column)).unwrap_or_default();
        let mut names: Vec<String> =
            columns.names.iter().flat_map(|column| names_in(cell(row, *column))).collect();
        // The models of the AWS Marketplace share their usage types, and differ in the product.
        names.sort_by_key(|name| !name.ends_with("Bedrock Edition)"));
        let resource = text(columns.resource);
        let model =
            [":foundation-model/", ":inference-profile/"].iter().find_map(|kind| resource.split_once(kind));
        names.extend(model.map(|(_, model)| model.to_owned()));
        // Some of Azure's meters, such as `5 mini Inp`, leave the family to the product.
        if let [meter, others @ ..] = names.as_slice()
            && meter.starts_with(|c: char| c.is_ascii_digit())
            && others.iter().any(|name| name.contains("GPT"))
        {
            names.insert(1, format!("gpt {meter}"));
        }
        let service = text(columns.service);
        let suggests_model =
            |text: &str| words(text).iter().any(|word| MODEL_WORDS.split(' ').any(|known| known == word));
        let is_other = !["", "Other"].contains(&service)
            && !suggests_model(service)
            && !names.iter().any(|name| suggests_model(name));
        let is_tax = text(columns.charge_type).eq_ignore_ascii_case("tax");
        Self { names, other_service: is_other.then(|| service.to_owned()), is_tax, role }
    }

    /// Whether it charges for web searches, which providers bill apart from the models that ran them.
    pub(crate) fn is_search(&self) -> bool {
        self.name().to_ascii_lowercase().replace(['_', '-'], " ").starts_with("web search")
    }

    pub fn name(&self) -> &str {
        self.names.first().map_or("", String::as_str)
    }
}

/// CUR 2.0 has the attributes of a product as JSON in one cell.
fn names_in(text: &str) -> Vec<String> {
    match text.starts_with('{').then(|| serde_json::from_str::<serde_json::Value>(text)) {
        Some(Ok(product)) => ["model", "product_name"]
            .iter()
            .filter_map(|name| Some(product.get(name)?.as_str()?.to_owned()))
            .collect(),
        _ => Vec::from_iter((!text.trim_matches('-').is_empty()).then(|| text.to_owned())),
    }
}
