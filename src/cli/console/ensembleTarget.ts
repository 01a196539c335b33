import { OpCode } from "../../../protocol/opcodes.ts";
import { parseConnectString, type ConnectString } from "../../client/connectString.ts";
import { configPath } from "../../client/ensembleConfig.ts";
import {
  ConnectionLossError,
  NoAuthError,
  NoNodeError,
  SessionClosedRequireAuthError,
} from "../../client/errors.ts";
import { ignoreError } from "../../client/ignoreError.ts";
import { connect, type ConnectOptions } from "../../client/node/nodeClient.ts";
import { nodePlatform } from "../../client/node/platform.ts";
import { openTcpLink } from "../../client/node/tcpLink.ts";
import { createTlsSettings } from "../../client/node/tls.ts";
import type { ClientPlatform, ServerAddress } from "../../client/platform.ts";
import { authenticate } from "../../client/session/authentication.ts";
import type { SendRequest } from "../../client/session/clientSession.ts";
import { getSession, type ZooKeeper } from "../../client/zooKeeper.ts";
import type { GatewayInfo } from "../../console/messages/environment.ts";
import type { ProbeResult } from "../../console/messages/probe.ts";
import { clearTimeout, monotonicMs, setTimeout } from "../../node/realTime.ts";
import { formatAddress } from "../../server/runtime/serverAddress.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { buildConnectOptions, explainConnectionError, NoServerError } from "../connection/openConnection.ts";
import type { ConsoleOptions } from "./options.ts";
import { isServing, ServerProber } from "./serverProber.ts";
import type { RelayTarget } from "./sessionRelay.ts";

/**
 * Interval between reads of /zookeeper/config while the console is open in a browser. Each read opens a new
 * session.
 */
const configRefreshIntervalMs = 60_000;
/**
 * Session timeout for the console's own checks. The handshake with each server gets a fraction of this time.
 */
const checkTimeoutMs = 4000;

/** Describes why an ensemble is temporarily unable to establish a session. */
export interface Outage {
  readonly reason: string;
  /** Whether at least one server still responds, for example after a loss of quorum. */
  readonly isReachable: boolean;
}

/** An ensemble specified on the command line. */
export class EnsembleTarget implements RelayTarget {
  readonly name: string;
  readonly platform: ClientPlatform;
  readonly prober: ServerProber;
  readonly #connectString: ConnectString;
  readonly #options: ConnectOptions;
  readonly #sessionOptions: GatewayInfo["session"];
  #sessionError: string | null = null;
  #lastConfigReadMs = -Infinity;
  #nextServerIndex = 0;

  /**
   * Reads the files referenced by the options. Throws a `ZabraError` if a file or the connect string is
   * invalid.
   */
  constructor(options: ConsoleOptions["ensembles"][number]) {
    this.name = options.server;
    this.#options = buildConnectOptions(options);
    this.#sessionOptions = { sessionTimeoutMs: options.timeoutMs, readOnly: options.readOnly };
    try {
      if (this.name.includes("://"))
        throw new Error(`${this.name} is a URL; specify the client address as host:port`);
      this.#connectString = parseConnectString(this.name);
      const { tls = false } = this.#options;
      const tlsSettings = tls === false ? undefined : createTlsSettings(tls);
      this.platform = {
        ...nodePlatform,
        open: (server, listener) => openTcpLink(server, listener, tlsSettings),
      };
    } catch (error) {
      throw new ZabraError(getErrorMessage(error), "", { cause: error });
    }
    this.prober = new ServerProber(this.#connectString.servers, this.platform.open);
  }

  /** The information about this ensemble that is sent to the browser. */
  get info(): Omit<GatewayInfo, "ensembles"> {
    const { auth = [], sasl, kerberos } = this.#options;
    // Show the username only for the digest scheme, because in other schemes any part of the credentials may
    // be secret.
    const identities = auth.map(({ scheme, auth: credentials }) =>
      scheme === "digest" && String(credentials).includes(":")
        ? `digest:${String(credentials).split(":")[0]}`
        : scheme,
    );
    if (sasl !== undefined) identities.push(`sasl:${sasl.username}`);
    if (typeof kerberos === "object")
      identities.push(`sasl:${kerberos.principal ?? "Kerberos ticket cache"}`);
    return {
      name: this.name,
      chroot: this.#connectString.chroot,
      session: this.#sessionOptions,
      logins: identities,
    };
  }

  /**
   * Tries to open a session. Resolves with null on success, or with an `Outage` if the failure is temporary.
   * Rejects with a `ZabraError` if it is permanent, such as invalid credentials or an untrusted certificate.
   */
  async check(): Promise<Outage | null> {
    try {
      await this.#withSession(async (zk) => {
        if ((await zk.exists("/").catch(ignoreError(NoAuthError, true))) === null)
          throw new ZabraError(
            `the chroot znode ${this.#connectString.chroot} does not exist`,
            "create the znode, or remove the path from the connect string",
          );
      });
      return null;
    } catch (cause) {
      const error = explainConnectionError(cause, this.#options.tls !== undefined);
      const reason = `${this.name}: ${this.#describeError(error)}`;
      if (!(error instanceof NoServerError) || error.isPermanent)
        throw new ZabraError(reason, "", { code: "FAILED" });
      const { servers, leaderlessAt } = await this.prober.probe();
      const reachableCount = servers.filter(({ role }) => role !== "gone").length;
      if (reachableCount === 0 || leaderlessAt === undefined)
        return { reason, isReachable: reachableCount > 0 };
      const reachabilitySummary = `reachable servers: ${reachableCount} of ${servers.length}`;
      return {
        reason: `${this.name}: cannot open a session because there is no leader; ${reachabilitySummary}`,
        isReachable: true,
      };
    }
  }

