import { cluster } from "../cluster/cluster.ts";
import { useSignal } from "./signal.ts";

/** Names the members that are missing from a view that merges the data of all members. */
export function Unreachable() {
  const ids = useSignal(cluster).unreachable;
  if (ids.length === 0) return null;
  return <p class="notice">Not included, because this browser cannot reach them: {ids.join(", ")}.</p>;
}
