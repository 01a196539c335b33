/**
 * The folders of the source in one order: each imports only what stands before it, types included. The files
 * directly in a folder count as a room of their own, and a file that joins later rooms has its own line.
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

  // What a server has of Node.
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

  // Servers for tests.
  "src/testing/engine",
  "src/testing/znodes",
  "src/testing",
  "src/testing/control",
  "src/testing/startTestServer.ts",

  // The programs beside the server.
  "src/tools/connection",
  "src/tools/transfer",
  "src/tools/backup",
  "src/tools/doctor",
  "src/tools/shell",
  "src/tools/observe",
  "src/tools/console",
  "src/tools/runTool.ts",
  "src/tools/toolMain.ts",

  // The page in the browser.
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
