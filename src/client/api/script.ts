import { createHash } from "node:crypto";
import type { Reply } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { KvClientError } from "../errors.ts";
import { OptionNames, wrongOption } from "../options/option-names.ts";

export interface ScriptOptions<Result> {
  /**
   * Executes the script as a read (EVAL_RO): on any member, with the read consistency of the call. The server
   * rejects its writes.
   */
  readonly readOnly?: boolean;
  /** Defaults to "text". With "bytes", the strings in the reply are Buffers. */
  readonly as?: "text" | "bytes";
  /** Validates or converts the reply, for example with the `parse` method of a Zod schema. */
  readonly parse?: (reply: Reply) => Result;
}

/** The types that a script's keys can have. */
export type ScriptKeys = readonly (string | Uint8Array)[];
/** The types that a script's arguments can have. */
export type ScriptArguments = readonly RequestArgument[];

/** The parameters of `eval` after the script. A list that may be empty can be omitted. */
export type ScriptParameters<Keys, Args, Options> = [] extends Args
  ? [] extends Keys
    ? [keys?: Keys, args?: Args, options?: Options]
    : [keys: Keys, args?: Args, options?: Options]
  : [keys: Keys, args: Args, options?: Options];

/**
 * A Lua script with the types of its result, keys and arguments. It belongs to no client, so define it once
 * and pass it to `eval` of any client, prefixed view or transaction:
 *
 *     const add = new Script<number, [counter: string], [amount: number]>(
 *       "return redis.call('INCRBY', KEYS[1], ARGV[1])",
 *     );
 *     const total = await client.eval(add, ["visits"], [5]);
 */
export class Script<
  Result = Reply,
  Keys extends ScriptKeys = ScriptKeys,
  Args extends ScriptArguments = ScriptArguments,
> {
  readonly source: string;
  /** The SHA-1 digest of the source, by which the server caches the script. */
  readonly sha1: string;
  readonly readOnly: boolean;
  readonly as: "text" | "bytes";
  /** Makes `Keys` and `Args` part of the script's type. The property does not exist at run time. */
  declare readonly "~types"?: { readonly keys: Keys; readonly args: Args };
  readonly #parse: ScriptOptions<Result>["parse"];

  constructor(source: string, options: ScriptOptions<Result> = {}) {
    if (typeof source !== "string") throw wrongOption("script", "the Lua source as a string", typeof source);
    optionsOfScript.check(options);
    this.source = source;
    this.sha1 = createHash("sha1").update(source).digest("hex");
    this.readOnly = options.readOnly ?? false;
    this.as = options.as ?? "text";
    this.#parse = options.parse;
  }

  /** Converts a reply of this script to its result. Throws `KvClientError` ERR if `parse` throws. */
  resultOf(reply: Reply): Result {
    if (this.#parse === undefined) return reply as Result;
    try {
      return this.#parse(reply);
    } catch (cause) {
      const message =
        "the script was executed, but its parse function rejected the reply: see the error's cause";
      throw new KvClientError("ERR", message, this.readOnly ? "no" : "yes", { cause });
    }
  }
}

const optionsOfScript = new OptionNames([
  "readOnly",
  "as",
  "parse",
] satisfies (keyof ScriptOptions<unknown>)[]);
