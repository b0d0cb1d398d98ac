import assert from "node:assert/strict";
import { test } from "node:test";
import {
  argumentsOf,
  commandOf,
  type EngineClient,
  newestClient,
} from "../../../../test/support/engine/harness.ts";
import { startSnapshot } from "../../../../test/support/engine/snapshot-chunks.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { stateHash } from "../../snapshot/state-hash.ts";
import { overMaxmemory } from "../../state/scripts/growth-limit.ts";
import { bytesOf, valueLength, valueStart } from "../memory/record.ts";
import { slabBytesMax } from "../memory/size-classes.ts";
import { isLargeDocument, usesDeltas } from "./edits.ts";
import type { Keyspace } from "./keyspace.ts";

const text = (length: number): string => `"${"x".repeat(length)}"`;
const document = (bytes: number): string => `{"n":1,"a":${text(600)},"b":${text(600)},"body":${text(bytes)}}`;
const increment = "JSON.NUMINCRBY doc $.n 1";
const fields = Array.from({ length: 200 }, (_, i) => `field${i} ${"v".repeat(70)}`).join(" ");

function runAll(client: EngineClient, ...lines: readonly string[]): string[] {
  const replies = lines.map((line) => client.run(...line.split(" ")));
  for (const reply of replies) assert.doesNotMatch(reply, /^-[A-Z]/);
  return replies;
}

/** Returns a store with a string and a document. Both are written twice, so that they can be updated in place. */
function newStore(...lines: readonly string[]): EngineClient {
  const client = newestClient();
  runAll(client, "SET s old", "SET s old", `JSON.SET doc $ ${document(2_000)}`, increment, ...lines);
  return client;
}

/** Executes a transaction, and calls `beforeEnd` after its last command. */
function transact(
  { engine }: EngineClient,
  lines: readonly string[],
  end: "commit" | "undo",
  beforeEnd = () => {},
): void {
  const isCommitted = engine.executor.transaction(new ReplyWriter(), (step) => {
    for (const words of lines.map((line) => line.split(" "))) step(commandOf(words), argumentsOf(words), 0);
    beforeEnd();
    if (end === "undo") engine.budget.error = overMaxmemory;
  });
  assert.equal(isCommitted, end === "commit");
  assert.deepEqual([engine.keyspaces[0]!.undoLength, engine.keyspaces[0]!.hasUncommitted], [0, false]);
}

const keyspaceOf = ({ engine }: EngineClient): Keyspace => engine.keyspaces[0]!;
const handleOf = (client: EngineClient, key: string): number =>
  keyspaceOf(client).locate(Buffer.from(key), 0, key.length);

/** Returns the keys as the ordered index lists them, their values and TTLs, and the next expiry. */
function contentOf(client: EngineClient): unknown[] {
  const [, , entries] = client.reply("RANGE", "PREFIX", "", "FULL") as [number, number, Buffer[][]];
  const keys = entries.map(([key]) => [String(key), ...runAll(client, `DUMP ${key}`, `PTTL ${key}`)]);
  return [keys, client.run("DBSIZE"), keyspaceOf(client).earliestDeadline];
}

function finishSnapshot(continueSnapshot: (records: number) => boolean): void {
  for (let steps = 0; continueSnapshot(100); steps++) assert.ok(steps < 1_000, "the snapshot does not end");
}

function assertNoLeak(client: EngineClient): void {
  client.run("DEL", "s", "doc", "new", "hash");
  while (keyspaceOf(client).maintain());
  assert.equal(keyspaceOf(client).usedBytes, 0);
}

const cases: Record<string, readonly [writes: string[], setup?: string[]]> = {
  "adds a key": [["SET new 1", `SET new ${text(100)}`]],
  "replaces a string": [["SET s new", `APPEND s ${text(100)}`]],
  "deletes a key with a TTL": [["DEL s"], ["PEXPIRE s 500"]],
  "deletes and adds keys again": [["DEL s", "SET s again", "SET new 1", "DEL new"]],
  "flushes the database": [[increment, "SET s new", "FLUSHDB", "SET new 1"]],
  "changes a large hash": [["HSET hash field1 new", "HDEL hash field150"], [`HSET hash ${fields}`]],
  "sets the TTL of a field": [["HPEXPIRE hash 500 FIELDS 1 a"], ["HSET hash a 1"]],
  "grants a lease": [["LEASE GRANT 1000"]],
  "edits a document": [[increment, "JSON.SET doc $.c 1", increment]],
  "grows a document": [[increment, `JSON.SET doc $.c ${text(3_000)}`, increment]],
  "shrinks a document": [["JSON.DEL doc $.a", "JSON.DEL doc $.b", increment, `SET new ${text(2_000)}`]],
  "edits more than the size of a document": [
    Array.from({ length: 8 }, (_, i) => `JSON.SET doc $.a ${text(601 + i)}`),
  ],
  "deletes an edited document": [[increment, "DEL doc"]],
  "replaces an edited document": [[increment, `JSON.SET doc $ ${document(2_001)}`, increment]],
  "renames an edited document": [[increment, "RENAME doc new", "JSON.DEL new $.a"]],
  "adds a TTL to a document": [[increment, "PEXPIRE doc 500", increment]],
  "changes the TTL of a document": [["PEXPIRE doc 900", increment], ["PEXPIRE doc 500"]],
  "removes the TTL of a document": [[increment, "PERSIST doc"], ["PEXPIRE doc 500"]],
};

