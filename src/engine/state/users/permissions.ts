import { Glob } from "../../../base/glob.ts";
import { copyToKeep } from "../../../base/memory/allocations.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { categories, categoriesOf, isOfModule } from "../../../protocol/commands/categories.ts";
import type { Command, KeyUse } from "../../../protocol/commands/definition.ts";
import { hasClaimOption, keyPositions, keySpecsOf } from "../../../protocol/commands/keys.ts";
import { commandNamed, commands } from "../../../protocol/commands/table.ts";
import { rulesAt } from "../../version.ts";
import { AllowedDatabases } from "./allowed-databases.ts";
import { KeyPatterns } from "./key-patterns.ts";
import type { LeasedKeys } from "./leased-keys.ts";
import { type IndexLookup, reachedKeyChecks } from "./reached-keys.ts";
import { READ, type SelectorRules, WRITE } from "./selector-rules.ts";

/**
 * Why the ACL denies a command. The checks run in the order database, command, key, channel. If several selectors deny
 * the command, ACL LOG and errors report the denial from the latest check in that order.
 */
export interface Denial {
  readonly reason: "database" | "command" | "key" | "channel";
  /** Index of the denied database, key or channel argument; 0 if the denial concerns the whole command. */
  readonly at: number;
}

/** The parts of the replicated state that ACL checks read. */
export interface AclState {
  readonly leasedKeys: LeasedKeys;
  readonly settings: { readonly databases: number };
}

const transferCommands: readonly string[] =
  "migrate psync replconf replicaof restore-asking slaveof sync".split(" ");

/** Rules that deny these commands had no effect in earlier releases, so they must not take away the root role. */
function isOptionalForRoot(command: Command): boolean {
  return isOfModule(command) || transferCommands.includes(command.fullName);
}

interface Pattern {
  readonly glob: Glob;
  readonly text: string;
}

/**
 * The rules of one ACL selector, compiled for fast checks. Every member checks the commands that a script calls
 * and must get the same result, so the meaning of a rule can change only with a new engine version.
 */
export class Permissions {
  /** Whether everything is allowed. */
  readonly isAll: boolean;
  /** Whether everything is allowed, except possibly the commands of `isOptionalForRoot`. This is etcd's root role. */
  readonly isRoot: boolean;
  /** Like `isRoot`, but the selector may be confined to databases. */
  readonly isRootInDatabases: boolean;
  /** Undefined if all databases are allowed. */
  readonly databases: AllowedDatabases | undefined;
  readonly #rules: SelectorRules;
  readonly #allowed: Uint8Array = new Uint8Array(commands.length);
  /** The IDs of the commands to which a rule other than `+@all` or `-@all` applies. */
  readonly #ruled: Set<number> = new Set();
  /** By command ID: the first arguments with which an otherwise denied command is allowed, as in SELECT 0. */
  readonly #firstArguments: Map<number, string[]> = new Map();
  readonly #keys: KeyPatterns;
  readonly #leased: LeasedKeys;
  readonly #channels: readonly Pattern[];

  constructor(rules: SelectorRules, state: AclState, version: number) {
    this.#leased = state.leasedKeys;
    this.databases = rules.databases && new AllowedDatabases(rules.databases, state);
    this.#rules = rules;
    if (rules.allowsCommands) this.#allowed.fill(1);
    for (const rule of rules.commands) this.#apply(rule, version);
    this.#keys = new KeyPatterns(rules.keys);
    this.#channels = [...rules.channels].map(patternOf);
    const denied = commands.filter(({ id }) => this.#allowed[id] === 0);
    this.isRootInDatabases = rules.allowsKeys && rules.allowsChannels && denied.every(isOptionalForRoot);
    this.isRoot = this.isRootInDatabases && rules.databases === undefined;
    this.isAll = this.isRoot && denied.length === 0;
  }

  #apply(rule: string, version: number): void {
    const isAllowed = rule.startsWith("+");
    const name = rule.slice(1);
    if (name.startsWith("@")) {
      for (const command of commands)
        if (categoriesOf(command).includes(name.slice(1))) this.#change(command, isAllowed);
      return;
    }
    const command = commandNamed(name);
    if (command !== undefined) {
      this.#change(command, isAllowed);
      return;
    }
    if (!isAllowed && rulesAt(version).ignoredArgumentDenials) return;
    const [outer, argument] = name.split("|") as [string, string];
    const id = commandNamed(outer)?.id;
    if (id !== undefined) this.#firstArguments.set(id, [...(this.#firstArguments.get(id) ?? []), argument]);
  }

