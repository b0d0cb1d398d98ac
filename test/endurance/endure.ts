import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { testSize } from "../support/test-size.ts";
import { Clients, type Command, succeed, times } from "./clients.ts";
import { type LimitName, type Phase, type Sample, Site, type SiteOptions } from "./site.ts";

/** A table, queue or budget that clients can fill. The case has to reach each of its `limits`. */
export interface Case extends SiteOptions {
  readonly name: string;
  /** Limits that the case reaches at their defaults, or lowers through `args`. */
  readonly reaches?: readonly LimitName[];
  /** By how much the counted memory of a full table varies, because it is trimmed in batches. */
  readonly trimmedBytes?: number;
  /** Starts the client that stays throughout. Returns a function that checks that its work continues. */
  stay(clients: Clients): Promise<() => Promise<unknown>>;
  /** Reaches the limit, and asserts that it has. The connections stay open until the memory is measured. */
  fill(clients: Clients): Promise<Filled>;
  /** Does the ordinary work of a short-lived client. Returns how much it used, in the unit of `Filled.amount`. */
  visit(clients: Clients): Promise<number>;
  /**
   * Commands that remove entries and add the same ones again, so that nothing is evicted. A table that stays full needs
   * them, because `visit` only ever exercises it at its limit.
   */
  readonly reuse?: Reuse;
}

interface Reuse {
  /** Prepares the connection. */
  readonly setup?: readonly Command[];
  /** Replaces `reusedPerRound` entries. */
  readonly round: readonly Command[];
}

export interface Filled {
  /** How much fitted, in any unit. */
  readonly amount: number;
  /** The memory that the limit allows for, if INFO does not count it. */
  readonly bytes?: number;
  /** Whether `bytes` stay in use, as in a cache. */
  readonly remains?: boolean;
  /** Removes what outlives the connections of `fill`, which are already closed. */
  release?(clients: Clients): Promise<unknown>;
}

type Samples = ReadonlyMap<number, Sample>;

const kib = 1024;
const visitsMin = testSize(1_000, 20_000);
/** The total use of the short-lived clients, as a multiple of the limit. */
const turnovers = testSize(3, 10);
export const reusedPerRound = 500;
/** Together they replace far more entries than a full table has, and a leak of 8 bytes for each exceeds the noise. */
const reuseRounds = 200;
const concurrentVisits = 25;
/** The growth in the second half of the traffic that is put down to V8. A closed connection that is kept adds several times as much. */
const noiseBytes = 750 * kib;
/** Memory that is not counted: what V8 and the modules of a feature allocate on first use. */
const uncountedBytes = 4_096 * kib;

/** Declares a test for each case. */
export function testEndurance(cases: readonly Case[]): void {
  describe("a cluster is as good as new after a limit was reached", { concurrency: 2 }, () => {
    for (const one of cases) test(one.name, (t) => endure(one, (line) => t.diagnostic(line)));
  });
}

