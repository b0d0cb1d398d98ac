import { limits } from "../../../base/limits.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { UserRules } from "../../state/users/user-rules.ts";
import { defaultRules, defaultUser } from "../../state/users/users.ts";

/**
 * Internal commands that a cluster member writes to the Raft log for ACL SETUSER and ACL DELUSER:
 *
 *     KVORUM USER name [rule …]      creates or changes a user
 *     KVORUM DROPUSER name …         deletes users
 */
export const userCommands: EngineCommands = {
  "kvorum|user": { run: user, since: 7, allocates: "request", event: "none" },
  "kvorum|dropuser": { run: dropUser, since: 7, allocates: "none", event: "none" },
};

function user(x: Execution): void {
  const { args, state, out } = x;
  const { users } = state;
  const name = args.text(2);
  const before = users.find(name);
  const rules = UserRules.from(before ?? (name === defaultUser ? defaultRules : ""), state.version);
  for (let i = 3; i < args.count; i++) {
    const problem = rules.apply(args.text(i));
    if (problem === "") continue;
    out.error(`ERR Error in ACL SETUSER modifier '${args.quoted(i)}': ${problem}`);
    return;
  }
  const { text } = rules;
  if (text.length > limits.userBytesMax || (before === undefined && users.all().length >= limits.usersMax)) {
    out.error(
      `TOO_LARGE a cluster may have ${limits.usersMax} users, each with ${limits.userBytesMax} bytes of rules`,
    );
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
