import { spawn, type SpawnOptions } from "node:child_process";
import { once } from "node:events";

/** Output capture stops once this many characters have been collected. */
const maxCapturedChars = 1024 * 1024;

/**
 * The context in which a command runs. `prefix` holds the arguments that run the command on another simulated
 * host.
 */
type ShellContext = Pick<SpawnOptions, "cwd" | "env" | "timeout"> & { readonly prefix?: readonly string[] };

/**
 * Runs a script in bash and resolves with its stdout. If a command fails, rejects with an error that includes
 * the output. Long output is truncated.
 */
export async function runScript(script: string, { prefix = [], ...context }: ShellContext): Promise<string> {
  // Stdin is a socket, so without --norc bash would read ~/.bashrc and change PATH.
  const [program, ...args] = [...prefix, "bash", "--norc", "-c", `set -e -o pipefail\n${script}`];
  const child = spawn(program, args, { timeout: 60_000, ...context });
  const output = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const)
    child[name].on("data", (chunk: Buffer) => {
      if (output[name].length < maxCapturedChars) output[name] += String(chunk);
    });
  const [code, signal] = (await once(child, "close")) as [number | null, NodeJS.Signals | null];
  if (code === 0) return output.stdout;
  throw new Error(`exit code ${code ?? signal}: ${output.stderr}${output.stdout}`.slice(0, 2000));
}

/**
 * Resolves once the host's AdminServer accepts connections. The AdminServer port opens shortly after the
 * server starts serving clients.
 */
export async function waitForAdminServer(host: string, context: ShellContext): Promise<void> {
  await runScript(`until (exec 3<>/dev/tcp/${host}/8080) 2>/dev/null; do sleep 0.05; done`, context);
}
