#!/usr/bin/env bash
# A two-minute tour of gundb: three airports, each with its own PostgreSQL, and a weather station without one. All sites
# write, a cable is cut, a server is killed and restored from an old backup, the cable is repaired, and the sites
# converge. `make demo` builds the prerequisites.
#
#   demo.sh          with DEMO_KEEP=1 the servers and station are kept for exploring
#   demo.sh stop     stops the kept servers
#
# Every claim is checked against the sites. If a claim is false, or a statement fails or succeeds unexpectedly, the demo
# prints the end of each server's log and exits with an error.
#
# The flights and the weather are those of New York in January 2013 (examples/data/README.md).
set -euo pipefail
cd "$(dirname "$0")/.."

readonly kept=${DEMO_KEPT-target/demo-kept}
if [[ ${1-} == stop ]]; then
    # shellcheck source=tests/cluster.sh
    source tests/cluster.sh
    cluster_stop_kept "$kept"
    # After a restart of the machine the number may belong to another process.
    if console=$(cat "$cluster_home/console.pid" 2>/dev/null) && [[ /proc/$console/fd/1 -ef $cluster_home/console.link ]]; then
        kill "$console"
    fi
    exit
fi
# shellcheck source=examples/airports.sh
source examples/airports.sh

# View definitions. Every site creates its own views.
readonly carriers='{
    "departed":  {"fold": "count", "value": {"Departed": true}},
    "cancelled": {"fold": "count", "value": {"Cancelled": true}},
    "mean_late": {"fold": "avg", "value": "late"},
    "served":    {"fold": "set", "add": {"Departed": "to"}}}'
readonly aircraft='{
    "status":    {"fold": "lww", "value": "status", "by": "at"},
    "departed":  {"fold": "count", "value": {"Departed": true}}}'
readonly numbers='{
    "flown":     {"fold": "count", "value": {"Departed": true}},
    "cancelled": {"fold": "flag", "value": {"Cancelled": true, "Departed": false}}}'
readonly days='{
    "readings":  {"fold": "count"},
    "coldest":   {"fold": "min", "value": "temp"},
    "gust":      {"fold": "max", "value": "gust"}}'

# --- the story --------------------------------------------------------------------------------------------------------

one_airport() {
    act "One airport"
    tell "A database becomes a site. A stream is a table of events. A view is a table with the current state, which gundb updates."
    show ewr "CREATE EXTENSION gundb;"
    show ewr "SELECT gundb.set_site_name('ewr'), gundb.create_stream('flights');"
    show ewr "SELECT gundb.create_view('carriers', 'flights', key => 'carrier', columns => '$carriers');"
    tell "Plain SQL appends Newark's first departure of 2013. Events cannot be updated."
    show ewr "INSERT INTO flights (type, key, data) VALUES ('Departed', 'N14228', '{\"carrier\": \"UA\", \"flight\": 1545, \"to\": \"IAH\",
    \"day\": 1, \"late\": 2, \"at\": \"2013-01-01T10:17Z\", \"status\": \"left EWR for IAH\"}');"
    show ewr "SELECT * FROM carriers;"
    refused ewr "UPDATE flights SET data = '{}';" 'events are immutable'
    # The flight has departed.
    at ewr -c "DELETE FROM timetable WHERE tail = 'N14228' AND day = 1 AND at = '2013-01-01 10:17'"
}

more_views() {
    at "$1" >/dev/null <<SQL
        SET client_min_messages = warning;
        SELECT gundb.create_view('aircraft', 'flights', filter => '@key is not null', columns => '$aircraft');
        SELECT gundb.create_view('numbers', 'flights', '$numbers', key => 'carrier, flight');
        SELECT gundb.create_view('days', 'weather', '$days', key => 'day');
SQL
}

