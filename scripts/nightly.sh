#!/usr/bin/env bash
# Runs the checks that take too long for .ci/run. Arguments select the check groups to run:
#   fuzz kill folders older disk suites simulate matrix ensemble three apache310 recipes mutants difference
#   packages engines kubernetes observe console platforms certificates alerts systems availability failover heavy
# SHARE scales each loop's duration, frame count and seed count, as a percentage (default: 100). The differential
# fuzzer runs for DIFF_MINUTES (default: 60) on each of DIFF_SEEDS (default: three fixed seeds and a random one).
# A full run takes all night.
# Checks that do not depend on timing (fuzzers, simulator, mutants) run in the background at a lower priority.
# The last line of output, "N passed, N failed", is the total for all checks.
set -u
cd "$(dirname "$0")/.." || exit 1
logs=$(mktemp -d)
counts=$logs/counts
: >"$counts"

run_check() {
  local start=$SECONDS code p f log
  log=$(mktemp "$logs/XXXXXX.log")
  printf '== %s\n' "$*"
  "$@" >"$log" 2>&1
  code=$?
  p=$(grep -oE '[0-9]+ (passed|passing)' "$log" | tail -n 1 | grep -oE '^[0-9]+')
  f=$(grep -oE '[0-9]+ (failed|failing)' "$log" | tail -n 1 | grep -oE '^[0-9]+')
  p=${p:-0} f=${f:-0}
  if [ "$code" -eq 0 ] && [ "$p" -eq 0 ] && grep -m 1 '^skipped: ' "$log"; then rm "$log" && return; fi
  if [ "$f" -eq 0 ] && { [ "$code" -ne 0 ] || [ "$p" -eq 0 ]; }; then f=1; fi
  echo "$p $f" >>"$counts"
  # Use a single write so that foreground and background output does not interleave.
  printf '%s\n== %s: %s passed, %s failed in %s s\n' "$(tail -n 5 "$log")" "$*" "$p" "$f" $((SECONDS - start))
  if [ "$f" -eq 0 ]; then rm "$log"; else printf '== full output: %s\n' "$log"; fi
}

scale() { echo $(($1 * ${SHARE:-100} / 100)); }
is_selected() { [ "${#selected[@]}" -eq 0 ] || [[ " ${selected[*]} " == *" $1 "* ]]; }
selected=("$@")

run_background_checks() {
  is_selected fuzz && run_check npm run --silent fuzz -- --frames "$(scale 10000000)"
  is_selected fuzz && run_check npm run --silent fuzz:text -- --inputs "$(scale 20000)"
  is_selected disk && run_check env SEEDS="$(scale 300)" npm test --silent -- test/simulation/disk.test.ts --timeout 1800000
  is_selected simulate && run_check npm run --silent simulate -- --count "$(scale 2000)"
  is_selected simulate && run_check npm run --silent simulate -- --servers 5 --count "$(scale 800)"
  is_selected simulate && run_check npm run --silent simulate -- --mixed --count "$(scale 600)"
  is_selected simulate && run_check env SEEDS="$(scale 400)" npm test --silent -- test/client-library/recipesUnderFaults.test.ts
  is_selected simulate && run_check npm run --silent simulate:mutants
  is_selected simulate && run_check npm run --silent simulate:coverage
  is_selected mutants && run_check npm run --silent compat:mutants
  if is_selected difference; then
    for seed in ${DIFF_SEEDS:-1 2 3 $RANDOM$RANDOM}; do
      run_check npm run --silent compat:diff -- --seed "$seed" --minutes "${DIFF_MINUTES:-60}"
    done
  fi
}

(
  renice -n 10 "$BASHPID" >/dev/null
  run_background_checks
) &
background_pid=$!

is_selected matrix && .ci/tools nft=nftables
for arguments in "" --planted "--servers mixed" "--servers zabra --size 5"; do
  read -ra options <<<"$arguments"
  is_selected matrix && run_check npm run --silent compat:matrix -- "${options[@]}"
done
is_selected kubernetes && .ci/tools podman=podman runc=runc debootstrap=debootstrap iptables=iptables \
  /usr/lib/podman/netavark=netavark /usr/lib/podman/aardvark-dns=aardvark-dns nft=nftables containerd=containerd
