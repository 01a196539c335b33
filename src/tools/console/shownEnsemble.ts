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

/** How often /zookeeper/config is read while a page is open. Each time takes a session. */
const configMs = 60_000;
/** Session timeout of this program's own looks. Each server gets a share of it for its first answer. */
const lookMs = 4000;

/** Why an ensemble gives no session now. It may give one later. */
export interface Absence {
  readonly why: string;
  /** Whether a server answers all the same, as in an outage. */
  readonly answers: boolean;
}

/** One ensemble of the command line. */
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
   * Reads the files that the form names. Throws a `ZabraError` if one, or the connect string, cannot be used.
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

  /** What its page knows of it. */
  get place(): Omit<GatewayPlace, "ensembles"> {
    const { auth = [], sasl, kerberos } = this.#options;
    // Only of the scheme digest is it known which part is no secret.
    const logins = auth.map(({ scheme, auth: text }) =>
      scheme === "digest" && String(text).includes(":") ? `digest:${String(text).split(":")[0]}` : scheme,
    );
    if (sasl !== undefined) logins.push(`sasl:${sasl.username}`);
    if (typeof kerberos === "object") logins.push(`sasl:${kerberos.principal ?? "Kerberos ticket cache"}`);
    return { name: this.name, chroot: this.#parts.chroot, session: this.#session, logins };
  }

  /**
   * Tries a session. Resolves with null if there is one. Rejects with a `ZabraError` if waiting will not
   * help, as with a refused login or certificate.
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

  /** Servers that let nobody in without a login answer a wrong one like none. */
  #refusalOf(error: unknown): string {
    if (!(error instanceof SessionClosedRequireAuthError)) return errorText(error);
    const { logins } = this.place;
    if (logins.length === 0) return "the servers require authentication; use SASL or --auth";
    return `the servers rejected the credentials of ${logins.join(", ")}`;
  }

  /** Opens a session, reads /zookeeper/config, and closes it after `use`. */
  async #visit(use?: (zk: ZooKeeper) => Promise<void>): Promise<void> {
    const zk = await connect(this.name, { ...this.#options, sessionTimeoutMs: lookMs, oneRound: true });
    // A read would wait for as long as an outage lasts.
    const lost = new ConnectionLossError("", "the session was lost");
    const late = setTimeout(() => sessionOf(zk).abandon(lost), lookMs);
    try {
      this.#readMs = steadyMs();
      // The library's getConfig leaves out the groups.
      const { answer } = sessionOf(zk).ask(OpCode.getData, configPath, { path: configPath, watch: false });
      const read = await answer.catch(unless(NoNodeError, null)).catch(unless(NoAuthError, null));
      await this.survey.learn(Buffer.from(read?.body.data ?? []).toString());
      await use?.(zk);
    } finally {
      await zk.close();
      clearTimeout(late);
    }
  }

  /** Resolves with how its servers are. */
  async look(): Promise<Survey> {
    const survey = await this.survey.look();
    if (survey.servers.some(isServing) && steadyMs() - this.#readMs > configMs) {
      this.#readMs = steadyMs();
      // The page tells by itself why there is no session.
      this.#visit().catch(() => undefined);
    }
    return this.#refusal === null ? survey : { ...survey, refusal: this.#refusal };
  }

  /** Each call begins with another one. Those that have not served at the last look come last. */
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
