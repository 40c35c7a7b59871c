//! Keys that a merchant's requests are signed with. Only public ones are entered here: a secret has no business in a form.

use mpss_channels::http::ApiProblem;
use serde_json::json;

use crate::sheet::{Cell, Field, Form, Sheet, Table};
use crate::view::{Anything, Key, Keys};
use crate::visit::{Shown, Visit};

pub(super) async fn show(visit: Visit) -> Shown {
    page(&visit, None).await
}

async fn page(visit: &Visit, why: Option<&ApiProblem>) -> Shown {
    let (_, sp) = visit.must_be_of_sp()?;
    let Keys { keys } = visit.told(visit.api().get(&["sps", &sp.to_string(), "keys"], &[]).await)?;
    let mut sheet = Sheet::new(visit, visit.t("密钥", "Keys"), "/sp/keys");
    sheet.hint(visit.t(
        "用于验证商户接口请求的签名。私钥请自行保管。",
        "These public keys verify the signatures of your API requests. Never share a private key.",
    ));
    let (name, algorithm) = (visit.t("密钥名称", "Key name"), visit.t("算法", "Algorithm"));
    let mut table = Table::new([name, algorithm, visit.t("状态", "Status"), visit.t("操作", "Actions")]);
    for Key { key_id, algorithm, status } in keys {
        let revoke = matches!(status.as_str(), "good" | "waiting").then(|| {
            let consequence = visit
                .t("撤销后，用该密钥签名的请求立即失效。", "Requests signed with this key are rejected immediately.");
            Form::post("/sp/keys/end")
                .hidden("key_id", [&key_id])
                .asking(visit.t("撤销密钥", "Revoke key"), consequence)
        });
        let actions = sheet.actions(revoke.as_slice());
        table.row([Cell::text(key_id), Cell::text(algorithm), Cell::status(visit.lang, &status), actions]);
    }
    sheet.table_or(table, visit.t("暂无密钥。", "No keys yet."));

    let (sent, add) = (&visit.form, visit.t("添加公钥", "Add public key"));
    let algorithms = ["ed25519", "sm2-sm3"].map(|name| (name, name));
    let key =
        Field::input("public_key", visit.t("公钥（十六进制）", "Public key (hex)"), "maxlength=130 autocomplete=off");
    let form = Form::post("/sp/keys")
        .field(Field::input("key_id", name, "maxlength=32").filled(sent.get("key_id")).required())
        .field(Field::choice("algorithm", algorithm, algorithms).filled(sent.get("algorithm")))
        .field(key.filled(sent.get("public_key")).required());
    sheet.heading(add);
    sheet.form(form.vertical().button(add));
    Ok(sheet.shown(why))
}

pub(super) async fn add(visit: Visit) -> Shown {
    act(visit, &["key_id", "algorithm", "public_key"], &["keys"]).await
}

pub(super) async fn end(visit: Visit) -> Shown {
    act(visit, &["key_id"], &["keys", "end"]).await
}

async fn act(visit: Visit, fields: &[&str], action: &[&str]) -> Shown {
    let (name, sp) = visit.must_be_of_sp()?;
    let sp = sp.to_string();
    let body = fields.iter().map(|field| ((*field).to_owned(), json!(visit.form.get(field)))).collect();
    let done = async {
        let key = visit.request_key(&name)?;
        visit.api().post::<Anything>(&[&["sps", &sp], action].concat(), &key, Some(&body)).await
    };
    match done.await {
        Ok(Anything {}) => Ok(visit.goes_to("/sp/keys")),
        Err(why) => page(&visit, Some(&why)).await,
    }
}
