import { nearestName } from "../../base/nearest-name.ts";
import { KvClientError } from "../errors.ts";
import { instead } from "./other-clients.ts";

/**
 * Validates the option names of a call at run time. An unknown option is an error, because in untyped code it
 * would otherwise be silently ignored.
 */
export class OptionNames {
  readonly #documented: readonly string[];
  readonly #taken: ReadonlySet<string>;
  readonly #takesNumber: boolean;

  /**
   * `others` are accepted but not suggested in errors: alternative spellings, and options that have no effect
   * in this call. If `takesNumber` is set, a number in place of the options is ignored.
   */
  constructor(documented: readonly string[], others: Iterable<string> = [], takesNumber: boolean = true) {
    this.#documented = documented;
    this.#takesNumber = takesNumber;
    this.#taken = new Set([...documented, ...others]);
  }

  /** Throws `KvClientError` ERR for an unknown option, suggesting the name that was probably intended. */
  check(options: unknown): void {
    // Accept a number, because `keys.map(client.get.bind(client))` passes the index as the options.
    if (options === undefined || (typeof options === "number" && this.#takesNumber)) return;
    if (typeof options !== "object" || options === null || Array.isArray(options))
      throw this.#noOptions(options);
    for (const name in options) {
      if (!this.has(name) && options[name as keyof typeof options] !== undefined) throw this.unknown(name);
    }
  }

  has(name: string): boolean {
    return this.#taken.has(name);
  }

  /**
   * Throws `KvClientError` ERR only for a name that looks like a misspelling. Other unknown names are passed
   * on to Node.js, which may support them.
   */
  checkSpelling(options: object): void {
    for (const name in options)
      if (!this.has(name) && nearestName(name, this.#documented) !== undefined) throw this.unknown(name);
  }

  unknown(name: string): KvClientError {
    const isNumber = /^\d/.test(name);
    const meant = isNumber ? "{ ttl: MILLISECONDS }" : (instead[name] ?? nearestName(name, this.#documented));
    const hint =
      meant === undefined ? `the options are ${this.#documented.join(", ")}` : `did you mean ${meant}?`;
    return new KvClientError("ERR", `${name}: unknown option; ${hint}`);
  }

  #noOptions(given: unknown): KvClientError {
    return new KvClientError(
      "ERR",
      `options: expected an object such as { timeout: 1000 }, got ${this.#meant(given)}`,
    );
  }

  /**
   * Describes an invalid options argument, with a hint about what a user of another client may have intended.
   */
  #meant(given: unknown): string {
    // The argument may be a value that the caller has put in the wrong place, so only its type is shown.
    const type = Array.isArray(given) ? "an array" : `a ${typeof given}`;
    if (typeof given === "function") return "a callback: the call returns a promise";
    if (given === null) return "null; leave the options out";
    if (this.has("match")) return `${type}; a pattern is an option: { match: "user:*" }`;
    if (typeof given === "string" && /^(?:NX|XX|GT|LT)$/i.test(given))
      return `${given}; call() takes Redis arguments: call("PEXPIRE", key, 60000, "${given}")`;
    return `${type}; several keys or elements go into one array: getMany([a, b]), deleteMany([a, b]), push([a, b])`;
  }
}

export function wrongOption(name: string, expected: string, got: unknown): KvClientError {
  const shown = typeof got === "number" ? got : JSON.stringify(got);
  return new KvClientError("ERR", `${name}: expected ${expected}, got ${shown}`);
}
