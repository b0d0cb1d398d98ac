import type { Arguments } from "../protocol/arguments.ts";
import { toCommand } from "../protocol/commands/command.ts";
import type { Command } from "../protocol/commands/definition.ts";
import { commandNamed } from "../protocol/commands/table.ts";
import { catchUp } from "../replica/caller.ts";
import { type HeldClient, holdUntil } from "../replica/hold.ts";
import { indexExists } from "../search/errors.ts";
import type { ClientState } from "./connection/client-state.ts";
import type { ClientContext } from "./context.ts";

const createIndex: Command = commandNamed("ft.create")!;

/**
 * FT.CREATE of an index that this member knows. Libraries send it before every write and ignore its error, so it is
 * admitted and answered as a read: without a log entry, and also if memory or the disk is full.
 */
export const createExistingIndex: Command = toCommand(
  { ...createIndex, route: "read", flags: [] },
  createIndex.id,
  createIndex.fullName,
  [],
);

/** The result of a connection's last linearizable read, and the input that it had received before that read began. */
const confirmations = new WeakMap<ClientState, { readonly receivedBytes: number; readonly error: string }>();

export function createsExistingIndex(
  client: ClientContext,
  top: Command | undefined,
  args: Arguments,
): boolean {
  if (top !== createIndex || args.count < 2) return false;
  const { state, server } = client;
  if (state.db !== 0 || state.transaction !== undefined) return false;
  return server.replica.store.indexes.find(args.text(1)) !== undefined;
}

/**
 * Replies once this member has applied the client's earlier commands and all acknowledged writes. Returns false if the
 * command has to wait. It is then decoded again, and becomes an ordinary write if the index has been dropped.
 */
export function answerExistingIndex(client: ClientContext & HeldClient, args: Arguments): boolean {
  const { server, state, out } = client;
  if (client.isWaiting) return false;
  const { receivedBytes } = state;
  const confirmation = confirmations.get(state);
  // One read covers all commands of a pipeline.
  if (confirmation?.receivedBytes !== receivedBytes) {
    const read = catchUp(server.replica).then((error) => confirmations.set(state, { receivedBytes, error }));
    holdUntil(server.clock, client, "existingIndex", read);
    return false;
  }
  state.lastCommand = createIndex.fullName;
  out.observer?.onStart(createIndex, args, 0);
  out.error(confirmation.error || indexExists);
  out.observer?.onEnd(createIndex, args);
  return true;
}
