/**
 * Returns the size of an input, or a number of seeds or rounds: `long` with `--long`, and otherwise `usual`, which
 * keeps the tests short.
 */
export function testSize<T>(usual: T, long: T): T {
  return process.env.KVORUM_TESTS_LONG === "1" ? long : usual;
}

/** Returns the variants of the case at `index`: one of them, which differs from case to case, or all with `--long`. */
export function variantsOf<T>(index: number, variants: readonly T[]): readonly T[] {
  return testSize([variants[index % variants.length]!], variants);
}
