# shellcheck shell=bash
# shellcheck disable=SC2154 # tests/lifecycle.sh sets these variables
# The databases, bundles and edge stores that each release has written. A part of tests/lifecycle.sh.
#
# tests/releases/record.sh says what they contain.

# restore DATABASE FILE [VERSION]: loads a dump into a new database, with this version of the extension or another one.
restore() {
    sql -d postgres -c "CREATE DATABASE \"$1\"" || return
    zcat "$2" | sed "s/^\(CREATE EXTENSION .* WITH SCHEMA gundb\);/\1${3+ VERSION '$3'};/" |
        sed "$without_lz4" | PGOPTIONS='-c client_min_messages=error' sql -d "$1" >/dev/null
}
# upgrade DATABASE FILE RELEASE
upgrade() { restore "$@" && in_silence update_extension "$1"; }
# gives DATABASE TEXT < STATEMENTS: checks the results of the statements, with spaces between their rows.
gives() { diff <(echo "$2") <(PGOPTIONS='-c client_min_messages=error' sql -d "$1" | sed '/^$/d' | paste -s -d ' '); }
# import DATABASE FILE
import() {
    install -m 644 "$2" "$cluster_home/bundle"
    sql -d "$1" -c "SELECT gundb.import_bundle(pg_read_binary_file('$cluster_home/bundle'))" >/dev/null
}
edge() { target/debug/gundb --store "$cluster_home/edge" "$@"; }

# The checks below concern the release whose directory is $records.

shows() {
    diff <(grep ^paris "$records/digests") <(sql -d "$1" <<'END'
SELECT 'paris moves ' || gundb.digest('moves');
SELECT 'paris audit ' || gundb.digest('audit');
SELECT 'paris stock ' || gundb.view_digest('stock');
SELECT 'paris counted ' || gundb.view_digest('counted');
END
    ) && test -z "$(sql -d "$1" -c "SELECT key, problem FROM gundb.check_view('stock')" -c "SELECT * FROM gundb.verify()")"
}
# shows_as DATABASE dump|follower
shows_as() { diff "$records/$2.shown" <(sql -d "$1" -f "$records/show.sql"); }

imports() {
    local file
    for file in "$records"/{boat,paris}-*.bundle; do import "$1" "$file" || return; done
    # The worker creates the streams' tables.
    until_true 20 returns "$1" 'SELECT count(*) FROM gundb.pending' 0
}

edge_shows() {
    rm -rf "${cluster_home:?}/edge"
    tar -C "$cluster_home" -xzf "$records/edge.tar.gz"
    local view
    diff <(grep ^boat "$records/digests") <(
        printf 'boat moves %s\n' "$(edge digest moves)"
        sed -n '/^boat moves/d; s/^boat \(.*\) .*/\1/p' "$records/digests" | while read -r view; do
            printf 'boat %s %s\n' "$view" "$(edge view digest "$view")"
        done
    ) && in_silence edge append moves Moved --key k1 && in_silence edge view check stock
}

tracked_table_goes_on() {
    gives "$1" 'tracked.product paris 40.00 35.00 30.00' <<'END'
UPDATE product SET price = 30;
SELECT gundb.track_table('product');
SELECT begun_at FROM gundb.tracked_table WHERE "table" = 'product'::regclass;
SELECT "row"->>'price' FROM gundb.view_history('product', '1');
END
}

# Moves a row with its child to a new scope, adds to a sum and a series, draws an interleaved key, and makes a step.
shop_goes_on() {
    gives "$1" 'west 2 6 2 0 3 0' <<'END'
SELECT gundb.take_over();
UPDATE shop.sale SET branch = 'west' WHERE id = 1;
SELECT gundb_scope FROM shop.sale_line WHERE sale = 1;
SELECT events FROM gundb.scope WHERE stream = 'scope/west';
UPDATE shop.article SET stock = stock - 1 RETURNING stock;
UPDATE shop.counter SET last = last + 1 RETURNING last;
INSERT INTO shop.sale (branch) VALUES ('north') RETURNING id % 8;
SELECT gundb.migrate('ALTER TABLE shop.sale ADD paid boolean');
SELECT sum(differing) FROM gundb.self_check();
END
}

