import { createHook } from "node:async_hooks";
import { execFileSync, spawnSync } from "node:child_process";
import { once } from "node:events";
import { fstatSync, readdirSync, readFileSync } from "node:fs";
import { connect, createServer, Socket, type AddressInfo } from "node:net";
import { join } from "node:path";
import { Writable } from "node:stream";
import { setImmediate } from "node:timers/promises";
import { createSecureContext, Server as TlsServer, TLSSocket } from "node:tls";
import { fileURLToPath } from "node:url";
import { getHeapStatistics } from "node:v8";
import { expect } from "chai";
import {
  disableWritev,
  gcFlags,
  getBlockingSetter,
  getFileDescriptor,
  getWrappedSocket,
  replaceSecureContext,
  runGc,
  unrefServerHandle,
} from "../../../src/node/runtimeInternals.ts";
import { skipUnless } from "../../harness/platform.ts";

const repoRoot = fileURLToPath(new URL("../../..", import.meta.url));

// A failure here means that Node has changed the undocumented interface named in the test title. Update
// src/node/runtimeInternals.ts to match.
describe(`undocumented interfaces in Node ${process.version}`, () => {
  it("TLSSocket._parent is the wrapped socket", () => {
    const rawSocket = new Socket();
    const socket = new TLSSocket(rawSocket);
    expect(getWrappedSocket(socket)).to.equal(rawSocket);
    socket.destroy();
  });

  it("tls.Server._sharedCreds holds the server's SecureContext", () => {
    const [server, otherServer] = [new TlsServer(), new TlsServer()];
    const context = createSecureContext();
    expect(replaceSecureContext(server, context)).to.equal(true);
    server.setTicketKeys(otherServer.getTicketKeys());
    replaceSecureContext(server, createSecureContext());
    expect(server.getTicketKeys()).to.not.deep.equal(otherServer.getTicketKeys());
  });

  it("setting _writev to null makes a stream write buffered chunks one at a time", () => {
    const calls: string[] = [];
    const stream = new Writable({
      write: (_chunk, _encoding, done) => done(void calls.push("write")),
      writev: (_chunks, done) => done(void calls.push("writev")),
    });
    disableWritev(stream);
    stream.cork();
    stream.write("a");
    stream.end("b");
    expect(calls).to.deep.equal(["write", "write"]);
  });

  it("net.Socket exposes _handle.fd and _handle.setBlocking", async function () {
    skipUnless(this, "posix");
    const server = createServer((serverSocket) => serverSocket.resume()).listen(0, "127.0.0.1");
    await once(server, "listening");
    const socket = connect((server.address() as AddressInfo).port, "127.0.0.1");
    try {
      await once(socket, "connect");
      expect(fstatSync(getFileDescriptor(socket) ?? -1).isSocket()).to.equal(true);
      expect(getBlockingSetter(socket)).to.be.a("function");
    } finally {
      socket.end();
      await once(server.close(), "close");
    }
  });

  it("process.moduleLoadList includes the node:test runner once it is loaded", () => {
    const code = `import { isNodeTestLoaded } from "./src/node/runtimeInternals.ts";
      const before = isNodeTestLoaded();
      await import("node:test");
      console.log(JSON.stringify([before, isNodeTestLoaded()]));`;
    const args = ["--import", "tsx", "--input-type=module", "-e", code];
    expect(execFileSync(process.execPath, args, { cwd: repoRoot, encoding: "utf8" })).to.include(
      "[false,true]",
    );
  });

  it("async_hooks exposes a TCPSERVERWRAP handle that supports unref()", async () => {
    const countServers = (): number =>
      process.getActiveResourcesInfo().filter((name) => name === "TCPServerWrap").length;
    const baseline = countServers();
    const hook = createHook({ init: (_id, type, _trigger, handle) => unrefServerHandle(type, handle) });
    hook.enable();
    const unreferencedServer = createServer().listen(0, "127.0.0.1");
    await once(unreferencedServer, "listening");
    hook.disable();
    const referencedServer = createServer().listen(0, "127.0.0.1");
    await once(referencedServer, "listening");
    const addedCount = countServers() - baseline;
    await Promise.all([unreferencedServer, referencedServer].map((server) => once(server.close(), "close")));
    expect(addedCount).to.equal(1);
  });

  it("V8 supports every flag in gcFlags", () => {
    const { stdout } = spawnSync(process.execPath, ["--v8-options"], { encoding: "utf8" });
    expect(gcFlags.filter((name) => !stdout.includes(`--${name} `))).to.deep.equal([]);
  });

  it("--expose-gc can be enabled at runtime to force a major GC", async () => {
    const garbage = new WeakRef({});
    await setImmediate();
    runGc("major");
    expect(garbage.deref()).to.equal(undefined);
  });

  it("getHeapStatistics().external_memory excludes unreachable buffers after a major GC", () => {
    runGc("major");
    const baseline = getHeapStatistics().external_memory;
    const buffers = Array.from({ length: 20 }, () => Buffer.allocUnsafeSlow(1_000_000));
    runGc("major");
    buffers.length = 0;
    runGc("major");
    expect(getHeapStatistics().external_memory - baseline).to.be.below(5_000_000);
  });

  it("--expose-gc can force a minor GC that frees short-lived buffers", () => {
    runGc("major");
    const baseline = getHeapStatistics().external_memory;
    for (let i = 0; i < 4; i++) Buffer.allocUnsafeSlow(1_000_000);
    runGc("minor");
    expect(getHeapStatistics().external_memory - baseline).to.be.below(1_000_000);
  });

  it("Buffer exposes utf8Slice, latin1Slice and utf8Write", () => {
    const bytes = Buffer.alloc(4);
    const callMethod = (name: string, ...args: unknown[]): unknown =>
      Reflect.apply(Reflect.get(bytes, name), bytes, args);
    expect(callMethod("utf8Write", "é", 1, 3)).to.equal(2);
    expect([callMethod("utf8Slice", 1, 3), callMethod("latin1Slice", 1, 3)]).to.deep.equal(["é", "Ã©"]);
  });
});

