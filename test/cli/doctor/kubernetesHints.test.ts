import { expect } from "chai";
import { adaptFindingsToPod } from "../../../src/cli/doctor/podHints.ts";
import type { FindingKind } from "../../../src/cli/doctor/reportFormat.ts";
import { adaptWarningToPod, getPodStartupHint } from "../../../src/cli/scaling/kubernetes/kubectlHints.ts";
import { ZabraError } from "../../../src/util/zabraError.ts";

describe("hint rewriting for Kubernetes pods", () => {
  const env = { ZABRA_STATEFULSET: "zoo", ZABRA_NAMESPACE: "prod", HOSTNAME: "zoo-2" };
  const dataLocation = {
    dataDir: "/data",
    dataLogDir: "/datalog",
    saveCommand: "zabra backup backups --from http://127.0.0.1:8080 --auth ip:",
    digestCommand: "curl http://127.0.0.1:8080/commands/hash",
  };
  const adaptHint = (
    kind: FindingKind,
    nextStep: string,
    lockOwner: string | null,
    extraEnv = {},
  ): string | null => {
    const finding = { kind, weight: "refused", cause: "", loss: "", next: nextStep } as const;
    return adaptFindingsToPod({ findings: [finding], lockOwner }, dataLocation, {
      ...env,
      ...extraEnv,
    })[0].next;
  };

  it("leaves hints unchanged outside a pod", () => {
    expect(adaptHint("volume", "zabra purge /data -n 3", "", { HOSTNAME: "laptop" })).to.equal(
      "zabra purge /data -n 3",
    );
    expect(getPodStartupHint(new Error("failed"), {})).to.equal(null);
  });

  it("wraps suggested commands in kubectl exec", () => {
    expect(adaptHint("volume", "zabra purge /data -n 3", "")).to.equal(
      "kubectl -n prod exec zoo-2 -- sh -c 'zabra purge /data -n 3'",
    );
    expect(adaptHint("volume", "see: du -xh /data | tail", "")).to.equal(
      "see: kubectl -n prod exec zoo-2 -- sh -c 'du -xh /data | tail'",
    );
    expect(adaptHint("digest", `here: ${dataLocation.digestCommand}`, "")).to.include(
      "exec zoo-2 -- wget -qO- http:",
    );
  });

  it("suggests saving the backup outside the pod without exposing the password", () => {
    const nextStep = adaptHint("damaged-log", `save: ${dataLocation.saveCommand}`, "", {
      ZOO_SUPER_PASSWORD: "secret",
    });
    expect(nextStep)
      .to.include("super:$ZOO_SUPER_PASSWORD")
      .and.include(">saved.tar")
      .and.not.include("secret");
  });

  it("suggests a debug pod to repair a server that does not start", () => {
    expect(adaptHint("damaged-log", "zabra doctor /conf/zoo.cfg --repair", null))
      .to.include("exec -it zoo-2-debug -- zabra doctor /data --logs /datalog --repair")
      .and.include("pvc data-zoo-2 datalog-zoo-2");
  });

  it("suggests scaling to zero replicas before repairing a running server", () => {
    const helmEnv = { ZABRA_SCALE_COMMAND: "helm upgrade zoo chart --set replicas={replicas}" };
    expect(adaptHint("damaged-log", "zabra doctor /conf/zoo.cfg --repair", "", helmEnv)).to.match(
      /^`size=.* debug zoo-2 .*replicas=0 && .*--for=delete.* --repair; .*replicas=\$size; }`/,
    );
  });

  it("removes in-pod commands from a hint that already uses kubectl", () => {
    const nextStep = "run: kubectl get pods; then run: zabra --check-config /conf/zoo.cfg";
    expect(adaptHint("configuration", nextStep, null)).to.equal("run: kubectl get pods");
  });

  it("adds the Helm or kubectl fix to a configuration warning", () => {
    const chartEnv = { ...env, ZABRA_SCALE_COMMAND: "helm" };
    expect(adaptWarningToPod("zoo.cfg line 3: remove it", chartEnv)).to.include("chart's values");
    expect(adaptWarningToPod("Set up a firewall", chartEnv)).to.include("networkPolicy.enabled");
    expect(adaptWarningToPod("with three voters, the ensemble tolerates one failure", env)).to.match(
      /--replicas=3$/,
    );
    expect(adaptWarningToPod("remove it", {})).to.equal("remove it");
  });

  it("does not suggest editing the generated zoo.cfg", () => {
    expect(adaptHint("member", "replace the server.N lines", "")).to.match(
      /kubectl -n prod delete pod zoo-2$/,
    );
    expect(adaptHint("configuration", "remove it", "")).to.include("ZOO_CFG_EXTRA");
    expect(adaptHint("configuration", "remove it", "", { ZABRA_SCALE_COMMAND: "helm" })).to.include(
      "chart's values",
    );
  });

  it("suggests replacing the PVCs only if a data error caused the startup failure", () => {
    const getStartupHint = (code: "GAP" | "REFUSED" | "ELECTION_PORT"): string | null =>
      getPodStartupHint(new ZabraError("failed", "", { code }), env);
    expect(getStartupHint("GAP")).to.include("pvc data-zoo-2 datalog-zoo-2").and.include("debug zoo-2");
    expect(getStartupHint("REFUSED")).to.include("ZOO_CFG_EXTRA").and.not.include("pvc");
    expect(getStartupHint("ELECTION_PORT")).to.include("debug zoo-2").and.not.include("pvc");
  });
});
