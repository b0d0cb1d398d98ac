/**
 * Deterministic sine, cosine and arc sine, which return the same bits on every machine. Cluster members need
 * this when a result is stored as data, because `Math.sin` and similar functions may differ between CPUs and
 * Node.js releases. This code only uses basic arithmetic, which IEEE 754 defines exactly.
 *
 * Like those of the C library, the results are correctly rounded in nearly all cases. The method is the usual
 * one: a table of precise values, plus a short series for the remaining small angle.
 */

/** The lookup table of sines and cosines has an entry every 1/128 radian from 0 to π/2. */
const stepsPerUnit = 128;
const steps = 203;
const halfPi: number = Math.PI / 2;
/** The exact value of π minus `Math.PI`. */
const piRest = 1.2246467991473532e-16;
/** Sines of angles below this (in radians) are computed from a series, without the table. */
const smallAngle = 0.126;

/** The table of sines and cosines, each stored as a double plus its rounding error. */
const sines: Float64Array = new Float64Array(steps);
const sineRests: Float64Array = new Float64Array(steps);
const cosines: Float64Array = new Float64Array(steps);
const cosineRests: Float64Array = new Float64Array(steps);
fillTable();

/** Fills the table with the angle addition formulas, in fixed-point arithmetic with 120 fractional bits. */
function fillTable(): void {
  const bits = 120n;
  const one = 1n << bits;
  const step = one / BigInt(stepsPerUnit);
  let stepSine = 0n;
  let stepCosine = 0n;
  for (let term = one, n = 0n; term !== 0n; term = (term * step) / (one * ++n)) {
    const signed = n % 4n < 2n ? term : -term;
    if (n % 2n === 0n) stepCosine += signed;
    else stepSine += signed;
  }
  let sine = 0n;
  let cosine = one;
  for (let i = 0; i < steps; i++) {
    split(sine, i, sines, sineRests);
    split(cosine, i, cosines, cosineRests);
    const next = (sine * stepCosine + cosine * stepSine) >> bits;
    cosine = (cosine * stepCosine - sine * stepSine) >> bits;
    sine = next;
  }

  function split(value: bigint, i: number, doubles: Float64Array, rests: Float64Array): void {
    const double = Number(value) / 2 ** 120;
    doubles[i] = double;
    rests[i] = Number(value - BigInt(double * 2 ** 120)) / 2 ** 120;
  }
}

/** Rounding error of the last `sineOf` result (exact value minus returned value). */
let rest = 0;

/** Returns sin(`angle` + `more`), where 0 <= angle <= π/2 and `more` is a tiny correction. Sets `rest`. */
function sineOf(angle: number, more: number): number {
  let base = angle;
  let correction: number;
  if (angle < smallAngle) {
    const square = angle * angle;
    const series =
      -1 / 6 + square * (1 / 120 + square * (-1 / 5040 + square * (1 / 362880 - square / 39916800)));
    correction = angle * square * series + more;
  } else {
    const i = Math.round(angle * stepsPerUnit);
    const left = angle - i / stepsPerUnit + more;
    base = sines[i]!;
    correction = sineRests[i]! + (cosines[i]! * smallSine(left) + base * smallCosineLess1(left));
  }
  const sine = base + correction;
  rest = correction - (sine - base);
  return sine;
}

/** The cosine of an angle from 0 to π/2. */
function cosineOf(angle: number): number {
  // Near π/2 the cosine is small, so compute it accurately as the sine of the complementary angle.
  if (angle > 1) return sineOf(halfPi - angle, piRest / 2);
  const i = Math.round(angle * stepsPerUnit);
  const left = angle - i / stepsPerUnit;
  const base = cosines[i]!;
  return base + (cosineRests[i]! + (base * smallCosineLess1(left) - sines[i]! * smallSine(left)));
}

function smallSine(angle: number): number {
  const square = angle * angle;
  return angle + angle * square * (-1 / 6 + square / 120);
}

function smallCosineLess1(angle: number): number {
  const square = angle * angle;
  return square * (-1 / 2 + square * (1 / 24 - square / 720));
}

/** The sine of an angle from −π to π. */
export function sin(angle: number): number {
  const size = Math.abs(angle);
  const sine = size <= halfPi ? sineOf(size, 0) : sineOf(Math.PI - size, piRest);
  return angle < 0 ? -sine : sine;
}

/** The cosine of an angle from −π/2 to π/2. */
export function cos(angle: number): number {
  return cosineOf(Math.abs(angle));
}

/** The arc sine of a number from 0 to 1; NaN for larger numbers. */
export function asin(sine: number): number {
  if (sine <= 0.5) return refineArcSine(sine, arcSineSeries(sine));
  const half = Math.sqrt((1 - sine) / 2);
  const angle = halfPi - (2 * refineArcSine(half, arcSineSeries(half)) - piRest / 2);
  // Near 1 the sine barely changes with the angle, so a refinement step would not improve the result.
  return sine > 0.998 ? angle : refineArcSine(sine, angle);
}

/** The angle of the vector (x, y), from −π to π. */
export function atan2(y: number, x: number): number {
  const length = Math.sqrt(x * x + y * y);
  if (length === 0) return 0;
  // The arc sine is more accurate for the smaller coordinate.
  const acute = Math.abs(y) <= Math.abs(x) ? asin(Math.abs(y) / length) : halfPi - asin(Math.abs(x) / length);
  const size = x < 0 ? Math.PI - acute : acute;
  return y < 0 ? -size : size;
}

/** Refines an estimate `angle` of asin(`sine`) with one Newton step plus its second-order term. */
function refineArcSine(sine: number, angle: number): number {
  const missing = sine - sineOf(angle, 0) - rest;
  const cosine = cosineOf(angle);
  const more = missing / cosine;
  return angle + (more + (more * more * sine) / (2 * cosine));
}

/**
 * Approximates asin(`sine`) with the first terms of its Taylor series. The error is below 10^-7 for inputs up
 * to 1/2.
 */
function arcSineSeries(sine: number): number {
  const x = sine * sine;
  const tail = 35 / 1152 + x * (63 / 2816 + x * (231 / 13312 + x * (143 / 10240)));
  return sine + sine * x * (1 / 6 + x * (3 / 40 + x * (5 / 112 + x * tail)));
}
