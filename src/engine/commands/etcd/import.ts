import { limits } from "../../../base/limits.ts";
import { u48Max } from "../../../base/numbers.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { UserRules } from "../../state/users/user-rules.ts";
import { roleMark } from "../../state/users/users.ts";
import { readInteger } from "../shared/arguments.ts";

/** Commands that `kvorum import` needs to transfer the revision and the roles of another store. */
export const etcdImportCommands: EngineCommands = {
  "etcd|raise": { run: raiseRevision, since: 8, allocates: "none", event: "none" },
  "etcd|raiseshard": { run: raiseRevision, since: 9, allocates: "none", event: "none" },
  "etcd|roles": { run: listRoles, since: 8, allocates: "none", event: "none" },
  "etcd|roleadd": { run: addRole, since: 8, allocates: "request", event: "none" },
};

/** The highest revision that ETCD RAISE accepts. It leaves half of the 48-bit range for later writes. */
export const raisedRevisionMax: number = Math.floor(u48Max / 2);

/**
 * ETCD RAISE revision: raises the store's revision, so that all later writes get higher ones. Watches on the
 * selected database that start at or below it are cancelled as compacted. The command never lowers the
 * revision, so it is safe to repeat. Replies with the store's revision.
 */
function raiseRevision(x: Execution): void {
  const wanted = readInteger(x, 2);
  if (wanted === undefined) return;
  if (wanted < 0 || wanted > raisedRevisionMax) {
    x.out.error(`ERR the revision must be between 0 and ${raisedRevisionMax}`);
    return;
  }
  const { state, db } = x;
  const { history } = state;
  const revision = Number(wanted);
  state.revision = Math.max(state.revision, revision);
  if (history.isKept(db) && history.firstKnown(db) <= revision) {
    history.forgetUpTo(db, revision);
    history.wake();
  }
  x.out.integer(state.revision);
}

/** ETCD ROLES: replies with the name and the key ranges ("range:KEY:END=PERMISSION", separated by spaces) of each role. */
function listRoles({ state, out }: Execution): void {
  const roles = state.users.all().filter(([name]) => name.startsWith(roleMark));
  out.array(roles.length);
  for (const [name, rules] of roles) {
    out.array(2);
    out.bulkText(name.slice(roleMark.length));
    out.bulkText(
      rules
        .split(" ")
        .filter((rule) => rule.startsWith("range:"))
        .join(" "),
    );
  }
}

/** ETCD ROLEADD name ranges: creates a role with key ranges in the format of ETCD ROLES. Does not change an existing role. */
function addRole(x: Execution): void {
  const { args, state, out } = x;
  const { users } = state;
  // The default rules of a role take less than 64 bytes.
  const isTooLong = Math.max(args.lengthOf(2), args.lengthOf(3) + 64) > limits.userBytesMax;
  if (isTooLong || users.all().length >= limits.usersMax) {
    out.error(
      `TOO_LARGE a cluster may have ${limits.usersMax} users and roles, each with ${limits.userBytesMax} bytes of rules`,
    );
    return;
  }
  const name = roleMark + args.text(2);
  const ranges = args.lengthOf(3) === 0 ? [] : args.text(3).split(" ");
  if (name === roleMark || !ranges.every((range) => /^range:[0-9a-f]*:[0-9a-f]*=[123]$/.test(range))) {
    out.error("ERR expected a role name, and key ranges in the format range:KEY:END=PERMISSION");
    return;
  }
  if (users.find(name) !== undefined) {
    out.error("ERR the role already exists");
    return;
  }
  const rules = new UserRules();
  for (const range of ranges) rules.apply(range);
  users.set(name, rules.text);
  x.changed = true;
  out.ok();
}
