// Compares certificate revocation in ZooKeeper and Zabra: which clients each server accepts with ssl.crl and
// with ssl.ocsp.
//
//   npx tsx compat/comparisons/revocation/check.ts
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "node:tls";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { printTotals, recordResult, report } from "../../../test/harness/results.ts";
import { startStandalone } from "../../harness/server.ts";
import { CertificateAuthority, type LeafCertificate } from "./certificateAuthority.ts";

const formatCrlExtension = (...names: string[]): string =>
  `crlDistributionPoints=${names.map((name) => `URI:{server}/${name}.crl`).join(",")}\n`;
const formatOcspExtension = (path: string): string => `authorityInfoAccess=OCSP;URI:{server}/${path}\n`;

const leafCertificates: readonly LeafCertificate[] = [
  { name: "server", extensions: formatCrlExtension("list") },
  { name: "listed-as-good", extensions: formatCrlExtension("list") },
  { name: "listed-as-revoked", extensions: formatCrlExtension("list"), isRevoked: true },
  { name: "on-an-old-list", extensions: formatCrlExtension("old") },
  { name: "on-a-missing-list", extensions: formatCrlExtension("missing") },
  { name: "on-the-second-list", extensions: formatCrlExtension("missing", "list") },
  { name: "without-any", extensions: "" },
  { name: "answered-as-good", extensions: formatOcspExtension("ocsp") },
  { name: "answered-as-revoked", extensions: formatOcspExtension("ocsp"), isRevoked: true },
  { name: "unanswered-but-listed", extensions: formatOcspExtension("nobody") + formatCrlExtension("list") },
  {
    name: "unanswered-and-revoked",
    extensions: formatOcspExtension("nobody") + formatCrlExtension("list"),
    isRevoked: true,
  },
];

/** A length-prefixed ConnectRequest for a new session, with a 10 s timeout and a 16-byte password. */
const connectRequest = Buffer.alloc(49);
connectRequest.writeInt32BE(45, 0);
connectRequest.writeInt32BE(10_000, 16);
connectRequest.writeInt32BE(16, 28);

/** Returns whether the server grants a session to a client with the given certificate. */
async function isClientAccepted(
  port: number,
  authority: CertificateAuthority,
  name: string,
): Promise<boolean> {
  const pem = await readFile(authority.getPath(`${name}.pem`));
  const ca = await readFile(authority.getPath("ca.pem"));
  return new Promise((resolve, reject) => {
    const socket = connect({ host: "127.0.0.1", port, ca, cert: pem, key: pem });
    socket.on("secureConnect", () => socket.write(connectRequest));
    socket.on("data", () => {
      resolve(true);
      socket.destroy();
    });
    socket.on("error", (error: NodeJS.ErrnoException) => error.syscall === "connect" && reject(error));
    socket.on("close", () => resolve(false));
  });
}

async function collectOutcomes(
  launcher: string,
  setting: string,
  authority: CertificateAuthority,
): Promise<string[]> {
  const securePort = await findFreePort();
  const server = await startStandalone(launcher, {
    profile: "plain",
    settings: {
      serverCnxnFactory: "org.apache.zookeeper.server.NettyServerCnxnFactory",
      secureClientPort: securePort,
      secureClientPortAddress: "127.0.0.1",
      "ssl.keyStore.location": authority.getPath("server.pem"),
      "ssl.trustStore.location": authority.getPath("ca.pem"),
      [setting]: true,
    },
  });
  try {
    const results: string[] = [];
    for (const { name } of leafCertificates)
      results.push(
        `${name}: ${(await isClientAccepted(securePort, authority, name)) ? "accepted" : "rejected"}`,
      );
    return results;
  } finally {
    await server.destroy();
  }
}

const dir = await mkdtemp(join(tmpdir(), "revocation-"));
const authority = await CertificateAuthority.start(dir, leafCertificates);
try {
  for (const setting of ["ssl.crl", "ssl.ocsp"]) {
    const [apacheOutcomes, zabraOutcomes] = [
      await collectOutcomes("apache", setting, authority),
      await collectOutcomes("zabra", setting, authority),
    ];
    for (const [i, apacheOutcome] of apacheOutcomes.entries()) {
      const isMatch = apacheOutcome === zabraOutcomes[i];
      report(isMatch, `${setting}, ${apacheOutcome}${isMatch ? "" : " by ZooKeeper, but not by Zabra"}`);
    }
    // The comparison is meaningless if all clients are rejected or all are accepted.
    if (new Set(apacheOutcomes.map((line) => line.replace(/.*: /, ""))).size < 2) recordResult(false);
  }
} finally {
  authority.close();
  await rm(dir, { recursive: true, force: true });
}
process.exitCode = printTotals();
