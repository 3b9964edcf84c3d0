//! Runs seeds from the command line: one with a trace of each step, or many with a summary.

use std::num::NonZero;
use std::process::ExitCode;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use clap::{ArgGroup, Parser};
use gundb_sim::{
    Counts, Cut, Failed, Filters, Mutation, TraceLevel, cuts, delivery, fleet, forget, retention, run, run_quietly,
    shrink, signatures, tables,
};

/// A run mostly copies small clocks, names and events. With the system's allocator, a third of its time goes into
/// allocations.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Many gundb nodes on a hostile network, with hostile clocks and disks. One seed is one exact run.
#[derive(Parser)]
#[command(group(ArgGroup::new("kind").conflicts_with_all(["filters_by_link", "plant", "cut", "matrix"])))]
struct Arguments {
    /// Seed to run, or the first of several
    #[arg(long, visible_alias = "seed", value_name = "S", default_value_t = 1)]
    from_seed: u64,
    /// Number of seeds to run
    #[arg(long, value_name = "N", default_value_t = 1)]
    seeds: u64,
    /// Number of seeds to run at a time, each on its own core
    #[arg(long, value_name = "N", default_value_t = NonZero::<usize>::MIN)]
    jobs: NonZero<usize>,
    /// Start no more seeds after this many seconds
    #[arg(long, value_name = "T")]
    seconds: Option<u64>,
    /// Print each step
    #[arg(long)]
    trace: bool,
    /// Continue after a seed that fails, instead of making it smaller and printing it
    #[arg(long)]
    keep_going: bool,
    /// Draw separate filters for each end of each link
    #[arg(long)]
    filters_by_link: bool,
    /// Plant a fault, to see whether it is caught
    #[arg(long, value_name = "FAULT")]
    plant: Option<Mutation>,
    /// Leave out parts of the run, as printed for a failing run that was made smaller
    #[arg(long, value_name = "WHAT")]
    cut: Option<Cut>,
    /// Print which faults struck in which states, and fail if a possible combination never occurred
    #[arg(long)]
    matrix: bool,
    /// Simulate users of a tracked table instead
    #[arg(long, group = "kind")]
    tables: bool,
    /// Plant a fault in the tracked table, to see whether it is caught
    #[arg(long, value_name = "FAULT", requires = "tables")]
    plant_in_table: Option<tables::Mutation>,
    /// Simulate a hub with its devices instead, with all features drawn together
    #[arg(long, group = "kind")]
    fleet: bool,
    /// Plant a fault in the fleet, to see whether it is caught
    #[arg(long, value_name = "FAULT", requires = "fleet")]
    plant_in_fleet: Option<fleet::Mutation>,
    /// Simulate orders to forget instead
    #[arg(long, group = "kind")]
    forget: bool,
    /// Plant a fault in forgetting, to see whether it is caught
    #[arg(long, value_name = "FAULT", requires = "forget")]
    plant_in_forgetting: Option<forget::Mutation>,
    /// Simulate signed events, and relays that lie, instead
    #[arg(long, group = "kind", conflicts_with = "trace")]
    signatures: bool,
    /// Switch a check of signatures off, to see whether a lie then passes
    #[arg(long, value_name = "FAULT", requires = "signatures")]
    plant_in_signatures: Option<signatures::Mutation>,
    /// Simulate sites that drop old events instead
    #[arg(long, group = "kind")]
    retention: bool,
    /// Plant a fault in retention, to see whether it is caught
    #[arg(long, value_name = "FAULT", requires = "retention")]
    plant_in_retention: Option<retention::Mutation>,
    /// Simulate cuts of a tracked table's history instead
    #[arg(long, group = "kind")]
    cuts: bool,
    /// Plant a fault in cuts, to see whether it is caught
    #[arg(long, value_name = "FAULT", requires = "cuts")]
    plant_in_cuts: Option<cuts::Mutation>,
    /// Simulate changes that no link takes instead
    #[arg(long, group = "kind")]
    delivery: bool,
    /// Plant a fault in the account of delivery, to see whether it is caught
    #[arg(long, value_name = "FAULT", requires = "delivery")]
    plant_in_delivery: Option<delivery::Mutation>,
}

