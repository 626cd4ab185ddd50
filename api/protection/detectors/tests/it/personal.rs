//! Numbers with check digits, and identifiers after a label.

use crate::{all_detectors, assert_clean, found, shown};

#[test]
fn cards_are_found_in_their_printed_layouts() {
    let set = all_detectors();
    for number in [
        "4111111111111111",
        "4111 1111 1111 1111",
        "5555-5555-5555-4444",
        "2223003122003222",
        "378282246310005",
        "3782 822463 10005",
        "3056 930902 5904",
        "6205 5000 0000 0000 004",
    ] {
        let text = format!("Pay 20 € with {number} 12/27.");
        assert_eq!(found(&set, &text), [format!("payment_card {number}")]);
    }
    // A security code is not a fifth group.
    assert_eq!(found(&set, "4111 1111 1111 1111 123"), ["payment_card 4111 1111 1111 1111"]);
}

#[test]
fn other_numbers_are_no_cards() {
    assert_clean(
        &all_detectors(),
        &[
            "4111111111111112",
            "latitude 48.4111111111111111",
            "4111111111111111.25",
            "-4111111111111111",
            "id_4111111111111111 4111111111111111a",
            "2020 4111 1111 1111 1111",
            "4111 1111 1111 1111 2024",
            "4111 1111-1111 1111",
            "1111111111111117",
            "4222222222222",
        ],
    );
}

#[test]
fn rare_cards_need_a_label() {
    assert_eq!(found(&all_detectors(), "my card no. 4222222222222"), ["payment_card 4222222222222"]);
}

#[test]
fn ibans_need_their_length_and_check_digits() {
    let set = all_detectors();
    for iban in [
        "DE89370400440532013000",
        "GB82 WEST 1234 5698 7654 32",
        "gb82west12345698765432",
        "BE68 5390 0754 7034",
    ] {
        assert_eq!(found(&set, &format!("an {iban}, danke")), [format!("iban {iban}")]);
    }
    assert_clean(
        &set,
        &[
            "DE89370400440532013001",
            "DE893704004405320130001",
            "XDE89370400440532013000",
            "be68539007547034",
            "DE89",
        ],
    );
}

#[test]
fn identifiers_are_found_after_their_labels() {
    let set = all_detectors();
    for (text, expected) in [
        ("Her SSN is 078-05-1120.", "us_ssn 078-05-1120"),
        ("social security number: 078051120", "us_ssn 078051120"),
        ("Social Security Number (SSN):        `078-05-1120`", "us_ssn 078-05-1120"),
        ("<social-security-number>078051120<", "us_ssn 078051120"),
        (
            "mrn        | fabcdeab-7a4d-4e9b-b6c5-0d1e2f3a4b5c",
            "medical_record_number fabcdeab-7a4d-4e9b-b6c5-0d1e2f3a4b5c",
        ),
        ("(MRN: #CC-884512)", "medical_record_number CC-884512"),
        ("**Medical record no.** 55-20-81", "medical_record_number 55-20-81"),
        (r#"{"patientMrn": 884512}"#, "medical_record_number 884512"),
        ("Insurance ID 7741200", "health_plan_number 7741200"),
        ("policy #HP-55120", "health_plan_number HP-55120"),
        ("insurance: HP-55120", "health_plan_number HP-55120"),
    ] {
        assert_eq!(found(&set, text), [expected]);
    }
    assert_clean(
        &set,
        &[
            "078-05-1120",
            "the mRNA-1273 vaccine",
            "medical record 2023-04-12",
            "medical records of 12000 patients",
            r#"{"insurance": 12000, "policy_id": "884512", "mrn": {"maxLength": 10000}}"#,
            "health insurance 2024-2025",
        ],
    );
}

#[test]
fn field_name_is_a_label() {
    let set = all_detectors();
    let in_field = |field: &str, text: &str| shown(text, &set.find_in_field(field, text));
    assert_eq!(in_field("patient_mrn", "884512"), ["medical_record_number 884512"]);
    assert_eq!(in_field("cardNumber", "4111111111111111"), ["payment_card 4111111111111111"]);
    assert_eq!(in_field("order", "884512"), [""; 0]);
    assert_eq!(in_field("MRN 884512", "none"), [""; 0]);
    assert_eq!(in_field("mrn", &format!("{:20000}", "884512")), ["medical_record_number 884512"]);
    for field in ["ssn1", "SSN_2"] {
        assert_eq!(in_field(field, "078051120"), ["us_ssn 078051120"]);
    }
    for field in ["patient_notes", "policy", "key_findings", "token"] {
        assert_eq!(in_field(field, &"The visit took 20 minutes. ".repeat(1000)), [""; 0]);
    }
}
