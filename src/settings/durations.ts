const second = 1_000_000;
const minute = 60 * second;
const hour = 60 * minute;

/** The length of each unit in microseconds, by its spellings. */
const units: readonly (readonly [RegExp, number])[] = [
  [/^(?:us|µs|microseconds?)$/, 1],
  [/^(?:ms|milliseconds?)$/, 1000],
  [/^(?:s|secs?|seconds?)$/, second],
  [/^(?:m|mins?|minutes?)$/, minute],
  [/^(?:h|hrs?|hours?)$/, hour],
  [/^(?:d|days?)$/, 24 * hour],
  [/^(?:w|weeks?)$/, 7 * 24 * hour],
];

const part = /(\d{1,15}(?:\.\d{1,6})?) ?([a-zµ]{1,12}) ?/gy;

/** Whether a setting with this placeholder, such as SECONDS, is a duration. */
export function isTimeUnit(placeholder: string | undefined): placeholder is string {
  return placeholder !== undefined && microsOf(placeholder) !== undefined;
}

/**
 * Converts a duration such as "90s", "1.5h" or "1h30m" to a number of `unit`, such as SECONDS. The result may
 * be a fraction. Returns undefined if the text is not a duration.
 */
export function parseDuration(text: string, unit: string): number | undefined {
  const written = text.trim().toLowerCase();
  let micros = 0;
  let length = 0;
  for (const [whole, count, name] of written.matchAll(part)) {
    micros += Number(count) * (microsOf(name!) ?? Number.NaN);
    length += whole.length;
  }
  const isValid = length > 0 && length === written.length && !Number.isNaN(micros);
  return isValid ? Math.round(micros) / microsOf(unit)! : undefined;
}

/** Returns a warning if a duration has the unit "M", which means months in systemd and Grafana. `name` is its option. */
export function durationWarnings(name: string, text: string): string[] {
  if (!/\d ?M(?![A-Za-z])/.test(text) || parseDuration(text, "seconds") === undefined) return [];
  return [
    `${name}: the M in ${text.trim()} means minutes, not months; write m for minutes, or 30d for a month`,
  ];
}

function microsOf(unit: string): number | undefined {
  return units.find(([spellings]) => spellings.test(unit.toLowerCase()))?.[1];
}
