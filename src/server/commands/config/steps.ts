import { defaultUser } from "../../../engine/state/users/users.ts";
import { ReplyError } from "../../../protocol/reply.ts";
import type { Persistence, Replica } from "../../../replica/contract.ts";
import type { SettingChanges } from "../../../settings/settings.ts";
import type { ClientContext } from "../../context.ts";
import { changeUser } from "../acl.ts";
import { setFailure } from "./parameters.ts";

/** Asynchronous work that must succeed before CONFIG SET applies its values. */
export interface Step {
  /** The parameter that needs the step. */
  readonly name: string;
  /** Rejects with the error reply for the client. */
  run(): Promise<void>;
}

/**
 * Returns the asynchronous steps that a validated CONFIG SET needs. The script time limit is replicated
 * state, and so is `requirepass` once the user "default" has ACL rules, so these need a quorum write.
 * Changing `fsync` waits for the disk.
 */
export function stepsFor(client: ClientContext, { scriptMsMax, requirepass, fsync }: SettingChanges): Step[] {
  const { server } = client;
  const steps: Step[] = [];
  if (scriptMsMax !== undefined)
    steps.push({ name: "busy-reply-threshold", run: () => setScriptTime(client, scriptMsMax) });
  if (requirepass !== undefined && server.access.isDefaultChanged) {
    const rule = requirepass === "" ? "nopass" : `>${Buffer.from(requirepass).toString("latin1")}`;
    steps.push({
      name: "requirepass",
      run: async () => void (await changeUser(server, defaultUser, "resetpass", rule)),
    });
  }
  if (
    fsync !== undefined &&
    server.replica.persistence !== undefined &&
    fsync !== server.replica.persistence.fsync
  )
    steps.push({ name: "appendfsync", run: () => setFsync(server.replica, fsync) });
  return steps;
}

async function setFsync(
  { persistence, trouble, status }: Replica,
  fsync: Persistence["fsync"],
): Promise<void> {
  const unavailable = trouble?.everything ?? trouble?.everyWrite;
  if (unavailable !== undefined) throw new Error(unavailable);
  // Other members rely on the fsync mode that this node announced when it connected to them.
  if (fsync === "interval" && status?.configuration.members.length !== 1)
    throw new Error(
      setFailure("appendfsync", "only a node without other members can relax it while running"),
    );
  await persistence!.setFsync(fsync).catch((error: Error) => {
    throw new Error(setFailure("appendfsync", error.message));
  });
}

async function setScriptTime(client: ClientContext, ms: number): Promise<void> {
  const reply = await client.server.admission.callerFor(client)(["kvorum", "scripttime", ms]);
  if (reply instanceof ReplyError) throw new Error(reply.message);
}
