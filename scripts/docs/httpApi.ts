import { gatewayPaths } from "../../src/cli/console/gatewayServer.ts";
import { publicCommands, znodeListingCommands } from "../../src/cli/observe/accessControl.ts";
import { environmentFileName, staticFileNames } from "../../src/console/feed/staticFiles.ts";
import { webSocketPaths } from "../../src/console/feed/webSocketOriginGuard.ts";
import { probeCommands } from "../../src/console/messages/probe.ts";
import { adminCommands, getHttpMethod } from "../../src/server/admin/commandRoutes.ts";
import type { Command } from "../../src/server/admin/commands/commandDefinition.ts";
import { fourLetterTable } from "../../src/server/admin/fourLetter/namesAndWhitelist.ts";
import { healthCheckByPath } from "../../src/server/admin/healthRoutes.ts";
import { metricsPath } from "../../src/server/admin/prometheus/exporter.ts";
import { formatCodeList, formatNotice, formatTable, type GeneratedPages } from "./markdown.ts";
import {
  consoleRoutes,
  gatewayRoutes,
  healthRoutes,
  metricsRoutes,
  type RouteDescriptions,
} from "./routeDescriptions.ts";

const maxLineLength = 120;

const getSortKey = (command: Command): string => `${command.names[0]} ${getHttpMethod(command)}`;
const commands = adminCommands.toSorted((a, b) => (getSortKey(a) < getSortKey(b) ? -1 : 1));

const consolePaths = [
  ...[...staticFileNames, environmentFileName].map((name) => (name === "index.html" ? "/" : `/${name}`)),
  ...webSocketPaths,
];

/** Wraps a paragraph or list item, without breaking inside a code span or a link. */
function wrap(text: string): string {
  const indent = text.startsWith("- ") ? "  " : "";
  const [firstWord, ...words] = text.match(/(?:`[^`]*`|\[[^\]]*\]|\S)+/g) ?? [""];
  const lines = [firstWord];
  for (const word of words) {
    const extendedLine = `${lines.at(-1)} ${word}`;
    if (extendedLine.length <= maxLineLength) lines[lines.length - 1] = extendedLine;
    else lines.push(indent + word);
  }
  return lines.join("\n");
}

function describeAuthorization(command: Command): string {
  if ("requiresAuth" in command && command.requiresAuth === true) return "Required";
  if ("hasOptionalAuth" in command && command.hasOptionalAuth === true) return "Optional";
  return command.isMutating === true ? "None, but cross-site requests are rejected" : "None";
}

function formatCommand(command: Command): string {
  const [name, ...aliases] = command.names;
  const { description, parameters, response } = command;
  const items = [
    ...(aliases.length > 0
      ? [`${aliases.length === 1 ? "Alias" : "Aliases"}: ${formatCodeList(aliases)}.`]
      : []),
    `Authorization: ${describeAuthorization(command)}.`,
    ...(parameters === undefined ? [] : [`Parameters: ${parameters.description}`]),
    `Response: ${response?.description ?? "Only `command` and `error`."}`,
  ];
  return [
    `### ${getHttpMethod(command)} /commands/${name}`,
    wrap("runAlways" in command ? `${description} Also available during an election.` : description),
    items.map((item) => wrap(`- ${item}`)).join("\n"),
  ].join("\n\n");
}

/** Throws unless `routes` describes exactly the paths that the code serves. */
function formatRoutes(paths: readonly string[], routes: RouteDescriptions): string {
  const problems = [
    ...paths.filter((path) => !(path in routes)).map((path) => `add a description of ${path}`),
    ...Object.keys(routes)
      .filter((path) => !paths.includes(path))
      .map((path) => `remove ${path}, which is not a route`),
  ];
  if (problems.length > 0) throw new Error(`scripts/docs/routeDescriptions.ts: ${problems.join("; ")}`);
  const rows = Object.entries(routes).map(([path, cells]) => [`\`${path}\``, ...cells]);
  return formatTable(["Path", "Methods", "Response"], rows);
}

