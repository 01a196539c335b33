// Scenarios for canceled writes, unknown outcomes and stale previews.
import { deepStrictEqual, equal } from "node:assert/strict";
import type { Page } from "playwright-core";
import { OpCode } from "../../../protocol/opcodes.ts";
import {
  createWithChildren,
  expectDialogText,
  expectList,
  getDialog,
  interceptRequest,
  previewCopy,
  readText,
  runCli,
  runWhileHeld,
  withServer,
} from "./bulkOperationHelpers.ts";
import { CliProcess } from "./cliProcess.ts";
import { expectAccessible } from "./pageChecks.ts";
import {
  getDataField,
  getTreeRow,
  pollUntil,
  visit,
  waitForData,
  type Scenario,
  type ScenarioContext,
} from "./scenario.ts";

const clickButton = (page: Page, name: string): Promise<void> =>
  page.getByRole("button", { name, exact: true }).click();

const createWorldAcl = (perms: string) => [{ scheme: "world", id: "anyone", perms }];

async function previewAcl(page: Page, entries: string, isRecursive = false): Promise<void> {
  await clickButton(page, "Access…");
  await page.getByLabel("Entries").fill(entries);
  await page.getByLabel("Apply recursively").setChecked(isRecursive);
  await clickButton(page, "Preview");
  await expectDialogText(page, "Will change");
}

async function createChild(page: Page, name: string, data = ""): Promise<void> {
  await clickButton(page, "New child");
  await page.getByLabel("Name", { exact: true }).fill(name);
  await getDialog(page).getByLabel("Data").fill(data);
  await clickButton(page, "Create");
}

async function expectOutcomeToSurviveEscape(page: Page, closeLabel: string): Promise<void> {
  await expectDialogText(page, "Outcome unknown");
  // A page can cancel only the first Escape in a row, so the later ones take another path.
  for (let i = 0; i < 3; i++) {
    await page.keyboard.press("Escape");
    await expectDialogText(page, "Outcome unknown");
  }
  await clickButton(page, closeLabel);
  await page.locator("dialog").waitFor({ state: "detached" });
}

async function saveData(page: Page, text: string): Promise<void> {
  await clickButton(page, "Edit");
  await getDataField(page).fill(text);
  await clickButton(page, "Save");
}

async function previewImport(context: ScenarioContext, record: object): Promise<void> {
  const buffer = Buffer.from(JSON.stringify(record));
  await visit(context, "tree/");
  await clickButton(context.page, "Import…");
  await context.page.getByLabel("Export file").setInputFiles({ name: "in", mimeType: "text/plain", buffer });
  await clickButton(context.page, "Preview");
  await expectDialogText(context.page, "Will");
}

