# What people and CI run here. `make` alone lists the main targets, and `make help ALL=1` all.
#
# Whatever is built, copied or downloaded goes under target/; only Debian packages and cargo's own registry lie
# outside. Tests and the demo run on private copies of PostgreSQL in target/pg, never on the system's.

SHELL := /bin/bash
.DEFAULT_GOAL := help
# No target is a file, and each one uses all cores by itself.
MAKEFLAGS += --always-make --no-builtin-rules --no-print-directory
.NOTPARALLEL:

# The versions of PostgreSQL in CI. `make test-versions` adds 16 and 17.
VERSIONS := 15 18

# All tests build the same packages: another selection has other features, and compiles dependencies anew.
export GUNDB_PACKAGES := --workspace

# The targets that `make` lists, below their headings: at most 25.
LISTED := Try: try demo example \
    Install: build install uninstall installcheck binary deb \
    Test: test test-more lint test-core test-sql test-clusters test-docs accept \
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

# --- use it -----------------------------------------------------------------------------------------------------------

PG_CONFIG ?= pg_config

build: ## Build for release against the PostgreSQL of PG_CONFIG=…
	@tests/extension.sh build $(PG_CONFIG) release

# `pgxn install` calls this.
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

release: $(RELEASE_PARTS) ## Everything that is shipped, in target/dist; or one of release-debs, -binaries, -images, -wheel, -checksums

release-debs release-wheel: setup
release-binaries: binary binary-arm64

$(RELEASE_PARTS): release-%:
	@packaging/release.sh $*

test-release: test-arm64 ## The packages in target/dist, each on the bare Debian that has its PostgreSQL; and test-arm64
	@for major in 15 17 18; do GUNDB_MAJOR=$$major tests/packages.sh dist || exit; done

test-arm64: binary-arm64 extension-15 ## The program for 64-bit ARM under qemu
	@tests/arm64.sh

# --- what tests need --------------------------------------------------------------------------------------------------

setup-server setup-bench setup-browser setup-lint setup-postgis setup-patroni: setup-%: setup
	@tests/setup.sh $*

# Naming an example gives the dependencies the features that they have in tests, without building those.
program: ## The program gundb for tests: target/debug/gundb
	@cargo build $(GUNDB_PACKAGES) --bins --example stamp_cost

extensions: $(VERSIONS:%=extension-%)

$(VERSIONS:%=extension-%): extension-%: setup
	@tests/extension.sh install target/pg/$*/bin/pg_config test

extension-release: setup
	@tests/extension.sh install target/pg/15/bin/pg_config release

test-programs: setup
	@cargo test --no-run --tests $(GUNDB_PACKAGES)

# --- the tests of CI --------------------------------------------------------------------------------------------------

test: setup-server ## Before each commit: every feature on PostgreSQL 15, in some minutes. make check is the same
	@tests/tiers.py quick

check: test

test-more: setup-server setup-browser ## The other tests of CI: PostgreSQL 18, more of the cluster tests, random lives, documents
	@tests/tiers.py more

# Each of the following runs one kind of test, of both tiers.

test-core: setup ## Unit, property and golden-file tests of all crates, without PostgreSQL (TESTS=… for some)
	@tests/crates.sh $(TESTS)
	@$(if $(TESTS),,cargo test --doc $(GUNDB_PACKAGES))

test-sql: $(VERSIONS:%=test-sql-%) ## SQL regression and isolation specs on each version (TESTS='types catalog' for some)

# Unless tests are named, the specs run at these isolation levels. test-long runs them at all three.
LEVELS_15 := read-committed serializable
LEVELS_18 := read-committed
$(VERSIONS:%=test-sql-%): test-sql-%: extension-%
	@$(if $(TESTS),,LEVELS='$(LEVELS_$*)') tests/regress.sh $* $(TESTS)

accept: extension-15 ## Take what the SQL tests print now as expected, then read the diff (TESTS=… for some)
	@tests/regress.sh 15 --accept $(TESTS)

test-lifecycle: $(VERSIONS:%=test-lifecycle-%) ## Loading, the worker's comings and goings, upgrades from each release (TESTS=… for some files of tests/lifecycle)

$(VERSIONS:%=test-lifecycle-%): test-lifecycle-%: extension-% program
	@tests/lifecycle.sh $* $(TESTS)

test-clusters: extensions ## Real servers, killed, copied, restored (TESTS=… for some)
	@tests/clusters.sh $(TESTS)

test-docs: extensions program ## What the documents say to run runs, and prints what they say (TESTS='README.md docs/edge.md' for some)
	@tests/docs.sh $(TESTS)

accept-docs: extensions program ## Take what the documents' SQL and shell print now as what they say, then read the diff (TESTS=… for some)
	@tests/docs.sh --accept $(TESTS)
	@git --no-pager diff --stat -- README.md docs examples

