import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import { join } from "node:path";

const urlPlaceholder = "{server}";

/** A test certificate. In `extensions`, `{server}` is a placeholder for the CA's URL. */
export interface LeafCertificate {
  readonly name: string;
  readonly extensions: string;
  readonly isRevoked?: boolean;
}

/** An openssl-based certificate authority that serves CRLs and OCSP responses on the loopback interface. */
export class CertificateAuthority {
  readonly #dir: string;
  readonly #server: Server;
  readonly url: string;

  private constructor(dir: string, server: Server, url: string) {
    this.#dir = dir;
    this.#server = server;
    this.url = url;
  }

  static async start(
    dir: string,
    leafCertificates: readonly LeafCertificate[],
  ): Promise<CertificateAuthority> {
    const server = createServer((request, response) => {
      const chunks: Buffer[] = [];
      request.on("data", (chunk: Buffer) => chunks.push(chunk));
      request.on("end", () => {
        const body = ca.#handleRequest(request.url ?? "", Buffer.concat(chunks));
        response.statusCode = body === null ? 404 : 200;
        response.end(body);
      });
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const address = server.address();
    const port = typeof address === "object" && address !== null ? address.port : 0;
    const ca = new CertificateAuthority(dir, server, `http://127.0.0.1:${port}`);
    ca.#generateFiles(leafCertificates);
    return ca;
  }

  close(): void {
    this.#server.closeAllConnections();
    this.#server.close();
  }

  /**
   * Returns the path of a file in the CA's directory, such as `ca.pem`. Each `<name>.pem` file contains a
   * leaf certificate and its key.
   */
  getPath(name: string): string {
    return join(this.#dir, name);
  }

  #runOpenssl(...args: string[]): Buffer {
    return execFileSync("openssl", args, { cwd: this.#dir, stdio: ["ignore", "pipe", "ignore"] });
  }

  #generateFiles(leafCertificates: readonly LeafCertificate[]): void {
    const keyArgs = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"];
    this.#runOpenssl(
      "req",
      "-x509",
      ...keyArgs,
      "-keyout",
      "ca.key",
      "-out",
      "ca.pem",
      "-days",
      "3650",
      "-subj",
      "/CN=authority",
    );
    const indexRows: string[] = [];
    for (const [i, { name, extensions, isRevoked = false }] of leafCertificates.entries()) {
      const serial = (i + 0x10).toString(16).toUpperCase();
      const subjectAltNames = "subjectAltName=DNS:localhost,IP:127.0.0.1\n";
      writeFileSync(
        this.getPath("extensions"),
        subjectAltNames + extensions.replaceAll(urlPlaceholder, this.url),
      );
      this.#runOpenssl(
        "req",
        "-new",
        ...keyArgs,
        "-keyout",
        "leaf.key",
        "-out",
        "leaf.csr",
        "-subj",
        `/CN=${name}`,
      );
      const issuerArgs = ["-CA", "ca.pem", "-CAkey", "ca.key", "-set_serial", `0x${serial}`];
      this.#runOpenssl(
        "x509",
        "-req",
        "-in",
        "leaf.csr",
        ...issuerArgs,
        "-days",
        "3650",
        "-extfile",
        "extensions",
        "-out",
        "leaf.crt",
      );
      writeFileSync(
        this.getPath(`${name}.pem`),
        readFileSync(this.getPath("leaf.key")) + String(readFileSync(this.getPath("leaf.crt"))),
      );
      const revocationField = isRevoked ? "250101000000Z,keyCompromise" : "";
      indexRows.push(
        `${isRevoked ? "R" : "V"}\t400101000000Z\t${revocationField}\t${serial}\tunknown\t/CN=${name}\n`,
      );
    }
    writeFileSync(this.getPath("index.txt"), indexRows.join(""));
    writeFileSync(this.getPath("number"), "01\n");
    const caSection =
      "database=index.txt\ncrlnumber=number\ndefault_md=sha256\ncertificate=ca.pem\nprivate_key=ca.key\n";
    writeFileSync(this.getPath("ca.cnf"), `[ca]\ndefault_ca=own\n[own]\n${caSection}`);
    const crlArgs = ["ca", "-config", "ca.cnf", "-gencrl"];
    this.#runOpenssl(...crlArgs, "-crldays", "30", "-out", "list.txt");
    this.#runOpenssl(
      ...crlArgs,
      "-crl_lastupdate",
      "20250101000000Z",
      "-crl_nextupdate",
      "20250201000000Z",
      "-out",
      "old.txt",
    );
    for (const name of ["list", "old"])
      this.#runOpenssl("crl", "-in", `${name}.txt`, "-outform", "DER", "-out", `${name}.crl`);
  }

  #handleRequest(path: string, requestBody: Buffer): Buffer | null {
    if (path.endsWith(".crl")) {
      try {
        return readFileSync(this.getPath(path.slice(1)));
      } catch {
        return null;
      }
    }
    // Java sends short OCSP requests with GET.
    const ocspRequest =
      requestBody.length > 0
        ? requestBody
        : Buffer.from(decodeURIComponent(path.slice("/ocsp/".length)), "base64");
    if (!path.startsWith("/ocsp")) return null;
    writeFileSync(this.getPath("question"), ocspRequest);
    const signerArgs = ["-CA", "ca.pem", "-rsigner", "ca.pem", "-rkey", "ca.key", "-ndays", "1"];
    this.#runOpenssl(
      "ocsp",
      "-index",
      "index.txt",
      ...signerArgs,
      "-reqin",
      "question",
      "-respout",
      "answer",
    );
    return readFileSync(this.getPath("answer"));
  }
}
