import { categoriesOf } from "../../../protocol/commands/categories.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import { type KeySpec, keySpecsOf } from "../../../protocol/commands/keys.ts";
import { tipsOf } from "../../../protocol/commands/sharding.ts";
import { parseSyntax, type SyntaxArgument } from "../../../protocol/commands/syntax.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";

/**
 * Writes a command as COMMAND INFO shows it, in the form of Redis 7:
 *
 *     name · arity · flags · first key · last key · step · ACL categories · tips · key specs · subcommands
 *
 * The only tips are the request and response policies.
 */
export function writeInfo(out: ReplyWriter, command: Command): void {
  out.array(10);
  out.bulkText(command.fullName);
  out.integer(command.arity);
  writeWords(out, command.flags);
  out.integer(command.firstKey);
  out.integer(command.lastKey);
  out.integer(command.keyStep);
  writeWords(
    out,
    categoriesOf(command).map((category) => `@${category}`),
  );
  const tips = tipsOf(command);
  out.set(tips.length);
  for (const tip of tips) out.bulkText(tip);
  const specs = keySpecsOf(command);
  out.set(specs.length);
  for (const spec of specs) writeKeySpec(out, spec);
  if (command.children.length === 0) out.set(0);
  else out.array(command.children.length);
  for (const child of command.children) writeInfo(out, child);
}

/** Writes a set of simple strings. */
export function writeWords(out: ReplyWriter, strings: readonly string[]): void {
  out.set(strings.length);
  for (const word of strings) out.simple(word);
}

function writeKeySpec(out: ReplyWriter, spec: KeySpec): void {
  const { first, last, step, use, isCounted, keyword } = spec;
  out.map(3);
  out.bulkText("flags");
  writeWords(out, use.split(" "));
  out.bulkText("begin_search");
  if (spec.isUnknown) {
    writeSearch(out, "unknown", []);
    out.bulkText("find_keys");
    writeSearch(out, "unknown", []);
    return;
  }
  if (keyword === undefined) writeSearch(out, "index", [["index", first]]);
  else {
    writeSearch(out, "keyword", [
      ["keyword", keyword],
      ["startfrom", first],
    ]);
  }
  out.bulkText("find_keys");
  if (isCounted) {
    writeSearch(out, "keynum", [
      ["keynumidx", 0],
      ["firstkey", 1],
      ["keystep", step],
    ]);
    return;
  }
  writeSearch(out, "range", [
    ["lastkey", last < 0 || keyword !== undefined ? last : last - first],
    ["keystep", step],
    ["limit", spec.hasIds ? 2 : 0],
  ]);
}

function writeSearch(
  out: ReplyWriter,
  type: string,
  spec: readonly (readonly [string, number | string])[],
): void {
  out.map(2);
  out.bulkText("type");
  out.bulkText(type);
  out.bulkText("spec");
  out.map(spec.length);
  for (const [name, value] of spec) {
    out.bulkText(name);
    if (typeof value === "string") out.bulkText(value);
    else out.integer(value);
  }
}

/** Writes a command's name and its description for COMMAND DOCS, as one pair of a map. */
export function writeDocs(out: ReplyWriter, command: Command): void {
  const { fullName, summary, since, group, complexity, children } = command;
  const syntax = parseSyntax(command.syntax);
  out.bulkText(fullName);
  out.map(4 + (syntax.length > 0 ? 1 : 0) + (children.length > 0 ? 1 : 0));
  writePair(out, "summary", summary);
  writePair(out, "since", since);
  writePair(out, "group", group);
  writePair(out, "complexity", complexity);
  if (syntax.length > 0) {
    out.bulkText("arguments");
    new ArgumentWriter(out, keySpecsOf(command).length).writeAll(syntax);
  }
  if (children.length === 0) return;
  out.bulkText("subcommands");
  out.map(children.length);
  for (const child of children) writeDocs(out, child);
}

function writePair(out: ReplyWriter, name: string, value: string): void {
  out.bulkText(name);
  out.bulkText(value);
}

/** Writes the tree of a command's arguments for COMMAND DOCS. */
class ArgumentWriter {
  readonly #out: ReplyWriter;
  readonly #keySpecs: number;
  /**
   * Number of key arguments written so far. The n-th refers to the n-th key specification, or to the last if
   * there are fewer.
   */
  #keys = 0;

  constructor(out: ReplyWriter, keySpecs: number) {
    this.#out = out;
    this.#keySpecs = keySpecs;
  }

  writeAll(list: readonly SyntaxArgument[]): void {
    this.#out.array(list.length);
    for (const argument of list) this.#write(argument);
  }

  #write(argument: SyntaxArgument): void {
    const { name, type, token, parts } = argument;
    const out = this.#out;
    const flags = flagsOf(argument);
    const fields = [type === "key", token !== undefined, flags.length > 0, parts.length > 0];
    out.map(2 + fields.filter(Boolean).length);
    writePair(out, "name", name);
    writePair(out, "type", type);
    if (type === "key") {
      out.bulkText("key_spec_index");
      out.integer(Math.min(this.#keys++, this.#keySpecs - 1));
    }
    if (token !== undefined) writePair(out, "token", token);
    if (flags.length > 0) {
      out.bulkText("flags");
      writeWords(out, flags);
    }
    if (parts.length === 0) return;
    out.bulkText("arguments");
    this.writeAll(parts);
  }
}

function flagsOf({ optional, multiple, multipleToken }: SyntaxArgument): string[] {
  const flags = [optional && "optional", multiple && "multiple", multipleToken && "multiple_token"];
  return flags.filter((flag) => flag !== false);
}
