import { isDeepStrictEqual } from "node:util";
import type { StreamState } from "../rdb/value.ts";
import type { SendCommand } from "./cluster-keys.ts";
import { problemOf } from "./compare.ts";
import { infoField, readStreamState } from "./stream-pages.ts";

/** Servers report idle times, so delivery times are only as exact as the latency and the clocks allow. */
export const deliveryToleranceMs = 2_000;

/** Whether a stream has the same IDs, groups, consumers and pending entries on two servers. Reads no entries. */
export async function hasSameStreamState(
  key: Buffer,
  source: SendCommand,
  destination: SendCommand,
): Promise<boolean> {
  try {
    const [wanted, found] = await Promise.all([
      readStreamState(source, key),
      readStreamState(destination, key),
    ]);
    return isSameStreamState(wanted, found);
  } catch (error) {
    // The key is missing or has another type on one of the servers.
    problemOf(error);
    return false;
  }
}

/** Whether the copy of a stream lacks idempotent IDs, because they could not be read or its server does not store them. */
export async function hasLostIds(source: StreamState, copy: SendCommand, key: Buffer): Promise<boolean> {
  if (source.lacksIdempotentIds) return true;
  return Boolean(source.idempotency?.ids.length) && (await infoField(copy, key, "iids-added")) === 0;
}

export function isSameStreamState(wanted: StreamState, found: StreamState): boolean {
  const times = deliveryTimesOf(found);
  return (
    isDeepStrictEqual(withoutTimes(wanted), withoutTimes(found)) &&
    deliveryTimesOf(wanted).every((time, i) => Math.abs(time - times[i]!) <= deliveryToleranceMs)
  );
}

function withoutTimes({ lastId, deletedId, added, groups }: StreamState): unknown {
  const groupStates = groups.map(({ consumers, ...group }) => [
    group,
    consumers.map(({ name, pending }) => [name, pending.map(({ id, deliveries }) => `${id} ${deliveries}`)]),
  ]);
  return [lastId, deletedId, added, groupStates];
}

function deliveryTimesOf({ groups }: StreamState): number[] {
  return groups.flatMap(({ consumers }) =>
    consumers.flatMap(({ pending }) => pending.map(({ deliveredAt }) => deliveredAt)),
  );
}
