import { spawn, type SpawnOptions } from "node:child_process";
import { once } from "node:events";

/** Output is captured up to and including the chunk that reaches this length. */
const keptUnitsMin = 1024 * 1024;

/**
 * The context in which a command runs. `prefix` holds the arguments that run the command on another simulated
 * host.
 */
type Place = Pick<SpawnOptions, "cwd" | "env" | "timeout"> & { readonly prefix?: readonly string[] };

/**
 * Runs a script in bash and resolves with its stdout. If a command fails, rejects with an error that includes
 * the output. Long output is truncated.
 */
export async function typeIn(script: string, { prefix = [], ...place }: Place): Promise<string> {
  // Stdin is a socket, so without --norc bash would read ~/.bashrc and change PATH.
  const [program, ...words] = [...prefix, "bash", "--norc", "-c", `set -e -o pipefail\n${script}`];
  const child = spawn(program, words, { timeout: 60_000, ...place });
  const kept = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const)
    child[name].on("data", (chunk: Buffer) => {
      if (kept[name].length < keptUnitsMin) kept[name] += String(chunk);
    });
  const [code, signal] = (await once(child, "close")) as [number | null, NodeJS.Signals | null];
  if (code === 0) return kept.stdout;
  throw new Error(`exit code ${code ?? signal}: ${kept.stderr}${kept.stdout}`.slice(0, 2000));
}

/**
 * Resolves once the host's AdminServer accepts connections. Its port opens shortly after the server starts
 * serving clients.
 */
export async function adminServerOf(host: string, place: Place): Promise<void> {
  await typeIn(`until (exec 3<>/dev/tcp/${host}/8080) 2>/dev/null; do sleep 0.05; done`, place);
}
