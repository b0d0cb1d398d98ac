import { Histogram } from "../../base/histogram.ts";
import { limits } from "../../base/limits.ts";
import { isDatabaseLimitError } from "../../engine/state/scripts/database-growth.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { commands } from "../../protocol/commands/table.ts";
import type { Store } from "../../replica/contract.ts";
import type { EtcdStats } from "./etcd-stats.ts";
import type { HotKeys } from "./hot-keys.ts";
import { UserStats } from "./user-stats.ts";

/** The number of key lookups that found a key (hits) and that did not (misses). */
export interface KeyReads {
  hits: number;
  misses: number;
}

/** The counters that INFO shows and CONFIG RESETSTAT resets. */
export class Stats {
  readonly startedMs: number;
  readonly startedWallMs: number;
  /** The process' baseline memory use, measured before any data was loaded. */
  emptyProcessBytes = 0;
  /** The highest memory use of all samples. */
  peakBytes = 0;
  acceptedClients = 0;
  rejectedClients = 0;
  /** Number of clients rejected because their host had reached `clients-per-address`. */
  rejectedForAddress = 0;
  /** Number of clients disconnected by `login-timeout`. */
  loginTimeouts = 0;
  /**
   * Number of logins on any port with a wrong name or password. `busyLogins` counts those rejected because
   * too many password hashes were queued.
   */
  wrongLogins = 0;
  busyLogins = 0;
  /** Number of denied logins and commands, by their reason in ACL LOG. */
  denials = { auth: 0, database: 0, command: 0, key: 0, channel: 0 };
  /** Number of clients disconnected for exceeding their output buffer limit. */
  overflowedClients = 0;
  /** Number of clients disconnected by `maxmemory-clients`. */
  evictedClients = 0;
  protocolErrors = 0;
  receivedBytes = 0;
  sentBytes = 0;
  socketReads = 0;
  socketWrites = 0;
  /** Number of clients disconnected because too much of their input was buffered. */
  inputOverflows = 0;
  /** Since when memory has been full, in monotonic ms; undefined if it was not at the last sample. */
  fullSinceMs: number | undefined;
  /** The duration of the earlier periods in which memory was full. */
  fullMs = 0;
  /** The values of `runningTotals` at the last CONFIG RESETSTAT. */
  totalsBefore: Readonly<Record<string, number>> = {};
  /**
   * The store's count of expired keys at the last CONFIG RESETSTAT. That counter is never reset, so this is
   * subtracted from it.
   */
  expiredKeysBefore = 0;
  expiredFieldsBefore = 0;
  evictedKeysBefore = 0;
  evictedKeysByDatabaseBefore: ReadonlyMap<number, number> = new Map();
  /** Key lookups by database. `ServerContext.collectKeyReads` adds the latest ones of the connected clients. */
  readonly keyReads: Map<number, KeyReads> = new Map();
  readonly users: UserStats = new UserStats();
  /** Undefined before HOTKEYS START and after HOTKEYS RESET. CONFIG RESETSTAT keeps it. */
  hotKeys: HotKeys | undefined = undefined;
  /** Number of executions, by command ID. */
  readonly calls: Float64Array = new Float64Array(commands.length);
  /** Total execution time by command ID. For small, fast commands, it is estimated from samples. */
  readonly spentMs: Float64Array = new Float64Array(commands.length);
  /** The time spent on commands that no other member executes. It is never reset. */
  readMs = 0;
  /** Number of executions that `spentMs` covers, by command ID. Commands in scripts are not timed. */
  readonly timedCalls: Float64Array = new Float64Array(commands.length);
  /** The distribution of execution times by command ID, recorded while `latency-tracking` is on. */
  readonly durations: (Histogram | undefined)[] = [];
  /** Number of executions that returned an error, by command ID. */
  readonly failed: Float64Array = new Float64Array(commands.length);
  /**
   * Commands refused before execution (wrong number of arguments, not authenticated, out of memory), by
   * command ID.
   */
  readonly rejected: Float64Array = new Float64Array(commands.length);
  /** Number of error replies, by error code. */
  readonly errors: Map<string, number> = new Map();
  /** Number of the OOM errors that are due to the limit of a database. */
  databaseLimitErrors = 0;
  /** Metrics of the etcd API; undefined if this node does not serve it. */
  etcd: EtcdStats | undefined;
  readonly commandRate: Rate;
  readonly receivedRate: Rate;
  readonly sentRate: Rate;
  /** The rates of counters that are never reset: bytes from and to other members, and the iterations and busy time of the event loop. */
  readonly peerReceivedRate: Rate;
  readonly peerSentRate: Rate;
  readonly iterationRate: Rate;
  readonly busyRate: Rate;

  constructor(clock: Clock) {
    this.startedMs = clock.monotonicMs();
    this.startedWallMs = clock.wallMs();
    this.commandRate = new Rate(this.startedMs);
    this.receivedRate = new Rate(this.startedMs);
    this.sentRate = new Rate(this.startedMs);
    this.peerReceivedRate = new Rate(this.startedMs);
    this.peerSentRate = new Rate(this.startedMs);
    this.iterationRate = new Rate(this.startedMs);
    this.busyRate = new Rate(this.startedMs);
  }

  get commandsProcessed(): number {
    return sum(this.calls);
  }