/// Results of all seeds.
#[derive(Default)]
struct Sum {
    ran: u64,
    failed: u64,
    counts: Counts,
}

impl Arguments {
    fn filters(&self) -> Filters {
        if self.filters_by_link { Filters::ByLink } else { Filters::ByNode }
    }

    /// Runs one seed after another, in parallel with other threads, until none is left.
    fn run_seeds(&self, next: &AtomicU64, until: Option<Instant>, sum: &Mutex<Sum>) {
        let end = self.from_seed.saturating_add(self.seeds);
        while until.is_none_or(|until| Instant::now() < until) {
            let seed = next.fetch_add(1, Ordering::Relaxed);
            if seed >= end {
                return;
            }
            let result = self.run_seed(seed);
            let mut sum = sum.lock().unwrap_or_else(PoisonError::into_inner);
            sum.ran += 1;
            match result {
                Ok(counts) => sum.counts.add(&counts),
                Err(failed) => {
                    sum.failed += 1;
                    println!("seed {seed} fails: {}", failed.failure);
                    if !self.keep_going {
                        next.store(end, Ordering::Relaxed);
                        drop(sum);
                        self.tell_smaller(*failed);
                        return;
                    }
                }
            }
        }
    }

    fn run_seed(&self, seed: u64) -> Result<Counts, Box<Failed>> {
        let failed = |failure| Box::new(Failed { seed, cut: Cut::default(), failure, last_steps: Vec::new() });
        if self.fleet {
            return fleet::run(seed, self.plant_in_fleet, self.trace).map_err(failed);
        }
        if self.signatures {
            return signatures::run(seed, self.plant_in_signatures, None).map_err(failed);
        }
        if self.retention {
            return retention::run(seed, self.plant_in_retention, self.trace).map_err(failed);
        }
        if self.cuts {
            return cuts::run(seed, self.plant_in_cuts, self.trace).map_err(failed);
        }
        if self.delivery {
            return delivery::run(seed, self.plant_in_delivery, self.trace).map_err(failed);
        }
        if self.forget {
            return forget::run(seed, self.plant_in_forgetting, self.trace).map_err(failed);
        }
        if self.tables {
            return tables::run(seed, self.plant_in_table, self.trace).map_err(failed);
        }
        let mutation = self.plant.unwrap_or_default();
        if !self.trace && self.cut.is_none() {
            return run_quietly(seed, self.filters(), mutation);
        }
        let trace_level = if self.trace { TraceLevel::All } else { TraceLevel::Nothing };
        run(seed, self.filters(), trace_level, mutation, &self.cut.clone().unwrap_or_default())
    }

    fn tell_smaller(&self, failed: Failed) {
        let others = [self.tables, self.fleet, self.forget, self.signatures, self.retention, self.cuts, self.delivery];
        if !others.contains(&true) && !self.trace && self.cut.is_none() {
            println!("{}", shrink(self.filters(), self.plant.unwrap_or_default(), failed));
        }
    }
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let begun = Instant::now();
    let until = arguments.seconds.and_then(|seconds| begun.checked_add(Duration::from_secs(seconds)));
    let (next, sum) = (AtomicU64::new(arguments.from_seed), Mutex::default());
    std::thread::scope(|scope| {
        for _ in 0..arguments.jobs.get() {
            scope.spawn(|| arguments.run_seeds(&next, until, &sum));
        }
    });
    let Sum { ran, failed, counts } = sum.into_inner().unwrap_or_else(PoisonError::into_inner);
    let seconds = begun.elapsed().as_secs_f64();
    let rate = ran as f64 / seconds / arguments.jobs.get() as f64;
    println!("{ran} seeds in {seconds:.1} s, {rate:.1} a second and core, {failed} failed: {counts}");
    let holes = if arguments.matrix { counts.matrix.holes() } else { Vec::new() };
    if arguments.matrix {
        println!("{}", counts.matrix);
    }
    if !holes.is_empty() {
        println!("never tried: {}", holes.join(", "));
    }
    if failed == 0 && holes.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
