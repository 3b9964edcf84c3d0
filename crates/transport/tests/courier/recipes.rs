//! The recipes in `examples/couriers`, with real programs: a mail server, a web server, tar. Tests of missing programs
//! are skipped with a message.

use gundb_core::Clock;
use gundb_core::bundle::encode_receipt;
use gundb_core::sync::message::{Outcome, Receipt};
use gundb_transport::courier::{Courier, CourierFault};
use gundb_transport::exec::{Command, Limits};
use gundb_transport::url::ExecTarget;
use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use tempfile::TempDir;

fn parcel(number: u64) -> Vec<u8> {
    encode_receipt(&Receipt { number, outcome: Outcome::Taken, refusals: Vec::new(), holds: Clock::new() })
}

fn recipe(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/couriers").join(name).canonicalize().unwrap()
}

/// Returns whether a program is installed, and prints a message if not.
fn is_there(program: &str, package: &str) -> bool {
    let found = std::process::Command::new("sh").args(["-c", &format!("command -v {program}")]).output().unwrap();
    if !found.status.success() {
        println!("skipped: {program} is not installed (Debian's package {package})");
    }
    found.status.success()
}

fn site(own: &str, peer: &str, command: String) -> Command {
    Command::new(ExecTarget { command }, own, peer, Limits::default())
}

/// Sends parcels, and returns those that have arrived.
fn exchange(site: &mut Command, given: &[Vec<u8>]) -> Result<Vec<Vec<u8>>, CourierFault> {
    for bytes in given {
        site.outgoing().put("x", bytes)?;
    }
    site.outgoing().flush()?;
    let incoming = site.incoming();
    let mut came = Vec::new();
    for parcel in incoming.parcels()? {
        came.extend(incoming.read(&parcel)?);
        incoming.remove(&parcel)?;
    }
    Ok(came)
}

/// Checks that parcels arrive in both directions, each of them once.
fn carries(paris: &mut Command, tokyo: &mut Command) {
    let (there, back) = ([parcel(1), parcel(2)], [parcel(3)]);
    assert!(exchange(paris, &there).unwrap().is_empty());
    assert_eq!(exchange(tokyo, &back).unwrap(), there);
    assert_eq!(exchange(paris, &[]).unwrap(), back);
    assert!(exchange(paris, &[parcel(4)]).unwrap().is_empty());
    assert_eq!(exchange(tokyo, &[]).unwrap(), [parcel(4)]);
    assert!(exchange(tokyo, &[]).unwrap().is_empty());
    assert!(exchange(paris, &[]).unwrap().is_empty());
}

#[test]
fn mail_carries_bundles_by_a_mail_server_into_maildirs() {
    if !is_there("exim4", "exim4-daemon-light") || !is_there("python3", "python3") {
        return;
    }
    let directory = TempDir::new().unwrap();
    let root = directory.path().display();
    // The mail server delivers as another user than root.
    fs::set_permissions(directory.path(), fs::Permissions::from_mode(0o777)).unwrap();
    // Delivers mail for these two names into their Maildirs, and rejects any other.
    let configuration = format!(
        "primary_hostname = localhost\nspool_directory = {root}/spool\nlog_file_path = {root}/log-%slog\n\
         qualify_domain = localhost\ndomainlist local_domains = localhost\nexim_user = root\nexim_group = root\n\
         keep_environment =\nacl_smtp_rcpt = accept\ntrusted_users = root\n\
         begin routers\nhere:\n  driver = accept\n  domains = localhost\n  local_parts = paris : tokyo\n  transport = maildir\n\
         begin transports\nmaildir:\n  driver = appendfile\n  maildir_format\n  directory = {root}/$local_part_data\n  \
         create_directory\n  user = mail\n  group = mail\n  delivery_date_add\n"
    );
    let path = directory.path().join("exim.conf");
    fs::write(&path, configuration).unwrap();
    let tried =
        std::process::Command::new("exim4").arg("-C").arg(&path).args(["-bt", "tokyo@localhost"]).output().unwrap();
    if !tried.status.success() {
        println!("skipped: exim cannot be run here: {}", String::from_utf8_lossy(&tried.stderr));
        return;
    }
    let command = |own: &str, peer: &str| {
        format!(
            "{} --to {peer}@localhost --from {own}@localhost --maildir {root}/{own} --sendmail 'exim4 -C {root}/exim.conf -odi'",
            recipe("mail").display()
        )
    };
    let (mut paris, mut tokyo) =
        (site("paris", "tokyo", command("paris", "tokyo")), site("tokyo", "paris", command("tokyo", "paris")));
    carries(&mut paris, &mut tokyo);
    // Other mail is left alone, even if it looks similar.
    let new = directory.path().join("tokyo/new");
    fs::write(new.join("1.other"), "From: x@localhost\nSubject: lunch\n\nAt noon?\n").unwrap();
    fs::write(new.join("2.forged"), "From: x@localhost\nSubject: gundb paris--tokyo\n\nno attachment\n").unwrap();
    fs::write(new.join("3.broken"), [0xff; 1000]).unwrap();
    assert!(exchange(&mut tokyo, &[]).unwrap().is_empty());
    assert!(new.join("1.other").exists());
    // More than fits into one mail.
    let many: Vec<_> = (0..20).map(|_| large(1 << 20)).collect();
    assert!(exchange(&mut paris, &many).unwrap().is_empty());
    assert!(fs::read_dir(&new).unwrap().count() > 2 + 1, "they go in several mails");
    let came = exchange(&mut tokyo, &[]).unwrap();
    assert_eq!(came.len(), 20);
    // If the mail server rejects a mail, the error says so.
    let mut nobody = site("paris", "nobody", command("paris", "nobody"));
    let fault = exchange(&mut nobody, &[parcel(1)]);
    assert!(fault.is_err() || fs::read_dir(directory.path().join("paris/new")).unwrap().count() > 0, "{fault:?}");
}

