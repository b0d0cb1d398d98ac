import { isDeepStrictEqual } from "node:util";
import { type Reply, ReplyError } from "../../../src/protocol/reply.ts";
import { type Violation, Violations } from "../../checkers/checker.ts";
import { SimProcess } from "../../machine/process.ts";
import type { SimSockets } from "../../network/sockets.ts";
import { Prng } from "../../prng.ts";
import { Connection } from "../../shards/clients/connection.ts";
import type { FaultCounts } from "../../world/fault-counts.ts";
import type { Scheduler } from "../../world/scheduler.ts";
import { clientPort } from "../node-server.ts";
import { causes, type ExpiringData, expiringData, readOf, stableReads, varyingReads } from "./examples.ts";

export interface ExpiryClientParts {
  readonly random: Prng;
  readonly scheduler: Scheduler;
  readonly sockets: SimSockets;
  /** The hosts of all nodes. */
  readonly hosts: readonly string[];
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

/**
 * Checks that no linearizable or leased read observes an expired key, field or lease. Each round creates short-lived
 * data, and reads it at several nodes just after its end. A reply must equal the reply after the removal.
 */
export class ExpiryClient {
  /** Whether the client has left and closed its connections. */
  isAtRest = false;
  readonly #violations = new Violations("expired-reads");
  readonly #parts: ExpiryClientParts;
  readonly #random: Prng;
  readonly #process: SimProcess;
  #connections: Connection[] = [];
  #isLeaving = false;

  constructor(parts: ExpiryClientParts) {
    this.#parts = parts;
    this.#random = parts.random;
    this.#process = new SimProcess("expiry", parts.scheduler, new Prng(this.#random.uint32()));
  }

  begin(): void {
    void this.#run();
  }

  /** Lets the client finish its round. */
  leave(): void {
    this.#isLeaving = true;
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }

  async #run(): Promise<void> {
    for (let number = 1; !this.#isLeaving; number++) {
      await this.#sleep(this.#random.below(pauseMsMax));
      this.#connections = this.#connections.filter(({ isOpen }) => isOpen);
      while (this.#connections.length < connectionCount) this.#connections.push(this.#connect());
      const round = await this.#create(number);
      if (round !== undefined) await Promise.all(this.#connections.map((each) => this.#check(each, round)));
      // The first connection creates the data, so it stays while its node works.
      this.#connections[round === undefined ? 0 : 1 + this.#random.below(connectionCount - 1)]!.close();
    }
    for (const connection of this.#connections) connection.close();
    this.isAtRest = true;
  }

  #connect(): Connection {
    const { sockets, hosts, usesLeases } = this.#parts;
    const address = `${this.#random.pick(hosts)}:${clientPort}`;
    const connection = new Connection(sockets.dialerOf(this.#process), address);
    const mode = usesLeases && this.#random.chance(0.5) ? "LEASE" : "LINEARIZABLE";
    void connection.send(["CONSISTENCY", "READ", mode]);
    return connection;
  }

  /** Replaces the data of the last round. Returns undefined if that has failed, or if its outcome is unknown. */
  async #create(number: number): Promise<Round | undefined> {
    const [connection] = this.#connections as [Connection];
    const cause = this.#random.pick(causes);
    const extensions = this.#extensions;
    const leaseMs = cause === "lease" ? ttlMs : ttlMs + clockMs;
    const [granted] = await this.#send(connection, [["LEASE", "GRANT", String(leaseMs)]]);
    if (typeof granted !== "number") return undefined;
    const lease = String(granted);
    const data = expiringData(cause, { ttlMs, lease, elementBytes });
    const clock = ["SET", "clock", String(number), "PX", String(ttlMs + clockMs)];
    const transaction = [["MULTI"], ["DEL", "sorted", ...allKeys], ...data.commands, clock, ["EXEC"]];
    const results = (await this.#send(connection, transaction)).at(-1);
    const isCreated = Array.isArray(results) && !results.some((result) => result instanceof ReplyError);
    return isCreated ? { ...data, number, lease, extensions } : undefined;
  }

  async #check(connection: Connection, round: Round): Promise<void> {
    const random = this.#random;
    const example = random.pick(random.chance(0.3) ? listings : examples);
    const read = readOf(example, random.pick(round.keys), round.lease);
    const time = ["PTTL", "clock"];
    const { scheduler } = this.#parts;
    const sentMs = scheduler.nowMs;
    const [leftMs] = await this.#send(connection, [time]);
    if (typeof leftMs !== "number") {
      connection.close();
      return;
    }
    await this.#sleep(Math.max(0, sentMs + leftMs - clockMs + random.below(3) - scheduler.nowMs));
    const corrections = this.#corrections;
    const [before, early] = await this.#send(connection, [time, read]);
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
    this.#violations.add(
      `${read.join(" ")} at ${connection.address} gave ${show(early)} ${clockMs - before} ms after its data had ` +
        `expired, and ${show(late)} after the removal.`,
    );
  }

  /** How often a member has set its estimate of cluster time back. The TTL of "clock" may then be from a later time than a read. */
  get #corrections(): number {
    return this.#parts.reached.of("clock-ahead-of-leader");
  }

  /** How often a leader has extended leases, which then outlive their TTL. */
  get #extensions(): number {
    const { reached } = this.#parts;
    return reached.of("outage-compensated") + reached.of("leases-extended");
  }

  /** Sends a pipeline in the client's database. Returns no replies after a timeout or a disconnect. */
  async #send(connection: Connection, commands: readonly Words[]): Promise<(Reply | undefined)[]> {
    const timer = this.#process.after(timeoutMs, () => connection.close());
    const [, ...replies] = await connection.pipeline([["SELECT", db], ...commands]);
    timer.isCancelled = true;
    return replies;
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#process.after(ms, resolve));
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
