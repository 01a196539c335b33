import { expect } from "chai";
import { ZabraError } from "../../../src/core/zabraError.ts";
import { adaptWarningToPod, startupAdviceForPod } from "../../../src/cli/scaling/podAdvice.ts";
import type { FindingKind } from "../../../src/cli/doctor/diagnosis.ts";
import { adaptToPod } from "../../../src/cli/doctor/podFindings.ts";

describe("advice in a Kubernetes pod", () => {
  const env = { ZABRA_STATEFULSET: "zoo", ZABRA_NAMESPACE: "prod", HOSTNAME: "zoo-2" };
  const place = {
    dataDir: "/data",
    dataLogDir: "/datalog",
    saveCommand: "zabra backup backups --from http://127.0.0.1:8080 --auth ip:",
    digestCommand: "curl http://127.0.0.1:8080/commands/hash",
  };
  const adapt = (kind: FindingKind, next: string, usedBy: string | null, more = {}): string | null => {
    const finding = { kind, weight: "refused", cause: "", loss: "", next } as const;
    return adaptToPod({ findings: [finding], usedBy }, place, { ...env, ...more })[0].next;
  };

  it("is unchanged outside a pod", () => {
    expect(adapt("volume", "zabra purge /data -n 3", "", { HOSTNAME: "laptop" })).to.equal(
      "zabra purge /data -n 3",
    );
    expect(startupAdviceForPod(new Error("failed"), {})).to.equal(null);
  });

  it("runs commands through kubectl, using only programs available in the image", () => {
    expect(adapt("volume", "zabra purge /data -n 3", "")).to.equal(
      "kubectl -n prod exec zoo-2 -- sh -c 'zabra purge /data -n 3'",
    );
    expect(adapt("volume", "see: du -xh /data | tail", "")).to.equal(
      "see: kubectl -n prod exec zoo-2 -- sh -c 'du -xh /data | tail'",
    );
    expect(adapt("digest", `here: ${place.digestCommand}`, "")).to.include("exec zoo-2 -- wget -qO- http:");
  });

  it("saves data outside the pod, without printing the password", () => {
    const next = adapt("damaged-log", `save: ${place.saveCommand}`, "", { ZOO_SUPER_PASSWORD: "secret" });
    expect(next).to.include("super:$ZOO_SUPER_PASSWORD").and.include(">saved.tar").and.not.include("secret");
  });

  it("uses a copy of the pod to repair a server that does not start", () => {
    expect(adapt("damaged-log", "zabra doctor /conf/zoo.cfg --repair", null))
      .to.include("exec -it zoo-2-debug -- zabra doctor /data --logs /datalog --repair")
      .and.include("pvc data-zoo-2 datalog-zoo-2");
  });

  it("scales down to repair a running server, then restores the replica count", () => {
    const helm = { ZABRA_SCALE_COMMAND: "helm upgrade zoo chart --set replicas={replicas}" };
    expect(adapt("damaged-log", "zabra doctor /conf/zoo.cfg --repair", "", helm)).to.match(
      /^`size=.* debug zoo-2 .*replicas=0 && .*--for=delete.* --repair; .*replicas=\$size; }`/,
    );
  });

  it("does not append a command that only works in the pod to a kubectl command", () => {
    const next = "run: kubectl get pods; then: zabra --check-config /conf/zoo.cfg";
    expect(adapt("configuration", next, null)).to.equal("run: kubectl get pods");
  });

  it("explains how to fix a configuration warning from the log", () => {
    const chart = { ...env, ZABRA_SCALE_COMMAND: "helm" };
    expect(adaptWarningToPod("zoo.cfg line 3: remove it", chart)).to.include("chart's values");
    expect(adaptWarningToPod("Set up a firewall", chart)).to.include("networkPolicy.enabled");
    expect(adaptWarningToPod("with three voters, one may fail", env)).to.match(/--replicas=3$/);
    expect(adaptWarningToPod("remove it", {})).to.equal("remove it");
  });

  it("does not advise editing the generated zoo.cfg", () => {
    expect(adapt("member", "correct its lines server.N", "")).to.match(/kubectl -n prod delete pod zoo-2$/);
    expect(adapt("configuration", "remove it", "")).to.include("ZOO_CFG_EXTRA");
    expect(adapt("configuration", "remove it", "", { ZABRA_SCALE_COMMAND: "helm" })).to.include(
      "chart's values",
    );
  });

  it("suggests replacing the volumes only if startup failed because of the data", () => {
    const advice = (code: "GAP" | "REFUSED" | "ELECTION_PORT"): string | null =>
      startupAdviceForPod(new ZabraError("failed", "", { code }), env);
    expect(advice("GAP")).to.include("pvc data-zoo-2 datalog-zoo-2").and.include("debug zoo-2");
    expect(advice("REFUSED")).to.include("ZOO_CFG_EXTRA").and.not.include("pvc");
    expect(advice("ELECTION_PORT")).to.include("debug zoo-2").and.not.include("pvc");
  });
});
