import { OpCode } from "../../../protocol/opcodes.ts";
import type { Ask } from "../../client/clientSession.ts";
import type { ClientWorld, ServerAddress } from "../../client/clientWorld.ts";
import { logIn } from "../../client/connectionLogin.ts";
import { parseConnectString, type ConnectString } from "../../client/connectString.ts";
import { configPath } from "../../client/ensembleConfig.ts";
import { connect, type ConnectOptions } from "../../client/node/nodeClient.ts";
import { nodeWorld } from "../../client/node/nodeWorld.ts";
import { openTcpLink, tlsSettingsOf } from "../../client/node/tcpLink.ts";
import { unless } from "../../client/unless.ts";
import { sessionOf, type ZooKeeper } from "../../client/zooKeeper.ts";
import {
  ConnectionLossError,
  NoAuthError,
  NoNodeError,
  SessionClosedRequireAuthError,
} from "../../client/zooKeeperErrors.ts";
import type { GatewayPlace } from "../../core/stats/placeForm.ts";
import type { Survey } from "../../core/stats/surveyForm.ts";
import { errorText } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { clearTimeout, setTimeout, steadyMs } from "../../node/realTime.ts";
import { explainConnection, NoServerError } from "../connection/explainConnection.ts";
import { connectOptions } from "../connection/openConnection.ts";
import type { ConsoleOptions } from "./consoleOptions.ts";
import { addressOf, isServing, ServerSurvey } from "./serverSurvey.ts";
import type { RelayTarget } from "./sessionRelay.ts";

/** Interval between reads of /zookeeper/config while a page is open. Each read opens a new session. */
const configMs = 60_000;
/**
 * Session timeout for the console's own checks. The handshake with each server gets a fraction of this time.
 */
const lookMs = 4000;

/** Describes why an ensemble is temporarily unable to establish a session. */
export interface Absence {
  readonly why: string;
  /** Whether at least one server still responds, for example after a loss of quorum. */
  readonly answers: boolean;
}

/** An ensemble specified on the command line. */
export class ShownEnsemble implements RelayTarget {
  readonly name: string;
  readonly world: ClientWorld;
  readonly survey: ServerSurvey;
  readonly #parts: ConnectString;
  readonly #options: ConnectOptions;
  readonly #session: GatewayPlace["session"];
  #refusal: string | null = null;
  #readMs = -Infinity;
  #turn = 0;

