/**
 * Adds doubles without rounding, so that the total does not depend on their order. It keeps the sum as a few doubles
 * without common bits (Shewchuk, "Adaptive Precision Floating-Point Arithmetic").
 */
export class ExactSum {
  /** In ascending order of magnitude. */
  readonly #parts: number[] = [0];
  /** The sum of the numbers that could make a part overflow. */
  #huge = 0n;
  #nonFinite = 0;

  add(value: number): void {
    if (!Number.isFinite(value)) this.#nonFinite += value;
    else if (Math.abs(value) >= hugeMin) this.#huge += BigInt(value);
    else this.#addPart(value);
  }

  get total(): number {
    return this.#nonFinite === 0 ? Number(this.#huge) + this.#rounded() : this.#nonFinite;
  }

  #addPart(value: number): void {
    const parts = this.#parts;
    let sum = value;
    let count = 0;
    for (let i = 0; i < parts.length; i++) {
      const next = sum + parts[i]!;
      const error = errorOf(sum, parts[i]!, next);
      if (error !== 0) parts[count++] = error;
      sum = next;
    }
    parts[count++] = sum;
    while (parts.length > count) parts.pop();
  }

  /** Returns the double that is nearest to the sum of the parts. */
  #rounded(): number {
    const parts = this.#parts;
    let sum = 0;
    for (let i = parts.length - 1; i >= 0; i--) {
      const next = sum + parts[i]!;
      const error = errorOf(sum, parts[i]!, next);
      sum = next;
      if (error === 0) continue;
      // If the error is exactly half of the last place, the smaller parts decide the direction.
      const isPastHalf =
        Math.sign(parts[i - 1] ?? 0) === Math.sign(error) && sum + 2 * error - sum === 2 * error;
      return isPastHalf ? sum + 2 * error : sum;
    }
    return sum;
  }
}

/** Returns what the rounded `sum` of two doubles lacks. */
function errorOf(a: number, b: number, sum: number): number {
  const fromB = sum - a;
  return a - (sum - fromB) + (b - fromB);
}

const hugeMin = 2 ** 960;
