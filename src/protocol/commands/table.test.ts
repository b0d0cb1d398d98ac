import assert from "node:assert/strict";
import { test } from "node:test";
import { Arguments } from "../arguments.ts";
import { encodeRequest } from "../request-encoder.ts";
import { readWholeCommand } from "../whole-command.ts";
import { asRead, commandOf } from "./table.ts";

test("a command that could store its result, and does not, is a read", () => {
  for (const [line, route] of [
    ["SORT l", "read"],
    ["SORT l LIMIT 0 1 GET #", "read"],
    ["SORT l store to", "write"],
    ["GEORADIUS g 1 2 3 km ASC", "read"],
    ["GEORADIUS g 1 2 3 km STOREDIST to", "write"],
    ["GEORADIUSBYMEMBER store m 3 km", "read"],
    ["ZUNIONSTORE to 1 z", "write"],
    ["SET a 1", "write"],
    ["GET a", "read"],
  ]) {
    const args = new Arguments();
    readWholeCommand(encodeRequest(line!.split(" ")), 0, args);
    const command = commandOf(args);
    const found = asRead(command, args);
    assert.equal(found.route, route, line);
    assert.equal(found.id, command.id);
  }
});
