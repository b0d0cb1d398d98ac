import { parseInt64 } from "../../base/int64.ts";
import { valueTypes } from "../../rdb/value.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { bytesOf, isRaw, valueLength, valueStart } from "../storage/memory/record.ts";
import { countOf } from "../storage/trees/head.ts";
import { chunkNodeBytes, openString, StringReader } from "../structures/strings/string-reader.ts";
import { type Digest, objectTypes } from "./digest.ts";
import { writeChunked, writeString } from "./string-encoder.ts";
import type { ValueType } from "./value-type.ts";

/** A string in one record. It is the only value without a header. */
export const stringType: ValueType = {
  name: "string",
  contiguous: { isValid: () => true },
  tree: undefined,
  text: "stored",
  encoding({ arena }, handle) {
    if (isRaw(arena, handle)) return "raw";
    const size = valueLength(arena, handle);
    const start = valueStart(arena, handle);
    if (parseInt64(bytesOf(arena, handle), start, start + size) !== undefined) return "int";
    return size <= embeddedBytesMax ? "embstr" : "raw";
  },
  digest: digestString,
  openRdb({ arena }, handle) {
    const bytes = bytesOf(arena, handle);
    const from = valueStart(arena, handle);
    const to = from + valueLength(arena, handle);
    return {
      version: 9,
      write: (writer) => writeString(writer.beginEncoded(valueTypes.string), bytes, from, to),
    };
  },
};

/** A large string that has been edited (structures/strings). */
export const chunkedStringType: ValueType = {
  name: "string",
  contiguous: undefined,
  tree: { nodeBytes: ({ arena }, handle) => countOf(arena, handle) * chunkNodeBytes },
  // `KeyVersion` reads one that would fit into a record as an ordinary string.
  text: "none",
  encoding: () => "raw",
  digest: digestString,
  openRdb(keyspace, handle) {
    const string = new StringReader().open(keyspace, handle);
    return { version: 9, write: (writer) => writeChunked(writer.beginEncoded(valueTypes.string), string) };
  },
};

function digestString(digest: Digest, keyspace: Keyspace, handle: number): void {
  digest.mixNumber(objectTypes.string);
  digest.mixString(openString(keyspace, handle));
}

/** The longest value for which Redis replies with the encoding "embstr". */
const embeddedBytesMax = 44;