describe("src/node/runtimeInternals.ts", () => {
  it("returns a fallback value instead of throwing if a Node internal is missing", () => {
    expect(getWrappedSocket({})).to.equal(undefined);
    expect(replaceSecureContext({}, {})).to.equal(false);
    expect(getFileDescriptor({})).to.equal(null);
    expect(getBlockingSetter({ _handle: {} })).to.equal(null);
    disableWritev(Object.freeze({}));
  });

  it("is the only module that uses undocumented Node APIs", () => {
    const undocumentedPattern =
      /(?:\w[.?!]*\.|["'`])_[a-z]\w*|moduleLoadList|setFlagsFromString|process\.binding|internalBinding|getOwnPropertySymbols|[A-Z]{3}WRAP\b|["']node:_|["']internal\//g;
    // False positives: a DNS SRV name, a znode name prefix and a metric suffix.
    const falsePositivePattern = /\._tcp\.|_c_|"_total"/g;
    const exemptFiles = ["src/node/runtimeInternals.ts"];
    const usages = ["src", "protocol"]
      .flatMap((topDir) =>
        readdirSync(join(repoRoot, topDir), { recursive: true, encoding: "utf8" }).map((name) =>
          join(topDir, name).replaceAll("\\", "/"),
        ),
      )
      .filter((file) => /\.tsx?$/.test(file) && !exemptFiles.includes(file))
      .flatMap((file) => {
        const code = readFileSync(join(repoRoot, file), "utf8").replace(/^\s*(?:\/\/|\/?\*).*/gm, "");
        return Array.from(
          code.replace(falsePositivePattern, "").matchAll(undocumentedPattern),
          ([usage]) => `${file}: ${usage}`,
        );
      });
    expect(usages).to.deep.equal([]);
  });
});
