import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Cause,
  causes,
  expiringData,
  keysOfEachType,
  readOf,
  stableReads,
  varyingReads,
} from "../../sim/run/expiry/examples.ts";
import { engineVersionMax, introducedIn } from "../../src/engine/version.ts";
import { commands } from "../../src/protocol/commands/table.ts";
import { commandOf, type EngineClient, type Word } from "../support/engine/harness.ts";
import { encoded } from "../support/etcd/engine-calls.ts";
import { ReadRun } from "../support/replica/read-run.ts";
import { lowerLimits } from "../support/with-limits.ts";

type Read = readonly Word[];

const ttlMs = 100;
const elementBytes = 1_500;
const script = "return redis.call('type', KEYS[1])";
const library = `#!lua name=reads
redis.register_function{function_name = 'type', flags = {'no-writes'}, callback = function(KEYS) ${script} end}`;
const range = { key: Buffer.from("gone:"), range_end: Buffer.from("gone;") };
const allCauses = [...causes, "calendar key", "calendar field"] as const;
/** With these limits, every read that can run in slices does. */
const sliced = { elementsAtOnce: 1, elementsPerSlice: 1, keysPerSlice: 2, etcdElementsPerSlice: 1 };
/** How many records await removal, under which engine version. With "many", counts have to scan the keys. */
const backlogs = [
  ["few", engineVersionMax, {}],
  ["many", engineVersionMax, { ...sliced, expiredPerTick: 2 }],
  ["many", introducedIn.immediateExpiry - 1, { ...sliced, expiredPerTick: 2 }],
] as const;

/** Reads that show no data. KVORUM SPLITTABLE reports the records that obstruct a split, which include expired ones. */
const withoutData = [
  ..."else function|dump function|list function|stats script|exists script|show".split(" "),
  ..."etcd|roles kvorum|splittable".split(" "),
];

/** A member with data that expires after `ttlMs`, and the reads of that data. */
class ExpiryRun extends ReadRun {
  readonly examples: readonly Read[];
  readonly lease: string;

  constructor(cause: (typeof allCauses)[number], version: number = engineVersionMax) {
    super();
    const { store } = this;
    store.engine.version = version;
    const base = cause.replace("calendar ", "") as Cause;
    const lease = store.run("LEASE", "GRANT", base === "lease" ? ttlMs : 60_000);
    const { commands, keys } = expiringData(base, { ttlMs, lease, elementBytes });
    for (const [name, key, ...rest] of [...commands, ...keysOfEachType("kept:", elementBytes)]) {
      const isAbsolute = base !== cause && name!.endsWith("PEXPIRE");
      const words = isAbsolute
        ? [`${name}AT`, key!, store.now + ttlMs, ...rest.slice(1)]
        : [name!, key!, ...rest];
      assert.doesNotMatch(store.run(...words), /^-/);
    }
    store.run("FUNCTION", "LOAD", library);
    const sha = store.run("SCRIPT", "LOAD", script).slice(1, -1);
    const ofKey = (key: string): Read[] => [
      ...[...stableReads, ...varyingReads].map((example) => readOf(example, key, lease)),
      ["EVALSHA_RO", sha, 1, key],
      ["FCALL_RO", "type", 1, key],
      ["IF", key, "CREATED", ">", 0],
      ["ETCD", "RANGE", encoded("RangeRequest", { key: Buffer.from(key), count_only: true })],
    ];
    const all: Read[] = [
      ...keys.flatMap(ofKey),
      ["ETCD", "RANGE", encoded("RangeRequest", range)],
      ["ETCD", "RANGE", encoded("RangeRequest", { ...range, count_only: true })],
      ["ETCD", "LEASETIMETOLIVE", encoded("LeaseTimeToLiveRequest", { ID: BigInt(lease), keys: true })],
      ["ETCD", "LEASES", ""],
    ];
    this.examples = [...new Map(all.map((read) => [read.join(" "), read])).values()];
    this.lease = lease;
  }

  /** Lets the TTL pass on the member's clock. */
  passTtl(): void {
    this.clock.advance(ttlMs);
    this.store.now += ttlMs;
  }

  removeExpired(): void {
    while (this.store.engine.advance(this.store.now, 1_000) > 0);
  }

  /** Sends each read from its own client, and returns a function for the replies so far. */
  send(reads: readonly Read[], readMode: "linearizable" | "lease" = "linearizable"): () => string[] {
    const readers = reads.map((read) => this.read(read, { readMode }));
    this.confirm();
    return () => {
      do {
        this.turn();
        this.clock.run(() => false);
      } while (!this.reads.long.isIdle || this.wantsTurn);
      return readers.map(({ replies }) => replies.join());
    };
  }
}

/** Returns the reads with their replies, without what a removal changes in the rest of the data: revisions and chance. */
function comparable(reads: readonly Read[], replies: readonly string[]): string[] {
  return reads.map((read, i) => {
    const reply = replies[i]!;
    const line = read.join(" ");
    if (line === "RANDOMKEY") return `${line}: ${reply === "" || reply.includes("gone")}`;
    if (read[0] === "ETCD") return `${line}: ${reply.replace(/^".{6}/s, "")}`;
    return `${line}: ${read.includes("FULL") ? reply.replace(/^\[\d+/, "") : reply}`;
  });
}

function assertSame(reads: readonly Read[], actual: readonly string[], expected: readonly string[]): void {
  const wanted = comparable(reads, expected);
  const wrong = comparable(reads, actual).flatMap((line, i) =>
    line === wanted[i] ? [] : [`${line.slice(0, 200)} instead of ${expected[i]!.slice(0, 200)}`],
  );
  assert.deepEqual(wrong, []);
}

function inTransactions(store: EngineClient, reads: readonly Read[]): string[] {
  return reads.map((read) => store.transaction(read).join());
}

/** A hash that has lost only some fields still holds their memory, until they are removed. */
function isExactInBacklog(read: Read): boolean {
  return !read.join(" ").startsWith("MEMORY USAGE part:");
}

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
      run.reads.isAtOnce = path === "sole voter";
      run.passTtl();
      const replies = run.send(examples, run.holdsLease ? "lease" : "linearizable");
      replies();
      run.removeExpired();
      assertSame(examples, replies(), run.send(examples)());
    });

  for (const [name, version, other] of isCalendar ? backlogs.slice(0, 1) : backlogs)
    test(`no read sees an expired ${cause} among ${name} that await removal, in engine version ${version}`, () => {
      const run = new ExpiryRun(cause, version);
      const reads = run.examples.filter(isExactInBacklog);
      using _ = lowerLimits(other);
      run.passTtl();
      run.store.engine.advance(run.store.now, 0);
      const early = run.send(reads)();
      const logged = version === engineVersionMax && inTransactions(run.store, reads);
      run.removeExpired();
      assertSame(reads, early, run.send(reads)());
      if (logged) assertSame(reads, logged, inTransactions(run.store, reads));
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
