import { join } from "node:path";
import { expect } from "chai";
import { ObserverProcess, parsePort } from "../cli/observe/observerProcess.ts";
import { TestEnsemble } from "../ensemble/testEnsemble.ts";
import { sendFourLetterCommand } from "../harness/fourLetterClient.ts";
import { writeConfig } from "../harness/spawnedServer.ts";
import { crlSettings, getExpectedOutcome, states, TestPki, type State } from "./certificateTable.ts";
import type { EntryPoint } from "./entryPoints.ts";

for (const crlSetting of crlSettings)
  describe(`certificates at every entry point, with ${crlSetting}`, () => {
    let pki: TestPki;
    let ensemble: TestEnsemble | undefined;
    let observer: ObserverProcess | undefined;
    let targets: [EntryPoint, number][];
    let outcomes: Map<State, string[]>;
    let log: string;

    before(async function () {
      this.timeout(4 * this.timeout());
      pki = new TestPki();
      const settings = await pki.start(crlSetting);
      ensemble = await TestEnsemble.create(2, [], {
        ...settings,
        secureClientPort: 0,
        secureClientPortAddress: "127.0.0.1",
        "admin.serverPort": 0,
        "zabra.console": true,
      });
      await ensemble.start();
      const isFirstLeading = (await sendFourLetterCommand(ensemble.member(1).port, "srvr")).includes(
        "leader",
      );
      const leader = ensemble.member(isFirstLeading ? 1 : 2);
      const configFile = join(pki.dir, "observer.cfg");
      writeConfig(configFile, settings);
      observer = new ObserverProcess(leader.connectString, join(pki.dir, "observer"), "--config", configFile);
      const [, quorumPort, electionPort] = leader.serverAddress.split(":").map(Number);
      targets = [
        ["client", leader.server?.securePort ?? -1],
        ["admin", leader.adminPort],
        ["webSocket", leader.adminPort],
        ["console", leader.adminPort],
        ["observer", parsePort((await observer.waitForLine())["console"])],
        ["election", electionPort],
        ["quorum", quorumPort],
      ];
      outcomes = await pki.collectOutcomes(targets);
      log = leader.logMessages.join("\n");
    });

    after(async () => {
      await observer?.stop();
      await ensemble?.close();
      pki.close();
    });

    for (const state of states)
      it(`applies the same rules to a certificate: ${state}`, () => {
        expect(targets.map(([name], i) => `${name} ${outcomes.get(state)?.[i]}`)).to.deep.equal(
          targets.map(([name]) => `${name} ${getExpectedOutcome(state, crlSetting, name)}`),
        );
      });

    it("logs the subject, the cause and the remedy of a rejection", () => {
      expect(log).to.match(/CN=admin was revoked at .*: issue a new certificate/);
      expect(log).to.match(
        /CERT_HAS_EXPIRED\): renew .*subject "CN=admin".* "CN=expired" is valid from 2020/,
      );
      for (const start of ["rejected TLS connection", "AdminServer: the client at"])
        expect(log).to.match(
          new RegExp(
            `^${start}.*ssl\\.trustStore .*add the CA.*subject "CN=admin", issuer "CN=members"`,
            "m",
          ),
        );
    });
  });
