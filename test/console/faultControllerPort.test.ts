import { on, once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import { expect } from "chai";
import type { FaultControllerState } from "../../src/console/messages/faults.ts";
import {
  openFaultControllerPort,
  type FaultControllerPort,
} from "../../src/testing/consoleFaults/controllerPort.ts";
import { DevFaultController } from "../../src/testing/consoleFaults/devController.ts";
import { startTestServer, type TestServer } from "../../src/testing/startTestServer.ts";
import { sendHttpRequest } from "../harness/httpClient.ts";
import { openWebSocket } from "./webSocketClient.ts";

describe("the fault controller port", () => {
  let server: TestServer;
  let controllerPort: FaultControllerPort;
  let origin: string;

  beforeEach(async () => {
    server = await startTestServer({ servers: 3, console: true });
    controllerPort = await openFaultControllerPort(new DevFaultController(server));
    ({ origin } = new URL(server.console ?? ""));
  });
  afterEach(async () => {
    controllerPort.close();
    await server.stop();
  });

  /** Sends commands and resolves with the first state that satisfies `predicate`. */
  async function sendCommands(
    commands: readonly object[],
    predicate: (state: FaultControllerState) => boolean,
  ): Promise<FaultControllerState> {
    const ws = await openWebSocket(controllerPort.url, { origin });
    for (const command of commands) ws.send(JSON.stringify(command));
    for await (const [data] of on(ws, "message")) if (predicate(JSON.parse(data))) return JSON.parse(data);
    throw new Error("the fault controller closed the connection");
  }

  it("rejects a connection with the wrong Origin, Host or URL secret", async () => {
    const attempts = [
      openWebSocket(controllerPort.url, { origin: "http://127.0.0.1:1" }),
      openWebSocket(controllerPort.url, { origin: origin.replace("127.0.0.1", "example.invalid") }),
      openWebSocket(controllerPort.url, { origin: origin.replace("127.0.0.1", "127.0.0.2") }),
      openWebSocket(controllerPort.url, { origin, headers: { host: "example.invalid" } }),
      openWebSocket(controllerPort.url),
      openWebSocket(`${controllerPort.url}0`, { origin }),
    ];
    for (const result of await Promise.all(attempts.map((attempt) => attempt.then(() => "open", String))))
      expect(result).to.contain("403");
  });

  it("serves the fallback page only if the Host header is a loopback name", async () => {
    const listener = createServer(controllerPort.serveFallback).listen(0, "127.0.0.1");
    await once(listener, "listening");
    const getStatus = async (host: string): Promise<number> =>
      (await sendHttpRequest((listener.address() as AddressInfo).port, "/place.json", { headers: { host } }))
        .status;
    const statuses = [await getStatus("localhost"), await getStatus("rebound.example")];
    listener.close();
    expect(statuses).to.deep.equal([200, 403]);
  });

  it("is not advertised to the console by default", async () => {
    expect(await (await fetch(`${server.console}place.json`)).json()).to.deep.equal({ isReadOnly: false });
  });

  it("is advertised only by the server on which setFaultController() was called", async () => {
    const other = await startTestServer({ console: true });
    server.setFaultController(controllerPort);
    const fetchEnvironment = async ({ console }: TestServer): Promise<unknown> =>
      (await fetch(`${console}place.json`)).json();
    const environment = await Promise.all([server, other].map(fetchEnvironment));
    await other.stop();
    expect(environment).to.deep.equal([
      { isReadOnly: false, breaking: controllerPort.url },
      { isReadOnly: false },
    ]);
  });

  it("is still advertised to the console while all servers are stopped", async () => {
    server.setFaultController(controllerPort);
    for (const member of server.servers) await member.stop();
    const environment = await (await fetch(`${server.console}place.json`)).json();
    expect(environment).to.deep.equal({ isReadOnly: false, breaking: controllerPort.url });
  });

  it("reports an error for a command with an unknown member ID", async () => {
    const { error } = await sendCommands([{ do: "stop", id: 4 }], (state) => state.error !== undefined);
    expect(error).to.equal("unknown member 4; expected an ID from 1 to 3");
  });

  it("heals only the specified link when several links are partitioned", async () => {
    const partitionCommands = [2, 3].map((other) => ({ do: "cut", id: 1, other }));
    await sendCommands(
      partitionCommands,
      ({ members }) => members[0].cutFrom.length === 2 && members[0].role === null,
    );
    const healedState = await sendCommands(
      [{ do: "mend", id: 2, other: 1 }],
      ({ members }) => members[0].cutFrom.length < 2,
    );
    expect(healedState.members.map(({ cutFrom }) => cutFrom)).to.deep.equal([[3], [], [1]]);
  });
});
