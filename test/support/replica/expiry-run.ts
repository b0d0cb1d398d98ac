import assert from "node:assert/strict";
import {
  type Cause,
  causes,
  expiringData,
  keysOfEachType,
  readOf,
  stableReads,
  varyingReads,
} from "../../../sim/run/expiry/examples.ts";
import type { Limits } from "../../../sim/run/low-limits.ts";
import { engineVersionMax } from "../../../src/engine/version.ts";
import { commandOf, type EngineClient, type Word } from "../engine/harness.ts";
import { encoded } from "../etcd/engine-calls.ts";
import { ReadRun } from "./read-run.ts";

export type Read = readonly Word[];

const ttlMs = 100;
export const elementBytes = 1_500;
const script = "return redis.call('type', KEYS[1])";
const library = `#!lua name=reads
redis.register_function{function_name = 'type', flags = {'no-writes'}, callback = function(KEYS) ${script} end}`;
const range = { key: Buffer.from("gone:"), range_end: Buffer.from("gone;") };
const indexReads: readonly Read[] = [
  ["FT.SEARCH", "index", "*"],
  ["FT.SEARCH", "index", "@gone:[1 1]", "LIMIT", 0, 0],
  ["FT.AGGREGATE", "index", "*", "GROUPBY", 0, "REDUCE", "COUNT", 0],
  ["FT.TAGVALS", "index", "tag"],
  ["FT.INFO", "index"],
];
export const allCauses: readonly (Cause | "calendar key" | "calendar field")[] = [
  ...causes,
  "calendar key",
  "calendar field",
];
/** With these limits, every read that can run in slices does. */
export const sliced: Limits = {
  elementsAtOnce: 1,
  elementsPerSlice: 1,
  keysPerSlice: 2,
  etcdElementsPerSlice: 1,
};

/** A member with data that expires after `ttlMs`, and the reads of that data. */
export class ExpiryRun extends ReadRun {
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
    const hasIndex = store.engine.rules.searchIndexes;
    if (hasIndex)
      store.run(..."FT.CREATE index PREFIX 2 gone: part: SCHEMA gone NUMERIC gone AS tag TAG".split(" "));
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
      ...(hasIndex ? indexReads : []),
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
  send(
    reads: readonly Read[],
    readMode: "linearizable" | "lease" | "stale" = "linearizable",
  ): () => string[] {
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
export function comparable(reads: readonly Read[], replies: readonly string[]): string[] {
  return reads.map((read, i) => {
    const reply = replies[i]!;
    const line = read.join(" ");
    if (line === "RANDOMKEY") return `${line}: ${reply === "" || reply.includes("gone")}`;
    if (read[0] === "FT.INFO") return `${line}: ${/num_docs, \S+/.exec(reply)}`;
    if (read[0] === "ETCD") return `${line}: ${reply.replace(/^".{6}/s, "")}`;
    return `${line}: ${read.includes("FULL") ? reply.replace(/^\[\d+/, "") : reply}`;
  });
}

export function assertSame(
  reads: readonly Read[],
  actual: readonly string[],
  expected: readonly string[],
): void {
  const wanted = comparable(reads, expected);
  const wrong = comparable(reads, actual).flatMap((line, i) =>
    line === wanted[i] ? [] : [`${line.slice(0, 200)} instead of ${expected[i]!.slice(0, 200)}`],
  );
  assert.deepEqual(wrong, []);
}

/** Executes each read in a transaction, unless it is not allowed there. */
export function inTransactions(store: EngineClient, reads: readonly Read[]): string[] {
  return reads.map((read) =>
    commandOf(read).flags.includes("no_multi") ? store.run(...read) : store.transaction(read).join(),
  );
}
