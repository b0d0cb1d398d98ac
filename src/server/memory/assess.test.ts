import assert from "node:assert/strict";
import { test } from "node:test";
import { type Assessment, assess, type MemorySettings, type Usage } from "./assess.ts";
import { InheritedExcess } from "./inherited-excess.ts";
import { cacheScriptMarginBytes, jobMarginBytes, pendingBytesMax } from "./margins.ts";

const mib = 2 ** 20;
/** With this baseline and limit, 240 MiB are for data. Deleted data may take 20 MiB more. */
const limit = 320 * mib;
const room = 240 * mib;
const explicit: MemorySettings = {
  maxmemoryBytes: limit,
  maxmemoryPolicy: "noeviction",
  maxmemoryScope: "process",
  hasDefaultLimit: false,
  memoryBytes: 640 * mib,
  historyBytesMax: 1_024 * mib,
  etcdQuotaBytes: 100 * mib,
};
const container = { hasDefaultLimit: true };
const empty: Usage = {
  baselineBytes: 80 * mib,
  storeBytes: 0,
  looseBytes: 0,
  historyBytes: 0,
  etcd: undefined,
  sessionAndScriptBytes: 0,
  leaseBytes: 0,
  surplusBytes: 0,
  inheritedBytes: 0,
  smallestMemoryBytes: Number.POSITIVE_INFINITY,
  hasDefragmented: false,
};

/** A store with `keyBytes` of ordinary keys, and the other parts in addition. */
function store(keyBytes: number, parts: Partial<Usage> = {}): Usage {
  const usage = { ...empty, ...parts };
  const { looseBytes, historyBytes, etcd, sessionAndScriptBytes, leaseBytes } = usage;
  const etcdBytes = etcd === undefined ? 0 : etcd.keyBytes + etcd.historyBytes;
  const storeBytes = keyBytes + looseBytes + historyBytes + etcdBytes + sessionAndScriptBytes + leaseBytes;
  return { ...usage, storeBytes };
}

function etcd(keyBytes: number, gapBytes: number = 0, historyBytes: number = 0): Partial<Usage> {
  return { etcd: { keyBytes, gapBytes, historyBytes } };
}

/** A rule, the usage that is `over` bytes above its bound, and the results at the bound and one byte above it. */
type Bound = readonly [
  rule: string,
  usage: (over: number) => Usage,
  at: Partial<Assessment>,
  above: Partial<Assessment>,
  settings?: Partial<MemorySettings>,
];

const tight = { level: "tight" } as const;
const full = { level: "full" } as const;
const exhausted = { level: "exhausted" } as const;
const lastByte = [
  { ...tight, countedBytes: limit, availableBytes: 0 },
  { ...full, countedBytes: limit + 1, availableBytes: -1 },
] as const;
const overdue = [{ overdueBytes: 0 }, { overdueBytes: 1 }] as const;

