import type { Log } from "../../server/log/logger.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";

/**
 * Notifies systemd that the server is ready if the unit has Type=notify. Node cannot write to systemd's
 * notification socket, so this runs `systemd-notify`. Resolves when that process exits.
 */
export async function notifySystemd(log: Log, env: NodeJS.ProcessEnv = process.env): Promise<void> {
  if (!env["NOTIFY_SOCKET"]) return;
  const { spawn } = await import("node:child_process");
  const onFailure = (reason: string): void =>
    log.warn(
      `cannot notify systemd that the server is ready (${reason}); set Type=exec in the unit file, or ` +
        "install systemd-notify",
    );
  await new Promise<void>((resolve) => {
    const child = spawn("systemd-notify", ["--ready"], { env, stdio: "ignore" });
    child.on("error", (error) => {
      onFailure(getErrorMessage(error));
      resolve();
    });
    child.on("exit", (code) => {
      if (code !== 0) onFailure(`exit code ${code}`);
      resolve();
    });
  });
}
