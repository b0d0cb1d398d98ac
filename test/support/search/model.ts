import assert from "node:assert/strict";
import { tooMuch, tooMuchLua } from "../../../sim/run/collections.ts";
import { FaultCounts } from "../../../sim/world/fault-counts.ts";
import type { Engine } from "../../../src/engine/engine.ts";
import type { Slice } from "../../../src/engine/executor/execution.ts";
import { SnapshotImage } from "../../../src/engine/snapshot/image.ts";
import { stateHash } from "../../../src/engine/snapshot/state-hash.ts";
import { type Reply, ReplyError } from "../../../src/protocol/reply.ts";
import { ReplyWriter } from "../../../src/protocol/reply-writer.ts";
import { Chance } from "../chance.ts";
import { argumentsOf, commandOf, decode, EngineClient, newestClient, show } from "../engine/harness.ts";
import { loadedCopy } from "../engine/snapshot-chunks.ts";
import { differenceOf } from "./check-reply.ts";
import { differenceOfRows, expectedRows } from "./check-rows.ts";
import { documentsOf } from "./documents.ts";
import { PlainEvaluation } from "./plain-evaluation.ts";
import {
  drawJsonElement,
  fieldNames,
  fieldTypes,
  several,
  toBuffers,
  type Words,
} from "./random-documents.ts";
import { drawAggregation } from "./random-pipelines.ts";
import { drawRequest, drawSchema } from "./random-queries.ts";
import { prefixes, WriteSource } from "./random-writes.ts";
import { QueryTrace, type ReadPoint, readPointOf } from "./read-point.ts";

export interface ModelOptions {
  readonly seed: number;
  readonly steps: number;
  readonly keysPerPrefix: number;
  /** Whether many large documents come and go, which leaves sparse pages in the keyspace and the indexes. */
  readonly fragments?: boolean;
  /** Receives the kinds of events that have occurred. */
  readonly counts?: FaultCounts;
}

/** A query that is between two slices. */
interface RunningQuery {
  readonly words: Words;
  readonly out: ReplyWriter;
  readonly slice: Slice;
  readonly trace: QueryTrace;
  /** The revision of the index for which the query was drawn. */
  readonly indexRevision: number;
}

const indexNames: Words = ["first", "second", "third"];
/** Executes the commands in ARGV, each of which follows the number of its words, and returns their replies. */
const runCommands = `local replies, at = {}, 1
while at <= #ARGV do
  replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + ARGV[at]))
  at = at + ARGV[at] + 1
end`;

/**
 * Applies the same random writes to two engines, and compares queries with the plain evaluation. The `busy` engine gets
 * most queries, runs them between writes, maintains its memory and loads snapshots. The `quiet` one does none of that,
 * and must give the same replies.
 */
export class SearchModel {
  #busy = newestClient();
  readonly #quiet = newestClient();
  readonly #options: ModelOptions;
  readonly #random: Chance;
  readonly #writes: WriteSource;
  readonly #counts: FaultCounts;
  /** The names of the indexes that must exist. */
  readonly #names: Set<string> = new Set();
  #running: RunningQuery[] = [];
  #image: SnapshotImage | undefined;
  /** The last commands, for the message of a failure. */
  readonly #log: string[] = [];