three_airports() {
    local airport
    act "Three airports and a weather station"
    tell "Kennedy and La Guardia become sites too, and the three connect in a ring. The new sites get Newark's streams automatically."
    at ewr -c "SELECT gundb.create_stream('weather')" >/dev/null
    for airport in jfk lga; do
        at "$airport" -c 'CREATE EXTENSION gundb' -c "SELECT gundb.set_site_name('$airport')" >/dev/null
    done
    dial ewr jfk
    dial jfk lga
    dial lga ewr
    for airport in jfk lga; do
        until_true "$airport" "SELECT to_regclass('flights') IS NOT NULL AND to_regclass('weather') IS NOT NULL"
        at "$airport" -c "SELECT gundb.create_view('carriers', 'flights', key => 'carrier', columns => '$carriers')" >/dev/null
    done
    tell "This view shows the status of each aircraft. The report with the latest \"at\" wins, in whatever order reports arrive. Some cancelled flights have no aircraft."
    show ewr "SELECT gundb.create_view('aircraft', 'flights', filter => '@key is not null', columns => '$aircraft');"
    for airport in "${airports[@]}"; do more_views "$airport"; done
    until_true ewr "SELECT bool_and(state = 'connected') AND count(*) = 2 FROM gundb.peer_status"
    show ewr "SELECT peer, role, state, push FROM gundb.peer_status;"

    tell "The weather station has no PostgreSQL, only the program gundb. It connects to La Guardia now and then, and exchanges only the weather."
    lay weather lga
    at lga -c 'CREATE ROLE peer_weather LOGIN' -c "SELECT gundb.grant_peer('peer_weather', push => '{weather}', pull => '{weather}')" >/dev/null
    station init --name weather
    station stream create weather
    station view create days weather --key day "$days"
    station peer add lga "$(url weather lga)" --push weather --pull weather
    call
}

first_days() {
    act "The first days"
    tell "For four days, each airport appends its departures, and the station its readings. Kennedy is backed up after the second day."
    fly 1 2 1 "${airports[@]}"
    agree
    cluster_as_server "$(cluster_tree 15)/bin/pg_basebackup" --host="$cluster_home/jfk" --port="$(<"$cluster_home/jfk/port")" --username=postgres \
        --pgdata="$cluster_home/jfk/backup" --checkpoint=fast --no-sync
    note "Kennedy's backup"
    fly 3 4 1 "${airports[@]}"
    measure 1 4 station
    call
    agree
    show lga "SELECT carrier, departed, cancelled, round(mean_late, 1) AS mean_late, cardinality(served) AS places FROM carriers ORDER BY departed DESC LIMIT 5;"
    note "before the cut"
}

an_ordinary_table() {
    local airport
    local table='CREATE TABLE spare (id serial PRIMARY KEY, name text NOT NULL, tag text UNIQUE, price integer, on_hand integer NOT NULL);'
    act "An ordinary table at all three airports"
    tell "The airports share a table of spare parts. Its application uses plain SQL, and knows nothing of events."
    show ewr "$table"
    show ewr "INSERT INTO spare (name, tag, price, on_hand) VALUES ('Tyre', 'S-1', 900, 10);"
    show ewr "SELECT gundb.track_table_with('spare', sum => '{on_hand}');"
    agree
    for airport in jfk lga; do
        at "$airport" -c 'SET client_min_messages = warning' -c "$table" -c "SELECT gundb.track_table('spare')" >/dev/null
        until_true "$airport" 'SELECT keys_left > 0 FROM gundb.key_block'
    done
    tell "Kennedy and La Guardia have run track_table too. Each now has the rows, and its own range of ids."
    show lga "SELECT * FROM gundb.key_block;"
}

the_table_apart() {
    tell "All three airports change the table of spare parts. Two of them use the same unique tag for different parts."
    show ewr "UPDATE spare SET price = 950, on_hand = on_hand - 3;"
    show lga "UPDATE spare SET name = 'Main tyre', on_hand = on_hand - 1;"
    show jfk "INSERT INTO spare (name, tag, on_hand) VALUES ('Brake', 'S-2', 4);"
    show lga "INSERT INTO spare (name, tag, on_hand) VALUES ('Wiper', 'S-2', 8);"
}

# An airport that was critical, as right after its restore, is warned of until its next report arrives.
await_reports() {
    local airport
    for airport in "${airports[@]}"; do until_true "$airport" "SELECT status = 'OK' FROM gundb.check_health('reports')"; done
}

the_table_merged() {
    act "The table of spare parts, merged"
    tell "The tyre has both its new name and its new price, and the stock counts all four that were taken. The tag stays with the part that had it first."
    show jfk "SELECT * FROM spare ORDER BY id;"
    show jfk "SELECT kind, key, \"column\", other_value FROM gundb.table_conflicts('spare');"
    proven "The table is the same at all airports, including the row that Kennedy lost with its disk." \
        "$(everywhere "SELECT gundb.view_digest('spare')") $(value jfk "SELECT string_agg(concat_ws(' ', name, tag, price, on_hand), ', ' ORDER BY id) FROM spare")" \
        '1 Main tyre S-1 950 6, Brake S-2 4, Wiper 8'
    tell "gundb.health warns of the duplicate tag until somebody closes the conflict. We accept the wiper without a tag."
    await_reports
    proven "gundb.health warns at Kennedy." "$(value jfk "SELECT string_agg(status, ' ') FROM gundb.health WHERE status <> 'OK'")" WARNING
    show jfk "SELECT gundb.close_conflicts('spare');"
    agree
}

