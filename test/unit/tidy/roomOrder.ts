/**
 * Source directories in dependency order: each may import only from earlier entries, including type-only
 * imports. The files directly in a directory count as a separate layer, and a file that ties later layers
 * together has its own entry.
 */
export const roomOrder: readonly string[] = [
  "protocol",

  // The server as a state machine.
  "src/core",
  "src/core/java",
  "src/core/paths",
  "src/core/auth",
  "src/core/quorum",
  "src/core/znode",
  "src/core/stats",
  "src/core/storage",
  "src/core/tree",
  "src/core/watches",
  "src/core/writes",
  "src/core/sessions",
  "src/core/throttle",
  "src/core/server",
  "src/core/election",
  "src/core/zab",
  "src/core/peer",
  "src/core/changes",

  // The client library.
  "src/node",
  "src/node/gss",
  "src/client",
  "src/client/browser",
  "src/client/node",

  // The server's Node.js I/O layer.
  "src/shell",
  "src/shell/time",
  "src/shell/log",
  "src/shell/tls",
  "src/shell/limits",
  "src/shell/fourLetter",
  "src/shell/config",
  "src/shell/kerberos",
  "src/shell/running",
  "src/shell/views",
  "src/shell/disk",
  "src/shell/net",
  "src/shell/quorum",
  "src/shell/http",
  "src/shell/admin",
  "src/shell/metrics",
  "src/shell/console",
  "src/shell/server",
  "src/shell/scaling",
  "src/shell/breaking",
  "src/shell/bench",
  "src/shell/cli",
  "src/shell/launch",

  // Test servers.
  "src/testing/engine",
  "src/testing/znodes",
  "src/testing",
  "src/testing/control",
  "src/testing/startTestServer.ts",

  // Command-line tools.
  "src/tools/connection",
  "src/tools/transfer",
  "src/tools/backup",
  "src/tools/doctor",
  "src/tools/shell",
  "src/tools/observe",
  "src/tools/console",
  "src/tools/runTool.ts",
  "src/tools/toolMain.ts",

  // The web console.
  "src/console",
  "src/console/breaking",
  "src/console/gateway",
  "src/console/configuration",
  "src/console/ensemble",
  "src/console/charts",
  "src/console/outage",
  "src/console/sessions",
  "src/console/transactions",
  "src/console/chores",
  "src/console/znode",
  "src/console/tree",
  "src/console/viewTable.ts",
  "src/console/frame",
  "src/console/main.tsx",

  "src/index.ts",
  "src/main.ts",
];
