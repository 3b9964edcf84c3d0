# shellcheck shell=bash
# The line by which scripts report a test to tests/tiers.py:
#
#   result_begin                starts the clock
#   result PASS|FAIL NAME       prints the outcome with the seconds since then, and starts the clock again

result_begin() { result_begun_us=${EPOCHREALTIME/[^0-9]/}; }

result() {
    local ms=$(((${EPOCHREALTIME/[^0-9]/} - result_begun_us) / 1000))
    printf '%s [%4d.%03ds] %s\n' "$1" $((ms / 1000)) $((ms % 1000)) "$2"
    result_begin
}

result_begin
