//! One run of a command.

use crate::courier::CourierFault;
use crate::exec::Limits;
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process_group, waitid};
use std::io::{Read, Write};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

/// Maximum bytes of the command's standard error that are repeated.
const SAID_MAX: usize = 600;
/// Time for which processes that the command left behind may keep its output open.
const LINGERS: Duration = Duration::from_millis(500);

/// Result of a run.
pub(super) struct CommandOutput {
    /// The command's output, up to the limit.
    pub output: Vec<u8>,
    /// The end of the command's standard error, in one line.
    pub said: String,
    /// Reason for the failure, if the run failed.
    pub trouble: Option<CourierFault>,
}

enum CommandEvent {
    Ended,
    /// True if the command read all of its input.
    Given(bool),
    /// The output, and whether it exceeded the limit.
    Took(Vec<u8>, bool),
    Said(String),
}

/// Runs a command line with `given` as its standard input.
pub(super) fn run(
    command: &str,
    names: &[(&str, &str)],
    given: Vec<u8>,
    limits: &Limits,
) -> Result<CommandOutput, CourierFault> {
    let mut child = Command::new("/bin/sh")
        .arg("-c")
        .arg(command)
        .envs(names.iter().copied())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .process_group(0)
        .spawn()
        .map_err(|error| CourierFault::Unrun { why: error.to_string() })?;
    let happened = spawn_io_threads(&mut child, given, limits.taken_bytes_max);
    let until = Instant::now() + limits.timeout;
    let (mut output, mut said, mut took_all) = (None, None, None);
    let (mut ended, mut flooded, mut slow) = (false, false, false);
    let mut ends_at = until;
    while output.is_none() || said.is_none() || took_all.is_none() || !ended {
        match happened.recv_timeout(ends_at.saturating_duration_since(Instant::now())) {
            Ok(CommandEvent::Ended) => {
                ended = true;
                let soon = Instant::now() + LINGERS;
                ends_at = if slow { soon } else { until.min(soon) };
            }
            Ok(CommandEvent::Given(all)) => took_all = Some(all),
            Ok(CommandEvent::Took(bytes, is_more)) => {
                output = Some(bytes);
                flooded = is_more;
                if is_more {
                    end_group(&child);
                }
            }
            Ok(CommandEvent::Said(text)) => said = Some(text),
            Err(RecvTimeoutError::Timeout) => {
                slow |= !ended;
                end_group(&child);
                // The command's process group is dead now. A process that left the group may hold the output open; do
                // not wait for it.
                ends_at = Instant::now() + LINGERS;
                if ended {
                    break;
                }
            }
            Err(RecvTimeoutError::Disconnected) => break,
        }
    }
    // The child has not been reaped yet, so its process id cannot belong to another process.
    end_group(&child);
    let status = child.wait().map_err(|error| CourierFault::Unrun { why: error.to_string() })?;
    let said = said.unwrap_or_default();
    let trouble = if flooded {
        Some(CourierFault::Flood { limit: limits.taken_bytes_max, said: said.clone() })
    } else if slow {
        Some(CourierFault::Slow { waited: limits.timeout, said: said.clone() })
    } else if output.is_none() {
        let how = "left a process running that holds its output open".to_owned();
        Some(CourierFault::Failed { how, said: said.clone() })
    } else if !status.success() {
        Some(CourierFault::Failed { how: how(status), said: said.clone() })
    } else if took_all != Some(true) {
        let how = "succeeded without reading all of its input".to_owned();
        Some(CourierFault::Failed { how, said: said.clone() })
    } else {
        None
    };
    Ok(CommandOutput { output: output.unwrap_or_default(), said, trouble })
}

/// Starts threads that write the command's input, read its output and errors, and wait for its end.
fn spawn_io_threads(child: &mut Child, given: Vec<u8>, taken_bytes_max: u64) -> mpsc::Receiver<CommandEvent> {
    let (tell, happened) = mpsc::channel();
    if let Some(mut input) = child.stdin.take() {
        let tell = tell.clone();
        thread::spawn(move || tell.send(CommandEvent::Given(input.write_all(&given).is_ok())));
    }
    if let Some(output) = child.stdout.take() {
        let tell = tell.clone();
        thread::spawn(move || {
            let mut bytes = Vec::new();
            // A read error counts as the end of the output.
            let _ = output.take(taken_bytes_max + 1).read_to_end(&mut bytes);
            let is_more = bytes.len() as u64 > taken_bytes_max;
            bytes.truncate(usize::try_from(taken_bytes_max).unwrap_or(usize::MAX));
            tell.send(CommandEvent::Took(bytes, is_more))
        });
    }
    if let Some(error) = child.stderr.take() {
        let tell = tell.clone();
        thread::spawn(move || tell.send(CommandEvent::Said(last_words(error))));
    }
    let pid = pid_of(child);
    thread::spawn(move || {
        if let Some(pid) = pid {
            // Wait without reaping, which is left to the caller. EINTR is not the end.
            let options = WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
            while matches!(waitid(WaitId::Pid(pid), options), Err(rustix::io::Errno::INTR)) {}
        }
        tell.send(CommandEvent::Ended)
    });
    happened
}

fn pid_of(child: &Child) -> Option<Pid> {
    i32::try_from(child.id()).ok().and_then(Pid::from_raw)
}

/// Kills all processes of the command's group.
fn end_group(child: &Child) {
    if let Some(pid) = pid_of(child) {
        let _ = kill_process_group(pid, Signal::KILL);
    }
}

/// Returns the end of a text as one line.
fn last_words(mut from: impl Read) -> String {
    let mut kept = Vec::new();
    let mut some = [0; 4_096];
    while let Ok(count @ 1..) = from.read(&mut some) {
        kept.extend_from_slice(some.get(..count).unwrap_or_default());
        let surplus = kept.len().saturating_sub(SAID_MAX);
        kept.drain(..surplus);
    }
    let text = String::from_utf8_lossy(&kept);
    let words: Vec<&str> =
        text.split(|c: char| c.is_control()).map(str::trim).filter(|line| !line.is_empty()).collect();
    words.join(" / ")
}

fn how(status: ExitStatus) -> String {
    match (status.code(), status.signal()) {
        (Some(code), _) => format!("exited with status {code}"),
        (None, Some(signal)) => format!("was killed by signal {signal}"),
        (None, None) => "ended".to_owned(),
    }
}
