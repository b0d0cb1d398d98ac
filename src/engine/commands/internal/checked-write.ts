import { Arguments } from "../../../protocol/arguments.ts";
import { needsUser } from "../../../protocol/commands/prefixes.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { denialMessage, denialOf, deniedObject } from "../../state/users/user.ts";
import { introducedIn } from "../../version.ts";

/**
 * The prefix that a member adds when a restricted user changes an existing index or an alias, and to LEASE REVOKE of one with rules for databases:
 *
 *     KVORUM FOR joe FT.DROPINDEX index DD
 *
 * The index may be replaced, or the lease may get keys, before the entry is applied, so every member checks them then.
 * Unlike KVORUM AS, the prefix begins no transaction, and the write can run in time slices.
 */
export const checkedWriteCommands: EngineCommands = {
  "kvorum|for": { run: runIfAllowed, since: introducedIn.searchIndexes, allocates: "none", event: "none" },
};

function runIfAllowed(x: Execution): void {
  const { args, db, state, out } = x;
  const { inner: command, innerAt } = x.command;
  if (command.script !== undefined || !needsUser(command, state.rules.databasePermissions)) {
    out.error("ERR KVORUM FOR executes FT.DROPINDEX only");
    return;
  }
  inner.takeRest(args, innerAt);
  const user = state.users.permissionsOf(args.text(2), state.version);
  const denial = denialOf(user, command, inner, db, state.version, state.indexes);
  // A transaction has already been charged for the memory that the write holds.
  if (denial === undefined) x.extraWork = x.executor.executeInside(command, inner, db, out);
  else {
    const object = deniedObject(denial, command, inner);
    const context = state.isInTransaction ? "multi" : "toplevel";
    state.users.onDenied({ reason: denial.reason, context, object, user: user.name, out });
    out.error(`NOPERM ${denialMessage(denial, user.name, command)}`);
  }
  inner.clear();
}

const inner: Arguments = new Arguments();
