//! Turns another product's file into a file of records, with variables in place of secrets.

use only1mcp_domain::ids::TenantId;
use serde_json::{Map, Value};

use super::fields::Fields;
use super::found::ImportedConfig;
use super::records::{self, Records};
use super::report::Report;
use super::text::Dialect;
use super::variables::Variables;
use super::{agentgateway, clients, contextforge, litellm, parse};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Format {
    /// Claude and MetaMCP.
    Claude,
    /// Cursor and VS Code.
    Editor,
    Litellm,
    Agentgateway,
    Contextforge,
}

pub struct Import {
    found: ImportedConfig,
    records: Records,
    pub variables: Variables,
}

impl Import {
    /// `product` becomes part of the ids of roles and restrictions. Errors: a clause that quotes no value.
    pub fn read(
        format: Format,
        product: &str,
        tenant: Option<&TenantId>,
        text: &str,
    ) -> Result<Self, String> {
        let is_yaml = matches!(format, Format::Litellm | Format::Agentgateway);
        let document = if is_yaml { parse::yaml(text) } else { parse::json(text) }?;
        let (top, mut found) = (Fields::of(String::new(), document)?, ImportedConfig::default());
        match format {
            Format::Claude => clients::read(top, Dialect::Braces, &mut found),
            Format::Editor => clients::read(top, Dialect::Editor, &mut found),
            Format::Litellm => litellm::read(top, &mut found),
            Format::Agentgateway => agentgateway::read(top, &mut found),
            Format::Contextforge => contextforge::read(top, &mut found),
        }?;
        let mut variables = Variables::beside(text);
        let records = records::make(&mut found, product, tenant, &mut variables);
        Ok(Self { found, records, variables })
    }

    pub fn is_empty(&self) -> bool {
        self.records.upstreams.is_empty()
    }

    pub fn report(&self) -> Report<'_> {
        Report::new(&self.found, &self.records, &self.variables)
    }

    pub fn file(&self, product: &str, tenant: Option<&TenantId>) -> Map<String, Value> {
        self.records.file(product, tenant)
    }
}
