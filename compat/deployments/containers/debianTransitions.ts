import assert from "node:assert/strict";
import type { Machine } from "./machine.ts";

/* Runs every install, remove and purge that involves Zabra, from every reachable state of the packages. */

const packages = ["zabra", "zookeeper", "zookeeperd"];
/**
 * One letter for each entry in `packages`, as in `dpkg -l`: `i` (installed), `c` (configuration files only)
 * or `n` (not installed).
 */
type PackageState = string;

const dpkgCommand = "dpkg --force-unsafe-io --force-confold";
const getDebianPackageFile = (name: string): string => `/var/cache/apt/archives/${name}_*.deb`;
const removeCommand = `${dpkgCommand} -r zookeeper`;
const purgeCommand = `${dpkgCommand} -P zookeeper`;
/**
 * Removes the zookeeper package. If the dpkg hook rejects the removal, runs the suggested command and
 * retries.
 */
export const removeWithRetryCommand = `${removeCommand} 2>advice || { sed -n 's/^zabra: first[^:]*: //p' advice | sh; ${removeCommand}; }`;
/**
 * Returns the command that restores the /etc/zookeeper/conf symlink after the zookeeper package was removed.
 */
export const buildSelectConfigCommand = (directory = "/etc/zookeeper/conf_example"): string =>
  `update-alternatives --install /etc/zookeeper/conf zookeeper-conf ${directory} 50`;
const installCommand = `${dpkgCommand} -i light.deb`;
const installWithRetryCommand = `${installCommand} 2>advice || { grep 'restore it: update-alternatives' advice
  ${buildSelectConfigCommand()}; ${dpkgCommand} --configure zabra; }`;
/**
 * Deletes the /etc/zookeeper/conf symlink restored by `buildSelectConfigCommand`, because no package removes
 * it.
 */
const removeAlternativeCommand = "update-alternatives --remove zookeeper-conf /etc/zookeeper/conf_example";
const getStateAfterRemoval = (status: string): string => (status === "i" ? "c" : status);

/**
 * Returns the dpkg commands that the package dependencies allow in the given state, each with the resulting
 * state.
 */
function listTransitions([zabraStatus, zookeeperStatus, daemonStatus]: PackageState): [
  command: string,
  next: PackageState,
][] {
  const transitions: [isAllowed: boolean, command: string, next: PackageState][] = [
    [
      true,
      zookeeperStatus === "c" ? installWithRetryCommand : installCommand,
      `i${zookeeperStatus}${getStateAfterRemoval(daemonStatus)}`,
    ],
    [zabraStatus === "i", `${dpkgCommand} -r zabra`, `c${zookeeperStatus}${daemonStatus}`],
    [zabraStatus !== "n", `${dpkgCommand} -P zabra`, `n${zookeeperStatus}${daemonStatus}`],
    [
      zookeeperStatus !== "i",
      `${dpkgCommand} -i ${getDebianPackageFile("zookeeper")}`,
      `${zabraStatus}i${daemonStatus}`,
    ],
    [
      zookeeperStatus === "i" && daemonStatus !== "i",
      zabraStatus === "n" ? removeCommand : removeWithRetryCommand,
      `${zabraStatus}c${daemonStatus}`,
    ],
    [
      zookeeperStatus !== "n" && daemonStatus !== "i" && zabraStatus === "n",
      zookeeperStatus === "c" ? `${removeAlternativeCommand}; ${purgeCommand}` : purgeCommand,
      `nn${daemonStatus}`,
    ],
    [
      zookeeperStatus !== "n" && daemonStatus !== "i" && zabraStatus !== "n",
      `if ${purgeCommand}; then exit 1; fi`,
      zabraStatus + zookeeperStatus + daemonStatus,
    ],
    [
      zookeeperStatus === "i" && zabraStatus !== "i",
      `${dpkgCommand} -i ${getDebianPackageFile("zookeeperd")}`,
      `${zabraStatus}ii`,
    ],
    [daemonStatus === "i", `${dpkgCommand} -r zookeeperd`, `${zabraStatus}${zookeeperStatus}c`],
    [daemonStatus !== "n", `${dpkgCommand} -P zookeeperd`, `${zabraStatus}${zookeeperStatus}n`],
  ];
  return transitions.filter(([isAllowed]) => isAllowed).map(([, command, nextState]) => [command, nextState]);
}

/** Returns the test case name for a transition, or null if the transition does not involve Zabra. */
function getCaseName(state: PackageState, command: string, nextState: PackageState): string | null {
  if (state[0] === "n" && nextState[0] === "n") return null;
  // Leftover zookeeperd configuration files affect only commands on zookeeperd itself.
  return `${command.includes("zookeeperd") ? state : state.replace(/c$/, "n")} ${command}`;
}

/**
 * Returns the shortest sequence of commands that ends in an untested transition, or null if all transitions
 * have been tested.
 */
function findNextPath(
  startState: PackageState,
  coveredCases: ReadonlySet<string>,
): [string, PackageState][] | null {
  const paths = new Map<PackageState, [string, PackageState][]>([[startState, []]]);
  for (const [state, path] of paths)
    for (const [command, nextState] of listTransitions(state)) {
      const name = getCaseName(state, command, nextState);
      if (name !== null && !coveredCases.has(name)) return [...path, [command, nextState]];
      if (!paths.has(nextState)) paths.set(nextState, [...path, [command, nextState]]);
    }
  return null;
}

const packageStateCommand = packages
  .map((name) => `(dpkg-query -W -f '\${db:Status-Status}' ${name} 2>/dev/null || echo n) | head -c 1`)
  .join("; ");
const protectedStateCommand = "id zookeeper; cat /var/lib/zookeeper/mark /etc/zookeeper/conf/zoo.cfg";

/**
 * Runs every transition. The machine must have zookeeperd installed and Zabra's package at /root/light.deb.
 */
export async function runAllTransitions(machine: Machine): Promise<void> {
  const coveredCases = new Set<string>();
  let state = "nii";
  for (let path = findNextPath(state, coveredCases); path !== null; path = findNextPath(state, coveredCases))
    for (const [command, nextState] of path) {
      const step = `${state} ${command}`;
      const isProtected = state[0] !== "n" && nextState[0] !== "n";
      const protectedState = isProtected ? await machine.exec(protectedStateCommand) : "";
      await machine.exec(command);
      assert.equal(await machine.exec(packageStateCommand), nextState, step);
      if (isProtected) assert.equal(await machine.exec(protectedStateCommand), protectedState, step);
      if (nextState[0] === "i") await machine.exec("echo kept >/var/lib/zookeeper/mark");
      // zookeeperd's init script does not start the server unless $ZOOCFG exists.
      if (nextState[2] === "i") await machine.exec(`. /etc/zookeeper/conf/environment; test -f "$ZOOCFG"`);
      assert.equal(await machine.exec("find /etc/zookeeper -xtype l 2>/dev/null || :"), "", step);
      const name = getCaseName(state, command, nextState);
      if (name !== null) coveredCases.add(name);
      state = nextState;
    }
  assert.equal(coveredCases.size, 42, "expected 42 cases that involve Zabra in the reachable states");
}
