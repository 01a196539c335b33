import { mkdtempSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "../../test/support/freePorts.ts";
import { createBody, RawClient, text } from "../../test/support/rawClient.ts";
import { Place } from "../ensemble/members.ts";
import { Launched } from "../folders/launched.ts";

const createType = 1;
const existsType = 3;
const syncType = 9;
/** The ACL on `/` grants all permissions to everyone, so any credentials are allowed to restore. */
const login = { Authorization: "digest operator:secret" };
/** Directory for all files written by a run. It is deleted when the run ends. */
export const parent = mkdtempSync(join(tmpdir(), "zabra-restore-"));
/**
 * If FIRST_PORT is set, ports are assigned consecutively from that number instead of being arbitrary free
 * ports.
 */
let nextPort = Number(process.env["FIRST_PORT"] ?? 0);

async function port(): Promise<number> {
  return nextPort === 0 ? freePort() : nextPort++;
}

/** Creates a directory with a `data` subdirectory. */
export async function folderFor(name: string): Promise<string> {
  const folder = join(parent, name);
  await mkdir(join(folder, "data"), { recursive: true });
  return folder;
}

/** Creates znodes using a new session. */
export async function create(clientPort: number, ...paths: readonly string[]): Promise<void> {
  const client = await RawClient.open(clientPort);
  if (!(await client.connect())) throw new Error("no session");
  for (const path of paths) {
    const { err } = await client.ask(1, createType, createBody(path));
    if (err !== 0) throw new Error(`${path} was refused with ${err}`);
  }
  client.close();
}

/** Syncs the server with its leader, then checks which znodes exist. */
export async function expectNodes(
  clientPort: number,
  expected: Readonly<Record<string, boolean>>,
): Promise<void> {
  const client = await RawClient.open(clientPort);
  if (!(await client.connect())) throw new Error("no session");
  await client.ask(1, syncType, text("/"));
  for (const [path, isThere] of Object.entries(expected)) {
    const { err } = await client.ask(2, existsType, text(path), Buffer.from([0]));
    if ((err === 0) !== isThere) throw new Error(`${path} ${err === 0 ? "is there" : "is missing"}`);
  }
  client.close();
}

/** Standalone servers started by the current check. */
export const launched: Launched[] = [];

/** A running standalone server. */
export interface Lone {
  readonly server: Launched;
  readonly folder: string;
  readonly admin: string;
}

/** Starts a standalone server with its AdminServer enabled, in a directory that may already contain data. */
export async function lone(
  kind: string,
  folder: string,
  more: Readonly<Record<string, string>> = {},
): Promise<Lone> {
  const adminPort = await port();
  const keys = {
    "admin.enableServer": "true",
    "admin.serverPort": String(adminPort),
    "admin.serverAddress": "127.0.0.1",
    "admin.rateLimiterIntervalInMS": "0",
    ...more,
  };
  const environment = { APACHE_ADMIN: "true" };
  const server = await Launched.start(kind, folder, { keys, port: await port(), environment });
  launched.push(server);
  return { server, folder, admin: `http://127.0.0.1:${adminPort}/commands` };
}

/** Runs the `snapshot` admin command and returns the snapshot. */
export async function takeSnapshot(admin: string): Promise<Uint8Array<ArrayBuffer>> {
  const response = await fetch(`${admin}/snapshot?streaming=true`, { headers: login });
  if (!response.ok) throw new Error(`snapshot: ${response.status} ${await response.text()}`);
  const content = new Uint8Array(await response.arrayBuffer());
  if (Number(response.headers.get("snapshot_size")) !== content.length)
    throw new Error("snapshot_size is wrong");
  return content;
}

/** Runs the `restore` admin command and returns the response, whether or not it succeeded. */
export async function postRestore(admin: string, body: Uint8Array<ArrayBuffer>): Promise<Response> {
  const headers = { ...login, "Content-Type": "application/octet-stream" };
  return fetch(`${admin}/restore?ensemble=true`, { method: "POST", headers, body });
}

/** Like `postRestore`, but throws unless the restore succeeds. */
export async function restore(admin: string, body: Uint8Array<ArrayBuffer>): Promise<void> {
  const response = await postRestore(admin, body);
  const answer = await response.text();
  if (!response.ok || !/"last_zxid"/.test(answer)) throw new Error(`restore: ${response.status} ${answer}`);
}

/** An ensemble on a single machine, with an AdminServer on each member. */
export class Ensemble {
  readonly places: readonly Place[];
  readonly #admins = new Map<Place, string>();
  readonly #more: Readonly<Record<string, string>>;
  readonly #observers: readonly number[];

  /** @param more Additional settings for every member. */
  constructor(
    name: string,
    kinds: readonly string[],
    more: Readonly<Record<string, string>> = {},
    observers: readonly number[] = [],
  ) {
    this.places = kinds.map((kind, i) => new Place(join(parent, name), i + 1, kind));
    this.#more = more;
    this.#observers = observers;
  }

  async prepare(): Promise<void> {
    const members: Record<string, string> = {};
    for (const { sid } of this.places) {
      const role = this.#observers.includes(sid) ? ":observer" : "";
      members[`server.${sid}`] = `127.0.0.1:${await port()}:${await port()}${role}`;
    }
    for (const place of this.places) {
      const adminPort = await port();
      place.port = await port();
      this.#admins.set(place, `http://127.0.0.1:${adminPort}/commands`);
      await place.prepare({
        ...members,
        "admin.enableServer": "true",
        "admin.serverPort": String(adminPort),
        "admin.serverAddress": "127.0.0.1",
        "admin.rateLimiterIntervalInMS": "0",
        ...this.#more,
      });
    }
  }

  adminOf(place: Place): string {
    return this.#admins.get(place) ?? "";
  }

  async start(places = this.places): Promise<void> {
    for (const place of places) await place.launch();
    await Promise.all(places.map((place) => place.serving()));
  }

  async stop(places = this.places): Promise<void> {
    await Promise.all(places.map(async (place) => place.server?.stop()));
  }

  async expect(expected: Readonly<Record<string, boolean>>): Promise<void> {
    for (const place of this.places) await expectNodes(place.port, expected);
  }

  async leader(): Promise<Place> {
    for (const place of this.places) if ((await place.mode()) === "leader") return place;
    throw new Error("nobody leads");
  }
}
