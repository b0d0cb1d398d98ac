import {
  type Draws,
  drawHash,
  drawHashValue,
  drawJson,
  drawJsonElement,
  drawJsonValue,
  fieldNames,
  isOneIn,
  several,
  type Words,
} from "./random-documents.ts";

/** The prefixes for indexes. They overlap, and some keys have none of them. */
export const prefixes: Words = ["doc:", "doc:a", "doc:b", "item:"];

export interface WriteOptions {
  /** The number of keys of each prefix. */
  readonly keysPerPrefix: number;
  /** The longest TTL of a key or field. */
  readonly ttlMsMax: number;
  /** Another database, to and from which keys are copied or moved. */
  readonly otherDb: number;
  /** The length of a field that only makes a document large. */
  readonly paddingBytes: number;
}

/** Generates the commands that change single documents. Even keys are usually hashes, and odd ones JSON. */
export class WriteSource {
  readonly #random: Draws;
  readonly #options: WriteOptions;

  constructor(random: Draws, options: WriteOptions) {
    this.#random = random;
    this.#options = options;
  }

  /** Returns a key that usually has this type, or any key. */
  key(type?: "HASH" | "JSON"): string {
    const random = this.#random;
    const parity = type === undefined || isOneIn(random, 10) ? random.below(2) : Number(type === "JSON");
    const number = 2 * random.below(this.#options.keysPerPrefix / 2) + parity;
    return `${random.pick(["doc:a", "doc:a", "doc:b", "item:", "other:"])}${number}`;
  }

  /** Returns a command that creates or replaces a document. */
  create(): Words {
    const random = this.#random;
    if (isOneIn(random, 2)) return ["HSET", this.key("HASH"), ...drawHash(random)];
    return ["JSON.SET", this.key("JSON"), "$", drawJson(random)];
  }

  draw(): Words {
    const random = this.#random;
    if (isOneIn(random, 3)) return this.create();
    return random.pick([this.#onHash, this.#onJson, this.#onKey]).call(this);
  }

  #onHash(): Words {
    const random = this.#random;
    const [key, name] = [this.key("HASH"), random.pick(fieldNames)];
    const names = several(random, 1, 9, () => random.pick(fieldNames));
    const fields = ["FIELDS", String(names.length), ...names];
    const value = drawHashValue(random, name);
    return random.pick([
      ["HSET", key, name, value],
      ["HSETNX", key, name, value],
      ["HSET", key, "padding", this.#padding, "more", this.#padding],
      ["HDEL", key, ...names, "padding", "more"],
      ["HINCRBY", key, "stock", "1"],
      ["HINCRBYFLOAT", key, "price", "0.5"],
      ["HGETDEL", key, ...fields],
      ["HPEXPIRE", key, this.#ttl(), ...fields],
      ["HPEXPIRE", key, this.#ttl(), "FIELDS", String(fieldNames.length), ...fieldNames],
      ["HGETEX", key, "PX", this.#ttl(), ...fields],
      ["HSETEX", key, "PX", this.#ttl(), "FIELDS", "1", name, value],
      ["HPERSIST", key, ...fields],
    ]);
  }

  #onJson(): Words {
    const random = this.#random;
    const [key, name] = [this.key("JSON"), random.pick(fieldNames)];
    const [path, value] = [`$.${name}`, drawJsonValue(random, name)];
    return random.pick([
      ["JSON.SET", key, path, value],
      ["JSON.SET", key, "$.padding", `"${this.#padding}"`],
      ["JSON.MERGE", key, "$", `{"${name}":${value}}`],
      ["JSON.MSET", key, "$", drawJson(random), this.key("JSON"), "$", drawJson(random)],
      ["JSON.DEL", key, random.pick([path, path, "$"])],
      ["JSON.NUMINCRBY", key, "$.stock", "1"],
      ["JSON.STRAPPEND", key, "$.title", '" foxes"'],
      ["JSON.ARRAPPEND", key, path, drawJsonElement(random, name)],
      ["JSON.ARRPOP", key, "$.*"],
      ["JSON.CLEAR", key, path],
    ]);
  }

  #onKey(): Words {
    const key = this.key();
    const db = String(this.#options.otherDb);
    return this.#random.pick([
      ["DEL", key],
      ["UNLINK", key, this.key()],
      ["SET", key, "text", "PX", this.#ttl()],
      ["RENAME", key, this.key()],
      ["RENAME", key, this.key()],
      ["RENAMENX", key, this.key()],
      ["COPY", key, this.key(), "REPLACE"],
      ["COPY", key, this.key(), "DB", db, "REPLACE"],
      ["MOVE", key, db],
      ["SORT", "absent", "STORE", key],
      ["PEXPIRE", key, this.#ttl()],
      ["PEXPIRE", key, this.#ttl()],
      ["PEXPIRE", key, "0"],
      ["PERSIST", key],
    ]);
  }

  get #padding(): string {
    return "-".repeat(this.#options.paddingBytes);
  }

  #ttl(): string {
    return String(1 + this.#random.below(this.#options.ttlMsMax));
  }
}