test-python: extension-15 ## The Python package on real sites (TESTS=… for some)
	@tests/python.sh $(if $(TESTS),-k '$(subst $() , or ,$(strip $(TESTS)))')

test-storm: setup-server ## A few random lives, which together have every feature
	@tests/tiers.py more storm

test-load: extension-15 program ## Lines that break, busy rows, old rows, many tables: small, and judged by counts (TESTS=… for some)
	@tests/load.sh $(TESTS)

test-demo: test-try ## The demo: that it is true, plain in a log, and told where it goes wrong
	@tests/demo.sh

test-try: extension-15 program ## make try: the README's session, Ctrl-C, and that nothing is left behind
	@tests/try.py

# --- further tests ----------------------------------------------------------------------------------------------------

# By the names of their tests: CI runs a slice of each.
test-long: extensions ## What CI leaves out, and the long runs: 1,000 kills, a power cut at each write of 1,000 operations, 1 M events, 40,000 streams, 100 orders of arrival, 20 restores of each kind, 12 histories, 300 devices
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

chaos: extensions ## Ten minutes of partitions, kills, full disks over PostgreSQL sites and edge nodes, and a table (CHAOS_SECONDS=… for others)
	@NEXTEST_PROFILE=long GUNDB_CHAOS_DISK=1 GUNDB_CHAOS_SECONDS=$(or $(CHAOS_SECONDS),600) tests/clusters.sh --nocapture after_chaos

fuzz: extensions ## Random and mutated input, fifty times what CI tries; libFuzzer for FUZZ_SECONDS=60 a target
	@GUNDB_CASES_TIMES=50 cargo test --release -p gundb-core -p gundb-replication --tests
	@NEXTEST_PROFILE=long GUNDB_BINARY_VALUES=50000 tests/clusters.sh --nocapture binary_values
	@fuzz/run.sh

