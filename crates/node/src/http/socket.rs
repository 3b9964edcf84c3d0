//! The Unix socket in the store's directory.
//!
//! Invariant: only those who may write the store's file can connect, so the socket needs no token.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::net::{SocketAddr, UnixStream};
use std::path::{Path, PathBuf};

use tokio::net::{UnixListener, UnixSocket};

use crate::store;

const FILE_NAME: &str = "gundb.sock";
/// Maximum connections that wait to be accepted.
const BACKLOG: u32 = 128;

/// The socket's entry in the directory, which is removed when this is dropped.
pub struct SocketFile(PathBuf);

impl Drop for SocketFile {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.0);
    }
}

/// Creates the socket. The caller must have the store open for writing, so that any socket there is left from a crash.
pub fn bind(directory: &Path) -> io::Result<(UnixListener, SocketFile)> {
    let file = SocketFile(directory.join(FILE_NAME));
    let _ = fs::remove_file(&file.0);
    let socket = UnixSocket::new_stream()?;
    with_short_path(directory, |path| socket.bind(path))?;
    // Nobody can connect before `listen`, so the umask does not matter.
    let (store, own) = (fs::metadata(directory.join(store::FILE))?, fs::metadata(&file.0)?);
    let is_shared = store.gid() == own.gid() && store.mode() & 0o060 == 0o060;
    fs::set_permissions(&file.0, Permissions::from_mode(if is_shared { 0o660 } else { 0o600 }))?;
    Ok((socket.listen(BACKLOG)?, file))
}

/// Connects to the daemon of a store.
pub fn connect(directory: &Path) -> io::Result<UnixStream> {
    with_short_path(directory, |path| UnixStream::connect(path))
}

/// Calls `open` with a path of the socket. An address holds only about 100 bytes; on Linux a longer path is reached
/// through the open directory.
fn with_short_path<T>(directory: &Path, open: impl FnOnce(&Path) -> io::Result<T>) -> io::Result<T> {
    let path = directory.join(FILE_NAME);
    if SocketAddr::from_pathname(&path).is_ok() || !cfg!(target_os = "linux") {
        return open(&path);
    }
    let directory = File::open(directory)?;
    open(Path::new(&format!("/proc/self/fd/{}/{FILE_NAME}", directory.as_raw_fd())))
}
