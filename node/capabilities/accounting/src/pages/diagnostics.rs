//! Chinese wording for the common faults of a file and findings of a day's checks, which the API states in English.

use mpss_pages::lang::Lang;

/// English texts and their Chinese wording. Each `{}` is a value, and both have them in the same order.
const WORDINGS: &[(&str, &str)] = &[
    (
        "the file is empty; for a day without transactions, send the header and a total of 0",
        "文件为空；当日没有交易的，也须有表头和金额为 0 的合计行",
    ),
    ("the header is missing", "缺少表头"),
    ("{} is not the header's {}", "表头为 {}，应为 {}"),
    ("the file ends before its header", "缺少表头"),
    ("this is not the header that the layout expects", "表头与所选文件格式不符"),
    ("the header must have this column once", "表头须有此列，且不能重复"),
    ("the header must have this column exactly once", "表头须有此列，且不能重复"),
    ("the file ends without its total line", "缺少合计行，文件可能不完整"),
    ("the file ends without its totals", "缺少合计行，文件可能不完整"),
    ("unexpected data after the total line", "合计行之后还有内容"),
    ("unexpected data after the totals", "合计行之后还有内容"),
    ("the total says {}, the done lines add up to {}", "合计行为 {}，成功交易的明细合计为 {}"),
    ("the totals say {} fen, the details have {}", "合计行为 {} 分，明细合计为 {} 分"),
    ("the totals say {} {}, the details have {}", "合计行为 {}（{}），明细合计为 {}"),
    ("{} fields instead of {}", "本行有 {} 列，应为 {} 列"),
    ("the line ends here", "本行缺少此列及其后各列"),
    ("an empty line", "不能有空行"),
    ("the line has neither our id nor theirs", "我方流水号和对方流水号不能都为空"),
    ("the status must be done, failed or open", "状态应为 done（成功）、failed（失败）或 open（未决）"),
    ("the quote is not closed in this line", "引号未闭合"),
    ("not UTF-8", "编码不是 UTF-8"),
    ("not GBK", "编码不是 GBK"),
    ("LF and CRLF are mixed: this line's ending differs from the header's", "本行的换行符与表头不一致"),
    ("the file does not name its account", "文件未注明账号"),
    ("the file does not name its day", "文件未注明日期"),
    ("the file is for the account that ends in {}, not {}", "文件的账号尾号为 {}，应为 {}"),
    ("the file is for {}, not {}", "文件属于 {}，所选的是 {}"),
    ("the file has no statement", "文件中没有对账单"),
    ("the file ends without a closing balance", "缺少期末余额"),
    ("no opening balance (OPBD or PRCD)", "缺少期初余额"),
    ("no closing balance (CLBD)", "缺少期末余额"),
    ("the closing balance is {} fen, the entries lead to {}", "期末余额为 {} 分，按流水计算应为 {} 分"),
    (
        "the opening balance is {} fen, but the previous statement closed with {}",
        "期初余额为 {} 分，上期期末余额为 {} 分",
    ),
    ("the file is not a ZIP archive of details and summary", "应为包含明细和汇总的 ZIP 压缩包"),
    ("text outside of an XML document", "不是 XML 文件，请核对文件格式"),
    ("{} is not an amount in fen of up to 18 digits", "{} 不是以分计的整数金额"),
    ("{} is not an amount in fen", "{} 不是以分计的整数金额"),
    ("{} is not an amount in whole fen", "{} 不是精确到分的金额"),
    ("{} is not an amount in yuan and whole fen", "{} 不是以元计、精确到分的金额"),
    ("{} is not an amount", "{} 不是金额"),
    ("{} is not a count", "{} 不是笔数"),
    ("{} is not a date like {}", "{} 不是日期，格式应如 {}"),
    ("{} is not a date", "{} 不是日期"),
    ("{} is not a time like {}", "{} 不是时间，格式应如 {}"),
    ("{} is not a time", "{} 不是时间"),
    ("{} is not a kind of line", "{} 不是可识别的交易类型"),
    ("{} is not part of a kind that the layout knows", "{} 不是可识别的交易类型"),
    ("{} is not a status that the layout knows", "{} 不是可识别的交易状态"),
];

/// The subjects of a day's checks, like [`WORDINGS`].
const SUBJECTS: &[(&str, &str)] = &[
    ("debits against credits", "借方与贷方发生额"),
    ("the accounts against the total", "各科目与总账发生额"),
    ("wallets against the day's records", "钱包余额变动与当日话单"),
    ("records against those in files", "话单条数与文件中的条数"),
    ("first record of file {}", "话单文件 {} 的首条序号"),
    ("file {} is missing", "缺少话单文件 {}"),
    ("the journal lacks record {}", "流水缺少话单 {}"),
];

/// Returns the values of `text` if it has the form of `pattern`.
fn values<'a>(pattern: &str, text: &'a str) -> Option<Vec<&'a str>> {
    let mut parts = pattern.split("{}");
    let mut rest = text.strip_prefix(parts.next()?)?;
    let mut values = Vec::new();
    for part in parts {
        let (value, after) = if part.is_empty() { (rest, "") } else { rest.split_once(part)? };
        values.push(value);
        rest = after;
    }
    rest.is_empty().then_some(values)
}

fn translate(wordings: &[(&str, &str)], text: &str) -> Option<String> {
    wordings.iter().find_map(|(pattern, chinese)| {
        let values = values(pattern, text)?.into_iter().chain([""]);
        Some(chinese.split("{}").zip(values).flat_map(<[&str; 2]>::from).collect())
    })
}

/// Returns the `reason` of a file's fault in words; `None` for a rare one on a Chinese page.
pub(super) fn file_fault(lang: Lang, reason: &str) -> Option<String> {
    if lang == Lang::Chinese { translate(WORDINGS, reason) } else { Some(reason.to_owned()) }
}

/// Returns what the `detail` of a failed check compares, in Chinese; `None` unless all of it is known.
pub(super) fn failed_subjects(detail: &str) -> Option<String> {
    let subjects = detail.split("; ").map(|finding| translate(SUBJECTS, finding.split(": ").next()?));
    Some(subjects.collect::<Option<Vec<_>>>()?.join("；"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_wording_keeps_its_values_and_is_not_hidden_by_an_earlier_one() {
        for wordings in [WORDINGS, SUBJECTS] {
            for (english, chinese) in wordings {
                assert_eq!(translate(wordings, &english.replace("{}", "7")), Some(chinese.replace("{}", "7")));
                assert_eq!(english.matches("{}").count(), chinese.matches("{}").count(), "{english}");
            }
        }
        assert_eq!(file_fault(Lang::Chinese, "3 fields instead of 9").as_deref(), Some("本行有 3 列，应为 9 列"));
        assert_eq!(file_fault(Lang::Chinese, "elements are nested too deeply"), None);
    }
}
