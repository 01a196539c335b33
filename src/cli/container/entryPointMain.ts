import "../launch/ignoreDebugSignal.ts";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { dataFileMode } from "../../node/fileAccess.ts";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { readOptionalFile } from "./configFile.ts";
import { planDirectStart } from "./directStart.ts";
import { parseMountInfo, type ContainerFiles } from "./mounts.ts";
import {
  dropPrivileges,
  explainPermissionError,
  findReasonToStayRoot,
  runFileOperation,
  tryChangeOwner,
} from "./privileges.ts";
import { planStart } from "./startPlan.ts";
import { findReplacedImage } from "./variants.ts";

/*
 * The program behind deploy/docker-entrypoint.sh. Its arguments are the container's command. It prepares the
 * files, and prints the shell commands that the entry point evaluates before it runs that command.
 * With `--defaults <script> <zoo.cfg>`, it only prints the image's default options; see directStart.ts.
 */

/** Matches the start scripts of other images, which run the entry point again (deploy/image-commands.sh). */
const startScript =
  /\/etc\/confluent\/docker\/run|\/opt\/bitnami\/scripts\/(zookeeper\/)?run\.sh|^\/run\.sh$|start-zk\.sh/;

const passwordSetting = /^[^#\n=]*(password|superDigest)\s*=/im;

function readContainerFiles(): ContainerFiles {
  const variantImage = findReplacedImage(process.env["ZABRA_IMAGE_VARIANT"]);
  return parseMountInfo(readOptionalFile("/proc/self/mountinfo") ?? "", variantImage);
}

function formatDefaults([scriptPath, configPath]: readonly string[]): string {
  const { options, warnings } = planDirectStart(process.env, readContainerFiles(), scriptPath, configPath);
  for (const warning of warnings) printLine(`warning: ${warning}`);
  return options.join(" ");
}

function prepareContainer(command: readonly string[]): string[] {
  // The command can export more variables before it calls the start script.
  if (command.some((arg) => startScript.test(arg))) return [];
  const plan = planStart(process.env, readContainerFiles(), command[0] === "zkServer.sh");
  for (const warning of plan.warnings) printLine(`warning: ${warning}`);
  for (const note of plan.notes) printLine(`note: ${note}`);
  for (const dir of [...plan.dirs, ...plan.files.map(({ path }) => dirname(path))])
    runFileOperation(`create ${dir}`, () => mkdirSync(dir, { recursive: true }));
  const lines = Object.entries(plan.exports).map(([name, value]) =>
    value === undefined ? `unset ${name}` : `export ${name}=${quoteShellArg(value)}`,
  );
  if (command[0] === "zkServer.sh" && process.getuid?.() === 0) {
    const reason = findReasonToStayRoot(plan);
    if (reason === null) {
      dropPrivileges(plan);
      const groupOption = plan.user.gid === 0 ? "--clear-groups" : "--init-groups";
      lines.push(`set -- setpriv --reuid=${plan.user.uid} --regid=${plan.user.gid} ${groupOption} "$@"`);
    } else process.stderr.write(`warning: the server runs as root, because ${reason}\n`);
  }
  for (const { path, contents, isSecret = false } of plan.files)
    runFileOperation(
      `write ${path}`,
      () => {
        // An earlier run of the entry point can have written the file as root.
        rmSync(path, { force: true });
        const hasPassword = passwordSetting.test(contents.toString("latin1"));
        writeFileSync(path, contents, { mode: isSecret ? 0o600 : hasPassword ? dataFileMode : 0o666 });
        // The command can still change to the server's user.
        if (hasPassword && process.getuid?.() === 0) tryChangeOwner(path, { ...plan.user, gid: 0 });
      },
      plan.dirs.includes(dirname(path)) ? undefined : dirname(path),
    );
  return lines;
}

try {
  const args = process.argv.slice(2);
  process.stdout.write(
    args[0] === "--defaults" ? formatDefaults(args.slice(1)) : prepareContainer(args).join("\n"),
  );
} catch (error) {
  if (!(error instanceof ZabraError)) throw error;
  printLine(explainPermissionError(error).message);
  process.exitCode = error.exitCode;
}

/** Prints a message that may quote the configuration. */
function printLine(message: string): void {
  process.stderr.write(`${escapeInvisible(message, "\n")}\n`);
}
