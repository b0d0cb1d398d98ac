import { viewOf } from "../../../base/words.ts";

/** One cell of 32 bits for each key, found by the key's hash. 0: nothing is noted. */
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
 * Remembers when keys were used last, or how often, while a policy needs that. The cell of a key stands beside its entry in the
 * index, and takes no memory without such a policy.
 *
 *     lru   time of the last use, in steps of 16 ms
 *     lfu   counter 8 bits | minute of the last use 24 bits: Redis' logarithmic counter, which falls while a key rests
 *
 * The cells belong to this node alone: they are no part of the state, and differ between members.
 */
export class Accesses {
  /** What is remembered; undefined: nothing. */
  kind: "lru" | "lfu" | undefined;
  /** How slowly the counter of `lfu` grows: Redis' lfu-log-factor. */
  logFactor = 10;
  /** Minutes without use after which the counter falls by one: Redis' lfu-decay-time. */
  decayMinutes = 1;

  /** Whether uses are noted for other members: while this one carries out reads, which the others do not see. */
  isShared = false;
  /** Whether uses are ignored: while a command of a client with CLIENT NO-TOUCH runs. */
  isMuted = false;

  /** Uses that are news to the other members: hash 4 bytes, database 1 byte, counter of `lfu` 1 byte. */
  readonly #news = Buffer.alloc(newsMax * newsItemBytes);
  #newsBytes = 0;
  /** Time from which steps and minutes count. -Infinity: no time is known yet, so the first one decides. */
  #sinceMs = Number.NEGATIVE_INFINITY;
  #draw = 0x9e3779b9;

  get residentBytes(): number {
    return this.kind === undefined ? 0 : this.#news.length;
  }

  /**
   * Begins to remember another thing, or nothing; the caller clears the cells. A node sets its policy before it has loaded its
   * data; then `nowMs` is -Infinity.
   */
  begin(kind: "lru" | "lfu" | undefined, nowMs: number): void {
    this.kind = kind;
    this.#sinceMs = nowMs - memoryMs;
    this.#newsBytes = 0;
  }

  /** The key with this hash is new. */
  created({ uses }: Keys, hash: number, nowMs: number): void {
    uses.setUse(hash, this.#cell(counterFirst, nowMs));
  }

  /** The key with this hash was read or written. */
  used(keys: Keys, hash: number, nowMs: number): void {
    if (this.isMuted) return;
    const before = this.#cellOf(keys, hash);
    const counter = this.kind === "lru" ? 0 : this.#counted(before, nowMs);
    const cell = this.#cell(counter, nowMs);
    if (cell === before) return;
    keys.uses.setUse(hash, cell);
    if (!this.isShared || this.#newsBytes === this.#news.length) return;
    if (this.kind === "lru" && cell >>> newsStepBits === before >>> newsStepBits) return;
    viewOf(this.#news).setInt32(this.#newsBytes, hash, true);
    this.#news[this.#newsBytes + 4] = keys.db;
    this.#news[this.#newsBytes + 5] = counter;
    this.#newsBytes += newsItemBytes;
  }

  /** Notes for how long the key with this hash had rested before it came here, or how often it was used: -1 for unknown. */
  brought({ uses }: Keys, hash: number, idleMs: number, frequency: number, nowMs: number): void {
    if (this.kind === "lru" && idleMs >= 0)
      uses.setUse(hash, Math.max(1, this.#step(nowMs) - Math.ceil(idleMs / stepMs)));
    if (this.kind === "lfu" && frequency >= 0) uses.setUse(hash, this.#cell(frequency, nowMs));
  }

  /** Notes what `takeNews` has given at any member. */
  heard(databases: readonly Keys[], news: Buffer, nowMs: number): void {
    if (this.kind === undefined) return;
    for (let at = 0; at + newsItemBytes <= news.length; at += newsItemBytes) {
      const hash = viewOf(news).getInt32(at, true);
      const keys = databases[news[at + 4]!];
      if (keys === undefined || hash < 0) continue;
      const counter = this.kind === "lru" ? 0 : Math.max(news[at + 5]!, this.frequency(keys, hash, nowMs));
      keys.uses.setUse(hash, this.#cell(counter, nowMs));
    }
  }

  /** Takes the uses that other members should hear of. */
  takeNews(): Buffer {
    const news = Buffer.from(this.#news.subarray(0, this.#newsBytes));
    this.#newsBytes = 0;
    return news;
  }

  /** How much sooner than others a key with this hash should go: more for a longer rest, or for less use. */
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

  /** The cell of a key. A key without one counts as made when the policy began. */
  #cellOf({ uses }: Keys, hash: number): number {
    return uses.useOf(hash) || this.#cell(counterFirst, Number.NEGATIVE_INFINITY);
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

  /** The counter after one more use: the higher it is, the less likely it grows. */
  #counted(cell: number, nowMs: number): number {
    const counter = this.#decayed(cell, nowMs);
    if (counter === 255) return 255;
    const above = Math.max(0, counter - counterFirst);
    return this.#chance() * (above * this.logFactor + 1) < 1 ? counter + 1 : counter;
  }

  #decayed(cell: number, nowMs: number): number {
    const counter = cell >>> 24;
    if (this.decayMinutes === 0) return counter;
    // A read goes by an estimate of the time, so its minute may be ahead of the log's.
    const minutes = Math.max(0, this.#minute(nowMs) - (cell & minuteMask));
    return Math.max(0, counter - Math.floor(minutes / this.decayMinutes));
  }

  /** A number from 0 to 1: xorshift (Marsaglia). */
  #chance(): number {
    this.#draw ^= this.#draw << 13;
    this.#draw ^= this.#draw >>> 17;
    this.#draw ^= this.#draw << 5;
    return (this.#draw >>> 0) / 2 ** 32;
  }
}

const stepMs = 16;
/** How long before `begin` a key that RESTORE brings may have been used last: 30 days. */
const memoryMs = 2_592_000_000;
/** Other members hear that a key is in use about once a second. */
const newsStepBits = 6;
const newsItemBytes = 6;
/** Keys that one message to the other members names. */
const newsMax = 4_096;
const minuteMask = 0xffffff;
/** The counter of a new key, so that it does not go before it had a chance: as in Redis. */
const counterFirst = 5;
