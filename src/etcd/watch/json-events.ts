import type { PartEncoder } from "../../watches/contract.ts";
import { decode } from "../messages/codec.ts";
import { toJson } from "../messages/json.ts";

/**
 * Returns an encoder that converts the events of a large revision to JSON, given one that encodes them as
 * fields of WatchResponse. Each resulting part is a list of events, with a comma before each.
 */
export function jsonEncoderOf(encode: PartEncoder): PartEncoder {
  return (changes) =>
    encode(changes).map((part) => {
      const { events } = decode("WatchResponse", part, 0, part.length);
      return Buffer.from(events.map((event) => `,${toJson("Event", event)}`).join(""), "latin1");
    });
}

/** Returns the line of one WatchResponse. `frame` has its other fields, and `events` come from `jsonEncoderOf`. */
export function watchLineOf(frame: Buffer, [first, ...rest]: readonly Buffer[]): Buffer[] {
  const fields = toJson("WatchResponse", decode("WatchResponse", frame, prefixBytes, frame.length));
  return [Buffer.from(`{"result":${fields.slice(0, -1)},"events":[`), first!.subarray(1), ...rest, lineEnd];
}

/** The length of the gRPC message prefix. */
const prefixBytes = 5;
const lineEnd: Buffer = Buffer.from("]}}\n");
