import { type Reply, ReplyError } from "../../../src/protocol/reply.ts";
import type { Schema } from "../../../src/search/schema.ts";
import { parseSchema } from "../../../src/search/syntax/schema.ts";
import {
  drawHash,
  drawJson,
  fieldNames,
  several,
  toBuffers,
  type Words,
} from "../../../test/support/search/random-documents.ts";
import { drawAggregation } from "../../../test/support/search/random-pipelines.ts";
import { drawRequest, drawSchema } from "../../../test/support/search/random-queries.ts";
import { prefixes, WriteSource } from "../../../test/support/search/random-writes.ts";
import { revisionParameter } from "../../checkers/queries.ts";
import { Connection } from "../../shards/clients/connection.ts";
import type { FaultCounts } from "../../world/fault-counts.ts";
import { tooMuch } from "../collections.ts";
import { ClientProcess, type ClientProcessParts } from "../feature-client.ts";
import type { SearchState } from "./states.ts";

export interface SearchClientParts extends ClientProcessParts {
  readonly usesLeases: boolean;
  /** The coverage points that the run has reached. */
  readonly reached: FaultCounts;
  readonly hasRestarted?: (address: string) => boolean;
  /** In a run with splits, which indexes prevent: the number of rounds after which the client drops them. */
  readonly roundsBeforeSplit?: number;
}

interface Index {
  readonly name: string;
  readonly create: Words;
  readonly schema: Schema;
}

interface Reader {
  readonly connection: Connection;
  readonly isStale: boolean;
}

/** A key whose revision is that of the client's last write. */
const roundKey = "search-round";
/** No other client uses this database. */
const otherDb = 12;
const pauseMsMax = 600;
const timeoutMs = 1_000;
const readerCount = 3;
/** TTLs and the pauses between the queries of a round are this short, so that documents expire among the queries. */
const ttlMsMax = 40;
/** Longer than a write usually takes. */
const awaitedTtlMs = 150;
const queriesPerRound = 3;

/**
 * Changes documents in every way, and queries them at several members. `checkers/queries.ts` checks the results. The
 * flushes, evictions and faults come from the rest of the run.
 */
export class SearchClient extends ClientProcess<SearchClientParts> {
  /** Whether the client has finished its rounds before a split. It may still have indexes. */
  allowsSplit = false;
  readonly #indexes: readonly Index[];
  readonly #writes: WriteSource;
  #writer: Connection | undefined;
  #readers: Reader[] = [];
  /** The highest revision that a reply has shown. */
  #revision = 0;

