// @ts-check
// The table of all checks. `.ci/run` runs the tiers 1 to 5, `npm run nightly` runs the groups that a change to
// the server can break, and `.ci/run --all` adds the release groups.
//
//   name     "tier/name" or "group/name". The checks of a tier are selected without the prefix.
//   minutes  The time limit. It is several times the usual duration, because machines vary widely.
//   reads    "docs" if the check reads or packs documentation, otherwise "code". A change to documentation
//            keeps the saved results of the "code" checks.
//   needs    Outside tools from tools.mjs. If one is missing, the check is skipped. A tool that
//            ends in "?" is installed if possible, but only a part of the check needs it.
//   command  A Bash command that prints "N passed, N failed" or the summary of Mocha or pytest.
import { UserError } from "../commands.mjs";

/**
 * @typedef {"first" | "foreground" | "packaging" | "background" | "last"} Phase
 *
 * @typedef {object} Check
 * @property {string} name
 * @property {string} group
 * @property {"ci" | "nightly" | "release"} schedule
 * @property {Phase} phase
 * @property {number} limitMinutes
 * @property {boolean} readsDocs
 * @property {string[]} needs
 * @property {string} command
 */

/**
 * When each group or check runs. The default is "packaging" for a release group, and otherwise "foreground".
 * Both mostly wait, so they run beside each other. The results of the background groups do not depend on
 * timing, so they run at the same time at a lower priority. The first and the last checks run alone.
 *
 * @type {Record<string, Phase | undefined>}
 */
const phaseByName = {
  1: "first",
  2: "first",
  5: "background",
  fuzz: "background",
  disk: "background",
  simulate: "background",
  mutants: "background",
  difference: "background",
  instructions: "background",
  heavy: "last",
  availability: "last",
  failover: "last",
  // These rebuild dist, which the other checks run.
  "engines/debian-package": "last",
  "packages/managers": "last",
  "packages/testing-guide": "last",
};

/** The groups for packaging, platforms, third-party systems, other versions and extreme sizes. */
const releaseGroups = "packages engines kubernetes platforms systems older apache310 recipes heavy".split(
  " ",
);

/** Counts a tool that prints no totals as one test. */
const countAsOne = "&& echo 1 passed, 0 failed";
const apache = "java mvn";
const hosts = "namespaces ip mount";
const matrix = `${hosts} setpriv gcc`;
const podman = "root namespaces podman runc debootstrap iptables netavark aardvark-dns ip flock";
const arm64 = "qemu-aarch64 arm64-libstdc++ arm64-libatomic";
const containers = "npx tsx compat/deployments/containers";
const ensemble = "npx tsx compat/faults/ensemble";