  /**
   * Describes a connection error. Servers that require authentication return the same error for wrong
   * credentials as for missing ones.
   */
  #describeError(error: unknown): string {
    if (!(error instanceof SessionClosedRequireAuthError)) return getErrorMessage(error);
    const { logins: identities } = this.info;
    if (identities.length === 0) return "the servers require authentication; use SASL or --auth";
    return `the servers rejected the credentials for ${identities.join(", ")}`;
  }

  /** Opens a session, reads /zookeeper/config, runs the callback, and closes the session. */
  async #withSession(callback?: (zk: ZooKeeper) => Promise<void>): Promise<void> {
    const zk = await connect(this.name, {
      ...this.#options,
      sessionTimeoutMs: checkTimeoutMs,
      oneRound: true,
    });
    // Without a deadline, a read would block for the duration of an outage.
    const timeoutError = new ConnectionLossError(
      "",
      `the ensemble did not respond within ${checkTimeoutMs} ms`,
    );
    const timer = setTimeout(() => getSession(zk).abandon(timeoutError), checkTimeoutMs);
    try {
      this.#lastConfigReadMs = monotonicMs();
      // Read the znode directly, because the client library's `getConfig()` omits the `group.N` lines.
      const { reply } = getSession(zk).request(OpCode.getData, configPath, {
        path: configPath,
        watch: false,
      });
      const response = await reply
        .catch(ignoreError(NoNodeError, null))
        .catch(ignoreError(NoAuthError, null));
      await this.prober.updateMembership(Buffer.from(response?.body.data ?? []).toString());
      await callback?.(zk);
    } finally {
      await zk.close();
      clearTimeout(timer);
    }
  }

  /** Resolves with the status of the ensemble's servers. */
  async getStatus(): Promise<ProbeResult> {
    const status = await this.prober.probe();
    if (status.servers.some(isServing) && monotonicMs() - this.#lastConfigReadMs > configRefreshIntervalMs) {
      this.#lastConfigReadMs = monotonicMs();
      // Ignore errors, because the web console already displays the reason when it cannot open a session.
      this.#withSession().catch(() => undefined);
    }
    return this.#sessionError === null ? status : { ...status, refusal: this.#sessionError };
  }

  /** Returns the servers in round-robin order. Servers that were not serving at the last probe come last. */
  getServers(): readonly ServerAddress[] {
    const { servers } = this.#connectString;
    const startIndex = this.#nextServerIndex++ % servers.length;
    const servingAddresses =
      this.prober.lastResult?.servers.filter(isServing).map(({ address }) => address) ?? [];
    const getRank = (server: ServerAddress): number =>
      Number(!servingAddresses.includes(formatAddress(server)));
    return [...servers.slice(startIndex), ...servers.slice(0, startIndex)].toSorted(
      (a, b) => getRank(a) - getRank(b),
    );
  }

  authenticate(sendRequest: SendRequest, { host }: ServerAddress): Promise<void> {
    const authOptions = { host, timeoutMs: this.#sessionOptions.sessionTimeoutMs / 2 };
    return authenticate(this.platform, sendRequest, this.#options, authOptions);
  }

  onConnectResult(failureReason: string | null): void {
    this.#sessionError = failureReason;
  }
}
