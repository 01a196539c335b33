import { superUser } from "../../../harness/server.ts";
import type { PlainRequest, Request } from "../steps.ts";
import { computeDigestId, digestUsers } from "./acls.ts";
import { openAcl } from "./model.ts";
import { pickTargetPath } from "./paths.ts";
import { pick, pickWeighted } from "./pick.ts";
import type { ModelConn, RequestGenerator, Sequence } from "./sequence.ts";
import { generateSetWatches } from "./watches.ts";

/** Long enough that no session times out during a sequence. `expireSession` forces expiration explicitly. */
export const sessionTimeoutsMs = [60_000, 61_234, 600_000, 700_000, 2 ** 31 - 1];

/**
 * Authenticates as a digest user or, occasionally, the superuser. Sometimes pipelines the new user's requests
 * in the same socket write.
 */
export function addAuth(sequence: Sequence, conn: ModelConn, generateRequest: RequestGenerator): void {
  const { random } = sequence;
  const user = random.chance(0.1) ? superUser : pick(random, digestUsers);
  const ids = [{ scheme: "digest", id: computeDigestId(user) }];
  if (user === superUser) ids.push({ scheme: "super", id: "" });
  const pipelinedRequests = generatePipelinedRequests(sequence, conn, generateRequest);
  conn.ids.push(...ids);
  sequence.send(conn, [{ op: "auth", scheme: "digest", auth: user }, ...pipelinedRequests]);
}

/**
 * Generates requests to pipeline after an auth request, so that their outcome depends on the authentication.
 * Usually returns an empty array.
 */
function generatePipelinedRequests(
  sequence: Sequence,
  conn: ModelConn,
  generateRequest: RequestGenerator,
): Request[] {
  const { random } = sequence;
  const count = random.chance(0.3) ? 1 + random.nextInt(4) : 0;
  return Array.from({ length: count }, () => generateRequest(sequence, conn));
}

/** Sends an auth request that is rejected or has no effect. A rejection closes the connection. */
export function sendUnusualAuth(
  sequence: Sequence,
  conn: ModelConn,
  generateRequest: RequestGenerator,
): void {
  const request = pick<PlainRequest>(sequence.random, [
    { op: "auth", scheme: "ip", auth: "10.1.1.1" },
    { op: "auth", scheme: "digest", auth: "" },
    { op: "auth", scheme: "digest", auth: "plain" },
    { op: "auth", scheme: "digest", auth: null },
    { op: "auth", scheme: "world", auth: "anyone" },
    { op: "auth", scheme: "none", auth: "x" },
    { op: "auth", scheme: null, auth: "x" },
    { op: "sasl", token: "" },
    { op: "sasl", token: "rubbish" },
    { op: "sasl", token: null },
  ]);
  const shouldStayOpen = request.op === "sasl" ? request.token !== null : isAuthAccepted(request);
  if (shouldStayOpen)
    sequence.send(conn, [request, ...generatePipelinedRequests(sequence, conn, generateRequest)]);
  else {
    sequence.appliedExclusions.push("request behind what ends the connection");
    sequence.sendLast(conn, request);
    sequence.markDisconnected(conn);
  }
}

function isAuthAccepted(request: PlainRequest): boolean {
  return (
    request.op === "auth" && request.auth !== null && (request.scheme === "ip" || request.scheme === "digest")
  );
}

/**
 * Resumes a session on a new connection, sometimes with an incorrect password. The previous connection may
 * already be closed or may still be open.
 */
export function reconnect(sequence: Sequence): void {
  const { random } = sequence;
  // After a restart, there may be no open connections.
  const isDisconnected =
    sequence.disconnected.length > 0 && (sequence.conns.length === 0 || random.chance(0.6));
  const previousConn = isDisconnected ? pick(random, sequence.disconnected) : sequence.pickConn();
  const wasOpen = sequence.conns.includes(previousConn);
  const shouldDrop = wasOpen && random.chance(0.5);
  sequence.conns = sequence.conns.filter((conn) => conn !== previousConn);
  sequence.disconnected = sequence.disconnected.filter((conn) => conn !== previousConn);
  const connId = sequence.allocateConnId();
  const overrides = pickWeighted(random, [
    [85, {}],
    [5, { password: "wrong" as const }],
    [3, { password: "none" as const }],
    [4, { seen: "ahead" as const }],
    [5, { readOnly: "yes" as const }],
    [5, { readOnly: "absent" as const }],
  ]);
  // For a wrong password, ZooKeeper closes the previous connection, and Zabra does not.
  if (shouldDrop || (wasOpen && "password" in overrides))
    sequence.steps.push({ kind: "drop", conn: previousConn.number });
  const lastSeen = random.chance(0.7) ? { seen: { conn: previousConn.number } } : {};
  const timeoutMs = pick(random, sessionTimeoutsMs);
  sequence.steps.push({
    kind: "open",
    conn: connId,
    resume: previousConn.session,
    timeoutMs,
    ...lastSeen,
    ...overrides,
  });
  if ("password" in overrides || "seen" in overrides) {
    sequence.disconnected.push(previousConn);
    return;
  }
  const conn = sequence.addConn(connId, previousConn.session);
  if (random.chance(0.8)) {
    sequence.send(conn, [generateSetWatches(sequence, previousConn)]);
    conn.watchedPaths.push(...previousConn.watchedPaths);
  }
}

