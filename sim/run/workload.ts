import { shuffled } from "../chance.ts";
import type { Action, PartAction, ReadMode } from "../history/history.ts";
import type { Prng } from "../prng.ts";

/**
 * The clients' workload. It uses few keys, so that clients conflict, and unique values, so that each
 * identifies its writer.
 */
export interface WorkloadOptions {
  /**
   * The number of clients. In the simulator, the second and the sixth use collections: see collections.ts.
   */
  readonly clients: number;
  /** The maximum number of operations in flight per connection. */
  readonly depth: number;
  /** The maximum number of operations in one packet, 1 by default. */
  readonly burst?: number;
  /** The mean pause between two packets. */
  readonly thinkMs: number;
  /** Whether clients send only at multiples of `thinkMs`, so that many act at the same instant. */
  readonly isAligned?: boolean;
  /** The probability that a client disconnects during a packet or soon after it. */
  readonly hangUpChance?: number;
  /** A client closes its connection after waiting this long for a reply. */
  readonly timeoutMs: number;
  /**
   * The probability that a disconnected client returns to the same node, like a client that knows only one
   * address.
   */
  readonly loyalty: number;
  readonly keys: readonly string[];
  /** Keys that are used for RENAME, and that the other actions avoid. */
  readonly movedKeys: readonly string[];
  readonly flushChance: number;
  readonly readShare: number;
  /** Whether the client sends only GET. */
  readonly isReadOnly?: boolean;
  readonly modes: readonly ReadMode[];
  /** Whether most linearizable reads use read leases. The checkers treat them like the others. */
  readonly usesLeases?: boolean;
  /** Whether faults can stop monotonic clocks, on which read leases and MAXLAG rely. */
  readonly stopsClocks?: boolean;
  /** Per-write values of W, the write quorum. 0 uses the cluster's setting. */
  readonly writeQuorums: readonly number[];
  readonly ttlsMs: readonly number[];
  /** The length of collection elements. With long ones, a collection soon becomes a tree. */
  readonly elementBytes?: number;
}

/** The additional client of a run with read leases. The others rarely read twice within one lease. */
export const leaseReader: Partial<WorkloadOptions> = {
  burst: 1,
  thinkMs: 10,
  timeoutMs: 500,
  modes: ["linearizable"],
  isReadOnly: true,
};

export function drawWorkload(random: Prng, voters: number): WorkloadOptions {
  const keys = ["a", "b", "c", "d", "e", "f", "g", "h"].slice(0, 3 + random.below(6));
  return {
    clients: 4 + random.below(3),
    depth: random.pick([1, 8, 32, 32, 64]),
    burst: random.pick([4, 16, 16, 32]),
    thinkMs: random.pick([20, 60, 120]),
    isAligned: random.chance(0.7),
    hangUpChance: random.pick([0, 0.01, 0.1]),
    timeoutMs: random.pick([500, 2_000, 8_000]),
    loyalty: random.pick([0, 0, 0.9]),
    keys,
    movedKeys: random.chance(0.5) ? ["x", "y"] : [],
    flushChance: random.pick([0, 0, 0, 0.002]),
    readShare: random.pick([0.2, 0.5, 0.9]),
    modes: random.pick<readonly ReadMode[]>([
      ["linearizable"],
      ["linearizable", "linearizable", "quorum", "stale"],
      ["linearizable", "quorum", "stale", "stale"],
      ["quorum"],
    ]),
    writeQuorums: random.chance(0.3) ? [0, 0, voters - random.below(voters / 2)] : [0],
    ttlsMs: random.pick([
      [20, 400],
      [1_000, 5_000],
      [300, 3_600_000],
    ]),
    elementBytes: random.pick([10, 10, 90]),
    usesLeases: random.chance(0.6),
  };
}

export function describeWorkload(workload: WorkloadOptions): string {
  const {
    clients,
    depth,
    burst = 1,
    thinkMs,
    isAligned,
    hangUpChance = 0,
    timeoutMs,
    loyalty,
    keys,
    movedKeys,
  } = workload;
  const pace = `depth ${depth} burst ${burst} think ${thinkMs}ms${isAligned ? " aligned" : ""} hang up ${hangUpChance * 100}%`;
  const stays = loyalty > 0 ? " stay with their nodes" : "";
  return `${clients} clients${stays} of ${pace} timeout ${timeoutMs}ms keys ${[...keys, ...movedKeys].join("")}`;
}

