import type { Arguments } from "../../../protocol/arguments.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import { engineVersionMax } from "../../version.ts";
import { type AclState, type Denial, Permissions } from "./permissions.ts";
import type { IndexLookup } from "./reached-keys.ts";
import { UserRules } from "./user-rules.ts";

/** A user with compiled permissions. */
export interface User {
  readonly name: string;
  /** The text from which `rules` was parsed. */
  readonly text: string;
  readonly rules: UserRules;
  /** The permissions of each selector. A command is allowed if any of them allows it. */
  readonly permissions: readonly Permissions[];
  readonly isAll: boolean;
  /** Whether the user has etcd's root role, and may use any session. */
  readonly isRoot: boolean;
  /**
   * The databases whose keyspace events and invalidations the user gets; undefined for all. A selector with neither a
   * database rule nor a key pattern, such as `(+ping)`, adds none.
   */
  readonly databases: ReadonlySet<number> | undefined;
}

export function userOf(
  name: string,
  text: string,
  state: AclState,
  version: number = engineVersionMax,
): User {
  const rules = UserRules.from(text, version);
  const permissions = rules.selectors.map((selector) => new Permissions(selector, state, version));
  return {
    name,
    text,
    rules,
    permissions,
    isAll: permissions.some(({ isAll }) => isAll),
    isRoot: permissions.some(({ isRoot }) => isRoot),
    databases: databasesOf(rules),
  };
}

function databasesOf({ hasDatabaseRules, selectors }: UserRules): Set<number> | undefined {
  const hasKeysInAll = selectors.some(
    ({ databases, allowsKeys, keys }) => !databases && (allowsKeys || keys.size > 0),
  );
  if (!hasDatabaseRules || hasKeysInAll) return undefined;
  return new Set(selectors.flatMap(({ databases = [] }) => [...databases]));
}

/**
 * Returns why a user may not execute a command in database `db`, or undefined if it may. If all selectors deny it, returns the
 * denial from the latest check (database, command, key, channel), and among those the one with the highest
 * argument index. Code that runs while a log entry is applied must pass the state's current engine `version`,
 * so that replayed entries keep their original results.
 *
 * The prefixes of an existing search index are checked only with `indexes`. Pass them when the command is executed:
 * until then, the index may be replaced, or this member may not know it.
 */
export function denialOf(
  user: User,
  command: Command,
  args: Arguments,
  db: number,
  version: number = engineVersionMax,
  indexes?: IndexLookup,
): Denial | undefined {
  let nearest: Denial = noDatabase;
  for (let i = 0; i < user.permissions.length; i++) {
    const denial = user.permissions[i]!.check(command, args, db, version, indexes);
    if (denial === undefined) return undefined;
    const nearer = reasons.indexOf(denial.reason) - reasons.indexOf(nearest.reason);
    if (nearer > 0 || (nearer === 0 && denial.at > nearest.at)) nearest = denial;
  }
  return nearest;
}

/**
 * `denialOf` for a command that a client sends. CONSISTENCY only affects how the client's other commands are executed, so
 * it is allowed unless a rule denies it. Scripts cannot call it, and their checks must keep their results.
 */
export function clientDenialOf(
  user: User,
  command: Command,
  args: Arguments,
  db: number,
  indexes?: IndexLookup,
): Denial | undefined {
  const denial = denialOf(user, command, args, db, engineVersionMax, indexes);
  if (denial === undefined || !command.fullName.startsWith("consistency|")) return denial;
  return user.permissions.some((one) => one.hasRuleFor(command)) ? denial : undefined;
}

const reasons: readonly Denial["reason"][] = ["database", "command", "key", "channel"];
export const noDatabase: Denial = { reason: "database", at: 0 };
/** The denial for a user that was deleted. */
export const noUser: Denial = { reason: "command", at: 0 };

/** Returns the command, database, key or channel that ACL LOG shows for a denial. */
export function deniedObject({ at }: Denial, command: Command, args: Arguments): string {
  return at === 0 ? command.fullName : args.text(at);
}

/** Describes a denial in the words of Redis and Valkey, without an error code. */
export function denialMessage({ reason }: Denial, userName: string, { fullName }: Command): string {
  if (reason === "command") return `User ${userName} has no permissions to run the '${fullName}' command`;
  return `No permissions to access ${reason === "database" ? "" : "a "}${reason}`;
}
