import { isRead } from "../../client/api/call.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { SendCommand } from "../cluster-keys.ts";
import { valid } from "../pages.ts";
import { StagingKey } from "../staging-key.ts";

/** Changes a key with several commands that take effect together. They are applied to a copy, which the first write makes. */
export class StagedEdit {
  readonly #destination: SendCommand;
  readonly #key: Buffer;
  readonly #staging: StagingKey;
  /** The creation of the staging key. Undefined before the first write and after the commit. */
  #created: Promise<Reply> | undefined;

  constructor(destination: SendCommand, key: Buffer) {
    this.#destination = destination;
    this.#key = key;
    this.#staging = new StagingKey(destination, key);
  }

  /** Sends a command. Its key argument must be the Buffer that the constructor has received. */
  readonly ask: SendCommand = async (words) => {
    if (this.#created === undefined && isRead(words)) return this.#destination(words);
    const { name } = this.#staging;
    this.#created ??= this.#staging.create(["COPY", this.#key, name]);
    valid(await this.#created);
    return this.#staging.send(words.map((word) => (word === this.#key ? name : word)));
  };

  /** Starts with an empty collection instead of a copy. */
  async startEmpty(kind: "hash" | "set" | "zset"): Promise<void> {
    this.#created = this.#staging.createCollection(kind);
    valid(await this.#created);
  }

  /** Replaces the key and sets its expiry time, or 0 for none. Resolves with false if there was no write. */
  async commit(deadline: number): Promise<boolean> {
    if (this.#created === undefined) return false;
    valid(await this.#staging.commit(deadline));
    this.#created = undefined;
    return true;
  }

  /** Discards the changes that were not committed. */
  async close(): Promise<void> {
    if (this.#created !== undefined) await this.#staging.discard();
  }
}
