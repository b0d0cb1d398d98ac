import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { writeTo } from "../../src/log/file-helpers.ts";
import { readConfig } from "../../src/node/config.ts";
import { startNode } from "../../src/node/node.ts";
import { silentLogger } from "../../src/platform/logger.ts";
import { systemPlatform } from "../../src/platform/platform.ts";
import { sharedProcess } from "../support/server/make-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

const initial = "user first on\nuser second on\nuser third on\n";

/** Runs a node on `disk`. Settings are read from the real file system, so `aclfile` is copied there. */
async function withNode(
  disk: SimDisk,
  aclfile: string,
  task: (client: RawClient, other: RawClient) => Promise<void>,
): Promise<void> {
  writeFileSync(aclfile, disk.peek(aclfile)!);
  const flags = { listen: "127.0.0.1:0", "peer-listen": "127.0.0.1:0", data: "/data", aclfile };
  const { config } = readConfig({ flags, environment: {} });
  const errors: string[] = [];
  const logger = { ...silentLogger, error: (line: string) => errors.push(line) };
  const node = await startNode(config, logger, { ...systemPlatform, disk, process: sharedProcess });
  try {
    await node.ready;
    using client = await RawClient.connect(node.server.port);
    using other = await RawClient.connect(node.server.port);
    await task(client, other);
    assert.doesNotMatch(errors.join(), /users/);
  } finally {
    await node.abort();
  }
}

function diskWith(aclfile: string): SimDisk {
  return SimDisk.fromFiles(new Map([[aclfile, Buffer.from(initial)]]));
}

function expectUsers(disk: SimDisk, aclfile: string, names: string, when?: string): Promise<void> {
  return withNode(disk, aclfile, async (client) =>
    assert.equal(String(await client.call("ACL", "USERS")), names, when),
  );
}

test("a power cut at any step of ACL SAVE restores no user, not even one that is deleted meanwhile", async () => {
  using folder = new TemporaryFolder();
  const path = join(folder.path, "users.acl");
  const disk = diskWith(path);
  const cuts = new Map<string, SimDisk>();
  await withNode(disk, path, async (client, other) => {
    await client.call("ACL", "DELUSER", "first");
    const open = disk.open.bind(disk);
    disk.open = async (name, options) => {
      if (name.endsWith(".tmp")) {
        assert.equal(await other.call("ACL", "DELUSER", "second"), 1);
        disk.onCall = (number, call, at) => {
          if (at.endsWith("/spare") || at.endsWith("/ballast") || call === "freeBytes") return;
          for (const kind of ["all-lost", "all-kept"] as const)
            cuts.set(`${kind} at call ${number}, ${call} ${at}`, disk.afterCrash(kind));
        };
      }
      return open(name, options);
    };
    assert.equal(await client.call("ACL", "SAVE"), "OK");
    disk.onCall = undefined;
    cuts.set("after the reply", disk.afterCrash("all-lost"));
  });
  assert.equal(
    String(cuts.get("after the reply")!.peek(path))
      .match(/^user \w+/gm)
      ?.join(),
    "user second,user third",
  );
  for (const [when, cut] of cuts) await expectUsers(cut, path, "default,third", when);
});

test("after a failed ACL SAVE, an edit of the file still applies at the next start", async () => {
  using folder = new TemporaryFolder();
  const path = join(folder.path, "users.acl");
  const disk = diskWith(path);
  await withNode(disk, path, async (client) => {
    disk.inject({ call: "rename", path, code: "EBUSY", times: 3 });
    for (const name of ["a", "b", "c"]) {
      await client.call("ACL", "SETUSER", name);
      assert.match(
        String(await client.call("ACL", "SAVE")),
        /^-ERR The users were not saved: .* mount point/,
      );
    }
  });
  disk.put(path, Buffer.from("user third on\n"));
  await expectUsers(disk, path, "a,b,c,default,third");
});

test("a power cut does not undo ACL LOAD of a file that its editor has not synced", async () => {
  using folder = new TemporaryFolder();
  const path = join(folder.path, "users.acl");
  const disk = diskWith(path);
  let cut = disk;
  await withNode(disk, path, async (client) => {
    await client.call("ACL", "USERS");
    const edited = Buffer.from("user third on\n");
    await writeTo(await disk.open(`${path}~`, { mode: "create" }), [edited], 0);
    await disk.rename(`${path}~`, path);
    writeFileSync(path, edited);
    assert.equal(await client.call("ACL", "LOAD"), "OK");
    cut = disk.afterCrash("all-lost");
  });
  await expectUsers(cut, path, "default,third");
});