for (const [name, [writes, setup = []]] of Object.entries(cases))
  test(`a transaction that ${name} is rolled back or committed completely, also during a snapshot`, () => {
    const expected = contentOf(newStore(...setup, ...writes));
    for (const hasSnapshot of [false, true]) {
      const client = newStore(...setup);
      const stateOf = (): unknown[] => [stateHash(client.engine), contentOf(client)];
      const before = stateOf();
      const continueSnapshot = hasSnapshot ? startSnapshot(client.engine, () => {}) : undefined;
      transact(client, writes, "undo");
      assert.deepEqual(stateOf(), before);
      transact(client, writes, "commit");
      transact(client, ["SET s later"], "undo");
      assert.deepEqual(contentOf(client), expected);
      if (continueSnapshot) finishSnapshot(continueSnapshot);
      assertNoLeak(client);
    }
  });

test("the undo log has one entry for each key, and a change of one key alone is committed", () => {
  const client = newStore();
  const keyspace = keyspaceOf(client);
  const writes = ["SET new 1", "SET s new", increment];
  transact(client, [...writes, ...writes], "undo", () => assert.equal(keyspace.undoLength, 3));
  for (const line of writes) transact(client, [line], "commit", () => assert.equal(keyspace.undoLength, 1));
  assert.equal(keyspace.copiesForUndo(handleOf(client, "s")), false);
});

test("a document is edited in place until its deltas exceed its old or new size", () => {
  const copiesAfter = (...lines: string[]): boolean => {
    const client = newStore();
    const { arena } = keyspaceOf(client);
    let heldBytes = 0;
    transact(client, lines, "commit", () => {
      heldBytes = arena.usedBytes;
    });
    return heldBytes > arena.usedBytes;
  };
  const edits = (count: number): string[] =>
    Array.from({ length: count }, (_, i) => `JSON.SET doc $.a ${text(601 + i)}`);
  assert.deepEqual([copiesAfter(...edits(4)), copiesAfter(...edits(6))], [false, true]);
  assert.ok(copiesAfter(`JSON.SET doc $.c ${text(9_000)}`, ...edits(6)));
  assert.ok(copiesAfter("JSON.DEL doc $.b", ...edits(3)));
});

test("a document is copied only while a reply, a snapshot or an export needs its old version", () => {
  const client = newStore(`JSON.SET doc $ ${document(slabBytesMax)}`, "PEXPIRE doc 500");
  const keyspace = keyspaceOf(client);
  const { arena } = keyspace;
  const moves = (write = () => transact(client, [increment], "commit")): boolean => {
    const handle = handleOf(client, "doc");
    write();
    return handleOf(client, "doc") !== handle;
  };
  const headOf = (handle: number): string =>
    bytesOf(arena, handle).toString("latin1", valueStart(arena, handle), 200);
  assert.equal(moves(), false);
  arena.lend(handleOf(client, "doc"));
  assert.equal(
    moves(() => client.run("PEXPIRE", "doc", 600)),
    false,
  );
  assert.deepEqual([moves(), moves()], [true, false]);

  const continueSnapshot = startSnapshot(client.engine, () => {});
  assert.deepEqual([moves(), moves()], [true, false]);
  client.run("DEL", "s");
  finishSnapshot(continueSnapshot);

  const [old, saved] = [headOf(handleOf(client, "doc")), [] as string[]];
  const save = (handle: number): boolean => saved.push(headOf(handle)) === 0;
  keyspace.exports.push({ from: 0, revision: client.engine.revision, hasLent: () => false, save });
  assert.deepEqual([moves(), moves(), saved], [true, false, [old]]);
});

test("the history has every version of an edited document, and none that was rolled back", () => {
  const client = newStore("ETCD KEEP ");
  const versions = new Map<number, unknown>();
  const read = (revision: number): unknown =>
    (client.reply("RANGE", "PREFIX", "doc", "FULL", "AT", revision) as unknown[])[2];
  for (const end of ["commit", "undo", "commit"] as const) {
    runAll(client, increment);
    versions.set(client.engine.revision, read(client.engine.revision));
    transact(client, [increment, "JSON.DEL doc $.a", increment], end);
  }
  for (const [revision, version] of versions) {
    assert.match(String(version), /"body"/);
    assert.deepEqual(read(revision), version);
  }
});

for (const [applies, bytesMax] of [
  [usesDeltas, 1_024],
  [isLargeDocument, slabBytesMax],
] as const)
  test(`${applies.name} applies to documents of more than ${bytesMax} bytes`, () => {
    const client = newStore(`JSON.SET doc $ ${text(bytesMax)}`, `SET s ${text(bytesMax)}`);
    const { arena } = keyspaceOf(client);
    const overhead = valueLength(arena, handleOf(client, "doc")) - bytesMax;
    runAll(
      client,
      `JSON.SET doc $ ${text(bytesMax - overhead)}`,
      `JSON.SET new $ ${text(bytesMax - overhead + 1)}`,
    );
    assert.deepEqual(
      ["s", "doc", "new"].map((key) => applies(arena, handleOf(client, key))),
      [false, false, true],
    );
  });
