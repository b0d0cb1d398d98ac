import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient } from "../../../test/support/engine/harness.ts";
import { LiveServer } from "../../../test/support/server/live-server.ts";
import { RawClient } from "../../../test/support/server/raw-client.ts";
import { engineVersionMax } from "../../engine/version.ts";

/** DEL is disabled, and INCR is renamed to ADD. */
const renamedCommands = "del \nincr \nadd incr";

test("a disabled command is unknown in any case, and in a transaction or a session", async () => {
  await using node = await LiveServer.start({ renamedCommands });
  using client = await RawClient.connect(node.port);
  const call = async (line: string): Promise<string> => String(await client.call(...line.split(" ")));
  assert.equal(await call("ADD a"), "1");
  for (const line of ["DEL a", "dEl a", "INCR a", "SESSION ID 1 1 1 DEL a"])
    assert.match(await call(line), /^-ERR unknown command/, line);
  await call("MULTI");
  assert.match(await call("DEL a"), /^-ERR unknown command/);
  assert.match(await call("EXEC"), /^-EXECABORT/);
  assert.equal(await call("GET a"), "1");
});

test("a node stores its renames before it executes a script", async () => {
  await using node = await LiveServer.start({ renamedCommands });
  using client = await RawClient.connect(node.port);
  assert.equal(await client.call("EVAL", "return redis.call('add', 'a')", 0), 1);
  assert.match(String(await client.call("EVAL", "return redis.call('del', 'a')", 0)), /Unknown .*command/);
});

test("scripts cannot execute a command that any member has disabled, or that members rename differently", () => {
  const client = new EngineClient();
  client.engine.raiseVersion(engineVersionMax);
  client.run("KVORUM", "CONFIGURE", "n1", 16, renamedCommands);
  client.run("KVORUM", "CONFIGURE", "n2", 16, "decr \nadd decr");
  for (const name of ["del", "decr", "add"])
    assert.match(client.run("EVAL", `return redis.call('${name}', 'a')`, 0), /Unknown .*command/, name);
});
