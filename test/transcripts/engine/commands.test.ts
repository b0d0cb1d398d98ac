import assert from "node:assert/strict";
import { test } from "node:test";
import { commandsById } from "../../../src/engine/commands/index.ts";
import { sinceOf } from "../../../src/engine/commands/versions.ts";
import { commands } from "../../../src/protocol/commands/table.ts";
import { unsupported } from "./player.ts";
import { readTranscript, releasedVersions } from "./transcript.ts";

/** The writes, EXEC, and the reads that a transaction can contain. */
const replicated = commands.filter(({ id, isLogged, children, flags }) =>
  commandsById[id] === undefined
    ? isLogged && children.length === 0
    : isLogged || !flags.includes("no_multi"),
);

/** Returns the first word of each executed command, and its first two words as the name of a subcommand. */
function namesIn(version: number): Set<string> {
  const names = new Set<string>();
  for (const { lines } of readTranscript(version))
    for (const [action, result] of lines) {
      if (result === unsupported) continue;
      for (const command of action.slice(action.indexOf(" ") + 1).split(" ; ")) {
        const [, name = "", second] = /^(?:<<\d+:|>>)*(\S+) ?(\w*)/.exec(command.toLowerCase()) ?? [];
        names.add(name).add(`${name}|${second}`);
      }
    }
  return names;
}

for (const version of releasedVersions)
  test(`the transcript of engine version ${version} executes each of its commands`, () => {
    const names = namesIn(version);
    const missing = replicated.filter(
      (command) => sinceOf(command) <= version && !names.has(command.fullName),
    );
    assert.deepEqual(
      missing.map(({ fullName }) => fullName),
      [],
    );
  });
