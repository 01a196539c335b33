import { randomBytes } from "node:crypto";
import { existsSync, rmSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { connect, createServer, type Server } from "node:net";
import { join } from "node:path";
import { ownIdentity } from "./folderOwner.ts";
import { delay } from "../../node/realTime.ts";

/** Prefix of the socket files. ZooKeeper ignores them, and the shell glob `*` does not match them. */
const prefix = ".zabra-lock-";
/**
 * Maximum portable socket path length. The limit is 108 bytes on Linux and 104 on macOS, minus the
 * terminating NUL.
 */
const pathBytesMax = 103;
const lookAgainMs = 10;
/** Maximum number of attempts while other servers are starting. This is far more than necessary. */
const looksMax = 200;

/** An open directory. */
export interface OpenFolder {
  /** Path with symlinks resolved. */
  readonly path: string;
  /** Null on Windows. */
  readonly descriptor: number | null;
}

/** Responses from the other sockets in a directory. */
interface Others {
  /** The response of a server that holds, or may hold, the directory. Null if there is no such server. */
  readonly heldBy: string | null;
  readonly starting: readonly string[];
  readonly ownerless: readonly string[];
}

/**
 * Locks a directory by listening on a socket file in it. The kernel finds the listener by the file's inode,
 * so the lock is visible to a server in another container, even one with its own network namespace. The
 * socket file of a killed process refuses connections.
 *
 * A starting server first listens on its own socket file and then queries all other socket files. It acquires
 * the lock if none responds. If two servers start concurrently, the later one always finds the earlier one.
 * If both find each other, the one with the smaller file name wins.
 */
export class FolderSocket {
  readonly #folder: OpenFolder;
  readonly #name = `${prefix}${randomBytes(8).toString("hex")}`;
  #server: Server | null = null;
  #isHeld = false;

  private constructor(folder: OpenFolder) {
    this.#folder = folder;
  }

  /**
   * Returns the identity sent by the owner of a socket file in the directory (see `parseOwner`), or null if
   * there is no owner.
   */
  static async heldBy(folder: OpenFolder): Promise<string | null> {
    return (await new FolderSocket(folder).#askOthers()).heldBy;
  }

  /**
   * Acquires the lock. Returns null if another server holds it. Rejects if a socket cannot be created in the
   * directory.
   */
  static async take(folder: OpenFolder): Promise<FolderSocket | null> {
    let own = await FolderSocket.#listening(folder);
    for (let look = 1; look <= looksMax; look++) {
      const others = await own.#askOthers();
      if (others.heldBy !== null) break;
      // The file is missing if another server removed it as stale and has since exited.
      const isThere = existsSync(own.#file(own.#name));
      if (isThere && others.starting.length === 0) {
        own.#hold(others.ownerless);
        return own;
      }
      if (isThere && others.starting.every((name) => own.#name < name)) {
        await delay(lookAgainMs);
        continue;
      }
      own.release();
      await delay(3 * lookAgainMs);
      own = await FolderSocket.#listening(folder);
    }
    own.release();
    return null;
  }

  static async #listening(folder: OpenFolder): Promise<FolderSocket> {
    const made = new FolderSocket(folder);
    made.#server = await listenLocally(made.#address(made.#name), () =>
      made.#isHeld ? JSON.stringify(ownIdentity()) : "starting",
    );
    return made;
  }

  #hold(ownerless: readonly string[]): void {
    this.#isHeld = true;
    for (const name of ownerless) rmSync(this.#file(name), { force: true });
  }

  async #askOthers(): Promise<Others> {
    const starting: string[] = [];
    const ownerless: string[] = [];
    for (const name of await readdir(this.#folder.path)) {
      if (!name.startsWith(prefix) || name === this.#name) continue;
      const answer = await askLocally(this.#address(name));
      if (answer === null) ownerless.push(name);
      else if (answer === "starting") starting.push(name);
      else return { heldBy: answer, starting, ownerless };
    }
    return { heldBy: null, starting, ownerless };
  }

  #file(name: string): string {
    return join(this.#folder.path, name);
  }

  /** Returns the path to bind or connect to. Socket paths have a much lower length limit than file paths. */
  #address(name: string): string {
    const { path, descriptor } = this.#folder;
    if (Buffer.byteLength(join(path, name)) <= pathBytesMax) return join(path, name);
    if (process.platform !== "linux" || descriptor === null)
      throw new Error("its path is too long for a socket");
    return `/proc/self/fd/${descriptor}/${name}`;
  }

  /** Releases the lock and deletes the socket file. The directory must still be open. */
  release(): void {
    this.#server?.close();
    this.#server = null;
  }
}

/**
 * Response timeout. A process that does not respond, such as a suspended one, still counts as the socket's
 * owner.
 */
const answerMsMax = 1000;
const silent = "silent";
/** Connection errors that only occur for a socket without an owner. */
const ownerless = new Set(["ECONNREFUSED", "ENOENT", "ENOTSOCK"]);
/**
 * Maximum number of attempts if the owner closes the connection without responding, as it does when exiting.
 */
const asksMax = 3;

/**
 * Listens on a local socket, identified by file path or name, and sends `answer` to each client. The kernel
 * releases the socket regardless of how the process exits. Does not keep the process alive. Rejects with the
 * errors of `net.Server`.
 */
export function listenLocally(path: string, answer: () => string): Promise<Server> {
  const server = createServer((socket) => {
    socket.on("error", () => undefined);
    socket.end(answer());
  });
  server.unref();
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    // Any user may connect to a socket file, because the second server may run as another user.
    const isForAll = path.startsWith("/");
    // Exclusive, because workers of a cluster would otherwise share the socket.
    server.listen({ path, exclusive: true, readableAll: isForAll, writableAll: isForAll }, () => {
      server.off("error", reject);
      // If accepting a connection fails, the client sees an owner that does not respond.
      server.on("error", () => undefined);
      resolve(server);
    });
  });
}

/**
 * Returns the response of a socket's owner, which may be empty or "silent". Returns null if the socket has no
 * owner.
 */
export async function askLocally(path: string): Promise<string | null> {
  for (let asked = 1; ; asked++) {
    const answer = await askOnce(path);
    if (answer !== "" || asked === asksMax) return answer;
  }
}

function askOnce(path: string): Promise<string | null> {
  return new Promise((resolve) => {
    const socket = connect(path);
    let answer = "";
    socket.setEncoding("utf8");
    socket.setTimeout(answerMsMax, () => {
      answer = silent;
      socket.destroy();
    });
    socket.on("data", (text: string) => (answer += text));
    socket.on("error", (error) => {
      if ("code" in error && ownerless.has(String(error.code))) resolve(null);
    });
    socket.on("close", () => resolve(answer));
  });
}
