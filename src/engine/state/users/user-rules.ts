import { engineVersionMax, rulesAt } from "../../version.ts";
import { SelectorRules, wrongSyntax } from "./selector-rules.ts";

/**
 * A user as ACL SETUSER defines it: whether it may log in, its passwords, and its permissions. A command is
 * allowed if any selector allows it.
 */
export class UserRules {
  isOn = false;
  /** Whether any password is accepted. */
  needsNoPassword = false;
  /** "sanitize-payload", "skip-sanitize-payload" or "". It has no effect, since RESTORE always validates. */
  #payload = "";
  /** Hashes of passwords: 64 hexadecimal digits, or "scrypt-" with salt and digest. */
  readonly passwords: Set<string> = new Set();
  /**
   * etcd's role data, used only by the etcd API. For a user, maps "role:NAME" to "". For a role, maps
   * "range:KEY:END" to a digit that encodes the permitted access.
   */
  readonly grants: Map<string, string> = new Map();
  /** The ACL selectors. The first is the root selector: the rules that are not in parentheses. */
  selectors: SelectorRules[];
  readonly #version: number;

  /** `version` is the engine version whose syntax applies. */
  constructor(version: number = engineVersionMax) {
    this.#version = version;
    this.selectors = [new SelectorRules(version)];
  }

  /**
   * Parses a user from rules in the format of ACL LIST, as the `text` getter returns them. Code that runs while
   * a log entry is applied must pass the state's current engine `version`.
   */
  static from(text: string, version: number = engineVersionMax): UserRules {
    const user = new UserRules(version);
    const rules = rulesAt(version).asciiAclWhitespace ? splitRules(text) : splitLegacyRules(text);
    for (const rule of rules) user.apply(rule);
    return user;
  }

  /**
   * Applies a rule in the syntax of ACL SETUSER, with passwords as hashes. Returns an error message, or "" if
   * it is valid.
   */
  apply(rule: string): string {
    switch (rule.toLowerCase()) {
      case "":
        return "";
      case "on":
      case "off":
        this.isOn = rule.length === 2;
        return "";
      case "nopass":
      case "resetpass":
        this.needsNoPassword = rule.toLowerCase() === "nopass";
        this.passwords.clear();
        return "";
      case "sanitize-payload":
      case "skip-sanitize-payload":
        this.#payload = rule.toLowerCase();
        return "";
      case "clearselectors":
        this.selectors.length = 1;
        return "";
      case "reset":
        for (const word of resetRules) this.apply(word);
        this.grants.clear();
        return "";
    }
    if (rule.startsWith("#") || rule.startsWith("!")) return this.#changePassword(rule[0]!, rule.slice(1));
    if (rule.startsWith("(")) return this.#addSelector(rule);
    if (/^-?(?:role|range):/.test(rule)) return this.#changeGrant(rule);
    return this.selectors[0]!.apply(rule);
  }

  #changePassword(sign: string, hash: string): string {
    if (!isPasswordHash(hash)) return noHash;
    if (sign === "!") return this.passwords.delete(hash) ? "" : noSuchPassword;
    this.needsNoPassword = false;
    this.passwords.add(hash);
    return "";
  }

  #changeGrant(rule: string): string {
    const [name = "", value = ""] = rule.replace(/^-/, "").split("=");
    if (!rule.startsWith("-")) this.grants.set(name, value);
    else if (!this.grants.delete(name)) return "The user does not have it";
    return "";
  }

  #addSelector(rule: string): string {
    if (!rule.endsWith(")")) return wrongSyntax;
    const selector = new SelectorRules(this.#version);
    for (const word of rule.slice(1, -1).split(" ")) {
      const problem = word === "" ? "" : selector.apply(word);
      if (problem !== "") return problem;
    }
    this.selectors.push(selector);
    return "";
  }

  /** Whether any selector is confined to databases. */
  get hasDatabaseRules(): boolean {
    return this.selectors.some(({ databases }) => databases !== undefined);
  }

  /** The flags that ACL GETUSER shows. */
  get flags(): string[] {
    const flags = [this.isOn ? "on" : "off", this.needsNoPassword ? "nopass" : "", this.#payload];
    return flags.filter((flag) => flag !== "");
  }

  /** The user as ACL LIST shows it. `from` parses this text. */
  get text(): string {
    const [root, ...others] = this.selectors;
    const passwords = [...this.passwords].map((hash) => `#${hash}`);
    const grants = [...this.grants].map(([name, value]) => (value === "" ? name : `${name}=${value}`));
    const selectors = [root!.text, ...others.map(({ text }) => `(${text})`)];
    return [...this.flags, ...passwords, ...selectors, ...grants].join(" ");
  }
}

/**
 * Splits rules at spaces, but not within a selector. Patterns may contain parentheses, so a selector ends at
 * the last ")" before the next selector or etcd grant.
 */
export function splitRules(text: string): string[] {
  return text.match(/\((?:(?! (?:\(|role:|range:)).)*\)|[^ ]+/gs) ?? [];
}

/** Splits rules as release 0.1.0 does, which ends a selector at its first ")". Old log entries need it. */
function splitLegacyRules(text: string): string[] {
  return text.match(/\([^)]*\)|[^ ]+/g) ?? [];
}

/**
 * Whether a text is a password hash: 64 hexadecimal digits (SHA-256, as in Redis), or "scrypt-" with a salt
 * and digest. This server generates the latter, since SHA-256 is fast to brute-force.
 */
function isPasswordHash(text: string): boolean {
  return /^(?:[0-9a-f]{64}|scrypt-[0-9a-f]{32}-[0-9a-f]{64})$/.test(text);
}

const resetRules = [
  "resetpass",
  "resetkeys",
  "resetchannels",
  "alldbs",
  "off",
  "sanitize-payload",
  "clearselectors",
  "-@all",
];
const noHash =
  "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters";
export const noSuchPassword = "The password you are trying to remove from the user does not exist";
