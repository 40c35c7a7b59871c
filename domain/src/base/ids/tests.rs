//! Tests of ids.

use super::*;
use crate::base::billed_number::BilledNumber;
use crate::base::month::Month;
use crate::base::time::BusinessDay;

#[test]
fn issued_id_encodes_province_and_sorts_by_time() {
    let province = ProvinceId::new(44).expect("Guangdong");
    let at = LogTime(1_795_437_296_789);
    let first = OrderId::issue(at, province, 17);
    let second = OrderId::issue(at.plus_ms(1), ProvinceId::NATIONAL, 0);
    assert!(first < second && first.to_string() < second.to_string());
    assert_eq!((first.issued_at(), first.province()), (at, Some(province)));
    assert_eq!(first.to_string().parse(), Ok(first));
    assert!("O2026112312345678-44-00017".parse::<OrderId>().is_err());
    assert!(first.to_string().replace('O', "P").parse::<OrderId>().is_err());
    assert!("O20261123123456789-99-00017".parse::<OrderId>().is_err());
    assert!("O20261123123456789-44-99999".parse::<OrderId>().is_err());
}

#[test]
fn numbers_are_normalised_and_masked() {
    for text in ["18912345678", "+8618912345678", "8618912345678", "tel:+8618912345678", "tel:18912345678"] {
        assert_eq!(text.parse::<Msisdn>().map(Msisdn::number), Ok(18_912_345_678), "{text}");
    }
    for text in ["", "1891234567", "28912345678", "١٨٩١٢٣٤٥٦٧٨", "189123456789", "8618912345678 ", "+861891234567x"]
    {
        assert!(text.parse::<Msisdn>().is_err(), "{text}");
    }
    assert_eq!(format!("{:?}", Msisdn::new(18_912_345_678).expect("valid")), "189****5678");
}

#[test]
fn mobile_number_is_read_in_any_notation_and_never_completed() {
    for text in [
        "008618922000105",
        "+86 189 2200 0105",
        "(86)189-2200-0105",
        "189.2200.0105",
        "018922000105",
        "１８９２２０００１０５\0",
        "18922000105.0",
        "'18922000105",
        "=\"18922000105\"",
        "TEL:+86-189-2200-0105;npdi",
        "sip:+8618922000105@gd.ims.example;user=phone",
        "\"18900000001\" <sips:18922000105@10.0.0.1:5061>",
    ] {
        assert_eq!(Msisdn::parse_lenient(text), Msisdn::new(18_922_000_105), "{text}");
    }
    for text in [
        "1892200011.0",
        "189220001.00",
        "18922000105.5",
        "1.8922000105",
        "1.89E+10",
        "+18922000105",
        "0018922000105",
        "tel:18922000105;phone-context=+1",
        "mailto:18922000105@189.example",
        "02038001234",
        "+862038001234",
        "010123456789",
        "189****0105",
    ] {
        assert_eq!(Msisdn::parse_lenient(text), None, "{text}");
    }
}

#[test]
fn billed_number_may_be_a_grouped_fixed_line_but_not_a_float() {
    let read = |text: &str| text.parse::<BilledNumber>().ok().map(|number| number.to_string());
    assert_eq!(read("'020-3800 1234").as_deref(), Some("02038001234"));
    assert_eq!(["2038001234.0", "1892200011.0", "2.04E+09"].map(read), [None, None, None]);
}

#[test]
fn date_is_read_in_any_notation_that_starts_with_the_year() {
    for text in ["2027-01-05", "2027/1/5", "2027.01.05", "'20270105", "２０２７年1月5日", "2027 年 1 月 5 号"]
    {
        assert_eq!(BusinessDay::parse_lenient(text), "2027-01-05".parse().ok(), "{text}");
    }
    for text in ["1/5/2027", "27-01-05", "2027015", "2027/2/30", "2027-01", "46392", "2027-01-05 12:00"] {
        assert_eq!(BusinessDay::parse_lenient(text), None, "{text}");
    }
    for text in ["2027-01", "202701", "2027/1", "2027.01", "2027年1月"] {
        assert_eq!(Month::parse_lenient(text), "2027-01".parse().ok(), "{text}");
    }
    assert_eq!(["2027.1", "Jan-27", "2027/1/5", "20271"].map(Month::parse_lenient), [None; 4]);
}

#[test]
fn customer_codes_carry_a_luhn_digit() {
    let code = CustomerCode::issue(ProvinceId::new(44).expect("Guangdong"), 1);
    assert_eq!(code.to_string(), "4400000000016");
}
