// Canceled writes, unknown outcomes and stale previews.
import { deepStrictEqual, equal } from "node:assert/strict";
import type { Page } from "playwright-core";
import { OpCode } from "../../protocol/opcodes.ts";
import {
  atRequest,
  dialogOf,
  expectList,
  fill,
  meanwhile,
  previewCopy,
  says,
  textAt,
  tool,
  withServer,
} from "./choreStage.ts";
import { fitsEveryReader } from "./readers.ts";
import { RunningProgram } from "./runningProgram.ts";
import { dataOf, rowOf, until, untilData, visit, type Scenario, type Stage } from "./scenario.ts";

const click = (page: Page, name: string): Promise<void> =>
  page.getByRole("button", { name, exact: true }).click();

const world = (perms: string) => [{ scheme: "world", id: "anyone", perms }];

async function previewAcl(page: Page, entries: string, isRecursive = false): Promise<void> {
  await click(page, "Access…");
  await page.getByLabel("Entries").fill(entries);
  await page.getByLabel("Apply recursively").setChecked(isRecursive);
  await click(page, "Preview");
  await says(page, "Will change");
}

async function createChild(page: Page, name: string, data = ""): Promise<void> {
  await click(page, "New child");
  await page.getByLabel("Name", { exact: true }).fill(name);
  await dialogOf(page).getByLabel("Data").fill(data);
  await click(page, "Create");
}

async function save(page: Page, text: string): Promise<void> {
  await click(page, "Edit");
  await dataOf(page).fill(text);
  await click(page, "Save");
}

async function previewImport(stage: Stage, line: object): Promise<void> {
  const buffer = Buffer.from(JSON.stringify(line));
  await visit(stage, "tree/");
  await click(stage.page, "Import…");
  await stage.page.getByLabel("Export file").setInputFiles({ name: "in", mimeType: "text/plain", buffer });
  await click(stage.page, "Preview");
  await says(stage.page, "Will");
}

