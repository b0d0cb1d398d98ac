import { KvorumError } from "./errors.ts";
import { limits } from "./limits.ts";

export interface MeterLimits {
  /** Maximum steps (costs.ts). */
  readonly steps: number;
  /** Maximum number of values that a path selects, or that an edit changes. */
  readonly matches: number;
  /** Maximum size of a document, both stored and as compact text. */
  readonly documentBytes: number;
  /** Maximum size of a reply. */
  readonly outputBytes: number;
  /** The end of an error about a size, such as advice on how to raise the limits. */
  readonly advice?: string;
}

const widestLimits: MeterLimits = {
  steps: Number.POSITIVE_INFINITY,
  matches: limits.jsonMatchesMax,
  documentBytes: limits.documentBytesMax,
  outputBytes: limits.listingBytesMax,
};

/** Counts the work of one command. Each method throws KvorumError with the code TOO_LARGE above its limit. */
export class Meter {
  steps = 0;
  readonly limits: MeterLimits;

  constructor(meterLimits: MeterLimits = widestLimits) {
    this.limits = meterLimits;
  }

  spend(steps: number): void {
    this.steps += steps;
    if (this.steps > this.limits.steps) throw new KvorumError("TOO_LARGE", "the command takes too long");
  }

  checkMatches(count: number): void {
    const { matches } = this.limits;
    if (count > matches)
      this.#refuse(`a command may select or change ${matches} values: use a narrower path`);
  }

  checkDocument(bytes: number): void {
    const { documentBytes } = this.limits;
    if (bytes > documentBytes) this.#refuse(`a document may have ${documentBytes} bytes: use several keys`);
  }

  checkOutput(bytes: number, remedy: string = "use a narrower path"): void {
    const { outputBytes } = this.limits;
    if (bytes > outputBytes) this.#refuse(`the reply would exceed ${outputBytes} bytes: ${remedy}`);
  }

  #refuse(message: string): never {
    throw new KvorumError("TOO_LARGE", `${message}${this.limits.advice ?? ""}`);
  }
}
