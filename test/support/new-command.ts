import { findKey } from "../../src/engine/commands/shared/lookup.ts";
import { putBytes } from "../../src/engine/commands/shared/values.ts";
import { stringCommands } from "../../src/engine/commands/string/strings.ts";
import type { Execution } from "../../src/engine/executor/execution.ts";
import { bytesOf, valueLength, valueStart } from "../../src/engine/storage/memory/record.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import type { CommandDefinition } from "../../src/protocol/commands/definition.ts";
import { stringDefinitions } from "../../src/protocol/commands/families/types/string.ts";

/**
 * SHOUT key: converts the value to upper case. This example shows all that a new command needs: a definition
 * and a handler, which would each go in the file of its family. Import this file before the rest of the
 * program, since the command tables are built at load time.
 */
export const row: CommandDefinition = {
  name: "shout",
  arity: 2,
  flags: ["write", "denyoom", "fast"],
  keys: [1, 1, 1],
  cost: "data",
  growth: "request",
  group: "string",
  since: "kvorum",
  summary: "Writes the value of a key in capital letters",
  complexity: "O(N) where N is the length of the value",
  syntax: "key",
  route: "write",
};

function shout(x: Execution): void {
  const handle = findKey(x, 1);
  if (handle === 0) {
    x.out.null();
    return;
  }
  const start = valueStart(x.keyspace.arena, handle);
  const value = bytesOf(x.keyspace.arena, handle).toString(
    "latin1",
    start,
    start + valueLength(x.keyspace.arena, handle),
  );
  const capitals = Buffer.from(value.toUpperCase(), "latin1");
  putBytes(x, 1, capitals, 0, capitals.length, 0);
  x.out.integer(capitals.length);
}

(stringDefinitions as CommandDefinition[]).push(row);
Object.assign(stringCommands, {
  shout: { run: shout, since: engineVersionMax, allocates: "value", event: ["string", "shout"] },
});
