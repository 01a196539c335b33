import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { getLocationFromPath } from "../../../src/cli/doctor/dataLocation.ts";
import { formatFindingsForPod } from "../../../src/cli/doctor/podHints.ts";
import type { Remedy } from "../../../src/cli/doctor/remedy.ts";
import { formatFindingForHost, type FindingKind } from "../../../src/cli/doctor/reportFormat.ts";
import { adaptWarningToPod, getPodStartupHint } from "../../../src/cli/scaling/kubernetes/kubectlHints.ts";
import { loadConfig } from "../../../src/server/config/loadConfig.ts";
import { ZabraError } from "../../../src/util/zabraError.ts";
import { join } from "../../harness/portablePaths.ts";
import { diagnoseDataDir } from "./testHelpers.ts";

describe("hints for Kubernetes pods", () => {
  const env = { ZABRA_STATEFULSET: "zoo", ZABRA_NAMESPACE: "prod", HOSTNAME: "zoo-2" };
  const location = { ...getLocationFromPath("/data", "/datalog"), dataDir: "/data", dataLogDir: "/datalog" };
  const purge = { type: "shell", command: "zabra purge /data -n 3" } as const;
  const removeSetting = { type: "notice", hint: "remove it", code: null } as const;
  const adaptHint = (
    kind: FindingKind,
    nextStep: Remedy,
    lockOwner: string | null,
    extraEnv = {},
  ): string | null => {
    const finding = { kind, weight: "refused", cause: "", loss: "", next: nextStep } as const;
    const podFindings = formatFindingsForPod({ findings: [finding], lockOwner }, { ...env, ...extraEnv });
    return (podFindings?.[0] ?? formatFindingForHost(finding)).next;
  };

  it("leaves hints unchanged outside a pod", () => {
    expect(adaptHint("volume", purge, "", { HOSTNAME: "laptop" })).to.equal("zabra purge /data -n 3");
    expect(getPodStartupHint(new Error("failed"), {})).to.equal(null);
  });

  it("wraps suggested commands in kubectl exec", () => {
    expect(adaptHint("volume", purge, "")).to.equal(
      "kubectl -n prod exec zoo-2 -- sh -c 'zabra purge /data -n 3'",
    );
    expect(
      adaptHint("volume", { type: "shell", intro: "see: ", command: "du -xh /data | tail" }, ""),
    ).to.equal("see: kubectl -n prod exec zoo-2 -- sh -c 'du -xh /data | tail'");
    expect(adaptHint("digest", { type: "compareDigests", location }, "")).to.include(
      "exec zoo-2 -- wget -qO- http:",
    );
  });

  it("suggests saving the backup outside the pod without exposing the password", () => {
    const nextStep = adaptHint("damaged-log", { type: "backUp", location }, "", {
      ZOO_SUPER_PASSWORD: "secret",
    });
    expect(nextStep)
      .to.include("super:$ZOO_SUPER_PASSWORD")
      .and.include(">saved.tar")
      .and.not.include("secret");
  });

  it("suggests a debug pod to repair a server that does not start", () => {
    expect(adaptHint("damaged-log", { type: "repair", location }, null))
      .to.include("exec -it zoo-2-debug -- zabra doctor /data --logs /datalog --repair")
      .and.include("pvc data-zoo-2 datalog-zoo-2");
  });

  it("suggests scaling to zero replicas before repairing a running server", () => {
    const helmEnv = { ZABRA_SCALE_COMMAND: "helm upgrade zoo chart --set replicas={replicas}" };
    expect(adaptHint("damaged-log", { type: "repair", location }, "", helmEnv)).to.match(
      /^`size=.* debug zoo-2 .*replicas=0 && .*--for=delete.* --repair; .*replicas=\$size; }`/,
    );
  });

  it("removes in-pod commands from a hint that already uses kubectl", () => {
    const nextStep = {
      type: "fixConfig",
      hint: "run: kubectl get pods",
      args: "zoo.cfg",
      hasPodHint: true,
    } as const;
    expect(adaptHint("configuration", nextStep, null)).to.equal("run: kubectl get pods");
  });

  it("adds the Helm or kubectl fix to a configuration warning", () => {
    const chartEnv = { ...env, ZABRA_SCALE_COMMAND: "helm" };
    expect(adaptWarningToPod("zoo.cfg line 3: remove it", null, chartEnv)).to.include("chart's values");
    expect(adaptWarningToPod("a warning", "OPEN_PEER_PORTS", chartEnv)).to.include("networkPolicy.enabled");
    expect(adaptWarningToPod("a warning", "FEW_VOTERS", env)).to.match(/--replicas=3$/);
    expect(adaptWarningToPod("remove it", null, {})).to.equal("remove it");
  });

  it("does not suggest editing the generated zoo.cfg", () => {
    expect(adaptHint("member", { type: "editMembers", hint: "replace the server.N lines" }, "")).to.match(
      /kubectl -n prod delete pod zoo-2$/,
    );
    expect(adaptHint("configuration", removeSetting, "")).to.include("ZOO_CFG_EXTRA");
    expect(adaptHint("configuration", removeSetting, "", { ZABRA_SCALE_COMMAND: "helm" })).to.include(
      "chart's values",
    );
  });

  it("words the findings of a real configuration for the pod", async () => {
    const dir = mkdtempSync(join(tmpdir(), "zabra-pod-"));
    try {
      writeFileSync(join(dir, "myid"), "1");
      const file = join(dir, "zoo.cfg");
      const lines = [
        `dataDir=${dir}`,
        "initLimit=5",
        "syncLimit=2",
        "quorumListenOnAllIPs=true",
        "server.1=127.0.0.1:2888:3888;2181",
        "server.2=127.0.0.1:2889:3889;2182",
      ];
      writeFileSync(file, lines.join("\n"));
      const warnings = loadConfig({ file }).notices.map(({ text, code }) =>
        adaptWarningToPod(text, code, env),
      );
      expect(warnings.join("\n"))
        .to.match(/two voters.*--replicas=3$/m)
        .and.match(/other machines.*NetworkPolicy$/m);
      writeFileSync(join(dir, "log.1"), "");
      expect(formatFindingsForPod(await diagnoseDataDir(dir), env)?.[0].next).to.match(
        /zoo-2-debug -- sh -c 'cd .* mv -n log\.1 /,
      );
    } finally {
      rmSync(dir, { recursive: true });
    }
  });

  it("suggests replacing the PVCs only if a data error caused the startup failure", () => {
    const getStartupHint = (code: "GAP" | "REFUSED" | "ELECTION_PORT"): string | null =>
      getPodStartupHint(new ZabraError("failed", "", { code }), env);
    expect(getStartupHint("GAP")).to.include("pvc data-zoo-2 datalog-zoo-2").and.include("debug zoo-2");
    expect(getStartupHint("REFUSED")).to.include("ZOO_CFG_EXTRA").and.not.include("pvc");
    expect(getStartupHint("ELECTION_PORT")).to.include("debug zoo-2").and.not.include("pvc");
  });
});
