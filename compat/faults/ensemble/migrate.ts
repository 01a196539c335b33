/**
 * Migrates a running ensemble from an older ZooKeeper version to Zabra and back while clients write. Voters
 * and observers are replaced one at a time and keep their data directories. After each step, all members must
 * have the same tree with every acknowledged write, and every session must be alive. This includes the
 * session of a third-party client, which is always connected to the server being stopped.
 *
 * --reconfig stores the membership in dynamic configuration files and changes the last member's role midway
 * through each migration. --service runs the members as in serviceSetup.ts and migrates the leader last.
 * Adding --light replaces the steady traffic with occasional writes.
 *
 *   npm run compat:migrate -- [--voters 3] [--observers 0] [--from apache-3.8.4] [--to apache]
 *     [--reconfig] [--seed N] [--verbose] [--service [--light]]
 */
import { rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { fail, pass, printTotals, totals } from "../../../test/harness/results.ts";
import { Ensemble, type Member } from "../../harness/ensemble.ts";
import { createSeededRandom, VerifiedLoad } from "../../harness/load.ts";
import { reconfigureWithRetry, waitForSameConfig } from "../../harness/reconfig.ts";
import { migrationSettings } from "../../harness/server.ts";
import { ThirdPartyClient } from "../../harness/thirdPartyClient.ts";
import { ServiceSetup } from "./serviceSetup.ts";

const { values } = parseArgs({
  options: {
    voters: { type: "string", default: "3" },
    observers: { type: "string", default: "0" },
    from: { type: "string", default: "apache-3.8.4" },
    to: { type: "string" },
    reconfig: { type: "boolean", default: false },
    service: { type: "boolean", default: false },
    light: { type: "boolean", default: false },
    seed: { type: "string", default: "1" },
    verbose: { type: "boolean", default: false },
  },
});
if (!values.service && values.light) throw new Error("--light requires --service");
const voterCount = Number(values.voters);
const memberCount = voterCount + Number(values.observers);
const ensemble = await Ensemble.create(Array<string>(memberCount).fill(values.from), {
  settings: {
    ...migrationSettings,
    ...(values.reconfig && { reconfigEnabled: true }),
    ...(values.service && ServiceSetup.settings),
  },
});
const { dir, members } = ensemble;
const log = (message: string): void => void (values.verbose && process.stdout.write(`${message}\n`));
const load = new VerifiedLoad(members, createSeededRandom(Number(values.seed)), log);
const client = new ThirdPartyClient(members, 6_000);
const serviceSetup = values.service ? new ServiceSetup(members) : null;
load.hasAsciiJvms = values.service;
for (const member of members.slice(voterCount)) member.role = "observer";

async function runStep(name: string, run: () => Promise<void>): Promise<void> {
  if (totals.failed > 0) return;
  try {
    await client.assertSurvives(() =>
      serviceSetup !== null && values.light
        ? serviceSetup.runWhileWritingLightly(run)
        : load.runWhileWriting(run),
    );
    await serviceSetup?.verify();
    if (values.reconfig) await waitForSameConfig(members);
    const { leader } = await ensemble.getRoles();
    const kinds = members.map(({ kind }) => kind).join(" ");
    pass(`${name} (leader: ${leader?.kind ?? "none"}; members: ${kinds})`);
  } catch (error) {
    fail(error, `${name}: `, `\ndata directory retained: ${dir}`);
  }
}

/** Performs a rolling restart in which each server comes back as the given implementation. */
async function migrateTo(kind: string): Promise<void> {
  const lastMember = serviceSetup === null ? undefined : (await ensemble.getRoles()).leader;
  for (const member of members.toSorted((a, b) => Number(a === lastMember) - Number(b === lastMember))) {
    await runStep(`server ${member.sid} restarts as ${kind}`, async () => {
      await client.moveTo(member);
      await member.stop();
      member.kind = kind;
      await member.start();
      await sleep(300);
    });
    if (values.reconfig && member.sid === 2) await changeRole(members[memberCount - 1]);
  }
}

async function changeRole(member: Member): Promise<void> {
  const isObserver = member.role === "observer";
  await runStep(`server ${member.sid} becomes ${isObserver ? "a voter" : "an observer"}`, async () => {
    member.role = isObserver ? "participant" : "observer";
    await reconfigureWithRetry(() => members[0], { joining: member.formatServerLine() }, log);
  });
}

try {
  await ensemble.start();
  await serviceSetup?.seed();
  await migrateTo("zabra");
  await migrateTo(values.to ?? values.from);
} finally {
  await ensemble.kill();
}
process.stdout.write(
  `${load.ackedCount + (serviceSetup?.ackedCount ?? 0)} writes acknowledged; the third-party client ` +
    `connected ${client.connectedCount} times\n`,
);
if (totals.failed === 0) rmSync(dir, { recursive: true, force: true });
process.exit(printTotals());
