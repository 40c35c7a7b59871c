//! Interpretation of the reference and the free text of a statement entry.

use std::collections::BTreeSet;
use std::str::FromStr;

use crate::accounting::balancing::Side;
use crate::accounting::clearing::ClearingKind;

/// Length of an issued id, in bytes.
const ID_BYTES: usize = 27;

/// Returns `true` if the line contains `name`, ignoring ASCII case, other than inside a longer ASCII word or number.
pub(super) fn mentions(line: &Side, name: &str) -> bool {
    let name = name.trim().as_bytes();
    let is_in = |text: &[u8]| {
        let is_word = |at: usize| text.get(at).is_some_and(u8::is_ascii_alphanumeric);
        let splits = |at: usize| at > 0 && is_word(at - 1) && is_word(at);
        let mut windows = text.windows(name.len()).enumerate();
        windows.any(|(at, part)| part.eq_ignore_ascii_case(name) && !splits(at) && !splits(at + name.len()))
    };
    !name.is_empty() && [&line.note, &line.our_id, &line.their_id].iter().any(|text| is_in(text.as_bytes()))
}

fn mentions_any(line: &Side, words: &[&str]) -> bool {
    words.iter().any(|word| mentions(line, word))
}

/// Returns `true` if the bank's transaction code marks the line as a charge or as interest.
pub(crate) fn is_coded(line: &Side) -> bool {
    matches!(ClearingKind::from_name(&line.kind), Some(ClearingKind::Charge | ClearingKind::Interest))
}

pub(crate) fn is_charge(line: &Side) -> bool {
    let words =
        ["手续费", "服务费", "管理费", "维护费", "工本费", "汇划费", "年费", "charge", "charges", "fee", "fees"];
    line.kind == ClearingKind::Charge.name() || mentions_any(line, &words)
}

/// Returns `true` if the line has the code or the term that banks use for interest on the account itself.
pub(super) fn is_deposit_interest(line: &Side) -> bool {
    line.kind == ClearingKind::Interest.name() || mentions(line, "结息")
}

pub(super) fn is_interest(line: &Side) -> bool {
    is_deposit_interest(line) || mentions_any(line, &["利息", "interest"])
}

/// The words of a bank's own entries and of transfers between our accounts. Phrases precede their parts.
const CHINESE_TERMS: &str = "手续 服务 管理 维护 工本 汇划 账户 帐户 对公 企业 单位 网上 网银 电子 银行 银企 直联 短信 通知 证书 回单 对账单 \
    询证函 支票 凭证 跨行 同城 异地 转账 汇款 汇兑 电汇 邮电 结算 支付 付款 代付 代发 出款 交易 业务 批量 大额 小额 加急 活期 协定 存款 \
    透支 结息 利息 计息 利率 积数 收入 支出 入账 收取 扣收 退回 退还 返还 冲正 备付金 存管 托管 监管 资金 头寸 内部 同名 调拨 划拨 划转 \
    明细 扣款 扣划 扣除 代扣 自动 实时 超级 行内 他行 本行 汇出 汇入 退汇 套餐 增值税 应付 起息 止息 日期 期间 本期 上月 当月 含 \
    转入 转出 账号 户名 摘要 用途 附言 流水号 人民币 中国 费用 费 税 收 扣 退 年 季 月 日 度 笔 元 共 本 第 至 自 及 一 二 三 四";
const ENGLISH_TERMS: &str = "account acct accrued and annual balance bank banking benm charge charges chg chrg cny comm commission \
    credit custody debit deposit earned eref fee fees for from funds handling int interest internal maintenance management \
    month monthly name of on online ordp overdraft own paid payment payout period quarter quarterly rate ref refund remi \
    reversal rmb service sms statement swift tax the to transaction transfer vat wire jan feb mar apr may jun jul aug sep oct \
    nov dec january february march april june july august september october november december \
    capitalised capitalized domestic incl incoming outgoing processing received remittance";

