//! Turns a spreadsheet of people or attributions into records. An empty cell keeps the stored value, and `-` clears it.

use std::collections::BTreeMap;

use only1mcp_bills::Sheet;
use only1mcp_domain::model::AttributionTarget;
use only1mcp_files::{DesiredRecord, Document, Position};
use only1mcp_proto::{admin as pb, model as m};
use tonic::Status;

use crate::AdminClient;

const ERRORS_MAX: usize = 20;
const ATTRIBUTE_PREFIX: &str = "attribute:";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Roster {
    /// Creates and changes people, with their cost centers and teams.
    People,
    /// Sets cost centers and teams, also of groups, projects and keys.
    Attributions,
}

impl Roster {
    /// Returns the columns. Each has its name first, and then the other headings that mean it.
    fn columns(self) -> Vec<&'static [&'static str]> {
        let shared: [&[&str]; 4] = [
            &["id", "principal", "userid"],
            &["email", "emailaddress", "mail", "workemail"],
            &["costcenter", "costcentre"],
            &["team"],
        ];
        let own: &[&[&str]] = match self {
            Self::People => &[
                &["name", "displayname", "fullname"],
                &["firstname", "givenname"],
                &["lastname", "surname"],
                &["projects"],
                &["enabled", "active"],
            ],
            Self::Attributions => &[&["group"], &["project"], &["key"]],
        };
        [&shared, own].concat()
    }

    fn required(self) -> Vec<&'static str> {
        let names_subject =
            |column: &&[&str]| matches!(column, ["id" | "email" | "group" | "project" | "key", ..]);
        self.columns().into_iter().filter(names_subject).flatten().copied().collect()
    }
}

/// The cells of a row that are not empty, by the names of their columns.
struct Row<'r>(BTreeMap<&'r str, &'r str>);

impl Row<'_> {
    fn get(&self, column: &str) -> Option<&str> {
        self.0.get(column).map(|cell| if *cell == "-" { "" } else { cell })
    }

    fn set(&self, column: &str, field: &mut String) {
        // A spreadsheet drops the leading zeros of a number.
        let is_same = |cell: &&str| !cell.is_empty() && field.trim_start_matches('0') == *cell;
        if let Some(cell) = self.get(column).filter(|cell| !is_same(cell)) {
            cell.clone_into(field);
        }
    }

    /// Returns a cell that a spreadsheet made of a failed formula, such as `#N/A`, or of a long number.
    fn damaged(&self) -> Option<&str> {
        let is_error = |cell: &str| cell.starts_with('#') && (cell.ends_with(['!', '?']) || cell == "#N/A");
        let is_rounded = |cell: &str| cell.contains("E+") && cell.replace(',', ".").parse::<f64>().is_ok();
        self.0.values().copied().find(|cell| is_error(cell) || is_rounded(cell))
    }
}

#[derive(Default)]
struct Stored {
    tenant: String,
    people: BTreeMap<String, m::Principal>,
    /// In lower case.
    ids_by_email: BTreeMap<String, Vec<String>>,
    attributions: BTreeMap<String, m::Attribution>,
}