# Three dropped events gave the row of day 1, with the temperatures 1, 4 and 7.
kept_view_goes_on() {
    gives "$1" '4 7|3|4' <<'END'
INSERT INTO readings (type, key, data) VALUES ('Read', 'fridge', '{"day": 1, "celsius": 4}');
SELECT gundb.rebuild_view('daily');
SELECT highest, kinds, n FROM daily WHERE key = 'fridge' AND day = 1;
END
}
kept_edge_view_goes_on() {
    in_silence edge append readings Read --key fridge --data '{"day": 1, "celsius": 4}' && in_silence edge view rebuild daily &&
        diff <(echo fridge 1 7 3 4) <(edge view show daily --key 'fridge, 1' | tail -n 1 | xargs)
}

# forwards STORE: checks that a new node which requires signatures takes the events of all authors from this site.
forwards() {
    local node=$cluster_home/node out=$cluster_home/out stream
    rm -rf "$node" "$out"
    in_silence target/debug/gundb --store "$1" bundle export "$out" --streams moves,pings &&
        in_silence target/debug/gundb --store "$node" init --name node &&
        in_silence target/debug/gundb --store "$node" key --require-signatures on &&
        in_silence target/debug/gundb --store "$node" bundle import "$out"/* || return
    for stream in moves pings; do
        diff <(target/debug/gundb --store "$1" digest $stream) <(target/debug/gundb --store "$node" digest $stream) || return
    done
}
recovers_and_forwards() {
    in_silence sql -d "$1" -c "SELECT gundb.join('$(<"$records/recovery")')" && forwards "postgres://postgres@127.0.0.1:$PGPORT/$1"
}

follows() {
    import "$1" "$records/step.bundle" &&
        until_true 30 returns "$1" "SELECT step, state FROM gundb.schema_status WHERE is_local" '2|done' &&
        until_true 30 returns "$1" 'SELECT note FROM shop.sale WHERE note IS NOT NULL' later
}

offer_releases
start data max_worker_processes=16
# For a server without lz4, this has the effect of pg_dump --no-toast-compression.
without_lz4=$(sql -d postgres -c "SELECT '/^ALTER TABLE .* SET COMPRESSION lz4;$/d' FROM pg_settings
                                   WHERE name = 'default_toast_compression' AND 'lz4' <> ALL (enumvals)")
sql -d postgres -c 'CREATE ROLE shop LOGIN' -c 'CREATE DATABASE fresh'
sql -d fresh -c 'CREATE EXTENSION gundb'
for release in "${recorded[@]}"; do
    records=tests/releases/$release
    ok "a dump of $release is restored into this version" restore restored "$records/dump.sql.gz"
    ok "the restored data of $release shows what it showed" shows restored
    ok "the data of $release is upgraded" upgrade upgraded "$records/dump.sql.gz" "$release"
    ok "the upgraded data of $release shows what it showed" shows upgraded
    ok "bundles of $release are taken here" imports fresh
    ok "the edge store of $release opens, and shows what it showed" edge_shows
    # Releases from 0.5.0 on have recorded more.
    if [[ -e $records/show.sql ]]; then
        ok "the edge store of $release goes on with its kept view" kept_edge_view_goes_on
        ok "the edge store of $release passes signed events on" forwards "$cluster_home/edge"
        ok "a follower of $release is restored into this version" restore restored_follower "$records/follower.sql.gz"
        ok "a follower of $release is upgraded" upgrade upgraded_follower "$records/follower.sql.gz" "$release"
        for state in restored upgraded; do
            ok "the $state data of $release has its scopes, options, steps, kept rows and epochs" shows_as "$state" dump
            ok "the $state data of $release takes its recovery code, and passes signed events on" recovers_and_forwards "$state"
            ok "the $state data of $release goes on with scopes, options and steps" shop_goes_on "$state"
            ok "the $state data of $release goes on with its kept view" kept_view_goes_on "$state"
            ok "the $state follower of $release shows what it showed" shows_as "${state}_follower" follower
            ok "the $state follower of $release runs the next step" follows "${state}_follower"
            sql -d postgres -c "DROP DATABASE ${state}_follower"
        done
    fi
    if zgrep -q 'gundb\.track(' "$records/dump.sql.gz"; then
        ok "the tracked table of $release goes on after the upgrade, and can be shared" tracked_table_goes_on upgraded
    fi
    sql -d postgres -c 'DROP DATABASE restored' -c 'DROP DATABASE upgraded'
done
finish data
