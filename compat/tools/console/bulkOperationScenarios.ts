import { deepStrictEqual, equal, ok, rejects } from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { gunzipSync, gzipSync } from "node:zlib";
import type { Page } from "playwright-core";
import { OpCode } from "../../../protocol/opcodes.ts";
import { connect, NotReadOnlyError } from "../../../src/client/node/nodeClient.ts";
import {
  createWithChildren,
  expectDialogText,
  expectList,
  getDialog,
  interceptRequest,
  pressButton,
  previewCopy,
  readText,
  runCli,
  runWhileHeld,
  withServer,
} from "./bulkOperationHelpers.ts";
import { expectAccessible, focusAndPress, typeInto } from "./pageChecks.ts";
import {
  getDataField,
  getTreeRow,
  pollUntil,
  visit,
  waitForData,
  type Scenario,
  type ScenarioContext,
} from "./scenario.ts";

/** Creates a subtree with every feature that a copy or an export must preserve. */
async function createSampleTree(context: ScenarioContext, root: string): Promise<void> {
  const { zk } = context;
  await zk.create(root, 'é "text"\n');
  await zk.create(`${root}/bytes`, Uint8Array.of(0, 255, 1), { acl: "read" });
  await zk.create(`${root}/jobs`);
  for (let i = 0; i < 3; i++) await zk.create(`${root}/jobs/j`, "", { mode: "persistent-sequential" });
  await zk.delete(`${root}/jobs/j0000000002`);
  // `zabra shell` creates a znode with null data, which is not the same as empty data.
  await runCli(context, "shell", "create", `${root}/null`);
  await zk.create(`/zookeeper/quota${root}/zookeeper_limits`, "count=50,bytes=-1", { parents: true });
  await zk.create(`/zookeeper/quota${root}/zookeeper_stats`, "count=0,bytes=0");
}

async function previewImportFile(page: Page, buffer: Buffer): Promise<void> {
  const fileChooser = page.waitForEvent("filechooser");
  await focusAndPress(page, page.getByLabel("Export file"), "Space");
  await (await fileChooser).setFiles({ name: "znodes", mimeType: "application/octet-stream", buffer });
  await pressButton(page, "Preview");
}

