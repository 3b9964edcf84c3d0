//! Checks of a certificate's own name and validity, for certificates that webpki does not accept.
//!
//! Many PostgreSQL servers have a certificate made as in PostgreSQL's manual: self-signed, with the host's name only in
//! the subject. libpq accepts both, and so does this module. As in libpq, the subject's name counts only if there are
//! no alternative names.

use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use x509_cert::Certificate;
use x509_cert::der::Decode;
use x509_cert::der::asn1::{Ia5StringRef, PrintableStringRef, TeletexStringRef, Utf8StringRef};
use x509_cert::der::oid::db::rfc4519::COMMON_NAME;
use x509_cert::ext::pkix::SubjectAltName;
use x509_cert::ext::pkix::name::GeneralName;

/// Returns whether the certificate is valid at this time.
pub fn is_of_now(certificate: &CertificateDer<'_>, now: UnixTime) -> bool {
    let Ok(certificate) = Certificate::from_der(certificate) else { return false };
    let validity = certificate.tbs_certificate().validity();
    let (from, until) = (validity.not_before.to_unix_duration(), validity.not_after.to_unix_duration());
    (from.as_secs()..=until.as_secs()).contains(&now.as_secs())
}

/// Returns whether the subject's common name matches the host. It counts only if the certificate has no alternative
/// name of a host.
pub fn is_named(certificate: &CertificateDer<'_>, host: &ServerName<'_>) -> bool {
    let Ok(certificate) = Certificate::from_der(certificate) else { return false };
    let certificate = certificate.tbs_certificate();
    let alternatives = match certificate.get_extension::<SubjectAltName>() {
        Ok(alternatives) => alternatives.map(|(_, names)| names.0).unwrap_or_default(),
        Err(_) => return false,
    };
    if alternatives.iter().any(|name| matches!(name, GeneralName::DnsName(_) | GeneralName::IpAddress(_))) {
        return false;
    }
    let host = host.to_str();
    let attributes = certificate.subject().iter();
    let mut names = attributes.filter(|attribute| attribute.oid == COMMON_NAME).filter_map(|attribute| {
        let value = &attribute.value;
        Utf8StringRef::try_from(value)
            .map(|text| text.as_str().to_owned())
            .or_else(|_| PrintableStringRef::try_from(value).map(|text| text.as_str().to_owned()))
            .or_else(|_| Ia5StringRef::try_from(value).map(|text| text.as_str().to_owned()))
            .or_else(|_| TeletexStringRef::try_from(value).map(|text| text.as_str().to_owned()))
            .ok()
    });
    names.any(|name| fits(&name, &host))
}

/// Returns whether a name, whose first label may be `*`, matches the host.
fn fits(name: &str, host: &str) -> bool {
    if name.contains('\0') {
        return false;
    }
    if let Some(domain) = name.strip_prefix("*.") {
        return host
            .split_once('.')
            .is_some_and(|(first, rest)| !first.is_empty() && rest.eq_ignore_ascii_case(domain))
            && host.parse::<std::net::IpAddr>().is_err();
    }
    name.eq_ignore_ascii_case(host)
}

/// Returns whether rustls rejected a certificate because its X.509 version is older than 3.
pub(crate) fn is_old(why: &str) -> bool {
    why.contains("UnsupportedCertVersion")
}

/// Replaces rustls' message by a clearer one, if there is one.
pub(crate) fn in_words(why: String) -> String {
    if is_old(&why) {
        "the certificate has X.509 version 1, but version 3 is required (openssl writes version 3 if it is given \
         extensions, as by -extfile)"
            .to_owned()
    } else {
        why
    }
}

#[cfg(test)]
mod tests {
    use super::fits;

    #[test]
    fn an_asterisk_stands_for_one_label() {
        assert!(fits("db.example", "DB.example") && fits("*.example", "db.example"));
        assert!(!fits("*.example", "a.db.example") && !fits("*.example", "example") && !fits("*.0.0.1", "127.0.0.1"));
    }
}
