// Descriptions of the routes in docs/reference/http-api.md. The paths come from the code.

/** The methods and description of each route, by path. */
export type RouteDescriptions = Readonly<Record<string, readonly [methods: string, description: string]>>;

export const healthRoutes: RouteDescriptions = {
  "/livez": [
    "GET, OPTIONS",
    "200 while the process is working, or 503 after the server has failed or stopped.",
  ],
  "/readyz": ["GET, OPTIONS", "200 if clients should be sent to this server, otherwise 503."],
};

export const metricsRoutes: RouteDescriptions = {
  "/metrics": [
    "GET, POST",
    "The [metrics](metrics.md) in the Prometheus text format. To select samples, repeat the `name[]` query parameter: `?name[]=znode_count&name[]=zabra_ready`.",
  ],
};

export const consoleRoutes: RouteDescriptions = {
  "/": ["GET", "The console page. It moves to `/console` if `admin.commandURL` is `/`."],
  "/console.js": ["GET", "The console's script."],
  "/charts.js": ["GET", "The console's chart library."],
  "/console.css": ["GET", "The console's style sheet."],
  "/client.js": ["GET", "The browser client as a JavaScript module, which pages from any origin may import."],
  "/place.json": ["GET", "JSON that describes the console's environment, such as `isReadOnly`."],
  "/zk": [
    "WebSocket",
    "The ZooKeeper client protocol. Each binary message is one packet without its length prefix. Authentication and ACLs apply as on the client port.",
  ],
  "/console/feed": [
    "WebSocket",
    "The console's event feed. Sessions, transactions and settings can require admin credentials, which the console sends in a message.",
  ],
};

/** The routes that `zabra console` serves in addition to the static files. */
export const gatewayRoutes: RouteDescriptions = {
  "place.json": ["GET", "JSON with `isReadOnly`, and a description of the ensembles in `gateway`."],
  "servers.json": [
    "GET",
    "JSON with the ensemble's `members`, and the address and role of each of its `servers`.",
  ],
  "word.json": [
    "GET",
    "Runs the four-letter command in the `word` query parameter (`mntr`, `conf`, `cons`, `wchs`, `dirs` or `envi`) on the member whose `host:port` is in `server`. Returns JSON with the output in `text`.",
  ],
  zk: ["WebSocket", "The ZooKeeper client protocol, relayed to the ensemble."],
};
