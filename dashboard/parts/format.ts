/** Formats an integer with thousands separators: 1234567 → "1,234,567". */
export function number(value: number): string {
  return Math.round(value).toLocaleString("en");
}

/** Abbreviates a number for a chart axis: 1234567 → "1.2 M". */
export function short(value: number): string {
  if (value >= 1e6) return `${trim(value / 1e6)} M`;
  if (value >= 1e4) return `${trim(value / 1e3)} k`;
  return value >= 100 || Number.isInteger(value) ? number(value) : trim(value);
}

export function bytes(value: number): string {
  if (value === 1) return "1 byte";
  const units = ["bytes", "KiB", "MiB", "GiB", "TiB"];
  const power = value < 1024 ? 0 : Math.min(units.length - 1, Math.floor(Math.log2(value) / 10));
  return `${power === 0 ? value : trim(value / 1024 ** power)} ${units[power]}`;
}

/** Formats a duration in milliseconds: 0.42 → "0.42 ms", 65000 → "1 min 5 s". */
export function duration(ms: number, unitsMax = 2): string {
  if (ms < 10) return `${Number(ms.toFixed(2))} ms`;
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  const seconds = ms / 1_000;
  if (seconds < 10) return `${trim(seconds)} s`;
  const whole = Math.round(seconds);
  const parts: [number, string][] = [
    [Math.floor(whole / 86_400), "d"],
    [Math.floor(whole / 3_600) % 24, "h"],
    [Math.floor(whole / 60) % 60, "min"],
    [whole % 60, "s"],
  ];
  const first = parts.findIndex(([count]) => count > 0);
  return parts
    .slice(first, first + unitsMax)
    .filter(([count]) => count > 0)
    .map(([count, unit]) => `${count} ${unit}`)
    .join(" ");
}

const unitSeconds: Readonly<Record<string, number>> = {
  s: 1,
  m: 60,
  min: 60,
  h: 3_600,
  d: 86_400,
  w: 604_800,
};
const parsedSecondsMax = 100 * 365.25 * 86_400;

/**
 * Parses a number of seconds, or a duration with units: "90", "1.5h", "1h 30m", "1 min 5 s". Returns undefined
 * for any other text, and unless the result is a whole number of seconds between 1 second and 100 years.
 */
export function parseSeconds(text: string): number | undefined {
  const term = /(\d+(?:\.\d+)?) *(min|[smhdw]) */gy;
  const terms = text.trim().replace(/^\d+$/, "$&s");
  if (terms.replace(term, "") !== "") return undefined;
  let sum = 0;
  for (const [, count, unit] of terms.matchAll(term)) sum += Number(count) * unitSeconds[unit!]!;
  const seconds = Number(sum.toFixed(3));
  return Number.isInteger(seconds) && seconds >= 1 && seconds <= parsedSecondsMax ? seconds : undefined;
}

/** Formats a part of a total as a percentage. */
export function percentage(part: number, total: number): string {
  if (total === 0) return "–";
  const percent = (100 * part) / total;
  return `${percent > 0 && percent < 0.1 ? "<0.1" : percent.toFixed(1)}%`;
}

/** Formats a date and time in the local time zone: "2027-01-09 14:05:00". */
export function timestamp(ms: number): string {
  return new Date(ms).toLocaleString("sv");
}

export function clock(ms: number): string {
  return new Date(ms).toLocaleTimeString("en-GB");
}

/** Formats a count with a singular or plural noun: "1 key", "2 keys". */
export function count(value: number, word: string, plural: string = `${word}s`): string {
  return `${number(value)} ${value === 1 ? word : plural}`;
}

function trim(value: number): string {
  return `${Number(value.toFixed(value < 10 ? 1 : 0))}`;
}