/// Writes a mail program that changes each mail with a sed script and puts it into the Maildir named by its last
/// argument.
fn rewriting_sendmail(root: &Path, script: &str) -> PathBuf {
    let path = root.join("sendmail");
    let text = format!(
        "#!/bin/sh\nfor to; do :; done\nnew={}/$to/new\nmkdir -p $new\nsed -e '{script}' >$new/$(date +%s%N)\n",
        root.display()
    );
    fs::write(&path, text).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    path
}

#[test]
fn mail_subject_is_recognised_in_any_script_and_after_rewriting() {
    if !is_there("python3", "python3") {
        return;
    }
    let ship = "Научно-исследовательское судно";
    let rewritings = [
        (ship, "Метеостанция  Восточная Вторая", ""),
        // Different line folding, and another spelling of the charset.
        (ship, "Полярная станция", r"s/^ =?utf-8?b/\t=?UTF-8?B/"),
        ("paris", "tokyo", r"s/^Subject: gundb /Subject: gundb\r\n\t/"),
        // Only the necessary words are encoded, in another charset.
        ("Zürich", "paris", r"s/^Subject: .*paris.*/Subject: gundb =?ISO-8859-1?Q?Z=FCrich?=--paris\r/"),
    ];
    for (from, to, script) in rewritings {
        let directory = TempDir::new().unwrap();
        let sendmail = rewriting_sendmail(directory.path(), script);
        let command = |own: &str, peer: &str| {
            let (root, mail) = (directory.path().display(), recipe("mail"));
            let (mail, sendmail) = (mail.display(), sendmail.display());
            format!("{mail} --to {peer} --from {own} --maildir {root}/{own} --sendmail {sendmail}")
        };
        let (mut near, mut far) = (site(from, to, command("near", "far")), site(to, from, command("far", "near")));
        assert!(exchange(&mut near, &[parcel(1)]).unwrap().is_empty());
        let sent = fs::read_dir(directory.path().join("far/new")).unwrap().next().unwrap().unwrap();
        let sent = String::from_utf8(fs::read(sent.path()).unwrap()).unwrap();
        assert!(sent.split_whitespace().all(|word| !word.starts_with("=?") || word.len() <= 75), "{sent}");
        assert_eq!(exchange(&mut far, &[]).unwrap(), [parcel(1)], "{sent}");
    }
}

/// Returns a parcel of about this size that cannot be compressed.
fn large(bytes: usize) -> Vec<u8> {
    use gundb_core::sync::message::Refused;
    use gundb_core::{Dot, Lane, Run, SiteId, StreamId};
    let lane = Lane::new(Run::new(7).unwrap(), 0);
    let mut state = 88_172_645_463_325_252_u64;
    let mut next = || {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        char::from(b'!' + (state % 90) as u8)
    };
    let refusals = (1..=bytes as u64 / 1_000)
        .map(|seq| Refused {
            dot: Dot::new(SiteId(uuid::Uuid::from_u128(1)), StreamId::of_name("s"), lane, seq).unwrap(),
            reason: (0..1_000).map(|_| next()).collect(),
            is_gap: false,
        })
        .collect();
    encode_receipt(&Receipt { number: 1, outcome: Outcome::Taken, refusals, holds: Clock::new() })
}

