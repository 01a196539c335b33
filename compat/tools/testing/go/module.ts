/* Checks the Go module, in the Go project of the testing guide. */
import assert from "node:assert/strict";
import { check } from "../../../../test/harness/results.ts";
import { assertFails, checkIsolated, run, writeProjectFile } from "../project.ts";
import type { Shell } from "../user.ts";

const settingsTest = `package example

import (
	"testing"
	"time"
	"zabraserver"

	"github.com/go-zookeeper/zk"
)

func TestSetting(t *testing.T) {
	server := zabraserver.Start(t, "-DmaxSessionTimeout=7000")
	client, _, _ := zk.Connect(server.Addresses(), time.Minute)
	defer client.Close()
	client.Exists("/")
	if sessions := server.Sessions(); sessions[0].TimeoutMs != 7000 {
		t.Fatal(sessions)
	}
}
`;

export async function checkGoModule(shell: Shell): Promise<void> {
  await check("the module survives go mod tidy", async () => {
    writeProjectFile(shell, "settings_test.go", settingsTest);
    await run(shell, "go mod tidy && go test -c -o tests");
  });

  await checkIsolated("finds zabra on the PATH and passes a setting, offline", shell, "", async (offline) => {
    const script = 'mkdir bin; ln -s "$PWD"/zabra-*-linux-* bin/zabra; PATH=$PWD/bin ./tests -test.v';
    assert.match(await run(offline, script), /^--- PASS: TestSetting/m);
  });

  for (const command of ["./tests", "ZABRA=/nonexistent/zabra ./tests"])
    await check(`says how to get the executable: ${command}`, () =>
      assertFails(shell, command, /get the executable zabra-<version>-linux-\w+ .*npm run binary.*set ZABRA/),
    );
}
