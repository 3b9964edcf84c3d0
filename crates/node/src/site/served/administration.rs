//! [`Forgetting`], [`Retention`] and [`Trust`] for an edge store that a daemon has.

use std::time::Duration;

use gundb_core::Clock;
use gundb_core::forget::{Decision, Target};
use gundb_replication::Counts;
use gundb_trust::Key;
use uuid::Uuid;

use crate::error::Result;
use crate::site::Found;
use crate::site::forgetting::{Forgetting, Ordered};
use crate::site::retention::{RetainedStream, Retention};
use crate::site::served::Served;
use crate::site::task::Task;
use crate::site::trust::{Rows, Trust, export_sealed};
use crate::store::KeptChange;
use crate::store::NewRetention;

impl Forgetting for Served {
    fn forget(&self, stream: &str, target: &Target, keep: &[String]) -> Result<Ordered> {
        let (key, ids) = match target {
            Target::Key(key) => (Some(key.clone()), Vec::new()),
            Target::Ids(ids) => (None, ids.iter().copied().collect()),
        };
        self.run(&Task::Forget { stream: stream.to_owned(), key, ids, keep: keep.to_vec() })
    }

    fn decide(&self, id: Uuid, decision: Decision) -> Result<()> {
        self.run(&Task::Decide { id, decision })
    }

    fn restore(&self, id: Uuid) -> Result<u64> {
        self.run(&Task::Restore { id })
    }

    fn orders(&self) -> Result<Rows> {
        self.edge.orders()
    }

    fn receipt(&self, id: Uuid) -> Result<Rows> {
        self.edge.receipt(id)
    }

    fn set_forget_after(&self, time: Duration) -> Result<()> {
        self.run(&Task::SetForgetAfter { time })
    }

    fn acknowledge(&self) -> Result<()> {
        self.run(&Task::Acknowledge)
    }

    fn retire_site(&self, name: &str) -> Result<Vec<String>> {
        self.run(&Task::RetireSite { name: name.to_owned() })
    }
}

impl Retention for Served {
    fn set_retention(&self, new: &NewRetention) -> Result<bool> {
        self.run(&Task::SetRetention { new: new.clone() })
    }

    fn approve_deletion(&self, stream: &str) -> Result<u64> {
        self.run(&Task::ApproveDeletion { stream: stream.to_owned() })
    }

    fn change_kept(&self, view: &str, change: &KeptChange) -> Result<()> {
        self.run(&Task::ChangeKept { view: view.to_owned(), change: change.clone() })
    }

    fn accept_gap(&self, stream: &str) -> Result<u64> {
        self.run(&Task::AcceptGap { stream: stream.to_owned() })
    }

    fn retention(&self) -> Result<Vec<RetainedStream>> {
        self.edge.retention()
    }
}

impl Trust for Served {
    fn site_key(&self) -> Result<Key> {
        self.edge.site_key()
    }

    fn recovery_code(&self) -> Result<String> {
        self.edge.recovery_code()
    }

    fn sites(&self) -> Result<Rows> {
        self.edge.sites()
    }

    fn grant_scope(&self, name: &str, scope: &str, withdraw: bool) -> Result<Vec<String>> {
        self.run(&Task::GrantScope { name: name.to_owned(), scope: scope.to_owned(), withdraw })
    }

    fn revoke_site(&self, name: &str, undo: bool) -> Result<Vec<String>> {
        self.run(&Task::RevokeSite { name: name.to_owned(), undo })
    }

    fn revocations(&self) -> Result<Rows> {
        self.edge.revocations()
    }

    fn revoked_events(&self, name: &str) -> Result<Rows> {
        self.edge.revoked_events(name)
    }

    fn restore_revoked(&self, name: &str, before_ms: Option<u64>, ids: Option<&[Uuid]>) -> Result<u64> {
        self.run(&Task::RestoreRevoked { name: name.to_owned(), before_ms, ids: ids.map(<[Uuid]>::to_vec) })
    }

    fn take_back_events(&self, name: &str) -> Result<u64> {
        self.run(&Task::TakeBackEvents { name: name.to_owned() })
    }

    fn give_up_events(&self) -> Result<u64> {
        self.run(&Task::GiveUpEvents)
    }

    fn accept_key(&self, name: &str, key: &str) -> Result<()> {
        self.run(&Task::AcceptKey { name: name.to_owned(), key: key.to_owned() })
    }

    fn require_signatures(&self, setting: Option<bool>) -> Result<()> {
        self.run(&Task::RequireSignatures { setting })
    }

    fn export_sealed(
        &self,
        receiver: &str,
        streams: Option<&[String]>,
        since: &Clock,
        found: Found<'_, Vec<u8>>,
    ) -> Result<()> {
        export_sealed(self, &self.edge, receiver, streams, since, found)
    }

    fn import_sealed(&self, sender: &str, bundle: &[u8]) -> Result<Counts> {
        self.import_from(Some(sender), bundle)
    }
}
