import { limits } from "../base/limits.ts";
import { Meter } from "../base/meter.ts";
import { documentHeadBytes, textBytesAt } from "./document.ts";
import {
  countOf,
  endOf,
  formAt,
  forms,
  headerBytesOf,
  isContainer,
  payloadOf,
  tags,
  typeAt,
} from "./node.ts";
import { textBytesOf } from "./print.ts";

/** Whether bytes[from, to) are a document with valid headers and sizes, so that it can be traversed. Text is not examined. */
export function isDocument(bytes: Buffer, from: number, to: number): boolean {
  const root = from + documentHeadBytes;
  const meter = new Meter();
  if (root >= to || endOf(bytes, root) !== to || !isNode(bytes, root, 0, meter)) return false;
  return textBytesAt(bytes, from) === textBytesOf(bytes, root, to, meter) - 1;
}

function isNode(bytes: Buffer, at: number, depth: number, meter: Meter): boolean {
  const tag = bytes[at]!;
  if (tag < tags.short) return tag <= tags.true && tag !== tags.integer && tag !== tags.double;
  const form = formAt(bytes, at);
  const from = payloadOf(bytes, at);
  const to = endOf(bytes, at);
  if (tag - form !== tags.short && tag - form !== tags.long) return false;
  if (to < from || from - at !== headerBytesOf(form, to - from)) return false;
  if (!isContainer(bytes, at)) return true;
  if (depth === limits.jsonDepthMax) return false;
  const nodesPerItem = form === forms.object ? 2 : 1;
  let nodes = 0;
  for (let child = from; child < to; child = endOf(bytes, child), nodes++) {
    if (form === forms.object && nodes % 2 === 0 && typeAt(bytes, child) !== "string") return false;
    if (!(endOf(bytes, child) <= to && isNode(bytes, child, depth + 1, meter))) return false;
  }
  return nodes === nodesPerItem * countOf(bytes, at, meter);
}
