import type { FollowLine, Value } from "../../src/http/api.ts";
import { Failure, failureOf, follow, isError } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { typeLabel } from "../keys/types.tsx";
import { type Bytes, bytesOf } from "../parts/bytes.ts";
import { Signal } from "../parts/signal.ts";
import { fields, items, shown } from "../parts/text.ts";

/** A change of a key, or a gap: changes that the server no longer has. */
export interface Change {
  readonly id: number;
  /** When the page received it. Unless `isLive` is set, it happened at an unknown time before. */
  readonly receivedMs: number;
  readonly isLive: boolean;
  /** For a gap, the last revision that is missing, if that is known. */
  readonly revision: number | undefined;
  /** Undefined for a gap. */
  readonly key: Bytes | undefined;
  readonly what: string;
  /** The start of the value, or the explanation of a gap. */
  readonly value: string;
}

const keptChanges = 200;
const keptGaps = 20;
const retryDelayMs = 500;

/** The latest changes of the keys with a prefix. It resumes after a pause or a failure, and records what it has missed. */
export class ChangeFeed extends Signal {
  /** Newest first. A gap remains when the changes around it are dropped. */
  rows: readonly Change[] = [];
  /** The number of changes that have been dropped from `rows`. */
  dropped = 0;
  isFollowing = false;
  error: unknown;
  readonly #db: number;
  readonly #watch: readonly string[];
  /** The revision up to which all changes have been received. Undefined until the watch has started. */
  #revision: number | undefined;
  /** The revision of the store when the watch was last started. Later changes arrive as they happen. */
  #liveAfter = 0;
  #lastId = 0;

  constructor(db: number, prefix: string) {
    super();
    this.#db = db;
    this.#watch = ["WATCHKEYS", "PREFIX", prefix];
  }

  get hasStarted(): boolean {
    return this.#revision !== undefined;
  }

  /** Receives changes until `signal` aborts. Does not reject. */
  async run(signal: AbortSignal): Promise<void> {
    this.isFollowing = false;
    this.changed();
    while (!signal.aborted) {
      try {
        this.#liveAfter = await this.#currentRevision(signal);
        this.#revision ??= this.#liveAfter;
        await this.#follow(["SINCE", `${this.#revision}`], signal, (line) => this.#receive(line));
      } catch (error) {
        if (signal.aborted) return;
        if (error instanceof Failure && error.message.startsWith("COMPACTED ")) this.#skipGap(error.message);
        else this.error = error;
        this.isFollowing = false;
        this.changed();
        if (error instanceof Failure && error.needsLogin) return;
        await new Promise((resolve) => setTimeout(resolve, retryDelayMs));
      }
    }
  }

  /** Starts a watch only for the revision in its reply, which needs no other permission. */
  #currentRevision(signal: AbortSignal): Promise<number> {
    const answered = new AbortController();
    return new Promise((resolve, reject) => {
      this.#follow([], AbortSignal.any([signal, answered.signal]), (line) => {
        if ("reply" in line) resolve(Number(fields(line.reply).revision));
        answered.abort();
      }).catch(reject);
    });
  }

  /** Rejects when the watch has failed or ended, and closes its connection. */
  async #follow(
    options: readonly string[],
    signal: AbortSignal,
    onLine: (line: FollowLine) => void,
  ): Promise<never> {
    const ended = new AbortController();
    await follow(
      cluster.base,
      this.#db,
      [...this.#watch, ...options],
      AbortSignal.any([signal, ended.signal]),
      (line) => {
        if ("reply" in line && isError(line.reply)) throw failureOf(line.reply);
        if ("push" in line && line.push[0] === "unwatchkeys") throw failureOf({ error: shown(line.push[2]) });
        onLine(line);
      },
    ).finally(() => ended.abort());
    throw new Failure("The member has closed the connection.");
  }

  #receive(line: FollowLine): void {
    this.isFollowing = true;
    this.error = undefined;
    if ("push" in line) {
      const [, , upTo, list] = line.push;
      const changes = items(list);
      this.#revision = Number(upTo);
      this.dropped += Math.max(0, changes.length - keptChanges);
      this.#add(changes.slice(-keptChanges).map(changeOf));
    }
    this.changed();
  }

  /** Records a gap, and continues with the oldest change that the server has. */
  #skipGap(error: string): void {
    const last = /discarded, up to (\d+)/.exec(error)?.[1];
    this.#revision = last === undefined ? undefined : Number(last);
    const value =
      last === undefined
        ? "The data was replaced, so any key may have changed."
        : "Any key may have changed. The server has discarded this part of its history, as it does for a large FLUSHDB, for SWAPDB, or when the history is full.";
    this.#add([{ revision: this.#revision, key: undefined, what: "unknown", value }]);
  }

  #add(changes: readonly Content[]): void {
    const added = changes.map((change) => ({
      ...{ ...change, id: ++this.#lastId, receivedMs: Date.now() },
      isLive: change.key !== undefined && change.revision! > this.#liveAfter,
    }));
    let [keys, gaps] = [0, 0];
    this.rows = [...added.reverse(), ...this.rows].filter(({ key }) =>
      key === undefined ? ++gaps <= keptGaps : ++keys <= keptChanges,
    );
    this.dropped += Math.max(0, keys - keptChanges);
  }
}

type Content = Pick<Change, "revision" | "key" | "what" | "value">;

function changeOf(change: Value): Content {
  const [revision, key = null, now = null, before = null] = items(change);
  const [type, value = null] = items(now);
  const what =
    now === null ? "deleted" : `${before === null ? "created" : "updated"}, ${typeLabel(shown(type!))}`;
  return { revision: Number(revision), key: bytesOf(key), what, value: shown(value).slice(0, 500) };
}
