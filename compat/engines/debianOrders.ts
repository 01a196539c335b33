import assert from "node:assert/strict";
import type { Machine } from "./machine.ts";

/* Runs every install, remove and purge that involves Zabra, from every reachable state of the packages. */

const packages = ["zabra", "zookeeper", "zookeeperd"];
/** One letter for each package, as in `dpkg -l`: installed, configuration files only, or not installed. */
type State = string;

const dpkg = "dpkg --force-unsafe-io --force-confold";
const debianFile = (name: string): string => `/var/cache/apt/archives/${name}_*.deb`;
const remove = `${dpkg} -r zookeeper`;
const purge = `${dpkg} -P zookeeper`;
/** Runs the command that the hook prints if it rejects the removal. */
export const removeAsAdvised = `${remove} 2>advice || { sed -n 's/^zabra: first[^:]*: //p' advice | sh; ${remove}; }`;
/** Restores the link that removing zookeeper deleted, as the installation advises. */
export const selectConfiguration = (directory = "/etc/zookeeper/conf_example"): string =>
  `update-alternatives --install /etc/zookeeper/conf zookeeper-conf ${directory} 50`;
const install = `${dpkg} -i light.deb`;
const installAsAdvised = `${install} 2>advice || { grep 'restore it: update-alternatives' advice
  ${selectConfiguration()}; ${dpkg} --configure zabra; }`;
/** If the administrator restored the link, the administrator must also delete it. */
const unselect = "update-alternatives --remove zookeeper-conf /etc/zookeeper/conf_example";
const unlessInstalled = (letter: string): string => (letter === "i" ? "c" : letter);

/** Returns the commands that the dependencies allow in a state, each with the resulting state. */
function listTransitions([zabra, zookeeper, daemon]: State): [command: string, next: State][] {
  const all: [isAllowed: boolean, command: string, next: State][] = [
    [true, zookeeper === "c" ? installAsAdvised : install, `i${zookeeper}${unlessInstalled(daemon)}`],
    [zabra === "i", `${dpkg} -r zabra`, `c${zookeeper}${daemon}`],
    [zabra !== "n", `${dpkg} -P zabra`, `n${zookeeper}${daemon}`],
    [zookeeper !== "i", `${dpkg} -i ${debianFile("zookeeper")}`, `${zabra}i${daemon}`],
    [zookeeper === "i" && daemon !== "i", zabra === "n" ? remove : removeAsAdvised, `${zabra}c${daemon}`],
    [
      zookeeper !== "n" && daemon !== "i" && zabra === "n",
      zookeeper === "c" ? `${unselect}; ${purge}` : purge,
      `nn${daemon}`,
    ],
    [
      zookeeper !== "n" && daemon !== "i" && zabra !== "n",
      `if ${purge}; then exit 1; fi`,
      zabra + zookeeper + daemon,
    ],
    [zookeeper === "i" && zabra !== "i", `${dpkg} -i ${debianFile("zookeeperd")}`, `${zabra}ii`],
    [daemon === "i", `${dpkg} -r zookeeperd`, `${zabra}${zookeeper}c`],
    [daemon !== "n", `${dpkg} -P zookeeperd`, `${zabra}${zookeeper}n`],
  ];
  return all.filter(([isAllowed]) => isAllowed).map(([, command, next]) => [command, next]);
}

/** Names the case that a transition tests, or returns null if it does not involve Zabra. */
function nameCase(state: State, command: string, next: State): string | null {
  if (state[0] === "n" && next[0] === "n") return null;
  // Leftover zookeeperd configuration files affect only commands on zookeeperd itself.
  return `${command.includes("zookeeperd") ? state : state.replace(/c$/, "n")} ${command}`;
}

/** Returns the shortest path to a transition that has not run yet, or null if all transitions have run. */
function findNextPath(from: State, done: ReadonlySet<string>): [string, State][] | null {
  const paths = new Map<State, [string, State][]>([[from, []]]);
  for (const [state, path] of paths)
    for (const [command, next] of listTransitions(state)) {
      const name = nameCase(state, command, next);
      if (name !== null && !done.has(name)) return [...path, [command, next]];
      if (!paths.has(next)) paths.set(next, [...path, [command, next]]);
    }
  return null;
}

const printState = packages
  .map((name) => `(dpkg-query -W -f '\${db:Status-Status}' ${name} 2>/dev/null || echo n) | head -c 1`)
  .join("; ");
const printProtected = "id zookeeper; cat /var/lib/zookeeper/mark /etc/zookeeper/conf/zoo.cfg";

/** The machine must have zookeeperd installed, and Zabra's package as /root/light.deb. */
export async function runAllOrders(machine: Machine): Promise<void> {
  const done = new Set<string>();
  let state = "nii";
  for (let path = findNextPath(state, done); path !== null; path = findNextPath(state, done))
    for (const [command, next] of path) {
      const step = `${state} ${command}`;
      const isProtected = state[0] !== "n" && next[0] !== "n";
      const before = isProtected ? await machine.type(printProtected) : "";
      await machine.type(command);
      assert.equal(await machine.type(printState), next, step);
      if (isProtected) assert.equal(await machine.type(printProtected), before, step);
      if (next[0] === "i") await machine.type("echo kept >/var/lib/zookeeper/mark");
      // Without this file, the init script starts nothing.
      if (next[2] === "i") await machine.type(`. /etc/zookeeper/conf/environment; test -f "$ZOOCFG"`);
      assert.equal(await machine.type("find /etc/zookeeper -xtype l 2>/dev/null || :"), "", step);
      const name = nameCase(state, command, next);
      if (name !== null) done.add(name);
      state = next;
    }
  assert.equal(done.size, 42, "the reachable states have 42 cases that involve Zabra");
}