/**
 * Opens a new session with an unusual connect request, such as one whose last seen zxid is ahead of the
 * server.
 */
export function openUnusualSession(sequence: Sequence): void {
  const { random } = sequence;
  const connId = sequence.allocateConnId();
  const timeoutMs = pick(random, sessionTimeoutsMs);
  const overrides = pick(random, [
    { seen: "ahead" as const },
    { password: "none" as const },
    { readOnly: "yes" as const },
    { readOnly: "absent" as const },
  ]);
  sequence.steps.push({ kind: "open", conn: connId, resume: null, timeoutMs, ...overrides });
  if (!("seen" in overrides)) sequence.addConn(connId, connId);
}

export function dropConnection(sequence: Sequence): void {
  const conn = sequence.pickConn();
  sequence.steps.push({ kind: "drop", conn: conn.number });
  sequence.markDisconnected(conn);
}

export function closeSession(sequence: Sequence): void {
  const conn = sequence.pickConn();
  sequence.sendLast(conn, { op: "closeSession" });
  if (sequence.random.chance(0.1)) sequence.appliedExclusions.push("request behind what ends the connection");
  sequence.endSession(conn);
}

export function expireSession(sequence: Sequence): void {
  const { random } = sequence;
  const conn =
    sequence.disconnected.length > 0 && random.chance(0.3)
      ? pick(random, sequence.disconnected)
      : sequence.pickConn();
  const connId = sequence.allocateConnId();
  // Create an ephemeral node so that the expiration has something to delete.
  if (sequence.conns.includes(conn) && random.chance(0.7))
    sequence.send(conn, [{ op: "create2", path: `$R/mortal${connId}`, data: "", acl: openAcl, flags: 1 }]);
  sequence.steps.push({ kind: "expire", conn: connId, session: conn.session, silent: random.chance(0.6) });
  sequence.endSession(conn);
}

export function restartServers(sequence: Sequence): void {
  sequence.steps.push({ kind: "restart", signal: sequence.random.chance(0.8) ? "SIGKILL" : "SIGTERM" });
  for (const conn of sequence.conns) sequence.markDisconnected(conn);
  // Usually reconnect immediately, as real clients do.
  while (sequence.disconnected.length > 0 && sequence.random.chance(0.8)) reconnect(sequence);
}

const connectionClosingOpCodes = [0, -1, 10, 13, 20, 23, 99, 108, 1000, -2, -12];

/** Sends a request that no client library would send. */
export function sendUnusualRequest(sequence: Sequence, conn: ModelConn): void {
  const { random } = sequence;
  const request = pickWeighted<() => Request>(random, [
    [2, () => ({ op: "createSession", timeOut: pick(random, [60_000, 90_000]) })],
    [
      2,
      () => ({
        op: "reconfig",
        joining: pick(random, [null, "server.2=a:1:2;3"]),
        leaving: pick(random, [null, "1"]),
        newMembers: null,
        configId: -1,
      }),
    ],
    [
      2,
      () => ({
        op: "raw",
        type: pick(random, [1, 2, 3, 4, 5, 6, 7, 14, 15, 21, 22, 101, 105, 106]),
        hex: generateRandomHex(sequence),
      }),
    ],
    [1, () => ({ op: "raw", type: pick(random, connectionClosingOpCodes), hex: "" })],
    [1, () => ({ op: "check", path: "$R", version: -1 })],
    [2, () => ({ op: "deleteContainer", path: pickTargetPath(sequence) })],
  ])();
  sequence.send(conn, [request]);
  const willClose =
    request.op === "check" ||
    request.op === "deleteContainer" ||
    (request.op === "raw" && connectionClosingOpCodes.includes(request.type));
  if (willClose) sequence.markDisconnected(conn);
}

function generateRandomHex({ random }: Sequence): string {
  const length = random.nextInt(12);
  return Buffer.from(Array.from({ length }, () => (random.chance(0.6) ? 0 : random.nextInt(256)))).toString(
    "hex",
  );
}
