// Runs one client with a fixed number of requests in flight, for ../clients.ts.
//
//   clientJob.mjs <library> <connect string> <work> <in flight> <seconds>
import { once } from "node:events";
import { createRequire } from "node:module";

const [library, connectString, work, inFlight, seconds] = process.argv.slice(2);
const require = createRequire(import.meta.url);
const data = Buffer.alloc(100, "x");
const root = `/${library}-${process.pid}`;

/**
 * Creates an adapter for the Zabra client. An adapter's `ask` sends one request and calls `done` with an
 * error or null.
 */
async function ours() {
  const { connect } = require("../../dist/package/client.js");
  const zk = await connect(connectString, { sessionTimeoutMs: 30_000 });
  await zk.create(root, data);
  const works = {
    get: () => zk.get(root),
    set: () => zk.set(root, data),
    create: (i) => zk.create(`${root}/${i}`, data),
    children: () => zk.children("/"),
  };
  return { close: () => zk.close(), ask: (i, done) => void works[work](i).then(() => done(null), done) };
}

async function theirs() {
  const zk = require("node-zookeeper-client").createClient(connectString, { sessionTimeout: 30_000 });
  const connected = once(zk, "connected");
  zk.connect();
  await connected;
  await new Promise((resolve, reject) =>
    zk.create(root, data, (error) => (error ? reject(error) : resolve())),
  );
  const works = {
    get: (_, done) => zk.getData(root, done),
    set: (_, done) => zk.setData(root, data, done),
    create: (i, done) => zk.create(`${root}/${i}`, data, done),
    children: (_, done) => zk.getChildren("/", done),
  };
  return { close: () => zk.close(), ask: works[work] };
}

const client = await (library === "zabra" ? ours() : theirs());
let sent = 0;
let answered = 0;
/** Keeps the requests in flight for `ms` milliseconds. */
const run = (ms) =>
  new Promise((resolve, reject) => {
    const untilMs = performance.now() + ms;
    let waiting = 0;
    const next = (error) => {
      if (error) return reject(error);
      answered++;
      waiting--;
      if (performance.now() < untilMs) send();
      else if (waiting === 0) resolve();
    };
    const send = () => {
      waiting++;
      client.ask(sent++, next);
    };
    for (let i = 0; i < Number(inFlight); i++) send();
  });
await run(1000);
answered = 0;
const startMs = performance.now();
const before = process.cpuUsage();
await run(Number(seconds) * 1000);
const { user, system } = process.cpuUsage(before);
const ms = performance.now() - startMs;
process.stdout.write(
  `${JSON.stringify({ perSecond: (answered / ms) * 1000, cpuUs: (user + system) / answered })}\n`,
);
await client.close();
