import { Failure } from "./ask.ts";
import { cluster } from "./cluster.ts";

/**
 * Queries all reachable members and concatenates the results. A member that has just stopped responding is left out,
 * unless none responds, and `Unreachable` names it. Any other failure rejects.
 */
export async function fromEachMember<T>(
  query: (base: string, id: string) => Promise<readonly T[]>,
): Promise<T[]> {
  const members = cluster.reachable;
  const results = await Promise.allSettled(members.map(({ id, base }) => query(base, id)));
  const hasResponse = results.some(({ status }) => status === "fulfilled");
  return results.flatMap((result, i) => {
    if (result.status === "fulfilled") return result.value;
    const error: unknown = result.reason;
    if (!(error instanceof Failure) || !hasResponse) throw error;
    if (error.isUnreachable) return [];
    // The error of an HTTP request names the member already.
    throw error.status === 0 ? new Failure(`${error.message} (member ${members[i]!.id})`) : error;
  });
}
