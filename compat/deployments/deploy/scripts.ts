// Runs ZooKeeper's shell scripts and ours in the same situations, and compares the exit codes and the output
// that watchdogs and init scripts look for.
//
//   npx tsx compat/deployments/deploy/scripts.ts <directory>             contains bin and lib of a ZooKeeper release
//   npx tsx compat/deployments/deploy/scripts.ts <directory> --record    also saves ZooKeeper's results for `npm test`
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { printTotals } from "../../../test/harness/results.ts";
import { runScriptSteps } from "../../../test/harness/scriptSteps.ts";
import { repoRoot } from "../../harness/paths.ts";

const [releaseDir = "", option] = process.argv.slice(2);
if (!existsSync(join(releaseDir, "bin", "zkEnv.sh"))) {
  process.stdout.write(
    "specify the directory of an extracted ZooKeeper release, which contains bin/zkServer.sh and lib\n",
  );
  process.exit(2);
}

void compareScripts().then((code) => process.exit(code));

async function compareScripts(): Promise<number> {
  const apacheResults = await runScriptSteps(releaseDir);
  const zabraResults = await runScriptSteps(join(repoRoot, "dist"));
  if (option === "--record")
    writeFileSync(join(repoRoot, "test/golden/scripts.json"), `${JSON.stringify(apacheResults, null, 2)}\n`);
  const steps = Object.keys(apacheResults);
  const differingSteps = steps.filter(
    (step) => apacheResults[step].join("\n") !== zabraResults[step].join("\n"),
  );
  for (const step of differingSteps)
    process.stdout.write(
      `${step}\n  ZooKeeper ${apacheResults[step].join("\n            ")}\n  Zabra     ` +
        `${zabraResults[step].join("\n            ")}\n`,
    );
  return printTotals({ passed: steps.length - differingSteps.length, failed: differingSteps.length });
}
