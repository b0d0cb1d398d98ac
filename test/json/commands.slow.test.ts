import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../sim/prng.ts";
import { tooMuch } from "../../sim/run/collections.ts";
import type { Engine } from "../../src/engine/engine.ts";
import { bytesOf, valueLength, valueStart } from "../../src/engine/storage/memory/record.ts";
import { typedHeadBytes } from "../../src/engine/storage/trees/head.ts";
import { encodeDocument } from "../../src/json/document.ts";
import { isDocument } from "../../src/json/validate.ts";
import { type Reply, ReplyError } from "../../src/protocol/reply.ts";
import { ReplyWriter } from "../../src/protocol/reply-writer.ts";
import { argumentsOf, commandOf, decode, newestClient } from "../support/engine/harness.ts";
import { firstSeed } from "../support/seed.ts";
import { testSize } from "../support/test-size.ts";
import { DocumentModel, type Expected, Rejection } from "./model.ts";
import { key, type Request, randomRequest } from "./requests.ts";
import { print } from "./tree.ts";

const rejected = "an error";

/** Calls `step` repeatedly for each seed, and adds the seed and the last request to a failure. */
function forEachSeed(
  seeds: number,
  start: () => (request: Request, model: DocumentModel, random: Prng) => void,
): void {
  for (let seed = firstSeed; seed < firstSeed + seeds; seed++) {
    const random = new Prng(seed);
    const model = new DocumentModel();
    const step = start();
    for (let i = 0; i < 150; i++) {
      const { root } = model;
      const request = randomRequest(random, model);
      try {
        step(request, model, random);
      } catch (cause) {
        const document = root === undefined ? "no document" : print(root);
        throw new Error(`KVORUM_TESTS_SEED=${seed}: ${request[0].join(" ")} on ${document}`, { cause });
      }
    }
  }
}

/** Executes a request in the model, where an error changes nothing. */
function expectedOf([, execute]: Request, model: DocumentModel): unknown {
  const { root } = model;
  try {
    return comparable(execute());
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    model.root = root;
    return rejected;
  }
}

function comparable(reply: Reply | Expected): unknown {
  if (reply instanceof ReplyError) return rejected;
  return Array.isArray(reply) ? reply.map(comparable) : Buffer.isBuffer(reply) ? reply.toString() : reply;
}

function storedBytes({ keyspaces: [keyspace] }: Engine): Buffer | undefined {
  const { arena } = keyspace!;
  const handle = keyspace!.find(Buffer.from(key), 0, key.length);
  if (handle === 0) return undefined;
  const start = valueStart(arena, handle);
  return bytesOf(arena, handle).subarray(start + typedHeadBytes, start + valueLength(arena, handle));
}

/** Edits must leave the bytes that parsing the model's document gives, or members could differ after a restore. */
function assertStored(engine: Engine, { root }: DocumentModel): void {
  const stored = storedBytes(engine);
  assert.equal(stored === undefined, root === undefined, "whether the key is missing");
  if (stored === undefined) return;
  assert.ok(isDocument(stored, 0, stored.length), "the stored form is valid");
  const text = Buffer.from(print(root!));
  assert.ok(stored.equals(encodeDocument(text, 0, text.length)), `the document is ${text}`);
}

test("replies and documents agree with the model, and a command that fails changes nothing", () => {
  forEachSeed(testSize(40, 2_000), () => {
    const client = newestClient();
    return (request, model) => {
      const { revision } = client.engine;
      const expected = expectedOf(request, model);
      assert.deepEqual(comparable(client.reply(...request[0])), expected);
      if (expected === rejected) assert.equal(client.engine.revision, revision);
      assertStored(client.engine, model);
    };
  });
});

test("a write may nest a document 127 levels deep, but no deeper", () => {
  const nested = (depth: number): string => "[".repeat(depth) + "]".repeat(depth);
  const client = newestClient();
  for (const [words, depth] of [
    [["JSON.SET", key, "$"], 127],
    [["JSON.SET", key, "$..b"], 125],
    [["JSON.MSET", key, "$.a.c"], 125],
    [["JSON.MERGE", key, "$.a"], 126],
    [["JSON.ARRAPPEND", key, "$.a.b"], 124],
    [["JSON.ARRINSERT", key, "$.a.b", 0], 124],
  ] as const) {
    client.run("JSON.SET", key, "$", '{"a":{"b":[]}}');
    assert.match(client.run(...words, nested(depth + 1)), /^-ERR .*127/);
    assert.equal(client.run("JSON.GET", key), '"{"a":{"b":[]}}"');
    assert.ok(client.changes(...words, nested(depth)), words.join(" "));
  }
});

test("a transaction applies all its writes, or none if it is rolled back", () => {
  forEachSeed(testSize(5, 200), () => {
    const client = newestClient();
    return (first, model, random) => {
      const { root } = model;
      const commands = [];
      for (let request = first; commands.length < 3; request = randomRequest(random, model)) {
        expectedOf(request, model);
        commands.push(request[0]);
      }
      const isRolledBack = random.chance(0.5);
      // Aborted transactions lower the time limit for a while, so that an ordinary one could be aborted too.
      client.now += 3_600_000;
      client.transaction(...commands, ...(isRolledBack ? [tooMuch] : []));
      if (isRolledBack) model.root = root;
      assertStored(client.engine, model);
    };
  });
});

test("a member that writes no reply, or uses RESP3, counts the same steps and stores the same bytes", () => {
  forEachSeed(testSize(15, 400), () => {
    const engines = [newestClient().engine, newestClient().engine, newestClient().engine];
    return (request, model) => {
      const [words] = request;
      expectedOf(request, model);
      const steps = engines.map((engine, i) => {
        const out = new ReplyWriter();
        out.muted = i === 1;
        out.protocol = i === 2 ? 3 : 2;
        let stepsLeft = 0;
        engine.executor.transaction(out, (step) => {
          step(commandOf(words), argumentsOf(words), 0);
          stepsLeft = engine.executor.state.budget.stepsLeft(false);
        });
        assert.equal(decode(out).length, out.muted ? 0 : 1);
        assertStored(engine, model);
        return stepsLeft;
      });
      assert.deepEqual(steps, [steps[0], steps[0], steps[0]]);
    };
  });
});
