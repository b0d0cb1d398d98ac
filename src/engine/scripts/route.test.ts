import assert from "node:assert/strict";
import { test } from "node:test";
import { argumentsOf, commandOf, newestClient, type Word } from "../../../test/support/engine/harness.ts";
import { isReadOnlyScript, routedScript } from "./route.ts";

test("a script is a read if it is stored and cannot write, and so is a function without writes", () => {
  const client = newestClient();
  const [plain, reading] = ["return 'plain'", "#!lua flags=no-writes\nreturn 'reading'"];
  const routeOf = (...words: Word[]): string => {
    const [command, args] = [commandOf([...words, 0]), argumentsOf([...words, 0])];
    const { route } = routedScript(client.engine, command, args);
    return isReadOnlyScript(client.engine, command, args) ? `${route}, read-only` : route;
  };
  const sources = () => [routeOf("EVAL", plain), routeOf("EVAL", reading), routeOf("EVAL_RO", plain)];
  assert.deepEqual(sources(), ["write", "write, read-only", "write, read-only"]);
  assert.equal(routeOf("EVALSHA_RO", "0".repeat(40)), "read, read-only");
  const names = [plain, reading].map((source) =>
    String(client.reply("SCRIPT", "LOAD", source)).toUpperCase(),
  );
  assert.deepEqual(sources(), ["write", "read, read-only", "read, read-only"]);
  assert.deepEqual(
    names.map((name) => routeOf("EVALSHA", name)),
    ["write", "read, read-only"],
  );
  const library = `#!lua name=routes
    redis.register_function('writes', function() end)
    redis.register_function{function_name='reads', callback=function() end, flags={'no-writes'}}`;
  client.run("FUNCTION", "LOAD", library);
  assert.deepEqual(
    [...["writes", "reads", "missing"].map((name) => routeOf("FCALL", name)), routeOf("FCALL_RO", "missing")],
    ["write", "read, read-only", "write", "read, read-only"],
  );
});