const ciRows = `
1/install              | 20 | code | | npm ci ${countAsOne}
1/test                 | 14 | docs | | npm test
2/lint                 | 20 | code | | npm run lint ${countAsOne}
2/workflows            |  4 | code | actionlint | npx tsx compat/deployments/platforms/workflows.ts
2/source-types         | 10 | code | | npx tsc -b ${countAsOne}
2/test-types           | 10 | code | | npx tsc -p test --noEmit ${countAsOne}
2/golden-wire          | 10 | code | python3 | compat/comparisons/golden.sh wire
2/golden-quorum        |  4 | code | python3 | compat/comparisons/golden.sh quorum
2/golden-local         |  4 | code | python3 | compat/comparisons/golden.sh local
2/scripted-peers       |  4 | code | python3 | compat/comparisons/golden.sh peers
2/golden-disk          | 10 | code | python3 | compat/comparisons/golden.sh disk
2/four-letter-commands |  4 | code | | npx tsx compat/comparisons/fourletter/check.ts --launch compat/launch/zabra
2/java-client          | 10 | code | jdk mvn | compat/launch/with compat/launch/zabra compat/clients/java/tour
2/python-client        | 10 | code | venv | environment=$(compat/clients/python/environment) && compat/launch/with compat/launch/zabra "$environment/bin/python" compat/clients/python/tour.py
2/earlier-releases     | 20 | docs | tar | npm run compat:releases

3/suite-java           | 20 | code | jdk mvn | npm run compat -- java
3/suite-curator        | 20 | code | jdk17 mvn | npm run compat -- curator
3/suite-python         | 20 | code | venv | npm run compat -- python

4/data-directories     | 10 | code | ${apache} | npm run loop:folders -- --seconds 60
4/ensemble-mixed       | 10 | code | ${apache} | npm run loop:ensemble -- --rounds 8 --seed 12 --members zabra,apache,zabra --migrate
4/reconfiguration      | 10 | code | ${apache} | npm run loop:reconfig -- --rounds 10 --seed 3 --kinds zabra,apache
4/unsliced-timed       |  4 | code | | WHOLE=1 npm test -- test/ensemble/interruptedReconfig.test.ts test/badInput/connections.test.ts test/testing/znodes.test.ts
4/3.10-mixed           |  4 | code | ${apache} | ${ensemble}/apache310.ts
4/fault-matrix         |  4 | code | ${matrix} | npm run compat:matrix -- --slice
4/tenants              |  6 | code | linux python3 | npx tsx compat/faults/tenants/check.ts
4/availability         |  4 | code | ${matrix} jdk17 mvn venv | npm run compat:availability -- --faults pausedLeader
4/admin-server         |  4 | code | ${apache} | npx tsx compat/comparisons/admin/compare.ts
4/backup-restore       |  8 | docs | ${apache} | npx tsx compat/tools/restore/check.ts
4/backup-files         |  8 | code | ${apache} | npx tsx compat/tools/backup/check.ts
4/doctor               |  4 | code | ${apache} | npx tsx compat/tools/doctor/corruption.ts
4/metrics              |  8 | code | ${apache} venv prometheus? | npx tsx compat/comparisons/metrics/compare.ts
4/zkcli                |  4 | code | ${apache} | npx tsx compat/comparisons/shell/compare.ts
4/revocation           |  4 | code | ${apache} openssl | npx tsx compat/comparisons/revocation/check.ts
4/certificates         |  6 | docs | ${apache} | npx tsx compat/comparisons/certificates.ts
4/shell-terminal       |  4 | code | python3 | compat/launch/with compat/launch/zabra python3 compat/comparisons/shell/terminal.py
4/audit-log            |  4 | code | ${apache} | npx tsx compat/comparisons/audit/compare.ts
4/kerberos             |  5 | docs | krb5kdc kadmin.local kinit apt-get ${apache} python3 gcc | npx tsx compat/deployments/kerberos/check.ts
4/kill                 |  6 | code | | npm run loop:kill -- --seconds 45
4/helper-pytest        |  4 | code | venv | compat/tools/testing/python/run
4/helper-go            |  4 | code | go | compat/tools/testing/go/run
4/helper-junit         |  4 | code | jdk mvn | compat/tools/testing/java/run
4/helper-curator       |  6 | code | jdk mvn | compat/tools/testing/java/curator/run
4/compare-settings     |  4 | code | ${apache} | ${ensemble}/compareSettings.ts
4/client-curator       |  4 | code | jdk17 mvn | npx tsx compat/clients/zabra/curator.ts
4/client-packed        |  7 | docs | tar chromium? | npx tsx compat/clients/zabra/tarball.ts
4/console              |  8 | code | chromium nginx? | npx tsx compat/tools/console/check.ts edit,nginx
4/package              |  8 | docs | | npm run compat:package
4/single-executable    |  2 | code | | npm run compat:binary
4/manual               |  7 | docs | python3 ${apache} ${hosts} curl openssl | npm run compat:manual
4/manual-backup        |  4 | docs | ${hosts} curl | npx tsx compat/deployments/manual/backup.ts
4/manual-migrating     |  8 | docs | ${apache} openssl | npx tsx compat/deployments/manual/migrating.ts
4/deployment           |  8 | code | bwrap? shellcheck? nc? | npm run compat:deploy
4/manual-deploying     |  8 | docs | bwrap useradd setpriv | npx tsx compat/deployments/deploy/manual.ts
4/image                | 14 | docs | ${podman} | ${containers}/image.ts
4/helm-chart           |  3 | docs | bwrap python3 openssl micromamba git-history | ${containers}/chart.ts
4/pods                 |  4 | docs | bwrap ${hosts} python3 | npx tsx compat/deployments/deploy/cluster.ts --most 10000
4/test-slow            | 25 | docs | | npm test -- --only-slow

5/fuzz                 | 14 | code | | ZABRA_TEST_POISON=1 npm run fuzz -- --frames 300000
5/fuzz-text            |  7 | code | | npm run fuzz:text -- --seed 1 --inputs 40
5/helper-lint          | 10 | code | venv go ${apache} | compat/tools/testing/lint/run
5/simulator            | 35 | code | | npm run simulate -- --seed 1 --count 130 --require-cases
5/simulator-five       | 14 | code | | npm run simulate -- --count 20 --servers 5
5/simulator-mixed      | 14 | code | git-history | npm run simulate -- --mixed --count 20
5/differential         | 20 | code | ${apache} | npm run compat:diff -- --seed 11 --sequences 400 --minutes 30 --no-save
`;

