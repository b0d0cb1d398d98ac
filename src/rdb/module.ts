import { filterType, filterVersion, readFilter } from "./bloom/filter.ts";
import { readCbor } from "./document/cbor.ts";
import { JsonText, OversizedDocument } from "./document/json-text.ts";
import { readNodes } from "./document/nodes.ts";
import { type RdbInput, readText, type Steps, skipLongText } from "./input.ts";
import { enterPart, moduleId, partKinds, readModuleId, skipModuleParts } from "./module-parts.ts";
import type { Output } from "./output.ts";
import type { ValueSink } from "./value.ts";

/** The module type of JSON documents, in Redis and in Valkey. */
export const documentType = "ReJSON-RL";

/**
 * The encodings of a document. `indexedText` is JSON text followed by the name and path of a search index,
 * which kvorum ignores. RedisJSON 1 writes `nodes`, Redis 8.8 writes `cbor`, and all others write `text`.
 */
const versions = { nodes: 0, indexedText: 2, text: 3, cbor: 4 } as const;
const readableVersions: readonly number[] = Object.values(versions);
const writtenId = moduleId(documentType, versions.text);

/** Reads a module value. Passes a JSON document or a Bloom filter to the sink, and reports any other value as unknown. */
export function* readModuleValue(input: RdbInput, sink: ValueSink): Steps {
  const { name, version } = yield* readModuleId(input);
  const what = `a value of the module ${name}`;
  if (name === filterType && version === filterVersion && sink.filter !== undefined) {
    const filter = yield* readFilter(input);
    if (typeof filter === "string") {
      // RESTORE stops here with the reason. Skipping an oversized bitmap would call the payload corrupt.
      sink.unknown(filter);
      yield* skipModuleParts(input, what);
    } else {
      yield* enterPart(input, partKinds.end);
      sink.filter(filter);
    }
    return;
  }
  let unknown: string | undefined = what;
  if (name === documentType && sink.document !== undefined) {
    unknown = readableVersions.includes(version)
      ? yield* readDocument(input, version, sink)
      : `a JSON document in version ${version} of its format`;
  }
  yield* skipModuleParts(input, what);
  if (unknown !== undefined) sink.unknown(unknown);
}

/** Passes a document to the sink. If it is too large or too deep to decode, returns its description instead. */
function* readDocument(input: RdbInput, version: number, sink: ValueSink): Steps<string | undefined> {
  const { first } = input;
  const bytesMax = Math.min(input.stringBytesMax, input.textBytesMax);
  if (version !== versions.nodes) {
    yield* enterPart(input, partKinds.string);
    if (yield* skipLongText(input)) return `a JSON document of more than ${bytesMax} bytes`;
    yield* readText(input, first);
  }
  if (version === versions.nodes || version === versions.cbor) {
    const json = new JsonText(bytesMax, input.spend);
    try {
      if (version === versions.cbor) readCbor(first, json, (what) => input.refuse(what));
      else yield* readNodes(input, json);
    } catch (error) {
      if (error instanceof OversizedDocument) return error.message;
      throw error;
    }
    first.set(json.out.bytes, 0, json.out.end);
  }
  sink.document?.(first.bytes, first.from, first.to);
  return undefined;
}

/** Writes what precedes a document's JSON text, which is one RDB string. */
export function beginDocument(out: Output): void {
  out.raw(writtenId, 0, writtenId.length);
  out.length(partKinds.string);
}

/** Writes what follows a document's JSON text. */
export function endDocument(out: Output): void {
  out.length(partKinds.end);
}
