// Presents the certificates of test/tls/certificateTable.ts to the client, AdminServer, election and quorum
// ports of ZooKeeper, and compares its decisions with the table, which `npm test` checks against Zabra.
//   npx tsx compat/comparisons/certificates.ts
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { printTotals, recordResult, report } from "../../test/harness/results.ts";
import {
  crlSettings,
  getExpectedOutcome,
  states,
  TestPki,
  type CrlSetting,
  type State,
} from "../../test/tls/certificateTable.ts";
import type { EntryPoint } from "../../test/tls/entryPoints.ts";
import { Ensemble } from "../harness/ensemble.ts";
import { repoRoot } from "../harness/paths.ts";
import { allocatePort } from "../harness/server.ts";

/** If ZooKeeper deliberately decides the opposite, returns the text in docs/differences.md that says so. */
function findDifference(
  state: State,
  crlSetting: CrlSetting,
  entryPoint: EntryPoint,
  apacheOutcome: string | undefined,
): string | undefined {
  if (state === "under an expired root") return "An expired CA in a trust store is not trusted";
  if (entryPoint === "admin") {
    if (crlSetting === "ssl.quorum.crl" && state.includes("revoked")) return "also apply to the AdminServer";
    // Java sometimes does a full handshake instead of resuming, and then decides as Zabra does.
    if (state === "resumed after its issuer was renewed" && apacheOutcome === "rejected")
      return "checks the session's original chain";
  } else if (entryPoint !== "client" && apacheOutcome === "resumed" && /^resumed .* expired$/.test(state))
    return "resumes sessions even after a certificate has expired";
  return undefined;
}

const manual = readFileSync(join(repoRoot, "docs/differences.md"), "utf8");

async function compare(crlSetting: CrlSetting): Promise<void> {
  const pki = new TestPki();
  const ensemble = await Ensemble.create(["apache", "apache"], {
    hasAdminServer: true,
    settings: {
      ...(await pki.start(crlSetting)),
      tickTime: 2000,
      secureClientPortAddress: "127.0.0.1",
      serverCnxnFactory: "org.apache.zookeeper.server.NettyServerCnxnFactory",
    },
  });
  try {
    for (const member of ensemble.members) member.settings["secureClientPort"] = await allocatePort();
    await ensemble.launch();
    const leader = await ensemble.waitUntilFormed();
    const targets: [EntryPoint, number][] = [
      ["client", Number(leader.settings["secureClientPort"])],
      ["admin", leader.adminPort],
      ["election", leader.electionPort],
      ["quorum", leader.quorumPort],
    ];
    const outcomes = await pki.collectOutcomes(targets);
    for (const state of states)
      for (const [i, [entryPoint]] of targets.entries()) {
        const [zabra, apache] = [getExpectedOutcome(state, crlSetting, entryPoint), outcomes.get(state)?.[i]];
        const isSame = (zabra === "rejected") === (apache === "rejected");
        const difference = findDifference(state, crlSetting, entryPoint, apache);
        const isOk =
          apache !== undefined &&
          (difference === undefined ? isSame : !isSame && manual.includes(difference));
        if (isOk && zabra === apache) recordResult(true);
        else report(isOk, `${crlSetting}, ${entryPoint}, ${state}: Zabra ${zabra}, ZooKeeper ${apache}`);
      }
  } finally {
    await ensemble.destroy();
    pki.close();
  }
}

for (const crlSetting of crlSettings) await compare(crlSetting);
process.exitCode = printTotals();
