import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { printTotals } from "../../../test/harness/results.ts";
import { Campaign } from "./campaign.ts";
import { parseOptions } from "./options.ts";

const options = parseOptions(process.argv);
const tempDir = mkdtempSync(join(tmpdir(), "zabra-diff-"));
const print = (text: string): void => void process.stdout.write(`${text}\n`);
const campaign = new Campaign(options, tempDir, print);
const startMs = Date.now();
print(`seed ${options.seed}`);
await campaign.run();
const elapsedSeconds = (Date.now() - startMs) / 1000;
print(
  `${campaign.requestCount} requests in ${elapsedSeconds.toFixed(0)} s ` +
    `(${(campaign.requestCount / elapsedSeconds).toFixed(0)} per second)`,
);
if (campaign.unconfirmed > 0) print(`${campaign.unconfirmed} differences could not be reproduced`);
const exitCode = printTotals(campaign);
if (campaign.failed === 0) rmSync(tempDir, { recursive: true });
else print(`server directories: ${tempDir}`);
process.exit(exitCode);
