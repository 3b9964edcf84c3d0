//! The text of `gundb --help`, which lists the commands in groups. clap alone prints one list.
//!
//! Invariant: each command is in exactly one group.

use std::ffi::OsString;

use clap::error::ErrorKind;
use clap::{Command, CommandFactory};

use crate::command::Arguments;

/// Headings, each with the names of its commands.
const GROUPS: &[(&str, &[&str])] = &[
    ("Write and read events", &["init", "stream", "event", "append", "read", "tail", "consume", "revert", "view"]),
    ("Exchange events with other sites", &["invite", "join", "sync", "run", "peer", "bundle", "table", "schema"]),
    ("Manage sites and keys", &["sites", "key", "grant", "revoke", "revoked", "retire"]),
    ("Erase data", &["forget", "forgotten", "acknowledge"]),
    ("Monitor", &["status", "health", "web", "pending", "parked"]),
    ("Check and compare", &["verify", "self-check", "compare", "digest", "clock"]),
    ("Repair and maintain", &["restamp", "take-back", "compact"]),
    ("Set up your shell", &["completions", "manual"]),
];

/// Replaces the help that clap has returned for a command line by the grouped help. Other errors stay as they are.
///
/// Parsing the line again spares all other calls the time to format the groups.
pub fn with_groups(error: clap::Error, line: &[OsString]) -> clap::Error {
    match error.kind() {
        ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            let program = Arguments::command();
            let template = template(&program);
            program.help_template(template).try_get_matches_from(line).err().unwrap_or(error)
        }
        _ => error,
    }
}

fn template(program: &Command) -> String {
    let style = program.get_styles().get_header();
    let groups = GROUPS.iter().map(|(heading, names)| format!("{style}{heading}:{style:#}\n{}", list(program, names)));
    format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{}\n{style}Options:{style:#}\n{{options}}\n\n\
         Run 'gundb help COMMAND' for the arguments of a command.",
        groups.collect::<Vec<_>>().join("\n")
    )
}

/// Formats these commands with their descriptions, wrapped to the width of the terminal.
fn list(program: &Command, names: &[&str]) -> String {
    let commands = names.iter().filter_map(|name| program.find_subcommand(name)).zip(0..);
    let commands = commands.map(|(command, position)| command.clone().display_order(position));
    let group = Command::new("gundb").subcommands(commands).disable_help_subcommand(true);
    group.help_template("{subcommands}").render_help().ansi().to_string()
}

#[cfg(test)]
mod tests {
    use clap::{Command, CommandFactory, Parser};

    use super::{GROUPS, with_groups};
    use crate::command::Arguments;

    fn help(line: &str) -> String {
        let line: Vec<_> = line.split(' ').map(Into::into).collect();
        with_groups(Arguments::try_parse_from(&line).expect_err("a request for help"), &line).to_string()
    }

    #[test]
    fn each_command_is_in_exactly_one_group() {
        let program = Arguments::command();
        let mut commands: Vec<_> = program.get_subcommands().map(Command::get_name).collect();
        let mut grouped: Vec<_> = GROUPS.iter().flat_map(|(_, names)| names.iter().copied()).collect();
        commands.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, commands, "GROUPS must name each command once");
    }

    #[test]
    fn help_lists_commands_below_their_heading() {
        for line in ["gundb --help", "gundb -h", "gundb help", "gundb"] {
            let text = help(line);
            let mut words = text.lines().filter_map(|line| line.split_whitespace().next());
            for (heading, names) in GROUPS {
                for expected in heading.split(' ').take(1).chain(names.iter().copied()) {
                    assert!(words.any(|word| word.trim_end_matches(':') == expected), "{line}: {expected}\n{text}");
                }
            }
            assert!(text.contains("--store"), "{line}\n{text}");
        }
    }

    #[test]
    fn help_of_a_command_lists_its_own_subcommands() {
        let text = help("gundb peer --help");
        assert!(text.contains("Commands:\n  add") && !text.contains("Erase data"), "{text}");
    }
}
