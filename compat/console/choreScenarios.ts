import { deepStrictEqual, equal, ok, rejects } from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { gunzipSync, gzipSync } from "node:zlib";
import type { Page } from "playwright-core";
import { OpCode } from "../../protocol/opcodes.ts";
import { connect, NotReadOnlyError } from "../../src/client/node/nodeClient.ts";
import {
  atRequest,
  dialogOf,
  expectList,
  fill,
  meanwhile,
  previewCopy,
  push,
  says,
  textAt,
  tool,
  withServer,
} from "./choreStage.ts";
import { fitsEveryReader, press, typeInto } from "./readers.ts";
import { dataOf, rowOf, until, untilData, visit, type Scenario, type Stage } from "./scenario.ts";

/** Creates znodes that cover everything a copy or an export must preserve. */
async function plant(stage: Stage, root: string): Promise<void> {
  const { zk } = stage;
  await zk.create(root, 'é "text"\n');
  await zk.create(`${root}/bytes`, Uint8Array.of(0, 255, 1), { acl: "read" });
  await zk.create(`${root}/jobs`);
  for (let i = 0; i < 3; i++) await zk.create(`${root}/jobs/j`, "", { mode: "persistent-sequential" });
  await zk.delete(`${root}/jobs/j0000000002`);
  // The shell creates a znode without data, which is not the same as empty data.
  await tool(stage, "shell", "create", `${root}/null`);
  await zk.create(`/zookeeper/quota${root}/zookeeper_limits`, "count=50,bytes=-1", { parents: true });
  await zk.create(`/zookeeper/quota${root}/zookeeper_stats`, "count=0,bytes=0");
}

async function choose(page: Page, buffer: Buffer): Promise<void> {
  const chooser = page.waitForEvent("filechooser");
  await press(page, page.getByLabel("Export file"), "Space");
  await (await chooser).setFiles({ name: "znodes", mimeType: "application/octet-stream", buffer });
  await push(page, "Preview");
}

