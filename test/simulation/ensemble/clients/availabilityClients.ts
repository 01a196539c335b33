import { CreateMode } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { openAcl } from "../../../harness/coreClient.ts";
import type { SeededRandom } from "../../random.ts";
import type { AvailabilityOracle } from "../oracles/availabilityOracle.ts";
import { ClientSession, type ClientDeps, type SessionListener } from "./clientSession.ts";
import type { Request, RequestBody } from "./codec.ts";
import { libraryProfiles } from "./libraries.ts";

export interface AvailabilityClientOptions {
  /** The number of operations in a large multi, and of the ephemeral znodes of a client that dies. */
  readonly operationCount: number;
  readonly dyingTimeoutMs: number;
}

const maxThinkMs = 6000;
/** The Java client has a short connect timeout, which bounds its wait at a paused server. */
const [javaClient] = libraryProfiles;

/** The clients whose progress `AvailabilityOracle` checks: a writer, and a series of lock holders that die. */
export class AvailabilityClients {
  readonly #deps: ClientDeps;
  readonly #random: SeededRandom;
  readonly #oracle: AvailabilityOracle;
  readonly #options: AvailabilityClientOptions;
  readonly #writer: ClientSession;
  #holder: ClientSession;
  #pendingWrite: Request | null = null;
  #writeCount = 0;
  expiredHolderCount = 0;

  constructor(
    deps: ClientDeps,
    random: SeededRandom,
    oracle: AvailabilityOracle,
    options: AvailabilityClientOptions,
  ) {
    this.#deps = deps;
    this.#random = random;
    this.#oracle = oracle;
    this.#options = options;
    this.#writer = this.#connect("writer", deps.settings.server.maxSessionTimeoutMs, () => {
      if (this.#writer.expiredCount > 0) oracle.onLiveSessionExpired();
      this.#sendPendingWrite();
    });
    this.#holder = this.#startHolder();
    this.#scheduleWrite();
  }

  /** Call periodically. Kills the holder once it owns its znodes, and replaces it once its session has ended. */
  advance(): void {
    const holder = this.#holder;
    const { history } = this.#deps;
    if (holder.state !== "stopped") {
      if (holder.id === 0n || history.tree.get(`/holder-${holder.id}-0`) === null) return;
      holder.stop(this.#random.chance(0.5));
      this.#oracle.onClientDied(holder.id, holder.timeoutMs);
    } else if (!history.liveSessions.has(holder.id)) {
      this.expiredHolderCount++;
      this.#deps.recordCase("dead sessions expired under a recurring fault");
      this.#holder = this.#startHolder();
    }
  }

  stop(): void {
    for (const session of [this.#writer, this.#holder]) session.stop(true);
  }

  #connect(name: string, timeoutMs: number, onConnected: SessionListener["onConnected"]): ClientSession {
    const listener = { onConnected, onDisconnected: () => undefined };
    const session = new ClientSession(name, javaClient, timeoutMs, this.#deps, this.#random, listener);
    session.connect(0);
    return session;
  }

  #startHolder(): ClientSession {
    const { operationCount, dyingTimeoutMs } = this.#options;
    const holder: ClientSession = this.#connect("holder", dyingTimeoutMs, () => {
      const body = Array.from({ length: operationCount }, (_, i) =>
        buildCreate(`/holder-${holder.id}-${i}`, CreateMode.EPHEMERAL),
      );
      holder.send({ type: OpCode.multi, body }, () => undefined);
    });
    return holder;
  }

  #scheduleWrite(): void {
    this.#deps.time.schedule(this.#random.nextInt(maxThinkMs), () => {
      // The multi deletes what it creates, so a retry succeeds too.
      const length = this.#writeCount++ % 4 === 1 ? this.#options.operationCount >> 1 : 1;
      const paths = Array.from({ length }, (_, i) => `/writer-${i}`);
      const creates = paths.map((path) => buildCreate(path, CreateMode.PERSISTENT));
      const deletes = paths.map((path) => ({ type: OpCode.delete, record: { path, version: -1 } }) as const);
      this.#pendingWrite = { type: OpCode.multi, body: [...creates, ...deletes] };
      this.#oracle.onWriteStarted();
      this.#sendPendingWrite();
    });
  }

  #sendPendingWrite(): void {
    if (this.#pendingWrite === null || this.#writer.state !== "connected") return;
    this.#writer.send(this.#pendingWrite, ({ err }) => {
      if (err !== 0) return this.#writer.reconnect();
      this.#pendingWrite = null;
      this.#oracle.onWriteCommitted();
      this.#scheduleWrite();
    });
  }
}

function buildCreate(path: string, flags: number): RequestBody<typeof OpCode.multi>[number] {
  return { type: OpCode.create, record: { path, data: null, acl: openAcl, flags } };
}
