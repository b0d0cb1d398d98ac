import assert from "node:assert/strict";
import { test } from "node:test";
import { argumentsOf, EngineClient } from "../../../test/support/engine/harness.ts";
import { loggedName, skipCommand } from "./skipped-command.ts";

test("a logged command is named as its client sent it", () => {
  for (const [line, name] of [
    ["SET k v", "SET"],
    ["SESSION ID 7 2 1 XGROUP CREATE k g 0", "XGROUP CREATE"],
    ["SESSION ID 7 2 1 EXEC 0", "MULTI/EXEC"],
    ["KVORUM JOIN a 9 KVORUM AS joe EVAL s 0 x", "EVAL"],
    ["NOTHING", "unknown command"],
  ] as const)
    assert.equal(loggedName(argumentsOf(line.split(" "))), name);
});

test("the retry of a skipped write gets an error, whichever prefix a member has added", () => {
  for (const prefix of [[], ["KVORUM", "JOIN", "a", 7], ["KVORUM", "WAIT", "n1", 0, "SEEN", 1, 1]]) {
    const client = new EngineClient();
    const write = ["SESSION", "ID", client.run("SESSION", "OPEN", 1_000), 1, 1, "SET", "k", "v"];
    skipCommand(client.engine, argumentsOf([...prefix, ...write]));
    assert.match(client.run(...write), /an operator skipped this command/);
  }
});
