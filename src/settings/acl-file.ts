import { createHash } from "node:crypto";
import { limits } from "../base/limits.ts";
import { applyChecked, joinSelectors } from "../engine/state/users/rule-checks.ts";
import { hasSpace } from "../engine/state/users/selector-rules.ts";
import { UserRules } from "../engine/state/users/user-rules.ts";
import { defaultUser } from "../engine/state/users/users.ts";
import { systemFiles } from "../platform/disk/files.ts";
import { type ConfigFile, significantLines } from "./file-entries.ts";

/** A user from an ACL file or from a `user` line of a redis.conf. Its strings hold UTF-8 bytes as latin1. */
export interface ConfiguredUser {
  readonly name: string;
  /** The rules in the format of ACL LIST, with every password as a SHA-256 hash. */
  readonly rules: string;
  /** The passwords that were given in plain text, by their SHA-256 hash. */
  readonly plainPasswords: ReadonlyMap<string, string>;
  /** The file and line, such as "users.acl:3". */
  readonly source: string;
}

/** The arguments of a `user` line: the name, then the rules. */
export interface UserLine {
  readonly args: readonly string[];
  readonly source: string;
}

export interface UsersReading {
  readonly users: readonly ConfiguredUser[];
  /** The errors of all lines. None of them contains a password. */
  readonly problems: readonly string[];
}

/** Reads the users of an ACL file. `requirepass` is the node's setting, which the file must not contradict. */
export function loadAclFile(path: string, requirepass: string): UsersReading {
  let text: string;
  try {
    text = systemFiles.readSavedText(path, limits.aclFileBytesMax);
  } catch (error) {
    return { users: [], problems: [`the ACL file is unusable: ${(error as Error).message}`] };
  }
  return readAclFile({ path, text }, requirepass);
}

/** Parses the text of an ACL file. As in Redis, quotes have no special meaning in it. */
export function readAclFile(file: ConfigFile, requirepass: string): UsersReading {
  const lines: UserLine[] = [];
  const malformed: string[] = [];
  for (const { line, source } of significantLines(file)) {
    const [keyword, ...args] = line.split(/[ \t]+/);
    if (keyword!.toLowerCase() === "user") lines.push({ args, source });
    else malformed.push(`${source}: expected a line such as "user NAME on >PASSWORD ~* +@all"`);
  }
  const { users, problems } = readUserLines(lines, requirepass);
  return { users, problems: [...malformed, ...problems] };
}

/** Validates `user` lines, and returns their users in the order of their names. */
export function readUserLines(lines: readonly UserLine[], requirepass: string): UsersReading {
  const users = new Map<string, ConfiguredUser>();
  const problems: string[] = [];
  for (const line of lines) {
    const user = readUser(line);
    if (typeof user === "string") problems.push(`${line.source}: ${user}`);
    else if (users.has(user.name))
      problems.push(`${line.source}: this user is already defined at ${users.get(user.name)!.source}`);
    else users.set(user.name, user);
  }
  const open = users.get(defaultUser);
  if (open !== undefined && isOpen(open) && requirepass !== "")
    problems.push(
      `${open.source}: the user default has nopass, which would disable requirepass; remove this line, or give the user a password`,
    );
  return { users: [...users.values()].sort((a, b) => (a.name < b.name ? -1 : 1)), problems };
}

/** Whether clients have to authenticate, according to `requirepass` and the configured users. */
export function requiresPassword(settings: {
  readonly requirepass: string;
  readonly users?: readonly ConfiguredUser[];
}): boolean {
  const user = settings.users?.find(({ name }) => name === defaultUser);
  return user === undefined ? settings.requirepass !== "" : !isOpen(user);
}

function isOpen({ rules }: ConfiguredUser): boolean {
  const { isOn, needsNoPassword } = UserRules.from(rules);
  return isOn && needsNoPassword;
}

/** Returns the user that a line defines, or the error. */
function readUser({ args, source }: UserLine): ConfiguredUser | string {
  const [name = "", ...words] = args.map((word) => Buffer.from(word).toString("latin1"));
  if (name === "" || hasSpace(name)) return "expected a user name without spaces after the word user";
  const rules = joinSelectors(words);
  if (typeof rules === "string") return "a selector has no closing parenthesis";
  const user = new UserRules();
  const plainPasswords = new Map<string, string>();
  for (const [i, written] of rules.entries()) {
    let rule = written;
    if (/^[<>]/.test(written)) {
      const hash = createHash("sha256").update(written.slice(1), "latin1").digest("hex");
      plainPasswords.set(hash, written.slice(1));
      rule = `${written.startsWith(">") ? "#" : "!"}${hash}`;
    }
    const problem = applyChecked(user, rule);
    // Any other word may be a password, or the part of one after a space. A selector may contain one by mistake.
    const isShown = /^(?:[-+~%&(]|db=)/.test(rule) && !/[( ][<>#!]/.test(rule);
    const shown = isShown ? ` (${Buffer.from(rule, "latin1").toString()})` : "";
    if (problem !== "") return `error in rule ${i + 1}${shown}: ${problem}`;
  }
  return { name, rules: user.text, plainPasswords, source };
}
