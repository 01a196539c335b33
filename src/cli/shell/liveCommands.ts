import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BadVersionError } from "../../client/zooKeeperErrors.ts";
import { errorText } from "../../core/thrown.ts";
import type { CliCommand } from "./cliCommand.ts";
import { CliError } from "./cliError.ts";
import { eventSentence } from "./cliWatches.ts";

const lineEnd = 10;
const fileNameMax = 100;
const defaultEditor = process.platform === "win32" ? "notepad" : "vi";

const watch: CliCommand = {
  usage: "path # prints what happens there and below until Ctrl-C",
  argsMin: 1,
  argsMax: 1,
  async run({ session, output, signal }, { args: [path] }) {
    const client = await session.client();
    client.full(path);
    const events = client.zk.watch(path, { recursive: true });
    if (output.isPerson) output.line(`watching ${path}; Ctrl-C stops it`);
    const stop = (): void => void events.return();
    signal.addEventListener("abort", stop, { once: true });
    try {
      for await (const event of events)
        output.showPainted(event, () => {
          const time = output.paint("dim", new Date().toTimeString().slice(0, 8));
          return `${time} ${output.paint(null, eventSentence(event))}`;
        });
    } finally {
      signal.removeEventListener("abort", stop);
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
      code === 0 ? resolve() : reject(new CliError(`${editor} has failed, so nothing was written`)),
    );
  });
}

const edit: CliCommand = {
  usage: "path # in $EDITOR",
  argsMin: 1,
  argsMax: 1,
  async run({ session, output, lendTerminal }, { args: [path] }) {
    const client = await session.client();
    const { data, stat } = await client.getData(path);
    const text = Buffer.from(data ?? new Uint8Array(0));
    if (Buffer.compare(Buffer.from(text.toString()), text) !== 0)
      throw new CliError(`${path} holds bytes that are no text; use get -b and set -b`);
    const folder = mkdtempSync(join(tmpdir(), "zabra-edit-"));
    // Keep the end of the name, because the editor may detect the file type from it. Znode names can exceed
    // the file name length limit.
    const name = path.slice(path.lastIndexOf("/") + 1).replaceAll(/[^\w.-]/g, "_");
    const file = join(folder, name.slice(-fileNameMax) || "root");
    let isKept = false;
    try {
      writeFileSync(file, text, { mode: 0o600 });
      const editor = process.env["VISUAL"] ?? process.env["EDITOR"] ?? defaultEditor;
      await lendTerminal(() => runEditor(editor, file));
      // Read raw bytes, because the editor may save the file in an encoding other than UTF-8.
      const edited = readFileSync(file);
      // Strip the trailing newline that editors add.
      const isEnded = text.at(-1) !== lineEnd && edited.at(-1) === lineEnd;
      const next = isEnded ? edited.subarray(0, -1) : edited;
      if (next.equals(text)) return output.line("nothing has changed");
      await client.zk.set(path, next, { version: stat.version }).catch((error: unknown) => {
        isKept = true;
        const cause =
          error instanceof BadVersionError
            ? "it was changed meanwhile, so nothing was written"
            : errorText(error);
        throw new CliError(`${path}: ${cause}; your text is in ${file}`);
      });
      output.line(`${path} has the new text`);
    } finally {
      if (!isKept) rmSync(folder, { recursive: true, force: true });
    }
  },
};

export const liveCommands: Readonly<Record<string, CliCommand>> = { watch, edit };
