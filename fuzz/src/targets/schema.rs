//! JSON Schema: every schema that compiles can check data, including its own text.

use gundb_core::{Json, Limits, Schema};
use serde_json::{Value, json};

pub fn run(text: &str) {
    let Ok(schema) = Schema::compile(text) else { return };
    let own = Value::from(&Json::parse(text, Limits::default()).unwrap());
    for data in [own, json!({"a": [1, "x", null]}), json!("2026-11-23"), json!(-1.5), Value::Null] {
        let _ = schema.validate(&data);
    }
}
