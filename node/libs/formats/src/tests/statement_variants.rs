//! Statements as banks write them: dialects, charges, and several accounts, days and pages in one file.

use std::io::Cursor;

use super::{GOLDEN, Reader, day, edited, golden, gzip, outcomes, zip};

/// Returns an MT940 message for a day in November 2026.
fn message(account: &str, day: u8, opening: &str, entries: &str, closing: &str) -> String {
    format!(":20:S\n:25:{account}\n:60F:C2611{day}CNY{opening}\n{entries}\n:62F:C2611{day}CNY{closing}\n-\n")
}

fn mt940(entries: &str, closing: &str) -> Vec<String> {
    Reader::of("mt940").lines(message("1", 23, "1000,", entries, closing).as_bytes())
}

#[test]
fn mt940_dialects_yield_the_same_line() {
    let paid = ["payout||2026-11-23#1||13243|0|done|"];
    for entry in [
        "2611231123D 132,43NTRFNONREF",
        "261123    DY000132,43S   NONREF//NONREF",
        "2602301123d132,43NMSC",
        "261123D132.43NONREF",
        "261123D132,43//",
    ] {
        for closing in ["867,57", "867,57-", "867,57-}{5:}", "867,57 \x03"] {
            assert_eq!(mt940(&format!(":61:{entry}"), closing), paid, "{entry} {closing}");
        }
    }
    let ends_on_balance = message("1", 23, "1000,", ":61:261123D132,43NTRF", "867,57").replace("\n-\n", "-");
    assert_eq!(Reader::of("mt940").lines(ends_on_balance.as_bytes()), paid);
    for ending in ["\r\n", "\r", "@@"] {
        let file = message("1", 23, "1000,", ":61:261123D132,43NTRF", "867,57").replace('\n', ending);
        assert_eq!(Reader::of("mt940").lines(file.as_bytes()), paid, "{ending:?}");
    }
}

#[test]
fn mt940_entry_may_be_wrapped_anywhere_before_its_reference() {
    let entry = "2611231123DY132,43NTRFR1//B1";
    let whole = mt940(&format!(":61:{entry}\ndetails\n:86:text"), "867,57");
    for at in 0.."2611231123DY132,43NTRF".len() {
        let (start, end) = entry.split_at(at);
        assert_eq!(mt940(&format!(":61:{start}\r\n{end}\ndetails\n:86:text"), "867,57"), whole, "{start}");
    }
    let cut = message("1", 23, "1000,", ":61:2611231123DY\n:86:132,43NTRF", "867,57");
    assert!(Reader::of("mt940").outcome(cut.as_bytes()).starts_with("incomplete 4"));
}

#[test]
fn every_layout_ignores_blank_lines_and_an_end_of_file_mark_at_the_end() {
    for (name, file) in GOLDEN.iter().filter(|(name, _)| *name != "alipay_trade") {
        let reader = Reader::of(name);
        let whole = reader.lines(file);
        let unterminated = file.strip_suffix(b"\r\n").or(file.strip_suffix(b"\n")).unwrap_or(file);
        for (start, end) in [(*file, "\r\n \n"), (*file, "\x1a"), (*file, "\x1a\r\n"), (unterminated, "\x1a")] {
            let read = reader.read(&[start, end.as_bytes()].concat()).map_err(|error| error.to_string());
            assert_eq!(read.map(|(lines, _)| lines).as_ref(), Ok(&whole), "{name} {end:?}");
        }
    }
}

#[test]
fn statement_with_a_creation_time_or_period_is_as_of_the_earliest() {
    for (name, from, to, hour) in [
        ("mt940", ":60F:", ":13D:2611230600+0000\n:60F:", 14),
        ("camt053", "2026-11-24T01", "2026-11-23T14", 14),
        ("camt053", "<Acct>", "<CreDtTm>2026-11-23T14:00:00</CreDtTm><Acct>", 14),
        ("camt053", "<Acct>", "<FrToDt><ToDtTm>2026-11-23T14:00:00</ToDtTm></FrToDt><Acct>", 14),
        ("camt053", "<Acct>", "<FrToDt><ToDtTm>2026-11-23T00:00:00</ToDtTm></FrToDt><Acct>", 25),
    ] {
        let file = if name == "mt940" {
            message("1", 23, "5,", "", "5,").replace(from, to).into_bytes()
        } else {
            edited(name, from, to)
        };
        let Reader { layout, expected, limits } = Reader::of(name);
        let days = crate::statement_days(&layout, std::io::Cursor::new(file), &expected, limits).expect("valid");
        assert_eq!(days[0].as_of, Some(super::at(hour)), "{to}");
    }
}

