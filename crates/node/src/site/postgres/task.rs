//! The owner's writes as SQL.

use gundb_core::forget::Decision;
use gundb_core::phrases::{ADD_SHRINK_VIEWS, CALL_KEEP_VIEW};
use gundb_replication::Counts;
use serde_json::json;
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::site::postgres::connection::{Connection, Value, rubbish};
use crate::site::postgres::views::Known;
use crate::site::postgres::{bundles, figures};
use crate::site::{Ordered, Task, Walked, trust};
use crate::store::{Dismissal, NewRetention};

/// Carries out a task, and returns its result as JSON.
pub fn run(connection: &Connection, task: Task) -> Result<serde_json::Value> {
    let call = |statement: &str, values: &[Value<'_>]| connection.rows(statement, values).map(|_| json!(()));
    let warnings =
        |statement: &str, values: &[Value<'_>]| call(statement, values).map(|_| json!(connection.warnings()));
    let number = |statement: &str, values: &[Value<'_>]| connection.value(statement, values).map(|it: u64| json!(it));
    match task {
        Task::Forget { stream, key, ids, keep } => Ok(json!(forget(connection, &stream, key.as_deref(), &ids, &keep)?)),
        Task::Decide { id, decision } => {
            let statement = match decision {
                Decision::Stop => "SELECT FROM gundb.stop_forgetting($1::uuid)",
                Decision::Approve => "SELECT FROM gundb.approve_forgetting($1::uuid)",
            };
            call(statement, &[Value::Text(&id.to_string())])
        }
        Task::Restore { id } => {
            let events = number("SELECT gundb.restore_forgotten($1::uuid)::text", &[Value::Text(&id.to_string())])?;
            Ok(json!((events, connection.warnings())))
        }
        Task::SetForgetAfter { time } => {
            let hint = format!("ALTER SYSTEM SET gundb.forget_after = '{}s'; SELECT pg_reload_conf();", time.as_secs());
            Err(Error::new(Kind::Usage, "at a PostgreSQL site the waiting time is a setting of the server").hint(hint))
        }
        Task::Acknowledge => Ok(json!(connection.run("SELECT gundb.acknowledge()")?)),
        Task::SetRetention { new } => Ok(json!(set_retention(connection, &new)?)),
        Task::ApproveDeletion { stream } => number("SELECT gundb.approve_deletion($1)::text", &[Value::Text(&stream)]),
        Task::AcceptGap { stream } => {
            let statement = "SELECT (pg_catalog.date_part('epoch', gundb.accept_gap($1)) * 1000)::bigint::text";
            number(statement, &[Value::Text(&stream)])
        }
        Task::ChangeKept { view, change } => {
            Ok(json!(Known::find(connection, &view)?.change_kept(connection, &change)?))
        }
        Task::RetireSite { name } => warnings("SELECT FROM gundb.retire_site($1)", &[Value::Text(&name)]),
        Task::GrantScope { name, scope, withdraw } => {
            let statement = format!("SELECT FROM gundb.grant_scope($1, $2, {withdraw})");
            warnings(&statement, &[Value::Text(&name), Value::Text(&scope)])
        }
        Task::RevokeSite { name, undo } => {
            warnings(&format!("SELECT FROM gundb.revoke_site($1, {undo})"), &[Value::Text(&name)])
        }
        Task::RestoreRevoked { name, before_ms, ids } => {
            let before = before_ms.map(trust::time);
            let ids = ids.as_deref().map(texts);
            let values = [Value::Text(&name), Value::Maybe(before.as_deref()), Value::Texts(ids.as_deref())];
            number("SELECT gundb.restore_revoked($1, $2::timestamptz, $3::uuid[])::text", &values)
        }
        Task::TakeBackEvents { name } => number("SELECT gundb.take_back_events($1)::text", &[Value::Text(&name)]),
        Task::GiveUpEvents => number("SELECT gundb.give_up_events()::text", &[]),
        Task::AcceptKey { name, key } => {
            call("SELECT FROM gundb.accept_key($1, $2)", &[Value::Text(&name), Value::Text(&key)])
        }
        Task::RequireSignatures { .. } => {
            let hint = "Set gundb.require_signatures by ALTER SYSTEM, and run SELECT pg_reload_conf();";
            Err(Error::new(Kind::Usage, "at a PostgreSQL site this is a setting of the server").hint(hint))
        }
        Task::ResetPeer { .. } | Task::NextBundleNumber => {
            Err(Error::new(Kind::Usage, "only an edge node has this task"))
        }
        Task::SelfCheck => Ok(json!(self_check(connection)?)),
        Task::Import { sender, bundle } => {
            let Counts { new, known, pending, refused } = bundles::import(connection, &bundle, sender.as_deref())?;
            Ok(json!((new, known, pending, refused)))
        }
        Task::RetryPending { accept } => Ok(json!(figures::retry_pending(connection, accept)?)),
        Task::AcceptPendingUntil { until } => Ok(json!(figures::accept_pending_until(connection, until)?)),
        Task::DismissPending { force } => {
            let Dismissal { transactions, left } = figures::dismiss_pending(connection, force)?;
            Ok(json!((transactions, left)))
        }
    }
}

fn texts(ids: &[Uuid]) -> Vec<String> {
    ids.iter().map(Uuid::to_string).collect()
}

fn forget(connection: &Connection, stream: &str, key: Option<&str>, ids: &[Uuid], keep: &[String]) -> Result<Ordered> {
    let ids = texts(ids);
    let values = [Value::Text(stream), Value::Maybe(key), Value::Texts(Some(keep)), Value::Texts(Some(&ids))];
    let row = connection.row("SELECT id::text, events::text FROM gundb.forget($1, $2, $3, $4::uuid[])", &values)?;
    Ok(Ordered { id: row.parsed(0)?, events: row.parsed(1)?, warnings: connection.warnings() })
}

/// Returns false if the stream has not arrived yet.
fn set_retention(connection: &Connection, new: &NewRetention) -> Result<bool> {
    let keep = new.keep.map(|keep| format!("{} milliseconds", keep.as_millis()));
    let statement = format!(
        "SELECT EXISTS (SELECT FROM gundb.stream_table WHERE name = $1)::text
           FROM gundb.set_retention($1, $2::interval, $3, {})",
        new.shrink_views
    );
    let values = [Value::Text(&new.stream), Value::Maybe(keep.as_deref()), Value::Maybe(new.kept_by.as_deref())];
    let for_shell = |hint: String| {
        hint.replace(ADD_SHRINK_VIEWS, "run gundb stream retain with --shrink-views")
            .replace(CALL_KEEP_VIEW, "run gundb view keep")
    };
    connection.value(&statement, &values).map_err(|error| Error { hint: error.hint.map(for_shell), ..error })
}

fn self_check(connection: &Connection) -> Result<Vec<Walked>> {
    let statement = "SELECT (to_jsonb(c) || jsonb_build_object('name', c.relation))::text FROM gundb.self_check() c";
    let walked = |json| serde_json::from_str(json).map_err(|_| rubbish("a result is not an object"));
    connection.rows(statement, &[])?.iter().map(|row| walked(row.text(0)?)).collect()
}
