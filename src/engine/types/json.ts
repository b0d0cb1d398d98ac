import { limits } from "../../base/limits.ts";
import { documentHeadBytes, documentText, textBytesAt } from "../../json/document.ts";
import { endOf } from "../../json/node.ts";
import { isDocument } from "../../json/validate.ts";
import { beginDocument, endDocument } from "../../rdb/module.ts";
import type { Output } from "../../rdb/output.ts";
import { valueTypes } from "../../rdb/value.ts";
import { stepsPerFormattedByte } from "../costs.ts";
import { bytesOf, valueStart } from "../storage/memory/record.ts";
import { typedHeadBytes } from "../storage/trees/head.ts";
import { objectTypes } from "./digest.ts";
import { writeString } from "./string-encoder.ts";
import type { ValueType } from "./value-type.ts";

/** A JSON document: one record with a typed header, followed by the encoding of src/json. */
export const jsonType: ValueType = {
  name: "ReJSON-RL",
  contiguous: { isValid },
  tree: undefined,
  text: {
    stepsPerByte: stepsPerFormattedByte,
    length: (bytes, from) => textBytesAt(bytes, from + typedHeadBytes),
    format: textAt,
  },
  encoding: () => "raw",
  // Redis' digest covers only the type of a document. This one also covers the text, so that it detects changes.
  digest(digest, { arena }, handle) {
    const text = textAt(bytesOf(arena, handle), valueStart(arena, handle));
    digest.mixNumber(objectTypes.module);
    digest.mix(text, 0, text.length);
  },
  openRdb({ arena }, handle) {
    const [bytes, from] = [bytesOf(arena, handle), valueStart(arena, handle)];
    return {
      version: 9,
      write: (writer) => writeDocument(writer.beginEncoded(valueTypes.module), bytes, from),
    };
  },
};

/** Traversing a large document would block the event loop, so only its size is checked. Checksums cover the rest. */
function isValid(bytes: Buffer, from: number, to: number): boolean {
  const at = from + typedHeadBytes;
  return to - from > limits.copyBytesPerStep
    ? endOf(bytes, at + documentHeadBytes) === to
    : isDocument(bytes, at, to);
}

function textAt(bytes: Buffer, from: number, prefixBytes?: number): Buffer {
  return documentText(bytes, from + typedHeadBytes, prefixBytes);
}

function* writeDocument(out: Output, bytes: Buffer, from: number): Iterable<void> {
  const text = textAt(bytes, from);
  beginDocument(out);
  yield* writeString(out, text, 0, text.length);
  endDocument(out);
}
