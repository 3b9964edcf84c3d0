//! Runs every target on the golden files, and on its inputs in `seeds`, which once broke it.

use std::fs;
use std::path::PathBuf;

fn files(directory: &str) -> Vec<PathBuf> {
    let mut files: Vec<_> = fs::read_dir(directory).into_iter().flatten().map(|file| file.unwrap().path()).collect();
    files.sort();
    files
}

#[test]
fn no_stored_input_breaks_a_target() {
    let golden = files("../crates/core/tests/golden");
    assert!(!golden.is_empty());
    for (name, target) in gundb_fuzz::TARGETS {
        for input in golden.iter().chain(&files(&format!("seeds/{name}"))) {
            println!("{name}: {}", input.display());
            // As under libFuzzer, a panic counts even if it is caught, or happens in another thread.
            std::panic::set_hook(Box::new(|panic| {
                eprintln!("{panic}");
                std::process::abort();
            }));
            target(&fs::read(input).unwrap());
        }
    }
}