function formatObserverAccess(): string {
  return [
    "- `/livez`, `/readyz` and `/metrics` need no credentials.",
    `- These commands need no credentials: ${formatCodeList([...publicCommands])}.`,
    `- These commands need no credentials if the observer allows anonymous clients to list \`/\`: ${formatCodeList([...znodeListingCommands])}.`,
    "- `restore` and `shed_connections` always return 403.",
    "- All other commands require the observer's superuser, whatever the ACL of `/` allows.",
  ]
    .map(wrap)
    .join("\n");
}

export function generateHttpApiReference(): GeneratedPages {
  const fourLetterRows = fourLetterTable.map(({ name, description }) => [`\`${name}\``, description]);
  const page = `${formatNotice("scripts/docs/httpApi.ts, scripts/docs/routeDescriptions.ts and the commands in src/server/admin")}

# HTTP API reference

${formatTable(
  ["Listener", "Default address", "Serves"],
  [
    [
      "AdminServer",
      "`127.0.0.1:8080` (`admin.serverAddress`, `admin.serverPort`)",
      "[Health checks](#health-checks), [commands](#adminserver-commands) and, if enabled, the [console](#console)",
    ],
    [
      "Metrics port, if enabled",
      "`0.0.0.0:7000` (`metricsProvider.httpHost`, `metricsProvider.httpPort`)",
      "[Prometheus metrics](#metrics-port)",
    ],
    [
      "`zabra observe`",
      "Printed at startup",
      "The AdminServer routes and metrics, with [stricter access](#observer)",
    ],
    ["`zabra console`", "Printed at startup", "The [console for a remote ensemble](#console-gateway)"],
    ["Client port", "`clientPort`", "[Four-letter commands](#four-letter-commands), which do not use HTTP"],
  ],
)}

See [Monitoring](../monitoring/README.md) for examples, and the [settings reference](settings.md) for TLS and the other
\`admin.*\` settings. The fault injection API is described in the [test API reference](test-api.md).

Every GET route also accepts HEAD. To prevent DNS rebinding, the AdminServer and the metrics port can reject a request
with status 403 if its \`Host\` header is not a known name of the server. In that case, add the name to
\`admin.hostNames\`.

## Authorization

Most routes need no credentials. For the commands that do, send an \`Authorization\` header:

${formatTable(
  ["Header value", "Identity"],
  [
    [
      "`digest <user>:<password>`",
      "A user in the `digest` scheme, such as the superuser. The name and password must not contain spaces.",
    ],
    [
      "`x509`",
      "The client certificate. Requires `admin.needClientAuth=true`, and HTTPS through `admin.forceHttps` or `admin.portUnification`.",
    ],
    ["`ip`", "The client's IP address"],
  ],
)}

The identity must be the superuser, or have all permissions in the ACL of \`/\`. If the ACL grants them only through
\`world:anyone\` or an \`ip\` entry, the request must also come from the server's own machine, unless you set
\`admin.openToAnyone=true\`. For \`snapshot\` and \`restore\`, the ACLs of all other znodes must admit the identity too.
See [Privileged commands](security.md#privileged-commands) for details.

${formatTable(
  ["Status", "Meaning"],
  [
    ["401", "The header is missing or invalid."],
    ["403", "The identity is not authorized, or the request is cross-site or has an unknown `Host`."],
    ["429", "This address has sent too many wrong passwords."],
  ],
)}

## Health checks

These routes need no credentials, and respond even when the port is at its connection limit.

${formatRoutes(Object.keys(healthCheckByPath), healthRoutes)}

The body is plain text: \`live\`, \`ready\`, \`not live\` or \`not ready\`, followed by one line for each problem. With
\`?format=json\` or \`Accept: application/json\`, the body is a JSON object:

${formatTable(
  ["Field", "Meaning"],
  [
    ["`live` or `ready`", "The result, as a boolean."],
    ["`codes`", "A stable [code](health-checks.md#codes) for each problem."],
    ["`reasons`", "A description of each problem, in the same order."],
    [
      "`warnings`",
      "Only if there are [warnings](health-checks.md#warnings): the `code` and `text` of each, and the " +
        "`reason` of a `client_reconnecting`.",
    ],
    [
      "`possibleDataLoss`",
      "Only with `no_leader`: whether the election lacks a vote because data may be lost.",
    ],
    [
      "`lastLeaseDisconnect`",
      "Only after a [lease](../reliability.md#locks) has disconnected a client: `ageMs`, and the `cause`, " +
        "which is `quorum` or `client`.",
    ],
    ["`role`", "`standalone`, `leader`, `follower`, `observer`, `read-only` or `looking`."],
    ["`serverId`", "The ID from `myid`, or 0 on a standalone server."],
    ["`clientPort`, `secureClientPort`", "The client ports, or -1 for a port that is not configured."],
  ],
)}

## AdminServer commands

\`GET /commands\` returns an HTML page with links to all commands. \`admin.commandURL\` changes the \`/commands\` prefix.

A command returns a JSON object. Its \`command\` field is the name of the command, and its \`error\` field is null on
success. The wrong HTTP method results in status 405.

**Check the \`error\` field, not only the status.** As in ZooKeeper, the status is 200 for an unknown command, for an
invalid \`set_trace_mask\` parameter, and for a query to a server that is not serving requests. Commands that require
authorization always fail with a status of 400 or higher, except that \`restore\` can return 202. They and the reset
commands return 503 while the server is not serving requests.

${commands.map(formatCommand).join("\n\n")}

## Metrics port

The [exporter](../monitoring/README.md#prometheus-and-grafana) needs no credentials. With \`metricsProvider.httpsPort\`,
it can require a client certificate.

${formatRoutes([metricsPath], metricsRoutes)}

## Console

If the [console](../console.md) is enabled, the AdminServer also serves these routes. The GET routes need no
credentials. A WebSocket is rejected with status 403 if its \`Origin\` is not a known name of the server.

${formatRoutes(consolePaths, consoleRoutes)}

## Console gateway

\`zabra console\` listens on 127.0.0.1, and serves each ensemble under \`/<secret>/<n>/\`, where \`<n>\` starts at 1. It
generates the secret at startup and prints the URL. It rejects a request with status 403 if the secret is wrong, the
\`Host\` is not a loopback address, or the request is cross-origin.

**Anyone on the machine who knows the URL can use the credentials that you gave to \`zabra console\`.**

Under that prefix, the gateway serves the console page, its static files and these routes:

${formatRoutes(Object.values(gatewayPaths), gatewayRoutes)}

\`word.json\` accepts ${formatCodeList(probeCommands)}.

## Observer

[\`zabra observe\`](../observing.md) serves the health checks, the commands, the console and \`/metrics\` on one port.
Because the observer holds a copy of every znode, its access rules are stricter:

${formatObserverAccess()}

## Four-letter commands

To run a four-letter command, connect to the client port and send its four bytes. The server replies with text and
closes the connection. There is no authentication.

A command must be listed in \`4lw.commands.whitelist\`, where \`*\` allows all commands. \`srvr\` and \`hlth\` are always
allowed, and \`isro\` is allowed if \`readonlymode.enabled\` is set. For any other command that is not listed, the reply is
\`<command> is not executed because it is not in the whitelist.\`

${formatTable(["Command", "Description"], fourLetterRows)}

While the server is not serving requests, only \`ruok\`, \`envi\`, \`hlth\`, \`isro\`, \`gtmk\` and \`stmk\` work. The other
commands reply \`This ZooKeeper instance is not currently serving requests\`.
`;
  return { "docs/reference/http-api.md": page };
}
