import { asin, cos, sin } from "../../base/math/trigonometry.ts";
import { budget } from "../budget.ts";
import { badArgument } from "../error.ts";
import { none } from "../kinds.ts";
import { power } from "../numbers/power.ts";
import { run } from "../run/current.ts";
import type { LuaFunction, Value } from "../value.ts";
import { integerAt, numberAt } from "./arguments.ts";

function unary(name: string, compute: (x: number) => number): LuaFunction {
  return (...args) => compute(numberAt(args, 0, name));
}

/** Creates `math.min` or `math.max`. As in Lua, NaN is only returned if it is the first argument. */
function extreme(name: string, isBetter: (x: number, best: number) => boolean): LuaFunction {
  return (...args) => {
    let best = numberAt(args, 0, name);
    for (let i = 1; i < args.length; i++) {
      const x = numberAt(args, i, name);
      if (isBetter(x, best)) best = x;
    }
    return best;
  };
}

const randomStateMask = 0xffff_ffff_ffffn;
const randomMax = 0x7fff_ffff;

/**
 * Returns a random number in [0, 1) from the rand48 generator, as Redis does. The seed is the same on every
 * member.
 */
function draw(): number {
  budget.steps -= 300;
  const next = (BigInt(run.randomState) * 0x5deece66dn + 11n) & randomStateMask;
  run.randomState = Number(next);
  return (Number(next >> 17n) % randomMax) / randomMax;
}

function random(...args: Value[]): number {
  const fraction = draw();
  if (args.length === 0) return fraction;
  const low = args.length === 1 ? 1 : integerAt(args, 0, "random");
  const high = integerAt(args, args.length === 1 ? 0 : 1, "random");
  if (low > high) badArgument(args.length === 1 ? 1 : 2, "random", "interval is empty");
  return Math.floor(fraction * (high - low + 1)) + low;
}

/** Returns the state of C's drand48 generator after `srand48(seed)`. */
export function randomStateFrom(seed: number): number {
  return (seed >>> 0) * 0x10000 + 0x330e;
}

function frexp(...args: Value[]): Value[] {
  budget.steps -= 100;
  const x = numberAt(args, 0, "frexp");
  if (x === 0 || !Number.isFinite(x)) return [x, 0];
  let exponent = Math.max(-1023, Math.floor(Math.log2(Math.abs(x))) + 1);
  let mantissa = x * 2 ** -exponent;
  for (; Math.abs(mantissa) < 0.5; exponent--) mantissa *= 2;
  for (; Math.abs(mantissa) >= 1; exponent++) mantissa /= 2;
  return [mantissa, exponent];
}

function ldexp(...args: Value[]): number {
  const exponent = integerAt(args, 1, "ldexp");
  // Scale in two steps, because 2 ** exponent alone may overflow.
  const half = Math.trunc(exponent / 2);
  return numberAt(args, 0, "ldexp") * 2 ** half * 2 ** (exponent - half);
}

function modf(...args: Value[]): Value[] {
  const x = numberAt(args, 0, "modf");
  return [Math.trunc(x), Number.isFinite(x) ? x - Math.trunc(x) : 0];
}

function remainder(...args: Value[]): number {
  return numberAt(args, 0, "fmod") % numberAt(args, 1, "fmod");
}

/** Sine of any angle. Reduces it to [-π, π], the range that base/math/trigonometry.ts supports. */
function sine(angle: number): number {
  const turned = Math.abs(angle) <= Math.PI ? angle : angle - Math.round(angle / (2 * Math.PI)) * 2 * Math.PI;
  return Number.isFinite(angle) ? sin(Math.max(-Math.PI, Math.min(Math.PI, turned))) : Number.NaN;
}

function cosine(angle: number): number {
  const size = Math.abs(angle);
  return size <= Math.PI / 2 ? cos(size) : sine(size + Math.PI / 2);
}

function arcSine(x: number): number {
  return x < 0 ? -asin(-x) : asin(x);
}

export const mathLibrary: Readonly<Record<string, Value>> = {
  abs: unary("abs", Math.abs),
  acos: unary("acos", (x) => Math.acos(x)),
  asin: unary("asin", arcSine),
  atan: unary("atan", Math.atan),
  atan2: (...args) => Math.atan2(numberAt(args, 0, "atan2"), numberAt(args, 1, "atan2")),
  ceil: unary("ceil", Math.ceil),
  cos: unary("cos", cosine),
  cosh: unary("cosh", Math.cosh),
  deg: unary("deg", (x) => x / (Math.PI / 180)),
  exp: unary("exp", Math.exp),
  floor: unary("floor", Math.floor),
  fmod: remainder,
  frexp,
  huge: Number.POSITIVE_INFINITY,
  ldexp,
  log: unary("log", Math.log),
  log10: unary("log10", Math.log10),
  max: extreme("max", (x, best) => x > best),
  min: extreme("min", (x, best) => x < best),
  mod: remainder,
  modf,
  pi: Math.PI,
  pow: (...args) => power(numberAt(args, 0, "pow"), numberAt(args, 1, "pow")),
  rad: unary("rad", (x) => x * (Math.PI / 180)),
  random,
  randomseed: (...args) => {
    run.randomState = randomStateFrom(integerAt(args, 0, "randomseed"));
    return none;
  },
  sin: unary("sin", sine),
  sinh: unary("sinh", Math.sinh),
  sqrt: unary("sqrt", Math.sqrt),
  tan: unary("tan", (x) => sine(x) / cosine(x)),
  tanh: unary("tanh", Math.tanh),
};
