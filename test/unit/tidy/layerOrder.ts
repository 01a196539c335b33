/**
 * Source layers in dependency order. A layer may import only from earlier layers, even for type-only imports.
 * Each file belongs to the layer with the longest matching path prefix. A file is listed individually if it
 * imports from a later layer than the rest of its directory does.
 */
export const layerOrder: readonly string[] = [
  "protocol",

  "src/util",

  // The server's core state machines, without I/O.
  "src/core",
  "src/core/jvm",
  "src/core/auth",
  "src/core/zab/quorum",
  "src/core/tree/znode",
  "src/core/metrics",
  "src/core/storage",
  "src/core/tree",
  "src/core/requests/watches",
  "src/core/requests/writes",
  "src/core/requests/sessions",
  "src/core/requests",
  "src/core/zab/election",
  "src/core/zab",
  "src/core/zab/peer",

  // Message types shared by the web console and its servers.
  "src/console/messages",

  // The client library.
  "src/node",
  "src/node/gss",
  "src/client",
  "src/client/browser",
  "src/client/node",
  "src/client/subtree",

  // The server's Node.js I/O layer.
  "src/server/runtime/time",
  "src/server/log",
  "src/server/tls",
  "src/server/runtime/limits",
  "src/server/admin/fourLetter",
  "src/server/config",
  "src/server/kerberos",
  "src/server/runtime",
  "src/server/admin/status",
  "src/server/disk",
  "src/server/net",
  "src/server/peers",
  "src/server/admin/http",
  "src/server/admin",
  "src/server/admin/prometheus",
  "src/console/feed",
  "src/server",
  "src/cli/scaling",
  "src/testing/consoleFaults",
  "src/cli/arguments",
  "src/cli",
  "src/cli/config",
  "src/cli/serve",
  "src/cli/terminal",
  "src/cli/inspect",
  "src/cli/bench",
  "src/cli/launch",

  // The test server library.
  "src/testing/cluster",
  "src/testing/znodes",
  "src/testing",
  "src/testing/control",
  "src/testing/startTestServer.ts",

  // Command-line tools.
  "src/cli/connection",
  "src/cli/health",
  "src/cli/storedData",
  "src/cli/backup/catalog",
  "src/cli/transfer",
  "src/cli/backup",
  "src/cli/doctor",
  "src/cli/shell",
  "src/cli/znodes",
  "src/cli/lock",
  "src/cli/members",
  "src/cli/completion",
  "src/cli/observe",
  "src/cli/console",
  "src/cli/runTool.ts",
  "src/cli/toolMain.ts",

  // The web console.
  "src/console/web",
  "src/console/web/faults",
  "src/console/web/gateway",
  "src/console/web/configuration",
  "src/console/web/ensemble",
  "src/console/web/charts",
  "src/console/web/sessions",
  "src/console/web/transactions",
  "src/console/web/bulk",
  "src/console/web/znode",
  "src/console/web/tree",
  "src/console/web/views.tsx",
  "src/console/web/layout",
  "src/console/web/main.tsx",

  "src/index.ts",
  "src/main.ts",
];
