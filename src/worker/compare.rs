//! Comparisons with a peer, made one after the other within its session. Each takes a few questions. Requests to
//! flush take the same way, between comparisons.
//!
//! Must hold: each request gets its result, or the reason for its failure, as a row of `gundb.comparison`. Local data
//! is read in transactions of its own.

use crate::catalog::{self, Compared, Flushed};
use crate::error::Result;
use crate::replication::{self, compare};
use crate::worker::transaction::transaction;
use gundb_core::Clock;
use gundb_core::bundle::{decode_answer, encode_question};
use gundb_core::compare::{Answer, Comparison, Question};
use gundb_replication::LinkConfiguration;
use std::collections::VecDeque;

#[derive(Default)]
pub struct Comparisons {
    /// Tokens of the requested comparisons; the first is in progress.
    tokens: VecDeque<i64>,
    /// The peer's name, while a request to flush is yet to be sent.
    flush: Option<String>,
    stage: Stage,
}

#[derive(Default)]
enum Stage {
    /// The first comparison has not begun.
    #[default]
    New,
    /// The peer was asked for its inventory.
    Begun,
    /// There are more questions to ask.
    Ready(Box<Comparison>),
    /// The question was sent.
    Asked(Box<Comparison>, Question),
    /// The peer of this name was asked to flush.
    Flushing(String),
}

/// Stores the reason why a comparison failed.
pub fn fail(token: i64, why: &str) -> Result<()> {
    store(token, &Err(why.to_owned()))
}

fn store(token: i64, compared: &Compared) -> Result<()> {
    Ok(transaction(|| catalog::store_comparison(token, compared))?)
}

fn store_flushed(peer: &str, clock: Clock, is_on_disk: bool) -> core::result::Result<(), String> {
    transaction(|| catalog::store_flushed(peer, &Flushed { clock, is_on_disk })).map_err(|why| why.message)
}

impl Comparisons {
    /// Queues a comparison.
    pub fn ask(&mut self, token: i64) {
        self.tokens.push_back(token);
    }

    /// Queues a request to flush, unless one is under way: the session must be able to become idle in between.
    pub fn ask_flush(&mut self, peer: &str) {
        if !matches!(self.stage, Stage::Flushing(_)) {
            self.flush = Some(peer.to_owned());
        }
    }

    /// Fails all queued comparisons, because the session has ended.
    pub fn fail(&mut self, why: &str) -> Result<()> {
        self.stage = Stage::New;
        core::mem::take(&mut self.tokens).into_iter().try_for_each(|token| fail(token, why))
    }

    /// Removes the queued comparisons, so that they begin again in the next session.
    pub fn for_next_session(&mut self) -> Comparisons {
        Comparisons { stage: Stage::New, ..core::mem::take(self) }
    }

    /// Returns the next question for the peer, if there is one.
    pub fn question(&mut self) -> Option<Vec<u8>> {
        if let Some(peer) = self.flush.take_if(|_| matches!(self.stage, Stage::New)) {
            self.stage = Stage::Flushing(peer);
            return Some(encode_question(&Question::Flush));
        }
        let _first = self.tokens.front()?;
        match core::mem::take(&mut self.stage) {
            Stage::New => {
                self.stage = Stage::Begun;
                Some(encode_question(&Question::Inventory))
            }
            Stage::Ready(mut comparison) => {
                // A comparison is ready only while it has more to ask.
                let question = Question::Digests(comparison.wanted().unwrap_or_default());
                let bytes = encode_question(&question);
                self.stage = Stage::Asked(comparison, question);
                Some(bytes)
            }
            waits => {
                self.stage = waits;
                None
            }
        }
    }

    /// Processes the peer's answer under the link configuration. An error is a reason to end the session.
    pub fn answered(
        &mut self,
        configuration: &LinkConfiguration,
        bytes: Option<&[u8]>,
    ) -> core::result::Result<(), String> {
        let answer = decode_answer(bytes.unwrap_or_default(), &replication::limits());
        let answer = answer.map_err(|why| format!("invalid answer from the peer: {why}"))?;
        let comparison = match (core::mem::take(&mut self.stage), answer) {
            (Stage::Begun, Answer::Inventory(theirs)) => {
                let mine = transaction(|| compare::inventory(configuration)).map_err(|why| why.message)?;
                Box::new(Comparison::new(mine, theirs))
            }
            (Stage::Asked(mut comparison, Question::Digests(clocks)), Answer::Digests(theirs)) => {
                let mine = transaction(|| compare::digests(configuration, &clocks)).map_err(|why| why.message)?;
                comparison.answered(&mine, &theirs).map_err(|why| why.to_string())?;
                comparison
            }
            (Stage::Flushing(peer), Answer::Flushed(clock)) => return store_flushed(&peer, clock, true),
            // A site before 0.4.0 takes the request for a question about its inventory.
            (Stage::Flushing(peer), Answer::Inventory(theirs)) => return store_flushed(&peer, theirs.clock, false),
            _ => return Err("the peer sent an unexpected answer".to_owned()),
        };
        if comparison.is_over() {
            if let Some(token) = self.tokens.pop_front() {
                let report = comparison.report().to_json().to_string();
                store(token, &Ok(report)).map_err(|why| why.message())?;
            }
        } else {
            self.stage = Stage::Ready(comparison);
        }
        Ok(())
    }
}
