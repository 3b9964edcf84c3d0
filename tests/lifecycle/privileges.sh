# shellcheck shell=bash
# shellcheck disable=SC2154 # tests/lifecycle.sh sets these variables
# Default privileges of the role that installs the extension. A part of tests/lifecycle.sh.

offer_releases
start defaults max_worker_processes=16
sql -d postgres -c 'CREATE ROLE app' -c 'CREATE ROLE clerk'
# privileges DATABASE: lists what the role app may do with gundb's objects.
privileges() {
    sql -d "$1" <<'END' | sort
SELECT oid::regprocedure FROM pg_proc WHERE oid >= 16384 AND has_function_privilege('app', oid, 'EXECUTE');
SELECT typname FROM pg_type WHERE typnamespace = 'gundb'::regnamespace AND has_type_privilege('app', oid, 'USAGE');
SELECT relname, p FROM pg_class, unnest('{SELECT,INSERT,UPDATE,DELETE,TRIGGER}'::text[]) p
 WHERE relnamespace = 'gundb'::regnamespace AND has_table_privilege('app', oid, p);
SELECT has_schema_privilege('app', 'gundb', 'USAGE'), has_schema_privilege('app', 'gundb', 'CREATE');
END
}
# set_defaults DATABASE plain|lavish|hardened|withdrawn
set_defaults() {
    case $2 in
        lavish) printf 'ALTER DEFAULT PRIVILEGES GRANT ALL ON %s TO app;' TABLES SEQUENCES FUNCTIONS SCHEMAS ;;
        withdrawn) printf 'ALTER DEFAULT PRIVILEGES REVOKE ALL ON %s FROM app;' TABLES SEQUENCES FUNCTIONS SCHEMAS ;;
        hardened) printf 'ALTER DEFAULT PRIVILEGES REVOKE ALL ON %s FROM PUBLIC;' FUNCTIONS TYPES ;;
    esac | sql -d "$1"
}
# install_under DATABASE DEFAULTS VERSION
install_under() {
    sql -d postgres -c "CREATE DATABASE $1"
    set_defaults "$1" "$2"
    sql -d "$1" -c "CREATE EXTENSION gundb VERSION '$3'" -c "SELECT gundb.create_stream('s')" >/dev/null
}
update() { sql -d "$1" -c 'ALTER EXTENSION gundb UPDATE' 2>&1; }
install_under plain plain "$current"
for defaults in hardened lavish; do
    install_under "$defaults" "$defaults" "$current"
    ok "$defaults default privileges change nothing" diff <(privileges plain) <(privileges "$defaults")
    install_under "old_$defaults" "$defaults" 0.4.0
    sql -d "old_$defaults" -c "SELECT gundb.grant_admin('clerk')" -c 'GRANT SELECT ON gundb.peer TO clerk' >/dev/null
    # The library of 0.4.0 left the defaults on this table too.
    [[ $defaults != lavish ]] || sql -d old_lavish -c 'GRANT ALL ON gundb.definition TO app'
    before=$(privileges "old_$defaults")
    said=$(update "old_$defaults")
    ok "the update undoes what $defaults defaults did to 0.4.0" diff <(privileges plain) <(privileges "old_$defaults")
    sql -d postgres -c "CREATE DATABASE restored_$defaults"
    pg_dump "old_$defaults" | sql -d "restored_$defaults" >/dev/null
    ok "a dump after the update from 0.4.0 has no trace of $defaults defaults" diff <(privileges plain) <(privileges "restored_$defaults")
    ok "the update from 0.4.0 with $defaults defaults keeps an administrator's grants, also for dumps" \
        test "$(pg_dump -s "old_$defaults" | grep -cE '^GRANT .* gundb\.(peer|create_stream)\b.* TO clerk')" = 2
done
sed -n 's/^DETAIL:  To give all of it back: //p' <<<"$said" | sql -d old_lavish
ok 'the statements that the update from 0.4.0 prints give everything back' test -z "$(comm -23 <(echo "$before") <(privileges old_lavish))"
install_under withdrawn lavish 0.4.0
set_defaults withdrawn withdrawn
update withdrawn >/dev/null
ok 'the update from 0.4.0 finds defaults that were withdrawn since' diff <(privileges plain) <(privileges withdrawn)
install_under later plain 0.4.0
sql -d later -c "SELECT gundb.grant_admin('app')" -c 'GRANT SELECT ON gundb.peer TO app' >/dev/null
set_defaults later lavish
ok 'the update from 0.4.0 revokes nothing for defaults that came after the installation' test -z "$(update later)"
finish defaults
