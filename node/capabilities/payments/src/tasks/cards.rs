//! Loading PIN cards from a file.

use mpss_api::ApiProblem;
use mpss_domain::base::notation::file_text;
use mpss_domain::fulfilment::pin_cards::load::CARDS_PER_BATCH_MAX;
use mpss_http::{ErrorCode, Problem};
use mpss_pages::builder::{Cell, PageBuilder, Table};
use mpss_pages::lang::Lang;
use mpss_pages::request::PageRequest;
use mpss_pages::task::input::{attachment, day, text};
use mpss_pages::task::{Submission, Task};
use serde_json::{Value, json};

const FILE: &str = "cards";

pub(super) fn tasks() -> Vec<Task> {
    let batch = (
        "1 至 32 位字母、数字或连字符，每批不同，如 2027-01-a。",
        "1 to 32 letters, digits or hyphens, new for each batch, such as 2027-01-a.",
    );
    let task = super::products::task("load_cards", "导入卡密", "Load PIN cards")
        .intro(
            format!("文件每行一张卡，依次为卡号、密码和有效期，用逗号分隔，每批最多 {CARDS_PER_BATCH_MAX} 张。导入后，该商品从库存自动发货。示例："),
            format!("Each line has a card's number, PIN and last valid day, separated by commas; at most {CARDS_PER_BATCH_MAX} cards. The product is then delivered from its stock. For example:"),
        )
        .preface(|page, _| page.codes(vec!["8888123456789012,730955118842,2029-12-31".to_owned()]))
        .inputs([
            text("batch_id", "批次号", "Batch number").hint(batch.0, batch.1).rule(batch.0, batch.1),
            attachment(FILE, "卡密文件", "File of cards").accept(".csv,.txt"),
        ])
        .sends(|request, submission| Box::pin(send(request, submission)))
        .submit("导入", "Load")
        .done("文件已处理。", "The file was processed.")
        .receipt(add_results);
    vec![task]
}

/// Returns the cards of a file, without its header. The API verifies each card.
fn cards(file: &[u8]) -> Vec<Value> {
    // Cards are ASCII, so only a header can have another encoding.
    let text = String::from_utf8_lossy(file);
    let lines = file_text(&text).lines().filter(|line| !line.trim_matches([',', ' ', '\t']).is_empty());
    let lines = lines
        .enumerate()
        .filter(|(position, line)| *position > 0 || line.contains(|letter: char| letter.is_ascii_digit()));
    let card = |(_, line): (usize, &str)| {
        let mut cells = line.split([',', '，', '\t']).map(|cell| cell.trim().trim_matches('"'));
        let [number, pin, expires] = [(); 3].map(|()| cells.next().unwrap_or_default());
        // Spreadsheets write dates in their own way.
        let expires = day("", "", "").parse(Lang::English, expires).unwrap_or_else(|_| json!(""));
        json!({ "number": number, "pin": pin, "expires": expires })
    };
    // One more than a batch shows that the file is too long.
    lines.take(CARDS_PER_BATCH_MAX + 1).map(card).collect()
}

async fn send(request: &PageRequest, mut submission: Submission) -> Result<Value, ApiProblem> {
    let cards = submission.files.first().map(|file| cards(&file.content)).unwrap_or_default();
    if !(1..=CARDS_PER_BATCH_MAX).contains(&cards.len()) {
        let problem =
            Problem::field(ErrorCode::InvalidValue, FILE, format!("a file has 1 to {CARDS_PER_BATCH_MAX} cards"));
        let detail_zh = format!("文件应有 1 至 {CARDS_PER_BATCH_MAX} 张卡，更多的请分批导入");
        return Err(ApiProblem { detail_zh, ..problem.into() });
    }
    submission.body["cards"] = cards.into();
    submission.send(request).await
}

fn add_results(page: &mut PageBuilder<'_>, response: &Value) {
    let lang = page.request.lang;
    let results = response["results"].as_array().map_or(&[][..], Vec::as_slice);
    let refused: Vec<_> = results.iter().filter(|card| card["result"] != "loaded").collect();
    page.figures(vec![
        (lang.t("已入库", "Loaded"), Cell::count(results.len() - refused.len())),
        (lang.t("未导入", "Not loaded"), Cell::count(refused.len()).highlighted(!refused.is_empty())),
    ]);
    let rows = refused.into_iter().map(|card| {
        let cause = match card["result"].as_str() {
            Some("duplicate") => lang.t("卡号重复", "The number is already known"),
            Some("expired") => lang.t("已过有效期", "The card has expired"),
            _ => lang.t(
                "格式有误：卡号为 8 至 24 位数字，密码为 4 至 32 位字母或数字，有效期如 2029-12-31",
                "A number has 8 to 24 digits, a PIN 4 to 32 letters or digits, and a day is written 2029-12-31",
            ),
        };
        [Cell::text(&card["line"]), Cell::maybe(card["number"].as_str()), Cell::text(cause)]
    });
    let table = Table::new(lang.t(["第几张", "卡号", "原因"], ["Position", "Number", "Cause"])).with_rows(rows);
    page.section(lang.t("未导入的卡（改正后请用新的批次号导入）", "Not loaded (correct them in a new batch)"), table);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_from_a_spreadsheet_yields_its_cards() {
        let file = b"\xbf\xa8\xba\xc5,\xc3\xdc\xc2\xeb\r\n\"88881234\",abcd,2029/1/5\r\n,,\r\n88881235\tefgh\r\n";
        let expected = [
            json!({ "number": "88881234", "pin": "abcd", "expires": "2029-01-05" }),
            json!({ "number": "88881235", "pin": "efgh", "expires": "" }),
        ];
        assert_eq!(cards(file), expected);
    }
}
