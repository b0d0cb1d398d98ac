import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { program, Running } from "../support/command-line.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

if (process.platform !== "win32") {
  test("a node with a low open-file limit reserves descriptors and sends excess clients an error", async () => {
    using folder = new TemporaryFolder();
    const command = 'ulimit -n 200 && exec "$0" "$@"';
    const args = ["start", "--listen", "127.0.0.1:0", "--data", join(folder.path, "data")];
    const node = new Running("sh", ["-c", command, process.execPath, program, ...args], {});
    const message = /maxclients has been reduced from 10000 to (\d+)/;
    const reduced = message.exec(await node.sees(message, "stderr"))![1]!;
    const address = /127\.0\.0\.1:(\d+)/;
    const port = Number(address.exec(await node.sees(address))![1]);
    const max = Number(reduced);
    using client = await RawClient.connect(port);
    assert.deepEqual(await client.call("config", "get", "maxclients"), ["maxclients", reduced]);
    assert.match(String(await client.call("info", "clients")), new RegExp(`^maxclients:${reduced}\r$`, "m"));
    assert.match(
      String(await client.call("config", "set", "maxclients", String(max + 1))),
      new RegExp(`not able to handle the specified number of clients, try with ${reduced}`),
    );
    // All at once, as after a deployment: more than the process could have open.
    const others = await Promise.all(Array.from({ length: 300 }, () => RawClient.connect(port)));
    const answers = await Promise.all(
      others.map((other) => other.call("ping").catch((e: Error) => e.message)),
    );
    assert.equal(answers.filter((answer) => answer === "PONG").length, max - 1);
    assert.equal(
      answers.filter((answer) => /max number of clients reached/.test(String(answer))).length,
      301 - max,
    );
    assert.equal(await client.call("set", "key", "value"), "OK");
    assert.equal(await client.call("save"), "OK");
    for (const other of others) other[Symbol.dispose]();
    client.send("SHUTDOWN\n");
    const { code, stderr } = await node.ended;
    assert.equal(code, 0);
    assert.equal(stderr.match(/maxclients has been reduced/g)?.length, 1);
  });
}