impl AdminClient {
    /// Reads a CSV file, and merges its rows with the stored records.
    pub async fn read_roster(
        &self,
        roster: Roster,
        tenant: &str,
        file: &str,
        bytes: &[u8],
    ) -> Result<Document, Status> {
        let invalid = |problem: String| Status::invalid_argument(format!("{file}: {problem}"));
        let sheet = Sheet::read(bytes, &roster.required()).map_err(invalid)?;
        let (columns, remarks) = name_columns(roster, &sheet).map_err(invalid)?;
        let has = |name: &str| columns.iter().any(|column| column == name);
        let (mut stored, attributes_costs) =
            (Stored { tenant: tenant.to_owned(), ..Stored::default() }, has("costcenter") || has("team"));
        if roster == Roster::Attributions && !attributes_costs {
            return Err(invalid("it has no column cost center or team".to_owned()));
        }
        for (kind, is_needed) in
            [("principal", roster == Roster::People || has("email")), ("attribution", attributes_costs)]
        {
            if is_needed {
                let request = pb::ListRecordsRequest {
                    kind: kind.to_owned(),
                    tenant: tenant.to_owned(),
                    ..Default::default()
                };
                self.list_all(request)
                    .await?
                    .into_iter()
                    .filter_map(|known| known.record?.kind)
                    .for_each(|record| stored.add(record));
            }
        }
        let (mut records, mut lines, mut errors) = (Vec::new(), BTreeMap::new(), Vec::new());
        for (line, cells) in &sheet.rows {
            let named =
                columns.iter().zip(cells).filter(|(column, cell)| !column.is_empty() && !cell.is_empty());
            let row = Row(named.map(|(column, cell)| (column.as_str(), cell.as_str())).collect());
            match stored.records(roster, &row).map(|(subject, kinds)| (lines.insert(subject, line), kinds)) {
                Ok((None, kinds)) => records.extend(kinds.into_iter().map(|kind| {
                    let at = Position { line: *line, column: 1 };
                    let is_omitted =
                        matches!(kind, pb::record::Kind::Principal(_)) && row.get("enabled").is_none();
                    let keep = Vec::from_iter(is_omitted.then(|| "enabled".to_owned()));
                    DesiredRecord {
                        keep,
                        ..DesiredRecord::new(pb::Record { kind: Some(kind) }, file.into(), at)
                    }
                })),
                Ok((Some(earlier), _)) => {
                    errors.push(format!("line {line} names the same as line {earlier}"))
                }
                Err(problem) => errors.push(format!("line {line} {problem}")),
            }
        }
        if errors.len() > ERRORS_MAX {
            let more = errors.split_off(ERRORS_MAX).len();
            errors.push(format!("and {more} more"));
        }
        match errors.is_empty() {
            true => Ok(Document { records, remarks, ..Document::default() }),
            false => Err(invalid(errors.join("; "))),
        }
    }
}

/// Returns the name of each column, which is empty if it is not read, and a remark about those.
fn name_columns(roster: Roster, sheet: &Sheet) -> Result<(Vec<String>, Vec<String>), String> {
    let (mut names, mut ignored) = (Vec::<String>::new(), Vec::new());
    for (heading, key) in &sheet.header {
        let known = roster.columns().into_iter().find(|column| column.contains(&key.as_str()));
        let name = match known.and_then(<[_]>::first) {
            Some(name) => name,
            None if roster == Roster::People && heading.starts_with(ATTRIBUTE_PREFIX) => heading.as_str(),
            None => "",
        };
        if !name.is_empty() && names.iter().any(|earlier| earlier == name) {
            return Err(format!(
                "the column {heading:?} means the same as an earlier one: remove one of them"
            ));
        }
        ignored.extend((name.is_empty() && !heading.is_empty()).then(|| format!("{heading:?}")));
        names.push(name.to_owned());
    }
    let remark =
        (!ignored.is_empty()).then(|| format!("these columns are not imported: {}", ignored.join(", ")));
    Ok((names, remark.into_iter().collect()))
}

impl Stored {
    fn add(&mut self, record: pb::record::Kind) {
        match record {
            pb::record::Kind::Principal(person) => {
                self.ids_by_email.entry(person.email.to_lowercase()).or_default().push(person.id.clone());
                self.people.insert(person.id.clone(), person);
            }
            pb::record::Kind::Plain(m::PlainRecord {
                kind: Some(m::plain_record::Kind::Attribution(one)),
            }) => {
                self.attributions.insert(one.id.clone(), one);
            }
            _ => {}
        }
    }

