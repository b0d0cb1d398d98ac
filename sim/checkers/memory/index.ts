import type { Fifo } from "../../../src/base/fifo.ts";
import { limits } from "../../../src/base/limits.ts";
import type { State } from "../../../src/engine/state/state.ts";
import type { PushMessage } from "../../../src/protocol/push-message.ts";
import type { ClientReplies } from "../../../src/server/connection/replies.ts";
import type { CountedClient } from "../../../src/server/memory/client-memory.ts";
import type { Server } from "../../../src/server/server.ts";
import { privateField } from "../census.ts";
import { sum } from "./arenas.ts";
import { recountStore, type StoreRecount } from "./store.ts";

type Comparison = readonly [name: string, counter: number, recount: number];

/**
 * Compares the memory counters of a member with a recount from its data, and describes each that is too high or
 * too low. It must be called between log entries.
 */
export function miscountedMemory(server: Server, state: State): string[] {
  const recount = recountStore(state);
  const counters = countersOf(server, state);
  const names = Object.keys(recount) as (keyof StoreRecount)[];
  return [
    ...names.map((name): Comparison => [name, counters[name], recount[name]]),
    ...compareClients(server),
  ]
    .filter(([, counter, bytes]) => counter !== bytes)
    .map(([name, counter, bytes]) => `${name} is ${counter}, but a recount finds ${bytes}`);
}

/** Returns the counters, as `assess` gets them where it uses them. */
function countersOf({ budget }: Server, state: State): StoreRecount {
  const { etcd, ...usage } = budget.measure();
  return {
    ...usage,
    recordBytes: state.recordBytes,
    gapBytes: state.gapBytes,
    spareBytes: state.eviction.spareBytes,
    heldReplyBytes: state.waiters.held.bytes,
    etcdKeyBytes: etcd?.keyBytes ?? 0,
    etcdGapBytes: etcd?.gapBytes ?? 0,
    etcdHistoryBytes: etcd?.historyBytes ?? 0,
  };
}

/** The estimates of the server for objects on the heap. */
const overheadBytes = { heldReply: 192, prefix: 680, idleClient: 1_024 };

function* compareClients({ clients, clientMemory }: Server): Iterable<Comparison> {
  const counted = [...privateField<Set<CountedClient>>(clientMemory, "#clients")];
  yield ["ClientMemory.bytes", clientMemory.bytes, sum(counted, ({ countedBytes }) => countedBytes)];
  const idleBytes = sum(counted, ({ state }) =>
    state === undefined ? 0 : limits.clientBytes + overheadBytes.idleClient,
  );
  yield ["ClientMemory.exemptBytes", privateField(clientMemory, "#exemptBytes"), idleBytes];
  for (const client of clients.values()) {
    const out = client.out as ClientReplies;
    const { tracker } = client.state;
    const queued = [
      ...[...privateField<Fifo<{ reply: Buffer }>>(out.queue, "#held")].map(({ reply }) => reply),
      ...[...(privateField<Fifo<{ message: PushMessage }> | undefined>(out.queue, "#repeated") ?? [])].map(
        ({ message }) => message,
      ),
    ];
    yield [
      "ReplyQueue.heldBytes",
      out.queue.heldBytes,
      sum(queued, ({ length }) => length + overheadBytes.heldReply),
    ];
    // MONITOR lines are strings, and do not count.
    const pushed = privateField<(string | PushMessage | { invalidation: PushMessage })[]>(out, "#held");
    const pushedBytes = sum(pushed, (each) =>
      typeof each === "string" ? 0 : ("invalidation" in each ? each.invalidation : each).length,
    );
    yield ["ClientReplies.heldBytes", out.heldBytes, pushedBytes];
    if (tracker === undefined) continue;
    yield [
      "Tracker.prefixBytes",
      tracker.prefixBytes,
      sum(tracker.prefixes.keys(), ({ length }) => length + overheadBytes.prefix),
    ];
  }
}