/** Generates values, increments and TTLs that are unique across all clients of a run. */
export class Numbers {
  #values = 0;
  #ttls = 0;

  value(): number {
    return ++this.#values;
  }

  /** Returns a TTL that is close to one of `near` and differs from earlier ones. */
  ttlMs(random: Prng, near: readonly number[]): number {
    const choice = random.below(near.length);
    return near[choice]! + near.length * ++this.#ttls + choice;
  }
}

/** Generates a client's next action. */
export class ActionSource {
  readonly #random: Prng;
  readonly #options: WorkloadOptions;
  readonly #numbers: Numbers;
  /** The last value that this client saw for each key. */
  readonly #seen: Map<string, string | null> = new Map();

  constructor(random: Prng, options: WorkloadOptions, numbers: Numbers) {
    this.#random = random;
    this.#options = options;
    this.#numbers = numbers;
  }

  /** Records a value that the client read or wrote. */
  saw(key: string, value: string | null): void {
    this.#seen.set(key, value);
  }

  draw(): Action {
    if (this.#options.isReadOnly) return { type: "get", key: this.#key() };
    const { readShare, flushChance, movedKeys } = this.#options;
    const random = this.#random;
    if (random.chance(flushChance)) return { type: "flush" };
    if (movedKeys.length > 0 && random.chance(0.1)) return this.#moved();
    if (random.chance(0.12)) return this.#several();
    return random.chance(readShare) ? { type: "get", key: this.#key() } : this.#write();
  }

  #key(): string {
    return this.#random.pick(this.#options.keys);
  }

  #write(): PartAction {
    const key = this.#key();
    switch (this.#random.below(10)) {
      case 0:
      case 1:
        return { type: "set", key, argument: this.#value() };
      case 2:
        return { type: "set", key, argument: this.#value(), ttl: this.#ttl() };
      case 3:
      case 4:
        return { type: "cas", key, argument: [this.#seen.get(key) ?? null, this.#value()] };
      case 5:
        return { type: "incr", key: this.#random.pick(["m", "n"]), argument: this.#numbers.value() };
      case 6:
        return { type: "append", key: this.#random.pick(["q", key]), argument: `.${this.#numbers.value()}` };
      case 7:
        return { type: "del", key: this.#random.pick([key, "q"]) };
      case 8:
        return { type: "expire", key, argument: this.#ttl() };
      default:
        return { type: "incr", key: this.#random.pick(["m", "n", key]), argument: this.#numbers.value() };
    }
  }

  #moved(): PartAction {
    const [x = "", y = ""] = this.#options.movedKeys;
    const [key, argument] = this.#random.chance(0.5) ? [x, y] : [y, x];
    if (this.#random.chance(0.3)) return { type: "set", key, argument: this.#value() };
    if (this.#random.chance(0.3)) return { type: "get", key };
    return { type: "rename", key, argument };
  }

  /** Generates MGET, MSET or a mixed transaction. */
  #several(): Action {
    const { keys } = this.#options;
    const two = shuffled(this.#random, keys).slice(0, 2);
    switch (this.#random.below(4)) {
      case 0:
        return { type: "exec", argument: two.map((key) => ({ type: "get", key })) };
      case 1:
        return { type: "exec", argument: two.map((key) => ({ type: "set", key, argument: this.#value() })) };
      default:
        return {
          type: "exec",
          argument: [
            { type: "get", key: two[0]! },
            { type: "set", key: two[1]!, argument: this.#value() },
            { type: "incr", key: "m", argument: this.#numbers.value() },
          ],
        };
    }
  }

  #value(): string {
    const length = this.#random.pick([0, 0, 0, 0, 200]);
    return `v${this.#numbers.value()}${"-".repeat(length)}`;
  }

  /** Returns a unique TTL, so that the command can be told from all others. */
  #ttl(): number {
    return this.#numbers.ttlMs(this.#random, this.#options.ttlsMs);
  }
}
