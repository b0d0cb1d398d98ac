import { KvorumError } from "../base/errors.ts";
import { withoutCredentials } from "../platform/net/url-credentials.ts";

/** Reports all problems of a configuration, one per line. */
export class ConfigError extends KvorumError {
  readonly problems: readonly string[];

  constructor(problems: readonly string[]) {
    super("ERR", problems.join("\n"));
    this.problems = problems;
  }
}

/** Formats an invalid value for an error. It may be a URL, or a secret flag that follows a flag without a value. */
export function quoted(value: unknown): string {
  return JSON.stringify(
    typeof value === "string" ? withoutCredentials(value).replace(/^(--[\w-]+=).+/s, "$1…") : value,
  );
}
