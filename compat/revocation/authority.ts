import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import { join } from "node:path";

const serverUrl = "{server}";

/** A test certificate. In `extensions`, `{server}` is a placeholder for the CA's URL. */
export interface Leaf {
  readonly name: string;
  readonly extensions: string;
  readonly isRevoked?: boolean;
}

/** An openssl-based certificate authority that serves CRLs and OCSP responses on the loopback interface. */
export class Authority {
  readonly #folder: string;
  readonly #server: Server;
  readonly url: string;

  private constructor(folder: string, server: Server, url: string) {
    this.#folder = folder;
    this.#server = server;
    this.url = url;
  }

  static async start(folder: string, leaves: readonly Leaf[]): Promise<Authority> {
    const server = createServer((request, response) => {
      const chunks: Buffer[] = [];
      request.on("data", (chunk: Buffer) => chunks.push(chunk));
      request.on("end", () => {
        const answer = authority.#answer(request.url ?? "", Buffer.concat(chunks));
        response.statusCode = answer === null ? 404 : 200;
        response.end(answer);
      });
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const address = server.address();
    const port = typeof address === "object" && address !== null ? address.port : 0;
    const authority = new Authority(folder, server, `http://127.0.0.1:${port}`);
    authority.#make(leaves);
    return authority;
  }

  close(): void {
    this.#server.closeAllConnections();
    this.#server.close();
  }

  /**
   * Returns the path of one of the CA's files, such as `ca.pem` or `<name>.pem`, which contains a certificate
   * and its key.
   */
  path(name: string): string {
    return join(this.#folder, name);
  }

  #openssl(...words: string[]): Buffer {
    return execFileSync("openssl", words, { cwd: this.#folder, stdio: ["ignore", "pipe", "ignore"] });
  }

  #make(leaves: readonly Leaf[]): void {
    const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"];
    this.#openssl(
      "req",
      "-x509",
      ...key,
      "-keyout",
      "ca.key",
      "-out",
      "ca.pem",
      "-days",
      "3650",
      "-subj",
      "/CN=authority",
    );
    const rows: string[] = [];
    for (const [i, { name, extensions, isRevoked = false }] of leaves.entries()) {
      const serial = (i + 0x10).toString(16).toUpperCase();
      const names = "subjectAltName=DNS:localhost,IP:127.0.0.1\n";
      writeFileSync(this.path("extensions"), names + extensions.replaceAll(serverUrl, this.url));
      this.#openssl("req", "-new", ...key, "-keyout", "leaf.key", "-out", "leaf.csr", "-subj", `/CN=${name}`);
      const issuer = ["-CA", "ca.pem", "-CAkey", "ca.key", "-set_serial", `0x${serial}`];
      this.#openssl(
        "x509",
        "-req",
        "-in",
        "leaf.csr",
        ...issuer,
        "-days",
        "3650",
        "-extfile",
        "extensions",
        "-out",
        "leaf.crt",
      );
      writeFileSync(
        this.path(`${name}.pem`),
        readFileSync(this.path("leaf.key")) + String(readFileSync(this.path("leaf.crt"))),
      );
      const revoked = isRevoked ? "250101000000Z,keyCompromise" : "";
      rows.push(`${isRevoked ? "R" : "V"}\t400101000000Z\t${revoked}\t${serial}\tunknown\t/CN=${name}\n`);
    }
    writeFileSync(this.path("index.txt"), rows.join(""));
    writeFileSync(this.path("number"), "01\n");
    const own =
      "database=index.txt\ncrlnumber=number\ndefault_md=sha256\ncertificate=ca.pem\nprivate_key=ca.key\n";
    writeFileSync(this.path("ca.cnf"), `[ca]\ndefault_ca=own\n[own]\n${own}`);
    const list = ["ca", "-config", "ca.cnf", "-gencrl"];
    this.#openssl(...list, "-crldays", "30", "-out", "list.txt");
    this.#openssl(
      ...list,
      "-crl_lastupdate",
      "20250101000000Z",
      "-crl_nextupdate",
      "20250201000000Z",
      "-out",
      "old.txt",
    );
    for (const name of ["list", "old"])
      this.#openssl("crl", "-in", `${name}.txt`, "-outform", "DER", "-out", `${name}.crl`);
  }

  #answer(path: string, question: Buffer): Buffer | null {
    if (path.endsWith(".crl")) {
      try {
        return readFileSync(this.path(path.slice(1)));
      } catch {
        return null;
      }
    }
    // Java sends short OCSP requests with GET.
    const asked =
      question.length > 0 ? question : Buffer.from(decodeURIComponent(path.slice("/ocsp/".length)), "base64");
    if (!path.startsWith("/ocsp")) return null;
    writeFileSync(this.path("question"), asked);
    const signer = ["-CA", "ca.pem", "-rsigner", "ca.pem", "-rkey", "ca.key", "-ndays", "1"];
    this.#openssl("ocsp", "-index", "index.txt", ...signer, "-reqin", "question", "-respout", "answer");
    return readFileSync(this.path("answer"));
  }
}
