import { viewOf } from "../../../base/words.ts";

/** One 32-bit cell of access statistics per key, found by the key's hash. 0 means no data. */
export interface Uses {
  useOf(hash: number): number;
  setUse(hash: number, use: number): void;
  forgetUses(): void;
}

/** The keys of one database. */
interface Keys {
  readonly db: number;
  readonly uses: Uses;
}

/**
 * Tracks when or how often keys are accessed, while the eviction policy needs that. A key's cell is stored
 * next to its index entry and takes no memory under other policies.
 *
 *     lru   time of the last access, in steps of 16 ms
 *     lfu   counter 8 bits | minute of the last access 24 bits: Redis' logarithmic counter, which decays while a key is idle
 *
 * The cells are local to this member and are not replicated.
 */
export class Accesses {
  /** What is tracked; undefined if nothing is. */
  kind: "lru" | "lfu" | undefined;
  /** How slowly the counter of `lfu` grows: Redis' lfu-log-factor. */
  logFactor = 10;
  /** Minutes without use after which the counter falls by one: Redis' lfu-decay-time. */
  decayMinutes = 1;

  /** Whether accesses are queued for the other members. Set during reads, which they do not execute. */
  isShared = false;
  /** Whether accesses are ignored. Set during commands of a client with CLIENT NO-TOUCH. */
  isMuted = false;

  /**
   * Accesses to report to the other members, each as hash (4 bytes), database (1 byte) and `lfu` counter (1
   * byte).
   */
  readonly #report = Buffer.alloc(reportKeysMax * reportItemBytes);
  #reportBytes = 0;
  /** The time from which steps and minutes count. While it is -Infinity, the first known time sets it. */
  #sinceMs = Number.NEGATIVE_INFINITY;
  #seed = 0x9e3779b9;

  get residentBytes(): number {
    return this.kind === undefined ? 0 : this.#report.length;
  }

  /**
   * Switches to another kind of tracking, or none; the caller clears the cells. `nowMs` is -Infinity if the
   * policy is set before the data is loaded.
   */
  begin(kind: "lru" | "lfu" | undefined, nowMs: number): void {
    this.kind = kind;
    this.#sinceMs = nowMs - memoryMs;
    this.#reportBytes = 0;
  }