const bounds: readonly Bound[] = [
  [
    "memory is tight above 90 % of maxmemory",
    (over) => store(208 * mib + over),
    { level: "ok", isNearlyFull: false, availableBytes: 32 * mib },
    { level: "tight", isNearlyFull: true },
  ],
  ["memory is full above maxmemory, which includes the process", (over) => store(room + over), ...lastByte],
  [
    "maxmemory-scope data excludes the process",
    (over) => store(limit + over),
    ...lastByte,
    { maxmemoryScope: "data" },
  ],
  [
    "a container's default limit includes the process in any scope",
    (over) => store(room + over),
    ...lastByte,
    { ...container, maxmemoryScope: "data" },
  ],
  [
    "XREADGROUP and scripts may exceed a container's default limit by an eighth",
    (over) => store(room + 40 * mib + over),
    full,
    exhausted,
    container,
  ],
  [
    "XREADGROUP may exceed an explicit limit by any amount",
    (over) => store(100 * limit + over),
    full,
    { ...full, isContainerFull: false },
  ],
  [
    "a store that starts above that eighth may grow by 1/32 of the limit",
    (over) => store(room + 70 * mib + over, { inheritedBytes: 60 * mib }),
    full,
    exhausted,
    container,
  ],
  [
    "such a store may grow up to 1.5 times the limit",
    (over) => store(room + 160 * mib + over, { inheritedBytes: 155 * mib }),
    full,
    exhausted,
    container,
  ],
  ["deleted data does not count", (over) => store(room + over, { looseBytes: 5 * mib }), ...lastByte],
  [
    "deleted data may exceed the limit by 1/32 of the container",
    (over) => store(40 * mib, { looseBytes: 220 * mib + over }),
    { level: "ok", headroomBytes: 0, countedBytes: 120 * mib, dataBytes: 40 * mib },
    { ...full, availableBytes: -1, isNearlyFull: false },
  ],
  [
    "deleted data may exceed the limit by at least 8 MiB",
    (over) => store(40 * mib, { looseBytes: 208 * mib + over }),
    { level: "ok" },
    full,
    { memoryBytes: 128 * mib },
  ],
  [
    "a write that has defragmented is refused only for current data",
    (over) => store(room + over, { looseBytes: limit, hasDefragmented: true }),
    ...lastByte,
  ],
  ["the history does not count", (over) => store(room + over, { historyBytes: 5 * mib }), ...lastByte],
  [
    "the history gets a tenth of the memory for data",
    (over) => store(0, { historyBytes: 24 * mib + over }),
    { overdueBytes: 0, dataBytes: 0 },
    overdue[1],
  ],
  [
    "the history gets no more than its own limit",
    (over) => store(0, { historyBytes: mib + over }),
    ...overdue,
    { historyBytesMax: mib },
  ],
  [
    "the history gets the free memory and 1/64 of the container",
    (over) => store(room - mib, { historyBytes: 11 * mib + over }),
    ...overdue,
  ],
  [
    "the history of a full store gets 1/64 of the container",
    (over) => store(room + mib, { historyBytes: 10 * mib + over }),
    ...overdue,
  ],
  [
    "the history of a full store gets at least 4 MiB, and the smallest member decides",
    (over) => store(room, { historyBytes: 4 * mib + over, smallestMemoryBytes: 128 * mib }),
    ...overdue,
  ],
  [
    "the history shares the margin of deleted data",
    (over) => store(room - mib, { historyBytes: 5 * mib, looseBytes: 16 * mib + over }),
    { ...tight, availableBytes: 0 },
    full,
  ],
  [
    "a write waits for trimming only if more than a whole history is overdue",
    (over) => store(room - mib, { historyBytes: 45 * mib + over }),
    { ...tight, availableBytes: 0 },
    full,
  ],
  [
    "a reserved etcd database and its history do not count toward an explicit limit",
    (over) => store(room + over, etcd(50 * mib, 0, 200 * mib)),
    { ...lastByte[0], etcdBytes: 250 * mib, overdueBytes: 0 },
    lastByte[1],
  ],
  [
    "its keys count above etcd-quota, apart from their gaps",
    (over) => store(room, etcd(103 * mib + over, 3 * mib)),
    ...lastByte,
  ],
  [
    "none of its keys count without etcd-quota",
    (over) => store(room + over, etcd(10 * limit)),
    ...lastByte,
    { etcdQuotaBytes: 0 },
  ],
  [
    "it counts toward a container's default limit, with its history",
    (over) => store(0, etcd(40 * mib, 0, 200 * mib + over)),
    ...lastByte,
    container,
  ],
  [
    "its puts may exceed a container's default limit by 5 %",
    (over) => store(0, etcd(room + 16 * mib + over)),
    { isContainerFull: false },
    { isContainerFull: true },
    container,
  ],
  [
    "sessions with scripts, and leases, each count up to a quarter of the memory for data",
    (over) => store(120 * mib + over, { sessionAndScriptBytes: 70 * mib, leaseBytes: 90 * mib }),
    ...lastByte,
  ],
  [
    "they count in full below that",
    (over) => store(200 * mib, { sessionAndScriptBytes: 10 * mib, leaseBytes: 30 * mib + over }),
    ...lastByte,
  ],
  [
    "they count in full toward a container's default limit",
    (over) => store(80 * mib, { sessionAndScriptBytes: 70 * mib, leaseBytes: 90 * mib + over }),
    ...lastByte,
    container,
  ],
  [
    "the other shard's keys do not count after a split, and the gaps are subtracted once",
    (over) => store(room + 30 * mib + over, { surplusBytes: 40 * mib, looseBytes: 10 * mib }),
    ...lastByte,
    container,
  ],
  [
    "without maxmemory, memory is never full, and the history is data",
    (over) => store(limit, { historyBytes: 2_048 * mib + over }),
    { level: "ok", dataBytes: limit + 2_048 * mib },
    { level: "ok", availableBytes: Number.POSITIVE_INFINITY, overdueBytes: 0 },
    { maxmemoryBytes: 0 },
  ],
];

for (const [rule, usageAt, at, above, settings] of bounds)
  test(rule, () => {
    for (const [over, expected] of [at, above].entries()) {
      const actual = assess(usageAt(over), { ...explicit, ...settings });
      assert.deepEqual(actual, { ...actual, ...expected });
    }
  });

/** The rules for writes that have not been applied yet: an input and the margin on each side of the bound. */
const margins: readonly (readonly [string, (input: number) => number, ...(readonly [number, number])[]])[] = [
  [
    "pending writes may reserve half of the available memory, and at least 0.1 % of the limit",
    (availableBytes) => pendingBytesMax(1_000_000, availableBytes, false),
    [1_998, 1_000],
    [2_002, 1_001],
  ],
  [
    "with eviction, writes in flight may use 1 % of the limit",
    (availableBytes) => pendingBytesMax(1_000_000, availableBytes, true),
    [19_998, 10_000],
    [20_002, 10_001],
  ],
  [
    "with eviction, scripts may exceed the limit by an eighth, and by at least 32 MiB",
    cacheScriptMarginBytes,
    [256 * mib - 8, 32 * mib],
    [256 * mib + 8, 32 * mib + 1],
  ],
  [
    "transactions that finish jobs may add 1/32 of the limit, and at least 512 KiB",
    jobMarginBytes,
    [16 * mib - 32, mib / 2],
    [16 * mib + 32, mib / 2 + 1],
  ],
];

for (const [rule, marginOf, ...cases] of margins)
  test(rule, () => {
    for (const [input, bytes] of cases) assert.equal(marginOf(input), bytes);
  });

test("the inherited excess only falls, unless the data is loading or the limit changes", () => {
  const excess = new InheritedExcess();
  const update = (limitBytes: number, excessBytes: number, isLoading: boolean = false): number => {
    excess.update(limitBytes, excessBytes, isLoading);
    return excess.bytes;
  };
  assert.deepEqual(
    [update(9, 1, true), update(9, 5), update(9, 6), update(9, 4), update(8, 7), update(8, 9, true)],
    [1, 5, 5, 4, 7, 9],
  );
});
