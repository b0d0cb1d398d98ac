import { splitRules } from "../../engine/state/users/user-rules.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { replyFieldsOf } from "../pages.ts";

/** ACL SETUSER rules by user or role name. Names and rules are raw bytes, held as latin1 strings. */
export type RulesByName = ReadonlyMap<string, readonly string[]>;

/** A server's users, and its etcd API roles with their "range:" rules. */
export interface Accounts {
  readonly users: RulesByName;
  readonly roles: RulesByName;
  /** Whether the rules include password hashes. False for etcd, which does not reveal them. */
  readonly hasPasswords: boolean;
}

export const noAccounts: Accounts = { users: new Map(), roles: new Map(), hasPasswords: true };

/** Parses the reply to ACL LIST. A selector in parentheses is one rule. */
export function usersIn(list: Reply): RulesByName {
  return new Map(
    (list as readonly Buffer[]).map((line) => {
      const [, name, ...words] = line.toString("latin1").split(" ");
      return [name!, splitRules(words.join(" "))];
    }),
  );
}

/** Parses the reply to ETCD ROLES. */
export function rolesIn(list: Reply): RulesByName {
  return new Map(
    (list as readonly (readonly [Buffer, Buffer])[]).map(([name, ranges]) => [
      name.toString("latin1"),
      ranges.length === 0 ? [] : String(ranges).split(" "),
    ]),
  );
}

/**
 * The command that reads kvorum's default user password. ACL LIST shows that user as "nopass" even if
 * requirepass is set.
 */
export const requirepass: readonly string[] = ["CONFIG", "GET", "requirepass"];

/**
 * Whether the reply to CONFIG GET requirepass shows a password. An error reply is treated as if one were set.
 */
export function hasRequirepass(reply: Reply): boolean {
  return reply instanceof ReplyError || String(replyFieldsOf(reply).requirepass ?? "") !== "";
}

/** Decodes a name held as latin1 bytes to UTF-8 text for display. */
export function shown(name: string): string {
  return Buffer.from(name, "latin1").toString();
}