/**
 * @param {number} share The percentage of each loop's default duration, frame count or seed count.
 * @returns {string}
 */
function formatNightlyRows(share) {
  /** @type {(count: number) => number} */
  const scale = (count) => Math.max(1, Math.floor((count * share) / 100));
  /** @type {(values: string[], format: (value: string) => string) => string} */
  const each = (values, format) => values.map(format).join("\n");
  const seconds = `--seconds ${scale(60)}`;
  const with310 = "APACHE_VERSION=3.10.0";
  const locks = `${hosts} jdk17 mvn venv go | npx tsx compat/faults/locks/check.ts`;
  return `
# A background check gets little CPU time while a foreground check is busy.
fuzz/frames                  | 330 | code | | ZABRA_TEST_POISON=1 npm run fuzz -- --frames ${scale(1_000_000)}
fuzz/text                    | 330 | code | | npm run fuzz:text -- --inputs ${scale(500)}
disk/simulated               | 330 | code | | SEEDS=${scale(30)} npm test -- test/simulation/disk.test.ts --timeout 1800000
disk/advice                  |  30 | code | linux | WHOLE=1 npm test -- test/advice
simulate/unsliced            | 330 | code | | WHOLE=1 SEEDS=4 npm test -- test/simulation/faults.test.ts test/simulation/ensemble.test.ts test/unit/core/tree test/unit/core/storage/quarantineCorruptData.test.ts test/cli/mutedMessages.test.ts
simulate/seeds               | 330 | code | | npm run simulate -- --count ${scale(200)}
simulate/five                | 330 | code | | npm run simulate -- --servers 5 --count ${scale(60)}
simulate/mixed               | 330 | code | git-history | npm run simulate -- --mixed --count ${scale(60)}
simulate/recipes             | 330 | code | | SEEDS=${scale(20)} npm test -- test/client-library/recipesUnderFaults.test.ts
${each(["1", "2", "3", "4", "5", "6"], (part) => `simulate/mutants-${part} | 330 | code | | npm run simulate:mutants -- --part ${part}/6`)}
simulate/coverage            | 330 | code | | npm run simulate:coverage -- --seeds ${scale(200)}
mutants/differential         | 330 | code | ${apache} | npm run compat:mutants
mutants/conditions           | 120 | code | | npx tsx test/simulation/conditions/mutate.ts
difference/random            |  60 | code | ${apache} | npm run compat:diff -- --seed $RANDOM$RANDOM --minutes ${scale(5)}
instructions/core            | 330 | code | valgrind git-history | npx tsx bench/instructions.ts --baseline release

matrix/default               | 120 | code | ${matrix} nft? | npm run compat:matrix
matrix/planted               |  60 | code | ${matrix} nft? | npm run compat:matrix -- --planted
matrix/mixed                 |  90 | code | ${matrix} nft? ${apache} | npm run compat:matrix -- --servers mixed
matrix/five                  |  90 | code | ${matrix} nft? | npm run compat:matrix -- --servers zabra --size 5
kubernetes/cluster           | 120 | docs | ${podman} nft containerd ctr openssl micromamba git-history | ${containers}/kubernetes.ts
kubernetes/pod-scaling       |  60 | docs | root bwrap ${hosts} python3 | npx tsx compat/deployments/deploy/scaling.ts --all
kubernetes/bitnami-chart     |  15 | code | bwrap ${hosts} ${apache} | npx tsx compat/deployments/deploy/bitnamiChart.ts
kubernetes/bitnami-chart-sasl|  15 | code | bwrap ${hosts} ${apache} | npx tsx compat/deployments/deploy/bitnamiChart.ts --customized
engines/compose              |  45 | docs | ${podman} micromamba | ${containers}/compose.ts
engines/image-swap           |  45 | docs | ${podman} | ${containers}/imageSwap.ts
engines/compare-example      |  30 | docs | ${podman} jlink mvn | ${containers}/compareExample.ts
engines/testcontainers       |  30 | docs | ${podman} venv | npx tsx compat/tools/testing/testcontainers.ts
engines/debian-package       |  60 | docs | root namespaces debootstrap systemd-nspawn lintian nsenter setpriv pgrep git-history | ${containers}/debianPackage.ts
engines/install-examples     |  45 | docs | ${podman} git dpkg-deb systemd-nspawn nsenter setpriv pgrep | ${containers}/installExamples.ts
engines/release              |  45 | docs | ${podman} git dpkg-deb jdk mvn micromamba | ${containers}/release.ts
engines/release-workflow     |  60 | docs | linux-x64 ${podman} git dpkg-deb jdk mvn micromamba ${arm64.replace(/\S+/g, "$&?")} | npx tsx compat/deployments/platforms/releaseWorkflow.ts
observe/ensembles            | 180 | code | jdk jar mvn ${hosts} nft? | npx tsx compat/tools/observe/check.ts --passes ${scale(1)}
cli/completion               |  10 | code | python3 zsh fish | compat/launch/with compat/launch/zabra python3 compat/tools/cli/completion.py
console/large                |  60 | code | chromium nginx? | LARGE=1 npx tsx compat/tools/console/check.ts
# Each environment is independent of the Node.js version, so it shares a run with one.
platforms/node-image         |  60 | docs | linux | scripts/testOn.sh --node image -- test
platforms/node-26-crlf       |  60 | docs | linux git | scripts/testOn.sh --node 26 --crlf -- test
# This environment makes some tests skip on purpose. The other rows run them.
platforms/node-22-loopback   |  60 | docs | ${hosts} | set -o pipefail; scripts/testOn.sh --node 22 --loopback -- test | sed 's/^skipped: /not run here: /'
platforms/node-24-tls-memory |  45 | code | | npx tsx compat/faults/certificates/memory.ts 24
platforms/wine               |  40 | code | linux-x64 wine wineserver? | npx tsx compat/deployments/platforms/smoke.ts wine
platforms/arm64              |  30 | code | linux-x64 ${arm64} | npx tsx compat/deployments/platforms/smoke.ts arm64
certificates/rotation        |  30 | code | | npx tsx compat/faults/certificates/rotation.ts
certificates/memory          |  45 | code | | npx tsx compat/faults/certificates/memory.ts 20
alerts/prometheus            |  90 | code | prometheus gcc prlimit | npx tsx compat/tools/alerts/check.ts
${each(["kafka", "solr"], (system) => `systems/${system} | 45 | code | jdk17 mvn | npx tsx compat/systems/check.ts ${system}`)}
packages/managers            |  45 | docs | | npm run compat:managers
packages/sizing              |  60 | docs | ${hosts} curl | npx tsx compat/deployments/manual/sizing.ts
packages/helper-lint         |  20 | code | venv? go? mvn? | compat/tools/testing/lint/run --all
packages/testing-guide       |  60 | docs | linux-x64 unzip? jdk mvn venv gcc go | npm run release -- package file platform-packages portable-packages && npx tsx compat/tools/testing/guide.ts --from dist/release
packages/curator-control     |  10 | code | jdk mvn | compat/tools/testing/java/curator/run --control
kill/loop                    |  30 | code | | npm run loop:kill -- ${seconds}
folders/loop                 |  30 | code | ${apache} | npm run loop:folders -- ${seconds}
older/directories            |  45 | code | ${apache} | npm run compat:older -- --rounds ${scale(2)}
suites/clients               | 180 | code | ${apache} | npm run compat -- --server both --quiet
suites/client-bugs           |  30 | code | | npx tsx compat/tools/testing/bugs.ts

ensemble/accidents           |  45 | docs | ${apache} | npx tsx compat/faults/accidents/check.ts
ensemble/loop                |  30 | code | | npm run loop:ensemble -- ${seconds}
ensemble/reconfig            |  30 | code | | npm run loop:reconfig -- ${seconds}
ensemble/reconfig-mixed      |  30 | code | ${apache} | npm run loop:reconfig -- ${seconds} --kinds apache,zabra
ensemble/loop-migrating      |  30 | code | ${apache} | npm run loop:ensemble -- ${seconds} --members zabra,apache,zabra --migrate
ensemble/loop-mixed          |  30 | code | ${apache} | npm run loop:ensemble -- ${seconds} --members apache,apache,zabra
${each(["tls", "sasl"], (mechanism) => `ensemble/secured-${mechanism} | 30 | code | ${apache} | npm run compat:secured -- ${mechanism}`)}
ensemble/locks               |  60 | code | ${locks}
ensemble/locks-apache-leader |  45 | code | ${locks} --leader apache --scenarios follower,unheardFollower,deafFollower,observer,busy
ensemble/locks-zabra-leader  |  45 | code | ${locks} --followers apache --scenarios follower,unheardFollower,deafFollower,deposedLeader
ensemble/leaders             |  30 | code | ${apache} | npm run compat:leaders
ensemble/local-sessions      |  20 | code | ${apache} | ${ensemble}/localSessions.ts
ensemble/observer-master     |  20 | code | ${apache} | ${ensemble}/observerMaster.ts
ensemble/oracle              |  20 | code | ${apache} | ${ensemble}/oracle.ts
ensemble/restore             |  20 | code | | npx tsx compat/tools/restore/loop.ts ${scale(60)}
ensemble/incorrect-digests   |  20 | code | ${apache} | ${ensemble}/incorrectDigests.ts
ensemble/multi-address       |  20 | code | ${hosts} ${apache} | ${ensemble}/multiAddress.ts
# The background checks compete for CPU, so the members may need more than 5 s.
ensemble/address-changes     |  20 | code | ${hosts} | ${ensemble}/addressChanges.ts --lag 6000 --most 10000
ensemble/scale               |  20 | code | ${hosts} | ${ensemble}/scale.ts
ensemble/membership-guide    |  30 | docs | ${hosts} curl | npx tsx compat/deployments/manual/membership.ts
ensemble/stalls              |  45 | code | | npm run compat:stalls
ensemble/rolling-upgrade     |  30 | code | git-history | ${ensemble}/rollingUpgrade.ts
ensemble/migrate             |  30 | code | ${apache} | npm run compat:migrate
ensemble/migrate-five        |  30 | code | ${apache} | npm run compat:migrate -- --voters 5 --observers 2 --from apache
ensemble/migrate-reconfig    |  30 | code | ${apache} | npm run compat:migrate -- --observers 1 --reconfig
ensemble/service-light       |  30 | code | ${apache} | npm run compat:migrate -- --service --light
ensemble/service             |  30 | code | ${apache} | npm run compat:migrate -- --service --from apache

# The 3.10.0 client is covered by "suites".
apache310/admin-server       |  10 | code | ${apache} | ${with310} npx tsx compat/comparisons/admin/compare.ts
apache310/data-directories   |  20 | code | ${apache} | ${with310} npm run loop:folders -- ${seconds}
apache310/loop-migrating     |  20 | code | ${apache} | ${with310} npm run loop:ensemble -- ${seconds} --members zabra,apache,zabra --migrate
apache310/reconfig           |  20 | code | ${apache} | ${with310} npm run loop:reconfig -- ${seconds} --kinds apache,zabra
${each(["tls", "sasl"], (mechanism) => `apache310/secured-${mechanism} | 30 | code | ${apache} | ${with310} npm run compat:secured -- ${mechanism}`)}
apache310/migrate            |  30 | code | ${apache} | ${with310} npm run compat:migrate -- --from apache
apache310/differential       |  30 | code | ${apache} | ${with310} npm run compat:diff -- --minutes ${scale(1)} --no-save
# With the unsupported version 3.5, the recipes must fail with an error.
${each(["3.5.10", "3.6.4", "3.10.0"], (version) => `recipes/${version} | 15 | code | ${apache} | APACHE_VERSION=${version} npx tsx compat/clients/zabra/recipes.ts`)}
recipes/faults               |  20 | code | ${apache} | npx tsx compat/clients/zabra/recipeFaults.ts
three/zabra                  | 150 | code | | ENSEMBLE=zabra,zabra,zabra npm run compat -- --server three --quiet
three/mixed                  | 150 | code | ${apache} | ENSEMBLE=zabra,apache,zabra npm run compat -- --server three --quiet

heavy/du                     |  60 | code | thread-cpu-time | npx tsx compat/tools/du/check.ts
availability/comparison      | 180 | code | ${matrix} nft? jdk17 mvn venv | npm run compat:availability
availability/silent-leader   | 180 | code | ${matrix} nft? jdk17 mvn venv | npm run compat:silent-leader -- ${seconds}
failover/clients             | 120 | code | ${hosts} jdk17 mvn venv go | npm run compat:failover -- --failovers ${scale(8)}
failover/maintenance         |  20 | docs | jdk17 mvn venv | npx tsx compat/faults/maintenance/check.ts
heavy/large-tree             | 180 | code | large-machine | npx tsx compat/faults/data-directories/largeTree.ts
heavy/rolling-restart        |  90 | code | | ${ensemble}/rollingRestart.ts
heavy/table-size-limit       |  60 | code | | npx tsx --max-old-space-size=4096 bench/tableSizeLimit.ts
heavy/soak                   |  90 | code | linux | npx tsx bench/soak.ts --minutes ${scale(6)}
`;
}

