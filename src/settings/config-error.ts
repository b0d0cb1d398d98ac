import { KvorumError } from "../base/errors.ts";

/** All problems of a configuration, one line each. */
export class ConfigError extends KvorumError {
  readonly problems: readonly string[];

  constructor(problems: readonly string[]) {
    super("ERR", problems.join("\n"));
    this.problems = problems;
  }
}