is_selected kubernetes && run_check npx tsx compat/deployments/containers/kubernetes.ts
is_selected engines && .ci/tools podman=podman runc=runc debootstrap=debootstrap iptables=iptables \
  /usr/lib/podman/netavark=netavark /usr/lib/podman/aardvark-dns=aardvark-dns systemd-nspawn=systemd-container \
  lintian=lintian
for name in compose imageSwap compareExample debianPackage installExamples release; do
  is_selected engines && run_check npx tsx "compat/deployments/containers/$name.ts"
done
is_selected observe && .ci/tools nft=nftables
is_selected observe && run_check npx tsx compat/tools/observe/check.ts
is_selected console && .ci/tools chromium=chromium
is_selected console && run_check env LARGE=1 npx tsx compat/tools/console/check.ts
for conditions in "--node 20" "--node 22" "--node image" "--node 26" --crlf --loopback; do
  read -ra options <<<"$conditions"
  is_selected platforms && run_check scripts/testOn.sh "${options[@]}" -- test
done
is_selected platforms && .ci/tools wine=wine wineserver=wine64 qemu-aarch64=qemu-user \
  /usr/aarch64-linux-gnu/lib/libstdc++.so.6=libstdc++6-arm64-cross \
  /usr/aarch64-linux-gnu/lib/libatomic.so.1=libatomic1-arm64-cross
for target in wine arm64; do
  is_selected platforms && run_check npx tsx compat/deployments/platforms/smoke.ts "$target"
done
is_selected certificates && run_check npx tsx compat/faults/certificates/rotation.ts
for version in 20 24; do
  is_selected certificates && run_check npx tsx compat/faults/certificates/memory.ts "$version"
done
is_selected alerts && .ci/tools prometheus=prometheus
is_selected alerts && run_check npx tsx compat/tools/alerts/check.ts
for system in kafka solr; do
  is_selected systems && run_check npx tsx compat/systems/check.ts "$system"
done
is_selected packages && run_check npm run --silent compat:managers
is_selected packages && run_check npx tsx compat/deployments/manual/sizing.ts
is_selected packages && run_check compat/tools/testing/lint/run --all
is_selected packages && .ci/tools unzip=unzip
is_selected packages && run_check bash -c 'npm run --silent release -- package file platform-packages portable-packages &&
  npx tsx compat/tools/testing/guide.ts --from dist/release'
is_selected engines && .ci/tools qemu-aarch64=qemu-user \
  /usr/aarch64-linux-gnu/lib/libstdc++.so.6=libstdc++6-arm64-cross \
  /usr/aarch64-linux-gnu/lib/libatomic.so.1=libatomic1-arm64-cross
is_selected engines && run_check npx tsx compat/deployments/platforms/releaseWorkflow.ts
is_selected kill && run_check npm run --silent loop:kill -- --seconds "$(scale 600)"
is_selected folders && run_check npm run --silent loop:folders -- --seconds "$(scale 600)"
is_selected older && run_check npm run --silent compat:older -- --rounds 10
is_selected suites && run_check npm run --silent compat -- --server both --quiet
is_selected suites && run_check npx tsx compat/tools/testing/bugs.ts
is_selected ensemble && run_check npm run --silent loop:ensemble -- --seconds "$(scale 600)"
is_selected ensemble && run_check npm run --silent loop:reconfig -- --seconds "$(scale 600)"
is_selected ensemble && run_check npm run --silent loop:reconfig -- --seconds "$(scale 600)" --kinds apache,zabra
is_selected ensemble && run_check npm run --silent loop:ensemble -- --seconds "$(scale 600)" --members zabra,apache,zabra --migrate
is_selected ensemble && run_check npm run --silent loop:ensemble -- --seconds "$(scale 600)" --members apache,apache,zabra
for mechanism in tls sasl; do
  is_selected ensemble && run_check npm run --silent compat:secured -- "$mechanism"
done
for members in zabra,zabra,zabra zabra,apache,zabra apache,zabra,apache; do
  is_selected ensemble && run_check npm run --silent loop:partitions -- --seconds "$(scale 300)" --members "$members"
