import { isDeepStrictEqual } from "node:util";
import { type Reply, ReplyError } from "../../../src/protocol/reply.ts";

import { Connection } from "../../shards/clients/connection.ts";
import type { FaultCounts } from "../../world/fault-counts.ts";
import { ClientProcess, type ClientProcessParts } from "../feature-client.ts";
import { causes, type ExpiringData, expiringData, readOf, stableReads, varyingReads } from "./examples.ts";

export interface ExpiryClientParts extends ClientProcessParts {
  /** A hash tag. With it, the keys are in database 0, where splits move them, and which has no leases. */
  readonly tag?: string;
  readonly usesLeases: boolean;
  /** The coverage points that the run has reached. */
  readonly reached: FaultCounts;
}

type Words = readonly string[];

/** The data of one round, all of which expires at the same time. */
interface Round extends ExpiringData {
  readonly number: number;
  readonly lease: string;
  /** The value of `#extensions` before the data was created. */
  readonly extensions: number;
}

/** No other client uses this database. */
const db = "11";
const ttlMs = 150;
/** The key "clock" expires this long after the data, so its TTL shows whether a member's time has passed the data's end. */
const clockMs = 2_000;
const pauseMsMax = 400;
const timeoutMs = 1_000;
const connectionCount = 8;
const elementBytes = 8;
const allKeys = [
  ...new Set(causes.flatMap((cause) => expiringData(cause, { ttlMs, lease: "", elementBytes }).keys)),
];
const examples = [...stableReads, ...varyingReads];
/** Counts and listings each have their own way to omit expired data, so they are drawn more often. */
const listings = examples.filter((example) => !example.includes("@"));
/** The reads for a database that other clients use too. */
const keyReads = examples.filter((example) => example.includes("@"));
const shardListings = [["KEYS", "gone:*"]];
const keyName = /^((gone|part):\w+|sorted|clock|absent)$/;

/**
 * Checks that no linearizable or leased read observes an expired key, field or lease. Each round creates short-lived
 * data, and reads it at several nodes just after its end. A reply must equal the reply after the removal.
 */
export class ExpiryClient extends ClientProcess<ExpiryClientParts> {
  #connections: Connection[] = [];

  constructor(parts: ExpiryClientParts) {
    super(`expiry${parts.tag ?? ""}`, "expired-reads", parts);
  }

