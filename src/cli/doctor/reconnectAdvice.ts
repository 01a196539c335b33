import type { DisconnectCode } from "../../server/runtime/disconnects.ts";
import type { Finding } from "./reportFormat.ts";

const unknownCauseStep =
  "read the client's log, which has its reason, and check the client, this server and the network between " +
  "them for pauses";

const nextStepByReason: Readonly<Partial<Record<DisconnectCode, string>>> = {
  oversized_request:
    "make the client send less in one request, or raise jute.maxbuffer on all servers and clients",
  oversized_reply:
    "if the client logs 'Packet len … is out of range', start it with a -Djute.maxbuffer above the size of " +
    "the reply, or reduce the znode's children or data",
  invalid_request: "check the version of the client library, and any proxy between the client and the server",
  authentication_failed: "correct the client's credentials",
  authentication_required: "give the client credentials",
  session_rejected: "restart the client, and make it open a new session when its session has expired",
  later_zxid: "if this server is up to date, or its data was restored or replaced, restart the client",
  unread_replies: "check the client for pauses, and for a watcher or callback that blocks",
};

/** Advice for a client that keeps reconnecting. It is a note, because the server itself is healthy. */
export function getReconnectAdvice(
  reason: DisconnectCode | undefined,
): Pick<Finding, "kind" | "weight" | "loss" | "next"> {
  const step =
    reason !== undefined && Object.hasOwn(nextStepByReason, reason) ? nextStepByReason[reason] : null;
  return {
    kind: "client",
    weight: "note",
    loss: "none, but the client's requests fail with each disconnect, and its session may expire",
    next:
      `${step ?? unknownCauseStep}. For the client's address and session, and the full path of an oversized ` +
      "request or reply, search the server's log for 'keeps reconnecting'",
  };
}
