import { assert } from "../../base/assert.ts";
import { limits } from "../../base/limits.ts";
import { Engine } from "../../engine/engine.ts";
import { databasesRow } from "../../engine/state/stored-settings.ts";
import { engineVersionMax } from "../../engine/version.ts";
import { systemClock } from "../../platform/clock.ts";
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
import type { Databases, SendCommand } from "../cluster-keys.ts";
import { pagesOf } from "../key-pages.ts";
import type { KeySource } from "../redis/key-transfer.ts";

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

/** An in-memory store in this process. An AOF is replayed into it, and the result is copied to the cluster. */
export class ReplayStore implements KeySource {
  readonly isWhole = true;
  readonly #engine = new LoadingEngine([systemRandom.uint32(), systemRandom.uint32()]);
  readonly #args = new Arguments();
  readonly #out = new ReplyWriter();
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

  async databases(): Promise<Databases> {
    const sizes = Array.from({ length: limits.databasesMax }, (_, db) =>
      Number(this.execute(db, ["DBSIZE"])),
    );
    return new Map([...sizes.entries()].filter(([, keys]) => keys > 0));
  }

  open(db: number): SendCommand {
    return (words) => this.call(db, words);
  }

  keys(db: number): AsyncGenerator<readonly Buffer[], void, undefined> {
    return pagesOf(this.open(db));
  }

  async writes(): Promise<string> {
    return String(this.#engine.revision);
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
