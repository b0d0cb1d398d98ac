import { limits } from "../../base/limits.ts";
import { withFile } from "../../log/file-helpers.ts";
import type { ReadableFile } from "../../platform/disk/disk.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import { commandNamed } from "../../protocol/commands/table.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { decodeDump } from "../../rdb/dump.ts";
import { delimiterBytes, isDelimiterPrefix } from "../../rdb/file.ts";
import { problemOf } from "../compare.ts";
import { checkDatabase } from "../databases.ts";
import { FileCopy } from "../files/file-sinks.ts";
import { readRdb } from "../files/read-rdb.ts";
import { InFlightWrites } from "../in-flight-writes.ts";
import { KeyWriter } from "../key-writer.ts";
import { isTooLarge } from "../pages.ts";
import type { ImportReport } from "../report.ts";
import { CommandReader } from "./command-reader.ts";
import type { ReplayStore } from "./replay-store.ts";
import { replayStreamCommand } from "./stream-commands.ts";
import { replayValkeyJson } from "./valkey-json.ts";

/** A progress callback, called after each chunk of a file. It may throw to abort the replay. */
type Progress = (done: number, total: number) => void;

/** Replays the files of an AOF into a store, and reports each command that fails. */
export class Replay {
  readonly #store: ReplayStore;
  readonly #report: ImportReport;
  readonly #skipsFunctions: boolean;
  #db = 0;
  #isFromValkey = false;

  constructor(store: ReplayStore, report: ImportReport, skipsFunctions: boolean) {
    this.#store = store;
    this.#report = report;
    this.#skipsFunctions = skipsFunctions;
  }

  /**
   * Replays one file, which holds RDB data, commands, or both. If it ends with an incomplete command or
   * transaction, resolves with the offset at which that starts; otherwise with undefined. Rejects with
   * `KvorumError` if the file is corrupt.
   */
  file(path: string, progress: Progress): Promise<number | undefined> {
    return withFile(systemDisk, path, { mode: "read" }, async (file) => {
      const from = (await hasPreamble(file)) ? await this.#loadPreamble(path, progress) : 0;
      const size = await file.size();
      if (from > 0 && size - from === delimiterBytes && (await hasDelimiter(file, from))) return undefined;
      const reader = new CommandReader(file, from, size);
      let transaction: Buffer[][] | undefined;
      let complete = from;
      this.#db = 0;
      while (await reader.fill()) {
        for (let words = reader.next(); words !== undefined; words = reader.next()) {
          const name = nameOf(words);
          if (name === "MULTI") transaction ??= [];
          else if (name === "EXEC" || name === "DISCARD") {
            if (name === "EXEC") for (const queued of transaction ?? []) await this.#execute(queued);
            transaction = undefined;
          } else if (transaction !== undefined) transaction.push(words);
          else await this.#execute(words);
          if (transaction === undefined) complete = reader.position;
        }
        progress(reader.position, size);
      }
      return transaction === undefined && reader.position === size ? undefined : complete;
    });
  }

  /** Loads the RDB preamble into the store. Resolves with its length in bytes. */
  async #loadPreamble(path: string, progress: Progress): Promise<number> {
    const inFlight = new InFlightWrites();
    const sink = new FileCopy((db, words) => this.#store.call(db, words), this.#report, inFlight);
    const onPiece = async (done: number, total: number): Promise<void> => {
      await inFlight.waitForCapacity();
      progress(done, total);
    };
    const length = await readRdb(path, sink, onPiece, true);
    await inFlight.end();
    this.#isFromValkey = sink.isFromValkey;
    for (const code of sink.libraries) await this.#execute([...loadLibrary, code]);
    if (sink.indexes.length > 0)
      this.#report.skip(`the search indexes in ${path}: import an RDB file that is not part of an AOF`);
    return length;
  }

