import { defaultUser } from "../../../engine/state/users/users.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { ReplyError } from "../../../protocol/reply.ts";
import type { ClientContext } from "../../context.ts";
import { changeUser } from "../acl.ts";
import { scriptTimeNames } from "./scripts.ts";

/**
 * Writes those parameters of a valid CONFIG SET to the log that are cluster state: the time limit of scripts, and `requirepass`
 * once the user "default" has ACL rules. Then calls `finish`, which sets the other parameters and replies. If a write fails, the
 * client gets its error.
 */
export function setThroughLog(
  client: ClientContext,
  args: Arguments,
  finish: (args: Arguments) => void,
): void {
  const writes = new Map<string, () => Promise<void>>();
  for (let i = 2; i < args.count; i += 2) {
    const name = args.text(i).toLowerCase();
    if (scriptTimeNames.includes(name)) {
      const ms = args.copyOf(i + 1);
      writes.set(scriptTimeNames[0]!, () => setScriptTime(client, ms));
    } else if (name === "requirepass" && client.server.access.isDefaultChanged) {
      const password = args.text(i + 1);
      writes.set(name, () => setPassword(client, password));
    }
  }
  const [first] = writes.keys();
  if (first === undefined) finish(args);
  else if (!client.mayAnswerLater)
    client.out.error(`ERR ${first} cannot be set inside a transaction: send it alone`);
  else {
    const kept = args.copy();
    client.late.when(inOrder(writes.values()), (failure) =>
      failure === undefined ? finish(kept) : client.out.error(failure.message),
    );
  }
}

async function setScriptTime(client: ClientContext, ms: Buffer): Promise<void> {
  const reply = await client.server.admission.callerFor(client)(["kvorum", "scripttime", ms]);
  if (reply instanceof ReplyError) throw new Error(reply.message);
}

async function setPassword({ server }: ClientContext, password: string): Promise<void> {
  await changeUser(server, defaultUser, "resetpass", password === "" ? "nopass" : `>${password}`);
}

async function inOrder(writes: Iterable<() => Promise<void>>): Promise<void> {
  for (const write of writes) await write();
}