  protected async run(): Promise<void> {
    for (let number = 1; !this.isLeaving; number++) {
      await this.pause(this.random.below(pauseMsMax));
      this.#connections = this.#connections.filter(({ isOpen }) => isOpen);
      while (this.#connections.length < connectionCount) this.#connections.push(this.#connect());
      const round = await this.#create(number);
      if (round !== undefined) await Promise.all(this.#connections.map((each) => this.#check(each, round)));
      // The first connection creates the data, so it stays while its node works.
      this.#connections[round === undefined ? 0 : 1 + this.random.below(connectionCount - 1)]!.close();
    }
    for (const connection of this.#connections) connection.close();
  }

  #connect(): Connection {
    const { sockets, pickAddress, usesLeases } = this.parts;
    const connection = new Connection(sockets.dialerOf(this.process), pickAddress());
    const mode = usesLeases && this.random.chance(0.5) ? "LEASE" : "LINEARIZABLE";
    void connection.send(["CONSISTENCY", "READ", mode]);
    return connection;
  }

  /** Replaces the data of the last round. Returns undefined if that has failed, or if its outcome is unknown. */
  async #create(number: number): Promise<Round | undefined> {
    const [connection] = this.#connections as [Connection];
    const hasLeases = this.parts.tag === undefined;
    const cause = this.random.pick(causes.filter((each) => hasLeases || each !== "lease"));
    const extensions = this.#extensions;
    const leaseMs = cause === "lease" ? ttlMs : ttlMs + clockMs;
    const [granted] = hasLeases ? await this.#send(connection, [["LEASE", "GRANT", String(leaseMs)]]) : [0];
    if (typeof granted !== "number") return undefined;
    const lease = String(granted);
    const data = expiringData(cause, { ttlMs, lease, elementBytes });
    const clock = ["SET", "clock", String(number), "PX", String(ttlMs + clockMs)];
    const commands = data.commands.filter(([name]) => hasLeases || name !== "LEASE");
    const transaction = [["MULTI"], ["DEL", "sorted", ...allKeys], ...commands, clock, ["EXEC"]];
    const results = (await this.#send(connection, transaction)).at(-1);
    const isCreated = Array.isArray(results) && !results.some((result) => result instanceof ReplyError);
    return isCreated ? { ...data, number, lease, extensions } : undefined;
  }

  async #check(connection: Connection, round: Round): Promise<void> {
    const random = this.random;
    const isSharded = this.parts.tag !== undefined;
    const [few, all] = isSharded ? [shardListings, keyReads] : [listings, examples];
    const example = random.pick(random.chance(0.3) ? few : all);
    const read = readOf(example, random.pick(round.keys), round.lease);
    const time = ["PTTL", "clock"];
    const { scheduler } = this.parts;
    const sentMs = scheduler.nowMs;
    const [leftMs] = await this.#send(connection, [time]);
    if (typeof leftMs !== "number") {
      connection.close();
      return;
    }
    await this.pause(Math.max(0, sentMs + leftMs - clockMs + random.below(3) - scheduler.nowMs));
    const corrections = this.#corrections;
    // A command for all shards may overtake an earlier one of its pipeline.
    const [before, early] = isSharded
      ? [...(await this.#send(connection, [time])), ...(await this.#send(connection, [read]))]
      : await this.#send(connection, [time, read]);
    const hasEnded = typeof before === "number" && before >= 0 && before <= clockMs;
    if (!hasEnded || !isResult(early) || corrections !== this.#corrections) return;
    // The log entry of DEL removes the data. The last two reads show that no flush, eviction or late write has changed the data.
    const [, late, survivors, number] = await this.#send(connection, [
      ["DEL", "absent"],
      read,
      ["EXISTS", ...round.survivors],
      ["GET", "clock"],
    ]);
    const isIntact = survivors === round.survivors.length && number === String(round.number);
    if (!isResult(late) || !isIntact || round.extensions !== this.#extensions) return;
    if (stableReads.includes(example) ? isDeepStrictEqual(early, late) : !show(early).includes("gone"))
      return;
    this.violations.add(
      `${read.join(" ")} at ${connection.address} gave ${show(early)} ${clockMs - before} ms after its data had ` +
        `expired, and ${show(late)} after the removal.`,
    );
  }

  /** How often a member has set its estimate of cluster time back. The TTL of "clock" may then be from a later time than a read. */
  get #corrections(): number {
    return this.parts.reached.of("clock-ahead-of-leader");
  }

  /** How often a leader has extended leases, which then outlive their TTL. */
  get #extensions(): number {
    const { reached } = this.parts;
    return reached.of("outage-compensated") + reached.of("leases-extended");
  }

  /** Sends a pipeline in the client's database. Returns no replies after a timeout or a disconnect. */
  async #send(connection: Connection, commands: readonly Words[]): Promise<(Reply | undefined)[]> {
    const timer = this.process.after(timeoutMs, () => connection.close());
    const { tag } = this.parts;
    const tagged = commands.map((words) => words.map((word) => word.replace(keyName, `$&${tag ?? ""}`)));
    const [, ...replies] = await connection.pipeline([["SELECT", tag === undefined ? db : "0"], ...tagged]);
    timer.isCancelled = true;
    return replies;
  }
}

/** Whether a reply is about the data, and not about the state of the cluster. */
function isResult(reply: Reply | undefined): reply is Reply {
  return reply instanceof ReplyError
    ? /^(WRONGTYPE|NOGROUP|ERR no such key)/.test(reply.message)
    : reply !== undefined;
}

function show(reply: Reply): string {
  return reply instanceof ReplyError
    ? reply.message
    : Array.isArray(reply)
      ? `[${reply.map(show)}]`
      : String(reply);
}
