import { engineVersionMax, rulesAt } from "../../version.ts";

/** Access bits: what a user may do with the keys that match a pattern. */
export const READ = 1;
export const WRITE = 2;

/**
 * The rules of one ACL selector: the allowed commands, keys, channels and databases. They are stored as text, since
 * members of different releases know different commands and must reach the same state.
 */
export class SelectorRules {
  /** Whether all commands are allowed, including those of later releases, unless a rule denies them. */
  allowsCommands = false;
  /**
   * Maps a command or category name ("get", "@dangerous") to its rule ("+get", "-@dangerous"), in the order
   * in which the rules apply.
   */
  readonly #commands: Map<string, string> = new Map();
  /** Maps a command name to the "command|subcommand" names that have a rule in `#commands`. */
  readonly #subcommands: Map<string, Set<string>> = new Map();
  allowsKeys = false;
  /** Maps each key pattern to its access bits (READ, WRITE). */
  readonly keys: Map<string, number> = new Map();
  allowsChannels = false;
  readonly channels: Set<string> = new Set();
  /** The allowed databases in ascending order; undefined if all are allowed. */
  databases: ReadonlySet<number> | undefined = undefined;
  readonly #version: number;

  /** `version` is the engine version whose syntax applies. */
  constructor(version: number = engineVersionMax) {
    this.#version = version;
  }

  /** Applies a rule in the syntax of ACL SETUSER. Returns an error message, or "" if it is valid. */
  apply(rule: string): string {
    const word = rule.toLowerCase();
    switch (word) {
      case "allkeys":
      case "~*":
      case "resetkeys":
        this.allowsKeys = word !== "resetkeys";
        this.keys.clear();
        return "";
      case "allchannels":
      case "&*":
      case "resetchannels":
        this.allowsChannels = word !== "resetchannels";
        this.channels.clear();
        return "";
      case "allcommands":
      case "+@all":
      case "nocommands":
      case "-@all":
        this.allowsCommands = word === "allcommands" || word === "+@all";
        this.#commands.clear();
        this.#subcommands.clear();
        return "";
    }
    if (/^(?:db=|alldbs$|resetdbs$)/.test(word) && rulesAt(this.#version).databasePermissions)
      return this.#setDatabases(word);
    if (word.startsWith("~") || word.startsWith("%")) return this.#addKeys(rule);
    if (word.startsWith("&")) return this.#addChannels(rule.slice(1));
    if (!/^[+-]@?[^@|]/.test(word) || hasSpace(word, this.#version)) return wrongSyntax;
    this.#addCommand(word);
    return "";
  }

  #addKeys(rule: string): string {
    if (this.allowsKeys) return afterAllKeys;
    // As in Redis, permissions without a pattern apply to the empty key.
    const omitsPattern = rulesAt(this.#version).redis8Replies && !rule.includes("~");
    const parts = /^(?:~|%(R|W|RW|WR)~)(.*)$/is.exec(omitsPattern ? `${rule}~` : rule);
    if (parts === null || hasSpace(parts[2]!, this.#version)) return wrongSyntax;
    const access = parts[1]?.toUpperCase() ?? "RW";
    const pattern = parts[2]!;
    const added = (access.includes("R") ? READ : 0) | (access.includes("W") ? WRITE : 0);
    this.keys.set(pattern, (this.keys.get(pattern) ?? 0) | added);
    return "";
  }

  #addChannels(pattern: string): string {
    if (this.allowsChannels) return afterAllChannels;
    if (hasSpace(pattern, this.#version)) return wrongSyntax;
    this.channels.add(pattern);
    return "";
  }

  /** As in Valkey, a list replaces the earlier one, and may name databases that do not exist. */
  #setDatabases(rule: string): string {
    if (rule.endsWith(",")) return wrongSyntax;
    const numbers: number[] = [];
    for (const item of rule.startsWith("db=") ? rule.slice(3).split(",") : []) {
      if (!/^[ \t-\r]*[+-]?\d+$/.test(item)) return wrongSyntax;
      const db = Number(item);
      if (db < 0 || db >= 2 ** 31) return "The provided database ID is out of range";
      numbers.push(db);
    }
    this.databases = rule === "alldbs" ? undefined : new Set(numbers.sort((a, b) => a - b));
    return "";
  }

  /**
   * Adds a command rule, which replaces earlier ones for the same command or category and for that command's
   * subcommands.
   */
  #addCommand(rule: string): void {
    const name = rule.slice(1);
    const [outer = "", inner] = name.split("|", 2);
    const subcommands = this.#subcommands.get(outer) ?? new Set();
    if (inner === undefined) {
      for (const subcommand of subcommands) this.#commands.delete(subcommand);
      this.#subcommands.delete(outer);
    } else this.#subcommands.set(outer, subcommands.add(name));
    this.#commands.delete(name);
    this.#commands.set(name, rule);
  }

  /** Rules for commands in the order in which they apply: "+get", "-@dangerous", "+config|get". */
  get commands(): string[] {
    return [...this.#commands.values()];
  }

  /** The rules for commands, as ACL GETUSER shows them. */
  get commandText(): string {
    return [this.allowsCommands ? "+@all" : "-@all", ...this.commands].join(" ");
  }

  get keyText(): string {
    return this.allowsKeys
      ? "~*"
      : [...this.keys].map(([pattern, access]) => sigils[access]! + pattern).join(" ");
  }

  get channelText(): string {
    return this.allowsChannels ? "&*" : [...this.channels].map((pattern) => `&${pattern}`).join(" ");
  }

  get databaseText(): string {
    if (this.databases === undefined) return "alldbs";
    return this.databases.size === 0 ? "" : `db=${[...this.databases].join(",")}`;
  }

  /** All rules as text, from which `apply` rebuilds the same selector. It omits `alldbs`, which Redis does not know. */
  get text(): string {
    const channels = [this.allowsChannels ? "" : "resetchannels", this.channelText];
    const databases = this.databases === undefined ? "" : this.databaseText || "resetdbs";
    return [this.keyText, ...channels, databases, this.commandText].filter((part) => part !== "").join(" ");
  }
}

/** Whether a rule, a selector or the text of a user contains `db=`, `alldbs` or `resetdbs`. */
export function hasDatabaseRule(text: string): boolean {
  return /(?:^| )\(?(?:db=|(?:all|reset)dbs\b)/i.test(text);
}

/** The prefix of a key pattern, indexed by its access bits. */
const sigils: readonly string[] = ["", "%R~", "%W~", "~"];

/**
 * Whether a name or pattern contains ASCII whitespace or NUL. Older engine versions also reject the byte 0xA0,
 * which is part of many UTF-8 characters.
 */
export function hasSpace(text: string, version: number = engineVersionMax): boolean {
  return (rulesAt(version).asciiAclWhitespace ? /[ \t\n\v\f\r\0]/ : /[\s\0]/).test(text);
}

export const wrongSyntax = "Syntax error";
const afterAllKeys =
  "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. Try 'resetkeys' to start with an empty list of patterns";
const afterAllChannels =
  "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. Try 'resetchannels' to start with an empty list of channels";