  constructor(options: ModelOptions) {
    this.#options = options;
    this.#counts = options.counts ?? new FaultCounts();
    this.#random = new Chance(options.seed);
    const { keysPerPrefix } = options;
    this.#writes = new WriteSource(this.#random, {
      keysPerPrefix,
      ttlMsMax: 60,
      otherDb: 1,
      paddingBytes: 3_000,
    });
  }

  run(): void {
    const actions = [
      { weight: 400, run: () => this.#write(this.#writes.draw()) },
      { weight: 250, run: () => this.#beginQuery() },
      { weight: 60, run: () => this.#passTime() },
      { weight: 40, run: () => this.#batch() },
      { weight: 40, run: () => this.#changeElement() },
      { weight: 40, run: () => this.#writeIndirectly() },
      { weight: 40, run: () => this.#maintain() },
      { weight: 20, run: () => this.#compareEngines() },
      { weight: 20, run: () => this.#checkStatistics() },
      { weight: 15, run: () => this.#write(this.#drawRareCommand()) },
      { weight: 8, run: () => this.#fill() },
      { weight: 8, run: () => this.#snapshot() },
      { weight: this.#options.fragments ? 4 : 0, run: () => this.#fragment() },
    ];
    try {
      this.#fill();
      for (let step = 0; step < this.#options.steps; step++) {
        if (this.#names.size === 0) this.#write(this.#drawCreate());
        this.#random.pickWeighted(actions).run();
        this.#continueQueries();
      }
      this.#finish();
    } catch (error) {
      const message = `seed ${this.#options.seed} fails after:\n${this.#log.join("\n")}`;
      throw new Error(message, { cause: error });
    }
  }

  // Writes

  #write(words: Words): Reply {
    this.#note(words);
    const buffers = toBuffers(words);
    const { engine, now, db } = this.#busy;
    const dropped = words.at(-1) === "DD" ? engine.indexes.find(words[1]!) : undefined;
    const out = new ReplyWriter();
    engine.advance(now, 0);
    const slice = engine.executor.execute(commandOf(buffers), argumentsOf(buffers), db, out);
    while (slice !== undefined && !slice()) {
      if (engine.partlyWritten !== 0) continue;
      this.#counts.count("query during a sliced write");
      if (this.#random.percent(30)) this.#beginQuery(engine.now);
      this.#continueQueries();
    }
    const reply = decode(out)[0]!;
    assert.deepEqual(reply, this.#quiet.reply(...buffers));
    this.#applied(words, show(reply));
    if (dropped !== undefined) {
      const left = new PlainEvaluation(dropped.schema, documentsOf(engine, dropped.schema));
      assert.equal(left.documents, 0, "DD deletes all documents");
    }
    return reply;
  }

  #applied([name, first, second]: Words, reply: string): void {
    if (name === "FT.CREATE") assert.equal(reply, this.#names.has(first!) ? "-Index already exists" : "OK");
    if (name === "FT.DROPINDEX") assert.equal(reply, this.#names.has(first!) ? "OK" : "-Unknown Index name");
    if (reply.startsWith("-")) return;
    this.#counts.count(second === "DD" ? "FT.DROPINDEX DD" : name!);
    if (name === "FT.CREATE") this.#names.add(first!);
    if (name === "FT.DROPINDEX") this.#names.delete(first!);
    if (name === "FLUSHALL" || (name === "FLUSHDB" && this.#busy.db === 0)) this.#names.clear();
  }

  #fill(): void {
    for (let i = 0; i < 3 * this.#options.keysPerPrefix; i++) this.#write(this.#writes.create());
  }

  /** Changes one element of an array that the indexes have already read. A vector is an array of its own. */
  #changeElement(): void {
    const random = this.#random;
    const [key, name] = [this.#writes.key("JSON"), random.pick(fieldNames)];
    const isVector = fieldTypes[name] === "VECTOR";
    const drawElement = (): string => (isVector ? String(random.below(5)) : drawJsonElement(random, name));
    const array = isVector ? drawJsonElement(random, name) : `[${several(random, 1, 3, drawElement)}]`;
    this.#write(["JSON.SET", key, `$.${name}`, array]);
    this.#compareEngines();
    const path = `$.${name}[${random.pick([0, -1])}]`;
    const reply = this.#write(
      random.pick([
        ["JSON.SET", key, path, drawElement()],
        ["JSON.SET", key, path, drawElement()],
        ["JSON.NUMINCRBY", key, path, "1"],
        ["JSON.STRAPPEND", key, path, '"s"'],
        ["JSON.DEL", key, path],
      ]),
    );
    if (show(reply) === "OK") this.#counts.count("element changed");
    this.#compareEngines();
  }

  #fragment(): void {
    const keys = Array.from({ length: 4_000 }, (_, number) => `doc:a:large${number}`);
    const title = (key: string): string => key.slice(-9).padEnd(1_000, "x");
    for (const [at, key] of keys.entries()) {
      if (at % 2_000 === 0) this.#fill();
      if (at % 2 === 0) this.#write(["HSET", key, "title", title(key)]);
      else this.#write(["JSON.SET", key, "$", `{"title":"${title(key)}"}`]);
    }
    this.#write(["DEL", ...keys.filter((_, at) => at % 50 > 1)]);
    this.#busy.engine.context.isTight = true;
    for (let steps = 0; steps < 20; steps++) this.#busy.engine.maintain();
  }

  #drawCreate(): Words {
    const random = this.#random;
    const schema = drawSchema(random, random.pick(["HASH", "JSON"] as const), [...prefixes, ...prefixes, ""]);
    return ["FT.CREATE", random.pick(indexNames), ...schema];
  }

  #drawRareCommand(): Words {
    const random = this.#random;
    if (random.percent(50)) return this.#drawCreate();
    const drop = ["FT.DROPINDEX", random.pick(indexNames)];
    const swap = [
      "SWAPDB",
      ...random.pick([
        ["0", "1"],
        ["1", "0"],
        ["0", "2"],
        ["0", "0"],
      ]),
    ];
    return random.pick([
      drop,
      drop,
      [...drop, "DD"],
      swap,
      swap,
      swap,
      [random.pick(["FLUSHALL", "FLUSHDB"])],
    ]);
  }

  /** Sends a write that needs another command or database. */
  #writeIndirectly(): void {
    const random = this.#random;
    const [key, other] = [this.#writes.key(), this.#writes.key()];
    const kind = random.pick(["restore", "lease", "evict", "other database"] as const);
    if (kind === "evict") this.#write(["KVORUM", "EVICT", random.pick(["ALLKEYS", "VOLATILE"]), key, other]);
    else if (kind === "restore") {
      const dump = this.#write(["DUMP", key]) as Buffer | null;
      if (dump !== null)
        this.#write(["RESTORE", other, random.pick(["0", "20"]), dump.toString("latin1"), "REPLACE"]);
    } else if (kind === "lease") {
      const lease = String(this.#write(["LEASE", "GRANT", "30"]));
      this.#write(["LEASE", "SET", lease, key, "text"]);
      if (random.percent(50)) this.#write(["RENAME", key, other]);
    } else {
      for (const client of this.#clients) client.db = 1;
      this.#write(this.#writes.create());
      this.#write(random.pick([["MOVE", key, "0"], ["COPY", key, other, "DB", "0", "REPLACE"], ["FLUSHDB"]]));
      for (const client of this.#clients) client.db = 0;
    }
  }

  /** Runs a transaction or script, and rolls half of them back. */
  #batch(): void {
    const random = this.#random;
    const [isScript, isUndone] = [random.percent(40), random.percent(50)];
    const draw = (): Words =>
      random.percent(isUndone ? 40 : 5) ? this.#drawRareCommand() : this.#writes.draw();
    const commands = [...several(random, 1, 6, draw), ...(isUndone && !isScript ? [tooMuch] : [])];
    let replies: string[];
    if (isScript) {
      const reply = this.#write([
        "EVAL",
        `${runCommands} ${isUndone ? tooMuchLua : "return replies"}`,
        "0",
        ...commands.flatMap((words) => [`${words.length}`, ...words]),
      ]);
      assert.equal(reply instanceof ReplyError, isUndone, show(reply));
      replies = isUndone ? [] : (reply as Reply[]).map(show);
    } else {
      this.#note([isUndone ? "rolled back:" : "transaction:", ...commands.flat()]);
      const [busy, quiet] = this.#clients.map((client) => client.transaction(...commands.map(toBuffers)));
      assert.deepEqual(busy, quiet);
      replies = busy!;
    }
    for (const [at, words] of commands.entries())
      if (isUndone) this.#counts.count(`${words[0]} rolled back in a ${isScript ? "script" : "transaction"}`);
      else this.#applied(words, replies[at]!);
  }

  /** Applies a log entry with a later time, which removes none, one or all of the expired keys and fields. */
  #passTime(timeMs: number = this.#busy.now + this.#random.below(12)): void {
    const limit = this.#random.pick([0, 0, 1, 1_000]);
    this.#note([`time ${timeMs % 100_000}, which removes up to ${limit}`]);
    for (const client of this.#clients) {
      client.now = timeMs;
      client.engine.advance(timeMs, limit);
    }
  }

  // What only the busy engine does

  #maintain(): void {
    const { engine } = this.#busy;
    engine.context.isTight = this.#random.percent(50);
    for (let steps = this.#random.pick([1, 3, 50]); steps > 0; steps--) engine.maintain();
  }

  /** Begins a snapshot, which makes writes preserve old records, or ends it. Or replaces the engine with a loaded copy. */
  #snapshot(): void {
    const { engine, now } = this.#busy;
    this.#image?.close();
    this.#image = undefined;
    this.#note(["snapshot"]);
    if (this.#random.percent(40)) {
      this.#image = new SnapshotImage(engine);
      return;
    }
    for (const { slice } of this.#running.splice(0)) slice(true);
    this.#countMoves();
    this.#busy = Object.assign(new EngineClient(loadedCopy(engine)), { now });
    this.#counts.count("snapshot loaded");
  }

  // Queries

  #drawQuery(): Words | undefined {
    const { all } = this.#busy.engine.indexes;
    if (all.length === 0) return undefined;
    const { name, schema } = this.#random.pick(all);
    if (this.#random.percent(30)) return ["FT.AGGREGATE", name, ...drawAggregation(this.#random, schema)];
    return ["FT.SEARCH", name, ...drawRequest(this.#random, schema)];
  }

  #beginQuery(timeMs: number = this.#busy.now + this.#random.pick([0, 0, 1, 10])): void {
    const words = this.#drawQuery();
    if (words === undefined) return;
    const { engine } = this.#busy;
    const out = new ReplyWriter();
    out.protocol = this.#random.pick([2, 3]);
    const trace = new QueryTrace(engine, words[1]!, timeMs);
    const indexRevision = engine.indexes.find(words[1]!)!.revision;
    this.#note([`at ${timeMs % 100_000}:`, ...words]);
    const slice = trace.during(() => read(engine, words, out, timeMs));
    if (slice === true) this.#check(words, out, trace.readPoint!);
    else if (slice !== false) this.#running.push({ words, out, slice, trace, indexRevision });
    else {
      assert.ok(timeMs > engine.now && engine.isDue(timeMs), "a query waits only for an expiry");
      this.#counts.count("query waits for an expiry");
      this.#passTime(timeMs);
    }
  }

  #continueQueries(): void {
    const { engine } = this.#busy;
    this.#running = this.#running.filter(({ words, out, slice, trace, indexRevision }) => {
      for (let slices = this.#random.pick([1, 1, 5, 30]); !trace.during(slice);)
        if (--slices === 0) return true;
      const { readPoint, arrival, attempts } = trace;
      if (engine.revision > arrival.revision) this.#counts.count("write between the slices of a query");
      if (readPoint && engine.revision > readPoint.revision) this.#counts.count("result of an earlier state");
      if (attempts > 1) this.#counts.count("query starts again");
      const isReplaced = engine.indexes.find(words[1]!)?.revision !== indexRevision;
      if (!isReplaced || out.buffer[0] !== "-".charCodeAt(0)) this.#check(words, out, readPoint!);
      return false;
    });
  }

  #check(words: Words, out: ReplyWriter, readPoint: ReadPoint): void {
    const reply = decode(out)[0]!;
    const difference =
      words[0] === "FT.SEARCH"
        ? differenceOf(readPoint, words, reply)
        : differenceOfRows(words, expectedRows(readPoint, words), reply);
    assert.ok(difference === "", difference);
    if (Array.isArray(reply)) this.#counts.count(Number(reply[0]) > 1 ? "several results" : "few results");
    if (readPoint.hasExpired) this.#counts.count("query before a removal");
  }

  #compareEngines(): void {
    const words = this.#drawQuery();
    if (words === undefined) return;
    this.#note(["on both engines:", ...words]);
    const [busy, quiet] = this.#clients.map(({ engine }) => answer(engine, words));
    const bytesOf = (out: ReplyWriter): string => out.buffer.toString("latin1", 0, out.length);
    // If several rows of an aggregation fail, the error is that of the first one that a member visits.
    if (busy!.errors === 0 || quiet!.errors === 0) assert.equal(bytesOf(busy!), bytesOf(quiet!));
    this.#check(words, quiet!, readPointOf(this.#busy.engine, words[1]!, { revision: 0, timeMs: 0 }));
  }

  #checkStatistics(): void {
    const { engine } = this.#busy;
    const listed = decode(answer(engine, ["FT._LIST"]))[0] as Buffer[];
    assert.deepEqual(new Set(listed.map(String)), this.#names);
    for (const { name, schema } of engine.indexes.all) {
      const info = (decode(answer(engine, ["FT.INFO", name]))[0] as Reply[]).map(String);
      const numberOf = (field: string): number => Number(info[info.indexOf(field) + 1]);
      if (numberOf("indexing") !== 0) continue;
      const { documents, failures } = new PlainEvaluation(schema, documentsOf(engine, schema));
      assert.deepEqual(
        [numberOf("num_docs"), numberOf("hash_indexing_failures")],
        [documents, failures],
        name,
      );
      if (failures > 0) this.#counts.count("failed document");
    }
  }

  #finish(): void {
    while (this.#running.length > 0) this.#continueQueries();
    this.#image?.close();
    this.#compareEngines();
    assert.equal(stateHash(this.#busy.engine), stateHash(this.#quiet.engine));
    for (const name of [...this.#names]) this.#write(["FT.DROPINDEX", name]);
    for (const { engine } of this.#clients) {
      engine.maintain();
      assert.equal(engine.indexes.residentBytes, 0);
    }
    this.#countMoves();
  }

  #countMoves(): void {
    if (this.#busy.engine.context.counters.movedRecords > 0) this.#counts.count("records moved");
  }

  get #clients(): readonly EngineClient[] {
    return [this.#busy, this.#quiet];
  }

  #note(words: Words): void {
    if (this.#log.length === 12) this.#log.shift();
    this.#log.push(JSON.stringify(words.map((word) => word.slice(0, 200)).join(" ")));
  }
}

function read(engine: Engine, words: Words, out: ReplyWriter, timeMs: number): boolean | Slice {
  const buffers = toBuffers(words);
  return engine.executor.read(commandOf(buffers), argumentsOf(buffers), 0, out, timeMs);
}

/** Executes a read to its end, at the time of the last log entry. */
function answer(engine: Engine, words: Words): ReplyWriter {
  const out = new ReplyWriter();
  const slice = read(engine, words, out, engine.now);
  if (typeof slice === "function") while (!slice());
  return out;
}
