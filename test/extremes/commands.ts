import type { Prng } from "../../sim/prng.ts";
import { commandsById } from "../../src/engine/commands/index.ts";
import type { Command, CommandGroup } from "../../src/protocol/commands/definition.ts";
import { parseSyntax, type SyntaxArgument } from "../../src/protocol/commands/syntax.ts";
import { commands } from "../../src/protocol/commands/table.ts";
import { keysOf } from "./datasets.ts";
import { restorePayload } from "./payloads.ts";
import { type Step, stepOf, type Words } from "./step.ts";
import { float, glob, integer, size, text, times } from "./values.ts";

/** Every command of the command table that the engine executes for clients. */
export const engineCommands: readonly Command[] = commands.filter(
  (command) =>
    commandsById[command.id] !== undefined && !command.isInternal && command.wrappedCommandAt === undefined,
);

/** Generates `command` from its syntax with extreme arguments. */
export function commandStep(random: Prng, command: Command, group: CommandGroup): Step {
  return wrapped(random, command, new ArgumentGenerator(random, group).generate(command));
}

/** Returns a step that executes a command alone, in MULTI, in a script or in a session. */
export function wrapped(random: Prng, command: Command, words: Words): Step {
  const bytes = words.reduce((sum, word) => sum + word.length + 16, 0);
  const repeats = size(random, Math.min(5000, Math.ceil((4 << 20) / bytes)));
  const kind = random.below(20);
  if (kind < 3) return { commands: times(repeats, () => words), isMulti: true };
  if (kind < 6) {
    // An endless loop finds work that is not counted. The result is stored, so a reply that differs between members changes the state hash.
    const script = `local r for i = 1, ${random.chance(0.5) ? repeats : 1e9} do r = redis.pcall(unpack(ARGV)) end redis.call('SET', 'result', cmsgpack.pack(r))`;
    return stepOf(["EVAL", script, "0", ...words]);
  }
  if (kind === 6 && command.isWrite && !command.flags.includes("no_multi") && !command.waits)
    return stepOf(["SESSION", "ID", "1", String(1 + random.below(50)), "1", ...words]);
  if (kind < 14 && command.waits) return stepOf(["KVORUM", "WAIT", "1", "0", ...words]);
  return stepOf(words);
}

/** Generates the arguments of one command. */
class ArgumentGenerator {
  readonly #random: Prng;
  readonly #group: CommandGroup;
  /** How often repeatable arguments are repeated. Arguments such as numkeys announce this number. */
  readonly #width: number;
  /** Whether repeated arguments have the same value each time. */
  readonly #isUniform: boolean;
  #bytesLeft = 16 << 20;

  constructor(random: Prng, group: CommandGroup) {
    this.#random = random;
    this.#group = group;
    this.#width = random.chance(0.7) ? 1 + random.below(2) : size(random, 30_000);
    this.#isUniform = random.chance(0.5);
  }

  generate({ fullName, syntax }: Command): Words {
    const words = parseSyntax(syntax).flatMap((argument) => this.#argument(argument, 0));
    if (this.#random.chance(0.05) && words.length > 0)
      words[this.#random.below(words.length)] = text(this.#random, 1 << 20);
    return [...fullName.toUpperCase().split("|"), ...words];
  }

  #argument(argument: SyntaxArgument, index: number): string[] {
    if (argument.optional && this.#random.chance(argument.multiple ? 0.2 : 0.6)) return [];
    const token = argument.token === undefined ? [] : [argument.token];
    const first = this.#once(argument, index);
    if (!argument.multiple) return [...token, ...first];
    const bytes = first.reduce((sum, word) => sum + word.length, 1);
    const count = Math.min(this.#width, Math.ceil((8 << 20) / bytes));
    return times(count, (i) => [
      ...(i === 0 || argument.multipleToken ? token : []),
      ...(i === 0 || this.#isUniform ? first : this.#once(argument, i)),
    ]).flat();
  }

  #once(argument: SyntaxArgument, index: number): string[] {
    if (argument.type === "pure-token") return [];
    if (argument.type === "oneof") return this.#argument(this.#random.pick(argument.parts), index);
    if (argument.type === "block") return argument.parts.flatMap((part) => this.#argument(part, index));
    // One invalid value rejects the whole command, so values late in a long list are ordinary.
    const value = (index > 2 && ordinaryValue(argument, index)) || this.#value(argument);
    this.#bytesLeft -= value.length;
    return [this.#bytesLeft < 0 ? value.slice(0, 20) : value];
  }

  #value({ name, type }: SyntaxArgument): string {
    const random = this.#random;
    if (/^num(keys|fields|ids)$/.test(name))
      return random.chance(0.9) ? String(this.#width) : integer(random);
    const special = specialValue(random, name);
    if (special !== undefined) return special;
    if (type === "key")
      return random.chance(name === "key" ? 0.9 : 0.7) ? random.pick(keysOf(this.#group)) : this.#otherKey();
    if (type === "integer" || type === "unix-time") return integer(random);
    if (type === "double") return float(random);
    if (type === "pattern") return glob(random);
    if (random.chance(0.7)) return random.pick(["0", "0", "1"]);
    return random.pick([integer, float, () => text(random, 8 << 20)])(random);
  }

  #otherKey(): string {
    return this.#random.chance(0.5)
      ? text(this.#random, 70_000)
      : this.#random.pick(["", "other", "string:0", "set:0"]);
  }
}

function ordinaryValue({ name, type }: SyntaxArgument, index: number): string | undefined {
  if (name === "encoding") return "u8";
  if (type === "key") return undefined;
  return String(type === "double" ? index % 80 : index);
}

/** Returns a value for an argument that has a syntax of its own, and undefined for other arguments. */
function specialValue(random: Prng, name: string): string | undefined {
  const unsigned = (): string => integer(random).replace("-", "");
  if (name === "serialized-value") return restorePayload(random);
  if (name === "encoding") return random.pick(["u1", "u8", "i64", "u63", "i1", `i${integer(random)}`]);
  if (name === "offset" && random.chance(0.1)) return `#${integer(random)}`;
  if (name === "min" || name === "max") {
    const widest = name === "min" ? ["-inf", "-", "0"] : ["+inf", "+", "-1"];
    return random.pick([...widest, ...widest, `(${float(random)}`, `[${text(random, 1 << 20)}`]);
  }
  if (/^(id|(start|end|last)-?id|max_deleted_entry_id)$/.test(name)) {
    const usual = name === "end-id" ? "+" : name === "start-id" ? "-" : random.pick(["0", "1", ">"]);
    return random.pick([
      usual,
      usual,
      usual,
      `${unsigned()}-${unsigned()}`,
      `${unsigned()}-*`,
      `(${unsigned()}`,
    ]);
  }
  if (name === "by-pattern" || name === "get-pattern")
    return random.pick(["#", "nosort", "string:*", "hash:*->0", "*", `${text(random, 1 << 20)}*`]);
  if (name === "subcommand") return random.pick(["GETREG", "DECODE", "ENCODING", "TODENSE"]);
  if (name === "fact") return random.pick(["VALUE", "NUMBER", "VERSION", "CREATED", "REVISION", "LEASE"]);
  if (name === "comparison") return random.pick(["=", "!=", "<", ">"]);
  if (name === "lease") return String(1 + random.below(12));
  return name.endsWith("-pattern") ? glob(random) : undefined;
}
