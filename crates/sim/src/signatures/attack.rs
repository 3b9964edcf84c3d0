//! The lies of a relay about the events of other sites. It recomputes chains, as anybody can.

use gundb_core::bundle::{EpochPart, SignedBundle};
use gundb_core::{Chain, Clock, Dot, Epoch, Event, Hlc, Transaction};
use gundb_replication::signatures::{Signatures, SignedLog};
use gundb_trust::Keyring;
use gundb_trust::signatures::{Leaf, context};
use uuid::Uuid;

use super::Site;

/// A lie about the last transaction of another site in a bundle.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Attack {
    EventInvented,
    EventAltered,
    /// The content is altered, and the chain is left.
    ContentAltered,
    EpochAltered,
    /// An epoch is told before its site has drawn it.
    EpochInvented,
    EndAltered,
    /// The transaction lacks its last event, and the proof is still valid.
    HistoryCut,
    /// An event is altered, and all signatures are left out.
    SignaturesStripped,
}

impl Attack {
    /// All attacks, with their names.
    pub const ALL: [(Attack, &str); 8] = [
        (Attack::EventInvented, "event invented"),
        (Attack::EventAltered, "event altered"),
        (Attack::ContentAltered, "content altered"),
        (Attack::EpochAltered, "epoch altered"),
        (Attack::EpochInvented, "epoch invented"),
        (Attack::EndAltered, "end altered"),
        (Attack::HistoryCut, "history cut"),
        (Attack::SignaturesStripped, "signatures stripped"),
    ];

    /// Alters a bundle of a relay. Returns None if the bundle gives no occasion.
    pub fn strike(self, relay: &Site, SignedBundle { bundle, signatures, .. }: &mut SignedBundle) -> Option<()> {
        let is_other = |transaction: &&mut Transaction| bundle.site == relay.id && transaction.id.site != relay.id;
        let transaction = bundle.transactions.iter_mut().rfind(is_other)?;
        let later = Hlc::tick(transaction.greatest_stamp(), 0)?;
        let event = transaction.events.last_mut()?;
        let (dot, epoch, forged) = (event.dot, event.epoch_id(), "{\"forged\": true}".to_owned());
        match self {
            Attack::EventInvented => {
                bundle.part.is_none().then_some(())?;
                let (dot, id) = (Dot { seq: dot.seq + 1, ..dot }, Uuid::from_bytes(event.chain.0));
                let mut new = Event { dot, id, hlc: later, xact: later, data: forged, ..event.clone() };
                new.chain = new.chain_after(&event.chain);
                bundle.transactions.push(Transaction::new(new.transaction(), vec![new]));
            }
            Attack::EventAltered | Attack::SignaturesStripped => {
                let before = relay.event(&Dot { seq: dot.seq - 1, ..dot }).ok()?.map(|before| before.chain);
                event.data = forged;
                event.chain = event.chain_after(&before.unwrap_or(Chain::genesis(dot.site, dot.stream, dot.lane)));
                signatures.retain(|_| self == Attack::EventAltered);
            }
            Attack::ContentAltered => event.data = forged,
            Attack::EpochAltered => {
                bundle.epochs.iter_mut().find(|part| part.epoch == epoch)?.clock.advance(&Dot { seq: 1 << 20, ..dot });
            }
            Attack::EpochInvented => {
                let epoch = Epoch { number: epoch.number + 1, ..epoch };
                bundle.epochs.push(EpochPart { epoch, base: None, clock: Clock::from_iter([dot]) });
            }
            Attack::EndAltered => transaction.ends = later,
            Attack::HistoryCut => {
                let leaf = Leaf { chain: event.chain, context: context(relay.epochs(&[epoch].into()).ok()?.first()?) };
                transaction.events.iter().find(|other| other.dot == Dot { seq: dot.seq - 1, ..dot })?;
                let mut all = Signatures::decode(signatures);
                let proof = all.proofs.iter_mut().find(|one| Dot { seq: one.body_last(), ..one.first } == dot)?;
                proof.tail.insert(0, leaf);
                *signatures = all.encode();
                transaction.events.pop();
            }
        }
        Some(())
    }
}
