# What people and CI run here. `make` alone lists the main targets, and `make help ALL=1` all.
#
# Whatever is built, copied or downloaded goes under target/; only Debian packages and cargo's own registry lie
# outside. Tests and the demo run on private copies of PostgreSQL in target/pg, never on the system's.

SHELL := /bin/bash
.DEFAULT_GOAL := help

# The versions that `make test` runs on. `make test-versions` adds 16 and 17.
VERSIONS := 15 18

# All tests build the same packages: another selection has other features, and compiles dependencies anew.
export GUNDB_PACKAGES := --workspace
# Naming an example gives the dependencies the features that they have in tests, without building those.
PROGRAM = cargo build $(GUNDB_PACKAGES) --bins --example stamp_cost

# The targets that `make` lists, below their headings: at most 25.
LISTED := Try: try demo example \
    Install: build install uninstall installcheck binary deb \
    Test: check test test-core test-sql test-clusters test-docs accept lint \
    Test_at_length: test-long sim storm bench \
    Publish: book release

help:
	@awk -F ':.*## ' -v listed='$(LISTED)' -v all='$(ALL)' ' \
	    /^[a-z0-9-]+:.*## / { line[$$1] = sprintf("  %-20s %s\n", $$1, $$2); if (all) printf "%s", line[$$1] } \
	    END { if (all) exit; count = split(listed, words, " "); \
	          for (i = 1; i <= count; i++) \
	              if (words[i] ~ /:$$/) { gsub("_", " ", words[i]); print words[i] } else printf "%s", line[words[i]]; \
	          print "\nmake help ALL=1 lists the other targets too." }' $(MAKEFILE_LIST)

# --- try it -----------------------------------------------------------------------------------------------------------

setup: ## Install what a bare Debian 12 misses, and make the private PostgreSQL trees
	@tests/setup.sh

# An unoptimised build is fast enough here, and one call of cargo compiles the shared dependencies once.
demo-build: setup
	@tests/extension.sh install target/pg/15/bin/pg_config dev -p gundb-node --features gundb-node/cli

try: demo-build ## A psql prompt on two connected private sites, which are deleted when you quit
	@GUNDB_BINARY=target/pg15/debug/gundb examples/try.sh

demo: demo-build ## Three airports and a weather station: a cut cable, a lost disk (DEMO_KEEP=1 keeps the servers)
	@GUNDB_BINARY=target/pg15/debug/gundb examples/demo.sh

demo-stop: ## End what DEMO_KEEP=1 kept
	@examples/demo.sh stop

.PHONY: demo-build try

# --- use it -----------------------------------------------------------------------------------------------------------

PG_CONFIG ?= pg_config

build: ## Build for release against the PostgreSQL of PG_CONFIG=…
	@tests/extension.sh build $(PG_CONFIG) release

# `pgxn install` calls this.
.PHONY: all
all: build

install: ## Build and install into the PostgreSQL of PG_CONFIG=… (DESTDIR=… is honoured)
	@tests/extension.sh install $(PG_CONFIG) release

installcheck: ## Test what install put there, on a temporary server of that PostgreSQL (TESTS=… for some)
	@tests/installcheck.sh $(PG_CONFIG) $(TESTS)

binary: ## Build the program gundb as it is shipped: target/binary/gundb (about ten minutes)
	packaging/binary.sh

binary-arm64: ## The same for 64-bit ARM: target/aarch64-unknown-linux-gnu/binary/gundb
	@packaging/arm64.sh

deb: ## Debian packages of the extension for PG_CONFIG=… and of the program, in target/deb
	@packaging/deb.sh $(PG_CONFIG)

uninstall: ## Remove what install put there
	@tests/extension.sh uninstall $(PG_CONFIG) release

# --- release it -------------------------------------------------------------------------------------------------------

RELEASE_PARTS := release-debs release-binaries release-images release-wheel release-checksums

release: ## Everything that is shipped, in target/dist; or one of release-debs, -binaries, -images, -wheel, -checksums
	@$(MAKE) --no-print-directory --jobs=1 $(RELEASE_PARTS)

release-debs release-wheel: setup
release-binaries: binary binary-arm64

