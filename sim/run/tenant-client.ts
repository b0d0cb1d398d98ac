import { limits } from "../../src/base/limits.ts";
import { introducedIn } from "../../src/engine/version.ts";
import type { DatabaseLimit } from "../../src/settings/database-limits.ts";
import type { Violation } from "../checkers/checker.ts";
import { Connection } from "../shards/clients/connection.ts";
import { ClientProcess, type ClientProcessParts } from "./feature-client.ts";
import type { NodeProcess, SimNode } from "./node.ts";

export interface TenantClientParts extends ClientProcessParts {
  readonly nodes: readonly SimNode[];
  /** The `maxmemory-policy` of the run. */
  readonly policy: string;
}

/** Databases that no other client uses: one that fills up, a cache, and one without a limit that must keep its keys. */
const [full, cache, sessions] = [3, 4, 5];
const limitBytes = 8_000;
const value = "v".repeat(100);
/** The most that one command of this client adds, unless it is a script or transaction. */
const commandBytes = 160;
const thinkMs = 400;
const roundMsMax = 3_000;

/**
 * Invariant 48: no key of a database without eviction is evicted, and each limit of `maxmemory-databases` holds within the
 * margin of docs/reference/limits.md. The client fills two databases in every way, at several members at once.
 */
export class TenantClient extends ClientProcess<TenantClientParts> {
  /** The `maxmemory-databases` of all nodes. */
  readonly databases: readonly DatabaseLimit[];
  /** For each database, the member starts and snapshot loads since it was last within its limit. Each may add to the margin. */
  readonly #loads = new Map<number, Set<string>>();
  readonly #processIds = new Map<NodeProcess, number>();
  #count = 0;

  constructor(parts: TenantClientParts) {
    super("tenant", "databases", parts);
    const policy = this.random.pick(["allkeys-lru", "allkeys-lfu", "volatile-random", "noeviction"]);
    this.databases = [
      { db: full, limitBytes, policy: "noeviction" },
      { db: cache, limitBytes, policy },
      { db: sessions, limitBytes: 0, policy: "noeviction" },
    ];
  }

  protected async run(): Promise<void> {
    while (!this.isLeaving) {
      await this.pause(this.random.below(2 * thinkMs));
      const db = this.random.pick([full, full, cache]);
      await Promise.all([this.#round(db), this.#round(db)]);
      this.#check();
    }
  }

  override finish(): readonly Violation[] {
    this.#check();
    return super.finish();
  }

  async #round(db: number): Promise<void> {
    const { sockets, pickAddress } = this.parts;
    const connection = new Connection(sockets.dialerOf(this.process), pickAddress());
    const timeout = this.process.after(roundMsMax, () => connection.close());
    const commands = [
      ["SELECT", `${sessions}`],
      ["SET", `session:${this.random.below(3)}`, "v", "EX", "1000"],
      ["SELECT", `${db}`],
      ...(this.random.chance(0.1) ? [["FLUSHDB"]] : []),
      ...Array.from({ length: 1 + this.random.below(20) }, () => this.#write(db)).flat(),
    ];
    await connection.pipeline(commands);
    timeout.isCancelled = true;
    connection.close();
  }

  /** Returns commands that add data to the selected database. */
  #write(db: number): string[][] {
    const key = `tenant:${++this.#count}`;
    const set = ["SET", key, value, "EX", "1000"];
    // Members enforce the limits on other writes only from that engine version on.
    const isEnforced = this.#running.every(({ engine }) => engine!.version >= introducedIn.databaseLimits);
    if (!isEnforced || this.random.chance(0.5)) return [set];
    const count = this.random.pick([1, 5, 80]);
    const loop = `for i = 1, ${count} do redis.call('SET', '${key}:' .. i, '${value}', 'EX', 1000) end`;
    const elsewhere = (...commands: string[][]): string[][] => [
      ...[["MULTI"], ["SELECT", `${sessions}`], ...commands],
      ...[["SELECT", `${db}`], ["EXEC"]],
    ];
    return this.random.pick([
      [["EVAL", `redis.call('DEL', 'none') ${loop}`, "0"]],
      elsewhere(["EVAL", `redis.call('SELECT', ${db}) ${loop}`, "0"]),
      elsewhere(set, ["MOVE", key, `${db}`], ["DEL", key]),
      elsewhere(set, ["COPY", key, key, "DB", `${db}`], ["DEL", key]),
      [["MULTI"], ...Array.from({ length: count }, (_, i) => set.with(1, `${key}:${i}`)), ["EXEC"]],
    ]);
  }

  get #running(): NodeProcess[] {
    return this.parts.nodes.flatMap(({ alive }) => (alive?.engine === undefined ? [] : [alive]));
  }

  #check(): void {
    const running = this.#running;
    for (const { id, engine } of running)
      for (const [db, keys] of engine!.eviction.evictedKeys.entries()) {
        const policy = this.databases.find((one) => one.db === db)?.policy ?? this.parts.policy;
        if (keys > 0 && policy === "noeviction")
          this.violations.add(
            `${id} has evicted ${keys} keys from database ${db}, whose policy is noeviction.`,
          );
      }
    for (const { db, policy } of this.databases.filter((one) => one.limitBytes > 0)) {
      const sizes = running.map(({ engine }) => engine!.keyspaces[db]!.usedBytes);
      const bytesMax = this.#bytesMax(db, policy, running, Math.max(...sizes));
      for (const [i, bytes] of sizes.entries())
        if (bytes > bytesMax)
          this.violations.add(
            `Database ${db} has ${bytes} bytes on ${running[i]!.id}, but may have ${bytesMax}.`,
          );
    }
  }

  #bytesMax(db: number, policy: string, running: readonly NodeProcess[], usedBytes: number): number {
    const loads = this.#loads.getOrInsert(db, new Set());
    if (usedBytes <= limitBytes) loads.clear();
    for (const one of running)
      loads.add(
        `${this.#processIds.getOrInsert(one, this.#processIds.size)} ${one.engine!.settings.snapshotLoads}`,
      );
    const marginBytes = Math.max(limitBytes / 8, limits.marginBytesMin);
    const inFlightBytes = limitBytes / 8 + this.parts.nodes.length * commandBytes;
    const loadBytes = (Math.max(0, loads.size - running.length) * marginBytes) / 4;
    return (policy === "noeviction" ? 1 : 2) * limitBytes + 1.25 * marginBytes + inFlightBytes + loadBytes;
  }
}
