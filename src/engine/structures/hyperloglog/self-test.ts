import { indexOf, rankOf, registerAndRankOf, registerCount } from "./registers.ts";
import { Sketch } from "./sketch.ts";
import { estimateOf } from "./union.ts";

const elementsMax = 10_000;
/** The relative standard error of the cardinality estimate. */
const standardError: number = 1.04 / Math.sqrt(registerCount);

/**
 * Self-test: adds the same numbers to a sparse and a dense HyperLogLog, and checks the estimates after 1, 10,
 * 100 … elements. Returns an error message, or undefined on success. Takes a few milliseconds.
 */
export function testSketches(): string | undefined {
  const [sparse, dense] = [new Sketch(), new Sketch()];
  sparse.clear();
  dense.clear();
  dense.makeDense();
  const element = new DataView(new ArrayBuffer(8));
  for (let count = 1, checked = 1; count <= elementsMax; count++) {
    element.setUint32(0, count, true);
    const registerAndRank = registerAndRankOf(element, 0, 8);
    for (const sketch of [sparse, dense]) sketch.raise(indexOf(registerAndRank), rankOf(registerAndRank));
    if (count !== checked) continue;
    checked *= 10;
    const [found, other] = [countOf(sparse), countOf(dense)];
    if (found !== other) return `TESTFAILED ${found} elements in the sparse form, ${other} in the dense one`;
    if (Math.abs(found - count) > Math.ceil(6 * standardError * count)) {
      return `TESTFAILED ${count} elements are estimated as ${found}`;
    }
  }
  return undefined;
}

function countOf({ bytes, length }: Sketch): number {
  return Number(estimateOf(bytes, 0, length));
}