  get commandMs(): number {
    return sum(this.spentMs);
  }

  get errorReplies(): number {
    return sum([...this.errors.values()]);
  }

  /**
   * Counts an error reply under its code (its first word). Uses ERR instead if the code is too long, or if it
   * is new and the limit on distinct codes is reached.
   */
  noteError(text: string): void {
    // The error for a missing search index begins with its name, which is not a code.
    const [word = ""] = text.endsWith(": no such index")
      ? ["ERR"]
      : text.slice(0, limits.errorCodeBytesMax + 1).split(" ", 1);
    const isWithinLimits = this.errors.size < limits.errorCodesMax && word.length <= limits.errorCodeBytesMax;
    const code = isWithinLimits || this.errors.has(word) ? word : "ERR";
    this.errors.set(code, (this.errors.get(code) ?? 0) + 1);
    if (isDatabaseLimitError(text)) this.databaseLimitErrors++;
  }

  noteKeyReads(db: number, hits: number, misses: number): void {
    if (hits === 0 && misses === 0) return;
    const reads = this.keyReads.get(db);
    if (reads === undefined) this.keyReads.set(db, { hits, misses });
    else {
      reads.hits += hits;
      reads.misses += misses;
    }
  }

  /** Records `times` executions of a command that took `ms` each. */
  noteTime({ id, isLogged }: Command, ms: number, times: number, tracksLatency: boolean): void {
    if (!isLogged) this.readMs += ms * times;
    this.spentMs[id]! += ms * times;
    this.timedCalls[id]! += times;
    if (!tracksLatency) return;
    this.durations[id] ??= new Histogram();
    this.durations[id].add(ms, times);
  }

  /** Takes a sample for the peak memory and the rates. Called ten times per second, or once on an idle node. */
  sample(nowMs: number, usedBytes: number): void {
    this.peakBytes = Math.max(this.peakBytes, usedBytes);
    this.commandRate.sample(nowMs, this.commandsProcessed);
    this.receivedRate.sample(nowMs, this.receivedBytes);
    this.sentRate.sample(nowMs, this.sentBytes);
  }

  /** Records whether memory is full. */
  sampleFullness(nowMs: number, isFull: boolean): void {
    if (isFull) this.fullSinceMs ??= nowMs;
    else if (this.fullSinceMs !== undefined) {
      this.fullMs += nowMs - this.fullSinceMs;
      this.fullSinceMs = undefined;
    }
  }

  reset({
    expiredKeys,
    expiredFields,
    evictedKeys,
  }: Pick<Store, "expiredKeys" | "expiredFields" | "evictedKeys">): void {
    this.peakBytes = 0;
    this.acceptedClients = 0;
    this.rejectedClients = 0;
    this.rejectedForAddress = 0;
    this.loginTimeouts = 0;
    this.wrongLogins = 0;
    this.busyLogins = 0;
    this.denials = { auth: 0, database: 0, command: 0, key: 0, channel: 0 };
    this.overflowedClients = 0;
    this.evictedClients = 0;
    this.protocolErrors = 0;
    this.receivedBytes = 0;
    this.sentBytes = 0;
    this.socketReads = 0;
    this.socketWrites = 0;
    this.inputOverflows = 0;
    this.fullSinceMs = undefined;
    this.fullMs = 0;
    this.expiredKeysBefore = expiredKeys;
    this.expiredFieldsBefore = expiredFields;
    this.evictedKeysBefore = evictedKeys;
    this.keyReads.clear();
    this.users.reset();
    this.calls.fill(0);
    this.spentMs.fill(0);
    this.timedCalls.fill(0);
    this.durations.length = 0;
    this.failed.fill(0);
    this.rejected.fill(0);
    this.errors.clear();
    this.databaseLimitErrors = 0;
    this.commandRate.reset();
    this.receivedRate.reset();
    this.sentRate.reset();
  }
}

/** The rate of a counter, averaged over the last samples, as in Redis. */
export class Rate {
  readonly #perSecond = new Float64Array(rateSamples);
  #next = 0;
  #lastMs: number;
  #lastCount = 0;

  constructor(nowMs: number) {
    this.#lastMs = nowMs;
  }

  get perSecond(): number {
    return sum(this.#perSecond) / rateSamples;
  }

  sample(nowMs: number, count: number): void {
    if (nowMs <= this.#lastMs) return;
    const increase = Math.max(0, count - this.#lastCount);
    const elapsedMs = nowMs - this.#lastMs;
    // An idle node skips samples, so record this rate for the skipped ones too.
    const samples = Math.max(1, Math.min(rateSamples, Math.round(elapsedMs / sampleMs)));
    for (let i = 0; i < samples; i++) {
      this.#perSecond[this.#next] = (increase * 1000) / elapsedMs;
      this.#next = (this.#next + 1) % rateSamples;
    }
    this.#lastMs = nowMs;
    this.#lastCount = count;
  }

  /** Called when the counter is reset to 0. */
  reset(): void {
    this.#perSecond.fill(0);
    this.#lastCount = 0;
  }
}

/** Number of samples in a rate's moving average. At ten samples per second, they cover 1.6 s. */
const rateSamples = 16;
const sampleMs = 100;

function sum(numbers: ArrayLike<number>): number {
  let total = 0;
  for (let i = 0; i < numbers.length; i++) total += numbers[i]!;
  return total;
}