cut_off() {
    act "The cable to La Guardia is cut"
    # Record the state that the later as-of query must show.
    before=$(value ewr 'SELECT clock_timestamp()')
    at ewr -c 'CREATE TABLE carriers_before AS TABLE carriers'
    cut jfk lga
    cut lga ewr
    tell "All sites go on writing. The station's readings now get no further than La Guardia."
    fly 5 6 1 "${airports[@]}"
    measure 5 18
    call
    until_true jfk "SELECT state <> 'connected' FROM gundb.peer_status WHERE peer = 'lga'"
    show jfk "SELECT peer, state, to_send FROM gundb.peer_status WHERE url IS NOT NULL;"
    note "two days after the cut"
}

# Count and digest of Kennedy's own events.
readonly own="SELECT count(*) || ' ' || md5(string_agg(id::text, ' ' ORDER BY id)) FROM flights JOIN gundb.site USING (site) WHERE own"

killed_and_restored() {
    local written backed_up
    act "Kennedy's server is killed, and its disk is lost"
    # Kennedy can recover its events only because they have reached Newark.
    proven "Newark has received all of Kennedy's events." "$(value jfk "SELECT gundb.wait_for(gundb.site_clock(), 'ewr', timeout => '2 min')")" t
    written=$(value jfk "$own")
    cluster_stop jfk immediate
    cluster_as_server rm -rf "$cluster_home/jfk/data"
    note "Kennedy is killed"
    tell "Newark and La Guardia go on writing while Kennedy is down."
    fly 7 18 20 ewr lga
    tell "Kennedy is restored from its backup of January 2, so it lacks four days. It is not connected yet."
    cluster_as_server cp -a "$cluster_home/jfk/backup" "$cluster_home/jfk/data"
    cluster_launch jfk
    backed_up=$(value jfk "$own")
    show jfk "SELECT name AS written_at, count(*) FROM flights JOIN gundb.site USING (site) GROUP BY name ORDER BY name;"
    note "Kennedy from its backup"
    ((${backed_up% *} < ${written% *})) || { echo "The backup should have fewer events than Kennedy wrote: $backed_up, $written." >&2; exit 1; }
    tell "Newark connects again, and sends Kennedy all that it lacks, including the events that Kennedy itself wrote after the backup."
    lay ewr jfk
    show ewr "SELECT gundb.sync_now('jfk', timeout => '2 min');"
    show jfk "SELECT name AS written_at, count(*) FROM flights JOIN gundb.site USING (site) GROUP BY name ORDER BY name;"
    proven "All $((${written% *} - ${backed_up% *})) events that Kennedy had written and lost are back." "$(value jfk "$own")" "$written"
    tell "Kennedy writes again. Each start of a server begins a new run, so new events are never confused with those from before the restore."
    fly 7 18 20 jfk
    proven "Kennedy has written in two runs." "$(value jfk 'SELECT runs FROM gundb.site WHERE own')" 2
    note "Kennedy writes again"
}

# status AIRPORT AT TEXT: reports an aircraft's status.
readonly plane=N3BJAA
status() {
    show "$1" "INSERT INTO flights (type, key, data) VALUES ('Noted', '$plane', '{\"at\": \"$2\", \"status\": \"$3\"}');"
}

repaired() {
    local view jobs airport
    act "The cable is repaired"
    tell "Just before the repair, two airports report on the same aircraft. Neither knows of the other's report."
    status jfk 2013-01-19T04:40Z 'inspected at JFK, fit to fly'
    status lga 2013-01-19T04:50Z 'bird strike seen at LGA, grounded'
    note "before the repair"
    lay jfk lga
    lay lga ewr
    tell "The sites catch up without anybody's help. They would reconnect within a minute; sync_now makes them do so at once."
    value jfk "SELECT gundb.sync_now('lga', timeout => '2 min')" >/dev/null &
    jobs=($!)
    value lga "SELECT gundb.sync_now('ewr', timeout => '2 min')" >/dev/null &
    jobs+=($!)
    drain
    all_of "${jobs[@]}"
    # A clash of unique values is settled by one more event.
    for airport in "${airports[@]}"; do until_true "$airport" 'SELECT count(*) = 3 FROM spare'; done
    agree
    call
    for view in carriers aircraft numbers days; do
        proven "The view $view is the same everywhere, to the byte, and at Kennedy it matches its events." \
            "$(everywhere "SELECT gundb.view_digest('$view')") $(value jfk "SELECT count(*) FROM gundb.check_view('$view')")" '1 0'
    done
    proven "The station has the same weather events as the airports: the digests are equal." "$(gundb digest weather | tr -d -)" "$(value ewr "SELECT gundb.digest('weather')" | tr -d -)"
    proven "The station's view days is the same as theirs." "$(gundb view digest days | tr -d -)" "$(value ewr "SELECT gundb.view_digest('days')" | tr -d -)"
    proven "No event is pending at any airport." "$(everywhere 'SELECT count(*) FROM gundb.pending') $(value ewr 'SELECT count(*) FROM gundb.pending')" '1 0'
    note "after the repair"
}

