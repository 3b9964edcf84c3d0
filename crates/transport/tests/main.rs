//! The tests of the transports. They are one program, so that they are compiled and linked once.

mod courier;
mod grpc;
mod url;
