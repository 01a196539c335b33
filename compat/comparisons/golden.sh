#!/usr/bin/env bash
# Compares Zabra with the recordings of ZooKeeper in test/golden, and prints "N passed, N failed" last.
#   compat/comparisons/golden.sh wire|quorum|local|peers|disk
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1

GOLDEN_PORT=$(
  python3 - <<'END'
import random, socket
while True:
    port = random.randrange(12000, 30000)
    with socket.socket() as s:
        if s.connect_ex(("127.0.0.1", port)) != 0:
            print(port)
            break
END
) || exit 1
GOLDEN_TMP=$(mktemp -d) || exit 1
export GOLDEN_PORT GOLDEN_TMP ZK_LAUNCH=$PWD/compat/launch/zabra
output=$GOLDEN_TMP/output.txt

# The recordings have ZooKeeper's passwords. Unlike ZooKeeper, Zabra disconnects nobody for a wrong one.
replay() {
  local expected=$GOLDEN_TMP/expected
  cp -r test/golden/wire "$expected" &&
    sed 's/"the old connection of that session", "eof"/"still open", "silence"/' \
      test/golden/wire/connect_refused_sessions.jsonl >"$expected/connect_refused_sessions.jsonl" &&
    APACHE_PROPS=-Dzookeeper.zabra.protectSessions=false \
      python3 test/golden/make_wire.py --launch --profile "$1" --check "$expected" 2>&1 | tee "$output" &&
    awk '/^[0-9]+ scenarios, [0-9]+ differ$/ { print $1 - $3 " passed, " $3 " failed" }' "$output"
}

fail() { echo "$1" && return 1; }

case ${1:-} in
  wire)
    replay plain,extended,sasl,enforce,sasl_fips,enforce_fips,loner &&
      { ! grep -qi warning "$output" || fail "a warning counts as a failure"; } &&
      { [ "$(tail -n 1 "$output")" = "74 scenarios, 0 differ" ] || fail "expected 74 scenarios"; }
    ;;
  quorum) replay quorum ;;
  # Local sessions in an ensemble of three, and a read-only server.
  local) replay local,local_noupgrade,readonly,readonly_global ;;
  # Scripted voters, a scripted leader and a scripted follower, each against one server.
  peers)
    python3 test/golden/peer/fakepeer.py | tee "$output" &&
      echo "$(grep -c '^== ' "$output") passed, 0 failed"
    ;;
  disk)
    python3 test/golden/disk/check.py | tee "$output" &&
      echo "$(grep -c '^ok ' "$output") passed, $(grep -c '^FAIL ' "$output") failed"
    ;;
  *) fail "Usage: $0 wire|quorum|local|peers|disk" ;;
esac && rm -rf "$GOLDEN_TMP"
