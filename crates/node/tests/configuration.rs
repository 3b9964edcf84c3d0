//! Random configuration files: each is either valid, and unchanged by an edit of other parts, or rejected with a
//! message.

use std::path::Path;

use crate::support::{Random, seed};
use gundb_node::peers::config::Config;
use gundb_node::peers::edit::Edit;
use tempfile::tempdir;

const WHOLE: &str = r#"
reconnect_max = 60
keep_alive = 20
[listen]
address = "[::]:4862"
certificate = "/etc/gundb/paris.pem"
key = "/etc/gundb/paris.key"
client_roots = "/etc/gundb/devices.pem"
client_certificate_required = false
sessions_max = 64
[[peer]] # a comment
name = "tokyo"
url = "grpcs://tokyo.example?tokenfile=/etc/gundb/tokyo.token"
push = ["*", "!audit*"]
accept = "any"
bundle_bytes = 1000000
[[peer]]
name = "stick"
url = "file:///media/stick?file_bytes=16MB"
interval = 30
[[peer]]
name = "mail"
url = "exec:mail $GUNDB_PEER"
[[grant]]
name = "buoy"
token_file = "/etc/gundb/buoy.token"
accept = "own"
application = true
"#;

/// Texts that corrupt a file when they are inserted.
const PIECES: [&str; 24] = [
    "",
    "\0",
    "\"",
    "\"\"\"",
    "'",
    "[",
    "]]",
    "[[peer]]",
    "{",
    "=",
    "\n",
    "# ",
    "-1",
    "99999999999999999999",
    "1e400",
    "nan",
    "true",
    "\\u{D800}",
    "é",
    "postgres://a:secret@b/c",
    "grpc://[::1",
    "file:",
    "exec:",
    "!*",
];

fn worse(random: &mut Random) -> String {
    let mut text: Vec<char> = WHOLE.chars().collect();
    for _ in 0..=random.below(4) {
        let at = random.below(text.len() as u64) as usize;
        let end = (at + random.below(12) as usize).min(text.len());
        let piece = PIECES[random.below(PIECES.len() as u64) as usize];
        text.splice(at..end, piece.chars());
    }
    text.into_iter().collect()
}

#[test]
fn any_configuration_is_valid_or_rejected_with_a_message() {
    let seed = seed();
    let mut random = Random(seed);
    let directory = tempdir().unwrap();
    let path = directory.path().join("gundb.toml");
    let (mut taken, mut refused) = (0, 0);
    for _ in 0..3_000 {
        let text = worse(&mut random);
        match Config::parse(&text, Path::new("gundb.toml")) {
            Err(why) => {
                refused += 1;
                assert!(!why.to_string().is_empty(), "GUNDB_SEED={seed} {text}");
            }
            Ok(config) => {
                taken += 1;
                // Adding a peer leaves the rest of the configuration as it is.
                std::fs::write(&path, &text).unwrap();
                let mut edit = Edit::open(&path).unwrap();
                if edit.add("one-more", "grpc://one.example", &[], &[], None).is_ok() && edit.save().is_ok() {
                    let more = Config::read(&path).unwrap();
                    assert_eq!(more.peers[..config.peers.len()], config.peers, "GUNDB_SEED={seed} {text}");
                    assert_eq!((more.listen, more.grants), (config.listen, config.grants), "GUNDB_SEED={seed} {text}");
                }
            }
        }
    }
    assert!(taken > 100 && refused > 100, "{taken} {refused}");
}

#[cfg(unix)]
#[test]
fn a_configuration_that_root_edits_belongs_to_the_owner_of_the_store() {
    use std::os::unix::fs::{MetadataExt, chown};
    let directory = tempdir().unwrap();
    if chown(directory.path(), Some(4_862), Some(4_862)).is_err() {
        println!("skipped: only root can give a file away");
        return;
    }
    let path = directory.path().join("gundb.toml");
    for name in ["tokyo", "osaka"] {
        let mut edit = Edit::open(&path).unwrap();
        edit.add(name, "grpc://localhost", &[], &[], None).unwrap();
        edit.save().unwrap();
        assert_eq!(std::fs::metadata(&path).unwrap().uid(), 4_862);
    }
}

#[test]
fn listen_address_needs_more_than_a_port() {
    for address in ["4862", ":4862", ""] {
        let text = format!("[listen]\naddress = \"{address}\"\n");
        let error = Config::parse(&text, Path::new("gundb.toml")).unwrap_err().to_string();
        assert!(error.contains("write \"[::]:4862\""), "{error}");
    }
}
