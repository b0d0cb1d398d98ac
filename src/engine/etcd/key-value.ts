import type { ProtobufWriter } from "../../base/protobuf.ts";
import { viewOf } from "../../base/words.ts";
import type { KeyVersion } from "../state/history/key-version.ts";
import type { Span } from "../storage/trees/item.ts";
import { compacted } from "./fault.ts";

/**
 * Writes a key as etcd's KeyValue message. The value of a collection is its type name, since etcd clients
 * cannot read its elements. Throws EtcdFault if the history lacks the value.
 */
export function writeKeyValue(
  writer: ProtobufWriter,
  field: number,
  key: Span,
  version: KeyVersion,
  keysOnly: boolean = false,
): void {
  if (version.isValueOmitted && !keysOnly) throw compacted();
  const { value, lease } = version;
  const begin = writer.begin(field);
  writer.bytes(1, key.bytes, key.from, key.to);
  writer.number(2, version.created);
  writer.number(3, version.modified);
  writer.number(4, version.version);
  if (!keysOnly) {
    if (version.hasText) writer.bytes(5, value.bytes, value.from, value.to);
    else writer.text(5, `(${version.typeName})`);
  }
  if (lease !== undefined) writer.int64(6, viewOf(lease).getInt32(0), viewOf(lease).getInt32(4));
  writer.end(begin);
}

/** Memory overhead in bytes per key during sorting. Also an upper bound for its overhead in a response. */
export const keyOverheadBytes = 200;
