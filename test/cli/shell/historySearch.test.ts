import { createInterface, type Interface } from "node:readline";
import { PassThrough } from "node:stream";
import { expect } from "chai";
import { HistorySearch } from "../../../src/cli/shell/historySearch.ts";
import { TextSink } from "../../support/shellRuns.ts";

const [older, newer, giveUp] = ["\x12", "\x13", "\x07"];

describe("Ctrl-R history search in the shell", () => {
  let editor: Interface;
  let keys: PassThrough;
  let search: HistorySearch;

  beforeEach(() => {
    keys = new PassThrough();
    const history = ["ls /", "get /zookeeper/quota", "ls /old", "get /é"];
    search = new HistorySearch(Object.assign(keys, { setRawMode: () => keys }), history);
    editor = createInterface({ input: search, output: new TextSink(true), terminal: true, history });
    search.serve(editor);
    editor.setPrompt("> ");
  });

  afterEach(() => editor.close());

  /** Types the given keys and returns the prompt and line that the editor then shows. */
  function type(...typed: string[]): string {
    for (const each of typed) keys.emit("data", Buffer.from(each));
    return editor.getPrompt() + editor.line;
  }

  it("finds earlier lines by substring and steps through the matches", () => {
    expect(type(`${older}ls`)).to.equal("(reverse-i-search)`ls': ls /");
    expect(type(older)).to.equal("(reverse-i-search)`ls': ls /old");
    expect(type(older)).to.equal("(failed reverse-i-search)`ls': ls /old");
    expect(type(newer)).to.equal("(reverse-i-search)`ls': ls /");
    expect(type("\x7f\x7f", "é")).to.equal("(reverse-i-search)`é': get /é");
  });

  it("accepts the match on any other key and passes that key on", () => {
    const lines: string[] = [];
    editor.on("line", (line) => lines.push(line));
    expect(type(`${older}quota`, "\x1b[D")).to.equal("> get /zookeeper/quota");
    type("\r");
    expect(lines).to.deep.equal(["get /zookeeper/quota"]);
    expect(type("new\r", older, "ne")).to.equal("(reverse-i-search)`ne': new");
  });

  it("restores the original line on cancel, and is disabled while a command runs", () => {
    expect(type(`abc${older}quota`)).to.include("get /zookeeper/quota");
    expect(type(giveUp)).to.equal("> abc");
    search.isOn = false;
    expect(type(`${older}d`)).to.equal("> abcd");
  });
});
