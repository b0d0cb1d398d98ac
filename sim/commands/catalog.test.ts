import assert from "node:assert/strict";
import { test } from "node:test";
import { commands } from "../../src/protocol/commands/table.ts";
import { Prng } from "../prng.ts";
import { omittedCommands } from "./catalog.ts";
import { drawProgram } from "./program.ts";
import { commandIn } from "./scope.ts";

const omitted = Object.values(omittedCommands).flatMap((names) => names.split(" "));

test("programs contain every command that a client can send, unless it is omitted for a reason", () => {
  const missing = new Set(
    commands
      .filter(({ isInternal, children }) => !isInternal && children.length === 0)
      .map(({ fullName }) => fullName)
      .filter((name) => !omitted.includes(name) && !omitted.includes(name.split("|")[0]!)),
  );
  const scope = { tags: ["{a}"], databases: [2, 3] } as const;
  const options = { scope, pipelines: 30, members: 3, isSharded: false, kind: "disruptive" } as const;
  for (let seed = 1; seed <= 1_000 && missing.size > 0; seed++)
    for (const { args } of drawProgram(new Prng(seed), options).flat())
      missing.delete(commandIn(args)?.fullName ?? "");
  assert.deepEqual([...missing], []);
});

test("only existing commands are omitted", () => {
  assert.deepEqual(
    omitted.filter((name) => !commands.some(({ fullName }) => fullName === name)),
    [],
  );
});