#[test]
fn mt940_text_is_kept_whole_in_any_encoding() {
    let lines = mt940(":61:261123C1,NTRFR//B\n银联\n:86:at 14\n:20:15\n-\n:86:@@:61:x", "1001,");
    assert_eq!(lines, ["expected_in|R|B||100|0|done|银联 at 14:20:15- @@:61:x"]);
    for (text, read) in [(&b"\xcd\xcb\xbb\n\xe3"[..], "退汇"), (b"caf\xe9", "café")] {
        assert!(Reader::of("mt940").lines(&edited("mt940", "广州彩票中心", text))[0].ends_with(read));
    }
}

#[test]
fn mt940_kinds_and_references_come_from_fields_only() {
    let entries = ":61:261125C132,43NTRF4426112300000001//B70\n:86:退汇 户名不符\n\
                   :61:261123D2,00NCHGNONREF//B20\n:86:手续费 4426112300000001\n\
                   :61:261123RD1,NCHG//B22\n:61:261123C0,37NINT//B23";
    assert_eq!(
        mt940(entries, "1131,80"),
        [
            "expected_in|4426112300000001|B70||13243|0|done|退汇 户名不符",
            "charge||B20||200|0|done|手续费 4426112300000001",
            "charge||B22||100|0|failed|",
            "interest||B23||37|0|done|"
        ]
    );
}

#[test]
fn statement_of_another_account_or_currency_is_a_mismatch() {
    for (layout, account, currency) in [("mt940", "3 5", "5 6"), ("camt053", "4 Acct", "5 Bal")] {
        let mut reader = Reader::of(layout);
        reader.expected.account = Some("4400000001");
        let outcome = |from, to| reader.outcome(String::from_utf8_lossy(golden(layout)).replace(from, to).as_bytes());
        for ours in ["ICBKCNBJ/4400000001", "004400000001CNY", "4400 0000 01/CNY"] {
            assert_eq!(outcome("4400000001", ours), "accepted", "{ours}");
        }
        for other in ["9999000011112222", "14400000001", "44000000010", "4400000001/2", ""] {
            assert_eq!(outcome("4400000001", other), format!("mismatch {account}"), "{other}");
        }
        assert_eq!(outcome("CNY", "USD"), format!("mismatch {currency}"));
    }
}

#[test]
fn canonical_statement_must_name_the_account() {
    let file = |account| {
        let header = "line,kind,our_id,their_id,time,amount_fen,fee_fen,status,day";
        format!("{header}\n1,total,custody:icbc,{account},2026-11-24T01:00:00Z,0,0,done,2026-11-23")
    };
    let mut reader = Reader::of("canonical");
    (reader.expected.counterparty, reader.expected.account) = ("custody:icbc", Some("41"));
    for (account, outcome) in [("'41", "accepted"), ("42", "mismatch 2 their_id"), ("", "mismatch 2 their_id")] {
        assert_eq!(reader.outcome(file(account).as_bytes()), outcome);
    }
}

#[test]
fn file_of_several_accounts_and_days_yields_the_new_statements_of_ours() {
    let credit =
        |account, day: u8| message(account, day, &(day - 1).to_string(), ":61:261121C1,NTRF", &day.to_string());
    let dollars = credit("1", 23).replace("CNY", "USD");
    let pages = [credit("1", 24), credit("1", 23), credit("2", 23), dollars, credit("1", 22), credit("1", 21)];
    let members: Vec<_> = pages.iter().map(|page| ("statement.sta", page.as_bytes())).collect();
    for file in [pages.concat().into_bytes(), gzip(pages.concat().as_bytes()), zip(&members)] {
        let mut reader = Reader::of("mt940");
        assert!(reader.outcome(&file).starts_with("mismatch"), "no account is chosen");
        reader.expected.account = Some("1");
        for (after, lines, opening_fen) in [("", 3, 2_000), ("2026-11-21", 2, 2_100), ("2026-11-22", 1, 2_200)] {
            reader.expected.after_day = after.parse().ok();
            let summary = reader.read(&file).expect("valid").1;
            assert_eq!(
                (summary.lines, summary.opening_fen, summary.closing_fen),
                (lines, Some(opening_fen), Some(2_300))
            );
            assert_eq!(summary.opening_day == Some(day()), lines == 1);
        }
    }
    for earlier in [21, 23] {
        let file = credit("1", earlier) + &credit("1", 23);
        assert_eq!(Reader::of("mt940").outcome(file.as_bytes()), "incomplete 9 6", "missing or repeated");
    }
}

