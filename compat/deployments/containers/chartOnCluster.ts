import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { connect as connectTcp } from "node:net";
import { text } from "node:stream/consumers";
import { connect as connectTls } from "node:tls";
import { check } from "../../../test/harness/results.ts";
import {
  checkNotesCommands,
  checkRestartWithStaleDns,
  checkUpgradeWithPodDown,
  checkVolumeExpansion,
} from "./chartOperations.ts";
import {
  chartDir,
  extractReleasedChart,
  getCertificateNames,
  issueCertificate,
  password,
} from "./chartSamples.ts";
import { eventually } from "./commands.ts";
import { checkBackupAndRestore } from "./disasterRecovery.ts";
import type { Ensemble } from "./kubernetesEnsemble.ts";
import { applyResources, execCommand } from "./kubernetesTools.ts";

/* Tests the chart with running pods. */

/** Reduces the CPU request, because the default requests of five servers exceed the node's capacity. */
const lowCpuValues = { resources: { requests: { cpu: "10m" } } };

function upgradeRelease(
  { namespace }: Ensemble,
  values: object,
  ...extraArgs: readonly string[]
): Promise<string> {
  const args = [
    "upgrade",
    "--install",
    "zookeeper",
    chartDir,
    "--namespace",
    namespace,
    "--values",
    "-",
    ...extraArgs,
  ];
  return execCommand("helm", args, JSON.stringify({ ...lowCpuValues, ...values }));
}

function createSecret({ namespace }: Ensemble, name: string, stringData: object): Promise<void> {
  return applyResources({ apiVersion: "v1", kind: "Secret", metadata: { name, namespace }, stringData });
}

export function createBackupPvc({ namespace }: Ensemble): Promise<void> {
  const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
  return applyResources({
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: { name: "backups", namespace },
    spec,
  });
}

/** Asserts that a client that connects with `options` is rejected and cannot write. */
async function assertClientRejected(ensemble: Ensemble, options: Ensemble["options"]): Promise<void> {
  await assert.rejects(ensemble.withClient((zk) => zk.create("/stranger"), 0, options));
  assert.ok(!(await ensemble.withClient((zk) => zk.children("/"), 0)).includes("stranger"));
}

/** Installs the chart with the default values, then enables and tests one feature at a time. */
export async function checkPlainChart(ensemble: Ensemble, dir: string): Promise<void> {
  const getSuperPassword = (): Promise<string> =>
    ensemble.kubectl("get", "secret", "zookeeper-super", "--output=jsonpath={.data}");
  const values = {
    console: { enabled: true },
    backup: { claim: "backups" },
    logins: { secret: "users" },
    service: { type: "NodePort" },
    commonLabels: { team: "search" },
    extraEnvFrom: [{ secretRef: { name: "flags" } }],
  };
  await check("the chart of the last release starts three servers", async () => {
    const args = ["install", "zookeeper", await extractReleasedChart(dir), "--values=-", "--wait"];
    await execCommand("helm", [...args, "--namespace", ensemble.namespace], JSON.stringify(lowCpuValues));
    await ensemble.waitForMembers(3);
    assert.match(
      await (await fetch(`http://${ensemble.getHost(2)}:7000/metrics`)).text(),
      /^zabra_ready(\{.*\})? 1/m,
    );
  });
  await check("helm upgrade --reuse-values enables the console and authentication under load", async () => {
    const passwordBefore = await getSuperPassword();
    await Promise.all([createSecret(ensemble, "users", { app: password }), createBackupPvc(ensemble)]);
    await createSecret(ensemble, "flags", { SERVER_JVMFLAGS: "-Dzookeeper.4lw.commands.whitelist=ruok" });
    await ensemble.runUnderLoad("upgrade", async () => {
      await upgradeRelease(
        ensemble,
        { ...values, logins: { secret: "users", required: false } },
        "--reuse-values",
      );
      await ensemble.waitForRollout();
    });
    assert.equal(await getSuperPassword(), passwordBefore);
    assert.match(await (await fetch(`http://${ensemble.getHost(0)}:8080/`)).text(), /<html|<!doctype html/i);
  });
  await check(
    "servers that require authentication reject anonymous clients and wrong passwords",
    async () => {
      await upgradeRelease(ensemble, values);
      await ensemble.waitForRollout();
      ensemble.options = { sasl: { username: "app", password } };
      await ensemble.waitForMembers(3);
      await assertClientRejected(ensemble, {});
      await assertClientRejected(ensemble, { sasl: { username: "app", password: "wrong" } });
    },
  );
  await check("JVM flags from extraEnvFrom take effect", async () => {
    assert.equal(await text(connectTcp(2181, ensemble.getHost(0)).end("ruok")), "imok");
  });
  await check("the commands in NOTES.txt work with password authentication", () =>
    checkNotesCommands(ensemble),
  );
  await check("the backup and restore jobs work with password authentication", () =>
    checkBackupAndRestore(ensemble, "plain"),
  );
  await check("enabling TLS on an existing release preserves the data", async () => {
    const tlsFiles = await issueCertificate(dir, await getCertificateNames(ensemble.namespace));
    await createSecret(ensemble, "keys", tlsFiles);
    await upgradeRelease(ensemble, { ...values, tls: { secret: "keys", clientAuth: "none" } });
    await ensemble.kubectl("delete", "pods", "--selector=app.kubernetes.io/instance=zookeeper");
    ensemble.options = { ...ensemble.options, tls: { ca: tlsFiles["ca.crt"] } };
    await ensemble.waitForMembers(3);
    assert.ok((await ensemble.withClient((zk) => zk.children("/"))).includes("upgrade"));
    await assert.rejects(once(connectTcp(2181, ensemble.getHost(0)), "connect"), { code: "ECONNREFUSED" });
  });
  await check("the commands in NOTES.txt work with TLS and password authentication", () =>
    checkNotesCommands(ensemble),
  );
  await check("expanding the volumes does not restart any pod", () => checkVolumeExpansion(ensemble));
  await check("the documented upgrade keeps the quorum while a pod is down", () =>
    checkUpgradeWithPodDown(ensemble),
  );
}

