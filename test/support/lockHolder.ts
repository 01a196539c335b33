// Locks the directory given as an argument, prints the result, and holds the lock until stdin ends.
import { FolderLock } from "../../src/server/disk/folderLock.ts";

const say = (text: string): void => void process.stdout.write(`${text}\n`);

try {
  const lock = await FolderLock.take([process.argv[2]], (message) => say(`warning: ${message}`));
  say("held");
  process.stdin.resume().on("end", () => {
    lock.release();
    process.exit(0);
  });
} catch (error) {
  say(error instanceof Error ? error.message : String(error));
}
