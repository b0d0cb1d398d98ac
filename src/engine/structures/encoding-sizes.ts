import { limits } from "../../base/limits.ts";
import { idempotencyRanges, noIdempotency } from "../../rdb/idempotency.ts";
import { nodeBytesMax, nodeEntriesMax } from "../../rdb/packed/stream-node.ts";

/**
 * The settings that determine the stored bytes of streams and HyperLogLogs. The default of a size in an
 * encoding is also its maximum, because the cost estimates of commands assume it.
 */
export const encodingSizeSettings: Readonly<Record<keyof EncodingSizes, SizeSetting>> = {
  streamNodeEntries: { name: "stream-node-max-entries", min: 1, max: nodeEntriesMax },
  streamNodeBytes: { name: "stream-node-max-bytes", min: 1, max: nodeBytesMax },
  sparseSketchBytes: { name: "hll-sparse-max-bytes", min: 0, max: limits.sparseSketchBytesMax },
  streamIdmpSeconds: {
    name: "stream-idmp-duration",
    ...idempotencyRanges.seconds,
    initial: noIdempotency.seconds,
  },
  streamIdmpIds: { name: "stream-idmp-maxsize", ...idempotencyRanges.idsMax, initial: noIdempotency.idsMax },
};

interface SizeSetting {
  readonly name: string;
  readonly min: number;
  readonly max: number;
  /** The default, if that is not `max`. */
  readonly initial?: number;
}

export type EncodingSizes = Readonly<
  Record<
    "streamNodeEntries" | "streamNodeBytes" | "sparseSketchBytes" | "streamIdmpSeconds" | "streamIdmpIds",
    number
  >
>;

export const encodingSizeKeys = Object.keys(encodingSizeSettings) as readonly (keyof EncodingSizes)[];

/** Parses the stored settings. One that is absent or invalid has its default value. */
export function readEncodingSizes(textOf: (name: string) => string | undefined): EncodingSizes {
  const entries = Object.entries(encodingSizeSettings).map(([key, { name, min, max, initial = max }]) => {
    const size = Number(textOf(name));
    return [key, Number.isInteger(size) && size >= min && size <= max ? size : initial];
  });
  return Object.fromEntries(entries);
}

export const defaultEncodingSizes: EncodingSizes = readEncodingSizes(() => undefined);