export const choreScenarios: readonly Scenario[] = [
  {
    title: "chores: a copy and a move keep what the export shows, and a move leaves what has changed",
    async run(stage) {
      const { page, zk } = stage;
      await plant(stage, "/src");
      const lines = await tool(stage, "export", "--path", "/src");
      ok(lines.includes('"data":null') && lines.includes('"next":3') && lines.includes("count=50"), lines);
      await visit(stage, "tree/src");
      await push(page, "Copy…");
      for (const [to, refusal] of [
        ["/src/in", "cannot be placed inside itself"],
        ["no path", "is not a valid path"],
        ["/none/x", "/none does not exist"],
        ["/dst", "Will create"],
      ]) {
        await typeInto(page, page.getByLabel("New path"), to);
        await page.keyboard.press("Enter");
        await says(page, refusal);
      }
      await fitsEveryReader(page, "the plan of a copy");
      await push(page, "Copy 6 znodes");
      await says(page, "Copied /src to /dst");
      await push(page, "Close");
      await page.getByRole("heading", { name: "/dst" }).waitFor();
      await previewCopy(stage, "Move", "/dst", "/moved");
      await says(page, "Will delete");
      await zk.setAcl("/dst/jobs", "open");
      await push(page, "Move 6 znodes");
      await says(page, "/dst/jobs was modified after the preview");
      equal(await zk.exists("/moved"), null);
      await push(page, "Refresh preview");
      await push(page, "Move 6 znodes");
      await says(page, "Moved");
      deepStrictEqual([await zk.exists("/dst"), await zk.exists("/zookeeper/quota/dst")], [null, null]);
      equal(await tool(stage, "export", "--path", "/moved"), lines.replaceAll("/src", "/moved"));
    },
  },
  {
    title: "chores: several znodes are marked with the keyboard, moved and deleted",
    async run(stage) {
      const { page, zk } = stage;
      await fill(zk, "/some", 4);
      await zk.create("/box");
      await visit(stage, "tree/some/n00000");
      await press(page, rowOf(page, "n00000"), "Shift+ArrowDown");
      await page.keyboard.press("End");
      await page.getByText("2 selected").waitFor();
      await rowOf(page, "n00003").click({ modifiers: ["ControlOrMeta"] });
      equal(await page.getByRole("treeitem", { selected: true }).count(), 3);
      await fitsEveryReader(page, "the tree with marks, and a znode");
      await push(page, "Move selected…");
      await typeInto(page, page.getByLabel("New parent"), "/box");
      await page.keyboard.press("Enter");
      await push(page, "Move 3 znodes");
      await says(page, "Moved");
      deepStrictEqual(await zk.children("/box"), ["n00000", "n00001", "n00003"]);
      await visit(stage, "tree/box/n00001");
      await press(page, rowOf(page, "n00001"), "ControlOrMeta+a");
      await page.keyboard.press("Shift+Space");
      await push(page, "Delete selected…");
      await expectList(page, "Will delete 2 znodes", ["/box/n00000", "/box/n00003"]);
      await fitsEveryReader(page, "the question before a deletion");
      // Recreate the znode so that a different znode has the same path and version.
      await zk.multi([{ delete: "/box/n00003" }, { create: "/box/n00003" }]);
      await push(page, "Delete 2 znodes");
      await says(page, "/box/n00003 was modified after the preview");
      await says(page, "This attempt changed nothing");
      await push(page, "Refresh preview");
      await push(page, "Delete 2 znodes");
      await dialogOf(page).waitFor({ state: "detached" });
      deepStrictEqual(await zk.children("/box"), ["n00001"]);
    },
  },
  {
    title: "chores: a large move says what is done after a lost connection, and goes on",
    async run(stage) {
      const { page, zk } = stage;
      await fill(zk, "/big", 20, "x".repeat(100_000));
      await previewCopy(stage, "Move", "/big", "/big2");
      await atRequest(page, OpCode.multi, 1, "answer lost");
      await push(page, "Move 21 znodes");
      await says(page, "Applied: create 6 znodes");
      await says(page, "Outcome unknown: create 5 znodes");
      await says(page, /Not applied: delete 21 znodes/);
      await fitsEveryReader(page, "a chore that has lost its connection");
      await atRequest(page, OpCode.multi, 0, "lost");
      await push(page, "Resume");
      await says(page, "Applied: create 11 znodes");
      // Modify the source after its copy has been written.
      await atRequest(page, OpCode.multi, 1, "held");
      await push(page, "Resume");
      await meanwhile(page, () => zk.set("/big/n00000", "late"));
      await says(page, "/big/n00000 was modified after the preview");
      equal(await textAt(zk, "/big/n00000"), "late");
      equal(await zk.countBelow("/big"), 20);
    },
  },
  {
    title: "chores: an ACL names who loses access, the reader too, and overwrites nobody's change",
    async run(stage) {
      const { page, zk } = stage;
      await fill(zk, "/acl", 2);
      await visit(stage, "tree/acl");
      await push(page, "Access…");
      const preview = async (entries: string): Promise<void> => {
        await typeInto(page, page.getByLabel("Entries"), entries);
        await push(page, "Preview");
      };
      await preview("digest:bob:secret:cdrwa");
      await says(page, "Line 1: digest takes a hash");
      await press(page, page.getByLabel("Apply recursively"), "Space");
      await preview("world:anyone:r\nip:127.0.0.0/8:cda");
      await says(page, "You lose write on 3 znodes");
      await says(page, /Everyone else loses create, delete, write, admin/);
      await fitsEveryReader(page, "the plan of an ACL");
      await zk.setAcl("/acl/n00001", [{ scheme: "world", id: "anyone", perms: "ra" }]);
      await push(page, "Change 3 ACLs");
      await says(page, "/acl/n00001 was modified after the preview");
      await says(page, "Not applied: change the ACL of 1 znode");
      equal((await zk.getAcl("/acl/n00001")).acl[0].perms, "ra");
      await push(page, "Refresh preview");
      await atRequest(page, OpCode.setACL, 0, "answer lost");
      await push(page, "Change 1 ACL");
      await push(page, "Resume");
      await says(page, "Changed 1 ACL.");
      for (const path of ["/acl", "/acl/n00000", "/acl/n00001"]) equal((await zk.getAcl(path)).acl.length, 2);
    },
  },
  {
    title: "chores: an export is the file of the command, and an import takes it, also as gzip",
    async run(stage) {
      const { page, zk } = stage;
      await plant(stage, "/out");
      const lines = await tool(stage, "export", "--path", "/out");
      await visit(stage, "tree/out");
      await push(page, "Export…");
      await press(page, page.getByLabel("Compress with gzip"), "Space");
      const download = page.waitForEvent("download");
      await push(page, "Export");
      const file = await (await download).path();
      equal(gunzipSync(await readFile(file)).toString(), lines);
      await fitsEveryReader(page, "an export");
      await push(page, "Close");
      await push(page, "Import…");
      const other = lines.replaceAll("/out", "/in");
      await choose(page, gzipSync(other).subarray(0, -9));
      await says(page, "is a corrupt or truncated gzip file");
      await choose(page, Buffer.from(`${other}{"path":"/in/x","base64":"?"}\n`));
      await says(page, /Line 9: base64 is/);
      await fitsEveryReader(page, "a refused import");
      await choose(page, gzipSync(other));
      await push(page, "Import");
      await says(page, "Imported the file.");
      equal(await tool(stage, "export", "--path", "/in"), other);
      await choose(page, Buffer.from('\ufeff{"path":"/out","data":"mine"}\r\n'));
      await says(page, "Will update the data of 1 znode");
      await zk.set("/out", "theirs");
      await push(page, "Import");
      await says(page, "/out was modified after the preview");
      equal(await textAt(zk, "/out"), "theirs");
      await tool(stage, "import", "--yes", file);
      equal(await textAt(zk, "/out"), 'é "text"\n');
    },
  },
  {
    title: "chores: gzip is shown unpacked, saved as gzip and searched, within a bound",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/gz/app", gzipSync('{"host":"Old.example"}'), { parents: true });
      await zk.create("/gz/bomb", gzipSync(Buffer.alloc(17e6)));
      await zk.create("/gz/new.example");
      await zk.create("/gz/closed", "new.example", { acl: [{ scheme: "ip", id: "10.0.0.1", perms: "r" }] });
      await visit(stage, "tree/gz/bomb");
      await page.getByText("the gzip content exceeds 16 MB").waitFor();
      await visit(stage, "tree/gz/app");
      await untilData(page, '{\n  "host": "Old.example"\n}');
      await push(page, "Edit");
      await typeInto(page, dataOf(page), '{"host": "New.example"}');
      await push(page, "Save");
      await page.getByText(/bytes as gzip/).waitFor();
      equal(gunzipSync((await zk.get("/gz/app")).data).toString(), '{"host":"New.example"}');
      await visit(stage, "tree/gz");
      await push(page, "Search…");
      await page.keyboard.type("new.ex\n");
      await says(page, "Scanned 5 znodes, found 2 matches");
      await says(page, "Skipped 1 znode without read permission");
      await says(page, "Skipped 1 znode too large to decompress");
      await fitsEveryReader(page, "what a search has found");
      await press(page, dialogOf(page).getByRole("link", { name: "/gz/app" }));
      await untilData(page, '{\n  "host": "New.example"\n}');
    },
  },
  {
    title: "chores: a console that only reads has no button that changes anything",
    async run(stage) {
      const { page } = stage;
      await withServer(stage, { "zabra.console": "read" }, async ({ server, zk }) => {
        await zk.create("/wall", "as is");
        await visit({ ...stage, server }, "tree/wall");
        await untilData(page, "as is");
        await page
          .getByText(/changes nothing|read-only/i)
          .first()
          .waitFor();
        await push(page, "Select");
        const names = () => page.getByRole("main").getByRole("button").allInnerTexts();
        const wanted = "Export selected…,Clear selection,Search…,Export…,Deselect";
        await until(names, (now) => now.join() === wanted);
        const web = await connect(`${server.url.replace("http", "ws")}zk`);
        await rejects(web.set("/wall", "other"), NotReadOnlyError);
        await web.close();
      });
    },
  },
];