export const outcomeScenarios: readonly Scenario[] = [
  {
    title: "guards: a recursive ACL change skips deleted and recreated znodes",
    async run(context) {
      const { page, zk } = context;
      await createWithChildren(zk, "/churn", 3);
      await visit(context, "tree/churn");
      await previewAcl(page, "world:anyone:r\nworld:anyone:r", true);
      await zk.multi([{ delete: "/churn/n00000" }, { delete: "/churn/n00001" }, { create: "/churn/n00001" }]);
      await interceptRequest(page, OpCode.setACL, 0, "held");
      await clickButton(page, "Change 4 ACLs");
      await runWhileHeld(page, () => zk.delete("/churn/n00002"));
      await expectDialogText(page, "Changed 1 ACL.");
      await expectList(page, "The new ACL is missing", ["/churn/n00001"]);
      deepStrictEqual((await zk.getAcl("/churn")).acl, createWorldAcl("r"));
    },
  },
  {
    title: "guards: Resume does not treat another client's ACL change as its own unacknowledged setACL",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/lost-auth");
      await visit(context, "tree/lost-auth");
      await clickButton(page, "Log in");
      await page.getByLabel("Username").fill("bob");
      await page.keyboard.press("Enter");
      await getDialog(page).waitFor({ state: "detached" });
      for (const fault of ["lost", "answer lost"] as const) {
        await previewAcl(page, "auth::cdrwa\nworld:anyone:r");
        await interceptRequest(page, OpCode.setACL, 0, fault);
        await clickButton(page, "Change 1 ACL");
        await expectDialogText(page, "Outcome unknown");
        if (fault === "lost") await zk.setAcl("/lost-auth", createWorldAcl("cdrwa"));
        await clickButton(page, "Resume");
        await expectDialogText(page, fault === "lost" ? "Cannot determine whether" : "Changed 1 ACL.");
        equal(await getDialog(page).getByText("The new ACL is missing").count(), 0);
        await clickButton(page, "Close");
      }
    },
  },
  {
    title: "guards: an import revokes read access before it writes the data",
    async run(context) {
      const { page, zk } = context;
      // The second ACL denies writes, so the import needs a temporary ACL entry to set the data.
      for (const perms of ["rw", "r"]) {
        const path = `/revoked-${perms}`;
        await zk.create(path);
        await previewImport(context, { path, data: "secret", acl: [`ip:127.0.0.1:${perms}`] });
        await interceptRequest(page, OpCode.setData, 0, "held");
        await clickButton(page, "Import");
        await runWhileHeld(page, async () => equal((await zk.getAcl(path)).acl[0].scheme, "ip"));
        await expectDialogText(page, "Imported the file.");
        equal(await readText(zk, path), "secret");
        deepStrictEqual((await zk.getAcl(path)).acl, [{ scheme: "ip", id: "127.0.0.1", perms }]);
        await clickButton(page, "Close");
      }
    },
  },
  {
    title: "guards: the import preview warns about ephemeral znodes and parents created with open ACLs",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/owned", "", { mode: "ephemeral" });
      await previewImport(context, { path: "/owned", data: "new" });
      await expectList(page, "will remain ephemeral", ["/owned"]);
      await previewImport(context, { path: "/omitted/child", data: "new" });
      await expectList(page, "will be created with an open ACL", ["/omitted"]);
    },
  },
  {
    title: "guards: a copy lists the source znodes that were modified after the preview",
    async run(context) {
      const { page, zk } = context;
      await createWithChildren(zk, "/heartbeat", 1, "old");
      await previewCopy(context, "Copy", "/heartbeat", "/heartbeat2");
      await zk.set("/heartbeat/n00000", "new");
      await interceptRequest(page, OpCode.multi, 0, "held");
      await clickButton(page, "Copy 2 znodes");
      await runWhileHeld(page, () => zk.set("/heartbeat/n00000", "newer"));
      await expectList(page, "after the preview were not copied", ["/heartbeat/n00000"]);
      equal(await readText(zk, "/heartbeat2/n00000"), "old");
    },
  },
  {
    title: "guards: a move keeps the source if another client deletes the target during the move",
    async run(context) {
      const { page, zk } = context;
      await createWithChildren(zk, "/kept", 2, "x".repeat(400_000));
      for (const fault of ["lost", "held"] as const) {
        await previewCopy(context, "Move", "/kept", `/kept-${fault}`);
        // The first multi creates the root and its first child. The second creates the other child and
        // deletes the source.
        await interceptRequest(page, OpCode.multi, 1, fault);
        await clickButton(page, "Move 3 znodes");
        const deleteCopy = () => zk.delete(`/kept-${fault}/n00000`);
        if (fault === "held") await runWhileHeld(page, deleteCopy);
        else {
          await expectDialogText(page, "Outcome unknown");
          await zk.delete("/kept-lost", { recursive: true });
          await zk.create("/kept-lost");
          await clickButton(page, "Resume");
        }
        await page.getByRole("button", { name: "Refresh preview" }).waitFor();
        equal(await zk.countBelow("/kept"), 2);
      }
    },
  },
  {
    title: "guards: an import or ACL change fails if the znode was recreated after the preview",
    async run(context) {
      const { page, zk } = context;
      const expectRejection = async (buttonName: string): Promise<void> => {
        await zk.multi([{ delete: "/reborn" }, { create: "/reborn", data: "theirs" }]);
        await clickButton(page, buttonName);
        await expectDialogText(page, "/reborn was modified after the preview");
      };
      await zk.create("/reborn");
      await previewImport(context, { path: "/reborn", data: "mine" });
      await expectRejection("Import");
      await visit(context, "tree/reborn");
      await previewAcl(page, "world:anyone:ra");
      await expectRejection("Change 1 ACL");
      deepStrictEqual(
        [await readText(zk, "/reborn"), (await zk.getAcl("/reborn")).acl],
        ["theirs", createWorldAcl("cdrwa")],
      );
    },
  },
  {
    title: "guards: a copy fails if the source ACL or target parent changes after the preview",
    async run(context) {
      const { page, zk } = context;
      await createWithChildren(zk, "/secret", 1);
      await zk.create("/public");
      for (const applyChange of [
        () => zk.multi([{ delete: "/public" }, { create: "/public" }]),
        () => zk.setAcl("/secret/n00000", createWorldAcl("c")),
      ]) {
        await previewCopy(context, "Copy", "/secret", "/public/copy");
        await applyChange();
        await clickButton(page, "Copy 2 znodes");
        await expectDialogText(page, "was modified after the preview");
        deepStrictEqual(await zk.children("/public"), []);
      }
    },
  },
  {
    title: "guards: an interrupted move keeps the source until the target's temporary ACL entry is removed",
    async run(context) {
      const { page, zk } = context;
      await createWithChildren(zk, "/temp", 1);
      await zk.setAcl("/temp", createWorldAcl("dr"));
      await previewCopy(context, "Move", "/temp", "/temp2");
      await interceptRequest(page, OpCode.multi, 0, "answer lost");
      await clickButton(page, "Move 2 znodes");
      await expectList(page, "remove a temporary admin ACL entry for ip:127.0.0.1", ["/temp2"]);
      equal(await zk.countBelow("/temp"), 1);
      await clickButton(page, "Resume");
      await expectDialogText(page, "Moved /temp to /temp2");
      deepStrictEqual((await zk.getAcl("/temp2")).acl, createWorldAcl("dr"));
    },
  },
  {
    title: "guards: a lost delete request reports an unknown outcome if the znode was recreated",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/again");
      await visit(context, "tree/again");
      await clickButton(page, "Delete…");
      await interceptRequest(page, OpCode.delete, 0, "lost");
      await clickButton(page, "Delete");
      await expectDialogText(page, "Outcome unknown");
      await zk.multi([{ delete: "/again" }, { create: "/again" }]);
      await clickButton(page, "Resume");
      await expectDialogText(page, "Cannot determine whether");
    },
  },
  {
    title: "guards: an import that revokes the user's own access can be stopped and resumed",
    async run(context) {
      const { page } = context;
      await previewImport(context, { path: "/theirs", acl: ["ip:10.0.0.1:cdrwa"] });
      await interceptRequest(page, OpCode.create, 0, "held");
      await clickButton(page, "Import");
      await runWhileHeld(page, () =>
        clickButton(page, "Stop").then(() => expectDialogText(page, "Stopping…")),
      );
      await clickButton(page, "Resume");
      await expectDialogText(page, "Imported the file.");
    },
  },
  {
    title: "guards: an unsaved edit survives navigation and the deletion of its znode",
    async run(context) {
      const { page, zk } = context;
      await createWithChildren(zk, "/draft", 1);
      await visit(context, "tree/draft/n00000");
      await interceptRequest(page, OpCode.setData, 0, "held");
      await saveData(page, "mine");
      await runWhileHeld(page, async () => {
        await page.getByRole("link", { name: "Sessions" }).click();
        await getDataField(page).waitFor({ state: "detached" });
        await page.goBack();
        await zk.delete("/draft/n00000");
      });
      await page.getByText("/draft/n00000 does not exist.").waitFor();
      await page.getByText("Outcome unknown").waitFor();
      await waitForData(page, "mine");
    },
  },
  {
    title: "guards: the New child dialog does not recreate a deleted parent",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/orphan");
      await visit(context, "tree/orphan");
      await getTreeRow(page, "orphan").waitFor();
      await interceptRequest(page, OpCode.multi, 0, "held");
      await createChild(page, "a/b");
      await runWhileHeld(page, () => zk.delete("/orphan"));
      await page.getByText("/orphan does not exist.").waitFor();
      equal(await zk.exists("/orphan"), null);
    },
  },
  {
    title: "guards: the New child dialog creates a nested path atomically",
    async run(context) {
      const { page } = context;
      await withServer(context, { enforceQuota: "true" }, async (serverContext) => {
        await serverContext.zk.create("/nested/a", "", { parents: true });
        await runCli(serverContext, "shell", "setquota", "-B", "5", "/nested");
        await visit(serverContext, "tree/nested");
        await createChild(page, "a/b/c/d", "too much data");
        await expectDialogText(page, "quota");
        deepStrictEqual(await serverContext.zk.children("/nested/a"), []);
        await clickButton(page, "Cancel");
        await createChild(page, "a/b/c/d", "fits");
        await getDialog(page).waitFor({ state: "detached" });
        await waitForData(page, "fits");
        equal(await readText(serverContext.zk, "/nested/a/b/c/d"), "fits");
      });
    },
  },
  {
    title: "guards: an interrupted move reports an unknown outcome if another client created the target",
    async run(context) {
      const { page, zk } = context;
      // In the second case, the other client's empty parent is indistinguishable from the parent that the
      // move would create.
      for (const suffix of ["", "/child"]) {
        const [sourcePath, targetPath] = [`/dropped${suffix.length}`, `/taken${suffix.length}`];
        await zk.create(sourcePath + suffix, "mine", { parents: true });
        await previewCopy(context, "Move", sourcePath, targetPath);
        await interceptRequest(page, OpCode.multi, 0, "lost");
        await clickButton(page, suffix === "" ? "Move 1 znode" : "Move 2 znodes");
        await expectDialogText(page, "Outcome unknown");
        await zk.delete(sourcePath, { recursive: true });
        if (suffix !== "") await zk.create(targetPath);
        await zk.create(targetPath + suffix, "theirs");
        await zk.set(targetPath + suffix, "theirs again");
        await clickButton(page, "Resume");
        await expectDialogText(page, "Cannot determine whether");
      }
    },
  },
  {
    title: "guards: a recursive ACL change lists the reserved znodes that it skips",
    async run(context) {
      const { page } = context;
      await withServer(context, {}, async (serverContext) => {
        await visit(serverContext, "tree/zookeeper");
        await previewAcl(page, "world:anyone:cra", true);
        await expectList(page, "reserved for the server", ["/zookeeper/config"]);
        await visit(serverContext, "tree/");
        await previewAcl(page, "world:anyone:cra", true);
        const reservedPaths = ["/zookeeper", "/zookeeper/config", "/zookeeper/quota"];
        await expectList(page, "Will skip 3 znodes reserved", reservedPaths);
        await clickButton(page, "Change 1 ACL");
        await expectList(page, "Skipped 3 znodes reserved", reservedPaths);
      });
    },
  },
  {
    title: "guards: the error for an oversized write mentions jute.maxbuffer",
    async run(context) {
      const { page } = context;
      await withServer(context, { "jute.maxbuffer": "100000" }, async (serverContext) => {
        await serverContext.zk.create("/wide");
        for (const name of "abc") await serverContext.zk.create(`/wide/${name}`, "x".repeat(50_000));
        await previewCopy(serverContext, "Move", "/wide", "/wide2");
        await clickButton(page, "Move 4 znodes");
        await expectDialogText(page, /jute.maxbuffer on the server\. The request size is 150\.\d KB/);
        await visit(serverContext, "tree/wide");
        await createChild(page, "d", "x".repeat(120_000));
        await expectDialogText(page, "jute.maxbuffer on the server. The request size is 120 KB");
      });
    },
  },
  {
    title: "outcomes: a write that is canceled during an outage is never sent",
    async run(context) {
      const { page, zk } = context;
      await createWithChildren(zk, "/canceled", 1, "old");
      let isDown = false;
      let disconnect = (): void => {};
      await page.routeWebSocket(/\/zk$/, (socket) => {
        if (isDown) return void socket.close();
        const upstreamSocket = socket.connectToServer();
        disconnect = () => void Promise.all([socket.close(), upstreamSocket.close()]);
      });
      await visit(context, "tree/canceled/n00000");
      await waitForData(page, "old");
      isDown = true;
      disconnect();
      const escape = (): Promise<void> =>
        page.keyboard.press("Escape").then(() => clickButton(page, "Discard"));
      for (const cancel of [() => clickButton(page, "Cancel"), escape]) {
        await createChild(page, "child");
        await cancel();
        await getDialog(page).waitFor({ state: "detached" });
      }
      for (const cancel of [() => clickButton(page, "Cancel"), () => getTreeRow(page, "canceled").click()]) {
        await saveData(page, "canceled");
        await cancel();
        await page.getByRole("button", { name: "Save" }).waitFor({ state: "detached" });
      }
      isDown = false;
      // A session's requests are ordered, so a canceled write that was still queued would be applied before
      // this write.
      await saveData(page, "flushed");
      await pollUntil(() => readText(zk, "/canceled"), Boolean);
      equal(await readText(zk, "/canceled/n00000"), "old");
      deepStrictEqual(await zk.children("/canceled/n00000"), []);
    },
  },
  {
    title: "outcomes: canceling reports an unknown outcome only if the write was already sent",
    async run(context) {
      const { page, zk } = context;
      await createWithChildren(zk, "/hung", 1);
      await visit(context, "tree/hung");
      await clickButton(page, "Delete…");
      await expectDialogText(page, "Will delete");
      await interceptRequest(page, OpCode.sync, 0, "held");
      await clickButton(page, "Delete 2 znodes");
      await runWhileHeld(page, () => clickButton(page, "Stop"));
      await expectDialogText(page, "No changes were made in this attempt");
      await clickButton(page, "Close");
      await interceptRequest(page, OpCode.create2, 0, "held");
      await createChild(page, "child");
      await runWhileHeld(page, () => page.keyboard.press("Escape"));
      await expectDialogText(page, "Outcome unknown");
      await expectAccessible(page, "an unknown outcome");
      await clickButton(page, "Cancel");
      await interceptRequest(page, OpCode.setData, 0, "answer lost");
      await saveData(page, "sent");
      await page.getByText("Outcome unknown").waitFor();
      deepStrictEqual(await zk.children("/hung"), ["child", "n00000"]);
    },
  },
  {
    title: "outcomes: Escape does not hide the unknown outcome of a create",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/escape");
      await visit(context, "tree/escape");
      await getTreeRow(page, "escape").waitFor();
      await interceptRequest(page, OpCode.create2, 0, "held");
      await createChild(page, "child");
      await runWhileHeld(page, () => page.keyboard.press("Escape"));
      await expectOutcomeToSurviveEscape(page, "Cancel");
    },
  },
  {
    title: "outcomes: Escape does not hide the unknown outcome of a bulk operation",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/escape-bulk");
      await visit(context, "tree/escape-bulk");
      await clickButton(page, "Delete…");
      await interceptRequest(page, OpCode.delete, 0, "lost");
      await clickButton(page, "Delete");
      await expectOutcomeToSurviveEscape(page, "Close");
    },
  },
  {
    title: "outcomes: a canceled login does not take effect later",
    async run(context) {
      const { page } = context;
      await visit(context);
      await getTreeRow(page, "zookeeper").waitFor();
      await clickButton(page, "Log in");
      await page.getByLabel("Username").fill("bob");
      await interceptRequest(page, OpCode.auth, 0, "held");
      const socketOpened = page.waitForEvent("websocket", (socket) => socket.url().endsWith("/zk"));
      await page.keyboard.press("Enter");
      const socketClosed = (await socketOpened).waitForEvent("close");
      await runWhileHeld(page, () => clickButton(page, "Cancel"));
      await socketClosed;
      await page.getByRole("button", { name: "Log in" }).waitFor();
    },
  },
  {
    title: "outcomes: Resume inspects the znodes to determine whether an unacknowledged write was applied",
    async run(context) {
      const { page, zk } = context;
      await createWithChildren(zk, "/lost", 1);
      await previewCopy(context, "Move", "/lost", "/found");
      await interceptRequest(page, OpCode.multi, 0, "answer lost");
      await clickButton(page, "Move 2 znodes");
      await pollUntil(() => zk.exists("/found"), Boolean);
      await zk.set("/found", "modified");
      await clickButton(page, "Resume");
      await expectDialogText(page, "Moved /lost to /found");
      await previewCopy(context, "Copy", "/found", "/consumed");
      await interceptRequest(page, OpCode.multi, 0, "answer lost");
      await clickButton(page, "Copy 2 znodes");
      await pollUntil(() => zk.exists("/consumed"), Boolean);
      await zk.delete("/consumed", { recursive: true });
      await clickButton(page, "Resume");
      await expectDialogText(page, "Cannot determine whether");
      await expectList(page, "Outcome unknown: create", ["/consumed", "/consumed/n00000"]);
      equal(await zk.exists("/consumed"), null);
    },
  },
  {
    title: "outcomes: a bulk operation lists the znodes that changed after the preview",
    async run(context) {
      const { page, zk } = context;
      await createWithChildren(zk, "/stale", 1);
      await visit(context, "tree/stale");
      await previewAcl(page, "ip:127.0.0.1:cdrwa", true);
      await expectDialogText(page, "Will change the ACL of 2 znodes");
      await zk.create("/stale/late");
      await clickButton(page, "Change 2 ACLs");
      await expectList(page, "The new ACL is missing", ["/stale/late"]);
      await previewCopy(context, "Copy", "/stale", "/stale2");
      await zk.create("/stale/later");
      await clickButton(page, "Copy 3 znodes");
      await expectList(page, "after the preview were not copied", ["/stale/later"]);
      await zk.set("/stale/late", "new");
      await visit(context, "tree/stale");
      await clickButton(page, "Export…");
      // Hold the export after it has read the root but before it has read the children.
      await interceptRequest(page, OpCode.getACL, 2, "held");
      await clickButton(page, "Export");
      await runWhileHeld(page, () => zk.set("/stale", "new"));
      await expectList(page, "not a consistent snapshot", ["/stale"]);
      await clickButton(page, "Close");
      await clickButton(page, "Import…");
      const buffer = Buffer.from('{"path":"/stale/late","data":"new"}\n{"path":"/stale/imported"}\n');
      await page
        .getByLabel("Export file")
        .setInputFiles({ name: "in.jsonl", mimeType: "text/plain", buffer });
      await clickButton(page, "Preview");
      await expectDialogText(page, "Will create 1 znode");
      await zk.set("/stale/late", "newer");
      await clickButton(page, "Import");
      await expectList(page, "Import again to update the data", ["/stale/late"]);
    },
  },
  {
    title: "outcomes: a delete warns about held locks and unreadable children",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/held/lock-0", "", { mode: "ephemeral", parents: true });
      await zk.create("/held/hidden/child", "", { parents: true });
      await zk.setAcl("/held/hidden", createWorldAcl("cd"));
      await visit(context, "tree/held");
      await clickButton(page, "Delete…");
      await expectList(page, "Deleting a held lock", ["/held/lock-0"]);
      await clickButton(page, "Delete 3 znodes");
      await expectDialogText(page, "/held/hidden has children that you cannot list");
    },
  },
  {
    title: "outcomes: only an ephemeral znode has a type",
    async run(context) {
      const { page, zk } = context;
      const typeRow = page.getByRole("term").filter({ hasText: "Type" });
      await zk.create("/container", "", { mode: "container" });
      await zk.create("/ephemeral", "", { mode: "ephemeral" });
      await visit(context, "tree/container");
      await page.getByRole("term").filter({ hasText: "Created" }).waitFor();
      equal(await typeRow.count(), 0);
      await getTreeRow(page, "ephemeral").click();
      await page.getByText("Ephemeral, owned by session").waitFor();
      equal(await typeRow.count(), 1);
    },
  },
  {
    title: "outcomes: a copy includes the children of a znode whose ACL denies CREATE",
    async run(context) {
      const { page, zk } = context;
      await createWithChildren(zk, "/sealed", 2);
      await zk.delete("/sealed/n00001");
      await zk.setAcl("/sealed", createWorldAcl("r"));
      await previewCopy(context, "Copy", "/sealed", "/sealed2");
      await clickButton(page, "Copy 2 znodes");
      await expectDialogText(page, "Copied /sealed to /sealed2");
      deepStrictEqual(await zk.children("/sealed2"), ["n00000"]);
      deepStrictEqual((await zk.getAcl("/sealed2")).acl, createWorldAcl("r"));
    },
  },
  {
    title: "outcomes: a bulk operation stays inside the chroot passed to zabra console",
    async run({ page, server, zk }) {
      for (const path of ["/twin", "/jail/twin"]) await createWithChildren(zk, path, 1);
      const consoleProcess = CliProcess.spawnZabra("console", `127.0.0.1:${server.port}/jail`);
      try {
        await page.goto(`${(await consoleProcess.firstLine).slice("console: ".length)}#/tree/twin`);
        await clickButton(page, "Delete…");
        await clickButton(page, "Delete 2 znodes");
        await getDialog(page).waitFor({ state: "detached" });
        deepStrictEqual([await zk.children("/jail"), await zk.children("/twin")], [[], ["n00000"]]);
        await zk.create("/jail/zookeeper/config", "", { parents: true });
        await previewAcl(page, "world:anyone:ra", true);
        await clickButton(page, "Change 3 ACLs");
        await expectDialogText(page, "Changed 3 ACLs");
        deepStrictEqual((await zk.getAcl("/jail/zookeeper/config")).acl, createWorldAcl("ra"));
      } finally {
        await page.goto("about:blank");
        await consoleProcess.stop();
      }
    },
  },
];
