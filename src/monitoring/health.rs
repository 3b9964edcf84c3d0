//! The row of a health check, and the judgement of facts that an extension before 0.5.0 gathers in SQL.

use crate::error::{Error, Result, state};
use crate::pg::call::{Call, ret};
use crate::sql_function;
use gundb_core::health::{Finding, Tool};
use gundb_core::health_facts::Facts;
use pgrx::pg_sys::Datum;

/// Returns the status, the message and the advice of a finding as a function's result.
pub fn finding_row(call: Call, finding: &Finding) -> Result<Datum> {
    let texts = [Some(finding.status.name()), Some(finding.message.as_str()), finding.what_to_do.as_deref()];
    // Other sites have written parts of some messages.
    call.row(&texts.map(|text| text.map(|text| ret::text(&text.replace('\0', "")))))
}

sql_function! {
    /// `judge_health(facts)`
    fn gundb_judge_health(call) {
        let facts: Facts = serde_json::from_str(call.required(call.text(0), "facts")?)
            .map_err(|why| Error::new(state::INVALID_PARAMETER, "invalid facts for a health check").because(why))?;
        finding_row(call, &facts.judge(Tool::Sql))
    }
}
