import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { expect } from "chai";
import { FileReserve } from "../../../../src/server/limits/fileReserve.ts";
import { logTo } from "../../../support/logTo.ts";
import { skipUnless } from "../../../support/platform.ts";

describe("FileReserve", () => {
  before(function () {
    skipUnless(this, "posix");
  });
  const sockets: Socket[] = [];

  afterEach(() => {
    for (const socket of sockets.splice(0)) socket.destroy();
  });

  /** Returns a connected socket and its file descriptor. */
  async function open(): Promise<{ socket: Socket; number: number }> {
    const server = createServer((accepted) => sockets.push(accepted)).listen(0, "127.0.0.1");
    await once(server, "listening");
    const socket = connect((server.address() as AddressInfo).port, "127.0.0.1");
    sockets.push(socket);
    await once(socket, "connect");
    server.close();
    const { fd } = Reflect.get(socket, "_handle") as { fd: number };
    return { socket, number: fd };
  }

  it("rejects clients near the open file limit, and sooner in an ensemble", async () => {
    const { socket, number } = await open();
    const admits = (isMember: boolean, limit: number): boolean =>
      new FileReserve(logTo([]), isMember, () => limit).admitsClient(socket);
    expect([admits(false, number + 1), admits(true, number + 1)], "all in use").to.deep.equal([false, false]);
    const fourFifths = Math.round(number / 0.8);
    expect([admits(false, fourFifths), admits(true, fourFifths)], "four fifths").to.deep.equal([true, false]);
    expect([admits(false, number * 2), admits(true, number * 2)], "half").to.deep.equal([true, true]);
  });

  it("reports to an HTTP port when only the server's reserved descriptors are left", async () => {
    const { socket, number } = await open();
    const isScarce = (limit: number | null): boolean =>
      new FileReserve(logTo([]), false, () => limit).isScarce(socket);
    expect([number + 1, number * 2, null].map(isScarce)).to.deep.equal([true, false, false]);
  });

  it("rejects no clients if the limit is absent or unknown", async () => {
    const { socket } = await open();
    const fails = (): number => {
      throw new Error("EMFILE");
    };
    expect(new FileReserve(logTo([]), true, () => null).admitsClient(socket)).to.equal(true);
    expect(new FileReserve(logTo([]), true, fails).admitsClient(socket)).to.equal(true);
  });

  it("logs a rate-limited warning that suggests a fix", async () => {
    const { socket, number } = await open();
    const lines: string[] = [];
    const files = new FileReserve(logTo(lines), false, () => number);
    for (let i = 0; i < 10; i++) files.admitsClient(socket);
    expect(lines).to.have.length(1);
    expect(lines[0]).to.include(`${number} of ${number} are in use`).and.include("ulimit -n");
  });
});