  /** Records that the key with this hash was created. */
  created({ uses }: Keys, hash: number, nowMs: number): void {
    uses.setUse(hash, this.#cell(initialCounter, nowMs));
  }

  /** Records that the key with this hash was read or written. */
  used(keys: Keys, hash: number, nowMs: number): void {
    if (this.isMuted) return;
    const before = this.#cellOf(keys, hash);
    const counter = this.kind === "lru" ? 0 : this.#incremented(before, nowMs);
    const cell = this.#cell(counter, nowMs);
    if (cell === before) return;
    keys.uses.setUse(hash, cell);
    if (!this.isShared || this.#reportBytes === this.#report.length) return;
    if (this.kind === "lru" && cell >>> reportStepBits === before >>> reportStepBits) return;
    viewOf(this.#report).setInt32(this.#reportBytes, hash, true);
    this.#report[this.#reportBytes + 4] = keys.db;
    this.#report[this.#reportBytes + 5] = counter;
    this.#reportBytes += reportItemBytes;
  }

  /** Sets the idle time or frequency of a key that was restored or moved here. Either is -1 if unknown. */
  brought({ uses }: Keys, hash: number, idleMs: number, frequency: number, nowMs: number): void {
    if (this.kind === "lru" && idleMs >= 0)
      uses.setUse(hash, Math.max(1, this.#step(nowMs) - Math.ceil(idleMs / stepMs)));
    if (this.kind === "lfu" && frequency >= 0) uses.setUse(hash, this.#cell(frequency, nowMs));
  }

  /** Applies the accesses that `takeNews` returned on any member. */
  heard(databases: readonly Keys[], news: Buffer, nowMs: number): void {
    if (this.kind === undefined) return;
    for (let at = 0; at + reportItemBytes <= news.length; at += reportItemBytes) {
      const hash = viewOf(news).getInt32(at, true);
      const keys = databases[news[at + 4]!];
      if (keys === undefined || hash < 0) continue;
      const counter = this.kind === "lru" ? 0 : Math.max(news[at + 5]!, this.frequency(keys, hash, nowMs));
      keys.uses.setUse(hash, this.#cell(counter, nowMs));
    }
  }

  /** Returns and clears the accesses to report to the other members. */
  takeNews(): Buffer {
    const news = Buffer.from(this.#report.subarray(0, this.#reportBytes));
    this.#reportBytes = 0;
    return news;
  }

  /** The eviction priority of the key with this hash: higher if it has been idle longer or is used less. */
  coldness(keys: Keys, hash: number, nowMs: number): number {
    const cell = this.#cellOf(keys, hash);
    return this.kind === "lru" ? this.#step(nowMs) - cell : 255 - this.#decayed(cell, nowMs);
  }

  /** Milliseconds since a key with this hash was used, for OBJECT IDLETIME. */
  idleMs(keys: Keys, hash: number, nowMs: number): number {
    return this.coldness(keys, hash, nowMs) * stepMs;
  }

  /** The counter of a key with this hash, for OBJECT FREQ. */
  frequency(keys: Keys, hash: number, nowMs: number): number {
    return 255 - this.coldness(keys, hash, nowMs);
  }

  /** The cell of a key. A key without one counts as created when the policy was set. */
  #cellOf({ uses }: Keys, hash: number): number {
    return uses.useOf(hash) || this.#cell(initialCounter, Number.NEGATIVE_INFINITY);
  }

  /** The cell for a use at this time. */
  #cell(counter: number, nowMs: number): number {
    if (this.kind === "lru") return this.#step(nowMs);
    return ((counter << 24) | (this.#minute(nowMs) & minuteMask)) >>> 0;
  }

  #step(nowMs: number): number {
    return Math.floor(this.#elapsedMs(nowMs) / stepMs) + 1;
  }

  #minute(nowMs: number): number {
    return Math.floor(this.#elapsedMs(nowMs) / 60_000) + 1;
  }

  #elapsedMs(nowMs: number): number {
    if (nowMs === Number.NEGATIVE_INFINITY) return memoryMs;
    if (this.#sinceMs === Number.NEGATIVE_INFINITY) this.#sinceMs = nowMs - memoryMs;
    return Math.max(0, nowMs - this.#sinceMs);
  }

  /** The counter after one more access. The higher it is, the less likely it grows. */
  #incremented(cell: number, nowMs: number): number {
    const counter = this.#decayed(cell, nowMs);
    if (counter === 255) return 255;
    const above = Math.max(0, counter - initialCounter);
    return this.#random() * (above * this.logFactor + 1) < 1 ? counter + 1 : counter;
  }

  #decayed(cell: number, nowMs: number): number {
    const counter = cell >>> 24;
    if (this.decayMinutes === 0) return counter;
    // A read uses an estimated time, so its minute may be ahead of the log's.
    const minutes = Math.max(0, this.#minute(nowMs) - (cell & minuteMask));
    return Math.max(0, counter - Math.floor(minutes / this.decayMinutes));
  }

  /** A pseudorandom number from 0 to 1, by Marsaglia's xorshift. */
  #random(): number {
    this.#seed ^= this.#seed << 13;
    this.#seed ^= this.#seed >>> 17;
    this.#seed ^= this.#seed << 5;
    return (this.#seed >>> 0) / 2 ** 32;
  }
}

const stepMs = 16;
/** The longest idle time before `begin` that a restored key can have: 30 days. */
const memoryMs = 2_592_000_000;
/** Limits the reports of an LRU access to about one per key and second. */
const reportStepBits = 6;
const reportItemBytes = 6;
/** The most keys in one report to the other members. */
const reportKeysMax = 4_096;
const minuteMask = 0xffffff;
/** The counter of a new key. As in Redis, it is above 0 so that the key is not evicted at once. */
const initialCounter = 5;
