import assert from "node:assert/strict";
import { test } from "node:test";
import { newestClient } from "../../../test/support/engine/harness.ts";
import { withLimits } from "../../../test/support/with-limits.ts";
import type { Functions, Library } from "../state/scripts/functions.ts";
import { engineVersionMax, rulesAt } from "../version.ts";
import { cacheProgram, programOfLibrary } from "./library-program.ts";
import { rulesOf } from "./rules.ts";

test("generated code evicts older libraries from the cache, and they are compiled again when needed", () => {
  const code = "#!lua name=lib\nredis.register_function('f', function() return 7 end)";
  const library: Library = { id: Symbol(), name: "lib", functions: [], bytes: code.length };
  const functions = { codeOf: (_: Library) => code } as Functions;
  const rules = rulesOf({ rules: rulesAt(engineVersionMax) });
  const first = programOfLibrary(functions, library, rules);
  assert.equal(programOfLibrary(functions, library, rules), first);
  assert.ok(first.keptBytes > code.length);
  // Simulate two libraries with 48 MiB of generated code each, which would take seconds to compile.
  for (const id of [Symbol(), Symbol()])
    cacheProgram({ ...library, id }, Object.create(first, { keptBytes: { value: 48 * 2 ** 20 } }));
  assert.notEqual(programOfLibrary(functions, library, rules), first);
});

test("the descriptions of all functions are limited, even if short code generates them", () => {
  const client = newestClient();
  const load = (name: string): string =>
    client.run(
      "FUNCTION",
      "LOAD",
      "REPLACE",
      `#!lua name=${name}\nlocal s = 'x' for i = 1, 12 do s = s .. s end
      redis.register_function{function_name='${name}', description=s, callback=function() return 7 end}`,
    );
  withLimits({ scriptsBytesMax: 10_000 }, () => {
    assert.deepEqual([load("a"), load("b"), load("b")], ['"a"', '"b"', '"b"']);
    assert.match(load("c"), /^-TOO_LARGE the names and descriptions of all functions/);
    const payload = client.reply("FUNCTION", "DUMP") as Buffer;
    assert.equal(client.run("FUNCTION", "RESTORE", payload, "REPLACE"), "OK");
    assert.equal(client.run("FCALL", "a", 0), "7");
    client.run("FUNCTION", "DELETE", "a");
    assert.equal(load("c"), '"c"');
    assert.match(client.run("FUNCTION", "RESTORE", payload, "REPLACE"), /^-TOO_LARGE the names/);
  });
});
