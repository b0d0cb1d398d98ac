import type { Unit } from "./results.ts";
import type { Spread } from "./statistics.ts";

/** Number formats for the terminal and the HTML report. */
export const format = {
  /** "20 M", "100 k", "512" */
  count(value: number): string {
    if (Math.abs(value) >= 999_500) return `${round(value / 1_000_000)} M`;
    if (Math.abs(value) >= 9_999.5) return `${round(value / 1_000)} k`;
    return String(round(value));
  },

  /** A value with its unit. */
  value(value: number, unit: Unit): string {
    if (unit === "x") return format.ratio(value);
    if (unit === "writes" || unit === "errors") return `${value} ${unit}`;
    return `${unit === "op/s" ? format.count(value) : digits(value)} ${unit}`;
  },

  ratio(value: number): string {
    return `${value.toFixed(2)}x`;
  },

  /** "1.04x (1.01–1.08)" */
  ratioSpread({ median, min, max }: Spread): string {
    return `${format.ratio(median)} (${min.toFixed(2)}–${max.toFixed(2)})`;
  },
} as const;

/** Formats a value with at least three significant digits: "1230000", "123", "12.3", "0.120". */
function digits(value: number): string {
  return Math.abs(value) >= 100 ? String(Math.round(value)) : value.toPrecision(3);
}

/** Rounds like `digits`, but drops trailing zeros. Used for round numbers such as sizes and limits. */
function round(value: number): number {
  return Number(digits(value));
}
