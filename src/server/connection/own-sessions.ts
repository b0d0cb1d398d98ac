import { encodeArguments } from "../../engine/executor/transaction.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import type { ClientContext } from "../context.ts";

/**
 * Returns the client's user if it has restricted permissions, otherwise undefined. Such a user may use only
 * the sessions (SESSION OPEN, for exactly-once writes) that it opened itself.
 */
function restrictedUser({ server: { access }, state: { user } }: ClientContext): string | undefined {
  return access.isOpen || access.users.get(user)?.isRoot === true ? undefined : user;
}

/** Rewrites SESSION OPEN for the log to include the user's name, if the user has restricted permissions. */
export function withSessionOwner(client: ClientContext, command: Command, args: Arguments): Arguments {
  const user = command.session === "opens" ? restrictedUser(client) : undefined;
  if (user === undefined) return args;
  const [kvorum, session, name] = ["KVORUM", "SESSION", user].map((word) => Buffer.from(word, "latin1"));
  return encodeArguments([kvorum!, session!, args.copyOf(2), name!]);
}

/**
 * Returns an error if the command names a session that the client's user does not own, otherwise "". Checking
 * before the command is logged is safe, because a session's owner never changes.
 */
export function refusalOfSession(client: ClientContext, command: Command, args: Arguments): string {
  const user = command.session === "names" ? restrictedUser(client) : undefined;
  const id = user === undefined ? undefined : args.integer(2);
  if (id === undefined) return "";
  const { store } = client.server.replica;
  const { users, shard } = store;
  // The ID of another shard's session cannot be compared with this shard's revision, and it may be opened here at any time.
  const isGuest = (shard.shardOfSession(Number(id)) ?? shard.ownership.shard) !== shard.ownership.shard;
  if (!isGuest && id > store.revision)
    return `TRYAGAIN this member has not yet applied the opening of session ${id}`;
  if (store.hasSession(Number(id)) ? users.sessionOwners.find(Number(id)) === user : !isGuest) return "";
  return `NOSESSION session ${id} is not one of this user's: the write may have been applied before`;
}
