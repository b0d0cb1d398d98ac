import { limits } from "../../../base/limits.ts";
import { viewOf } from "../../../base/words.ts";
import { RecentReads } from "./recent-reads.ts";

/** Stores one 32-bit cell of LRU or LFU statistics per key, addressed by key hash. 0 means no data. */
export interface Uses {
  useOf(hash: number): number;
  setUse(hash: number, use: number): void;
  forgetUses(): void;
}

/** Which statistics a database keeps for its eviction policy. */
export type TrackingKind = "lru" | "lfu" | undefined;

/** The parts of a keyspace that access tracking needs. */
interface Keys {
  readonly db: number;
  /** Distinguishes equal keys of different keyspaces. Unlike `db`, it stays the same after SWAPDB. */
  readonly salt: number;
  readonly uses: Uses;
}

/**
 * Tracks key accesses in the databases that have an LRU or LFU eviction policy. Each key has a 32-bit cell next
 * to its index entry. Cell layout:
 *
 *     lru   time of the last access, in units of 16 ms
 *     lfu   counter 8 bits | minute of the last access 24 bits
 *
 * The LFU counter is logarithmic and decays while a key is idle, as in Redis. The cells are not replicated
 * state, but snapshots include them (snapshot/access-chunk.ts).
 *
 * Under other policies only OBJECT IDLETIME needs access times, so they are kept in `RecentReads`, which takes no
 * memory per key. Cells are allocated only for TOUCH, or once OBJECT IDLETIME gets an approximate time.
 */
export class Accesses {
  /** What each database tracks. Change it with `track`. */
  kinds: readonly TrackingKind[] = untracked;
  /** How slowly the counter of `lfu` grows: Redis' lfu-log-factor. */
  logFactor = 10;
  /** Idle minutes after which the LFU counter is decremented: Redis' lfu-decay-time. */
  decayMinutes = 1;
  /** Whether `kinds` follows a server's settings. In an offline tool it follows the snapshot, whose statistics are then preserved. */
  isConfigured = false;

  /**
   * Whether accesses are reported to the other members. Set during reads, because no other member executes
   * them.
   */
  isShared = false;
  /** Whether accesses are ignored. Set during commands of a client with CLIENT NO-TOUCH. */
  isMuted = false;
  /** Whether other members serve reads of the same keys. */
  hasPeers: () => boolean = () => false;
  /** The time before which reads are unknown, because a member has restarted or the policy has changed. */
  knownSinceMs: number = Number.NEGATIVE_INFINITY;

  /** Allocated at the first read. It no longer changes once `#hasReadCells` is set. */
  #recent: RecentReads | undefined;
  #hasReadCells = false;
  /** The time of the latest read, in ms and as a cell value. */
  #readMs = Number.NEGATIVE_INFINITY;
  #readCell = 0;

  /**
   * Buffer of accesses to report to the other members. Each item is a key hash (4 bytes), a database number
   * (1 byte) and an LFU counter (1 byte).
   */
  readonly #report = Buffer.alloc(reportKeysMax * reportItemBytes);
  #reportBytes = 0;
  /** The epoch of the timestamps in the cells, in ms. If -Infinity, the first known time initializes it. */
  #sinceMs = Number.NEGATIVE_INFINITY;
  /** The start of the current pause in LFU decay (Infinity if there is none), and the end of the last one. */
  #pausedMs = Number.POSITIVE_INFINITY;
  #resumedMs = Number.NEGATIVE_INFINITY;
  #seed = 0x9e3779b9;

  get residentBytes(): number {
    return this.isTracking ? this.#report.length : 0;
  }

  /** Whether any database keeps statistics. */
  get isTracking(): boolean {
    return this.kinds !== untracked;
  }

  /**
   * Sets the kind of tracking for each database. Those whose kind stays the same keep their statistics. `nowMs` is
   * -Infinity if the policy is set before the data is loaded.
   */
  track(kinds: readonly TrackingKind[], databases: readonly Keys[], nowMs: number): void {
    const before = this.kinds;
    if (kinds.every((kind, db) => kind === before[db])) return;
    this.kinds = kinds.some((kind) => kind !== undefined) ? kinds : untracked;
    const keepsEpoch = kinds.some((kind, db) => kind !== undefined && kind === before[db]);
    for (const { db, uses } of databases) if (!keepsEpoch || kinds[db] !== before[db]) uses.forgetUses();
    if (keepsEpoch) this.knownSinceMs = nowMs;
    else this.#beginEpoch(nowMs);
  }

