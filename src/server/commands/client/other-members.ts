import { kindOf } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import type { ClientActionName, ReplyOf, RequestOf } from "../../../peers/actions/table.ts";
import { withTimeout } from "../../../platform/retry.ts";
import type { ShardMember } from "../../../protocol/shard-map.ts";
import type { ClientContext, ServerContext } from "../../context.ts";

/** Executes an action of shards/shared/remote-clients.ts at one member. */
export type AskMember = <Name extends ClientActionName>(
  action: Name,
  fields: Omit<RequestOf<Name>, "member">,
) => Promise<ReplyOf<Name>>;

/** The other members, of all shards, whose clients a client's CLIENT commands cover. */
function otherMembers({ server, state }: ClientContext): ShardMember[] {
  if (server.settings.redisMode !== "standalone" || state.addressesOneMember) return [];
  const members = server.shards?.directory.map.flatMap((shard) => shard.members) ?? [];
  return members.filter(({ id }) => id !== server.parts.nodeId);
}

/**
 * Runs `request` for each of `otherMembers`, and then calls `reply`. `failures` describes the members that gave no
 * result, or is "". A member whose process is not running has no clients, so it is not a failure. A transaction
 * cannot wait, so there the requests are sent after the commit, and `reply` gets no results.
 */
export function askOtherMembers<Result>(
  client: ClientContext,
  request: (ask: AskMember) => Promise<Result>,
  reply: (results: readonly Result[], failures: string) => void,
): void {
  const members = otherMembers(client);
  const results: Result[] = [];
  const failures: string[] = [];
  const askOne = async (member: ShardMember): Promise<void> => {
    try {
      results.push(await request((action, fields) => askInTime(client.server, member, action, fields)));
    } catch (error) {
      const { message } = error as Error;
      if (kindOf(error) !== "connectionRefused") failures.push(`${member.id} (${message})`);
    }
  };
  const askAll = async (): Promise<void> => void (await Promise.all(members.map(askOne)));
  if (members.length > 0 && client.mayAnswerLater)
    client.late.when(askAll(), () => reply(results, failures.join(", ")));
  else {
    if (members.length > 0) client.server.replica.store.events.messages.whenCommitted(() => void askAll());
    reply([], "");
  }
}

/** Executes an action at one member. Rejects if it fails, or does not reply in time. */
export async function askInTime<Name extends ClientActionName>(
  { shards, clock }: ServerContext,
  { id, peer }: ShardMember,
  action: Name,
  fields: Omit<RequestOf<Name>, "member">,
): Promise<ReplyOf<Name>> {
  const request = { ...fields, member: id } as RequestOf<Name>;
  const reply = await withTimeout(
    clock,
    limits.clientRequestMsMax,
    shards!.directory.askMember(peer, action, request),
  );
  if (reply === undefined) throw new Error("no reply in time");
  return reply;
}
