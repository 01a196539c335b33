/* Certificate revocation with `ssl.crl` and `ssl.ocsp`, and the certificate expiration metric. */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { connect } from "node:tls";
import { findFreePorts } from "../../../../test/harness/freePorts.ts";
import { assertMatches, check, hasTool, requireValue } from "../support/checks.ts";
import { findFreePortLayout } from "../support/ports.ts";
import { workDir, writeFile } from "../support/processes.ts";
import { formatMonitoring, sendHttp, serveMonitored, writeServerConfig } from "../support/servers.ts";

if (!hasTool("openssl")) process.exit();

const ports = await findFreePortLayout();
const [securePort, caPort] = await findFreePorts(2);

function runOpenssl(commandLine: string): NonSharedBuffer {
  return execFileSync("openssl", commandLine.split(" "), { cwd: workDir, stdio: "pipe" });
}

writeFile(
  `${workDir}/ca.cnf`,
  `[ca]
default_ca = local
[local]
database = index.txt
serial = serial
new_certs_dir = .
default_md = sha256
default_days = 2
default_crl_days = 2
policy = any
x509_extensions = client
[any]
commonName = supplied
[client]
subjectAltName = DNS:localhost
crlDistributionPoints = URI:http://127.0.0.1:${caPort}/list.crl
authorityInfoAccess = OCSP;URI:http://127.0.0.1:${caPort}/ocsp
`,
);
writeFileSync(`${workDir}/index.txt`, "");
writeFileSync(`${workDir}/serial`, "01\n");
const newKey = "-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes";
runOpenssl(`req -x509 ${newKey} -subj /CN=authority -days 2 -keyout ca.key -out ca.pem`);
for (const name of ["server", "good", "revoked"]) {
  runOpenssl(`req ${newKey} -subj /CN=${name} -keyout ${name}.key -out ${name}.csr`);
  runOpenssl(
    `ca -batch -notext -config ca.cnf -cert ca.pem -keyfile ca.key -in ${name}.csr -out ${name}.crt`,
  );
}
runOpenssl("ca -config ca.cnf -cert ca.pem -keyfile ca.key -revoke revoked.crt");
runOpenssl("ca -config ca.cnf -cert ca.pem -keyfile ca.key -gencrl -out list.pem");
runOpenssl("crl -in list.pem -outform DER -out list.crl");

function readPem(name: string): string {
  return readFileSync(`${workDir}/${name}`, "utf8");
}

writeFileSync(`${workDir}/server.pem`, readPem("server.key") + readPem("server.crt"));

const requestedPaths = new Set();

/** Serves the CA's revocation list and OCSP responses. */
async function handleCaRequest(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
  requestedPaths.add(requireValue(request.url).slice(0, 5));
  if (request.url === "/list.crl") return response.end(readFileSync(`${workDir}/list.crl`));
  const chunks = [];
  for await (const chunk of request) chunks.push(chunk);
  // A GET request carries the OCSP query in its path.
  const text = decodeURIComponent(requireValue(request.url).replace(/^\/ocsp\/?/, ""));
  writeFileSync(
    `${workDir}/request.der`,
    request.method === "GET" ? Buffer.from(text, "base64") : Buffer.concat(chunks),
  );
  runOpenssl(
    "ocsp -index index.txt -CA ca.pem -rsigner ca.pem -rkey ca.key -reqin request.der -respout response.der -ndays 1",
  );
  return response
    .setHeader("content-type", "application/ocsp-response")
    .end(readFileSync(`${workDir}/response.der`));
}

const responder = createServer((request, response) => void handleCaRequest(request, response)).listen(
  caPort,
  "127.0.0.1",
);

/** Returns the reply to a client with the named certificate, or "" if the server rejects the client. */
function sendRuok(name: string): Promise<string> {
  return new Promise((resolve) => {
    let text = "";
    const tlsOptions = {
      key: readPem(`${name}.key`),
      cert: readPem(`${name}.crt`),
      ca: readPem("ca.pem"),
      servername: "localhost",
    };
    const socket = connect({ port: securePort, host: "127.0.0.1", ...tlsOptions }, () =>
      socket.write("ruok"),
    );
    socket.on("data", (data) => (text += data)).on("error", () => undefined);
    socket.on("close", () => resolve(text));
  });
}

const stores = `secureClientPort=${securePort}
secureClientPortAddress=127.0.0.1
ssl.keyStore.location=../server.pem
ssl.trustStore.location=../ca.pem
`;

for (const [setting, expectedReply, expectedPath] of [
  ["", "imok", ""],
  ["ssl.crl=true", "", "/list"],
  ["ssl.ocsp=true", "", "/ocsp"],
])
  await check(
    `${expectedReply === "" ? "rejects" : "accepts"} a revoked certificate with ${setting || "the defaults"}`,
    async () => {
      writeServerConfig("local", `${stores}${formatMonitoring(ports)}${setting}\n`);
      requestedPaths.clear();
      const server = await serveMonitored(`${workDir}/local`, ports);
      const replies = [await sendRuok("good"), await sendRuok("revoked")];
      const { text } = await sendHttp(ports.metricsPort, "/metrics");
      await server.stop();
      assertMatches(
        [replies, [...requestedPaths][0] ?? ""],
        [["imok", expectedReply], expectedPath],
        server.log
          .slice(-2)
          .map(({ msg }) => msg)
          .join("; "),
      );
      assertMatches(
        /^zabra_certificate_expiration_timestamp_seconds\{.*shown_to="clients".*\} \d/m.test(text),
        true,
        "the metric",
      );
    },
  );

responder.close();
