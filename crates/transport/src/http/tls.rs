//! TLS for HTTP/1.1. tonic's acceptor offers only HTTP/2, which many clients lack.

use crate::fault::Fault;
use crate::grpc::ServerTls;
use crate::secret_file::read_private;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::{RootCertStore, ServerConfig};
use std::fmt::Display;
use std::path::Path;
use std::sync::Arc;
use tokio_rustls::TlsAcceptor;

/// Reads the certificates and the key.
pub(super) fn acceptor(tls: &ServerTls) -> Result<TlsAcceptor, Fault> {
    #[expect(deprecated, reason = "one provider serves the program and the server")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let verifier = match &tls.client_roots {
        None => WebPkiClientVerifier::no_client_auth(),
        Some(path) => {
            let mut roots = RootCertStore::empty();
            roots.add_parsable_certificates(certificates("client_roots", path)?);
            let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), Arc::clone(&provider));
            let verifier = if tls.client_certificate_required { verifier } else { verifier.allow_unauthenticated() };
            verifier.build().map_err(|why| fault("client_roots", path, why))?
        }
    };
    let key = read_private("key", &tls.key, 0o077)?;
    let key = PrivateKeyDer::from_pem_slice(key.as_bytes()).map_err(|_| fault("key", &tls.key, "it has no PEM key"))?;
    let chain = certificates("certificate", &tls.certificate)?;
    let mut config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .and_then(|config| config.with_client_cert_verifier(verifier).with_single_cert(chain, key))
        .map_err(|why| fault("certificate", &tls.certificate, why))?;
    config.alpn_protocols.push(b"http/1.1".to_vec());
    Ok(TlsAcceptor::from(Arc::new(config)))
}

fn certificates(what: &'static str, path: &Path) -> Result<Vec<CertificateDer<'static>>, Fault> {
    let text = read_private(what, path, 0)?;
    CertificateDer::pem_slice_iter(text.as_bytes()).collect::<Result<_, _>>().map_err(|why| fault(what, path, why))
}

fn fault(what: &'static str, path: &Path, why: impl Display) -> Fault {
    Fault::File { what, path: path.display().to_string(), why: why.to_string() }
}
