import { limits } from "../../../base/limits.ts";
import type { EngineCommands, NewArguments } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { aclFileRows } from "../../state/stored-settings.ts";
import { hasDatabaseRule } from "../../state/users/selector-rules.ts";
import { UserRules } from "../../state/users/user-rules.ts";
import { defaultRules, defaultUser } from "../../state/users/users.ts";
import { introducedIn } from "../../version.ts";
import { syntaxError } from "../shared/errors.ts";

/**
 * Internal commands that a cluster member writes to the Raft log for ACL SETUSER, ACL DELUSER and ACL LOAD:
 *
 *     KVORUM USER name [NX | XX] …   creates or changes a user; replies null if it exists (NX) or does not (XX)
 *     KVORUM DROPUSER name …         deletes users
 *     KVORUM LOADUSERS …             replaces several users at once; see `loadUsers`
 */
export const userCommands: EngineCommands = {
  "kvorum|user": {
    run: user,
    since: 7,
    newArguments: databaseRulesAt(3, 1),
    allocates: "request",
    event: "none",
  },
  "kvorum|dropuser": { run: dropUser, since: 7, allocates: "none", event: "none" },
  "kvorum|loadusers": {
    run: loadUsers,
    since: 8,
    newArguments: databaseRulesAt(7, 2),
    allocates: "elements",
    event: "none",
  },
};

/** The rules for databases in every `step`th argument from `first` on. Release 0.6.0 ignores them in a stored user. */
function databaseRulesAt(first: number, step: number): NewArguments {
  const areIn: NewArguments["areIn"] = (args) => {
    for (let at = first; at < args.count; at += step) if (hasDatabaseRule(args.text(at))) return true;
    return false;
  };
  return { since: introducedIn.databasePermissions, areIn, what: "db=, alldbs or resetdbs" };
}

const tooLarge = `TOO_LARGE a cluster may have ${limits.usersMax} users, each with ${limits.userBytesMax} bytes of rules`;

function user(x: Execution): void {
  const { args, state, out } = x;
  const { users } = state;
  const name = args.text(2);
  const before = users.find(name);
  const isConditional =
    state.rules.conditionalUserChanges && args.count > 3 && (args.is(3, "nx") || args.is(3, "xx"));
  if (isConditional && args.is(3, "nx") !== (before === undefined)) {
    out.null();
    return;
  }
  const rules = UserRules.from(before ?? (name === defaultUser ? defaultRules : ""), state.version);
  for (let i = isConditional ? 4 : 3; i < args.count; i++) {
    const problem = rules.apply(args.text(i));
    if (problem === "") continue;
    out.error(`ERR Error in ACL SETUSER modifier '${args.quoted(i)}': ${problem}`);
    return;
  }
  const { text } = rules;
  if (text.length > limits.userBytesMax || (before === undefined && users.all().length >= limits.usersMax)) {
    out.error(tooLarge);
    return;
  }
  users.set(name, text);
  x.changed = true;
  out.ok();
}

function dropUser(x: Execution): void {
  let removed = 0;
  for (let i = 2; i < x.args.count; i++) if (x.state.users.remove(x.args.text(i))) removed++;
  if (removed > 0) x.changed = true;
  x.out.integer(removed);
}

/**
 * KVORUM LOADUSERS expected fingerprint member names [name rules ...]: sets the rules of each user, or deletes
 * it if they are empty, and records the load in `aclFileRows`. Replies 1. Replies 0 and changes nothing unless
 * `expected` is the stored fingerprint or `*`.
 */
function loadUsers(x: Execution): void {
  const { args, state, out } = x;
  const { users, settings } = state;
  if (args.count % 2 !== 0 || args.count > 6 + 4 * limits.usersMax) {
    out.error(args.count % 2 === 0 ? tooLarge : syntaxError);
    return;
  }
  if (!args.is(2, "*") && args.text(2) !== (settings.get(aclFileRows.fingerprint)?.value ?? "")) {
    out.integer(0);
    return;
  }
  const changes = new Map<string, string>();
  for (let i = 6; i < args.count; i += 2) changes.set(args.text(i), args.text(i + 1));
  const kept = users.all().filter(([name]) => !changes.has(name));
  const stored = [...changes].filter(([, rules]) => rules !== "");
  const isTooLong = stored.some((texts) => texts.some((text) => text.length > limits.userBytesMax));
  if (isTooLong || kept.length + stored.length > limits.usersMax) {
    out.error(tooLarge);
    return;
  }
  for (const [name, rules] of changes) {
    if (rules === "") users.remove(name);
    else users.set(name, rules);
  }
  const rows = new Map([
    [aclFileRows.fingerprint, args.text(3)],
    [aclFileRows.ofMember(args.text(4)), args.text(3)],
    [aclFileRows.names, args.text(5)],
  ]);
  settings.set(rows, 0, false);
  x.changed = true;
  out.integer(1);
}