  constructor(parts: SearchClientParts) {
    super("search", "queries", parts);
    const { random } = parts;
    this.#indexes = (["HASH", "JSON"] as const).map((keyType) => {
      const words = drawSchema(random, keyType, ["doc:", ...prefixes]);
      return { name: keyType, create: ["FT.CREATE", keyType, ...words], schema: parseSchema(words) };
    });
    this.#writes = new WriteSource(random, { keysPerPrefix: 4, ttlMsMax, otherDb, paddingBytes: 80 });
  }

  protected async run(): Promise<void> {
    const { roundsBeforeSplit } = this.parts;
    for (let round = 0; !this.isLeaving; round++) {
      this.allowsSplit = roundsBeforeSplit !== undefined && round >= roundsBeforeSplit;
      await this.pause(
        this.random.below(roundsBeforeSplit === undefined || this.allowsSplit ? pauseMsMax : ttlMsMax),
      );
      await (this.allowsSplit ? this.#raceSplit() : this.#round());
    }
    this.#writer?.close();
    for (const { connection } of this.#readers) connection.close();
  }

  async #round(): Promise<void> {
    const random = this.random;
    if (random.chance(0.04)) await this.#write([["FT.DROPINDEX", random.pick(this.#indexes).name, "DD"]]);
    await this.#write([
      ...several(random, 1, 5, () => this.#writes.create()),
      ...(random.chance(0.1) ? [["FT.DROPINDEX", random.pick(this.#indexes).name]] : []),
      ...this.#indexes.map(({ create }) => create),
    ]);
    if (random.chance(0.05)) await this.#rollBack();
    const index = random.pick(this.#indexes);
    const writing = this.#write(several(random, 1, 8, () => this.#writes.draw()));
    if (random.chance(0.7)) await writing;
    this.#readers = this.#readers.filter(({ connection }) => connection.isOpen);
    while (this.#readers.length < readerCount) this.#readers.push(this.#connectReader());
    if (random.chance(0.5)) await this.#awaitExpiry(index);
    for (let count = 0; count < queriesPerRound; count++) {
      await this.#query(index);
      await this.pause(random.below(ttlMsMax / 2));
    }
    await writing;
    random.pick([this.#writer!, ...this.#readers.map(({ connection }) => connection)]).close();
  }

  /** Writes a document, and waits until it has just expired or lost its indexed fields. */
  async #awaitExpiry({ schema }: Index): Promise<void> {
    const random = this.random;
    const { scheduler } = this.parts;
    const key = `${schema.prefixes[0]}-${schema.keyType}`;
    const ttl = String(awaitedTtlMs);
    const endMs = scheduler.nowMs + awaitedTtlMs + random.below(5);
    await this.#write(
      schema.keyType === "JSON"
        ? [
            ["JSON.SET", key, "$", drawJson(random)],
            ["PEXPIRE", key, ttl],
          ]
        : [
            ["HSET", key, "kept", "1", ...drawHash(random)],
            ["HPEXPIRE", key, ttl, "FIELDS", String(fieldNames.length), ...fieldNames],
          ],
    );
    await this.pause(Math.max(0, endMs - scheduler.nowMs));
  }

  /** Drops the indexes, and sometimes tries to create one first. That must fail once the split has begun. */
  async #raceSplit(): Promise<void> {
    if (this.random.chance(0.3)) await this.#write([this.random.pick(this.#indexes).create]);
    await this.#write(this.#indexes.map(({ name }) => ["FT.DROPINDEX", name]));
  }

  async #write(commands: readonly Words[]): Promise<void> {
    const revision = [
      ["SET", roundKey, ""],
      ["GETREV", roundKey],
    ];
    const replies = await this.#send(this.#openWriter(), [...commands, ...revision]);
    const last = replies.at(-1);
    if (Array.isArray(last)) this.#revision = Math.max(this.#revision, last[1]);
    for (const [at, [name, first, second]] of commands.entries()) {
      const reply = replies[at];
      if (reply !== "OK") continue;
      if (name === "RENAME" && first!.startsWith("doc:") !== second!.startsWith("doc:"))
        this.#reach("document-renamed");
      if (second === "DD") this.#reach("documents-dropped");
    }
  }

  async #rollBack(): Promise<void> {
    const random = this.random;
    const { name, create } = random.pick(this.#indexes);
    const writer = this.#openWriter();
    // Outside a transaction, these commands would destroy the keys of other clients.
    if ((await this.#send(writer, [["MULTI"]]))[0] !== "OK") return writer.close();
    const large = [["FLUSHALL"], ["SWAPDB", "0", String(otherDb)], ["FT.DROPINDEX", name, "DD"], create];
    const commands = several(random, 1, 3, () =>
      random.chance(0.5) ? random.pick(large) : this.#writes.draw(),
    );
    const replies = await this.#send(writer, [...commands, tooMuch]);
    if (!replies.every((reply) => reply === "QUEUED")) return writer.close();
    const [reply] = await this.#send(writer, [["EXEC"]]);
    if (Array.isArray(reply))
      this.violations.add(`${JSON.stringify(commands)} was not rolled back: ${JSON.stringify(reply)}`);
    if (errorOf(reply).includes("takes longer than")) this.#reach("documents-rolled-back");
  }

  /** Sends the same query to all readers' members. */
  async #query({ name, schema }: Index): Promise<void> {
    const bound = [revisionParameter, String(this.#revision)];
    const isSearch = this.random.chance(0.6);
    const request = (isSearch ? drawRequest : drawAggregation)(this.random, schema, bound);
    const cursor = !isSearch && this.random.chance(0.4) ? ["WITHCURSOR", "COUNT", "2"] : [];
    const ask = async ({ connection, isStale }: Reader): Promise<void> => {
      const own = request.map((word, at) => (isStale && request[at - 1] === revisionParameter ? "0" : word));
      const [reply] = await this.#send(connection, [
        [isSearch ? "FT.SEARCH" : "FT.AGGREGATE", name, ...own, ...cursor],
      ]);
      // These errors are about the query, whereas the others are about the index or the cluster.
      if (/^(Syntax error|TOO_LARGE|ERR)/.test(errorOf(reply)))
        this.violations.add(`${JSON.stringify(own)} at ${connection.address} failed: ${errorOf(reply)}`);
      if (!Array.isArray(reply)) return;
      if (this.parts.hasRestarted?.(connection.address)) this.#reach("query-after-restart");
      if (cursor.length > 0) await this.#readCursor(connection, name, Number(reply[1]));
    };
    await Promise.all(this.#readers.map(ask));
  }

  /** Reads a cursor to its end. Some reads are sent twice, as after a lost reply, and some go to another reader first. */
  async #readCursor(connection: Connection, index: string, firstId: number): Promise<void> {
    for (let id = firstId; id > 0;) {
      const read = ["FT.CURSOR", "READ", index, String(id)];
      const first = this.random.pick([connection, this.random.pick(this.#readers).connection]);
      const replies = await this.#send(first, [read]);
      if (first !== connection || this.random.chance(0.3))
        replies.push(...(await this.#send(connection, [read])));
      if (replies.some((reply) => errorOf(reply).startsWith("Cursor not found")))
        this.#reach("cursor-refused");
      id = Number(replies.find(Array.isArray)?.[1] ?? 0);
    }
  }

  #openWriter(): Connection {
    if (this.#writer?.isOpen !== true) this.#writer = this.#connect();
    return this.#writer;
  }

  #connectReader(): Reader {
    const connection = this.#connect();
    const mode = this.random.pick([
      "LINEARIZABLE",
      this.parts.usesLeases ? "LEASE" : "LINEARIZABLE",
      "QUORUM",
      "STALE",
    ]);
    void connection.send(["CONSISTENCY", "READ", mode]);
    return { connection, isStale: mode === "STALE" };
  }

  #connect(): Connection {
    return new Connection(this.parts.sockets.dialerOf(this.process), this.parts.pickAddress());
  }

  /** Sends a pipeline. Returns no replies after a timeout or a disconnect. */
  async #send(connection: Connection, commands: readonly Words[]): Promise<(Reply | undefined)[]> {
    const timer = this.process.after(timeoutMs, () => connection.close());
    const replies = await connection.pipeline(commands.map(toBuffers));
    timer.isCancelled = true;
    return replies;
  }

  #reach(state: SearchState): void {
    this.parts.reached.count(state);
  }
}

function errorOf(reply: Reply | undefined): string {
  return reply instanceof ReplyError ? reply.message : "";
}
