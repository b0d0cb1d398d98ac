import { parseAddress } from "../base/address.ts";
import { type ErrorCode, isTransient, KvorumError, kindOf } from "../base/errors.ts";
import type { ActionName, LeaderActionName, ReplyOf, RequestOf } from "../peers/actions/table.ts";
import type { PeerNetwork } from "../peers/network.ts";
import type { PeerReply, PeerRequest } from "../peers/requests.ts";
import type { Clock, Timer } from "../platform/clock.ts";
import type { OwnShard } from "./own-shard.ts";

/** Executes an action for another node. A KvorumError reaches that node with its code. */
export type ActionHandler<Name extends ActionName> = (
  fields: RequestOf<Name>,
) => ReplyOf<Name> | Promise<ReplyOf<Name>>;

/** After this time without a reply, the next member of the shard is asked too. */
const hedgeMs = 250;

/** Serves the actions of this member, and sends actions to others, over the peer port. */
export class ShardRequests {
  readonly #own: OwnShard;
  readonly #network: Asker;
  readonly #clock: Clock;
  readonly #handlers = new Map<
    string,
    { readonly run: (fields: never) => unknown; readonly needsLeader: boolean }
  >();

  constructor(own: OwnShard, network: Asker, clock: Clock) {
    this.#own = own;
    this.#network = network;
    this.#clock = clock;
  }

  /** Registers an action that any member executes. */
  onAction<Name extends Exclude<ActionName, LeaderActionName>>(action: Name, run: ActionHandler<Name>): void {
    this.#handlers.set(action, { run, needsLeader: false });
  }

  /** Registers an action that only the leader executes. Other members refer the sender to it. */
  onLeaderAction<Name extends LeaderActionName>(action: Name, run: ActionHandler<Name>): void {
    this.#handlers.set(action, { run, needsLeader: true });
  }

  /** Handles a request `{ type: "shard", to, action, fields }`. Without `to`, it is meant for any shard. */
  async answer({ to, action, fields }: PeerRequest): Promise<PeerReply> {
    const own = this.#own;
    const handler = this.#handlers.get(String(action));
    if (handler === undefined) return { refusal: "ERR", message: `unknown action '${action}'` };
    // A stale address may lead to a member of another shard, which must not answer in its place.
    if (to !== undefined && !(own.isCurrent && to === own.number))
      return { refusal: "LOADING", message: `${own.id} does not serve shard ${to} at the moment` };
    if (handler.needsLeader && !own.leads) return this.#referral();
    try {
      // The sender has proved that it knows the cluster secret, so its fields are trusted to match the table.
      return { result: await handler.run(Object(fields) as never) };
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      // A member that has lost its leadership meanwhile has also forgotten what only a leader knows, such as the machines.
      if (handler.needsLeader && !own.leads) return this.#referral();
      return { refusal: error.code, message: error.message };
    }
  }

  #referral(): PeerReply {
    const { number, leaderPeer } = this.#own;
    return { refusal: "NOT_LEADER", message: `shard ${number} has no leader`, leader: leaderPeer };
  }

  /** Executes an action at this member, or at its leader if the action needs that. */
  async askOwn<Name extends ActionName>(action: Name, fields: RequestOf<Name>): Promise<ReplyOf<Name>> {
    const request = { type: "shard", action, fields };
    return resultOf<Name>(this.#network, await this.answer(request), request);
  }

  /** See `askShard`. */
  ask<Name extends ActionName>(
    peers: readonly string[],
    to: number | undefined,
    action: Name,
    fields: RequestOf<Name>,
  ): Promise<ReplyOf<Name>> {
    return askShard({ network: this.#network, clock: this.#clock }, peers, { to, action, fields });
  }
}

type Asker = Pick<PeerNetwork, "ask">;

export interface ShardRequest<Name extends ActionName> {
  /** The shard that must execute the action; undefined if any may. */
  readonly to: number | undefined;
  readonly action: Name;
  readonly fields: RequestOf<Name>;
}

/**
 * Sends an action to the nodes at `peers` in turn, until one executes it or refuses it permanently. Rejects with
 * KvorumError otherwise.
 */
export function askShard<Name extends ActionName>(
  { network, clock }: { readonly network: Asker; readonly clock: Clock },
  peers: readonly string[],
  shardRequest: ShardRequest<Name>,
): Promise<ReplyOf<Name>> {
  const request = { type: "shard", ...shardRequest };
  return new Promise((resolve, reject) => {
    let [started, pending] = [0, 0];
    let timer: Timer | undefined;
    const stop = (): void => {
      started = peers.length;
      timer?.cancel();
    };
    const failed = (error: KvorumError): void => {
      pending--;
      // BUSY comes from the leader, to which every other member would refer the request.
      const isFinal = error.code === "BUSY" || !isTransient(error);
      if (isFinal) stop();
      if (started < peers.length) next();
      else if (isFinal || pending === 0) reject(error);
    };
    function next(): void {
      timer?.cancel();
      pending++;
      const attempt = send(network, peers[started++] ?? "", request);
      if (started < peers.length) timer = clock.after(hedgeMs, next);
      attempt
        .then((reply) => resultOf<Name>(network, reply, request))
        .then((result) => {
          stop();
          resolve(result);
        }, failed);
    }
    next();
  });
}

/** Returns the result in a reply. If the reply names the leader, repeats the request there once. */
async function resultOf<Name extends ActionName>(
  network: Asker,
  first: PeerReply,
  request: PeerRequest,
): Promise<ReplyOf<Name>> {
  const { result, refusal, message } =
    typeof first.leader === "string" ? await send(network, first.leader, request) : first;
  if (refusal !== undefined) throw new KvorumError(refusal as ErrorCode, String(message));
  return Object(result);
}

async function send(network: Asker, peer: string, request: PeerRequest): Promise<PeerReply> {
  const address = parseAddress(peer);
  if (address === undefined) throw new KvorumError("CLUSTERDOWN", "no member of the shard is known");
  try {
    return (await network.ask(address, request)).answer;
  } catch (error) {
    throw new KvorumError("CLUSTERDOWN", (error as Error).message, { kind: kindOf(error) });
  }
}