done
is_selected ensemble && run_check npx tsx compat/faults/locks/check.ts
is_selected ensemble && run_check npx tsx compat/faults/locks/check.ts --leader apache --scenarios follower,unheardFollower,deafFollower,observer,busy
is_selected ensemble && run_check npx tsx compat/faults/locks/check.ts --followers apache --scenarios follower,unheardFollower,deafFollower,deposedLeader
is_selected ensemble && run_check npm run --silent compat:leaders
is_selected ensemble && run_check npx tsx compat/faults/ensemble/localSessions.ts
is_selected ensemble && run_check npx tsx compat/faults/ensemble/observerMaster.ts
is_selected ensemble && run_check npx tsx compat/faults/ensemble/oracle.ts
is_selected ensemble && run_check npx tsx compat/tools/restore/loop.ts "$(scale 300)"
is_selected ensemble && run_check npx tsx compat/faults/ensemble/incorrectDigests.ts
is_selected ensemble && run_check npx tsx compat/faults/ensemble/multiAddress.ts
# The background checks compete for CPU, so the members may need more than 5 s.
is_selected ensemble && run_check npx tsx compat/faults/ensemble/addressChanges.ts --lag 6000 --most 10000
is_selected ensemble && run_check npx tsx compat/faults/ensemble/scale.ts
is_selected ensemble && .ci/tools bwrap=bubblewrap
is_selected ensemble && run_check npx tsx compat/deployments/deploy/scaling.ts --all
is_selected ensemble && run_check npx tsx compat/deployments/manual/membership.ts
is_selected ensemble && run_check npm run --silent compat:stalls
is_selected ensemble && run_check npx tsx compat/faults/ensemble/rollingUpgrade.ts
is_selected ensemble && run_check npm run --silent compat:migrate
is_selected ensemble && run_check npm run --silent compat:migrate -- --voters 5 --observers 2 --from apache
is_selected ensemble && run_check npm run --silent compat:migrate -- --observers 1 --reconfig
is_selected ensemble && run_check npm run --silent compat:migrate -- --service --light
is_selected ensemble && run_check npm run --silent compat:migrate -- --service --from apache
# The 3.10.0 client is covered by "suites".
if is_selected apache310; then
  with310=(env APACHE_VERSION=3.10.0 npm run --silent)
  run_check npx tsx compat/faults/ensemble/apache310.ts
  run_check env APACHE_VERSION=3.10.0 npx tsx compat/comparisons/admin/compare.ts
  run_check "${with310[@]}" loop:folders -- --seconds "$(scale 300)"
  run_check "${with310[@]}" loop:ensemble -- --seconds "$(scale 300)" --members zabra,apache,zabra --migrate
  run_check "${with310[@]}" loop:reconfig -- --seconds "$(scale 300)" --kinds apache,zabra
  run_check "${with310[@]}" compat:secured -- tls
  run_check "${with310[@]}" compat:secured -- sasl
  run_check "${with310[@]}" compat:migrate -- --from apache
  run_check "${with310[@]}" compat:diff -- --minutes "${DIFF_MINUTES:-60}" --no-save
fi
for version in 3.6.4 3.8.4 3.9.6 3.10.0; do
  is_selected recipes && run_check env APACHE_VERSION=$version npx tsx compat/clients/zabra/recipes.ts
  is_selected recipes && run_check env APACHE_VERSION=$version npx tsx compat/clients/zabra/recipeFaults.ts
done
# Unsupported versions must fail with an error.
for version in 3.4.14 3.5.10; do
  is_selected recipes && run_check env APACHE_VERSION=$version npx tsx compat/clients/zabra/recipes.ts
done
for members in zabra,zabra,zabra zabra,apache,zabra; do
  is_selected three && run_check env ENSEMBLE="$members" npm run --silent compat -- --server three --quiet
done

wait "$background_pid"
# These checks measure time, so they run after the background checks.
is_selected heavy && run_check npx tsx compat/tools/du/check.ts
if is_selected availability; then
  .ci/tools nft=nftables
  run_check npm run --silent compat:availability
  run_check npm run --silent compat:silent-leader -- --seconds "$(scale 600)"
fi
is_selected failover && run_check npm run --silent compat:failover -- --failovers "$(scale 100)"
is_selected heavy && run_check npx tsx compat/faults/data-directories/largeTree.ts
is_selected heavy && run_check npx tsx compat/faults/ensemble/rollingRestart.ts
is_selected heavy && run_check npx tsx --max-old-space-size=4096 bench/tableSizeLimit.ts
is_selected heavy && run_check npx tsx bench/soak.ts
read -r passed failed < <(awk '{ p += $1; f += $2 } END { print p + 0, f + 0 }' "$counts")
rm "$counts"
rmdir --ignore-fail-on-non-empty "$logs"
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