    /// Returns what the row is about, and its records.
    fn records(&self, roster: Roster, row: &Row<'_>) -> Result<(String, Vec<pb::record::Kind>), String> {
        if let Some(cell) = row.damaged() {
            return Err(format!("has {cell}: repair that formula, or format its column as text"));
        }
        let (subject, person) = match roster {
            Roster::People => {
                self.person(row).map(|person| (format!("principal/{}", person.id), Some(person)))?
            }
            Roster::Attributions => (self.subject(row)?, None),
        };
        let id = AttributionTarget::parse(&subject).and_then(AttributionTarget::id);
        let stored = id.and_then(|id| self.attributions.get(id.as_str()));
        let mut attribution = m::Attribution {
            tenant: self.tenant.clone(),
            id: subject.clone(),
            ..stored.cloned().unwrap_or_default()
        };
        row.set("costcenter", &mut attribution.cost_center);
        row.set("team", &mut attribution.team);
        let is_set = stored.is_some() || !attribution.cost_center.is_empty() || !attribution.team.is_empty();
        let plain = m::PlainRecord { kind: Some(m::plain_record::Kind::Attribution(attribution)) };
        let records = person
            .map(pb::record::Kind::Principal)
            .into_iter()
            .chain(is_set.then_some(pb::record::Kind::Plain(plain)));
        Ok((subject, records.collect()))
    }

    /// Returns the id of the person in the row. That of a new one may be an address, for which the node chooses an id.
    fn person_id(&self, row: &Row<'_>) -> Result<String, String> {
        let Some(name) = row.get("id").or(row.get("email")).filter(|name| !name.is_empty()) else {
            return Err("names nobody".to_owned());
        };
        let by_email =
            |email: &str| self.ids_by_email.get(&email.to_lowercase()).filter(|_| !email.is_empty());
        match by_email(row.get("email").unwrap_or(name)).map(Vec::as_slice) {
            _ if self.people.contains_key(name) => Ok(name.to_owned()),
            Some([id]) => Ok(id.clone()),
            Some(_) => Err("has an address that several people have: give the id".to_owned()),
            None if row.get("id").is_some() => Ok(name.to_owned()),
            None if name.contains('@') => Ok(name.to_lowercase()),
            None => Err("has an email address without @".to_owned()),
        }
    }

    fn subject(&self, row: &Row<'_>) -> Result<String, String> {
        let others = ["group", "project", "key"]
            .into_iter()
            .filter_map(|kind| Some(format!("{kind}/{}", row.get(kind)?)));
        let own = match row.get("id").or(row.get("email")) {
            Some(id) if AttributionTarget::parse(id).is_some() => Some(id.to_owned()),
            Some(_) => Some(format!("principal/{}", self.person_id(row)?)),
            None => None,
        };
        match own.into_iter().chain(others).collect::<Vec<_>>().as_slice() {
            [subject] => Ok(subject.clone()),
            _ => Err("must name exactly one person, group, project or key".to_owned()),
        }
    }

    fn person(&self, row: &Row<'_>) -> Result<m::Principal, String> {
        let id = self.person_id(row)?;
        let mut person = self.people.get(&id).cloned().unwrap_or_else(|| m::Principal {
            tenant: self.tenant.clone(),
            kind: m::PrincipalKind::Person.into(),
            id,
            enabled: true,
            ..Default::default()
        });
        if !row.get("email").is_some_and(|email| email.eq_ignore_ascii_case(&person.email)) {
            row.set("email", &mut person.email);
        }
        let names: Vec<&str> =
            ["firstname", "lastname"].into_iter().filter_map(|part| row.get(part)).collect();
        if !names.is_empty() {
            person.display_name = names.join(" ");
        }
        row.set("name", &mut person.display_name);
        if let Some(projects) = row.get("projects") {
            person.projects =
                projects.split([',', ';', ' ']).filter(|id| !id.is_empty()).map(str::to_owned).collect();
        }
        person.enabled = match row.get("enabled").map(str::to_lowercase).as_deref() {
            None => person.enabled,
            Some("true" | "yes" | "1") => true,
            Some("false" | "no" | "0") => false,
            Some(_) => {
                return Err(
                    "has a value for enabled that is not one of true, false, yes, no, 1 and 0".to_owned()
                );
            }
        };
        for (name, value) in
            row.0.keys().filter_map(|column| column.strip_prefix(ATTRIBUTE_PREFIX).zip(row.get(column)))
        {
            match value {
                "" => person.attributes.remove(name.trim()),
                _ => person.attributes.insert(name.trim().to_owned(), value.to_owned()),
            };
        }
        Ok(person)
    }
}
