import { limits } from "../../base/limits.ts";
import { nodeBytesMax, nodeEntriesMax } from "../../rdb/packed/stream-node.ts";

/**
 * The settings that determine the stored bytes of streams and HyperLogLogs. Each default is also the maximum,
 * because the cost estimates of commands assume it.
 */
export const encodingSizeSettings: Readonly<Record<keyof EncodingSizes, SizeSetting>> = {
  streamNodeEntries: { name: "stream-node-max-entries", min: 1, max: nodeEntriesMax },
  streamNodeBytes: { name: "stream-node-max-bytes", min: 1, max: nodeBytesMax },
  sparseSketchBytes: { name: "hll-sparse-max-bytes", min: 0, max: limits.sparseSketchBytesMax },
};

interface SizeSetting {
  readonly name: string;
  readonly min: number;
  readonly max: number;
}

export type EncodingSizes = Readonly<
  Record<"streamNodeEntries" | "streamNodeBytes" | "sparseSketchBytes", number>
>;

export const encodingSizeKeys = Object.keys(encodingSizeSettings) as readonly (keyof EncodingSizes)[];

/** Parses the stored settings. One that is absent or invalid has its default value. */
export function readEncodingSizes(textOf: (name: string) => string | undefined): EncodingSizes {
  const entries = Object.entries(encodingSizeSettings).map(([key, { name, min, max }]) => {
    const size = Number(textOf(name));
    return [key, Number.isInteger(size) && size >= min && size <= max ? size : max];
  });
  return Object.fromEntries(entries);
}

export const defaultEncodingSizes: EncodingSizes = readEncodingSizes(() => undefined);
