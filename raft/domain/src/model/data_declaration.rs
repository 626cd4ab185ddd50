//! Data declarations, which say that calls of some tools carry health data or customers' personal data.

use crate::decide::Matching;
use crate::ids::{RecordId, TenantId};
use crate::inspection::Finding;
use crate::limits;
use crate::lookup::of_tenant;
use crate::model::{Detector, Glob, KindGroup, KindInfo, Place, ReplayImpact, named};
use crate::records::{CountBound, Record, sum, texts};
use crate::state::State;

named! {
    /// A class of regulated data, from the most sensitive.
    #[derive(PartialOrd, Ord)]
    DataClass {
        /// Protected health information. Its subjects are patients.
        Health = "phi_data",
        /// Personal data of customers.
        Personal = "personal_data",
    }
}

impl DataClass {
    /// Returns the class of what a built-in detector has found; `None` for other findings.
    pub fn of_finding(finding: &Finding) -> Option<Self> {
        match Detector::ALL.iter().copied().find(|detector| detector.name() == finding.kind)? {
            Detector::MedicalRecordNumber | Detector::HealthPlanNumber => Some(Self::Health),
            Detector::PaymentCard | Detector::Iban | Detector::UsSsn => Some(Self::Personal),
            Detector::VendorKey
            | Detector::PrivateKey
            | Detector::GatewayKey
            | Detector::UpstreamSecret
            | Detector::Jwt
            | Detector::AssignedSecret
            | Detector::AuthorizationHeader
            | Detector::UrlPassword => None,
        }
    }
}

/// In its JSON pointers `*` stands for each member or element. Those into results begin where the pointers of masks do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DataDeclaration {
    pub tenant: TenantId,
    pub id: RecordId,
    pub tools: Vec<Glob>,
    pub except_tools: Vec<Glob>,
    pub data_class: DataClass,
    /// Where the data is. If this list and the next are empty, it can be anywhere in a call.
    pub arguments: Vec<String>,
    pub results: Vec<String>,
    /// Where the ids of the data subjects are.
    pub subject_arguments: Vec<String>,
    pub subject_results: Vec<String>,
    /// What a caller may state. No other purpose is recorded, because free text could name a patient.
    pub purposes: Vec<String>,
    pub require_purpose: bool,
    pub description: String,
}

impl DataDeclaration {
    /// Creates a declaration of whole calls, without subjects or purposes.
    pub fn new(tenant: TenantId, id: RecordId, tools: Glob, data_class: DataClass) -> Self {
        Self {
            tenant,
            id,
            tools: vec![tools],
            except_tools: Vec::new(),
            data_class,
            arguments: Vec::new(),
            results: Vec::new(),
            subject_arguments: Vec::new(),
            subject_results: Vec::new(),
            purposes: Vec::new(),
            require_purpose: false,
            description: String::new(),
        }
    }

    pub fn covers(&self, item: &str) -> bool {
        Matching::Uris.covers(&self.tools, &self.except_tools, item)
    }

    /// Whether it accounts for a finding of `class` in a call of `item`. Health data includes personal data.
    pub fn accounts_for(&self, item: &str, class: DataClass, finding: &Finding) -> bool {
        self.covers(item) && self.data_class <= class && self.includes(finding)
    }

    fn includes(&self, finding: &Finding) -> bool {
        if self.arguments.is_empty() && self.results.is_empty() {
            return true;
        }
        if finding.place == Place::Arguments {
            let mut pointers = self.arguments.iter().chain(&self.subject_arguments);
            return pointers.any(|declared| is_within(&finding.pointer, declared));
        }
        let mut pointers = self.results.iter().chain(&self.subject_results);
        // A finding in a text does not say which part of the text it is in.
        let Some(found) = finding.pointer.strip_prefix("/structuredContent") else {
            return pointers.next().is_some();
        };
        pointers.any(|declared| {
            let declared = declared.strip_prefix("/structuredContent").into_iter().chain([declared.as_str()]);
            declared
                .flat_map(|declared| {
                    ["", "/result", "/content"].map(|wrapper| format!("{wrapper}{declared}"))
                })
                .any(|declared| is_within(found, &declared))
        })
    }
}

/// Whether `found` is at or below `declared`. In a finding, `*` hides an index or a name, so it matches any step too.
fn is_within(found: &str, declared: &str) -> bool {
    let wanted: Vec<&str> = declared.split('/').collect();
    // What may remain of `declared`. It can leave out the step into a list.
    let mut rests = vec![wanted.as_slice()];
    for step in found.split('/') {
        let advanced = rests.iter().filter_map(|rest| rest.split_first());
        let advanced = advanced.filter(|(wanted, _)| step == **wanted || step == "*" || **wanted == "*");
        let kept = rests.iter().copied().filter(|rest| step == "*" || rest.is_empty());
        rests = advanced.map(|(_, rest)| rest).chain(kept).collect();
        rests.sort_unstable();
        rests.dedup();
    }
    rests.iter().any(|rest| rest.is_empty())
}

impl State {
    pub fn data_declarations<'s>(
        &'s self,
        tenant: &'s TenantId,
    ) -> impl Iterator<Item = &'s DataDeclaration> {
        of_tenant(&self.plain.data_declarations, tenant)
    }

    /// Whether a declaration of the tenant covers the item.
    pub fn declares_data(&self, tenant: &TenantId, item: &str) -> bool {
        self.data_declarations(tenant).any(|declaration| declaration.covers(item))
    }
}

impl Record for DataDeclaration {
    const INFO: KindInfo = KindInfo::new("data_declaration", "data declaration")
        .summary("Which tools carry health data or customers' personal data, and whose.")
        .listed(KindGroup::Access, 100)
        .columns("data_class tools purposes require_purpose")
        .main("id data_class tools subject_arguments subject_results purposes require_purpose description")
        .presets("data_class=phi_data")
        .on_delete("Later calls of its tools need no agreement, and do not appear in access reports.")
        .impact(ReplayImpact::None)
        .not_replayed(
            "Earlier calls stated no purpose that was recorded, so this change cannot be replayed.",
        );
    const BOUND: CountBound = (limits::rules_per_tenant_max, "data declarations in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([
                self.tenant.as_str(),
                self.id.as_str(),
                self.data_class.name(),
                self.description.as_str(),
            ]),
            texts(self.tools.iter().chain(&self.except_tools).map(Glob::as_str)),
            texts(self.arguments.iter().chain(&self.results)),
            texts(self.subject_arguments.iter().chain(&self.subject_results)),
            texts(&self.purposes),
        ])
    }
}
