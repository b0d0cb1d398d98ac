import type { Engine } from "../../../src/engine/engine.ts";
import {
  bytesOf,
  createdOf,
  deadlineOf,
  isEtcdKey,
  isRaw,
  keyLength,
  keyStart,
  modifiedOf,
  valueLength,
  versionOf,
} from "../../../src/engine/storage/memory/record.ts";
import { isChunked } from "../../../src/engine/storage/trees/head.ts";
import { openString, type StringReader } from "../../../src/engine/structures/strings/string-reader.ts";

/**
 * Describes an engine's state as text: one line for its revision and time, then one line per record, sorted.
 */
export function dump(engine: Engine): string[] {
  const lines: string[] = [];
  for (const [db, { arena }] of engine.keyspaces.entries()) {
    engine.keyspaces[db]!.walk(0, Number.POSITIVE_INFINITY, (handle) => {
      const start = keyStart(arena, handle);
      const keyEnd = start + keyLength(arena, handle);
      const bytes = bytesOf(arena, handle);
      const key = bytes.toString("latin1", start, keyEnd);
      const value = isChunked(arena, handle)
        ? describeChunks(openString(engine.keyspaces[db]!, handle))
        : bytes.toString("latin1", keyEnd, keyEnd + valueLength(arena, handle));
      const metadata = [deadlineOf, createdOf, modifiedOf, versionOf].map((of) => of(arena, handle));
      const mark = isRaw(arena, handle) ? "raw" : isEtcdKey(arena, handle) ? "etcd" : "";
      lines.push(`${db} ${key} ${metadata.join(" ")} ${mark} ${value}`);
    });
  }
  return [`revision ${engine.revision} time ${Math.max(0, engine.now)}`, ...lines.sort()];
}

/** Describes a chunked string by its contents. Its record holds a node handle, which differs between engines. */
function describeChunks(string: StringReader): string {
  let text = `${string.length} bytes`;
  for (let at = 0; at < string.length; at = string.end)
    if (string.seek(at)) text += ` ${at}:${string.segment.copy().toString("latin1")}`;
  return text;
}

/**
 * Describes the first line in which two dumps differ, truncated for readability. Returns undefined if they
 * are equal.
 */
export function firstDifference(found: readonly string[], expected: readonly string[]): string | undefined {
  const length = Math.max(found.length, expected.length);
  for (let i = 0; i < length; i++) {
    if (found[i] === expected[i]) continue;
    return `line ${i}: ${found[i]?.slice(0, 150)} instead of ${expected[i]?.slice(0, 150)}`;
  }
  return undefined;
}
