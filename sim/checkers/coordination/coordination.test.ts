import assert from "node:assert/strict";
import { test } from "node:test";
import type { KeyState } from "../../../src/protocol/key-state.ts";
import type { Checker } from "../checker.ts";
import { ChangeLog } from "./change-log.ts";
import { LeaseChecker } from "./leases.ts";
import { TurnChecker } from "./turns.ts";
import { type DeliveredChange, WatchChecker, WatchStream } from "./watches.ts";

function textsOf(checker: Checker): string[] {
  return checker.finish().map(({ text }) => text);
}

function stateOf(value: string, revision: number, lease?: number): KeyState {
  const id = Buffer.alloc(8);
  id.writeBigInt64BE(BigInt(lease ?? 0));
  return {
    ...{ value: Buffer.from(value), type: "string", created: revision, modified: revision, version: 1 },
    lease: lease === undefined ? undefined : id,
  };
}

/** Returns a log in which a and b are set at revision 2, a again at 3, and b is deleted at 5. */
function logged(): ChangeLog {
  const log = new ChangeLog();
  log.add(2, [
    { key: "a", state: stateOf("1", 2), event: "set" },
    { key: "b", state: stateOf("1", 2), event: "set" },
  ]);
  log.add(3, [{ key: "a", state: stateOf("2", 3), event: "set" }]);
  log.add(5, [{ key: "b", state: undefined, event: "del" }]);
  return log;
}

/** Returns the violations of a watch that starts at revision 2 and receives what `delivered` delivers. */
function wrongWith(delivered: (stream: WatchStream, changes: readonly DeliveredChange[]) => void): string[] {
  const log = logged();
  const checker = new WatchChecker(log);
  checker.begins(1);
  const stream = new WatchStream("c", checker, () => true, 2);
  delivered(
    stream,
    log.between(0, 9, () => true),
  );
  return textsOf(checker).map((text) => text.replace(/ \(created[^)]*\)/g, ""));
}

test("a watch tells each change once, in order, and revisions whole", () => {
  assert.deepEqual(
    wrongWith((stream, changes) => {
      stream.delivered(changes.slice(0, 3));
      stream.knows(4);
      stream.ended(5);
      assert.equal(stream.isUpToDate, false);
      stream.delivered(changes.slice(3));
      assert.equal(stream.isUpToDate, true);
    }),
    [],
  );
  const missed = ['c did not receive b at revision 2: nothing → "1".'];
  assert.deepEqual(
    wrongWith((stream, [first]) => stream.delivered([first!])),
    missed,
  );
  assert.deepEqual(
    wrongWith((stream, changes) => {
      stream.delivered(changes.slice(0, 2));
      stream.delivered(changes.slice(1));
    }),
    ['c has all changes before revision 3, but received b at revision 2: nothing → "1" again.'],
  );
  assert.deepEqual(
    wrongWith((stream, changes) => stream.delivered(changes.toReversed())),
    [
      "c received changes in the order 5,3,2,2.",
      'c received b at revision 5: "1" → nothing, which never happened.',
      'c received a at revision 3: "1" → "2", which never happened.',
    ],
  );
  assert.deepEqual(
    wrongWith((stream, [a, b]) => stream.delivered([a!, { ...b!, state: stateOf("9", 2) }])),
    ['c received b at revision 2: nothing → "9" instead of b at revision 2: nothing → "1".'],
  );
});

test("a compaction of large values may end a watch only at a change that needs one of them", () => {
  const log = new ChangeLog();
  for (const [i, bytes] of [1, 70_000, 1, 1, 70_000, 1].entries())
    log.add(i + 1, [{ key: "a", state: stateOf("x".repeat(bytes), i + 1), event: "set" }]);
  const acceptedEnds = (upTo: number, watched: string, skipped: number): number[] =>
    [1, 2, 3, 4, 5, 6].filter((next) => {
      const checker = new WatchChecker(log);
      checker.begins(1);
      checker.valuesCompacted(upTo);
      new WatchStream("c", checker, (key) => key === watched, next).compacted(next + skipped);
      return checker.finish().length === 0;
    });
  assert.deepEqual(acceptedEnds(5, "a", 1), [2, 3]);
  assert.deepEqual(acceptedEnds(2, "a", 1), []);
  assert.deepEqual(acceptedEnds(5, "b", 1), []);
  assert.deepEqual(acceptedEnds(5, "a", 2), []);
});

test("a watch that ends names the next revision, and forgets only what an entry has forgotten", () => {
  assert.deepEqual(
    wrongWith((stream) => stream.ended(4)),
    ['c must resume from 4, but did not receive a at revision 2: nothing → "1".'],
  );
  assert.deepEqual(
    wrongWith((stream, changes) => {
      stream.delivered(changes.slice(0, 3));
      stream.ended(3);
    }),
    ["c must resume from 3, but has already reached 4."],
  );
  assert.deepEqual(
    wrongWith((stream) => stream.compacted(4)),
    ["c waits for revision 2, but was notified that the history before 4 is compacted."],
  );
  const checker = new WatchChecker(logged());
  checker.begins(1);
  checker.begins(4);
  new WatchStream("c", checker, () => true, 2).compacted(4);
  assert.deepEqual(textsOf(checker), []);
});

