import { cluster } from "../cluster/cluster.ts";

/** Names the members that are missing from a view that merges the data of all members. */
export function Unreachable() {
  const ids = cluster.members
    .filter(({ overview, info }) => overview === undefined && !info?.isAwaited)
    .map(({ id }) => id);
  if (ids.length === 0) return null;
  return <p class="notice">Not included, because this browser cannot reach them: {ids.join(", ")}.</p>;
}
