import { callAll, failureOf, isError } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { literal, nextPrefix } from "../keys/pattern.ts";
import { type Bytes, wire } from "../parts/bytes.ts";
import { isKeyDenied, Job } from "./job.ts";

/** The memory usage of a key, or of the keys with a prefix. */
export interface Usage {
  readonly name: Bytes;
  keys: number;
  bytes: number;
}

const rankedMax = 50;
/** The bounds of the prefixes that are counted at one time, in number and in bytes of their names. */
const prefixesMax = 50_000;
const prefixBytesMax = 8_000_000;
/** The analysis stops after this many keys until the user continues it, which bounds the load on the server. */
const keysPerRun = 1_000_000;

/** Sums MEMORY USAGE for each prefix one level below `prefix`, and finds the largest keys, in bounded memory. */
export class MemoryAnalysis extends Job {
  readonly prefix: Bytes;
  readonly total = { keys: 0, bytes: 0 };
  largestKeys: readonly Usage[] = [];
  /** The number of keys that the user may not read. */
  denied = 0;
  /** Whether small prefixes were dropped. One that occurs again restarts at zero, so its sums are too low. */
  hasDroppedPrefixes = false;
  readonly #prefixes = new Map<Bytes, Usage>();
  #prefixBytes = 0;

  constructor(db: number, prefix: Bytes) {
    super(db);
    this.prefix = prefix;
  }

  /** Keys without a further separator are counted under `prefix` itself. */
  get largestPrefixes(): readonly Usage[] {
    return bySize(this.#prefixes.values()).slice(0, rankedMax);
  }

  protected async *steps(): AsyncGenerator<void, void> {
    let stopAt = keysPerRun;
    this.#reset();
    for await (const keys of this.scan(`${literal(this.prefix)}*`)) {
      if (this.total.keys + this.denied >= stopAt) {
        stopAt += keysPerRun;
        this.stop();
      }
      yield;
      if (keys.length > 0) await this.#measure(keys);
    }
    this.#keepPrefixes(rankedMax);
  }

  /** Discards the figures of an interrupted scan. */
  #reset(): void {
    this.total.keys = this.total.bytes = this.denied = 0;
    this.largestKeys = [];
    this.hasDroppedPrefixes = false;
    this.#keepPrefixes(0);
  }

  async #measure(keys: readonly Bytes[]): Promise<void> {
    const commands = keys.map((key) => ["MEMORY", "USAGE", wire(key)]);
    const measured: Usage[] = [];
    for (const [i, reply] of (await callAll(cluster.base, this.db, commands)).entries()) {
      if (isKeyDenied(reply)) this.denied++;
      else if (isError(reply)) throw failureOf(reply);
      else if (reply !== null) measured.push({ name: keys[i]!, keys: 1, bytes: Number(reply) });
    }
    for (const { name, bytes } of measured)
      for (const sum of [this.total, this.#usageOf(nextPrefix(name, this.prefix) ?? this.prefix)]) {
        sum.keys++;
        sum.bytes += bytes;
      }
    this.largestKeys = bySize([...this.largestKeys, ...measured]).slice(0, rankedMax);
    while (this.#prefixes.size > prefixesMax || this.#prefixBytes > prefixBytesMax) {
      this.#keepPrefixes(this.#prefixes.size / 2);
      this.hasDroppedPrefixes = true;
    }
  }

  #usageOf(name: Bytes): Usage {
    if (!this.#prefixes.has(name)) {
      // A substring would keep the whole key in memory.
      const copy = structuredClone(name);
      this.#prefixes.set(copy, { name: copy, keys: 0, bytes: 0 });
      this.#prefixBytes += name.length;
    }
    return this.#prefixes.get(name)!;
  }

  #keepPrefixes(count: number): void {
    for (const { name } of bySize(this.#prefixes.values()).slice(count)) {
      this.#prefixes.delete(name);
      this.#prefixBytes -= name.length;
    }
  }
}

function bySize(usages: Iterable<Usage>): Usage[] {
  return [...usages].sort((a, b) => b.bytes - a.bytes);
}
