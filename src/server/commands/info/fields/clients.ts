import { groupClaimers, groupReaders, type Waiter } from "../../../../engine/state/waiters/waiter.ts";
import type { ClientContext, ServerContext } from "../../../context.ts";
import type { Field } from "./field.ts";

export function clientFields({ clients, clientsMax, tracking, replica }: ServerContext): Field[] {
  const waiters = (replica.availability.hasData && replica.waiting.all?.()) || [];
  const groupWaiters = waiters.filter(({ kind }) => kind === groupReaders || kind === groupClaimers);
  const watches = [...clients.values()].map(({ state }) => state.watched).filter(({ size }) => size > 0);
  const timeouts = waiters.filter(({ deadline }) => deadline !== 0).length;
  return [
    ["connected_clients", clients.size],
    ["cluster_connections", replica.peerStats?.connections ?? 0],
    ["maxclients", clientsMax],
    ["client_recent_max_input_buffer", largest(clients.values(), ({ memory }) => memory.inputCapacityBytes)],
    ["client_recent_max_output_buffer", largest(clients.values(), outputCapacityBytes)],
    ["blocked_clients", count(clients.values(), ({ isBlocked }) => isBlocked)],
    ["tracking_clients", tracking.trackers.size],
    ["pubsub_clients", count(clients.values(), ({ state }) => state.isSubscribed)],
    ["watching_clients", watches.length],
    ["clients_in_timeout_table", timeouts + count(clients.values(), ({ late }) => late.hasTimeout)],
    ["total_watched_keys", countDistinct(watches)],
    ["total_blocking_keys", countDistinct(waiters.map(keysOf))],
    ["total_blocking_keys_on_nokey", countDistinct(groupWaiters.map(keysOf))],
  ];
}

/** Returns the maximum of `bytesOf` over all clients. */
function largest(clients: Iterable<ClientContext>, bytesOf: (client: ClientContext) => number): number {
  let bytes = 0;
  for (const client of clients) bytes = Math.max(bytes, bytesOf(client));
  return bytes;
}

function outputCapacityBytes({ out, memory }: ClientContext): number {
  return out.buffer.length + memory.sendingBufferBytes;
}

function count(clients: Iterable<ClientContext>, matches: (client: ClientContext) => boolean): number {
  let matching = 0;
  for (const client of clients) if (matches(client)) matching++;
  return matching;
}

/** The keys that one client watches or waits for. */
interface Keys {
  readonly size: number;
  names(): Iterable<string>;
}

function keysOf({ db, args, firstKey, endKey }: Waiter): Keys {
  const size = endKey - firstKey;
  return { size, names: () => Array.from({ length: size }, (_, i) => `${db} ${args.text(firstKey + i)}`) };
}

/** The most keys that a count compares, so that INFO stays fast. Any further ones count as distinct. */
const comparedKeysMax = 10_000;

function countDistinct(lists: readonly Keys[]): number {
  const distinct = new Set<string>();
  let compared = 0;
  let others = 0;
  for (const list of lists) {
    if (compared + list.size > comparedKeysMax) others += list.size;
    else {
      compared += list.size;
      for (const name of list.names()) distinct.add(name);
    }
  }
  return distinct.size + others;
}
