//! The owner's writes to an edge store.

use gundb_core::bundle::Frame;
use gundb_core::forget::Target;
use gundb_core::self_check::Checked;
use gundb_core::sync::message::Accept;
use gundb_replication::courier::envelope::open_imported;
use gundb_replication::{Counts, Origin, Store, import_bundle, open_buffered};
use gundb_trust::{Expected, arrears, lost, revocation, revoked_events, signatures};
use serde_json::{Value, json};

use crate::error::Result;
use crate::peers::{config, scopes};
use crate::site::admin::{Admin, Admission};
use crate::site::{Ordered, Task, Walked};
use crate::store::{Dismissal, Edge};

/// Carries out a task, and returns its result as JSON.
pub fn run(edge: &Edge, task: Task) -> Result<Value> {
    Ok(match task {
        Task::Forget { stream, key, ids, keep } => {
            json!(forget(edge, &stream, &Target::of(key.as_deref(), ids)?, &keep)?)
        }
        Task::Decide { id, decision } => json!(edge.decide_forgetting(id, decision)?),
        Task::Restore { id } => json!(edge.restore_with_warnings(id)?),
        Task::SetForgetAfter { time } => json!(edge.set_forget_after(time)?),
        Task::Acknowledge => json!(edge.acknowledge()?),
        Task::SetRetention { new } => {
            edge.set_retention(&new)?;
            json!(edge.shown().definitions.streams.contains_key(&new.stream))
        }
        Task::ApproveDeletion { stream } => json!(edge.approve_deletion(&stream)?),
        Task::AcceptGap { stream } => json!(edge.accept_gap(&stream)?.millis()),
        Task::ChangeKept { view, change } => json!(edge.change_kept(&view, &change)?),
        Task::RetireSite { name } => {
            let warnings = edge.only_held_by(&name)?;
            edge.retire_site(&name)?;
            json!(warnings)
        }
        Task::GrantScope { name, scope, withdraw } => {
            let configuration = edge.directory().map(|directory| directory.join(config::FILE_NAME));
            json!(scopes::grant(edge, &configuration.unwrap_or_default(), &name, &scope, withdraw)?)
        }
        Task::RevokeSite { name, undo } => json!(revoke_site(edge, &name, undo)?),
        Task::RestoreRevoked { name, before_ms, ids } => {
            json!(edge.decide(|keys| revoked_events::restore(keys, &name, before_ms, ids.as_deref()))?)
        }
        Task::TakeBackEvents { name } => json!(edge.decide(|keys| lost::take_back(keys, &name))?),
        Task::GiveUpEvents => json!(edge.decide(|keys| lost::give_up(keys))?),
        Task::AcceptKey { name, key } => json!(edge.decide(|keys| signatures::accept_key(keys, &name, &key))?),
        Task::RequireSignatures { setting } => {
            json!(edge.decide(|_| Ok(((), vec![signatures::set_required(setting)])))?)
        }
        Task::ResetPeer { name } => json!(edge.reset_peer(&name)?),
        Task::SelfCheck => json!(Vec::from_iter(edge.self_check()?.into_iter().map(walked))),
        Task::NextBundleNumber => json!(edge.next_bundle_number()?),
        Task::Import { sender, bundle } => {
            let Counts { new, known, pending, refused } = match sender {
                Some(sender) => import_sealed(edge, &sender, &bundle)?,
                None => import(edge, &bundle)?,
            };
            json!((new, known, pending, refused))
        }
        Task::RetryPending { accept } => {
            open_buffered(edge, &Edge::limits(), &mut Counts::default())?;
            json!(edge.retry_pending(accept)?)
        }
        Task::AcceptPendingUntil { until } => json!(edge.accept_pending(Some(until))?),
        Task::DismissPending { force } => {
            let Dismissal { transactions, left } = edge.dismiss_pending(force)?;
            json!((transactions, left))
        }
    })
}

fn forget(edge: &Edge, stream: &str, target: &Target, keep: &[String]) -> Result<Ordered> {
    let stays = Admission::forbids_sending(&edge.admissions()?, edge.site(), stream).then(|| {
        format!("the order stays at this device, which may not send stream \"{stream}\"; give it at the hub too")
    });
    let forgotten = edge.forget(stream, target, keep)?;
    let warnings = forgotten.warnings().into_iter().map(|(message, _)| message);
    let warnings = warnings.chain(forgotten.notices()).chain(stays).collect();
    Ok(Ordered { id: forgotten.id, events: forgotten.events, warnings })
}

/// Returns the warnings.
fn revoke_site(edge: &Edge, name: &str, undo: bool) -> Result<Vec<String>> {
    match undo {
        true => edge.decide(|keys| revocation::withdraw(keys, name)).map(|_| Vec::new()),
        false => edge.decide(|keys| {
            let (_, changes) = revocation::revoke(keys, name)?;
            Ok((Vec::from_iter(arrears::revocation_warning(keys, name)?), changes))
        }),
    }
}

fn walked(Checked { name, record, .. }: Checked) -> Walked {
    let agrees_with = record.sites(true);
    let differs_from = record.sites(false);
    Walked { name, keys: record.keys, differing: record.differing, agrees_with, differs_from }
}

fn import_sealed(edge: &Edge, sender: &str, bundle: &[u8]) -> Result<Counts> {
    let sender = Expected::Key(edge.read_keys(|keys| gundb_trust::receiver(keys, sender))?);
    import(edge, &open_imported(edge, bundle, Some(sender), &Edge::limits())?)
}

/// Imports a bundle, which any site may have sealed.
fn import(edge: &Edge, bundle: &[u8]) -> Result<Counts> {
    let limits = Edge::limits();
    if Frame::read(bundle).is_ok_and(|frame| frame.kind.sealed().is_some()) {
        return import(edge, &open_imported(edge, bundle, None, &limits)?);
    }
    edge.read_keys(|keys| revocation::check_bundle(keys, bundle, &limits))?;
    // A bundle that a user imports has no named peer, and events of any site. PostgreSQL sites do the same.
    let by_hand = Origin { peer: String::new(), accept: Accept::Any };
    Ok(import_bundle(edge, &by_hand, bundle, &limits)?)
}
