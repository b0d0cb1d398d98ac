import type { Prng } from "../../sim/prng.ts";

/** Returns a size from 1 to `max`. Every order of magnitude is equally likely, and `max` and powers of two are frequent. */
export function size(random: Prng, max: number): number {
  if (random.chance(0.15)) return max;
  const exponent = (random.below(1001) / 1000) * Math.log2(max);
  const value = random.chance(0.3) ? 2 ** Math.round(exponent) + random.below(3) - 1 : 2 ** exponent;
  return Math.max(1, Math.min(max, Math.round(value)));
}

/** Returns the results of calling `make` with 0 to `count` - 1. */
export function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

/** Returns `unit` repeated and cut to `length` bytes. */
export function filled(unit: string, length: number): string {
  return unit.repeat(Math.ceil(length / unit.length)).slice(0, length);
}

const boundaries: readonly string[] = [7n, 8n, 16n, 24n, 29n, 31n, 32n, 46n, 48n, 53n, 62n, 63n, 64n]
  .flatMap((bits) => [2n ** bits - 1n, 2n ** bits, 2n ** bits + 1n])
  .flatMap((value) => [String(value), String(-value)]);

/** Returns a small integer, a large one, or one at the boundary of an integer type. */
export function integer(random: Prng): string {
  const kind = random.below(10);
  if (kind < 4) return random.pick(["0", "0", "1", "1", "-1", "-1", "2", "10"]);
  if (kind < 7) return String(size(random, 10_000_000) * random.pick([1, 1, -1]));
  return random.pick(boundaries);
}

/** Returns a floating-point number: ordinary, at the limits of double and long double, or with very many digits. */
export function float(random: Prng): string {
  if (random.chance(0.5))
    return random.pick(["0", "1", "1.5", "-1", "13.4", "52.5", "85.05112878", "180", "20000"]);
  if (random.chance(0.7))
    return random.pick(
      "inf -inf nan -0 1e308 -1.7976931348623157e308 5e-324 1e4932 1e-4950 1e99999999999 0x1p16383 0x1p-99999999999".split(
        " ",
      ),
    );
  const digits = filled(random.pick(["0", "9", "10"]), size(random, 1 << 20));
  return random.pick([
    digits,
    `0.${digits}1`,
    `1e${digits}`,
    `1e-${digits}`,
    `0x${digits}`,
    `${digits}x`,
    `${digits}.${digits}e`,
  ]);
}

/** Returns a glob pattern, often one that backtracks on keys that consist of "a". */
export function glob(random: Prng): string {
  const run = (unit: string): string => filled(unit, size(random, random.chance(0.9) ? 1000 : 1 << 20));
  return random.pick([
    () => "*",
    () => `${run("*a")}b`,
    () => `*${run("a")}b`,
    () => `*${run("?")}b`,
    () => `*[${run("b")}]`,
    () => `*[${run("^a-")}`,
    () => `${run("*")}b`,
    () => run("\\"),
  ])();
}

/** Returns a string of up to `max` bytes that parsers find difficult. */
export function text(random: Prng, max: number): string {
  const unit = random.pick(["a", "a", "ab", "0", "9", " ", "\0", "\xff", "\r\n", "*", "%", "-", "\\"]);
  return filled(unit, size(random, max));
}
