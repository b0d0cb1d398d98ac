import { noteAllocation } from "../../base/memory/allocations.ts";
import { decode } from "../messages/codec.ts";
import { toJson } from "../messages/json.ts";

/** Converts events that are encoded as fields of WatchResponse to JSON, with a comma before each. */
export function jsonEventsOf(part: Buffer): Buffer {
  const { events } = decode("WatchResponse", part, 0, part.length);
  const text = events.map((event) => `,${toJson("Event", event)}`).join("");
  noteAllocation(2 * text.length);
  return Buffer.from(text, "latin1");
}

/** Returns the line of one WatchResponse. `frame` has its other fields, and `events` come from `jsonEventsOf`. */
export function watchLineOf(frame: Buffer, [first, ...rest]: readonly Buffer[]): Buffer[] {
  const fields = toJson("WatchResponse", decode("WatchResponse", frame, prefixBytes, frame.length));
  return [Buffer.from(`{"result":${fields.slice(0, -1)},"events":[`), first!.subarray(1), ...rest, lineEnd];
}

/** The length of the gRPC message prefix. */
const prefixBytes = 5;
const lineEnd: Buffer = Buffer.from("]}}\n");