export const outcomeScenarios: readonly Scenario[] = [
  {
    title: "guards: a recursive ACL change skips deleted and recreated znodes",
    async run(stage) {
      const { page, zk } = stage;
      await fill(zk, "/churn", 3);
      await visit(stage, "tree/churn");
      await previewAcl(page, "world:anyone:r\nworld:anyone:r", true);
      await zk.multi([{ delete: "/churn/n00000" }, { delete: "/churn/n00001" }, { create: "/churn/n00001" }]);
      await atRequest(page, OpCode.setACL, 0, "held");
      await click(page, "Change 4 ACLs");
      await meanwhile(page, () => zk.delete("/churn/n00002"));
      await says(page, "Changed 1 ACL.");
      await expectList(page, "The new ACL is missing", ["/churn/n00001"]);
      deepStrictEqual((await zk.getAcl("/churn")).acl, world("r"));
    },
  },
  {
    title: "guards: another client's ACL is not mistaken for a lost auth ACL",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/lost-auth");
      await visit(stage, "tree/lost-auth");
      await click(page, "Log in");
      await page.getByLabel("Username").fill("bob");
      await page.keyboard.press("Enter");
      await dialogOf(page).waitFor({ state: "detached" });
      for (const fate of ["lost", "answer lost"] as const) {
        await previewAcl(page, "auth::cdrwa\nworld:anyone:r");
        await atRequest(page, OpCode.setACL, 0, fate);
        await click(page, "Change 1 ACL");
        await says(page, "Outcome unknown");
        if (fate === "lost") await zk.setAcl("/lost-auth", world("cdrwa"));
        await click(page, "Resume");
        await says(page, fate === "lost" ? "Cannot tell whether" : "Changed 1 ACL.");
        equal(await dialogOf(page).getByText("The new ACL is missing").count(), 0);
        await click(page, "Close");
      }
    },
  },
  {
    title: "guards: an import revokes read access before it writes the data",
    async run(stage) {
      const { page, zk } = stage;
      // The second ACL denies the write, so it needs a temporary entry.
      for (const perms of ["rw", "r"]) {
        const path = `/revoked-${perms}`;
        await zk.create(path);
        await previewImport(stage, { path, data: "secret", acl: [`ip:127.0.0.1:${perms}`] });
        await atRequest(page, OpCode.setData, 0, "held");
        await click(page, "Import");
        await meanwhile(page, async () => equal((await zk.getAcl(path)).acl[0].scheme, "ip"));
        await says(page, "Imported the file.");
        equal(await textAt(zk, path), "secret");
        deepStrictEqual((await zk.getAcl(path)).acl, [{ scheme: "ip", id: "127.0.0.1", perms }]);
        await click(page, "Close");
      }
    },
  },
  {
    title: "guards: the preview of an import names ephemeral znodes and open parents",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/owned", "", { mode: "ephemeral" });
      await previewImport(stage, { path: "/owned", data: "new" });
      await expectList(page, "will stay ephemeral", ["/owned"]);
      await previewImport(stage, { path: "/omitted/child", data: "new" });
      await expectList(page, "will be open to everyone", ["/omitted"]);
    },
  },
  {
    title: "guards: a copy succeeds while its source is written, and lists the stale znode",
    async run(stage) {
      const { page, zk } = stage;
      await fill(zk, "/heartbeat", 1, "old");
      await previewCopy(stage, "Copy", "/heartbeat", "/heartbeat2");
      await zk.set("/heartbeat/n00000", "new");
      await atRequest(page, OpCode.multi, 0, "held");
      await click(page, "Copy 2 znodes");
      await meanwhile(page, () => zk.set("/heartbeat/n00000", "newer"));
      await expectList(page, "lacks changes made after the preview", ["/heartbeat/n00000"]);
      equal(await textAt(zk, "/heartbeat2/n00000"), "old");
    },
  },
  {
    title:
      "guards: a move keeps its source if the copy is deleted before a resume or just before the deletion",
    async run(stage) {
      const { page, zk } = stage;
      await fill(zk, "/kept", 2, "x".repeat(400_000));
      for (const fate of ["lost", "held"] as const) {
        await previewCopy(stage, "Move", "/kept", `/kept-${fate}`);
        // The first multi creates the root and its first child. The second creates the other child and
        // deletes the source.
        await atRequest(page, OpCode.multi, 1, fate);
        await click(page, "Move 3 znodes");
        const deleteCopy = () => zk.delete(`/kept-${fate}/n00000`);
        if (fate === "held") await meanwhile(page, deleteCopy);
        else {
          await says(page, "Outcome unknown");
          await zk.delete("/kept-lost", { recursive: true });
          await zk.create("/kept-lost");
          await click(page, "Resume");
        }
        await page.getByRole("button", { name: "Refresh preview" }).waitFor();
        equal(await zk.countBelow("/kept"), 2);
      }
    },
  },
  {
    title: "guards: an import and an ACL change reject a recreated znode",
    async run(stage) {
      const { page, zk } = stage;
      const expectRejection = async (action: string): Promise<void> => {
        await zk.multi([{ delete: "/reborn" }, { create: "/reborn", data: "theirs" }]);
        await click(page, action);
        await says(page, "/reborn was modified after the preview");
      };
      await zk.create("/reborn");
      await previewImport(stage, { path: "/reborn", data: "mine" });
      await expectRejection("Import");
      await visit(stage, "tree/reborn");
      await previewAcl(page, "world:anyone:ra");
      await expectRejection("Change 1 ACL");
      deepStrictEqual(
        [await textAt(zk, "/reborn"), (await zk.getAcl("/reborn")).acl],
        ["theirs", world("cdrwa")],
      );
    },
  },
  {
    title: "guards: a copy rejects a source that was locked down, and a recreated target parent",
    async run(stage) {
      const { page, zk } = stage;
      await fill(zk, "/secret", 1);
      await zk.create("/public");
      for (const change of [
        () => zk.multi([{ delete: "/public" }, { create: "/public" }]),
        () => zk.setAcl("/secret/n00000", world("c")),
      ]) {
        await previewCopy(stage, "Copy", "/secret", "/public/copy");
        await change();
        await click(page, "Copy 2 znodes");
        await says(page, "was modified after the preview");
        deepStrictEqual(await zk.children("/public"), []);
      }
    },
  },
  {
    title:
      "guards: an interrupted move names its temporary ACL entry, and keeps its source until that is removed",
    async run(stage) {
      const { page, zk } = stage;
      await fill(zk, "/temp", 1);
      await zk.setAcl("/temp", world("dr"));
      await previewCopy(stage, "Move", "/temp", "/temp2");
      await atRequest(page, OpCode.multi, 0, "answer lost");
      await click(page, "Move 2 znodes");
      await expectList(page, "remove a temporary admin ACL entry for ip:127.0.0.1", ["/temp2"]);
      equal(await zk.countBelow("/temp"), 1);
      await click(page, "Resume");
      await says(page, "Moved /temp to /temp2");
      deepStrictEqual((await zk.getAcl("/temp2")).acl, world("dr"));
    },
  },
  {
    title: "guards: a lost deletion is not reported as applied because the znode was recreated",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/again");
      await visit(stage, "tree/again");
      await click(page, "Delete…");
      await atRequest(page, OpCode.delete, 0, "lost");
      await click(page, "Delete");
      await says(page, "Outcome unknown");
      await zk.multi([{ delete: "/again" }, { create: "/again" }]);
      await click(page, "Resume");
      await says(page, "Cannot tell whether");
    },
  },
  {
    title: "guards: an import that excludes the user shows Stopping while in flight, and then succeeds",
    async run(stage) {
      const { page } = stage;
      await previewImport(stage, { path: "/theirs", acl: ["ip:10.0.0.1:cdrwa"] });
      await atRequest(page, OpCode.create, 0, "held");
      await click(page, "Import");
      await meanwhile(page, () => click(page, "Stop").then(() => says(page, "Stopping…")));
      await click(page, "Resume");
      await says(page, "Imported the file.");
    },
  },
  {
    title: "guards: a draft and its unknown outcome survive navigation and the deletion of the znode",
    async run(stage) {
      const { page, zk } = stage;
      await fill(zk, "/draft", 1);
      await visit(stage, "tree/draft/n00000");
      await atRequest(page, OpCode.setData, 0, "held");
      await save(page, "mine");
      await meanwhile(page, async () => {
        await page.getByRole("link", { name: "Sessions" }).click();
        await dataOf(page).waitFor({ state: "detached" });
        await page.goBack();
        await zk.delete("/draft/n00000");
      });
      await page.getByText("/draft/n00000 does not exist.").waitFor();
      await page.getByText("Outcome unknown").waitFor();
      await untilData(page, "mine");
    },
  },
  {
    title: "guards: New child does not recreate a deleted parent",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/orphan");
      await visit(stage, "tree/orphan");
      await rowOf(page, "orphan").waitFor();
      await atRequest(page, OpCode.multi, 0, "held");
      await createChild(page, "a/b");
      await meanwhile(page, () => zk.delete("/orphan"));
      await page.getByText("/orphan does not exist.").waitFor();
      equal(await zk.exists("/orphan"), null);
    },
  },
  {
    title: "guards: New child creates a nested path entirely or not at all",
    async run(stage) {
      const { page } = stage;
      await withServer(stage, { enforceQuota: "true" }, async (own) => {
        await own.zk.create("/nested/a", "", { parents: true });
        await tool(own, "shell", "setquota", "-B", "5", "/nested");
        await visit(own, "tree/nested");
        await createChild(page, "a/b/c/d", "too much data");
        await says(page, "quota");
        deepStrictEqual(await own.zk.children("/nested/a"), []);
        await click(page, "Cancel");
        await createChild(page, "a/b/c/d", "fits");
        await dialogOf(page).waitFor({ state: "detached" });
        await untilData(page, "fits");
        equal(await textAt(own.zk, "/nested/a/b/c/d"), "fits");
      });
    },
  },
  {
    title: "guards: a lost move is not reported as complete because another client replaced its znodes",
    async run(stage) {
      const { page, zk } = stage;
      // With a child, the other client's empty parent looks exactly like the copy.
      for (const suffix of ["", "/child"]) {
        const [from, to] = [`/dropped${suffix.length}`, `/taken${suffix.length}`];
        await zk.create(from + suffix, "mine", { parents: true });
        await previewCopy(stage, "Move", from, to);
        await atRequest(page, OpCode.multi, 0, "lost");
        await click(page, suffix === "" ? "Move 1 znode" : "Move 2 znodes");
        await says(page, "Outcome unknown");
        await zk.delete(from, { recursive: true });
        if (suffix !== "") await zk.create(to);
        await zk.create(to + suffix, "theirs");
        await zk.set(to + suffix, "theirs again");
        await click(page, "Resume");
        await says(page, "Cannot tell whether");
      }
    },
  },
  {
    title: "guards: a recursive ACL change lists the reserved znodes that it skips",
    async run(stage) {
      const { page } = stage;
      await withServer(stage, {}, async (own) => {
        await visit(own, "tree/zookeeper");
        await previewAcl(page, "world:anyone:cra", true);
        await expectList(page, "reserved for the server", ["/zookeeper/config"]);
        await visit(own, "tree/");
        await previewAcl(page, "world:anyone:cra", true);
        const reserved = ["/zookeeper", "/zookeeper/config", "/zookeeper/quota"];
        await expectList(page, "Will skip 3 znodes reserved", reserved);
        await click(page, "Change 1 ACL");
        await expectList(page, "Skipped 3 znodes reserved", reserved);
      });
    },
  },
  {
    title: "guards: a write that exceeds a small jute.maxbuffer names that setting",
    async run(stage) {
      const { page } = stage;
      await withServer(stage, { "jute.maxbuffer": "100000" }, async (own) => {
        await own.zk.create("/wide");
        for (const name of "abc") await own.zk.create(`/wide/${name}`, "x".repeat(50_000));
        await previewCopy(own, "Move", "/wide", "/wide2");
        await click(page, "Move 4 znodes");
        await says(page, /jute.maxbuffer: the request is 150\.\d KB/);
        await visit(own, "tree/wide");
        await createChild(page, "d", "x".repeat(120_000));
        await says(page, "jute.maxbuffer: the request is 120 KB");
      });
    },
  },
  {
    title: "outcomes: a write that is canceled during an outage is never sent",
    async run(stage) {
      const { page, zk } = stage;
      await fill(zk, "/canceled", 1, "old");
      let isDown = false;
      let disconnect = (): void => {};
      await page.routeWebSocket(/\/zk$/, (socket) => {
        if (isDown) return void socket.close();
        const upstream = socket.connectToServer();
        disconnect = () => void Promise.all([socket.close(), upstream.close()]);
      });
      await visit(stage, "tree/canceled/n00000");
      await untilData(page, "old");
      isDown = true;
      disconnect();
      for (const cancel of [() => click(page, "Cancel"), () => page.keyboard.press("Escape")]) {
        await createChild(page, "child");
        await cancel();
        await dialogOf(page).waitFor({ state: "detached" });
      }
      for (const cancel of [() => click(page, "Cancel"), () => rowOf(page, "canceled").click()]) {
        await save(page, "canceled");
        await cancel();
        await page.getByRole("button", { name: "Save" }).waitFor({ state: "detached" });
      }
      isDown = false;
      // A session's requests are ordered, so any queued write precedes this one.
      await save(page, "flushed");
      await until(() => textAt(zk, "/canceled"), Boolean);
      equal(await textAt(zk, "/canceled/n00000"), "old");
      deepStrictEqual(await zk.children("/canceled/n00000"), []);
    },
  },
  {
    title: "outcomes: a server that hangs gets no write, and a write in flight is reported as unknown",
    async run(stage) {
      const { page, zk } = stage;
      await fill(zk, "/hung", 1);
      await visit(stage, "tree/hung");
      await click(page, "Delete…");
      await says(page, "Will delete");
      await atRequest(page, OpCode.sync, 0, "held");
      await click(page, "Delete 2 znodes");
      await meanwhile(page, () => click(page, "Stop"));
      await says(page, "This attempt changed nothing");
      await click(page, "Close");
      await atRequest(page, OpCode.create2, 0, "held");
      await createChild(page, "child");
      await meanwhile(page, () => page.keyboard.press("Escape"));
      await says(page, "Outcome unknown");
      await fitsEveryReader(page, "an unknown outcome");
      await click(page, "Cancel");
      await atRequest(page, OpCode.setData, 0, "answer lost");
      await save(page, "sent");
      await page.getByText("Outcome unknown").waitFor();
      deepStrictEqual(await zk.children("/hung"), ["child", "n00000"]);
    },
  },
  {
    title: "outcomes: a canceled login does not take effect later",
    async run(stage) {
      const { page } = stage;
      await visit(stage);
      await rowOf(page, "zookeeper").waitFor();
      await click(page, "Log in");
      await page.getByLabel("Username").fill("bob");
      await atRequest(page, OpCode.auth, 0, "held");
      const opened = page.waitForEvent("websocket", (socket) => socket.url().endsWith("/zk"));
      await page.keyboard.press("Enter");
      const closed = (await opened).waitForEvent("close");
      await meanwhile(page, () => click(page, "Cancel"));
      await closed;
      await page.getByRole("button", { name: "Log in" }).waitFor();
    },
  },
  {
    title: "outcomes: a lost response is resolved from the znodes, or stays unknown",
    async run(stage) {
      const { page, zk } = stage;
      await fill(zk, "/lost", 1);
      await previewCopy(stage, "Move", "/lost", "/found");
      await atRequest(page, OpCode.multi, 0, "answer lost");
      await click(page, "Move 2 znodes");
      await until(() => zk.exists("/found"), Boolean);
      await zk.set("/found", "modified");
      await click(page, "Resume");
      await says(page, "Moved /lost to /found");
      await previewCopy(stage, "Copy", "/found", "/consumed");
      await atRequest(page, OpCode.multi, 0, "answer lost");
      await click(page, "Copy 2 znodes");
      await until(() => zk.exists("/consumed"), Boolean);
      await zk.delete("/consumed", { recursive: true });
      await click(page, "Resume");
      await says(page, "Cannot tell whether");
      await expectList(page, "Outcome unknown: create", ["/consumed", "/consumed/n00000"]);
      equal(await zk.exists("/consumed"), null);
    },
  },
  {
    title: "outcomes: an ACL change, a copy, an export and an import list what changed after the preview",
    async run(stage) {
      const { page, zk } = stage;
      await fill(zk, "/stale", 1);
      await visit(stage, "tree/stale");
      await previewAcl(page, "ip:127.0.0.1:cdrwa", true);
      await says(page, "Will change the ACL of 2 znodes");
      await zk.create("/stale/late");
      await click(page, "Change 2 ACLs");
      await expectList(page, "The new ACL is missing", ["/stale/late"]);
      await previewCopy(stage, "Copy", "/stale", "/stale2");
      await zk.create("/stale/later");
      await click(page, "Copy 3 znodes");
      await expectList(page, "lacks changes made after the preview", ["/stale/later"]);
      await zk.set("/stale/late", "new");
      await visit(stage, "tree/stale");
      await click(page, "Export…");
      // At this point the root has been read, but its children have not.
      await atRequest(page, OpCode.getACL, 2, "held");
      await click(page, "Export");
      await meanwhile(page, () => zk.set("/stale", "new"));
      await expectList(page, "Not a consistent snapshot", ["/stale"]);
      await click(page, "Close");
      await click(page, "Import…");
      const buffer = Buffer.from('{"path":"/stale/late","data":"new"}\n{"path":"/stale/imported"}\n');
      await page
        .getByLabel("Export file")
        .setInputFiles({ name: "in.jsonl", mimeType: "text/plain", buffer });
      await click(page, "Preview");
      await says(page, "Will create 1 znode");
      await zk.set("/stale/late", "newer");
      await click(page, "Import");
      await expectList(page, "Import again to update the data", ["/stale/late"]);
    },
  },
  {
    title: "outcomes: a deletion warns of a held lock, and does not blame others for unlisted children",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/held/lock-0", "", { mode: "ephemeral", parents: true });
      await zk.create("/held/hidden/child", "", { parents: true });
      await zk.setAcl("/held/hidden", world("cd"));
      await visit(stage, "tree/held");
      await click(page, "Delete…");
      await expectList(page, "Deleting a held lock", ["/held/lock-0"]);
      await click(page, "Delete 3 znodes");
      await says(page, "/held/hidden has children that you cannot list");
    },
  },
  {
    title: "outcomes: a container is not described as permanent",
    async run(stage) {
      await stage.zk.create("/container", "", { mode: "container" });
      await visit(stage, "tree/container");
      await stage.page.getByText("Persistent, container or TTL").waitFor();
    },
  },
  {
    title: "outcomes: a parent without the create permission is copied with its ACL",
    async run(stage) {
      const { page, zk } = stage;
      await fill(zk, "/sealed", 2);
      await zk.delete("/sealed/n00001");
      await zk.setAcl("/sealed", world("r"));
      await previewCopy(stage, "Copy", "/sealed", "/sealed2");
      await click(page, "Copy 2 znodes");
      await says(page, "Copied /sealed to /sealed2");
      deepStrictEqual(await zk.children("/sealed2"), ["n00000"]);
      deepStrictEqual((await zk.getAcl("/sealed2")).acl, world("r"));
    },
  },
  {
    title: "outcomes: a bulk operation stays inside the chroot of zabra console",
    async run({ page, server, zk }) {
      for (const path of ["/twin", "/jail/twin"]) await fill(zk, path, 1);
      const program = RunningProgram.zabra("console", `127.0.0.1:${server.port}/jail`);
      try {
        await page.goto(`${(await program.firstLine).slice("console: ".length)}#/tree/twin`);
        await click(page, "Delete…");
        await click(page, "Delete 2 znodes");
        await dialogOf(page).waitFor({ state: "detached" });
        deepStrictEqual([await zk.children("/jail"), await zk.children("/twin")], [[], ["n00000"]]);
        await zk.create("/jail/zookeeper/config", "", { parents: true });
        await previewAcl(page, "world:anyone:ra", true);
        await click(page, "Change 3 ACLs");
        await says(page, "Changed 3 ACLs");
        deepStrictEqual((await zk.getAcl("/jail/zookeeper/config")).acl, world("ra"));
      } finally {
        await page.goto("about:blank");
        await program.stop();
      }
    },
  },
];
