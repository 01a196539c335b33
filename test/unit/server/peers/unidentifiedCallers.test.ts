import { Socket } from "node:net";
import { expect } from "chai";
import { UnidentifiedCallers } from "../../../../src/server/peers/unidentifiedCallers.ts";

describe("UnidentifiedCallers", () => {
  let filesLeft = 0;
  const callers = (): UnidentifiedCallers => new UnidentifiedCallers(() => filesLeft-- > 0);
  const sockets = (count: number): Socket[] => Array.from({ length: count }, () => new Socket());
  const open = (all: readonly Socket[]): boolean[] => all.map(({ destroyed }) => !destroyed);

  it("disconnects no callers while enough file descriptors are available", () => {
    filesLeft = 5;
    const all = sockets(5);
    const port = callers();
    for (const socket of all) port.arrived(socket);
    expect(open(all)).to.deep.equal([true, true, true, true, true]);
  });

  it("disconnects the longest-idle caller, but never a server that has identified itself", () => {
    filesLeft = 3;
    const [member, first, second, later, last] = sockets(5);
    const port = callers();
    for (const socket of [member, first, second]) port.arrived(socket);
    port.known(member);
    port.arrived(later);
    port.arrived(last);
    expect(open([member, first, second, later, last])).to.deep.equal([true, false, false, false, true]);
  });

  it("keeps the last file descriptors free, however many unidentified callers connect", () => {
    const border = 100;
    const byNumber: Socket[] = [];
    let highest = 0;
    /** Assigns the lowest free descriptor number, as the OS does. */
    const numberOf = (socket: Socket): number => {
      let number = 0;
      while (byNumber[number]?.destroyed === false) number++;
      byNumber[number] = socket;
      return number;
    };
    const port = new UnidentifiedCallers((socket) => {
      const number = numberOf(socket);
      highest = Math.max(highest, number);
      return number < border;
    });
    for (const socket of sockets(2000)) port.arrived(socket);
    expect(highest).to.be.within(border, border + 1);
  });

  it("rejects a new caller if all other connections are from known servers", () => {
    filesLeft = 1;
    const [member, stranger] = sockets(2);
    const port = callers();
    port.arrived(member);
    port.known(member);
    port.arrived(stranger);
    expect(open([member, stranger])).to.deep.equal([true, false]);
  });

  it("replaces a raw socket with its TLS socket after the handshake", () => {
    filesLeft = 1;
    const [raw, secure, last] = sockets(3);
    const port = callers();
    port.arrived(raw);
    port.becomes(raw, secure);
    port.arrived(last);
    expect(open([raw, secure, last])).to.deep.equal([true, false, true]);
  });
});