  /**
   * Reads the files referenced by the options. Throws a `ZabraError` if a file or the connect string is
   * invalid.
   */
  constructor(form: ConsoleOptions["ensembles"][number]) {
    this.name = form.server;
    this.#options = connectOptions(form);
    this.#session = { sessionTimeoutMs: form.timeoutMs, readOnly: form.readOnly };
    try {
      if (this.name.includes("://"))
        throw new Error(`${this.name} is a URL; write host:port of the port for clients`);
      this.#parts = parseConnectString(this.name);
      const { tls = false } = this.#options;
      const settings = tls === false ? undefined : tlsSettingsOf(tls);
      this.world = { ...nodeWorld, open: (server, events) => openTcpLink(server, events, settings) };
    } catch (error) {
      throw new ZabraError(errorText(error), "", { cause: error });
    }
    this.survey = new ServerSurvey(this.#parts.servers, this.world.open);
  }

  /** The information about this ensemble that is sent to its page. */
  get place(): Omit<GatewayPlace, "ensembles"> {
    const { auth = [], sasl, kerberos } = this.#options;
    // Show the username only for the digest scheme. For other schemes, it is unknown which part is secret.
    const logins = auth.map(({ scheme, auth: text }) =>
      scheme === "digest" && String(text).includes(":") ? `digest:${String(text).split(":")[0]}` : scheme,
    );
    if (sasl !== undefined) logins.push(`sasl:${sasl.username}`);
    if (typeof kerberos === "object") logins.push(`sasl:${kerberos.principal ?? "Kerberos ticket cache"}`);
    return { name: this.name, chroot: this.#parts.chroot, session: this.#session, logins };
  }

  /**
   * Tries to open a session, and resolves with null on success. Rejects with a `ZabraError` if the failure is
   * permanent, such as rejected credentials or a rejected certificate.
   */
  async check(): Promise<Absence | null> {
    try {
      await this.#visit(async (zk) => {
        if ((await zk.exists("/").catch(unless(NoAuthError, true))) === null)
          throw new ZabraError(`there is no znode ${this.#parts.chroot}`, "create it, or leave the path out");
      });
      return null;
    } catch (thrown) {
      const error = explainConnection(thrown, this.#options.tls !== undefined);
      const why = `${this.name}: ${this.#refusalOf(error)}`;
      if (!(error instanceof NoServerError) || error.lasts) throw new ZabraError(why, "", { code: "FAILED" });
      const { servers, leaderlessAt } = await this.survey.look();
      const answering = servers.filter(({ role }) => role !== "gone").length;
      if (answering === 0 || leaderlessAt === undefined) return { why, answers: answering > 0 };
      const count = `reachable servers: ${answering} of ${servers.length}`;
      return { why: `${this.name}: there is no session without a leader; ${count}`, answers: true };
    }
  }

  /**
   * Describes a connection error. Servers that require authentication return the same error for wrong
   * credentials as for missing ones.
   */
  #refusalOf(error: unknown): string {
    if (!(error instanceof SessionClosedRequireAuthError)) return errorText(error);
    const { logins } = this.place;
    if (logins.length === 0) return "the servers require authentication; use SASL or --auth";
    return `the servers rejected the credentials of ${logins.join(", ")}`;
  }

  /** Opens a session, reads /zookeeper/config, runs `use`, and closes the session. */
  async #visit(use?: (zk: ZooKeeper) => Promise<void>): Promise<void> {
    const zk = await connect(this.name, { ...this.#options, sessionTimeoutMs: lookMs, oneRound: true });
    // Without a deadline, a read would block for the duration of an outage.
    const lost = new ConnectionLossError("", "the session was lost");
    const late = setTimeout(() => sessionOf(zk).abandon(lost), lookMs);
    try {
      this.#readMs = steadyMs();
      // Read the znode directly, because the client library's `getConfig` omits the groups.
      const { answer } = sessionOf(zk).ask(OpCode.getData, configPath, { path: configPath, watch: false });
      const read = await answer.catch(unless(NoNodeError, null)).catch(unless(NoAuthError, null));
      await this.survey.learn(Buffer.from(read?.body.data ?? []).toString());
      await use?.(zk);
    } finally {
      await zk.close();
      clearTimeout(late);
    }
  }

  /** Resolves with the status of the ensemble's servers. */
  async look(): Promise<Survey> {
    const survey = await this.survey.look();
    if (survey.servers.some(isServing) && steadyMs() - this.#readMs > configMs) {
      this.#readMs = steadyMs();
      // Ignore errors, because the page already reports why it cannot open a session.
      this.#visit().catch(() => undefined);
    }
    return this.#refusal === null ? survey : { ...survey, refusal: this.#refusal };
  }

  /** Returns the servers in round-robin order. Servers that were not serving at the last probe come last. */
  servers(): readonly ServerAddress[] {
    const { servers } = this.#parts;
    const first = this.#turn++ % servers.length;
    const serving = this.survey.last?.servers.filter(isServing).map(({ address }) => address) ?? [];
    const rank = (server: ServerAddress): number => Number(!serving.includes(addressOf(server)));
    return [...servers.slice(first), ...servers.slice(0, first)].toSorted((a, b) => rank(a) - rank(b));
  }

  logIn(ask: Ask, { host }: ServerAddress): Promise<void> {
    const place = { host, patienceMs: this.#session.sessionTimeoutMs / 2 };
    return logIn(this.world, ask, this.#options, place);
  }

  tried(refusal: string | null): void {
    this.#refusal = refusal;
  }
}
