const noTransactionsReason = "the library does not support transactions";
const noPersistentWatchesReason = "the library does not support persistent watches";

/** Scenarios that the library does not support, with the reasons. */
export const skipped = {
  "watches.persistent": noPersistentWatchesReason,
  "watches.persistent-recursive": noPersistentWatchesReason,
  "watches.remove": "the library cannot remove a watch",
  "multi.success": noTransactionsReason,
  "multi.failures": noTransactionsReason,
  "multi.read": noTransactionsReason,
  "auth.sasl": "the library is built without SASL",
  "tls.server": "the library is built without TLS",
  "tls.client-cert": "the library is built without TLS",
};