test("keys are read as they were at one revision", () => {
  const checker = new WatchChecker(logged());
  const read = (revision: number, ...keys: (readonly [string, string])[]): void =>
    checker.read("c", () => true, revision, new Map(keys));
  read(1);
  read(3, ["a", "2"], ["b", "1"]);
  read(5, ["a", "2"]);
  assert.deepEqual(textsOf(checker), []);
  read(3, ["a", "1"]);
  assert.equal(textsOf(checker).length, 2);
});

/** Sets up a key attached to lease 7, which is granted at time 100 with a TTL of 1000 ms. */
function leased(): { log: ChangeLog; leases: LeaseChecker; ends: (timeMs: number) => string[] } {
  const log = new ChangeLog();
  const leases = new LeaseChecker(log, true);
  leases.passed(100);
  leases.granted(7, 1_000, 100);
  log.add(8, [{ key: "a", state: stateOf("1", 8, 7), event: "set" }]);
  const ends = (timeMs: number): string[] => {
    leases.passed(timeMs);
    const [change] = log.add(9, [{ key: "a", state: undefined, event: "expired" }]);
    leases.changed(change!, timeMs, timeMs);
    return textsOf(leases);
  };
  return { log, leases, ends };
}

test("a key goes when its lease ends, and not before", () => {
  assert.deepEqual(leased().ends(1_100), []);
  assert.deepEqual(leased().ends(1_099), ["a of lease 7 went at revision 9, 1 ms before the end."]);
  const renewed = leased();
  renewed.leases.renewed(7, 600);
  // Another member applies the same renewal later.
  renewed.leases.renewed(7, 600);
  assert.deepEqual(renewed.ends(1_500), ["a of lease 7 went at revision 9, 100 ms before the end."]);
  const late = leased();
  late.leases.passed(1_200);
  assert.deepEqual(late.ends(1_300), [
    "a of lease 7 went at revision 9, 100 ms after an entry at which it should have gone.",
  ]);
  const { leases } = leased();
  leases.passed(1_200);
  assert.deepEqual(textsOf(leases), ["a is still there, and its lease has ended."]);
});

test("an owner has time to renew its lease after an outage", () => {
  const dropped = leased();
  dropped.leases.outageEnded(9_000);
  assert.deepEqual(dropped.ends(9_010), [
    "a of lease 7 went at revision 9, before its owner could renew it after an outage.",
  ]);
  const extended = leased();
  extended.leases.outageEnded(9_000);
  extended.leases.extendedAfterOutage(100, 9_000, 8_500, 8_500);
  assert.deepEqual(extended.ends(10_000), []);
});

test("an owner knows in time that its lease ends", () => {
  const owned = leased();
  owned.leases.owns("1", () => true);
  assert.deepEqual(owned.ends(1_100), ["a of lease 7 went at revision 9, and its owner did not know."]);
});

/** Sets up a queue in which b waits after a. */
function queue(): { log: ChangeLog; turns: TurnChecker; leave: (who: string) => void } {
  const log = new ChangeLog();
  const turns = new TurnChecker(log, "q/");
  const change = (who: string, state: KeyState | undefined): void => {
    for (const one of log.add(log.last + 1, [{ key: `q/${who}`, state, event: "" }])) turns.changed(one);
  };
  for (const who of ["a", "b"]) change(who, stateOf(who, log.last + 1));
  return { log, turns, leave: (who) => change(who, undefined) };
}

test("the first one of a queue has its turn, and later ones have higher tokens", () => {
  const { turns, leave } = queue();
  turns.begins("a", 1);
  turns.writes("a", 1);
  leave("a");
  turns.begins("b", 2);
  turns.writes("b", 2);
  // The write arrives late and is rejected.
  turns.writes("a", 1);
  leave("b");
  assert.deepEqual(textsOf(turns), []);
});

test("who acts out of turn, or with a token that is not its own, is found", () => {
  const hasty = queue();
  hasty.turns.begins("b", 2);
  assert.deepEqual(textsOf(hasty.turns), [
    "b has its turn, and a is in front of it.",
    "q/a,q/b are left, and nobody waits for a turn any more.",
  ]);
  const { turns, leave } = queue();
  turns.begins("a", 5);
  leave("a");
  turns.begins("b", 5);
  turns.begins("b", 4);
  turns.writes("b", 4);
  turns.writes("a", 5);
  turns.writes("b", 4);
  leave("b");
  assert.deepEqual(textsOf(turns), [
    "b and a have the same token, 5.",
    "b has token 4 and a 5, but came later.",
    "What a wrote was taken after that of somebody who came later.",
    "What b wrote was refused, and nobody came later.",
  ]);
});
