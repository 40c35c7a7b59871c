//! The ISO 8583 codec as a line filter, for differential testing against another codec.
//!
//! ```text
//!  encode host 0200 3=303030303030 11=303030313233     →  the message
//!  decode host 30323030…                               →  0200 3=303030303030 …
//!  frame  message                                      →  the message with a two-byte length prefix
//! ```
//!
//! Each input line produces one output line. Bytes are in hexadecimal, and an error line starts with `error `.

use std::io::{BufRead, Write};

use mpss_gateways::bank::iso8583::{
    Coding, Framing, Header, LengthPrefix, LengthScope, Message, MessageType, decode, encode,
};

fn main() -> std::io::Result<()> {
    let mut out = std::io::stdout().lock();
    for line in std::io::stdin().lock().lines() {
        match evaluate(&line?) {
            Ok(text) => writeln!(out, "{text}")?,
            Err(text) => writeln!(out, "error {text}")?,
        }
        out.flush()?;
    }
    Ok(())
}

fn evaluate(line: &str) -> Result<String, String> {
    let args: Vec<&str> = line.split_whitespace().collect();
    match args[..] {
        ["encode", coding, kind, ref fields @ ..] => {
            let kind = MessageType::from_digits(kind.as_bytes()).ok_or("no such type")?;
            let mut message = Message::new(kind);
            for field in fields {
                let (number, value) = field.split_once('=').ok_or("a field is number=value")?;
                let number = number.parse().map_err(|_| "a field has a number")?;
                message.set(number, bytes(value)?).map_err(|error| error.to_string())?;
            }
            Ok(hex::encode(encode(&message, by_name(coding)?)))
        }
        ["decode", coding, message] => {
            let message = decode(&bytes(message)?, by_name(coding)?).map_err(|error| error.to_string())?;
            let fields = message.fields().map(|(number, value)| format!(" {number}={}", hex::encode(value)));
            Ok(format!("{}{}", message.kind(), fields.collect::<String>()))
        }
        ["frame", message] => {
            let framing = Framing { prefix: LengthPrefix::Binary, counts: LengthScope::Rest, header: Header::None };
            Ok(hex::encode(framing.frame(&bytes(message)?).map_err(|error| error.to_string())?))
        }
        _ => Err("encode, decode or frame".to_owned()),
    }
}

fn by_name(name: &str) -> Result<Coding, String> {
    Ok(match name {
        "host" => Coding::HOST,
        "packed" => Coding::PACKED,
        "text" => Coding::TEXT,
        _ => return Err("host, packed or text".to_owned()),
    })
}

fn bytes(text: &str) -> Result<Vec<u8>, String> {
    hex::decode(text).map_err(|error| error.to_string())
}
