import { Code, requests } from "../../../../test/harness/rawClient.ts";
import { getData, isFailedMulti, parseMultiRead } from "../clients/requests.ts";
import type { Session } from "../clients/session.ts";
import { getChildData, Workload, type Step, type Tree } from "./workload.ts";

const path = "/transfers";
const ledgerPath = `${path}/ledger`;
const accountPaths = ["a", "b", "c", "d", "e"].map((name) => `${path}/${name}`);
const initialBalance = 1000;

/**
 * Clients transfer amounts between accounts using a multi that also creates a ledger entry. Every read of all
 * accounts must yield the same total, and the final balances must match the ledger.
 */
export class Transfers extends Workload {
  readonly name = "transfers";
  /** The outcome of each transfer, keyed by the name of its ledger entry. */
  readonly history: Record<string, "done" | "rejected" | "lost"> = {};
  #transferCount = 0;

  protected getInitialZnodes(): [string, string][] {
    const balances = accountPaths.map((account): [string, string] => [account, String(initialBalance)]);
    return [[path, ""], [ledgerPath, ""], ...balances];
  }

  protected createClients(): Step[] {
    return this.createClientPerMember((session) => () => this.#transfer(session));
  }

  verify(tree: Tree): void {
    const entries = getChildData(tree, ledgerPath);
    for (const [name, outcome] of Object.entries(this.history)) {
      if (outcome === "done" && !entries.has(name))
        this.reportViolation(`${name} was acknowledged, but is missing`);
      if (outcome === "rejected" && entries.has(name))
        this.reportViolation(`${name} was rejected, but took effect`);
    }
    const expectedBalances = accountPaths.map(() => initialBalance);
    for (const entry of entries.values()) {
      const [from, to, amount] = entry.split(" ").map(Number);
      expectedBalances[from] -= amount;
      expectedBalances[to] += amount;
    }
    const actualBalances = accountPaths.map((account) => tree.get(account)?.data).join();
    if (actualBalances !== expectedBalances.join())
      this.reportViolation(
        `the balances are ${actualBalances}, but the ledger yields ${expectedBalances.join()}`,
      );
  }

  async #transfer(session: Session): Promise<void> {
    const readRequests = accountPaths.map((account) => getData(account));
    const readReply = await this.sendChecked(session, requests.multiRead(readRequests));
    if (readReply.err !== Code.ok) return;
    const reads = parseMultiRead(readReply.body);
    const sum = reads.reduce((total, { data }) => total + Number(data), 0);
    if (sum !== initialBalance * accountPaths.length)
      return this.reportViolation(`server ${readReply.sid} returned balances that total ${sum}`);
    const randomInt = (count: number): number => Math.floor(this.context.random() * count);
    const from = randomInt(accountPaths.length);
    const to = (from + 1 + randomInt(accountPaths.length - 1)) % accountPaths.length;
    const [name, amount] = [`transfer${++this.#transferCount}`, 1 + randomInt(50)];
    // Create the ledger entry first, so that a failed setData must roll back the create.
    const ops = [
      requests.create(`${ledgerPath}/${name}`, `${from} ${to} ${amount}`),
      requests.setData(accountPaths[from], String(Number(reads[from].data) - amount), reads[from].version),
      requests.setData(accountPaths[to], String(Number(reads[to].data) + amount), reads[to].version),
    ];
    const { err, body } = await this.sendChecked(session, requests.multi(ops), Code.badVersion);
    const isCommitted = err === Code.ok && !isFailedMulti(body);
    this.history[name] = isCommitted ? "done" : err === Code.connectionLoss ? "lost" : "rejected";
    if (isCommitted) this.completedCount++;
  }
}
