//! Reports of sites as bytes: a message of their own, or a field of a hello.

use prost::Message;

use crate::bundle::decode::read;
use crate::bundle::frame::{Frame, Kind, seal};
use crate::bundle::scan::{self, scan};
use crate::bundle::{WireError, WireLimits, proto};

const LEVEL: i32 = 3;

/// A report on its way.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SignedReport {
    /// An encoded [`Report`](crate::report::Report).
    pub bytes: Vec<u8>,
    /// Its author's signature.
    pub credentials: Vec<u8>,
    /// Time since it was made.
    pub age_ms: u64,
}

fn message(reports: Vec<SignedReport>) -> proto::Reports {
    let one = |SignedReport { bytes, credentials, age_ms }| proto::SignedReport {
        report: bytes.into(),
        credentials: credentials.into(),
        age_ms,
    };
    proto::Reports { reports: reports.into_iter().map(one).collect() }
}

fn reports(message: proto::Reports) -> Vec<SignedReport> {
    let one = |one: proto::SignedReport| SignedReport {
        bytes: one.report.into(),
        credentials: one.credentials.into(),
        age_ms: one.age_ms,
    };
    message.reports.into_iter().map(one).collect()
}

/// Encodes reports.
pub fn encode_reports(reports: Vec<SignedReport>) -> Vec<u8> {
    seal(Kind::Reports, &message(reports).encode_to_vec(), LEVEL)
}

/// Decodes reports from [`encode_reports`].
pub fn decode_reports(bytes: &[u8], limits: &WireLimits) -> Result<Vec<SignedReport>, WireError> {
    let message = Frame::read(bytes)?.open(Kind::Reports, limits)?;
    scan(&message, scan::REPORTS, limits)?;
    read(message).map(reports)
}

/// Adds reports to a framed hello that is not signed yet.
pub fn with_reports(hello: &[u8], reports: Vec<SignedReport>, limits: &WireLimits) -> Result<Vec<u8>, WireError> {
    let hello = proto::Hello { reports: Some(message(reports)), ..read_hello(hello, limits)? };
    Ok(seal(Kind::Hello, &hello.encode_to_vec(), LEVEL))
}

/// Returns the reports in a framed hello, and the time by its sender's clock.
pub fn reports_of(hello: &[u8], limits: &WireLimits) -> Result<(Vec<SignedReport>, u64), WireError> {
    let hello = read_hello(hello, limits)?;
    Ok((hello.reports.map(reports).unwrap_or_default(), hello.now_ms))
}

fn read_hello(bytes: &[u8], limits: &WireLimits) -> Result<proto::Hello, WireError> {
    let message = Frame::read(bytes)?.open(Kind::Hello, limits)?;
    scan(&message, scan::HELLO, limits)?;
    read(message)
}