/**
 * Parses rows in the format above. Empty lines and lines that start with "#" are ignored.
 *
 * @param {string} rows
 * @returns {Check[]}
 */
export function parseRows(rows) {
  const rowPattern = /^(([\w.-]+)\/([\w.-]+)) *\| *([\d.]+) *\| *(code|docs) *\|([^|]*)\| *(\S.*)$/;
  return (rows.match(/^[^#\n].*/gm) ?? []).map((row) => {
    const match = rowPattern.exec(row);
    if (match === null) throw new UserError(`scripts/checks/table.mjs has an invalid row: ${row}`);
    const [, fullName, group, shortName, minutes, reads, needs, command] = match;
    const isTier = /^\d$/.test(group);
    const isRelease = releaseGroups.includes(group);
    return {
      name: isTier ? shortName : fullName,
      group,
      schedule: isTier ? "ci" : isRelease ? "release" : "nightly",
      phase: phaseByName[fullName] ?? phaseByName[group] ?? (isRelease ? "packaging" : "foreground"),
      limitMinutes: Number(minutes),
      readsDocs: reads === "docs",
      needs: needs.match(/\S+/g) ?? [],
      command,
    };
  });
}

/**
 * Returns all checks. The variable SHARE scales the loops of the checks that `.ci/run` does not run.
 *
 * @param {NodeJS.ProcessEnv} [env]
 * @returns {Check[]}
 */
export function listChecks(env = {}) {
  const share = Number(env["SHARE"] || 100);
  if (!(share > 0 && share < 10_000))
    throw new UserError(`SHARE=${env["SHARE"]} is invalid; use a positive number below 10000`);
  const nightlyChecks = parseRows(formatNightlyRows(share)).map((check) => ({
    ...check,
    limitMinutes: check.limitMinutes * Math.max(1, share / 100),
  }));
  return [...parseRows(ciRows), ...nightlyChecks];
}
