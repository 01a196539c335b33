// Tests the image in podman. Runs three members, replaces the leader while a client writes, and checks the
// paths and tools that users of the official image expect.
//
//   npx tsx compat/deployments/containers/image.ts
import assert from "node:assert/strict";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { imageName } from "./buildImage.ts";
import { eventually, run } from "./commands.ts";
import { enterPodmanNamespace, expectWrites, podman, startWriter } from "./containerHelpers.ts";

const tempDir = await enterPodmanNamespace();
const serverIds = [1, 2, 3];
const getClientPort = (id: number): number => 2180 + id;
const serverList = serverIds.map((id) => `server.${id}=zoo${id}:2888:3888;2181`).join(" ");

async function startContainer(id: number): Promise<void> {
  const options = [`--name=zoo${id}`, `--hostname=zoo${id}`, `--publish=127.0.0.1:${getClientPort(id)}:2181`];
  options.push(`--volume=data${id}:/data`, `--volume=datalog${id}:/datalog`);
  options.push(`--env=ZOO_MY_ID=${id}`, `--env=ZOO_SERVERS=${serverList}`);
  await podman("run", "--detach", "--network=zoo", ...options, imageName);
}

/** Waits for one leader and two followers, and returns the leader's ID. */
function findLeader(): Promise<number> {
  return eventually(async () => {
    const modes: (string | undefined)[] = [];
    for (const id of serverIds)
      modes.push(/^Mode: (\w+)/m.exec(await podman("exec", `zoo${id}`, "bin/zkServer.sh", "status"))?.[1]);
    assert.equal(modes.map(String).toSorted().join(), "follower,follower,leader");
    return serverIds[modes.indexOf("leader")];
  });
}

await podman("network", "create", "zoo");

await check("three containers elect a leader without logging errors", async () => {
  for (const id of serverIds) await startContainer(id);
  await findLeader();
  for (const id of serverIds) {
    const log = await run(["sh", "-c", 'podman logs "$0" 2>&1', `zoo${id}`]);
    assert.match(log, /"level":"info"/);
    assert.doesNotMatch(log, /"level":"(error|fatal)"/);
  }
  assert.equal(await podman("exec", "zoo1", "stat", "--format=%u", "/proc/1"), "1000\n");
});

await check("a new container replaces the killed leader without losing writes or sessions", async () => {
  const writer = await startWriter(serverIds.map(getClientPort));
  await writer.waitForMoreWrites();
  const leaderId = await findLeader();
  await podman("kill", `zoo${leaderId}`);
  await podman("rm", "--force", `zoo${leaderId}`);
  await writer.waitForMoreWrites();
  await startContainer(leaderId);
  await findLeader();
  await writer.waitForMoreWrites();
  const acknowledgedNames = await writer.stop();
  for (const id of serverIds) await expectWrites(getClientPort(id), acknowledgedNames);
});

await check("the image provides the paths and tools of the official image", async () => {
  const script = `/apache-zookeeper-3.9.6-bin/bin/zkServer.sh status
    /apache-zookeeper-*-bin/bin/zkCli.sh ls /zookeeper
    echo srvr | nc -w 60 localhost 2181
    gosu zookeeper wget -qO- localhost:8080/commands/ruok
    echo; pgrep -f 'QuorumPeer[M]ain'`;
  const output = await podman("exec", "zoo1", "sh", "-ec", script);
  for (const pattern of [/^\[config, quota\]$/m, /^Zookeeper version: /m, /"ruok"/, /^1$/m])
    assert.match(output, pattern);
});

await check("editing /conf/logback.xml enables a log file in /logs", async () => {
  const script = `sed -i 's/ref="CONSOLE"/ref="ROLLINGFILE"/' /conf/logback.xml
    exec /docker-entrypoint.sh zkServer.sh start-foreground`;
  await podman("run", "--detach", "--name=alone", "--network=zoo", imageName, "sh", "-ec", script);
  await eventually(() => podman("exec", "alone", "grep", "INFO .* ready", "/logs/zookeeper.log"));
  await podman("stop", "--time=60", "alone");
  assert.equal(await podman("inspect", "--format={{.State.ExitCode}}", "alone"), "0\n");
});

await check(
  "a service for Confluent's image serves its port, uses its volume and passes its health checks",
  async () => {
    const options = ["--env=ZOOKEEPER_CLIENT_PORT=32181", "--volume=confluent:/var/lib/zookeeper/data"];
    await podman("run", "--detach", "--name=confluent", "--network=zoo", ...options, imageName);
    const script = `cub zk-ready localhost:32181 60
    curl -fsS localhost:8080/commands/ruok
    ls /var/lib/zookeeper/data/version-2/log.*`;
    await podman("exec", "confluent", "sh", "-ec", script);
    const loginScript = `cub zk-ready localhost:32181 60
    zookeeper-shell localhost:32181 ls /
    zkServer.sh status`;
    await podman("exec", "confluent", "bash", "-lec", loginScript);
  },
);

for (const [name, command] of [
  ["script", "zkServer.sh start-foreground"],
  ["kafka", "zookeeper-server-start"],
])
  await check(`${command} applies the image's defaults without the entry point`, async () => {
    const script = `printf 'dataDir=/data\\nclientPort=2181\\n' >/tmp/own.cfg; exec ${command} /tmp/own.cfg`;
    const options = [`--name=${name}`, "--network=zoo", "--entrypoint=sh"];
    await podman("run", "--detach", ...options, imageName, "-ec", script);
    const probes = `curl -fsS ${name}:8080/commands/ruok; echo stat | nc -w 60 ${name} 2181 | grep Mode:`;
    await eventually(() => podman("exec", "zoo1", "sh", "-ec", probes));
    await podman("rm", "--force", "--time=0", name);
  });

finishAndExit(tempDir);
