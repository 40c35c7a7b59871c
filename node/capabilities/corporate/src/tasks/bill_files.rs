//! The import of billing's monthly file, and its cancellation.

use mpss_domain::corporate::coverages::FeeItem;
use mpss_pages::builder::PageBuilder;
use mpss_pages::routes::BILL_FILES;
use mpss_pages::task::input::{file, number};
use mpss_pages::task::{Scope, Task};

pub(super) fn tasks() -> Vec<Task> {
    vec![
        Task::new("upload_phone_bill_file", "导入话费账单", "Import a bill file")
            .intro(
                "上传计费系统导出的月度文件，另一名财务人员复核通过后开始处理。更正账单时，请上传该账单的全部行，系统只补记或退回差额。",
                "Upload billing's monthly file. It is processed once another finance user approves it. To correct a bill, upload all its lines again; only the difference is posted.",
            )
            .preface(add_format)
            .inputs([file("账单文件", "Bill file").accept(".csv,.txt")])
            .then(|response| Some(format!("{BILL_FILES}/{}", response["number"].as_u64()?)))
            .done("该文件此前已导入，本次未作改动。", "This file was imported before, so nothing has changed."),
        Task::new("cancel_phone_bill_file", "取消未处理的账单", "Cancel the remaining bills")
            .subject(number("number", "账单文件", "Bill file"))
            .warning(
                "尚未处理的账单将不再代付。已处理的账单照常入账，如有错误，请上传更正后的文件。",
                "The bills that are not decided yet will not be covered. The others are still credited; correct them with a new file.",
            )
            .submit("确认取消", "Cancel the remaining bills")
            .done("未处理的账单已取消。", "The remaining bills were cancelled."),
    ]
}

fn add_format(page: &mut PageBuilder<'_>, scope: &Scope<'_>) {
    page.hint(scope.lang.t(
        "文件为 UTF-8 编码的 CSV，各列依次为号码、月份、费项、费用和不可结转金额，金额以分计。以下是表头和可用的费项代码：",
        "The file is CSV in UTF-8. Its columns are the number, the month, the item, the fee and the expiring credit, both in fen. These are its header and the items:",
    ));
    let items: Vec<_> = FeeItem::ALL.iter().map(|item| item.name()).collect();
    page.codes(vec!["msisdn,period,item,fen,expiring_credit_fen".to_owned(), items.join(", ")]);
}