conflicts() {
    act "Conflicts"
    tell "Both reports on the aircraft are in the stream. The view shows the one with the later \"at\", and gundb.conflicts lists the other."
    show ewr "SELECT * FROM aircraft WHERE key = '$plane';"
    show ewr "SELECT key, \"column\", winner_value, other_value FROM gundb.conflicts('aircraft', '$plane');"
    proven "Every airport lists the same conflict." "$(everywhere "SELECT winner_value, other_value FROM gundb.conflicts('aircraft', '$plane')")" 1
    proven "La Guardia's report has won over Kennedy's." \
        "$(value lga "SELECT w.name || ' ' || o.name FROM gundb.conflicts('aircraft', '$plane') c JOIN gundb.site w ON w.site = gundb.site_of(c.winner) JOIN gundb.site o ON o.site = gundb.site_of(c.other)")" 'lga jfk'
    tell "Other aircraft departed from airports on both sides of the cut. For each, the later departure has won."
    show jfk "SELECT count(DISTINCT key) AS aircraft, count(*) AS writes_that_lost FROM gundb.conflict WHERE kind = 'lww';"
    show jfk "SELECT key, winner_value, other_value FROM gundb.conflict WHERE kind = 'lww' ORDER BY key LIMIT 4;"
    proven "In each of these conflicts, neither airport knew of the other's event, and the later one has won." "$(value jfk "
        WITH event AS MATERIALIZED (SELECT dot, data->>'at' AS at FROM gundb.read('flights', max => 100000))
        SELECT count(*) FILTER (WHERE NOT (gundb.concurrent(winner, other) AND w.at >= o.at)) || ' of ' || (count(*) > 100)
          FROM gundb.conflict JOIN event w ON w.dot = winner JOIN event o ON o.dot = other WHERE kind = 'lww'")" '0 of true'
    tell "A new report from a site that has seen both closes the conflict."
    status ewr 2013-01-19T05:00Z 'inspected again after the bird strike, fit to fly'
    agree
    proven "No airport lists a conflict for this aircraft any more." "$(for airport in "${airports[@]}"; do value "$airport" "SELECT count(*) FROM gundb.conflicts('aircraft', '$plane')"; done | tr -d '\n')" 000
}

looking_back() {
    local clock
    act "Looking back"
    tell "view_at shows a view as it was at an earlier time: first just before the cut, then the view as it is now."
    show ewr "SELECT carrier, departed, round(mean_late, 1) AS mean_late FROM gundb.view_at(NULL::carriers, at => '$before') ORDER BY departed DESC LIMIT 3;"
    show ewr "SELECT carrier, departed, round(mean_late, 1) AS mean_late FROM carriers ORDER BY departed DESC LIMIT 3;"
    tell "view_history shows each status of the aircraft, in an order that is the same at all sites."
    show jfk "SELECT type, \"row\"->>'status' AS status FROM gundb.view_history('aircraft', '$plane');"
    proven "At Newark, view_at returns exactly the rows that the view had before the cut." \
        "$(value ewr "SELECT count(*) FROM (SELECT * FROM gundb.view_at(NULL::carriers, at => '$before') EXCEPT TABLE carriers_before) AS d")$(value ewr "SELECT count(*) FROM (TABLE carriers_before EXCEPT SELECT * FROM gundb.view_at(NULL::carriers, at => '$before')) AS d")" 00
    clock=$(value ewr "SELECT gundb.clock_at('$before')")
    proven "Kennedy returns the same rows for the events that Newark had then, although it was restored since." \
        "$(value jfk "SELECT md5(string_agg(v::text, ' ' ORDER BY carrier)) FROM gundb.view_at(NULL::carriers, clock => '$clock') v")" \
        "$(value ewr "SELECT md5(string_agg(v::text, ' ' ORDER BY carrier)) FROM carriers_before v")"
}