#[test]
fn statement_without_net_movement_is_refused_if_repeated() {
    let page = |id: &str| message("1", 23, "5,", &format!(":61:261123C1,NTRFR//{id}\n:61:261123D1,NTRF"), "5,");
    let reader = Reader::of("mt940");
    assert_eq!(reader.outcome(page("A").repeat(2).as_bytes()), "incomplete 10 6");
    assert_eq!(reader.lines([page("A"), page("B")].concat().as_bytes()).len(), 4);
}

#[test]
fn camt_versions_and_encodings_yield_the_same_lines() {
    let reader = Reader::of("camt053");
    let (text, lines) = (String::from_utf8_lossy(golden("camt053")), reader.lines(golden("camt053")));
    for version in ["001.02", "001.03", "001.04", "001.13"] {
        assert_eq!(reader.lines(&edited("camt053", "001.08", version)), lines);
    }
    assert_eq!(reader.lines(&encoding_rs::GBK.encode(&text.replace("UTF-8", "GB2312")).0), lines);
    let marked = format!("\u{feff}{text}");
    assert_eq!(reader.lines(marked.as_bytes()), lines);
    assert_eq!(reader.lines(&marked.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>()), lines);
    let enveloped = text.replace("<Document", "<Envelope><AppHdr/><Document") + "</Envelope>";
    assert_eq!(reader.lines(enveloped.as_bytes()), lines);
    let inner = "><Document xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\"><BkToCstmrStmt>";
    let inherited = text.replace("<Document", "<Envelope").replace(">\n<BkToCstmrStmt>", inner) + "</Envelope>";
    assert_eq!(reader.lines(inherited.as_bytes()), lines);
    outcomes("camt053", &[("<Acct>", "<StmtPgntn><LastPgInd>false</LastPgInd></StmtPgntn><Acct>", "incomplete 6 Bal")]);
}

#[test]
fn camt_entry_is_split_into_transactions_and_charges() {
    let amount = |yuan: &str| format!("<Amt Ccy=\"CNY\">{yuan}</Amt>");
    let flat = |yuan| format!("<Chrgs>{}</Chrgs>", amount(yuan));
    let record = |flag| format!("<Chrgs><Rcrd>{}<ChrgInclInd>{flag}</ChrgInclInd></Rcrd></Chrgs>", amount("2"));
    let part = |yuan, more: &str| format!("<NtryDtls><TxDtls>{}{more}</TxDtls></NtryDtls>", amount(yuan));
    let code = |code| format!("<BkTxCd><Domn><Fmly><SubFmlyCd>{code}</SubFmlyCd></Fmly></Domn></BkTxCd>");
    let batch = "payout 13243, payout 1000, charge 200";
    for (mark, content, expected) in [
        ("DBIT", flat("2.00") + &part("132.43", "") + &part("10", ""), batch),
        ("DBIT", record(true) + &part("132.43", &record(true)) + &part("10", ""), batch),
        ("DBIT", part("132.43", &flat("1.5")) + &part("10", &flat(".5")), batch),
        ("DBIT", part("134.43", &record(true)) + &part("10", ""), batch),
        ("DBIT", flat("2").replace("Amt", "TtlChrgsAndTaxAmt") + &part("132.43", "") + &part("10", ""), batch),
        ("DBIT", format!("<Chrgs><Rcrd>{}</Rcrd></Chrgs>", amount("2")) + &part("132.43", "") + &part("10", ""), batch),
        ("DBIT", part("142.43", &flat("2")), "payout 14243, charge 200"),
        ("CRDT", record(true), "expected_in 14643, charge 200"),
        ("DBIT", record(false), "payout 14443"),
        ("DBIT", part("144.43", &flat("2")), "payout 14443"),
        ("DBIT", part("150", "") + &part("5.57", "<CdtDbtInd>CRDT</CdtDbtInd>"), "payout 15000, expected_in 557"),
        ("DBIT", part("10", "").replace("CNY", "USD").repeat(2), "payout 14443"),
        ("DBIT", code("CHRG") + &flat("144.43"), "charge 14443"),
        ("CRDT", code("INTR"), "interest 14443"),
    ] {
        let signed = |yuan| format!("{}<CdtDbtInd>{mark}</CdtDbtInd>", amount(yuan));
        let [opening, closing] = [("OPBD", signed("0")), ("CLBD", signed("144.43"))].map(|(code, amount)| {
            format!("<Bal><Tp><CdOrPrtry><Cd>{code}</Cd></CdOrPrtry></Tp>{amount}<Dt><Dt>2026-11-23</Dt></Dt></Bal>")
        });
        let entry = format!("<Ntry>{}<Sts>BOOK</Sts>{content}</Ntry>", signed("144.43"));
        let file =
            format!("<Document><BkToCstmrStmt><Stmt>{opening}{closing}{entry}</Stmt></BkToCstmrStmt></Document>");
        let short = |line: &String| [0, 4].map(|at| line.split('|').nth(at).expect("a field")).join(" ");
        let lines: Vec<_> = Reader::of("camt053").lines(file.as_bytes()).iter().map(short).collect();
        assert_eq!(lines.join(", "), expected, "{content}");
    }
}

