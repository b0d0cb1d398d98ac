import { systemFiles } from "../../platform/disk/files.ts";
import { quoted } from "../config-error.ts";
import { type GivenValues, type Origin, ranks } from "../given-values.ts";

/** An option of Redis or etcd: a line of a redis.conf, a key of etcd's YAML, a flag or an ETCD_… variable. */
export interface Directive extends Origin {
  readonly dialect: "redis" | "etcd";
  /** The name in lower case, without leading dashes. */
  readonly name: string;
  readonly args: readonly string[];
}

/** What happens to an option that is not translated to a setting. */
export interface Verdict {
  /**
   * `unneeded`: nothing is lost. `unapplied`: the node starts, and warns that the effect is missing. `refused`:
   * the node does not start, because it would be less secure or serve other data than the operator expects.
   */
  readonly kind: "unneeded" | "unapplied" | "refused";
  /** The reason, with kvorum's counterpart if there is one. */
  readonly text: string;
}

export const unneeded = (text: string): Verdict => ({ kind: "unneeded", text });
export const unapplied = (text: string): Verdict => ({ kind: "unapplied", text });
export const refused = (text: string): Verdict => ({ kind: "refused", text });

/** A verdict, or a function that selects one by the option's value in lower case. */
type Rule = Verdict | ((value: string) => Verdict);

/** Rules with the names of their options, separated by whitespace. `*` in a name matches any text. The first match applies. */
export type Rules = readonly (readonly [names: string, rule: Rule])[];

/** A rule that returns `verdict`, except for values that match `harmless`, with which kvorum behaves the same. */
export function unless(harmless: RegExp, verdict: Verdict): Rule {
  return (value) => (harmless.test(value) ? sameBehavior : verdict);
}

export const sameBehavior: Verdict = unneeded("kvorum already behaves this way");

/** The verdict for an option with an empty value, which means in Redis and etcd that it is not set. */
export const emptyValue: Verdict = unneeded("the value is empty");

export function ruleFor(rules: Rules, name: string): Rule | undefined {
  const matches = (pattern: string): boolean =>
    pattern.includes("*") ? new RegExp(`^${pattern.replaceAll("*", ".*")}$`).test(name) : pattern === name;
  return rules.find(([names]) => names.split(/\s+/).some(matches))?.[1];
}

/**
 * Translates the options of one program into `GivenValues`. An option has to be taken before it is applied or
 * reported, and `finish` returns those that were never taken, so that none is ignored silently.
 */
export class Translation {
  readonly given: GivenValues;
  /** The options that have not been taken yet, by name and in the order of precedence, lowest first. */
  readonly #pending = new Map<string, Directive[]>();

  constructor(directives: readonly Directive[], given: GivenValues) {
    this.given = given;
    for (const directive of directives.toSorted((a, b) => a.rank - b.rank)) {
      const same = this.#pending.get(directive.name);
      if (same === undefined) this.#pending.set(directive.name, [directive]);
      else same.push(directive);
    }
  }

  /** Takes every occurrence of an option. */
  takeAll(name: string): readonly Directive[] {
    const all = this.#pending.get(name) ?? [];
    this.#pending.delete(name);
    return all;
  }

  /**
   * Takes the occurrence of an option that is in effect, and reports the others as overridden. Its arguments
   * are joined into one. Reports a problem and returns undefined if it has none, or more than `argsMax`.
   */
  take(name: string, argsMax: number = 1): Option | undefined {
    const all = this.takeAll(name);
    const last = all.at(-1);
    if (last === undefined) return undefined;
    for (const earlier of all.slice(0, -1)) this.#overridden(earlier, last);
    const { args } = last;
    if (args.length > 0 && args.length <= argsMax) return { ...last, value: args.join(" ") };
    const hint = args.some((arg) => arg.startsWith("#"))
      ? "put the comment on a line of its own"
      : "put a value with spaces in quotes";
    this.reject(
      last,
      args.length === 0 ? "its value is missing" : `it has ${args.length} arguments; ${hint}`,
    );
    return undefined;
  }

  /** Takes an option that is on or off, and returns it with the value "yes" or "no". */
  takeSwitch(name: string): Option | undefined {
    // A boolean flag of etcd needs no value.
    const all = this.#pending.get(name) ?? [];
    for (const [i, each] of all.entries())
      if (each.dialect === "etcd" && each.args.length === 0) all[i] = { ...each, args: ["true"] };
    const option = this.take(name);
    if (option === undefined) return undefined;
    if (option.dialect === "etcd" && option.value === "") {
      this.report(option, emptyValue);
      return undefined;
    }
    if (/^(?:yes|true|1)$/i.test(option.value)) return { ...option, value: "yes" };
    if (/^(?:no|false|0)$/i.test(option.value)) return { ...option, value: "no" };
    const expected = option.dialect === "redis" ? "yes or no" : "true or false";
    this.reject(option, `expected ${expected}, got ${quoted(option.value)}`);
    return undefined;
  }

  /** Sets a setting from an option, unless a source with at least the same precedence has set it. */
  apply(option: Option | undefined, setting: string, value: string | undefined = option?.value): void {
    if (option === undefined) return;
    const other = this.given.get(setting);
    const { source, rank } = option;
    if (other === undefined || other.rank < rank) this.given.set(setting, { value, source, rank });
    else if (setting === "requirepass" && other.value === "" && value !== "")
      this.given.warnings.push(
        `${setting} (${source}) has no effect: the empty ${other.source} overrides it`,
      );
    else this.#overridden(option, other);
  }

  report(directive: Directive | undefined, { kind, text }: Verdict): void {
    if (directive === undefined) return;
    if (kind === "refused") this.reject(directive, text);
    else if (kind === "unneeded") this.given.note(labelOf(directive), `not needed; ${text}`);
    else this.given.warnings.push(`${directive.name} (${directive.source}) is not applied: ${text}`);
  }

  reject({ name, source }: Directive, problem: string): void {
    this.given.problems.push(`${name} (${source}): ${problem}`);
  }

  /** Sets the data directory, unless the node is in-memory. */
  applyDirectory(option: Option | undefined, data: string | undefined = option?.value): void {
    if (this.given.isOn("memory", "cache"))
      this.report(option, unneeded("the node keeps its data in memory"));
    else this.apply(option, "data", data);
  }

  /** Reports the remaining options according to `rules`. Returns the names for which there is no rule. */
  finish(rules: Rules): string[] {
    for (const [name, all] of this.#pending) {
      const rule = ruleFor(rules, name);
      if (rule === undefined) continue;
      const last = all.at(-1)!;
      const value = last.args.length === 0 ? "true" : last.args.join(" ").toLowerCase();
      const verdict = typeof rule === "function" ? rule(value) : rule;
      this.report(last, value === "" && verdict.kind !== "unneeded" ? emptyValue : verdict);
      this.#pending.delete(name);
    }
    return [...this.#pending.keys()];
  }

  #overridden({ name, source }: Directive, winner: Origin): void {
    this.given.note(`${name} (${source})`, `overridden by ${winner.source}`);
  }
}

/** Whether a node has already stored data in a directory. */
export function hasNodeData(directory: string): boolean {
  return systemFiles.exists(`${directory}/identity.json`);
}

/** A directive that has been taken for translation. */
export interface Option extends Directive {
  readonly value: string;
}

/** Returns an option's name as the operator wrote it: as a flag, a variable or a key in the file. */
function labelOf({ name, source, rank }: Directive): string {
  return rank === ranks.file ? name : source;
}