export const bulkOperationScenarios: readonly Scenario[] = [
  {
    title: "bulk operations: copy and move preserve data, ACLs, quotas and sequence counters",
    async run(context) {
      const { page, zk } = context;
      await createSampleTree(context, "/src");
      const exportText = await runCli(context, "export", "--path", "/src");
      ok(
        exportText.includes('"data":null') &&
          exportText.includes('"next":3') &&
          exportText.includes("count=50"),
        exportText,
      );
      await visit(context, "tree/src");
      await pressButton(page, "Copy…");
      for (const [destination, expectedMessage] of [
        ["/src/in", "Cannot copy or move /src into itself"],
        ["no path", "is not a valid path"],
        ["/none/x", "/none does not exist"],
        ["/dst", "Will create"],
      ]) {
        await typeInto(page, page.getByLabel("New path"), destination);
        await page.keyboard.press("Enter");
        await expectDialogText(page, expectedMessage);
      }
      await expectAccessible(page, "copy preview");
      await pressButton(page, "Copy 6 znodes");
      await expectDialogText(page, "Copied /src to /dst");
      await pressButton(page, "Close");
      await page.getByRole("heading", { name: "/dst" }).waitFor();
      await previewCopy(context, "Move", "/dst", "/moved");
      await expectDialogText(page, "Will delete");
      await zk.setAcl("/dst/jobs", "open");
      await pressButton(page, "Move 6 znodes");
      await expectDialogText(page, "/dst/jobs was modified after the preview");
      equal(await zk.exists("/moved"), null);
      await pressButton(page, "Refresh preview");
      await pressButton(page, "Move 6 znodes");
      await expectDialogText(page, "Moved");
      deepStrictEqual([await zk.exists("/dst"), await zk.exists("/zookeeper/quota/dst")], [null, null]);
      equal(await runCli(context, "export", "--path", "/moved"), exportText.replaceAll("/src", "/moved"));
    },
  },
  {
    title: "bulk operations: move and delete apply to every selected znode",
    async run(context) {
      const { page, zk } = context;
      await createWithChildren(zk, "/some", 4);
      await zk.create("/box");
      await visit(context, "tree/some/n00000");
      await focusAndPress(page, getTreeRow(page, "n00000"), "Shift+ArrowDown");
      await page.keyboard.press("End");
      await page.getByText("2 selected").waitFor();
      await getTreeRow(page, "n00003").click({ modifiers: ["ControlOrMeta"] });
      equal(await page.getByRole("treeitem", { selected: true }).count(), 3);
      await expectAccessible(page, "tree with a multi-selection and an open znode");
      await pressButton(page, "Move selected…");
      await typeInto(page, page.getByLabel("New parent"), "/box");
      await page.keyboard.press("Enter");
      await pressButton(page, "Move 3 znodes");
      await expectDialogText(page, "Moved");
      deepStrictEqual(await zk.children("/box"), ["n00000", "n00001", "n00003"]);
      await visit(context, "tree/box/n00001");
      await focusAndPress(page, getTreeRow(page, "n00001"), "ControlOrMeta+a");
      await page.keyboard.press("Shift+Space");
      await pressButton(page, "Delete selected…");
      await expectList(page, "Will delete 2 znodes", ["/box/n00000", "/box/n00003"]);
      await expectAccessible(page, "delete confirmation");
      // Recreate the znode so that its path and version match the preview but its czxid does not.
      await zk.multi([{ delete: "/box/n00003" }, { create: "/box/n00003" }]);
      await pressButton(page, "Delete 2 znodes");
      await expectDialogText(page, "/box/n00003 was modified after the preview");
      await expectDialogText(page, "No changes were made in this attempt");
      await pressButton(page, "Refresh preview");
      await pressButton(page, "Delete 2 znodes");
      await getDialog(page).waitFor({ state: "detached" });
      deepStrictEqual(await zk.children("/box"), ["n00001"]);
    },
  },
  {
    title: "bulk operations: a large move can be resumed after a connection loss",
    async run(context) {
      const { page, zk } = context;
      await createWithChildren(zk, "/big", 20, "x".repeat(100_000));
      await previewCopy(context, "Move", "/big", "/big2");
      await interceptRequest(page, OpCode.multi, 1, "answer lost");
      await pressButton(page, "Move 21 znodes");
      await expectDialogText(page, "Applied: create 6 znodes");
      await expectDialogText(page, "Outcome unknown: create 5 znodes");
      await expectDialogText(page, /Not applied: delete 21 znodes/);
      await expectAccessible(page, "bulk operation after a connection loss");
      await interceptRequest(page, OpCode.multi, 0, "lost");
      await pressButton(page, "Resume");
      await expectDialogText(page, "Applied: create 11 znodes");
      // Modify the source after its copy has been written.
      await interceptRequest(page, OpCode.multi, 1, "held");
      await pressButton(page, "Resume");
      await runWhileHeld(page, () => zk.set("/big/n00000", "late"));
      await expectDialogText(page, "/big/n00000 was modified after the preview");
      equal(await readText(zk, "/big/n00000"), "late");
      equal(await zk.countBelow("/big"), 20);
    },
  },
  {
    title: "bulk operations: a recursive ACL change does not overwrite a concurrent change",
    async run(context) {
      const { page, zk } = context;
      await createWithChildren(zk, "/acl", 2);
      await visit(context, "tree/acl");
      await pressButton(page, "Access…");
      const previewAcl = async (entries: string): Promise<void> => {
        await typeInto(page, page.getByLabel("Entries"), entries);
        await pressButton(page, "Preview");
      };
      await previewAcl("digest:bob:secret:cdrwa");
      await expectDialogText(page, "Line 1: the digest scheme requires a hash");
      await focusAndPress(page, page.getByLabel("Apply recursively"), "Space");
      await previewAcl("world:anyone:r\nip:127.0.0.0/8:cda");
      await expectDialogText(page, "You will lose write access to 3 znodes");
      await expectDialogText(page, /Everyone else will lose create, delete, write, admin/);
      await expectAccessible(page, "ACL change preview");
      await zk.setAcl("/acl/n00001", [{ scheme: "world", id: "anyone", perms: "ra" }]);
      await pressButton(page, "Change 3 ACLs");
      await expectDialogText(page, "/acl/n00001 was modified after the preview");
      await expectDialogText(page, "Not applied: change the ACL of 1 znode");
      equal((await zk.getAcl("/acl/n00001")).acl[0].perms, "ra");
      await pressButton(page, "Refresh preview");
      await interceptRequest(page, OpCode.setACL, 0, "answer lost");
      await pressButton(page, "Change 1 ACL");
      await pressButton(page, "Resume");
      await expectDialogText(page, "Changed 1 ACL.");
      for (const path of ["/acl", "/acl/n00000", "/acl/n00001"]) equal((await zk.getAcl(path)).acl.length, 2);
    },
  },
  {
    title: "bulk operations: export and import use the same file format as the CLI",
    async run(context) {
      const { page, zk } = context;
      await createSampleTree(context, "/out");
      // The browser converts long values differently from short ones.
      await zk.set(
        "/out/jobs/j0000000000",
        Uint8Array.from({ length: 5000 }, (_, i) => i),
      );
      await zk.set("/out/jobs/j0000000001", "\ufeffé😀 text".repeat(500));
      const exportText = await runCli(context, "export", "--path", "/out");
      await visit(context, "tree/out");
      await pressButton(page, "Export…");
      await focusAndPress(page, page.getByLabel("Compress with gzip"), "Space");
      const download = page.waitForEvent("download");
      await pressButton(page, "Export");
      const file = await (await download).path();
      equal(gunzipSync(await readFile(file)).toString(), exportText);
      await expectAccessible(page, "export dialog");
      await pressButton(page, "Close");
      await pressButton(page, "Import…");
      const importText = exportText.replaceAll("/out", "/in");
      await previewImportFile(page, gzipSync(importText).subarray(0, -9));
      await expectDialogText(page, "is a corrupt or truncated gzip file");
      await previewImportFile(page, Buffer.from(`${importText}{"path":"/in/x","base64":"?"}\n`));
      await expectDialogText(page, /Line 9: invalid or truncated base64 value/);
      await expectAccessible(page, "rejected import");
      await previewImportFile(page, gzipSync(importText));
      await pressButton(page, "Import");
      await expectDialogText(page, "Imported the file.");
      equal(await runCli(context, "export", "--path", "/in"), importText);
      await previewImportFile(page, Buffer.from('\ufeff{"path":"/out","data":"mine"}\r\n'));
      await expectDialogText(page, "Will update the data of 1 znode");
      await zk.set("/out", "theirs");
      await pressButton(page, "Import");
      await expectDialogText(page, "/out was modified after the preview");
      equal(await readText(zk, "/out"), "theirs");
      await runCli(context, "import", "--yes", file);
      equal(await readText(zk, "/out"), 'é "text"\n');
    },
  },
  {
    title: "bulk operations: gzip data can be viewed, edited and searched",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/gz/app", gzipSync('{"host":"Old.example"}'), { parents: true });
      await zk.create("/gz/bomb", gzipSync(Buffer.alloc(17e6)));
      await zk.create("/gz/new.example");
      await zk.create("/gz/closed", "new.example", { acl: [{ scheme: "ip", id: "10.0.0.1", perms: "r" }] });
      await visit(context, "tree/gz/bomb");
      await page.getByText("the decompressed size exceeds 16 MB").waitFor();
      await visit(context, "tree/gz/app");
      await waitForData(page, '{\n  "host": "Old.example"\n}');
      await pressButton(page, "Edit");
      await typeInto(page, getDataField(page), '{"host": "New.example"}');
      await pressButton(page, "Save");
      await page.getByText(/bytes as gzip/).waitFor();
      equal(gunzipSync((await zk.get("/gz/app")).data).toString(), '{"host":"New.example"}');
      await visit(context, "tree/gz");
      await pressButton(page, "Search…");
      await page.keyboard.type("new.ex\n");
      await expectDialogText(page, "Scanned 5 znodes, found 2 matches");
      await expectDialogText(page, "Skipped 1 znode (no read permission)");
      await expectDialogText(page, "Skipped 1 znode (too large to decompress)");
      await expectAccessible(page, "search results");
      await focusAndPress(page, getDialog(page).getByRole("link", { name: "/gz/app" }));
      await waitForData(page, '{\n  "host": "New.example"\n}');
    },
  },
  {
    title: "bulk operations: a read-only console shows no buttons that modify data",
    async run(context) {
      const { page } = context;
      await withServer(context, { "zabra.console": "read" }, async ({ server, zk }) => {
        await zk.create("/wall", "as is");
        await visit({ ...context, server }, "tree/wall");
        await waitForData(page, "as is");
        await page
          .getByText(/changes nothing|read-only/i)
          .first()
          .waitFor();
        await pressButton(page, "Select");
        const getButtonNames = () => page.getByRole("main").getByRole("button").allInnerTexts();
        const expected = "Export selected…,Clear selection,Search…,Sizes…,Export…,Deselect";
        await pollUntil(getButtonNames, (currentNames) => currentNames.join() === expected);
        const webSocketClient = await connect(`${server.url.replace("http", "ws")}zk`);
        await rejects(webSocketClient.set("/wall", "other"), NotReadOnlyError);
        await webSocketClient.close();
      });
    },
  },
];
