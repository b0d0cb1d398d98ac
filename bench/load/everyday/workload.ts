export type Words = readonly (string | number)[];

/** One everyday operation, which a load repeats. Repeating it must neither grow the data without bound nor exhaust it. */
export interface Workload {
  /** The name in reports. It has no comma, and no other name begins with it. */
  readonly name: string;
  /** The commands that create the data in an empty store. Their connection stays open, so the last one may subscribe. */
  readonly setup?: () => readonly Words[];
  /** The commands of operation `i`. Connection `i % connections` sends them, in ascending order. No reply may be nil. */
  readonly operation: (i: number) => readonly Words[];
  /** The number of operations before they repeat, if not `usualCycle`. */
  readonly cycle?: number;
  /** The number of operations that a connection sends at once, if not `usualPipeline`. */
  readonly pipeline?: number;
  /** Whether each pipeline is sent on a new connection. */
  readonly reconnects?: boolean;
}

export const connections = 10;
export const usualCycle = 9_600;
export const usualPipeline = 16;
/** The sizes for an operation that handles about a hundred elements, or many kilobytes. */
export const heavy = { cycle: 400, pipeline: 4 } as const;

export function times<T>(count: number, make: (i: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

/** Returns a pseudorandom integer in [0, bound) that depends only on `i`. */
export function scatter(i: number, bound: number): number {
  const mixed = Math.imul(i + 1, 0x9e3779b1);
  return (Math.imul(mixed ^ (mixed >>> 15), 0x85ebca6b) >>> 0) % bound;
}

/** Returns `bytes` characters of hexadecimal text that depend only on `i`. */
export function text(i: number, bytes: number): string {
  const words = times(Math.ceil(bytes / 8), (at) => scatter(i * 131 + at, 2 ** 32));
  return words
    .map((word) => word.toString(16).padStart(8, "0"))
    .join("")
    .slice(0, bytes);
}

/** A time in milliseconds, as applications use for scores. */
export const epochMs = 1_790_000_000_000;