struct Server(Child);

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Starts a web server for a directory, and returns its URL.
fn web_server(directory: &Path) -> (Server, String) {
    let child = std::process::Command::new("python3")
        .args(["-u", "-m", "http.server", "--bind", "127.0.0.1", "--directory"])
        .arg(directory)
        .arg("0")
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let mut server = Server(child);
    let mut line = String::new();
    BufReader::new(server.0.stdout.take().unwrap()).read_line(&mut line).unwrap();
    let url = line.split(['(', ')']).nth(1).unwrap_or_else(|| panic!("{line}")).trim_end_matches('/').to_owned();
    (server, url)
}

#[test]
fn feed_carries_bundles_by_a_web_server_as_atom() {
    if !is_there("python3", "python3") || !is_there("curl", "curl") {
        return;
    }
    let directory = TempDir::new().unwrap();
    let (near, far) = (directory.path().join("paris"), directory.path().join("tokyo"));
    fs::create_dir(&near).unwrap();
    fs::create_dir(&far).unwrap();
    let ((_one, near_url), (other, far_url)) = (web_server(&near), web_server(&far));
    let command = |at: &Path, own: &str, peer: &str| {
        format!("{} --publish {} --at {own} --read {peer} --keep 3", recipe("feed").display(), at.display())
    };
    let mut paris = site("paris", "tokyo", command(&near, &near_url, &far_url));
    let mut tokyo = site("tokyo", "paris", command(&far, &far_url, &near_url));
    // The peer has no feed yet. That is an error, but this side's parcels are published anyway.
    let fault = exchange(&mut paris, &[parcel(1), parcel(2)]).unwrap_err();
    assert!(fault.to_string().contains("404"), "{fault}");
    assert_eq!(exchange(&mut tokyo, &[parcel(3)]).unwrap(), [parcel(1), parcel(2)]);
    assert_eq!(exchange(&mut paris, &[]).unwrap(), [parcel(3)]);
    assert!(exchange(&mut paris, &[]).unwrap().is_empty());
    for number in 4..10 {
        exchange(&mut paris, &[parcel(number)]).unwrap();
    }
    // Older entries were removed together with their files.
    assert_eq!(exchange(&mut tokyo, &[]).unwrap(), [parcel(7), parcel(8), parcel(9)]);
    let files = fs::read_dir(&near)
        .unwrap()
        .filter(|entry| entry.as_ref().unwrap().file_name().to_string_lossy().ends_with(".gundb"));
    assert_eq!(files.count(), 3);
    if is_there("xmllint", "libxml2-utils") {
        let feed = near.join("paris--tokyo.atom");
        let lint = std::process::Command::new("xmllint").arg("--noout").arg(feed).status().unwrap();
        assert!(lint.success());
    }
    // An invalid feed, and a server that is gone.
    fs::write(far.join("tokyo--paris.atom"), "<feed><entry>").unwrap();
    assert!(exchange(&mut paris, &[]).is_err());
    drop(other);
    let fault = exchange(&mut paris, &[]).unwrap_err();
    assert!(fault.to_string().contains("curl"), "{fault}");
}

#[test]
fn tape_carries_bundles_as_tar_volumes() {
    if !is_there("tar", "tar") {
        return;
    }
    let directory = TempDir::new().unwrap();
    let (out, back) = (directory.path().join("out"), directory.path().join("back"));
    fs::create_dir(&out).unwrap();
    fs::create_dir(&back).unwrap();
    let command = |write: &Path, read: &Path| {
        format!("{} --write {} --read {}", recipe("tape").display(), write.display(), read.display())
    };
    let (mut paris, mut tokyo) =
        (site("paris", "tokyo", command(&out, &back)), site("tokyo", "paris", command(&back, &out)));
    carries(&mut paris, &mut tokyo);
    // A truncated volume does not block later ones, and is read once it is complete.
    exchange(&mut paris, &[parcel(5)]).unwrap();
    let newest = fs::read_dir(&out).unwrap().map(|entry| entry.unwrap().path()).max().unwrap();
    let bytes = fs::read(&newest).unwrap();
    fs::write(&newest, &bytes[..1_030]).unwrap();
    exchange(&mut paris, &[parcel(6)]).unwrap();
    assert_eq!(exchange(&mut tokyo, &[]).unwrap(), [parcel(6)]);
    fs::write(&newest, &bytes).unwrap();
    assert_eq!(exchange(&mut tokyo, &[]).unwrap(), [parcel(5)]);
}