/** Tests the chart with TLS and client certificates enabled from the first start. */
export async function checkSecuredChart(ensemble: Ensemble, dir: string): Promise<void> {
  const dnsNames = await getCertificateNames(ensemble.namespace);
  const { "ca.crt": ca, "tls.crt": cert, "tls.key": key } = await issueCertificate(dir, ["app"]);
  const values = {
    tls: { secret: "keys" },
    logins: { secret: "users" },
    backup: { claim: "backups" },
  };
  ensemble.options = { tls: { ca, cert, key } };
  await check("the chart starts with TLS and rejects clients without a certificate", async () => {
    await createSecret(ensemble, "keys", await issueCertificate(dir, dnsNames));
    await Promise.all([createSecret(ensemble, "users", { app: password }), createBackupPvc(ensemble)]);
    await upgradeRelease(ensemble, values, "--wait");
    await ensemble.waitForMembers(3);
    await assertClientRejected(ensemble, { tls: { ca } });
  });
  await check("the commands in NOTES.txt work with client certificates", () => checkNotesCommands(ensemble));
  await check("a TLS ensemble recovers from a restart of all pods while DNS is stale", () =>
    checkRestartWithStaleDns(ensemble),
  );
  await check("helm upgrade scales a TLS ensemble up and down without losing writes", () =>
    ensemble.scaleUpAndDown((replicas) => upgradeRelease(ensemble, { ...values, replicas })),
  );
  await check("the backup and restore jobs work with TLS", () => checkBackupAndRestore(ensemble, "secured"));
  await check("servers load a renewed certificate without a restart", async () => {
    const getContainerIds = (): Promise<string[]> =>
      Promise.all([0, 1, 2].map((i) => ensemble.waitForContainer(i)));
    const containerIdsBefore = await getContainerIds();
    const renewedCertificate = await issueCertificate(dir, dnsNames);
    await createSecret(ensemble, "keys", renewedCertificate);
    for (const host of [0, 1, 2].map((i) => ensemble.getHost(i))) {
      for (const port of [2281, 8080]) {
        await eventually(async () => {
          const socket = connectTls({ host, port, ca, cert, key });
          await once(socket, "secureConnect");
          const serialNumber = socket.getPeerCertificate().serialNumber;
          socket.destroy();
          assert.equal(serialNumber, new X509Certificate(renewedCertificate["tls.crt"]).serialNumber);
        });
      }
    }
    assert.deepEqual(await getContainerIds(), containerIdsBefore);
  });
  await checkReinstall(ensemble, values);
}

/** Checks that a reinstall keeps the data. The znode /secured-two must already exist. */
async function checkReinstall(ensemble: Ensemble, values: object): Promise<void> {
  const uninstall = async (): Promise<void> => {
    await execCommand("helm", ["uninstall", "zookeeper", "--namespace", ensemble.namespace, "--wait"]);
    await ensemble.waitForMembers(0);
  };
  const hasData = (): Promise<boolean> =>
    ensemble.withClient(async (zk) => {
      await zk.sync();
      return (await zk.children("/")).includes("secured-two");
    });
  await check("reinstalling the chart reuses the existing volumes", async () => {
    await uninstall();
    await upgradeRelease(ensemble, values);
    await ensemble.waitForMembers(3);
    assert.ok(await hasData());
  });
}