$(RELEASE_PARTS): release-%:
	@packaging/release.sh $*

test-release: test-arm64 ## The packages in target/dist, each on the bare Debian that has its PostgreSQL; and test-arm64
	@for major in 15 17 18; do GUNDB_MAJOR=$$major tests/packages.sh dist || exit; done

test-arm64: binary-arm64 extension-15 ## The program for 64-bit ARM under qemu
	@tests/arm64.sh

# --- prove it ---------------------------------------------------------------------------------------------------------

.PHONY: check check-crates check-sql
check: setup ## The quick tests: formatting, the crates core, replication, site and trust, and tests/sql on PostgreSQL 15
	@$(MAKE) --no-print-directory --jobs=2 lint-format check-crates check-sql

check-crates:
	@if command -v cargo-nextest >/dev/null; then \
	    cargo nextest run $(GUNDB_PACKAGES) -E 'package(gundb-core) + package(gundb-replication) + package(gundb-site) + package(gundb-trust)'; \
	else cargo test -p gundb-core -p gundb-replication -p gundb-site -p gundb-trust --all-targets; fi

check-sql: extension-15
	@tests/regress.sh 15 $(basename $(notdir $(wildcard tests/sql/*.sql)))

test: setup ## Every tier of tests, with the minutes of each
	@tests/tiers.sh core-and-extensions test-sql test-clusters test-use

# Each of these leaves a core idle for a third of its time, so they run together.
.PHONY: core-and-extensions
core-and-extensions: test-core extensions

# These often wait for servers, so two run on each core, the longest first.
test-use:
	@MAKEFLAGS= $(MAKE) --no-print-directory --keep-going --jobs="$$(($$(nproc) * 2))" test-lifecycle test-docs test-python test-storm test-load test-demo test-console-short

test-core: ## The algebra: unit, property and golden-file tests, no PostgreSQL
	@if command -v cargo-nextest >/dev/null; then \
	    cargo nextest run $(GUNDB_PACKAGES) -E 'not package(gundb-clusters)' --no-fail-fast -- --skip planted_fault_is_caught; \
	else cargo test $(GUNDB_PACKAGES) --exclude gundb-clusters --tests -- --skip planted_fault_is_caught; fi
	@cargo test --doc $(GUNDB_PACKAGES)

sim: sim-$(or $(KIND),protocol) ## The simulator on all cores: KIND=protocol (the default), fleet, tables, forget, signatures, retention or cuts (SEEDS=1000 for fewer)

sim-%:
	@echo "unknown KIND=$*; choose protocol, fleet, tables, forget, signatures, retention or cuts" >&2; exit 2

.PHONY: sim-protocol
sim-protocol: ## Seeds of the simulator on all cores, and which faults struck in which states (SEEDS=20000: some ten minutes on two)
	@cargo run --release -p gundb-sim -- --seeds $(or $(SEEDS),20000) --jobs "$$(nproc)" --keep-going --matrix

.PHONY: sim-fleet
sim-fleet: ## Seeds of the simulator for a hub with its devices and all features together, on all cores (SEEDS=20000 FROM=1)
	@cargo run --release -p gundb-sim -- --fleet --from-seed $(or $(FROM),1) --seeds $(or $(SEEDS),20000) --jobs "$$(nproc)" --keep-going

sim-tables: ## Seeds of the simulator for tracked tables, on all cores (SEEDS=10000)
	@cargo run --release -p gundb-sim -- --tables --seeds $(or $(SEEDS),10000) --jobs "$$(nproc)" --keep-going

sim-forget: ## Seeds of the simulator for forgetting, on all cores (SEEDS=20000)
	@cargo run --release -p gundb-sim -- --forget --seeds $(or $(SEEDS),20000) --jobs "$$(nproc)" --keep-going

.PHONY: sim-signatures
sim-signatures: ## Seeds of the simulator for signed events and relays that lie, on all cores (SEEDS=20000)
	@cargo run --release -p gundb-sim -- --signatures --seeds $(or $(SEEDS),20000) --jobs "$$(nproc)" --keep-going

.PHONY: sim-retention
sim-retention: ## Seeds of the simulator for sites that drop old events, on all cores (SEEDS=40000)
	@cargo run --release -p gundb-sim -- --retention --seeds $(or $(SEEDS),40000) --jobs "$$(nproc)" --keep-going

.PHONY: sim-cuts
sim-cuts: ## Seeds of the simulator for cuts of a tracked table's history, on all cores (SEEDS=40000)
	@cargo run --release -p gundb-sim -- --cuts --seeds $(or $(SEEDS),40000) --jobs "$$(nproc)" --keep-going

storm: ## Random lives on real servers: KIND=tables, numbers, steps, scopes, fleet, production, years, or by default all (LIVES=100 for fewer, or SEEDS=7,20-29)
	@$(MAKE) --no-print-directory --jobs=1 --keep-going $(addprefix storm-,$(or $(KIND),tables numbers steps scopes fleet production years))

storm-%:
	@echo "unknown KIND=$*; choose tables, numbers, steps, scopes, fleet, production or years" >&2; exit 2

.PHONY: storm-tables
storm-tables: $(VERSIONS:%=extension-%) ## Random lives of an application with tracked tables (LIVES=1000, or SEEDS=7,20-29)
	@$(PROGRAM)
	@tests/storm.sh --seeds $(or $(SEEDS),1-$(or $(LIVES),1000))

storm-fleet: $(VERSIONS:%=extension-%) ## Random lives of a hub with its devices: forgetting, revoking, restores (LIVES=300, or SEEDS=7,20-29)
	@$(PROGRAM)
	@tests/storm.sh fleet --seeds $(or $(SEEDS),1-$(or $(LIVES),300))

.PHONY: storm-production
storm-production: $(VERSIONS:%=extension-%) ## Random lives of a hub with a synchronous standby, PgBouncer, rewrites and odd settings (LIVES=200, or SEEDS=7,20-29)
	@$(PROGRAM)
	@tests/storm.sh production --seeds $(or $(SEEDS),1-$(or $(LIVES),200))

.PHONY: storm-numbers
storm-numbers: $(VERSIONS:%=extension-%) ## Random lives with interleaved keys, series, homes and overlaps (LIVES=500, or SEEDS=7,20-29)
	@tests/storm.sh numbers --seeds $(or $(SEEDS),1-$(or $(LIVES),500))

.PHONY: storm-steps
storm-steps: $(VERSIONS:%=extension-%) ## Random lives of sites that follow a schema, with kills and restores (LIVES=500, or SEEDS=7,20-29)
	@$(PROGRAM)
	@tests/storm.sh steps --seeds $(or $(SEEDS),1-$(or $(LIVES),500))

.PHONY: storm-scopes
storm-scopes: $(VERSIONS:%=extension-%) ## Random lives of a hub and two shops with scopes (LIVES=500, or SEEDS=7,20-29)
	@$(PROGRAM)
	@tests/storm.sh scopes --seeds $(or $(SEEDS),1-$(or $(LIVES),500))

.PHONY: storm-years
storm-years: $(VERSIONS:%=extension-%) ## Random lives over faked months: retention, wrong clocks, slips, restores (LIVES=200, or SEEDS=7,20-29)
	@$(PROGRAM)
	@tests/storm.sh years --seeds $(or $(SEEDS),1-$(or $(LIVES),200))

test-storm: $(VERSIONS:%=extension-%) ## A few of those lives, which together have every feature
	@$(PROGRAM)
	@JOBS=1 tests/storm.sh --seeds 1-3,16,18,22,90,226,335 --shrink 20
	@JOBS=2 tests/storm.sh fleet --seeds 15340,2018,2071,2094,3080 --shrink 20
	@JOBS=2 tests/storm.sh numbers --seeds 1-3,1082
	@JOBS=2 tests/storm.sh steps --seeds 3,20044
	@JOBS=2 tests/storm.sh scopes --seeds 1-3,27,90043,90387,93496
	@JOBS=2 tests/storm.sh production --seeds 1-4
	@JOBS=1 tests/storm.sh years --seeds 167 --steps 3 --shrink 20

.PHONY: test-load
test-load: extension-15 ## Lines that break, busy rows, old rows, many tables: small, and judged by counts (TESTS=… for some)
	@$(PROGRAM)
	@tests/load.sh $(TESTS)

test-sql: $(VERSIONS:%=test-sql-%) ## SQL regression and isolation specs on each version (TESTS='types catalog' for some)

# Unless tests are named, the specs run at these isolation levels. test-long runs them at all three.
LEVELS_15 := read-committed serializable
LEVELS_18 := read-committed
$(VERSIONS:%=test-sql-%): test-sql-%: extension-%
	@$(if $(TESTS),,LEVELS='$(LEVELS_$*)') tests/regress.sh $* $(TESTS)

.PHONY: test-memcheck
test-memcheck: extension-15 ## The SQL tests under valgrind's memcheck (hours; TESTS=… for some)
	@tests/setup.sh bench
	@MEMCHECK=1 tests/regress.sh 15 $(or $(TESTS),$(basename $(notdir $(wildcard tests/sql/*.sql))))

test-lifecycle: $(VERSIONS:%=test-lifecycle-%) ## Loading, the worker's comings and goings, upgrades from each release

$(VERSIONS:%=test-lifecycle-%): test-lifecycle-%: extension-%
	@$(PROGRAM)
	@tests/lifecycle.sh $*

test-versions: ## SQL, isolation and lifecycle tests on PostgreSQL 15, 16, 17 and 18; needs micromamba (MAJORS=16 for some)
	@tests/versions.sh $(MAJORS)

.PHONY: installcheck test-versions

test-clusters: $(VERSIONS:%=extension-%) ## Real servers, killed, copied, restored
	@tests/clusters.sh $(TESTS)

test-mixed: extension-15 ## Sites of the last release and of this version exchange events; builds that release once (RELEASE=0.2.0 for an earlier one)
	@$(PROGRAM)
	@tests/mixed.sh

test-postgis: extension-15 ## Geometries in a tracked table arrive byte for byte; installs Debian's PostGIS
	@tests/setup.sh postgis
	@tests/clusters.sh -- --ignored postgis

test-docs: $(VERSIONS:%=extension-%) ## What the documents say to run runs, and prints what they say (TESTS='README.md docs/edge.md' for some)
	@$(PROGRAM)
	@tests/docs.sh $(TESTS)

test-packages: extension-15 ## Debian packages on a bare Debian: install, use, purge
	@tests/packages.sh

test-docker: extension-15 ## Images and compose: three sites and an edge node, cut off and healed
	@tests/docker.sh

test-python: extension-15 ## The Python package on real sites, mypy, ruff (arguments: tests/python.sh -k NAME)
	@tests/python.sh

test-applications: extension-15 ## Test suites of Django and SQLAlchemy projects, plain and with all tables tracked (TESTS=… for some)
	@tests/applications.sh $(TESTS)

.PHONY: test-two-sites
test-two-sites: extension-15 ## Gitea, MediaWiki, Redmine, GNU Health and Oscar at two sites: connected, cut, healed (TESTS=… for some)
	@$(PROGRAM)
	@tests/two-sites.sh $(TESTS)

.PHONY: test-following
test-following: extension-15 extension-18 ## Oscar, Redmine and GNU Health, upgraded only at the hub while a follower is cut off (TESTS=… for some)
	@$(PROGRAM)
	@tests/two-sites.sh $(or $(TESTS),oscar-follows oscar-follows-by-stick redmine-follows gnuhealth-follows)

test-schema: extension-15 ## A real schema with its rows, shared among three sites (FILES='schema.sql data.sql')
	@tests/applications/schema.sh $(FILES)

test-upgrade: extension-15 ## A Django shop from PyPI, upgraded at two sites at different times; then a third site
	@tests/applications/upgrade.sh

test-console: $(VERSIONS:%=extension-%) ## The console in Chromium, also without script and mouse (arguments: tests/console.sh -k NAME)
	@$(PROGRAM)
	@tests/console.sh

.PHONY: test-console-short screenshots
test-console-short: $(VERSIONS:%=extension-%) ## Three of those tests
	@$(PROGRAM)
	@tests/console.sh -k '(mouse-edge and conflicts) or (mouse-15 and forgotten) or (plain-18 and parked)'

screenshots: $(VERSIONS:%=extension-%) ## Pictures of every page of the console, in target/screenshots (SCENES='usual or demo' for some)
	@$(PROGRAM)
	@GUNDB_SCREENSHOTS=$(CURDIR)/target/screenshots tests/console.sh -k '$(SCENES)'

test-openapi: ## The HTTP service against its OpenAPI file, by schemathesis (arguments: tests/openapi.sh --seed N)
	@$(PROGRAM)
	@tests/openapi.sh

test-demo: extension-15 ## The demo: that it is true, plain in a log, and told where it goes wrong
	@$(PROGRAM)
	@tests/demo.sh

.PHONY: test-try
test-demo: test-try
test-try: extension-15 ## make try: the README's session, Ctrl-C, and that nothing is left behind
	@$(PROGRAM)
	@tests/try.py

example: extension-15 ## Run an example and see it: NAME=point-of-sale, shop-stock, field-hospital or bank-ledger
	@$(PROGRAM)
	@tests/docs.sh --show examples/$(or $(NAME),shop-stock)/$(or $(PAGE),README).md

book: ## The documents as a book with a search: target/book/index.html (the first time builds mdbook, some minutes)
	@tests/book.sh

accept-docs: $(VERSIONS:%=extension-%) ## Take what the documents' SQL and shell print now as what they say, then read the diff (TESTS=… for some)
	@$(PROGRAM)
	@tests/docs.sh --accept $(TESTS)
	@git --no-pager diff --stat -- README.md docs examples

fuzz: $(VERSIONS:%=extension-%) ## Random and mutated input, fifty times what CI tries; libFuzzer for FUZZ_SECONDS=60 a target
	@GUNDB_CASES_TIMES=50 cargo test --release -p gundb-core -p gundb-replication --tests
	@NEXTEST_PROFILE=long GUNDB_BINARY_VALUES=50000 tests/clusters.sh --nocapture binary_values
	@fuzz/run.sh

# By the names of their tests: CI runs a slice of each.
test-long: $(VERSIONS:%=extension-%) ## What make test leaves out, and the long runs: 1,000 kills, a power cut at each write of 1,000 operations, 1 M events, 40,000 streams, 100 orders of arrival, 20 restores of each kind, 12 histories, 300 devices
	@cargo test $(GUNDB_PACKAGES) --tests planted_fault_is_caught
	@tests/regress.sh 15
	@tests/regress.sh 18
	@NEXTEST_PROFILE=long GUNDB_EVERY_VERSION=1 tests/clusters.sh
	@NEXTEST_PROFILE=long GUNDB_BACKEND_KILLS=1000 GUNDB_SERVER_KILLS=50 GUNDB_EVENTS=1000000 GUNDB_STREAMS=40000 GUNDB_ORDERS=100 \
	GUNDB_RESTORES=20 GUNDB_LARGE=1000000 GUNDB_HISTORIES=12 GUNDB_FORGOTTEN=100001 GUNDB_QUERIES=50000 GUNDB_DAYS_AT_ONCE=14 \
	    tests/clusters.sh --nocapture kills streams first_append order_of_arrival lost not_received come_back until_they \
	    same_hub large_transaction causally_consistent key_with_many_events random_queries year_of_daily
	@GUNDB_DEVICES=300 cargo test --release -p gundb-node --test node-tests -- --nocapture devices_join
	@GUNDB_POWER_OPERATIONS=1000 cargo test --release -p gundb-node --test node-tests -- --nocapture after_a_power_cut

chaos: $(VERSIONS:%=extension-%) ## Ten minutes of partitions, kills, full disks over PostgreSQL sites and edge nodes, and a table (CHAOS_SECONDS=… for others)
	@NEXTEST_PROFILE=long GUNDB_CHAOS_DISK=1 GUNDB_CHAOS_SECONDS=$(or $(CHAOS_SECONDS),600) tests/clusters.sh --nocapture after_chaos

accept: extension-15 ## Take what the SQL tests print now as expected, then read the diff (TESTS=… for some)
	@tests/regress.sh 15 --accept $(TESTS)

.PHONY: program
program: ## The program gundb for tests: target/debug/gundb
	@$(PROGRAM)

extensions: $(VERSIONS:%=extension-%)

$(VERSIONS:%=extension-%): extension-%: setup
	@tests/extension.sh install target/pg/$*/bin/pg_config test

bench: bench-$(or $(NAME),all) ## The main benchmarks, or one: NAME=instructions, append, replication, tpcb, queries, tables, scopes, clashes, edge, import, forget, retention, self-check, advice, console, growth, epochs, fleet, rest

bench-%:
	@echo "unknown NAME=$*; make help lists the benchmarks" >&2; exit 2

.PHONY: bench-all bench-clashes
bench-clashes: compare-tables

.PHONY: bench-scopes
bench-scopes: setup ## A hub with 300 scopes of 30 tables
	@tests/extension.sh install target/pg/15/bin/pg_config release
	@benches/scopes.sh

bench-all: setup ## Every benchmark, and one table of all ratios with their targets (35 minutes once built)
	@tests/setup.sh bench
	@tests/extension.sh install target/pg/15/bin/pg_config release
	@packaging/binary.sh
	@cargo bench --no-run --profile binary -p gundb-node --bench edge
	@$(PROGRAM)
	@benches/all.sh

bench-append: setup ## gundb beside a plain table, as one table of figures (ROWS=… for some)
	@tests/extension.sh install target/pg/15/bin/pg_config release
	@benches/run.sh $(ROWS)

.PHONY: bench-instructions
bench-instructions: setup ## Instructions per operation beside the rivals, counted by callgrind (ROWS=… for some)
	@tests/setup.sh bench
	@tests/extension.sh install target/pg/15/bin/pg_config release
	@benches/instructions.sh $(ROWS)

bench-replication: setup ## Two sites beside PostgreSQL's logical replication (ROWS=… for some)
	@tests/setup.sh bench
	@tests/extension.sh install target/pg/15/bin/pg_config release
	@benches/replication.sh $(ROWS)

.PHONY: bench-tpcb
bench-tpcb: setup ## pgbench at two sites, beside pglogical, logical replication and a plain server
	@tests/setup.sh bench
	@tests/extension.sh install target/pg/15/bin/pg_config release
	@tests/load.sh --full tpcb whole

bench-edge: ## The edge node: its store beside bare redb, and the binary: size, start, idling, catching up
	@benches/edge.sh

bench-import: setup ## A CSV file of a million rows into a PostgreSQL site, beside INSERT … SELECT of the same (minutes)
	@tests/extension.sh install target/pg/15/bin/pg_config release
	@packaging/binary.sh
	@benches/import.sh

bench-tables: setup ## A tracked table beside the plain one and a hand-written audit trigger (ROWS=… for some)
	@tests/extension.sh install target/pg/15/bin/pg_config release
	@benches/tables.sh $(ROWS)

.PHONY: bench-queries
bench-queries: setup ## A view in SQL over tickets of five lines, beside a hand-written trigger
	@tests/extension.sh install target/pg/15/bin/pg_config release
	@benches/queries.sh

bench-forget: setup ## Forgetting 1,000 events among ten million, beside reverting them (BENCH_EVENTS=… for fewer)
	@tests/extension.sh install target/pg/15/bin/pg_config release
	@benches/forget.sh

.PHONY: bench-retention
bench-retention: setup binary ## Sizes over a simulated year, joining at a cut, appends beside dropping (BENCH_SCALE=0.1 for less; ROWS=… for some)
	@tests/extension.sh install target/pg/15/bin/pg_config release
	@benches/retention.sh $(ROWS)

bench-self-check: setup ## The self-check of a million rows: at once, by the worker, and idle (BENCH_ROWS=… for fewer)
	@tests/extension.sh install target/pg/15/bin/pg_config release
	@benches/self_check.sh

bench-advice: setup ## gundb table advise on 500 tables with a million events
	@tests/extension.sh install target/pg/15/bin/pg_config release
	@packaging/binary.sh
	@benches/advice.sh

bench-console: setup binary ## The console's first page with 300 peers and 1,000 streams, and what 50 viewers cost
	@tests/extension.sh install target/pg/15/bin/pg_config release
	@benches/console.sh

compare-tables: extension-18 ## What two sites show after clashing writes: a tracked table beside logical replication in both directions
	@benches/clashes.sh

bench-growth: setup program binary ## How cost grows with events, streams, sites, tables, the age of rows and breaks of the line (hours; GROWTH_QUICK=1 less; ROWS=… for some of tests/load.sh)
	@tests/setup.sh bench
	@tests/extension.sh install target/pg/15/bin/pg_config release
	@$(if $(ROWS),,benches/growth.sh)
	@tests/load.sh --full $(or $(ROWS),lines gather rows tables chores catchup appends memory)

.PHONY: bench-fleet
bench-fleet: setup ## What a hub's large clock costs: a delivery, a reconnection, and 300 devices (40 minutes)
	@tests/extension.sh install target/pg/15/bin/pg_config release
	@$(PROGRAM)
	@benches/fleet.sh

.PHONY: bench-rest
bench-rest: extension-15 ## Transaction ids and bytes of two connected sites at rest, beside logical replication (BENCH_REST=600 seconds)
	@tests/setup.sh bench
	@benches/rest.sh $(BENCH_REST)

bench-epochs: extension-15 ## The size of epochs: a year of 100 devices, and a busy day of five sites (minutes)
	@benches/epochs.sh

# --- keep it tidy -----------------------------------------------------------------------------------------------------

.PHONY: lint-sources lint-builds lint-tests
lint: lint-sources lint-builds ## Formatting, clippy, shellcheck, purity of core, sizes, circles of imports, search paths, licences of dependencies

lint-sources: setup-lint ## The lints that need no build
	@tests/tiers.sh lint-format lint-size lint-circles lint-comments lint-tests lint-shell lint-workflows lint-sql lint-dependencies

lint-builds: setup ## The others
	@tests/tiers.sh lint-clippy lint-core lint-library

setup-lint: setup
	@tests/setup.sh lint

lint-format:
	cargo fmt --all -- --check

lint-clippy: setup
	PGRX_PG_CONFIG_PATH=$(CURDIR)/target/pg/15/bin/pg_config cargo clippy --workspace --all-targets -- -D warnings

# Built with the other packages, core would get their features.
lint-core:
	tests/lint/core-is-pure.sh
	cargo check -p gundb-core

# The edge node as a library, without the program's dependencies.
.PHONY: lint-library
lint-library:
	! cargo tree -p gundb-node --no-default-features -e normal --prefix none | grep -E '^(clap|maud) '
	cargo clippy -p gundb-node --no-default-features --example device -- -D warnings

lint-size:
	tests/lint/file-size.sh

lint-circles:
	tests/lint/module-circles.py

lint-comments:
	tests/lint/doc-comments.py

lint-tests:
	tests/lint/tests-are-listed.sh

lint-shell:
	tests/lint/shell.sh

lint-workflows:
	tests/lint/workflows.sh

lint-sql:
	tests/lint/sql-literals.sh
	tests/lint/pgspot.sh

lint-dependencies:
	tests/lint/dependencies.sh

.PHONY: help setup extensions demo demo-stop build install binary uninstall test test-core test-sql test-lifecycle test-clusters test-mixed test-docs test-demo test-python test-applications test-schema test-upgrade test-packages test-docker deb example book accept-docs test-long chaos fuzz accept bench bench-append bench-console bench-edge bench-epochs bench-forget bench-growth bench-import bench-replication bench-self-check bench-advice bench-tables lint \
    binary-arm64 release $(RELEASE_PARTS) test-release test-arm64 test-use test-console test-openapi test-postgis compare-tables sim sim-tables sim-forget storm storm-fleet test-storm \
    setup-lint lint-format lint-clippy lint-core lint-size lint-circles lint-comments lint-shell lint-workflows lint-sql lint-dependencies \
    $(VERSIONS:%=test-sql-%) $(VERSIONS:%=test-lifecycle-%) $(VERSIONS:%=extension-%)
