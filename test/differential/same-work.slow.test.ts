import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeArguments } from "../../src/engine/executor/transaction.ts";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { arityFits, findCommand } from "../../src/protocol/commands/table.ts";
import { ReplyWriter } from "../../src/protocol/reply-writer.ts";
import { newestClient } from "../support/engine/harness.ts";
import { step } from "./conversation.ts";
import { generate } from "./generator.ts";

/**
 * Only one member writes the reply, in the client's version of RESP. If work depended on that, one member
 * alone could roll back a transaction.
 */
const writers: readonly object[] = [{ protocol: 2 }, { protocol: 3 }, { muted: true }];
const ownSteps = ["RANGE FROM a", "RANGE FROM a FULL"].map((line) => step(...line.split(" ")));

test("a command counts the same work on each member, whichever writes its reply", () => {
  const seen = new Set<string>();
  const differing = new Set<string>();
  for (let seed = 1; seed <= 60; seed++) {
    const engines = writers.map(() => newestClient().engine);
    const outs = writers.map((writer) => Object.assign(new ReplyWriter(), writer));
    const steps = generate(seed).flatMap((turn) => ("steps" in turn ? turn.steps : []));
    for (const { args: words } of [...ownSteps, ...steps, ...ownSteps]) {
      const args = encodeArguments(words);
      const command = findCommand(args);
      if (command === undefined || !engines[0]!.executor.has(command) || !arityFits(command, args.count))
        continue;
      const work = new Set<number>();
      for (const [i, engine] of engines.entries()) {
        const out = outs[i]!;
        out.truncate(0);
        engine.advance(1_700_000_000_000, 0);
        engine.executor.transaction(out, () =>
          work.add(engine.executor.executeInside(command, args, 0, out)),
        );
        engine.revision++;
      }
      seen.add(command.name);
      if (work.size > 1) differing.add(command.name);
    }
    assert.equal(new Set(engines.map((engine) => stateHash(engine))).size, 1, `seed ${seed}`);
  }
  assert.deepEqual([...differing], []);
  assert.ok(seen.size > 150, `${seen.size} commands`);
});
