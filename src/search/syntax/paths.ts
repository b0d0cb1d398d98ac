import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { Meter } from "../../base/meter.ts";
import type { Path } from "../../json/path/path.ts";
import { cachedPath } from "../../json/path/path-cache.ts";
import { SearchError } from "../errors.ts";
import { shown, tooLarge } from "./errors.ts";

/** Parses the JSON paths of one command, with one limit on the work for all of them. */
export class SearchPaths {
  #meter: Meter | undefined;

  parse(text: string): Path {
    this.#meter ??= new Meter({
      steps: limits.searchPathStepsMax,
      matches: 0,
      documentBytes: Number.POSITIVE_INFINITY,
      outputBytes: 0,
    });
    try {
      return cachedPath(Buffer.from(text, "latin1"), 0, text.length, this.#meter);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      if (error.code === "TOO_LARGE")
        throw tooLarge("the JSON paths are too long: use fewer or simpler ones");
      throw new SearchError(`Invalid JSONPath \`${shown(text)}\`: ${shown(error.message)}`);
    }
  }
}
