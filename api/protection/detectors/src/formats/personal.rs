//! The formats of personal identifiers that only a label distinguishes from other numbers.

use only1mcp_domain::model::Detector;

use super::checks::{always, is_identifier, is_identifier_and_no_amount};
use super::format::{Format, Start};
use crate::numbers::passes_luhn;

/// A label, the punctuation of prose, Markdown, JSON, YAML, XML or aligned columns, and a value. Case is ignored.
macro_rules! labeled {
    ($detector:ident, $keywords:expr, $label:expr, $value:expr, $check:expr) => {
        Format {
            detector: Detector::$detector,
            kind: Detector::$detector.name(),
            keywords: &$keywords,
            pattern: concat!(
                "(?i:(?:",
                $label,
                r#")(?:(?:[ \t]*["':=#.*|?`>)]){1,6}[ \t]*(?:is[ :#]{1,3})?|[ \t]+(?:is[ :#]{1,3}|- )?|\b)(?<secret>"#,
                $value,
                "))"
            ),
            start: Start::Label($label),
            check: $check,
        }
    };
}

/// The word that follows a noun in a label, as in `card number` or `insurance_id`.
macro_rules! number {
    () => {
        r"(?:\.?[ _-]?(?:number|num|no|nbr|nr|identifier|id|#))"
    };
}

macro_rules! identifier {
    () => {
        r"[0-9A-F]{8}(?:-[0-9A-F]{4}){3}-[0-9A-F]{12}|(?:[A-Z]{1,8}-?){0,2}\d[A-Z0-9]{0,20}(?:-[A-Z0-9]{1,12}){0,4}"
    };
}

/// Returns the English label for an identifier's system in HL7 and FHIR, and any other label as it is.
pub(super) fn in_english(label: &str) -> &str {
    match label.strip_prefix("urn:oid:").unwrap_or(label) {
        "2.16.840.1.113883.4.1" => "SSN",
        "2.16.840.1.113883.4.927" | "http://hl7.org/fhir/sid/us-medicare" => "insurance ID",
        _ => label,
    }
}

pub(super) const FORMATS: &[Format] = &[
    labeled!(
        PaymentCard,
        ["card", "cc"],
        r"(?:card|cc)(?:\.?[ _-]?(?:number|num|no|nr))?",
        r"[02-6]\d{11,18}|1800\d{11}|[2-6]\d{3}(?:[ -]\d{4}){3}",
        passes_luhn
    ),
    labeled!(
        UsSsn,
        [
            "ssn",
            "ss#",
            "social security",
            "social_security",
            "social-security",
            "socialsecurity",
            "soc sec",
            "soc_sec",
            "soc. sec",
            "socsec"
        ],
        concat!(r"(?:ssns?|ss#|soc(?:ial|\.)?[ _-]?sec(?:urity)?)", number!(), r"?(?:_?\d\b)?"),
        r"\d{3}[ .-]\d\d[ .-]\d{4}|\d{9}",
        always
    ),
    labeled!(
        MedicalRecordNumber,
        ["mrn", "emr", "medical", "med rec", "med_rec", "med-rec", "medrec", "patient"],
        concat!("(?:mrns?|emr|med(?:ical)?[ _-]?rec(?:ord)?)", number!(), r"?(?:_?\d\b)?|patient", number!()),
        identifier!(),
        is_identifier
    ),
    labeled!(
        HealthPlanNumber,
        [
            "insur",
            "ins ",
            "ins.",
            "ins_",
            "health",
            "medica",
            "hmo",
            "beneficiary",
            "policy",
            "hicn",
            "hbn",
            "mbi"
        ],
        concat!(
            r"(?:ins(?:ur|urer|urance)?\.?|health|medicare|medicaid|hmo|beneficiary)(?:[ _-]?(?:plan|policy))?(?:[ _-]?member)?",
            number!(),
            r"|policy[ _-]?(?:number|no|#)|hicn|hbn|mbi"
        ),
        identifier!(),
        is_identifier
    ),
    labeled!(
        HealthPlanNumber,
        ["insurance", "health plan", "health_plan", "health-plan", "healthplan", "medicare", "medicaid"],
        r"insurance(?:[ _-]?(?:plan|policy))?|health[ _-]?plan|medicare|medicaid",
        identifier!(),
        is_identifier_and_no_amount
    ),
];
