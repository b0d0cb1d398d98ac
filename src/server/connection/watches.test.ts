import assert from "node:assert/strict";
import { test } from "node:test";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { limits } from "../../base/limits.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { ClientContext } from "../context.ts";
import { recordRefusedWatch } from "./redirect.ts";
import { Watches } from "./watches.ts";

const watch = (...keys: readonly string[]): Arguments =>
  encodeArguments(["WATCH", ...keys].map((word) => Buffer.from(word, "latin1")));

const numbered = (from: number, to: number, length: number = 0): string[] =>
  Array.from({ length: to - from }, (_, i) => `k${from + i}`.padEnd(length));

const absent = (): number => 0;

/** The watched keys, each as "db key revision". */
function remembered({ all }: Watches): string[] {
  return all.map(({ db, key, revision }) => `${db} ${key.toString("latin1")} ${revision}`);
}

test("a key is watched once per database, with the state that was first seen", () => {
  const watches = new Watches();
  assert.equal(
    watches.add(0, watch("a", "b", "a"), () => 1),
    "",
  );
  assert.equal(
    watches.add(1, watch("a", "\xff"), () => 2),
    "",
  );
  assert.equal(
    watches.add(0, watch("a", "c"), () => 3),
    "",
  );
  assert.deepEqual(remembered(watches), ["0 a 1", "0 b 1", "1 a 2", "1 \xff 2", "0 c 3"]);
  assert.equal(watches.bytes, 5);
  watches.clear();
  assert.deepEqual([watches.all, watches.bytes], [[], 0]);
});

test("a key over the length limit is not remembered", () => {
  const watches = new Watches();
  const longest = "k".repeat(limits.keyBytesMax);
  assert.equal(watches.add(0, watch(longest, `${longest}k`), absent), "");
  assert.deepEqual(remembered(watches), [`0 ${longest} 0`]);
  assert.equal(watches.bytes, limits.keyBytesMax);
});

test("too many keys are rejected together, and already watched keys stay watched", () => {
  using _limits = lowerLimits({ watchedKeysMax: 4_096 });
  const watches = new Watches();
  assert.equal(watches.add(0, watch(...numbered(0, limits.watchedKeysMax - 1)), absent), "");
  const refusal = `TOO_LARGE a connection may watch ${limits.watchedKeysMax} keys`;
  assert.equal(watches.add(0, watch("x", "y"), absent), refusal);
  assert.equal(watches.all.length, limits.watchedKeysMax - 1);
  assert.equal(watches.add(0, watch("x", "x", "k0", "k1"), absent), "");
  assert.equal(watches.add(0, watch("z"), absent), refusal);
});

test("keys with too many bytes are rejected together, and already watched keys stay watched", () => {
  using _limits = lowerLimits({ watchedBytesMax: 4_194_304 });
  const watches = new Watches();
  const bytes = 65_535;
  const most = Math.floor(limits.watchedBytesMax / bytes);
  assert.equal(watches.add(0, watch(...numbered(0, most, bytes)), absent), "");
  const refusal = `TOO_LARGE watched keys exceed the limit of ${limits.watchedBytesMax} bytes`;
  assert.equal(watches.add(0, watch("small", "x".repeat(bytes)), absent), refusal);
  assert.deepEqual([watches.all.length, watches.bytes], [most, most * bytes]);
});

test("watched keys may fill both limits exactly, and are accounted until they are cleared", () => {
  using _limits = lowerLimits({ watchedBytesMax: 4 });
  const watches = new Watches();
  let clears = 0;
  watches.onClear = () => clears++;
  watches.restore({ db: 1, key: Buffer.from("ab"), revision: 7 });
  assert.match(watches.add(0, watch("cde"), absent, 2), /limit of 4 bytes/);
  assert.match(watches.add(0, watch("c", "d"), absent, 2), /may watch 2 keys/);
  assert.deepEqual([watches.get(1, Buffer.from("ab"))?.revision, watches.hasMissingKey], [7, false]);
  assert.equal(watches.add(0, watch("cd"), absent, 2), "");
  assert.deepEqual([watches.heldBytes, watches.hasMissingKey], [2 * 4 + 2 * 320, true]);
  for (const _ of [1, 2]) watches.clear();
  assert.deepEqual([watches.heldBytes, clears], [0, 1]);
});

function refuse(watched: Watches, error: string, isFromRouting = false, hasClusterSemantics = false): void {
  watched.begin();
  recordRefusedWatch({ state: { watched, hasClusterSemantics } } as ClientContext, error, isFromRouting);
}

/** The outcomes of WATCH, and the other events that decide whether a failure aborts the next transaction. */
const events: Readonly<Record<string, (watches: Watches) => void>> = {
  success: (watches) => {
    watches.begin();
    watches.postpone();
    watches.begin();
    watches.add(0, watch("k"), absent);
  },
  outage: (watches) => refuse(watches, "CLUSTERDOWN no leader"),
  moved: (watches) => refuse(watches, "MOVED 1 a:1"),
  denied: (watches) => refuse(watches, "NOPERM no"),
  newLeader: (watches) => watches.redirect(),
  pipelineEnd: (watches) => watches.endPipeline(),
  unwatch: (watches) => watches.clear(),
};

test("in all short sequences, a failed WATCH counts until UNWATCH, or until a client can repeat it elsewhere", () => {
  const check = (sequence: readonly string[]): void => {
    const watches = new Watches();
    let outcomes: string[] = [];
    let wasRedirected = false;
    const isRedirected = (): boolean =>
      outcomes.at(-1) === "moved" && !outcomes.includes("success") && !outcomes.includes("denied");
    for (const event of sequence) {
      events[event]!(watches);
      if (event === "unwatch") [outcomes, wasRedirected] = [[], false];
      else if (event === "pipelineEnd") {
        if (isRedirected()) [outcomes, wasRedirected] = [[], true];
      } else if (event !== "newLeader") [outcomes, wasRedirected] = [[...outcomes, event], false];
      else if (outcomes.at(-1) === "outage") outcomes.push("moved");
    }
    const failures = outcomes.map((outcome) => outcome !== "success");
    assert.equal(
      [watches.isComplete, watches.isLastMissing, watches.isRedirected, watches.wasRedirected].join(),
      [!failures.includes(true), failures.at(-1) === true, isRedirected(), wasRedirected].join(),
      sequence.join(),
    );
    if (sequence.length < 4) for (const event of Object.keys(events)) check([...sequence, event]);
  };
  check([]);
});

test("a cluster client repeats WATCH at once only after MOVED or the CLUSTERDOWN of routing", () => {
  for (const [code, isFromRouting, hasClusterSemantics, expected] of [
    ["MOVED", false, false, "at once"],
    ["CLUSTERDOWN", true, true, "at once"],
    ["CLUSTERDOWN", true, false, "at a new leader"],
    ["CLUSTERDOWN", false, true, "at a new leader"],
    ["LOADING", true, true, "at a new leader"],
    ["TRYAGAIN", true, true, "at a new leader"],
    ["CROSSSLOT", true, true, "never"],
  ] as const) {
    const watches = new Watches();
    refuse(watches, `${code} text`, isFromRouting, hasClusterSemantics);
    const isAtOnce = watches.isRedirected;
    watches.redirect();
    assert.equal(isAtOnce ? "at once" : watches.isRedirected ? "at a new leader" : "never", expected, code);
  }
});