  #change(command: Command, isAllowed: boolean): void {
    for (const { id } of [command, ...command.children]) {
      this.#allowed[id] = isAllowed ? 1 : 0;
      this.#ruled.add(id);
      this.#firstArguments.delete(id);
    }
  }

  /** Whether a rule names the command or one of its categories. */
  hasRuleFor({ id }: Command): boolean {
    return this.#ruled.has(id);
  }

  /** Returns why a command is denied in database `db` under this engine version, or undefined if it is allowed. */
  check(
    command: Command,
    args: Arguments,
    db: number,
    version: number,
    indexes?: IndexLookup,
  ): Denial | undefined {
    if (this.isAll) return undefined;
    const at = this.databases?.check(command, args, db);
    if (at !== undefined) return { reason: "database", at };
    if (this.#allowsSingleKey(command, args) || command.flags.includes("no_auth")) return undefined;
    if (!this.#allowsCommand(command, args)) return { reason: "command", at: 0 };
    return this.#deniedKey(command, args, version, indexes) ?? this.#deniedChannel(command, args);
  }

  /**
   * The fast path of `check`, for a command whose only key is its first argument. Returns false if the full
   * check has to decide.
   */
  #allowsSingleKey({ id, keyUseByOptions }: Command, args: Arguments): boolean {
    const access = singleKeyAccess[id]!;
    if (access < 0 || this.#allowed[id] !== 1) return false;
    // Options can change the access. READ and WRITE together suffice for all of them, in every engine version.
    const required = keyUseByOptions === undefined ? access : READ | WRITE;
    return this.#keys.allowsKey(args.bytes, args.start[1]!, args.end[1]!, required);
  }

  #allowsCommand({ id }: Command, args: Arguments): boolean {
    if (this.#allowed[id] === 1) return true;
    const tokens = this.#firstArguments.get(id);
    return tokens !== undefined && args.count > 1 && tokens.some((word) => args.is(1, word));
  }

  #deniedKey(command: Command, args: Arguments, version: number, indexes?: IndexLookup): Denial | undefined {
    if (this.#rules.allowsKeys) return undefined;
    // Old log entries must keep their results: release 0.1.0 finds no keys in XREADGROUP with CLAIM, so the
    // command passes this check and then fails with a syntax error.
    if (!rulesAt(version).redis8Arguments && command.keysAfter !== undefined && hasClaimOption(args))
      return undefined;
    const useByOptions = rulesAt(version).keyUseByOptions ? command.keyUseByOptions?.(args, 0) : undefined;
    for (const spec of keySpecsOf(command)) {
      const access = accessFor(useByOptions ?? spec.use);
      if (spec.use === "not_key") continue;
      for (const at of keyPositions(spec, args, 0) ?? [])
        if (!this.#keys.allowsKey(args.bytes, args.start[at]!, args.end[at]!, access))
          return { reason: "key", at };
    }
    const at = reachedKeyChecks[command.id]?.(args, this.#keys, this.#leased, indexes);
    return at === undefined ? undefined : { reason: "key", at };
  }

  #deniedChannel({ publishes, subscribes }: Command, args: Arguments): Denial | undefined {
    if (this.#rules.allowsChannels || (publishes ?? subscribes) === undefined) return undefined;
    const end = subscribes === undefined ? 2 : args.count;
    for (let at = 1; at < end; at++)
      if (!this.allowsChannel(args.text(at), subscribes === "patterns")) return { reason: "channel", at };
    return undefined;
  }

  /** Whether a channel may be used. A subscription pattern must appear in the rules literally. */
  allowsChannel(name: string, isPattern: boolean): boolean {
    if (this.#rules.allowsChannels) return true;
    if (isPattern) return this.#channels.some(({ text }) => text === name);
    const bytes = Buffer.from(name, "latin1");
    return this.#channels.some(({ glob }) => glob.matches(bytes, 0, bytes.length));
  }
}

/** Validates the command and category names in a selector's rules. Returns an error message, or "". */
export function unknownIn({ commands: rules }: Pick<SelectorRules, "commands">): string {
  for (const rule of rules) {
    const name = rule.slice(1);
    if (name.startsWith("@") ? categories.includes(name.slice(1)) : commandNamed(name) !== undefined)
      continue;
    const tokens = name.split("|");
    const outer = commandNamed(tokens[0]!);
    if (tokens.length === 3 && commandNamed(`${tokens[0]}|${tokens[1]}`) !== undefined) return ofSubcommand;
    if (outer === undefined || tokens.length !== 2 || !rule.startsWith("+")) return unknownName;
    if (tokens[1] === "") return "Syntax error";
    // Redis treats the second word of DEBUG as an argument, not a subcommand.
    if (outer.children.length > 0 && outer.parsesSubcommand !== true) return unknownName;
  }
  return "";
}

const unknownName = "Unknown command or category name in ACL";
const ofSubcommand = "Allowing first-arg of a subcommand is not supported";

/** The access (READ, WRITE) that a command needs to a key, given the flags of its key specification. */
function accessFor(use: KeyUse): number {
  let access = accessByUse.get(use);
  if (access === undefined) {
    access = (use.includes("access") ? READ : 0) | (/insert|delete|update/.test(use) ? WRITE : 0);
    accessByUse.set(use, access);
  }
  return access;
}

const accessByUse: Map<KeyUse, number> = new Map();

/**
 * By command ID: the access that a command needs to the key in its first argument, or -1 if anything else has to
 * be checked, such as other keys or channels.
 */
const singleKeyAccess: Int8Array = Int8Array.from(commands, (command) => {
  const { isPlain, id, publishes, subscribes } = command;
  if (!isPlain || (reachedKeyChecks[id] ?? publishes ?? subscribes) !== undefined) return -1;
  const specs = keySpecsOf(command);
  return specs.length === 1 ? accessFor(specs[0]!.use) : -1;
});

function patternOf(text: string): Pattern {
  return { glob: new Glob(copyToKeep(text)), text };
}