/// Returns `true` if the text has a word that is neither a banking term nor one of `own_names`. Many statements do not
/// separate the other party from the remittance information, so any unknown word may be a name.
pub(super) fn names_third_party(line: &Side, own_names: &[&str]) -> bool {
    let known = own_names.iter().copied().filter(|name| !name.is_empty()).chain(CHINESE_TERMS.split(' '));
    let rest = known.fold(line.note.to_ascii_lowercase(), |text, word| text.replace(&word.to_ascii_lowercase(), " "));
    // A single ASCII letter is part of an id.
    let mut words = rest.split(|letter: char| !letter.is_alphabetic()).filter(|word| word.len() > 1);
    words.any(|word| !ENGLISH_TERMS.split(' ').any(|term| term == word))
}

/// Returns `true` if the line has the mark of a reversal, or a term for it that only banks use.
pub(super) fn is_certain_reversal(line: &Side) -> bool {
    !line.is_done() || mentions_any(line, &["退汇", "冲正", "抹账"])
}

/// Returns `true` if the line has the mark or a term with which banks undo an earlier entry.
pub(super) fn is_bank_reversal(line: &Side) -> bool {
    is_certain_reversal(line) || mentions_any(line, &["退票", "冲账", "return", "returned", "reversal"])
}

/// Like [`is_bank_reversal`], but also accepts the everyday word for any repayment.
pub(super) fn is_reversal(line: &Side) -> bool {
    is_bank_reversal(line) || mentions(line, "退回")
}

/// Returns the reference field and the text. The text also comes without spaces, since banks wrap it anywhere.
fn texts(line: &Side) -> [String; 3] {
    [line.our_id.clone(), line.note.clone(), line.note.split_whitespace().collect()]
}

/// Returns the distinct numbers of 16 digits, beginning with the reference field.
pub(crate) fn references(line: &Side) -> Vec<u64> {
    let (texts, mut seen) = (texts(line), BTreeSet::new());
    let numbers = texts.iter().flat_map(|text| text.split(|letter: char| !letter.is_ascii_digit()));
    let references = numbers.filter(|digits| digits.len() == 16).filter_map(|digits| digits.parse::<u64>().ok());
    references.filter(|reference| seen.insert(*reference)).collect()
}

/// Returns the ids of one type that the line quotes.
pub(super) fn ids<I: FromStr + Ord>(line: &Side) -> BTreeSet<I> {
    let mut found = BTreeSet::new();
    for text in texts(line) {
        let starts = text.match_indices(|letter: char| letter.is_ascii_uppercase());
        found.extend(starts.filter_map(|(at, _)| text.get(at..at + ID_BYTES)?.parse::<I>().ok()));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::ids::SettlementId;

    #[test]
    fn text_with_an_unknown_word_names_a_third_party() {
        let names =
            |note: &str| names_third_party(&Side { note: note.to_owned(), ..Side::default() }, &["工商银行", ""]);
        for note in ["", "/REMI/汇划手续费 3笔", "活期结息", "中国工商银行 账户管理费", "Account fee Q4"]
        {
            assert!(!names(note), "{note}");
        }
        for note in ["张三手续费", "/BENM/ACME/REMI/FEE", "中国银联 结息"] {
            assert!(names(note), "{note}");
        }
    }

    #[test]
    fn usual_texts_of_charges_and_interest_name_nobody() {
        let notes = "对公收费明细入账|手续费扣款|网银跨行实时转账手续费|代扣上月短信服务费(含增值税)|退汇手续费|\
            结息 起息日期:20260921 止息日期:20261220|Outgoing remittance charges";
        for note in notes.split('|') {
            assert!(!names_third_party(&Side { note: note.to_owned(), ..Side::default() }, &[]), "{note}");
        }
    }

    #[test]
    fn wrapped_text_yields_whole_names_references_and_ids() {
        let note = "Agent10银联退汇44261124 00000001/N20260101120000000-44-00001款 6222020200112233445 X";
        let line = Side { note: note.to_owned(), ..Side::default() };
        assert_eq!(["agent10", "agent1", "银联", ""].map(|name| mentions(&line, name)), [true, false, true, false]);
        assert_eq!(references(&line), [4_426_112_400_000_001]);
        assert_eq!(ids::<SettlementId>(&line).len(), 1);
    }
}
