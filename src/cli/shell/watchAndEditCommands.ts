import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BadVersionError } from "../../client/errors.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import type { ShellCommand } from "./commandParser.ts";
import { CliError } from "./errors.ts";
import { describeEvent } from "./session.ts";

const newlineByte = 10;
const maxFileNameLength = 100;
const defaultEditor = process.platform === "win32" ? "notepad" : "vi";

const watchCommand: ShellCommand = {
  usage: "path # print changes to a subtree until interrupted with Ctrl-C",
  minArgs: 1,
  maxArgs: 1,
  async run({ session, output, signal }, { args: [path] }) {
    const client = await session.getClient();
    client.toServerPath(path);
    const events = client.zk.watch(path, { recursive: true });
    if (output.isInteractive) output.printLine(`watching ${path}; press Ctrl-C to stop`);
    const onAbort = (): void => void events.return();
    signal.addEventListener("abort", onAbort, { once: true });
    try {
      for await (const event of events)
        output.printStyledResult(event, () => {
          const time = output.colorize("dim", new Date().toTimeString().slice(0, 8));
          return `${time} ${output.colorize(null, describeEvent(event))}`;
        });
    } finally {
      signal.removeEventListener("abort", onAbort);
    }
  },
};

/** Opens a file in the editor. Resolves when the editor exits. */
function runEditor(editor: string, file: string): Promise<void> {
  return new Promise((resolve, reject) => {
    // Use a shell, because the editor command may include options, as in `code --wait`.
    const child =
      process.platform === "win32"
        ? spawn(`${editor} "${file}"`, { shell: true, stdio: "inherit" })
        : spawn("/bin/sh", ["-c", `${editor} "$1"`, "sh", file], { stdio: "inherit" });
    child.on("error", reject);
    child.on("exit", (code) =>
      code === 0 ? resolve() : reject(new CliError(`${editor} exited with an error, so nothing was written`)),
    );
  });
}

const editCommand: ShellCommand = {
  usage: "path # edit a znode's data in $EDITOR",
  minArgs: 1,
  maxArgs: 1,
  async run({ session, output, withExclusiveTerminal }, { args: [path] }) {
    const client = await session.getClient();
    const { data, stat } = await client.getData(path);
    const originalData = Buffer.from(data ?? new Uint8Array(0));
    if (Buffer.compare(Buffer.from(originalData.toString()), originalData) !== 0)
      throw new CliError(`${path} contains binary data; use get -b and set -b`);
    const tempDir = mkdtempSync(join(tmpdir(), "zabra-edit-"));
    // Znode names can exceed the file name length limit. Truncate from the start, because the editor may
    // detect the file type from the extension.
    const name = path.slice(path.lastIndexOf("/") + 1).replaceAll(/[^\w.-]/g, "_");
    const file = join(tempDir, name.slice(-maxFileNameLength) || "root");
    let shouldKeepFile = false;
    try {
      writeFileSync(file, originalData, { mode: 0o600 });
      const editor = process.env["VISUAL"] ?? process.env["EDITOR"] ?? defaultEditor;
      await withExclusiveTerminal(() => runEditor(editor, file));
      // Read raw bytes, because the editor may save the file in an encoding other than UTF-8.
      const editedData = readFileSync(file);
      // Strip the trailing newline that editors add.
      const hasAddedNewline = originalData.at(-1) !== newlineByte && editedData.at(-1) === newlineByte;
      const newData = hasAddedNewline ? editedData.subarray(0, -1) : editedData;
      if (newData.equals(originalData)) return output.printLine("no changes");
      await client.zk.set(path, newData, { version: stat.version }).catch((error: unknown) => {
        shouldKeepFile = true;
        const reason =
          error instanceof BadVersionError
            ? "the znode was modified concurrently, so nothing was written"
            : getErrorMessage(error);
        throw new CliError(`${path}: ${reason}; your changes are saved in ${file}`);
      });
      output.printLine(`updated ${path}`);
    } finally {
      if (!shouldKeepFile) rmSync(tempDir, { recursive: true, force: true });
    }
  },
};

export const interactiveCommands: Readonly<Record<string, ShellCommand>> = {
  watch: watchCommand,
  edit: editCommand,
};
