import { emptied } from "../../base/emptied.ts";
import { limits } from "../../base/limits.ts";
import { copyToKeep } from "../../base/memory/allocations.ts";
import type { Watched } from "../../engine/executor/transaction.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { type MissingKeys, nameOf, type WatchedKey } from "../missing-keys.ts";

/**
 * The keys that a connection watches, each once, with its revision at the time of WATCH. WATCH is a read, so it can
 * fail in admission control, in the replica or in another shard. It counts as failed from `begin` until `add` succeeds.
 * The failure aborts the next transaction, unless a cluster client repeats the WATCH at another member.
 */
export class Watches {
  /** The total length of the watched keys. */
  bytes = 0;
  /** Whether the last WATCH is not in force. */
  isLastMissing = false;
  /** Called after `clear` has removed keys. */
  onClear: (() => void) | undefined;
  /** Whether the last WATCH was redirected in an earlier pipeline, and so no longer counts as failed. */
  wasRedirected = false;
  #isEarlierMissing = false;
  /** Where a cluster client repeats a failed WATCH by itself. It is "nowhere" after an error such as NOPERM. */
  #retry: "anywhere" | "elsewhere" | "nowhere" = "anywhere";
  /** The watched keys, indexed by the database number and the key, joined with a space. */
  #keys: Map<string, WatchedKey> = new Map();
  /** Where the keys that did not exist are registered, if there are any. */
  #missingKeys: MissingKeys | undefined;

  /** Estimated memory use: each key is stored twice, plus a few objects. */
  get heldBytes(): number {
    return 2 * this.bytes + this.#keys.size * (watchedBytes + (this.#missingKeys ? missingBytes : 0));
  }

  get size(): number {
    return this.#keys.size;
  }

  get all(): readonly Watched[] {
    return [...this.#keys.values()];
  }

  /** Returns a name for each watched key, which includes its database. */
  names(): Iterable<string> {
    return this.#keys.keys();
  }

  /** Whether a key was missing at WATCH, and this member has not seen it since. */
  get hasMissingKey(): boolean {
    for (const { revision } of this.#keys.values()) if (revision === 0) return true;
    return false;
  }

  /** Whether every WATCH since the last `clear` is in force. Repeating one does not cover the changes in between. */
  get isComplete(): boolean {
    return !this.isLastMissing && !this.#isEarlierMissing;
  }

  /** Whether a WATCH was redirected, and nothing else ties the client's next transaction to this connection. */
  get isRedirected(): boolean {
    return this.#retry === "elsewhere" && this.#keys.size === 0;
  }

  get(db: number, key: Buffer): Watched | undefined {
    return this.#keys.get(nameOf(db, key));
  }

  /** Records that the client has sent WATCH. The previous one must have been answered. */
  begin(): void {
    this.#isEarlierMissing ||= this.isLastMissing;
    this.isLastMissing = true;
    this.wasRedirected = false;
    if (this.#retry === "elsewhere") this.#retry = "anywhere";
  }

  /** Records that a cluster client would repeat a failed WATCH at another member. No WATCH may be outstanding. */
  redirect(): void {
    if (!this.isComplete && this.#retry === "anywhere") this.#retry = "elsewhere";
  }

  /** Called when a pipeline has ended and its replies are sent. The client repeats a redirected WATCH at another member. */
  endPipeline(): void {
    if (!this.isRedirected) return;
    this.clear();
    this.wasRedirected = true;
  }

  /** Records that WATCH has got an error that no client retries by itself. */
  reject(): void {
    this.#retry = "nowhere";
  }

  /** Reverts `begin` for a command that has to wait, and is decoded again later. */
  postpone(): void {
    this.isLastMissing = false;
  }

  /**
   * Watches all keys of a WATCH command, or none if they exceed a limit. Returns the error for that, "" if there is none.
   * Skips keys over the length limit: no such key can exist, so it cannot change either.
   * `revisionAt` returns the revision of the key in an argument.
   * `missingKeys` is absent if WATCH was forwarded, because the receiver then watches the missing keys.
   */
  add(
    db: number,
    args: Arguments,
    revisionAt: (index: number) => number,
    keysMax: number = limits.watchedKeysMax,
    missingKeys?: MissingKeys,
  ): string {
    const added: Map<string, number> = new Map();
    let { bytes } = this;
    for (let i = 1; i < args.count; i++) {
      if (args.lengthOf(i) > limits.keyBytesMax) continue;
      const name = `${db} ${args.text(i)}`;
      if (this.#keys.has(name) || added.has(name)) continue;
      added.set(name, i);
      bytes += args.lengthOf(i);
      if (this.#keys.size + added.size <= keysMax && bytes <= limits.watchedBytesMax) continue;
      this.reject();
      return this.#keys.size + added.size > keysMax
        ? `TOO_LARGE a connection may watch ${keysMax} keys`
        : `TOO_LARGE watched keys exceed the limit of ${limits.watchedBytesMax} bytes`;
    }
    for (const [name, i] of added) {
      const key = copyToKeep(args.bytes.subarray(args.start[i], args.end[i]));
      const watched = { db, key, revision: revisionAt(i) };
      this.#keys.set(name, watched);
      if (watched.revision !== 0 || missingKeys === undefined) continue;
      missingKeys.add(watched, name);
      this.#missingKeys = missingKeys;
    }
    this.bytes = bytes;
    this.isLastMissing = false;
    return "";
  }

  /** Watches a key with the revision that WATCH saw at another member. */
  restore(watched: Watched): void {
    this.#keys.set(nameOf(watched.db, watched.key), watched);
    this.bytes += watched.key.length;
  }

  clear(): void {
    this.isLastMissing = false;
    this.#isEarlierMissing = false;
    this.#retry = "anywhere";
    this.wasRedirected = false;
    if (this.#keys.size === 0) return;
    if (this.#missingKeys !== undefined)
      for (const watched of this.#keys.values()) this.#missingKeys.delete(watched);
    this.#missingKeys = undefined;
    this.#keys = emptied(this.#keys);
    this.bytes = 0;
    this.onClear?.();
  }
}

const watchedBytes = 320;
/** The entry of a key in `MissingKeys`. */
const missingBytes = 220;