test-memcheck: extension-15 setup-bench ## The SQL tests under valgrind's memcheck (hours; TESTS=… for some)
	@MEMCHECK=1 tests/regress.sh 15 $(or $(TESTS),$(basename $(notdir $(wildcard tests/sql/*.sql))))

test-versions: ## SQL, isolation and lifecycle tests on PostgreSQL 15, 16, 17 and 18; needs micromamba (MAJORS=16 for some)
	@tests/versions.sh $(MAJORS)

test-mixed: extension-15 program ## Sites of the last release and of this version exchange events; builds that release once (RELEASE=0.2.0 for an earlier one)
	@tests/mixed.sh

test-postgis: extension-15 setup-postgis ## Geometries in a tracked table arrive byte for byte; installs Debian's PostGIS
	@tests/clusters.sh -- --ignored postgis

test-patroni: extension-15 program setup-patroni ## A hub under Patroni and HAProxy, with a shop and a device: 20 switchovers and 20 kills (ROUNDS=1 for 2 and 2)
	@tests/patroni.sh $(or $(ROUNDS),10)

test-packages: extension-15 ## Debian packages on a bare Debian: install, use, purge
	@tests/packages.sh

test-docker: extension-15 ## Images and compose: three sites and an edge node, cut off and healed
	@tests/docker.sh

test-applications: extension-15 ## Test suites of Django and SQLAlchemy projects, plain and with all tables tracked (TESTS=… for some)
	@tests/applications.sh $(TESTS)

test-two-sites: extension-15 program ## Gitea, MediaWiki, Redmine, GNU Health and Oscar at two sites: connected, cut, healed (TESTS=… for some)
	@tests/two-sites.sh $(TESTS)

test-following: extensions program ## Oscar, Redmine and GNU Health, upgraded only at the hub while a follower is cut off (TESTS=… for some)
	@tests/two-sites.sh $(or $(TESTS),oscar-follows oscar-follows-by-stick redmine-follows gnuhealth-follows)

test-schema: extension-15 ## A real schema with its rows, shared among three sites (FILES='schema.sql data.sql')
	@tests/applications/schema.sh $(FILES)

test-upgrade: extension-15 ## A Django shop from PyPI, upgraded at two sites at different times; then a third site
	@tests/applications/upgrade.sh

test-console: extensions program ## The console in Chromium, also without script and mouse (arguments: tests/console.sh -k NAME)
	@tests/console.sh

test-console-short: setup-browser
	@tests/tiers.py more console

screenshots: extensions program ## Pictures of every page of the console, in target/screenshots (SCENES='usual or demo' for some)
	@GUNDB_SCREENSHOTS=$(CURDIR)/target/screenshots tests/console.sh -k '$(SCENES)'

test-openapi: program ## The HTTP service against its OpenAPI file, by schemathesis (arguments: tests/openapi.sh --seed N)
	@tests/openapi.sh

# --- random runs and benchmarks ---------------------------------------------------------------------------------------

# Each kind, and its default number of seeds or lives.
SIMS := protocol=20000 fleet=20000 tables=10000 forget=20000 signatures=20000 retention=40000 cuts=40000 delivery=5000
STORMS := tables=1000 numbers=500 steps=500 scopes=500 fleet=300 production=200 years=200 everything=300
BENCHES := all instructions append replication tpcb queries tables scopes clashes edge import forget retention \
    self-check advice console growth epochs fleet rest

kinds = $(foreach pair,$1,$(firstword $(subst =, ,$(pair))))
count = $(patsubst $*=%,%,$(filter $*=%,$1))

sim: sim-$(or $(KIND),protocol) ## The simulator on all cores: KIND=protocol (the default), fleet, tables, forget, signatures, retention, cuts or delivery (SEEDS=1000 for fewer, FROM=1)

$(addprefix sim-,$(call kinds,$(SIMS))): sim-%:
	@cargo run --release -p gundb-sim -- --$(patsubst protocol,matrix,$*) --from-seed $(or $(FROM),1) \
	    --seeds $(or $(SEEDS),$(call count,$(SIMS))) --jobs "$$(nproc)" --keep-going

storm: ## Random lives on real servers: KIND=tables, numbers, steps, scopes, fleet, production, years, everything, or by default all (LIVES=100 for fewer, or SEEDS=7,20-29)
	@$(MAKE) --keep-going $(addprefix storm-,$(or $(KIND),$(call kinds,$(STORMS))))

$(addprefix storm-,$(call kinds,$(STORMS))): storm-%: extensions program
	@tests/storm.sh $* --seeds $(or $(SEEDS),1-$(or $(LIVES),$(call count,$(STORMS)))) $(if $(filter everything,$*),--old one)

bench: bench-$(or $(NAME),all) ## The main benchmarks, or one: NAME=instructions, append, replication, tpcb, queries, tables, scopes, clashes, edge, import, forget, retention, self-check, advice, console, growth, epochs, fleet, rest (ROWS=… for a part)

# The head of each script says what it measures, and which rows it has.
$(BENCHES:%=bench-%): bench-%:
	@benches/$(subst -,_,$*).sh $(ROWS)

$(addprefix bench-,$(filter-out clashes edge epochs rest,$(BENCHES))): extension-release
$(addprefix bench-,all instructions replication tpcb growth rest): setup-bench
$(addprefix bench-,all import retention advice console growth): binary
$(addprefix bench-,all growth fleet): program
bench-epochs bench-rest: extension-15
bench-clashes: extension-18
compare-tables: bench-clashes

sim-%:
	@echo "unknown KIND=$*; choose one of $(call kinds,$(SIMS))" >&2; exit 2
storm-%:
	@echo "unknown KIND=$*; choose one of $(call kinds,$(STORMS))" >&2; exit 2
bench-%:
	@echo "unknown NAME=$*; choose one of $(BENCHES)" >&2; exit 2

# --- documents --------------------------------------------------------------------------------------------------------

example: extension-15 program ## Run an example and see it: NAME=point-of-sale, shop-stock, field-hospital or bank-ledger
	@tests/docs.sh --show examples/$(or $(NAME),shop-stock)/$(or $(PAGE),README).md

book: ## The documents as a book with a search: target/book/index.html (the first time builds mdbook, some minutes)
	@tests/book.sh

# --- keep it tidy -----------------------------------------------------------------------------------------------------

lint: setup-lint ## Formatting, clippy, shellcheck, ruff, mypy, purity of core, circles of imports, search paths, licences of dependencies
	@tests/tiers.py lint

lint-format:
	cargo fmt --all -- --check

lint-clippy: setup
	PGRX_PG_CONFIG_PATH=$(CURDIR)/target/pg/15/bin/pg_config cargo clippy --workspace --all-targets -- -D warnings

# Built with the other packages, core would get their features.
lint-core:
	tests/lint/core-is-pure.sh
	cargo check -p gundb-core

# The edge node as a library, without the program's dependencies.
lint-library:
	! cargo tree -p gundb-node --no-default-features -e normal --prefix none | grep -E '^(clap|maud) '
	cargo clippy -p gundb-node --no-default-features --example device -- -D warnings

lint-size:
	tests/lint/file-size.sh

lint-circles:
	tests/lint/module-circles.py

lint-comments:
	tests/lint/doc-comments.py

lint-lets:
	tests/lint/paired-lets.py

lint-tests:
	tests/lint/tests-are-listed.sh

lint-python:
	tests/lint/python.sh

lint-shell:
	tests/lint/shell.sh

lint-workflows:
	tests/lint/workflows.sh

lint-sql:
	tests/lint/sql-literals.sh
	tests/lint/pgspot.sh

lint-dependencies:
	tests/lint/dependencies.sh
