import { assert } from "../../base/assert.ts";
import { KvorumError } from "../../base/errors.ts";
import type { MoveProgress, MoveRequest } from "../../peers/actions/operations.ts";
import { homeShard, type ShardMember } from "../../protocol/shard-map.ts";
import type { Administration } from "../../replica/contract.ts";
import { accessDescriber } from "../../server/access/port-access.ts";
import type { ShardParts } from "../parts.ts";
import { awaitDeparture } from "../routing/departure.ts";

/** A voter gets the leadership only if it lags by less than this, because writes wait until it has caught up. */
const transferLagMsMax = 250;

/** Registers the actions with which the controller changes the members and the leader of any shard. */
export function addMemberActions(parts: ShardParts): void {
  const { requests, own, directory, network } = parts;
  requests.onAction("home", () => ({
    seeds: directory.map.find(({ shard }) => shard === homeShard)?.members.map(({ peer }) => peer) ?? [],
  }));
  requests.onAction("access", accessDescriber(parts.server));
  requests.onAction("cluster-clients", () => ({ areKnown: parts.server.clusterClients.areConnected }));
  requests.onLeaderAction("members", () => ({ members: own.info.members }));
  requests.onLeaderAction("tombstones", () => ({
    merged: own.state.ownership.merged,
    isSupported: true,
  }));
  // The controller repeats a slow request. A second removal would be refused, and undo the departure of the first.
  let dismissal: Promise<MoveProgress> | undefined;
  const dismissOnce = (id: string): Promise<MoveProgress> => {
    dismissal = dismiss(parts, id).finally(() => {
      dismissal = undefined;
    });
    return dismissal;
  };
  requests.onLeaderAction("move-member", (request) => dismissal ?? moveMember(parts, request, dismissOnce));
  requests.onLeaderAction("transfer", async ({ id }) => {
    if (id === own.id) return {};
    const administration = administrationOf(parts);
    if (!network.isUp(id) || (administration.lags.get(id)?.ms ?? 0) > transferLagMsMax)
      throw new KvorumError("ERR", `${id} is down or has not caught up`);
    if (await parts.server.parts.health?.isSlow(id))
      throw new KvorumError("ERR", `${id} is too slow to lead, or was recently`);
    await administration.transferLeadership(id);
    return {};
  });
}

/** Takes the next step of a move. The old voter is removed only after the new one has been promoted. */
async function moveMember(
  parts: ShardParts,
  { add, remove, undo, keepsLearner }: MoveRequest,
  dismissOnce: (id: string) => Promise<MoveProgress>,
): Promise<MoveProgress> {
  const { members } = parts.own.info;
  const added = members.find(({ id }) => id === add);
  if (add !== undefined && added === undefined)
    return undo ? onceCommitted(parts, "undone") : { phase: "joining" };
  if (added?.isVoter === false && undo) {
    if (keepsLearner) return onceCommitted(parts, "undone");
    await administrationOf(parts).changeMembers({ type: "remove", id: added.id });
    return { phase: "undone" };
  }
  if (added?.isVoter === false) return catchUp(parts, added, !keepsLearner);
  if (members.some(({ id }) => id === remove))
    return undo ? onceCommitted(parts, "undone") : dismissOnce(remove!);
  return onceCommitted(parts, "moved");
}

/** Reports the end of a move once the current members are committed, because the next leader could discard them. */
async function onceCommitted({ own }: ShardParts, phase: "moved" | "undone"): Promise<MoveProgress> {
  const { epoch } = own;
  // A write commits everything before it, unless it was sent again to another leader.
  await own.change("SWEEP");
  if (own.epoch === epoch) return { phase };
  throw new KvorumError("CLUSTERDOWN", `the leader or the members of shard ${own.number} have just changed`);
}

async function catchUp(
  parts: ShardParts,
  { id, peer }: ShardMember,
  promotes: boolean,
): Promise<MoveProgress> {
  const { isCaughtUp, keys } = await parts.requests.ask([peer], undefined, "catch-up", {});
  const percent = Math.min(99, Math.floor((100 * keys) / Math.max(1, parts.own.info.keys)));
  if (isCaughtUp !== true) return { phase: "copying", percent };
  if (!promotes) return onceCommitted(parts, "moved");
  await administrationOf(parts).changeMembers({ type: "promote", id });
  return { phase: "switching" };
}

/** Removes a member, unless the other voters would then lack a majority. A leader transfers leadership first. */
async function dismiss(parts: ShardParts, id: string): Promise<MoveProgress> {
  checkMajorityWithout(parts, id);
  if (id === parts.own.id) await administrationOf(parts).transferLeadership();
  else await departAndRemove(parts, id);
  return { phase: "switching" };
}

/** Throws KvorumError unless a majority of the voters other than `id` can be reached. */
function checkMajorityWithout({ own, network }: ShardParts, id: string): void {
  const others = own.info.members.filter((member) => member.isVoter && member.id !== id);
  const down = others.map((member) => member.id).filter((other) => other !== own.id && !network.isUp(other));
  if (2 * down.length >= others.length)
    throw new KvorumError(
      "ERR",
      `shard ${own.number} needs ${id} while ${down.join(", ")} cannot be reached`,
    );
}

/** Moves a member's clients to the others before its removal. One that is down or too old for that is removed anyway. */
async function departAndRemove(parts: ShardParts, id: string): Promise<void> {
  assert(id !== parts.own.id, "a leader transfers leadership before it is removed");
  const { network, requests } = parts;
  const peers = network.isUp(id) ? [network.addressOf(id) ?? ""] : [];
  const { epoch } = parts.own;
  const hasClusterClients = parts.own.state.isSharded || (await knowsClusterClients(parts));
  await awaitDeparture(parts, peers, { isFinal: true, hasClusterClients });
  try {
    checkMajorityWithout(parts, id);
    // The checks of the caller are outdated if the members have changed meanwhile.
    if (parts.own.epoch === epoch) await administrationOf(parts).changeMembers({ type: "remove", id });
  } catch (error) {
    requests.ask(peers, undefined, "depart", { undo: true }).catch(() => {});
    throw error;
  }
}

/** Asks all members, because a cluster client may have loaded its slot map from any of them. */
async function knowsClusterClients({ own, network, requests, server }: ShardParts): Promise<boolean> {
  const others = own.info.members.filter(({ id }) => id !== own.id && network.isUp(id));
  const replies = await Promise.all(
    others.map(({ peer }) => requests.ask([peer], undefined, "cluster-clients", {}).catch(() => undefined)),
  );
  return server.clusterClients.areConnected || replies.some((reply) => reply?.areKnown === true);
}

function administrationOf({ server, own }: ShardParts): Administration {
  const { administration } = server.replica;
  if (administration === undefined) throw new KvorumError("ERR", `${own.id} was started with --memory`);
  return administration;
}
