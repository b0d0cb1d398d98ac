import { defaultUser } from "../../../engine/state/users/users.ts";
import { encodingSizeKeys, encodingSizeSettings } from "../../../engine/structures/encoding-sizes.ts";
import { ReplyError } from "../../../protocol/reply.ts";
import type { Persistence } from "../../../replica/contract.ts";
import type { SettingChanges } from "../../../settings/settings.ts";
import { changeUser } from "../../access/user-changes.ts";
import type { Binding } from "../../client-port.ts";
import type { ClientContext, ServerContext } from "../../context.ts";
import { unlessDiskHangs } from "../../hung-disk.ts";
import { setFailure } from "./parameters.ts";

/** Asynchronous work that must succeed before CONFIG SET applies its values. */
export interface Step {
  /** The parameter that needs the step. */
  readonly name: string;
  /** Whether `run` writes a value to the log, which the other members must apply before the reply. */
  readonly isReplicated?: true;
  /** Rejects with KvorumError, or with an Error whose message is the reply. */
  run(): Promise<void>;
  /** Reverts `run`, if a later part of the command fails. */
  undo?(): Promise<void>;
}

/**
 * Returns the asynchronous steps that a validated CONFIG SET needs. The script time limit, the encoding sizes
 * and `etcd-database` are replicated state, and so is `requirepass` once the user "default" has ACL rules or the cluster has
 * shards, so these need a quorum write. Changing `fsync` waits for the disk, and changing `bind` or
 * `port` for the new listener.
 */
export function stepsFor(client: ClientContext, changes: SettingChanges): Step[] {
  const { server } = client;
  const { scriptMsMax, requirepass, fsync, etcdDatabase } = changes;
  const steps = listenerSteps(server, changes);
  if (scriptMsMax !== undefined)
    steps.push({
      name: "busy-reply-threshold",
      isReplicated: true,
      run: () => setScriptTime(client, scriptMsMax),
    });
  for (const key of encodingSizeKeys) {
    const size = changes[key];
    const { name } = encodingSizeSettings[key];
    if (size !== undefined && size !== server.replica.store.settings.encodingSizes[key])
      steps.push({ name, run: () => setEncodingSize(client, name, size) });
  }
  if (etcdDatabase !== undefined)
    steps.push({
      name: "etcd-database",
      isReplicated: true,
      run: () => setEtcdDatabase(client, etcdDatabase),
    });
  if (requirepass !== undefined && (server.access.isDefaultChanged || server.replica.store.shard.isSharded)) {
    const rule = requirepass === "" ? "nopass" : `>${Buffer.from(requirepass).toString("latin1")}`;
    steps.push({
      name: "requirepass",
      run: () => server.access.store.update(() => changeUser(server, defaultUser, ["resetpass", rule])),
    });
  }
  if (
    fsync !== undefined &&
    server.replica.persistence !== undefined &&
    fsync !== server.replica.persistence.fsync
  )
    steps.push({ name: "appendfsync", run: () => setFsync(server, fsync) });
  return steps;
}

/** Returns the step that moves the client port, if `bind` or `port` changes. */
function listenerSteps(
  { clientPort, clusterClients, parts }: ServerContext,
  changes: SettingChanges,
): Step[] {
  const previous = clientPort.binding;
  const { bind = previous.bind, port = previous.port } = changes;
  if (bind === previous.bind && port === previous.port) return [];
  const [name, reason] =
    bind === previous.bind
      ? ["port", "Unable to listen on this port. Check server logs."]
      : ["bind", "Failed to bind to specified addresses."];
  const moveTo = async (binding: Binding): Promise<void> => {
    const where = `port ${binding.port} of ${binding.bind}`;
    // Another client may change the other parameter at the same time.
    const changed = {
      ...(bind !== previous.bind && { bind: binding.bind }),
      ...(port !== previous.port && { port: binding.port }),
    };
    await clientPort.move(changed).catch((error: Error) => {
      parts.logger.error(`CONFIG SET cannot listen on ${where}: ${error.message}`);
      throw new Error(setFailure(name, reason));
    });
    parts.logger.info(`listening for clients on ${where}`);
  };
  const step: Step = { name, run: () => moveTo({ bind, port }), undo: () => moveTo(previous) };
  if (bind === previous.bind) return [step];
  const rebind = (to: string): Promise<void> =>
    clusterClients.rebind(to).catch((error: Error) => {
      throw new Error(setFailure(name, error.message));
    });
  return [step, { name, run: () => rebind(bind), undo: () => rebind(previous.bind) }];
}

async function setFsync(server: ServerContext, fsync: Persistence["fsync"]): Promise<void> {
  const { persistence, availability, status } = server.replica;
  const unavailable = availability.writeError;
  if (unavailable !== undefined) throw new Error(unavailable);
  // Other members rely on the fsync mode that this node announced when it connected to them.
  if (fsync === "interval" && status?.configuration.members.length !== 1)
    throw new Error(
      setFailure("appendfsync", "only a node without other members can relax it while running"),
    );
  await unlessDiskHangs(server, persistence!.setFsync(fsync)).catch((error: Error) => {
    throw new Error(setFailure("appendfsync", error.message));
  });
}

async function setScriptTime(client: ClientContext, ms: number): Promise<void> {
  const reply = await client.server.admission.callerFor(client)(["kvorum", "scripttime", ms]);
  if (reply instanceof ReplyError) throw new Error(reply.message);
  await client.server.shards?.sharedState.spreadScriptTime(ms);
}

async function setEncodingSize(client: ClientContext, name: string, size: number): Promise<void> {
  const reply = await client.server.admission.callerFor(client)([
    "kvorum",
    "settings",
    "always",
    0,
    name,
    size,
  ]);
  if (reply instanceof ReplyError) throw new Error(reply.message);
}

async function setEtcdDatabase(client: ClientContext, db: number): Promise<void> {
  const reply = await client.server.admission.callerFor(client)(["etcd", "database", db]);
  if (!(reply instanceof ReplyError)) return;
  throw new Error(reply.code === "ERR" ? setFailure("etcd-database", reply.message.slice(4)) : reply.message);
}
