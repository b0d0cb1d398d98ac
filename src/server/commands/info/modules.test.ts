import assert from "node:assert/strict";
import { test } from "node:test";
import { LiveServer } from "../../../../test/support/server/live-server.ts";
import { RawClient } from "../../../../test/support/server/raw-client.ts";

test("MODULE LIST, HELLO, INFO and COMMAND LIST report ReJSON, bf and search", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  const list = ["ReJSON", "bf", "search"].map((name) => [
    "name",
    name,
    "ver",
    80_400,
    "path",
    "",
    "args",
    [],
  ]);
  assert.deepEqual(await client.call("MODULE", "LIST"), list);
  assert.deepEqual(((await client.call("HELLO")) as unknown[]).slice(-2), ["modules", list]);
  assert.match(String(await client.call("INFO", "modules")), /^module:name=ReJSON,ver=80400,api=1,/m);
  assert.match(String(await client.call("INFO", "modules")), /^module:name=search,ver=80400,api=1,/m);
  const filtered = (...filter: string[]) => client.call("COMMAND", "LIST", "FILTERBY", ...filter);
  const names = (await filtered("MODULE", "ReJSON")) as string[];
  assert.ok(names.includes("json.set"));
  assert.deepEqual(names, await filtered("PATTERN", "json.*"));
  assert.deepEqual(await filtered("MODULE", "search"), await filtered("PATTERN", "ft.*"));
});
