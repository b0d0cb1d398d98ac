import { KvorumError } from "../../base/errors.ts";
import { filterType } from "../../rdb/bloom/filter.ts";
import { type EncodedSink, indexField, type KeyMetadata, omittedField } from "../../rdb/file.ts";
import type { RdbInput, Steps } from "../../rdb/input.ts";
import { readStream } from "../../rdb/read-stream.ts";
import { readValue } from "../../rdb/read-value.ts";
import { type StreamState, valueTypes } from "../../rdb/value.ts";
import { redis7Version, valkeyVersion } from "../../rdb/version.ts";
import { RdbWriter } from "../../rdb/write-file.ts";
import type { ValueWriter } from "../../rdb/write-value.ts";
import { allLayouts, copyModuleValue, copyValue, plainLayouts } from "./copy-value.ts";

/** The server that will load an exported file. The two have different encodings for hash field TTLs. */
export type ServerKind = "redis" | "valkey";

/** Merges the RDB files of shards into one. It converts only the values that the server could not load as they are. */
export class ExportSink implements EncodedSink {
  keys = 0;
  /** The databases that have keys. */
  readonly databases: Set<number> = new Set();
  hasDocuments = false;
  hasFilters = false;
  /** Whether stream entries released by XNACK were assigned to a consumer, because Valkey lacks XNACK. */
  hasAssignedReleased = false;
  /** The number of streams whose idempotent IDs are omitted, because the file is for Valkey. */
  streamsWithoutIds = 0;
  /** The number of search indexes. */
  indexes = 0;
  /** Descriptions of what the members have omitted from their files. */
  readonly omitted: string[] = [];
  readonly #server: ServerKind;
  readonly #hasFieldTtls: boolean;
  /** The fields that describe search indexes. They precede the keys, and only a cluster without shards has any. */
  readonly #auxFields: [name: string, value: string][] = [];
  /** Every shard has the function libraries, so they are taken only from the first file. */
  readonly #libraries: Buffer[] = [];
  #writer: RdbWriter | undefined;
  #value!: ValueWriter;

  constructor(server: ServerKind, hasFieldTtls: boolean) {
    this.#server = server;
    this.#hasFieldTtls = hasFieldTtls;
  }

  /** The oldest RDB version that can hold the data. */
  get version(): 9 | 10 | typeof redis7Version | typeof valkeyVersion {
    if (this.#hasFieldTtls) return this.#server === "valkey" ? valkeyVersion : redis7Version;
    return this.#libraries.length > 0 ? 10 : 9;
  }

  /** Returns the output, and begins it with the libraries that have arrived. Later ones are ignored. */
  open(): RdbWriter {
    if (this.#writer !== undefined) return this.#writer;
    this.#writer = new RdbWriter(this.version, { "redis-bits": "64" });
    for (const [name, value] of this.#auxFields.splice(0)) this.#writer.aux(name, value);
    for (const code of this.#libraries) this.#writer.library(code);
    return this.#writer;
  }

  library(bytes: Buffer, from: number, to: number): void {
    if (this.#writer === undefined) this.#libraries.push(Buffer.from(bytes.subarray(from, to)));
  }

  key({ db, deadline }: Readonly<KeyMetadata>, bytes: Buffer, from: number, to: number): void {
    this.keys++;
    this.databases.add(db);
    this.#value = this.open().key(db, deadline, bytes, from, to);
  }

  readValue(input: RdbInput, type: number): Steps<unknown> {
    if (type === valueTypes.module) return this.#copyModuleValue(input);
    if (type === valueTypes.expiringHash && !this.#hasFieldTtls)
      throw new KvorumError("ERR", "a new hash field TTL needs a later RDB version: run the command again");
    if (this.#server === "valkey" && type === valueTypes.expiringHash)
      return readValue(input, type, this.#value);
    if (this.#server === "valkey" && type === valueTypes.stream5) return this.#convertStream(input, type);
    const layout = (this.#hasFieldTtls ? allLayouts : plainLayouts).get(type);
    if (layout === undefined) return readValue(input, type, this.#value);
    return copyValue(input, layout, this.#value.beginEncoded(type));
  }

  aux(name: string, value: string): void {
    if (name === indexField) this.indexes++;
    else if (name === omittedField) this.omitted.push(`${value}: upgrade the cluster first`);
    else return;
    this.#auxFields.push([name, value]);
  }

  skipped(): void {}

  *#copyModuleValue(input: RdbInput): Steps {
    // The key is still in `input.first`, but only until more input arrives.
    const key = input.first.toString();
    const name = yield* copyModuleValue(input, this.#value.beginEncoded(valueTypes.module));
    if (name !== filterType) this.hasDocuments = true;
    else if (this.#server === "redis") this.hasFilters = true;
    else
      throw new KvorumError(
        "ERR",
        `${key} is a Bloom filter, which Valkey cannot load: delete it, or export for Redis`,
      );
  }

  #convertStream(input: RdbInput, type: number): Steps {
    const stream = this.#value.stream();
    return readStream(input, type, {
      entry: (entry) => stream.entry(entry),
      end: (state) => stream.end(this.#forValkey(state)),
    });
  }

  /**
   * Removes the idempotent IDs, and assigns the pending entries that XNACK has released to a consumer with an empty name.
   * Their delivery time of 0 lets other consumers claim them.
   */
  #forValkey(state: StreamState): StreamState {
    if (state.idempotency?.ids.length) this.streamsWithoutIds++;
    const groups = state.groups.map((group) => {
      if (group.released.length === 0) return group;
      this.hasAssignedReleased = true;
      const unnamed = group.consumers.find(({ name }) => name.length === 0);
      const pending = group.released.concat(unnamed?.pending ?? []).sort((a, b) => a.id.compare(b.id));
      const owner = { name: Buffer.alloc(0), seenAt: 0, activeAt: -1, ...unnamed, pending };
      return {
        ...group,
        released: [],
        consumers: [owner, ...group.consumers.filter((each) => each !== unnamed)],
      };
    });
    return { ...state, groups, idempotency: undefined };
  }
}
