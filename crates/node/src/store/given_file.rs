//! A storage backend that a program supplies. Programs implement the trait of redb 4, and the store runs on redb 5.

use std::io;
use std::ops::Bound;

use redb::{BackendError, StorageBackend};

#[derive(Debug)]
pub struct GivenFile<B>(pub B);

fn lock_error(error: redb4::BackendError) -> BackendError {
    match io::Error::from(error) {
        error if error.kind() == io::ErrorKind::Unsupported => BackendError::Unsupported,
        error => BackendError::Io(error),
    }
}

#[deny(clippy::missing_trait_methods)]
impl<B: redb4::StorageBackend> StorageBackend for GivenFile<B> {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.0.len()?)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        Ok(self.0.read(offset, out)?)
    }

    fn set_len(&self, length: u64) -> Result<(), BackendError> {
        Ok(self.0.set_len(length)?)
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        Ok(self.0.write(offset, data)?)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        Ok(self.0.sync_data()?)
    }

    fn close(&self) -> Result<(), BackendError> {
        Ok(self.0.close()?)
    }

    fn try_lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError> {
        self.0.try_lock_range(start, end).map_err(lock_error)
    }

    fn try_lock_shared_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError> {
        self.0.try_lock_shared_range(start, end).map_err(lock_error)
    }

    fn lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.0.lock_range(start, end).map_err(lock_error)
    }

    fn lock_shared_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.0.lock_shared_range(start, end).map_err(lock_error)
    }

    fn unlock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.0.unlock_range(start, end).map_err(lock_error)
    }

    fn query_lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError> {
        self.0.query_lock_range(start, end).map_err(lock_error)
    }
}
