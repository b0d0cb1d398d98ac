import { int64Max } from "../../../base/int64.ts";
import type { Meter } from "../../../base/meter.ts";
import { stepsPerConversion } from "../../../json/costs.ts";
import { countOf, endOf, payloadOf, tags, typeAt } from "../../../json/node.ts";
import { numberAt } from "../../../json/numbers.ts";
import type { Execution } from "../../executor/execution.ts";
import { replyInteger } from "../shared/reply.ts";
import type { Workspace } from "./execute.ts";

/** Replies with the contents of `w.text`, and empties it. */
export function replyText({ out }: Execution, w: Workspace): void {
  w.countReply(w.text.length);
  out.bulk(w.text.bytes, 0, w.text.length);
  w.text.length = 0;
}

/** Replies with the JSON text of a node. */
export function replyJson(x: Execution, w: Workspace, bytes: Buffer, at: number): void {
  w.text.value(bytes, at);
  replyText(x, w);
}

/** Replies with the bytes of a string node. */
export function replyString({ out }: Execution, w: Workspace, bytes: Buffer, at: number): void {
  w.countReply(endOf(bytes, at) - at);
  out.bulk(bytes, payloadOf(bytes, at), endOf(bytes, at));
}

/** Replies with a number node as a RESP integer, big number or double. */
export function replyNumber(x: Execution, bytes: Buffer, at: number, meter: Meter): void {
  const value = numberAt(bytes, at, meter);
  if (typeAt(bytes, at) === "number") {
    meter.spend(stepsPerConversion);
    x.out.double(Number(value));
  } else if (typeof value === "bigint" && value > int64Max) x.out.bigNumber(String(value));
  else replyInteger(x, value);
}

/** Replies with a node as JSON.RESP does: an array or object is a RESP array that begins with its opening bracket. */
export function replyResp(x: Execution, w: Workspace, bytes: Buffer, at: number): void {
  const { out } = x;
  const type = typeAt(bytes, at);
  if (type === "string") replyString(x, w, bytes, at);
  else {
    w.countReply(0);
    if (type === "integer" || type === "number") replyNumber(x, bytes, at, w.meter);
    else if (type === "null") out.null();
    else if (type === "boolean") out.simple(bytes[at] === tags.true ? "true" : "false");
    else {
      out.array(1 + countOf(bytes, at, w.meter) * (type === "object" ? 2 : 1));
      out.simple(type === "object" ? "{" : "[");
      for (let child = payloadOf(bytes, at), end = endOf(bytes, at); child < end; child = endOf(bytes, child))
        replyResp(x, w, bytes, child);
    }
  }
}
