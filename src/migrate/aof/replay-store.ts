import { assert } from "../../base/assert.ts";
import { limits } from "../../base/limits.ts";
import { BufferPool } from "../../base/memory/buffer-pool.ts";
import { Engine } from "../../engine/engine.ts";
import { RdbExport } from "../../engine/snapshot/rdb/export.ts";
import { databasesRow } from "../../engine/state/stored-settings.ts";
import { engineVersionMax } from "../../engine/version.ts";
import { systemClock, yieldToEventLoop } from "../../platform/clock.ts";
import { systemRandom } from "../../platform/random.ts";
import { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { keyPositions, keySpecsOf } from "../../protocol/commands/keys.ts";
import { arityFits, findCommand, findSubcommand } from "../../protocol/commands/table.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { REPLY, ReplyDecoder } from "../../protocol/reply-decoder.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { argumentBytesMax } from "../../protocol/request-decoder.ts";
import { encodeRequest, type RequestArgument } from "../../protocol/request-encoder.ts";
import { readWholeCommand } from "../../protocol/whole-command.ts";
import { isStreamDump } from "../../rdb/dump.ts";
import type { FileSink } from "../../rdb/file.ts";
import { RdbReader } from "../../rdb/read-file.ts";
import { RdbWriter } from "../../rdb/write-file.ts";
import type { SendCommand } from "../cluster-keys.ts";

/**
 * An engine for loading an AOF. `ReplayStore` sets its wall clock to 1970, so no key expires until
 * `setWallAhead(0)` restores it. Redis also suspends expiry while loading an AOF, because a later command may
 * extend a key's TTL.
 */
class LoadingEngine extends Engine {
  /** Set during stream commands, because the delivery times that they store must use the real wall clock. */
  usesRealTime = false;

  override get wallAheadMs(): number {
    return this.usesRealTime ? 0 : super.wallAheadMs;
  }
}

/** The memory of the reply buffers that are kept for reuse. */
const spareBytesMax = 1_048_576; // 1 MiB

/** An in-memory store in this process. An AOF is replayed into it, and the result is copied to the cluster. */
export class ReplayStore {
  readonly #engine = new LoadingEngine([systemRandom.uint32(), systemRandom.uint32()]);
  readonly #args = new Arguments();
  readonly #out = new ReplyWriter(new BufferPool(spareBytesMax));
  readonly #decoder = new ReplyDecoder("bytes");

  constructor() {
    const nowMs = Math.floor(systemClock.wallMs());
    this.#engine.raiseVersion(engineVersionMax);
    this.#engine.advance(nowMs, 0);
    this.#engine.setWallAhead(-nowMs);
    this.#engine.settings.set(new Map([[databasesRow, String(limits.databasesMax)]]), 0, false);
  }

  /** Ends the replay and deletes the expired keys. Returns the number of keys that expired. */
  finishLoading(): number {
    const engine = this.#engine;
    engine.setWallAhead(0);
    while (engine.advance(engine.now, limits.expiredPerTick) > 0);
    return engine.expiry.keys;
  }

  /** Executes a command. */
  execute(db: number, words: readonly RequestArgument[]): Reply {
    const [engine, args] = [this.#engine, this.#args];
    const command = this.#parse(words);
    if (command === undefined || !engine.executor.has(command))
      return new ReplyError("ERR kvorum does not support it");
    const refusal = this.#refusalOf(command);
    if (refusal !== "") return new ReplyError(refusal);
    const isStreamRestore =
      command.name === "restore" && isStreamDump(args.bytes, args.start[3]!, args.end[3]!);
    // A stream is restored with the real wall clock, so RESTORE would drop it if its expiry time has passed.
    // Restore it without a TTL instead, and then set the expiry time.
    if (
      isStreamRestore &&
      args.text(2) !== "0" &&
      words.slice(4).some((word) => /^absttl$/i.test(`${word}`))
    ) {
      const reply = this.execute(db, words.with(2, 0));
      return reply instanceof ReplyError ? reply : this.execute(db, ["PEXPIREAT", words[1]!, words[2]!]);
    }
    engine.usesRealTime = isStreamRestore || command.group === "stream" || command.name === "xrestore";
    // Advance the engine as a log entry would, which frees the memory of deleted keys.
    engine.advance(engine.now, 0);
    engine.budget.limitScriptPages(engine.executor.scriptPagesMax);
    const slice = engine.executor.execute(command, args, db, this.#out);
    while (slice?.() === false);
    engine.usesRealTime = false;
    return this.#takeReply();
  }

  /**
   * Returns a command's key arguments. For an unknown command, such as a module's, assumes that the first
   * argument is the key.
   */
  keysOf(words: readonly Buffer[]): readonly Buffer[] {
    const command = this.#parse(words);
    if (command === undefined) return words.slice(1, 2);
    return arityFits(command, words.length) ? this.#keyPositions(command).map((at) => words[at]!) : [];
  }

  async call(db: number, words: readonly RequestArgument[]): Promise<Reply> {
    return this.execute(db, words);
  }

  open(db: number): SendCommand {
    return (words) => this.call(db, words);
  }

  /** Passes the data to `sink` as an RDB file. Awaits `onPiece` after each part, with the number of keys. */
  async read(sink: FileSink, onPiece: (done: number, total: number) => Promise<void>): Promise<void> {
    const { functions, keyspaces } = this.#engine;
    const total = keyspaces.reduce((sum, { records }) => sum + records, 0);
    const source = new RdbExport(this.#engine, () => Number.POSITIVE_INFINITY);
    try {
      const writer = new RdbWriter(source.version);
      for (const library of functions.sorted)
        writer.library(Buffer.from(functions.codeOf(library), "latin1"));
      const reader = new RdbReader(sink);
      reader.add(writer.take());
      for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) {
        if (chunk.length === 0) continue;
        reader.add(writer.passThrough(chunk));
        await onPiece(source.keys, total);
        await yieldToEventLoop(systemClock);
      }
      reader.add(writer.end());
      reader.end();
    } finally {
      source.close();
    }
  }

  #parse(words: readonly RequestArgument[]): Command | undefined {
    const args = this.#args;
    readWholeCommand(encodeRequest(words), 0, args);
    const top = findCommand(args);
    return top !== undefined && top.children.length > 0 && args.count > 1 ? findSubcommand(top, args) : top;
  }

  #keyPositions(command: Command): number[] {
    return keySpecsOf(command).flatMap((spec) => keyPositions(spec, this.#args, 0) ?? []);
  }

  /**
   * Validates a command's arity and sizes, which the engine leaves to its caller. Returns an error message,
   * or "".
   */
  #refusalOf(command: Command): string {
    const args = this.#args;
    if (command.isInternal) return "ERR kvorum does not support it";
    if (!arityFits(command, args.count)) return "ERR wrong number of arguments";
    if (!command.isWrite) return "";
    if (!this.#engine.executor.hasRoomFor(command, args)) return "OOM the database is full";
    if (args.to <= limits.keyBytesMax) return "";
    if (this.#keyPositions(command).some((at) => args.lengthOf(at) > limits.keyBytesMax))
      return `TOO_LARGE key exceeds the limit of ${limits.keyBytesMax} bytes`;
    for (let i = 1; i < args.count; i++) {
      const limit = argumentBytesMax(args, i);
      if (args.lengthOf(i) > limit) return `TOO_LARGE argument exceeds the limit of ${limit} bytes`;
    }
    return "";
  }

  #takeReply(): Reply {
    const decoder = this.#decoder;
    this.#out.flush((bytes) => {
      decoder.push(bytes);
      return true;
    });
    assert(decoder.next() === REPLY, "a command writes one reply");
    return decoder.value;
  }
}
