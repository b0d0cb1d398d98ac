import { KvorumError } from "../../base/errors.ts";
import { homeShard } from "../../protocol/shard-map.ts";
import type { Administration } from "../../replica/contract.ts";
import type { ShardParts } from "../parts.ts";

/** The result of the action "move-member". */
export type MoveProgress = {
  readonly phase: "joining" | "copying" | "switching" | "moved" | "undone";
  readonly percent?: number;
};

/** The fields of the action "move-member". */
export type MoveRequest = {
  /** The ID of the new member, which joins as a learner. */
  readonly add: string;
  /** The ID of the voter that it replaces. */
  readonly remove: string | undefined;
  /** Whether to remove the new member instead, unless it is a voter already. */
  readonly undo: boolean;
};

/** A voter gets the leadership only if it lags by less than this, because writes wait until it has caught up. */
const transferLagMsMax = 250;

/** Registers the actions with which the controller changes the members and the leader of any shard. */
export function addMemberActions(parts: ShardParts): void {
  const { requests, own, directory, network } = parts;
  requests.onAction("home", () => ({
    seeds: directory.map.find(({ shard }) => shard === homeShard)?.members.map(({ peer }) => peer) ?? [],
  }));
  requests.onLeaderAction("members", () => ({ members: own.info.members }));
  requests.onLeaderAction("move-member", (request) => moveMember(parts, request as MoveRequest));
  requests.onLeaderAction("transfer", async (fields) => {
    const id = String(fields.id);
    if (id === own.id) return {};
    const administration = administrationOf(parts);
    if (!network.isUp(id) || (administration.lags.get(id)?.ms ?? 0) > transferLagMsMax)
      throw new KvorumError("ERR", `${id} is down or has not caught up`);
    await administration.transferLeadership(id);
    return {};
  });
}

/** Takes the next step of a move. The old voter is removed only after the new one has been promoted. */
async function moveMember(parts: ShardParts, { add, remove, undo }: MoveRequest): Promise<MoveProgress> {
  const { own, requests, network } = parts;
  const administration = administrationOf(parts);
  const { members, keys } = own.info;
  const added = members.find(({ id }) => id === add);
  if (added === undefined) return { phase: undo ? "undone" : "joining" };
  if (!added.isVoter && undo) {
    await administration.changeMembers({ type: "remove", id: add });
    return { phase: "undone" };
  }
  if (!added.isVoter) {
    const copy = await requests.ask([added.peer], undefined, "catch-up", {});
    if (copy.isCaughtUp !== true)
      return {
        phase: "copying",
        percent: Math.min(99, Math.floor((100 * Number(copy.keys)) / Math.max(1, keys))),
      };
    await administration.changeMembers({ type: "promote", id: add });
    return { phase: "switching" };
  }
  if (remove === undefined || members.every(({ id }) => id !== remove)) {
    // The members above may come from an entry that is not committed yet. A write commits everything before it.
    await own.change("SWEEP");
    return { phase: "moved" };
  }
  if (!network.isUp(add) && add !== own.id) throw new KvorumError("ERR", `${add} is down`);
  if (remove === own.id) await administration.transferLeadership();
  else await administration.changeMembers({ type: "remove", id: remove });
  return { phase: "switching" };
}

function administrationOf({ server, own }: ShardParts): Administration {
  const { administration } = server.replica;
  if (administration === undefined) throw new KvorumError("ERR", `${own.id} was started with --memory`);
  return administration;
}