  #beginEpoch(nowMs: number): void {
    this.#sinceMs = nowMs - backdateMs;
    this.#reportBytes = 0;
    this.knownSinceMs = nowMs;
    this.#pausedMs = Number.POSITIVE_INFINITY;
    this.#recent = undefined;
    this.#hasReadCells = false;
    this.#readMs = Number.NEGATIVE_INFINITY;
  }

  /** The cluster time to which the cells are relative. */
  get epochMs(): number {
    return this.#sinceMs;
  }

  /** Prepares for the cells of a database in a snapshot. Returns false if its policy needs another kind, or none. */
  adopt(db: number, kind: "lru" | "lfu", epochMs: number): boolean {
    if (this.isConfigured && kind !== this.kinds[db]) return false;
    this.kinds = this.kinds.with(db, kind);
    this.#beginEpoch(epochMs + backdateMs);
    return true;
  }

  /**
   * Stops the decay of LFU counters at `nowMs`, until `resumeDecay` or the next access. Cluster time skips the downtime
   * of the whole cluster and the age of a restored backup, which would otherwise reset all counters.
   */
  pauseDecay(nowMs: number): void {
    if (this.kinds.includes("lfu") && Number.isFinite(nowMs))
      this.#pausedMs = Math.max(nowMs, this.#resumedMs);
  }

  resumeDecay(nowMs: number): void {
    if (nowMs <= this.#pausedMs) return;
    this.#sinceMs += nowMs - this.#pausedMs;
    this.#pausedMs = Number.POSITIVE_INFINITY;
    this.#resumedMs = nowMs;
  }

  /** Records that a command has looked up the key with this hash, under any policy. */
  read(keys: Keys, hash: number, nowMs: number): void {
    if (this.kinds[keys.db] !== undefined) this.used(keys, hash, nowMs);
    else if (!this.isMuted) {
      if (nowMs > this.#readMs) {
        this.#readMs = nowMs;
        this.#readCell = this.#step(nowMs) | 0;
      }
      if (this.#hasReadCells) keys.uses.setUse(hash, this.#readCell);
      else this.#recentReads().add(hash ^ keys.salt, this.#readCell);
    }
  }

  #recentReads(): RecentReads {
    this.#recent ??= new RecentReads();
    return this.#recent;
  }

  /** The latest time at which the key may have been accessed; -Infinity if it was not. Not for LFU. */
  lastReadMs({ uses, salt }: Keys, hash: number, nowMs: number): number {
    if (this.#recent?.isApproximate(hash ^ salt)) this.#hasReadCells = true;
    const recent = this.#recent?.timeOf(hash ^ salt) ?? 0;
    return Math.max(this.#timeOf(uses.useOf(hash), nowMs), this.#timeOf(recent, nowMs));
  }

  /** Records the `lastReadMs` of another member, if it is later than that of this one. */
  mergeRead(keys: Keys, hash: number, readMs: number, nowMs: number): void {
    if (readMs <= this.lastReadMs(keys, hash, nowMs)) return;
    const cell = this.#step(Math.min(readMs, nowMs)) | 0;
    if (this.kinds[keys.db] === "lru" || this.#hasReadCells) keys.uses.setUse(hash, cell);
    else this.#recentReads().merge(hash ^ keys.salt, cell);
  }

  /** Decodes an LRU cell. Cells wrap around after two years, and may be slightly later than `nowMs`. */
  #timeOf(cell: number, nowMs: number): number {
    if (cell === 0) return Number.NEGATIVE_INFINITY;
    const latest = this.#step(nowMs) + aheadStepsMax;
    return this.#sinceMs + (latest - ((latest - cell) >>> 0) - 1) * stepMs;
  }

  /** Records that the key with this hash was created. */
  created({ db, uses }: Keys, hash: number, nowMs: number): void {
    uses.setUse(hash, this.#cell(db, initialCounter, nowMs));
  }

  /** Records that the key with this hash was read or written. */
  used(keys: Keys, hash: number, nowMs: number): void {
    if (this.isMuted) return;
    const kind = this.kinds[keys.db];
    const before = this.#cellOf(keys, hash);
    const counter = kind === "lfu" ? this.#incremented(before, nowMs) : 0;
    const cell = this.#cell(keys.db, counter, nowMs);
    if (cell === before && kind !== undefined) return;
    keys.uses.setUse(hash, cell);
    if (!this.isShared || this.#reportBytes === this.#report.length) return;
    if (kind === "lru" && cell >>> reportStepBits === before >>> reportStepBits) return;
    viewOf(this.#report).setInt32(this.#reportBytes, hash, true);
    this.#report[this.#reportBytes + 4] = keys.db;
    this.#report[this.#reportBytes + 5] = counter;
    this.#reportBytes += reportItemBytes;
  }

  /** Sets the idle time or frequency of a key that was restored or moved here. Either is -1 if unknown. */
  brought({ db, uses }: Keys, hash: number, idleMs: number, frequency: number, nowMs: number): void {
    const kind = this.kinds[db];
    if (kind === "lru" && idleMs >= 0)
      uses.setUse(hash, Math.max(1, this.#step(nowMs) - Math.ceil(idleMs / stepMs)));
    if (kind === "lfu" && frequency >= 0) uses.setUse(hash, this.#cell(db, frequency, nowMs));
  }

  /** Applies an access report (the result of `takeNews` on any member) to the local statistics. */
  heard(databases: readonly Keys[], news: Buffer, nowMs: number): void {
    for (let at = 0; at + reportItemBytes <= news.length; at += reportItemBytes) {
      const hash = viewOf(news).getInt32(at, true);
      const keys = databases[news[at + 4]!];
      if (keys === undefined || hash < 0) continue;
      const isLfu = this.kinds[keys.db] === "lfu";
      const counter = isLfu ? Math.max(news[at + 5]!, this.frequency(keys, hash, nowMs)) : 0;
      keys.uses.setUse(hash, this.#cell(keys.db, counter, nowMs));
    }
  }

  get hasNews(): boolean {
    return this.#reportBytes > 0;
  }

  /** Returns and clears the accesses to report to the other members. */
  takeNews(): Buffer {
    const accessReport = Buffer.from(this.#report.subarray(0, this.#reportBytes));
    this.#reportBytes = 0;
    return accessReport;
  }

  /** The eviction priority of a key: the higher, the longer it has been idle or the less it is used. */
  coldness(keys: Keys, hash: number, nowMs: number): number {
    const cell = this.#cellOf(keys, hash);
    if (this.kinds[keys.db] === "lfu") return 255 - this.#decayed(cell, nowMs);
    return ((this.#step(nowMs) - cell + aheadStepsMax) >>> 0) - aheadStepsMax;
  }

  /** Milliseconds since a key with this hash was used, for OBJECT IDLETIME under an LRU policy. */
  idleMs(keys: Keys, hash: number, nowMs: number): number {
    return this.coldness(keys, hash, nowMs) * stepMs;
  }

  /** The LFU counter of the key with this hash, for OBJECT FREQ. */
  frequency(keys: Keys, hash: number, nowMs: number): number {
    return 255 - this.coldness(keys, hash, nowMs);
  }

  /** Returns the statistics of a key. A key without any counts as created when the policy was set. */
  #cellOf({ db, uses }: Keys, hash: number): number {
    return uses.useOf(hash) || this.#cell(db, initialCounter, Number.NEGATIVE_INFINITY);
  }

  /** Encodes the cell value for an access at `nowMs`. */
  #cell(db: number, counter: number, nowMs: number): number {
    if (this.kinds[db] !== "lfu") return this.#step(nowMs);
    return ((counter << 24) | (this.#minute(nowMs) & minuteMask)) >>> 0;
  }

  #step(nowMs: number): number {
    return Math.floor(this.#elapsedMs(nowMs) / stepMs) + 1;
  }

  #minute(nowMs: number): number {
    this.resumeDecay(nowMs);
    return Math.floor(this.#elapsedMs(nowMs) / 60_000) + 1;
  }

  #elapsedMs(nowMs: number): number {
    if (nowMs === Number.NEGATIVE_INFINITY) return backdateMs;
    if (this.#sinceMs === Number.NEGATIVE_INFINITY) this.#sinceMs = nowMs - backdateMs;
    return Math.max(0, nowMs - this.#sinceMs);
  }

  /** Returns the LFU counter after one more access. The higher it is, the less likely it is to grow. */
  #incremented(cell: number, nowMs: number): number {
    const counter = this.#decayed(cell, nowMs);
    if (counter === 255) return 255;
    const above = Math.max(0, counter - initialCounter);
    return this.#random() * (above * this.logFactor + 1) < 1 ? counter + 1 : counter;
  }

  #decayed(cell: number, nowMs: number): number {
    const counter = cell >>> 24;
    if (this.decayMinutes === 0) return counter;
    // Reads use an estimate of the current time, so the stored minute may be later than `nowMs`.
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

const untracked: readonly TrackingKind[] = new Array(limits.databasesMax).fill(undefined);
const stepMs = 16;
/** A cell up to this far ahead of the current time (three days) has not wrapped around. */
const aheadStepsMax = 1 << 24;
/** How far `#sinceMs` is backdated (30 days), so that a restored key can have an idle time that long. */
const backdateMs = 2_592_000_000;
/** Low bits of the LRU time that reports ignore, so a key is reported about once per second at most. */
const reportStepBits = 6;
const reportItemBytes = 6;
/** Maximum number of keys in one access report to the other members. */
const reportKeysMax = 4_096;
const minuteMask = 0xffffff;
/** The LFU counter of a new key. As in Redis, it is above 0 so that the key is not evicted immediately. */
const initialCounter = 5;
