import { KvorumError } from "../base/errors.ts";
import { ReplyError } from "../protocol/reply.ts";
import { decodeDump } from "../rdb/dump.ts";
import { documentType } from "../rdb/module.ts";
import type { ValueSink } from "../rdb/value.ts";
import { isUnsupported, type SendCommand } from "./cluster-keys.ts";
import { valid } from "./pages.ts";

/** Whether a key holds a JSON document. TYPE returns the name of the module type. */
export async function isDocument(ask: SendCommand, key: Buffer): Promise<boolean> {
  return String(await ask(["TYPE", key])) === documentType;
}

/** Returns the text of the document in a DUMP payload, or undefined if kvorum cannot decode one from it. */
export function documentIn(dump: Buffer): Buffer | undefined {
  let text: Buffer | undefined;
  const ignore = (): void => {};
  const sink: ValueSink = {
    ...{ begin: ignore, item: ignore, field: ignore, value: ignore, member: ignore, end: ignore },
    unknown: ignore,
    document: (bytes, from, to) => (text = bytes.subarray(from, to)),
  };
  try {
    decodeDump(dump, 0, dump.length, sink);
    return text;
  } catch (error) {
    if (error instanceof KvorumError) return undefined;
    throw error;
  }
}

/** Reads a document with JSON.GET and passes it to `sink`, unless the key has been deleted. */
export async function readDocument(ask: SendCommand, key: Buffer, sink: ValueSink): Promise<void> {
  const text = valid(await ask(["JSON.GET", key, "."]));
  if (Buffer.isBuffer(text)) giveDocument(text, sink);
}

export function giveDocument(text: Buffer, sink: ValueSink): void {
  if (sink.document === undefined) sink.unknown("a JSON document");
  else sink.document(text, 0, text.length);
}

/**
 * Returns the reason why a destination has rejected the RESTORE of a document with the error `message`. A
 * server without the JSON type reports only bad data.
 */
export async function documentProblem(ask: SendCommand, key: Buffer, message: string): Promise<string> {
  const reply = await ask(["JSON.TYPE", key]);
  if (!(reply instanceof ReplyError) || !isUnsupported(reply)) return message;
  return "the cluster has no JSON type: load the JSON module of Redis or Valkey";
}