/** Reaches the limit of a case, falls back, and checks that the cluster is as good as new after several times the traffic. */
async function endure(one: Case, report: (line: string) => void): Promise<void> {
  await using site = await Site.start(one);
  using resident = new Clients(site);
  const continues = await one.stay(resident);
  const measure = async (phase: Phase, base?: Samples): Promise<Samples> => {
    await continues();
    const samples = await settled(site, phase);
    if (base) report(`${phase}: ${growth(base, samples).map(format).join("; ")}`);
    return samples;
  };
  await visit(site, one, concurrentVisits, 0);
  const fresh = await measure("fresh");

  const [filled, full] = await whileFilled(site, one, () => measure("full", fresh));
  const real = Math.max(...growth(fresh, full).map(bytesOf));
  const counted = Math.max(...growth(fresh, full).map((grown) => grown.countedBytes)) + (filled.bytes ?? 0);
  report(`${filled.amount} fitted, counted as ${Math.round(counted / kib)} KiB`);
  assert.ok(real <= 2 * counted + uncountedBytes, `at the limit, ${real} bytes are counted as ${counted}`);
  assert.ok(counted <= 2 * real + uncountedBytes, `at the limit, ${counted} bytes are counted for ${real}`);

  await visit(site, one, visitsMin / 2, (turnovers / 2) * filled.amount);
  const half = await measure("half", fresh);
  await visit(site, one, visitsMin / 2, (turnovers / 2) * filled.amount);
  // Some resources are released by timers, such as the links between shards after 30 s.
  for (let attempt = 1; ; attempt++) {
    const end = await measure("end", fresh);
    const problems = [
      ...leaks(half, end, one.trimmedBytes),
      ...remnants(fresh, end, filled.remains ? filled.bytes! : 0),
    ];
    if (problems.length === 0) break;
    assert.ok(attempt < 10, problems.join("\n"));
    await sleep(4_000);
  }

  assert.ok(one.reuse || !filled.remains, "a table that stays full needs `reuse`");
  if (one.reuse) {
    using clients = new Clients(site);
    const { setup = [], round } = one.reuse;
    const client = await clients.redis(...setup);
    const repeat = async (phase: Phase, base?: Samples): Promise<Samples> => {
      for (let i = 0; i < reuseRounds; i++) await succeed(client, round);
      return measure(phase, base);
    };
    const before = await repeat("before-reuse");
    assert.deepEqual(leaks(before, await repeat("after-reuse", before)), []);
  }

  const [again] = await whileFilled(site, one, continues);
  assert.ok(again.amount >= filled.amount * 0.9, `first ${filled.amount} fitted, then ${again.amount}`);
}

async function whileFilled<T>(site: Site, one: Case, action: () => Promise<T>): Promise<[Filled, T]> {
  let result: [Filled, T];
  {
    using greedy = new Clients(site);
    result = [await one.fill(greedy), await action()];
  }
  using operator = new Clients(site);
  await result[0].release?.(operator);
  await settled(site, "released");
  return result;
}

/** Runs at least `count` short-lived clients, and continues until they have used `amount` in total. */
async function visit(site: Site, one: Case, count: number, amount: number): Promise<void> {
  let [started, used] = [0, 0];
  const repeat = async (): Promise<void> => {
    while (started++ < count || used < amount) {
      using clients = new Clients(site);
      const more = await one.visit(clients);
      used += more;
    }
  };
  await Promise.all(times(concurrentVisits, repeat));
}

/** Measures until no process has freed memory or closed a file since the previous measurement. */
async function settled(site: Site, phase: Phase): Promise<Samples> {
  for (let before = await site.measure(phase); ;) {
    await sleep(300);
    const now = await site.measure(phase);
    if (growth(before, now).every((grown) => bytesOf(grown) > -noiseBytes / 2 && grown.files >= 0))
      return now;
    before = now;
  }
}

function leaks(half: Samples, end: Samples, trimmedBytes: number = 0): string[] {
  const awaitsTrim = ({ countedBytes }: Sample): number => Math.min(Math.max(0, countedBytes), trimmedBytes);
  return growth(half, end)
    .filter((grown) => bytesOf(grown) - awaitsTrim(grown) > noiseBytes || grown.files > 4)
    .map((grown) => `the second half of the traffic has added ${format(grown)}`);
}

function remnants(fresh: Samples, end: Samples, cachedBytes: number): string[] {
  return growth(fresh, end)
    .filter((grown) => bytesOf(grown) > 2 * (Math.max(0, grown.countedBytes) + cachedBytes) + uncountedBytes)
    .map((grown) => `since the start, a process has kept ${format(grown)}`);
}

/** Returns the difference for each process. None may have been replaced. */
function growth(before: Samples, after: Samples): Sample[] {
  return [...before].map(([pid, was]) => {
    const now = after.get(pid) ?? assert.fail(`process ${pid} has ended`);
    return {
      heapBytes: now.heapBytes - was.heapBytes,
      externalBytes: now.externalBytes - was.externalBytes,
      countedBytes: now.countedBytes - was.countedBytes,
      files: now.files - was.files,
    };
  });
}

function bytesOf({ heapBytes, externalBytes }: Sample): number {
  return heapBytes + externalBytes;
}

function format({ heapBytes, externalBytes, countedBytes, files }: Sample): string {
  const [heap, external, counted] = [heapBytes, externalBytes, countedBytes].map((n) => Math.round(n / kib));
  return `heap ${heap}, external ${external}, counted ${counted} KiB, ${files} files`;
}
