import { useEffect, useMemo, useReducer, useState } from "preact/hooks";
import type { Value } from "../../src/http/api.ts";
import { type Argument, callAll, failureOf, isError, isForbidden } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { type Bytes, wire } from "../parts/bytes.ts";
import { expiryOf, useExpiry } from "../parts/countdown.tsx";
import { shown } from "../parts/text.ts";
import { batchesOf } from "./scan.ts";

export interface Details {
  /** The reply to TYPE, or "denied" if the user may not access the key. */
  readonly type: string;
  /** When the key expires by the browser's clock. Undefined if it does not expire. */
  readonly expiresAtMs: number | undefined;
  /** The memory usage in bytes, or 0 if it is unknown. */
  readonly size: number;
}

/** The number of keys whose `detailCommands` fit into one request. */
const batchKeysMax = 300;

export function detailCommands(key: Bytes): Argument[][] {
  const name = wire(key);
  return [
    ["TYPE", name],
    ["PTTL", name],
    ["MEMORY", "USAGE", name],
  ];
}

/** Interprets the replies to `detailCommands`. Throws on any error other than a forbidden command. */
export function detailsOf(replies: readonly Value[]): Details {
  const failed = replies.filter(isError).find((reply) => !isForbidden(reply));
  if (failed !== undefined) throw failureOf(failed);
  const [type = null, ttl, size] = replies;
  return {
    type: isError(type) ? "denied" : shown(type),
    expiresAtMs: expiryOf(ttl),
    size: Number(size) || 0,
  };
}

/** Loads the details of the listed keys in batches. It loads them again when `version` changes or a TTL ends. */
export function useDetails(
  db: number,
  keys: readonly Bytes[],
  version: string,
): { readonly details: ReadonlyMap<Bytes, Details>; readonly error: unknown } {
  const known = useMemo(() => new Map<Bytes, Details & { readonly version: string }>(), []);
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  const [error, setError] = useState<unknown>();
  const [expiries, setExpiries] = useState(0);
  const expiryOfKey = (key: Bytes): number | undefined =>
    known.get(key)?.type === "none" ? undefined : known.get(key)?.expiresAtMs;
  useExpiry(keys.map(expiryOfKey), () => setExpiries((count) => count + 1));
  useEffect(() => {
    let isWanted = true;
    const listed = new Set(keys);
    for (const key of known.keys()) if (!listed.has(key)) known.delete(key);
    const isDue = (key: Bytes): boolean =>
      (known.get(key)?.expiresAtMs ?? Number.POSITIVE_INFINITY) <= Date.now();
    const missing = keys.filter(
      (key) => known.get(key)?.version !== version || (isDue(key) && known.get(key)?.type !== "none"),
    );
    const load = async (): Promise<void> => {
      for (const batch of batchesOf(missing, batchKeysMax)) {
        const replies = await callAll(cluster.base, db, batch.flatMap(detailCommands));
        if (!isWanted) return;
        for (const [i, key] of batch.entries()) {
          const details = detailsOf(replies.slice(3 * i, 3 * i + 3));
          // A key that is gone after the end of its TTL is still shown as expired.
          const { expiresAtMs } = details.type === "none" && isDue(key) ? known.get(key)! : details;
          known.set(key, { ...details, expiresAtMs, version });
        }
        setError(undefined);
        redraw(undefined);
      }
    };
    load().catch((failure: unknown) => isWanted && setError(failure));
    return () => {
      isWanted = false;
    };
  }, [keys, version, expiries]);
  return { details: known, error };
}
