import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { ExitCode } from "../../util/exitCodes.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ArgumentsOf } from "../arguments/commandTable.ts";
import { stopSignals } from "../signals.ts";
import { EnsembleTarget } from "./ensembleTarget.ts";
import { GatewayServer } from "./gatewayServer.ts";
import { parseConsoleOptions } from "./options.ts";

/**
 * Runs `zabra console`, which serves the web console for the given ensembles until it receives a signal.
 * Resolves with the exit code.
 */
export async function runConsole(args: ArgumentsOf<"console">): Promise<number> {
  // Ignore EPIPE, because a consumer such as `| head` may close the pipe after reading the URL.
  process.stdout.on("error", () => undefined);
  try {
    const { port, isReadOnly, ensembles: ensembleOptions } = parseConsoleOptions(args);
    const ensembles = ensembleOptions.map((options) => new EnsembleTarget(options));
    const gateway = new GatewayServer(ensembles, isReadOnly);
    const url = await gateway.listen(port);
    try {
      await checkEnsembles(ensembles);
      const stopPromise = new Promise((resolve) =>
        stopSignals.forEach((signal) => process.once(signal, resolve)),
      );
      process.stdout.write(`console: ${url}\n`);
      await stopPromise;
    } finally {
      gateway.close();
    }
    return ExitCode.EXECUTION_FINISHED;
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    printWarning(error.message);
    return error.exitCode;
  }
}

/**
 * Checks that the ensembles are reachable. An outage only causes a warning, because the console is most
 * useful during an outage. Rejects with a `ZabraError` if no server responds at all, or if an ensemble
 * rejects the session permanently.
 */
async function checkEnsembles(ensembles: readonly EnsembleTarget[]): Promise<void> {
  const outages = (await Promise.all(ensembles.map((ensemble) => ensemble.check()))).filter(
    (result) => result !== null,
  );
  if (outages.length === ensembles.length && !outages.some(({ isReachable }) => isReachable))
    throw new ZabraError(outages.map(({ reason }) => reason).join(". "), "", { code: "FAILED" });
  for (const { reason } of outages)
    printWarning(`${reason}. The console will show the server status and keep retrying`);
}

function printWarning(text: string): void {
  process.stderr.write(`zabra console: ${escapeInvisible(text)}\n`);
}