#[test]
fn statement_format_is_recognized_from_plain_or_packed_content() {
    let recognized = |assumed: &str, file: &[u8]| {
        let Reader { layout, limits, .. } = Reader::of(assumed);
        crate::statement_layout(&layout, Cursor::new(file), limits).expect("memory")
    };
    for &(name, file) in GOLDEN {
        for file in [file.to_vec(), gzip(file), zip(&[("1", file)])] {
            assert_eq!(recognized("canonical", &file), matches!(name, "mt940" | "camt053").then_some(name));
            assert_eq!(recognized(name, &file), None);
        }
    }
    assert_eq!(recognized("canonical", &edited("canonical", "sale", "<BkToCstmrStmt>@@:60F:")), None);
}

#[test]
fn mt940_fault_gives_the_column_and_names_the_tag() {
    for (ending, position) in [("\n", "line 3, column 6"), ("\r", "line 1, column 18"), ("@@", "line 1, column 20")] {
        let file = message("1", 23, "x", "", "1,").replace('\n', ending);
        let error = Reader::of("mt940").read(file.as_bytes()).expect_err("refused").to_string();
        assert!(error.ends_with(&format!("{position}: \"C261123CNYx\" is not a balance (tag :60F:)")), "{error}");
    }
}

#[test]
fn mt940_with_doubled_cr_blanks_or_currency_yields_the_same_lines() {
    let (reader, text) = (Reader::of("mt940"), String::from_utf8_lossy(golden("mt940")).replace('\r', ""));
    for (from, to) in [("\n", "\r\r\n"), ("CNY", " CNY "), ("DY132", "DCNY132")] {
        assert_eq!(reader.lines(text.replace(from, to).as_bytes()), reader.lines(golden("mt940")), "{to:?}");
    }
}

#[test]
fn mt940_reference_stays_whole_at_a_line_break() {
    for (written, read) in [
        ("4426112400000002\n20261124", "4426112400000002 20261124"),
        ("20261124\n4426112400000002", "20261124 4426112400000002"),
        ("44261124\n00000002", "4426112400000002"),
    ] {
        let lines = |text| mt940(&format!(":61:261123D132,43NTRF\n:86:{text}"), "867,57");
        assert_eq!(lines(written), lines(read));
        assert!(lines(written)[0].contains(read), "{:?}", lines(written));
    }
}

#[test]
fn mt940_totals_are_not_text_of_the_last_entry() {
    let entry = ":61:261123C1,NTRFNONREF\n:86:银联";
    let expected = mt940(entry, "1001,");
    assert_eq!(mt940(&format!("{entry}\n:90D:0CNY0,\n:90C:1CNY1,00"), "1001,"), expected);
    assert_eq!(mt940(entry, "1001,\n:90C:1CNY1,00"), expected);
    assert!(mt940(&format!("{entry}\n:90C:张三"), "1001,")[0].contains("张三"));
}

#[test]
fn mt940_indented_tags_are_read_unless_deeper_than_the_entry() {
    let (reader, file) = (Reader::of("mt940"), golden("mt940"));
    for ending in ["\n  ", "\n\t"] {
        let indented = String::from_utf8_lossy(file).replace('\n', ending);
        assert_eq!(reader.lines(indented.as_bytes()), reader.lines(file), "{ending:?}");
    }
    assert_eq!(mt940(":61:261123C1,NTRF\n:86:x\n :61:261123C9,NTRF\n :61:261123D9,NTRF", "1001,").len(), 1);
}
