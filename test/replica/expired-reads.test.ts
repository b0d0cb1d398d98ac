import assert from "node:assert/strict";
import { test } from "node:test";
import { causes, keysOfEachType, readOf, stableReads, varyingReads } from "../../sim/run/expiry/examples.ts";
import { commands } from "../../src/protocol/commands/table.ts";
import { commandOf } from "../support/engine/harness.ts";
import {
  allCauses,
  assertSame,
  comparable,
  ExpiryRun,
  elementBytes,
  inTransactions,
  sliced,
} from "../support/replica/expiry-run.ts";
import { lowerLimits } from "../support/with-limits.ts";

/**
 * Reads that show no current data. KVORUM SPLITTABLE reports the records that obstruct a split, which include expired ones.
 * A cursor has the rows of an earlier read.
 */
const withoutData = [
  ..."else function|dump function|list function|stats script|exists script|show".split(" "),
  ..."etcd|roles ft._list ft.aliaslist ft.config ft.cursor|read ft.cursor|del kvorum|splittable".split(" "),
];

test("every read of the command table has an example whose reply changes when data expires", () => {
  const covered = new Set(withoutData);
  for (const cause of causes) {
    const run = new ExpiryRun(cause);
    const before = inTransactions(run.store, run.examples);
    run.passTtl();
    run.removeExpired();
    const after = inTransactions(run.store, run.examples);
    const [early, late] = [before, after].map((replies) => comparable(run.examples, replies));
    for (const [i, read] of run.examples.entries())
      if (early![i] !== late![i] || read[0] === "RANDOMKEY") covered.add(commandOf(read).fullName);
  }
  const reads = commands.filter(({ route }) => route === "read").map(({ fullName }) => fullName);
  assert.deepEqual(
    reads.filter((name) => !covered.has(name)),
    [],
    "add examples to sim/run/expiry/examples.ts",
  );
});

for (const cause of allCauses) {
  const isCalendar = cause.startsWith("calendar");
  for (const path of isCalendar ? ["sole voter"] : ["read index", "read lease", "slices"])
    test(`no read sees an expired ${cause} before a log entry has its time: ${path}`, () => {
      const run = new ExpiryRun(cause);
      const { examples } = run;
      // A read that builds the ordered index always waits.
      run.store.run("RANGE", "PREFIX", "", "COUNT");
      using _ = lowerLimits(path === "slices" ? sliced : {});
      run.holdsLease = path === "read lease";
      run.reads.canReadLocally = path === "sole voter";
      run.passTtl();
      const replies = run.send(examples, run.holdsLease ? "lease" : "linearizable");
      replies();
      run.removeExpired();
      assertSame(examples, replies(), run.send(examples)());
    });
}

for (const cause of causes) {
  test(`reads of other keys do not wait for an expired ${cause}`, () => {
    const run = new ExpiryRun(cause);
    const keys = keysOfEachType("kept:", elementBytes).map(([, key]) => key!);
    const ofKeys = [...stableReads, ...varyingReads].filter((example) => example.includes("@"));
    const reads = keys.flatMap((key) => ofKeys.map((example) => readOf(example, key, run.lease)));
    if (cause === "field") reads.push(["EXISTS", "part:hash"], ["HGET", "part:large", "kept"]);
    run.store.run("RANGE", "PREFIX", "", "COUNT");
    using _ = lowerLimits({ elementsAtOnce: 2 });
    run.passTtl();
    const replies = run.send(reads)();
    assert.deepEqual([reads.filter((_, i) => replies[i] === ""), run.timeRequests], [[], 0]);
  });
}

/** Reads of a remaining time, and of the memory that expired fields keep until their removal. */
const variesWithTime = /^(MEMORY USAGE|LEASE (TTL|LIST)|LOCK LIST|OBJECT IDLETIME|ETCD LEASETIMETOLIVE)/;

for (const mode of ["stale", "stale slices"])
  for (const cause of allCauses)
    test(`a read that cannot wait for the log ${cause === "lease" ? "keeps an overdue" : "hides an expired"} ${cause}: ${mode}`, async () => {
      const run = new ExpiryRun(cause);
      const examples = run.examples.filter(
        (read) => commandOf(read).group !== "search" && !variesWithTime.test(read.join(" ")),
      );
      run.store.run("RANGE", "PREFIX", "", "COUNT");
      using _ = lowerLimits(mode === "stale" ? {} : sliced);
      const before = run.send(examples, "stale")();
      // Reads share one reading of the clock until the next microtask.
      await Promise.resolve();
      run.passTtl();
      const overdue = run.send(examples, "stale")();
      run.removeExpired();
      assertSame(examples, overdue, cause === "lease" ? before : run.send(examples)());
    });

test("a stale search waits for the removal of an expired document", () => {
  const run = new ExpiryRun("key");
  const searches = run.examples.filter(([name]) => name === "FT.SEARCH");
  run.passTtl();
  const replies = run.send(searches, "stale");
  assert.deepEqual([new Set(replies()), run.timeRequests], [new Set([""]), 1]);
  run.removeExpired();
  assertSame(searches, replies(), run.send(searches)());
});
