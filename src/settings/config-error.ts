import { KvorumError } from "../base/errors.ts";

/** Reports all problems of a configuration, one per line. */
export class ConfigError extends KvorumError {
  readonly problems: readonly string[];

  constructor(problems: readonly string[]) {
    super("ERR", problems.join("\n"));
    this.problems = problems;
  }
}