  async #execute(words: readonly Buffer[]): Promise<void> {
    const name = nameOf(words);
    if (changesNoData(name) || (name === "FUNCTION" && this.#skipsFunctions)) return;
    if (name === "SELECT" && /^\d+$/.test(String(words[1]))) {
      this.#db = Number(words[1]);
      return;
    }
    if (name.startsWith("FT.")) {
      this.#report.skip(`${name} ${words[1]} in the AOF: only a running server provides search indexes`);
      return;
    }
    const db = this.#db;
    if (db >= limits.databasesMax && (name === "FLUSHALL" || name === "FLUSHDB")) {
      if (name === "FLUSHALL") this.#store.execute(0, words);
      return;
    }
    checkDatabase(db);
    let reply = this.#executeAsSource(name, words);
    if (name === "RESTORE" && isTooLarge(reply)) reply = await this.#restoreInParts(db, words);
    if (!(reply instanceof ReplyError)) return;
    const reason = `${name} in the AOF failed (${reply.message.replace(/^ERR /, "")})`;
    const keys = this.#store.keysOf(words);
    if (keys.length === 0) this.#report.skip(reason);
    for (const key of keys) this.#report.add(reason, db, key);
  }

  /** Executes a command as the server that has logged it would when it loads the AOF. */
  #executeAsSource(name: string, words: readonly Buffer[]): Reply {
    const db = this.#db;
    const execute = this.#store.execute.bind(this.#store, db);
    if (this.#isFromValkey && name.startsWith("JSON."))
      return replayValkeyJson(name, words, execute, (reason, key) => this.#report.add(reason, db, key));
    // The filters in the preamble are reported as not copied, so later commands must not create incomplete ones.
    if (this.#isFromValkey && name.startsWith("BF."))
      return new ReplyError("the Bloom filters of Valkey use another hash");
    return name === "XADD" || name === "XTRIM" ? replayStreamCommand(words, execute) : execute(words);
  }

  /** Executes a RESTORE in several writes, for a value that exceeds the per-command element limit. */
  async #restoreInParts(db: number, [, key, ttl, payload, ...options]: readonly Buffer[]): Promise<Reply> {
    const inFlight = new InFlightWrites();
    const writer = new KeyWriter(inFlight, this.#report);
    let problem = "";
    writer.setDestination({
      ask: this.#store.open(db),
      key: key!,
      deadline: 0,
      done: (text) => (problem = text),
    });
    try {
      decodeDump(payload!, 0, payload!.length, writer);
    } catch (error) {
      writer.abort(problemOf(error));
    }
    await inFlight.end();
    if (problem !== "") return new ReplyError(problem);
    const isAbsolute = options.some((option) => /^absttl$/i.test(String(option)));
    return Number(ttl) === 0
      ? null
      : this.#store.execute(db, [isAbsolute ? "PEXPIREAT" : "PEXPIRE", key!, ttl!]);
  }
}

/** Whether a command in an AOF changes no data: a Pub/Sub message, or Redis' replication traffic. */
function changesNoData(name: string): boolean {
  return name === "PING" || name === "REPLCONF" || commandNamed(name.toLowerCase())?.publishes !== undefined;
}

const loadLibrary: readonly Buffer[] = ["FUNCTION", "LOAD", "REPLACE"].map((word) => Buffer.from(word));

function nameOf([name]: readonly Buffer[]): string {
  return name!.toString("latin1", 0, 64).toUpperCase();
}

/** Whether a delimiter follows the RDB data, as in a base file that `redis-cli --rdb -` has written. */
async function hasDelimiter(file: ReadableFile, position: number): Promise<boolean> {
  const bytes = Buffer.alloc(delimiterBytes);
  await file.read(bytes, 0, delimiterBytes, position);
  return isDelimiterPrefix(bytes, 0, delimiterBytes);
}

/** Whether a file begins in the RDB format: with "REDIS" or "VALKEY". */
async function hasPreamble(file: ReadableFile): Promise<boolean> {
  const head = Buffer.alloc(6);
  await file.read(head, 0, head.length, 0);
  return /^(?:REDIS|VALKEY)/.test(head.toString("latin1"));
}
