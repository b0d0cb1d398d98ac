import { limits } from "../../base/limits.ts";
import { commandsById } from "../../engine/commands/index.ts";
import type { ReturnTarget } from "../../engine/executor/engine-command.ts";
import type { RemovalFilter } from "../../engine/state/returns/removal.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import { ReplyDecoder } from "../../protocol/reply-decoder.ts";
import type { CallArgument } from "../caller.ts";

/** An element as KVORUM RETURN takes it: its score or `revision-index`, and its value. */
export type PoppedElement = readonly [position: CallArgument, value: Buffer];

/** What a blocking command has popped, in that order. */
export interface Popped {
  readonly key: Buffer;
  readonly end: ReturnTarget;
  readonly elements: readonly PoppedElement[];
}

/** Whether a blocking command loses data unless its reply is delivered. BLMOVE does not. */
export function canGiveBack(waiting: Arguments): boolean {
  return typeof commandsById[commandOf(waiting).id]?.returnsTo === "function";
}

/** Reads the RESP2 reply of a blocking command that was executed at `revision`. Returns undefined if nothing is lost. */
export function readPopped(waiting: Arguments, reply: Buffer, revision: number): Popped | undefined {
  const returnsTo = commandsById[commandOf(waiting).id]?.returnsTo;
  if (typeof returnsTo !== "function") return undefined;
  const decoder = new ReplyDecoder("bytes");
  decoder.push(reply);
  decoder.next();
  if (!Array.isArray(decoder.value)) return undefined;
  const [key, ...rest] = (decoder.value as unknown[]).flat(2) as Buffer[];
  const end = returnsTo(waiting);
  const elements: PoppedElement[] = [];
  if (end === "scores") for (let i = 0; i < rest.length; i += 2) elements.push([rest[i + 1]!, rest[i]!]);
  else for (const [index, value] of rest.entries()) elements.push([`${revision}-${index}`, value]);
  return { key: key!, end, elements };
}

export function withoutDropped(elements: readonly PoppedElement[], filter: RemovalFilter): PoppedElement[] {
  return elements.filter(([, bytes]) => !filter.drops({ bytes, from: 0, to: bytes.length }));
}

/** Splits elements into parts that each fit into one command. */
export function partsOf(elements: readonly PoppedElement[]): PoppedElement[][] {
  const parts: PoppedElement[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const element of elements) {
    const { length } = element[1];
    bytes += length;
    if (bytes > limits.elementBytesAtOnce || parts.at(-1)!.length === limits.elementsAtOnce) {
      parts.push([]);
      bytes = length;
    }
    parts.at(-1)!.push(element);
  }
  return parts;
}
