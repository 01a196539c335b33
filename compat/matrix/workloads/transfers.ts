import { Code, create, getData, isRefusedMulti, multi, Op, readsOf, setData } from "../clients/requests.ts";
import type { Session } from "../clients/session.ts";
import { childrenIn, Workload, type Step, type Tree } from "./workload.ts";

const path = "/transfers";
const ledger = `${path}/ledger`;
const accounts = ["a", "b", "c", "d", "e"].map((name) => `${path}/${name}`);
const firstBalance = 1000;

/**
 * Clients transfer amounts between accounts using a multi that also creates a ledger entry. Every read of all
 * accounts must yield the same total, and the final balances must match the ledger.
 */
export class Transfers extends Workload {
  readonly name = "transfers";
  /** The outcome of each transfer, keyed by the name of its ledger entry. */
  readonly history: Record<string, "done" | "refused" | "lost"> = {};
  #transfersCount = 0;

  protected znodes(): [string, string][] {
    const balances = accounts.map((account): [string, string] => [account, String(firstBalance)]);
    return [[path, ""], [ledger, ""], ...balances];
  }

  protected clients(): Step[] {
    return this.atEachMember((session) => () => this.#transfer(session));
  }

  judge(tree: Tree): void {
    const entries = childrenIn(tree, ledger);
    for (const [name, outcome] of Object.entries(this.history)) {
      if (outcome === "done" && !entries.has(name)) this.complain(`the acknowledged ${name} is lost`);
      if (outcome === "refused" && entries.has(name)) this.complain(`the refused ${name} has taken effect`);
    }
    const balances = accounts.map(() => firstBalance);
    for (const entry of entries.values()) {
      const [from, to, amount] = entry.split(" ").map(Number);
      balances[from] -= amount;
      balances[to] += amount;
    }
    const found = accounts.map((account) => tree.get(account)?.data).join();
    if (found !== balances.join())
      this.complain(`the balances are ${found}; the ledger says ${balances.join()}`);
  }

  async #transfer(session: Session): Promise<void> {
    const gets = accounts.map((account) => getData(account));
    const read = await this.ask(session, multi(Op.multiRead, gets));
    if (read.err !== Code.ok) return;
    const reads = readsOf(read.body);
    const sum = reads.reduce((all, { data }) => all + Number(data), 0);
    if (sum !== firstBalance * accounts.length)
      return this.complain(`server ${read.sid} shows a sum of ${sum}`);
    const below = (count: number): number => Math.floor(this.world.random() * count);
    const from = below(accounts.length);
    const to = (from + 1 + below(accounts.length - 1)) % accounts.length;
    const [name, amount] = [`transfer${++this.#transfersCount}`, 1 + below(50)];
    // Create the ledger entry first, so that a failed write has something to roll back.
    const parts = [
      create(`${ledger}/${name}`, `${from} ${to} ${amount}`),
      setData(accounts[from], String(Number(reads[from].data) - amount), reads[from].version),
      setData(accounts[to], String(Number(reads[to].data) + amount), reads[to].version),
    ];
    const { err, body } = await this.ask(session, multi(Op.multi, parts), Code.badVersion);
    const isDone = err === Code.ok && !isRefusedMulti(body);
    this.history[name] = isDone ? "done" : err === Code.lost ? "lost" : "refused";
    if (isDone) this.doneCount++;
  }
}