the_rest() {
    act "The rest of the month"
    fly 19 31 20 "${airports[@]}"
    measure 19 31
    call
    agree
    tell "Views are tables, so you can join them: here the station's weather with the airports' cancellations."
    show lga "SELECT day, gust, coldest, cancelled FROM days
  JOIN (SELECT data->>'day' AS day, count(*) AS cancelled FROM flights WHERE type = 'Cancelled' GROUP BY 1) c USING (day)
 ORDER BY gust DESC NULLS LAST LIMIT 3;"
    tell "Flights whose last departure was cancelled."
    show jfk "SELECT carrier, flight, flown, cancelled FROM numbers WHERE cancelled ORDER BY flown DESC, carrier, flight LIMIT 3;"
    note "the end"
    proven "Kennedy has all departures of the month, and the three reports on the aircraft." "$(value jfk 'SELECT count(*) FROM flights')" 27007
    proven "The station has all readings of the month." "$(gundb --json read weather | wc -l)" 2226
    await_reports
    proven "gundb.health is OK at all airports." "$(for airport in "${airports[@]}"; do value "$airport" "SELECT count(*) FROM gundb.health WHERE status <> 'OK'"; done | tr -d '\n')" 000
}

summary() {
    tell "The number of events at each site, at each step."
    printf '%s%-42s %5s  %-23s %-33s%s\n' "$dim" '' '' 'flights held at' 'readings held at' "$plain"
    printf '%s%-42s %5s %7s %7s %7s %9s %7s %7s %7s%s\n' "$bold" when s "${airports[@]}" weather "${airports[@]}" "$plain"
    printf '%s\n' "${noted[@]}"
    printf '\n%sThree airports and a station exchanged %s events in %d seconds, despite a cut cable and a lost disk.%s\n' \
        "$bold" "$(value jfk 'SELECT sum(rows) FROM gundb.stream')" "$SECONDS" "$plain"
}

look_further() {
    local airport
    if [[ -z ${DEMO_KEEP-} ]]; then
        printf 'The servers are stopped now. To keep them and explore, run DEMO_KEEP=1 make demo.\n'
        return
    fi
    [[ ! -e $kept ]] || "$0" stop
    cluster_keep "$kept"
    "$program" --store "postgres://postgres@127.0.0.1:$(<"$cluster_home/jfk/port")/postgres" web \
        >"$cluster_home/console.link" 2>"$cluster_home/console.log" </dev/null &
    printf '%s\n' $! >"$cluster_home/console.pid"
    until [[ -s $cluster_home/console.link ]]; do
        kill -0 $! 2>/dev/null || { cat "$cluster_home/console.log" >&2; return 1; }
        sleep 0.1
    done
    printf 'The sites are still running:\n\n'
    printf '    %s    # the console of jfk, in a browser\n' "$(<"$cluster_home/console.link")"
    for airport in "${airports[@]}"; do printf '    psql postgresql://postgres@127.0.0.1:%s/postgres    # %s\n' "$(<"$cluster_home/$airport/port")" "$airport"; done
    printf '    %s --store %s/weather view show days\n' "$program" "$cluster_home"
    printf '    %s --store %s/weather sync --once lga\n' "$program" "$cluster_home"
    printf "\n    TABLE gundb.peer_status; TABLE gundb.health; SELECT * FROM gundb.view_history('aircraft', '%s');\n\n" "$plane"
    printf 'make demo-stop stops them.\n'
}

# Cleans up on exit. After an error, first prints the end of each server's log.
ended() {
    local status=$? log
    if ((status > 0 && status < 128)); then
        for log in "$cluster_home"/*/log; do
            printf '\nThe demo has failed. The end of the log of %s:\n' "$(basename "$(dirname "$log")")"
            tail -n 15 "$log"
        done >&2
    fi
    cluster_stop_all
}
trap ended EXIT

echo "Four sites write. A cable is cut and a disk is lost, and in the end the sites agree. The demo checks each claim."
echo "Starting three private PostgreSQL servers: Newark, Kennedy, La Guardia …"
jobs=()
for airport in "${airports[@]}"; do
    (cluster_start "$airport" 15 && load "$airport") &
    jobs+=($!)
done
all_of "${jobs[@]}"

one_airport
three_airports
an_ordinary_table
first_days
cut_off
the_table_apart
killed_and_restored
repaired
conflicts
the_table_merged
looking_back
the_rest
summary
look_further
