import { limits } from "../../base/limits.ts";
import { readDouble } from "../../base/math/parse-double.ts";
import { SearchError, unsupported } from "../errors.ts";
import { badArgument, shown, tooLarge } from "./errors.ts";

/** Reads the arguments of a command from left to right. The parameter `option` names the option in an error. */
export class SearchArguments {
  readonly #words: readonly string[];
  #at = 0;

  constructor(words: readonly string[]) {
    this.#words = words;
  }

  /** The number of arguments that were read. */
  get position(): number {
    return this.#at;
  }

  get isDone(): boolean {
    return this.#at === this.#words.length;
  }

  /** Skips the next argument if it is `keyword` in any letter case. */
  accept(keyword: string): boolean {
    const word = this.#words[this.#at];
    if (word?.length !== keyword.length || word.toUpperCase() !== keyword) return false;
    this.#at++;
    return true;
  }

  text(option: string): string {
    if (this.isDone) throw badArgument(option, "another argument");
    return this.#words[this.#at++]!;
  }

  /** Reads one of `choices` in any letter case. */
  choice<Choice extends string>(option: string, choices: readonly Choice[]): Choice {
    const choice = choices.find((keyword) => this.accept(keyword));
    if (choice === undefined) throw badArgument(option, choices.join(" or "));
    return choice;
  }

  /** Reads a count, and returns that many arguments. */
  list(option: string): readonly string[] {
    const count = countOf(this.text(option), option);
    if (count > this.#words.length - this.#at)
      throw badArgument(option, `${count} arguments after the count`);
    this.#at += count;
    return this.#words.slice(this.#at - count, this.#at);
  }

  /** Reads the value of an option for which kvorum has only some of the values of Redis. */
  only<Choice extends string>(option: string, ...supported: readonly Choice[]): Choice {
    const value = this.text(option);
    const choice = supported.find((keyword) => keyword === value.toUpperCase());
    if (choice === undefined)
      throw unsupported(`${option} ${shown(value)}`, `use ${option} ${supported.join(" or ")}`);
    return choice;
  }
}

/** Parses an integer that is not negative. */
export function countOf(text: string, option: string): number {
  if (!/^\+?\d{1,19}$/.test(text)) throw badArgument(option, "an integer that is not negative");
  return Number(text);
}

/** Parses a finite number that is not negative. */
export function amountOf(text: string, option: string): number {
  const value = readDouble(text);
  if (value === undefined || value < 0 || !Number.isFinite(value))
    throw badArgument(option, "a number that is not negative");
  return Math.abs(value);
}

export function checkedWeight(weight: number): number {
  if (weight > limits.searchWeightFactorMax)
    throw tooLarge(
      `a weight, or a product of nested weights, may be at most ${limits.searchWeightFactorMax}`,
    );
  return weight;
}

/** The error for an argument that is not an option. `omitted` has the options of Redis, each with advice. */
export function unknownOption(word: string, omitted: ReadonlyMap<string, string>): SearchError {
  const option = word.toUpperCase();
  return omitted.has(option)
    ? unsupported(option, omitted.get(option))
    : new SearchError(`Unknown argument \`${shown(word)}\``);
}
