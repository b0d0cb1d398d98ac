import { spend } from "../budget.ts";
import type { LuaFunction, Value } from "../value.ts";
import { numberAt } from "./arguments.ts";

/** Rounds the argument to the nearest integer (ties to even) and returns its low 32 bits. */
function bitsAt(args: readonly Value[], index: number, name: string): number {
  const number = numberAt(args, index, name);
  const whole = Math.round(number);
  return (whole - number === 0.5 && whole % 2 !== 0 ? whole - 1 : whole) | 0;
}

function folded(name: string, fold: (a: number, b: number) => number): LuaFunction {
  return (...args) => {
    let result = bitsAt(args, 0, name);
    for (let i = 1; i < args.length; i++) result = fold(result, bitsAt(args, i, name));
    return result;
  };
}

function shifted(name: string, shift: (x: number, by: number) => number): LuaFunction {
  return (...args) => shift(bitsAt(args, 0, name), bitsAt(args, 1, name) & 31) | 0;
}

function tohex(...args: Value[]): string {
  spend(150);
  const count = args[1] === undefined ? 8 : bitsAt(args, 1, "tohex");
  const digits = (bitsAt(args, 0, "tohex") >>> 0).toString(16).padStart(8, "0");
  if (count === 0) return "";
  const text = digits.slice(-Math.min(Math.abs(count), 8));
  return count < 0 ? text.toUpperCase() : text;
}

function bswap(...args: Value[]): number {
  const x = bitsAt(args, 0, "bswap");
  return (x >>> 24) | ((x >>> 8) & 0xff00) | ((x << 8) & 0xff0000) | (x << 24);
}

export const bitLibrary: Readonly<Record<string, Value>> = {
  tobit: (...args) => bitsAt(args, 0, "tobit"),
  bnot: (...args) => ~bitsAt(args, 0, "bnot"),
  band: folded("band", (a, b) => a & b),
  bor: folded("bor", (a, b) => a | b),
  bxor: folded("bxor", (a, b) => a ^ b),
  lshift: shifted("lshift", (x, by) => x << by),
  rshift: shifted("rshift", (x, by) => x >>> by),
  arshift: shifted("arshift", (x, by) => x >> by),
  rol: shifted("rol", (x, by) => (x << by) | (x >>> (32 - by))),
  ror: shifted("ror", (x, by) => (x >>> by) | (x << (32 - by))),
  bswap,
  tohex,
};
