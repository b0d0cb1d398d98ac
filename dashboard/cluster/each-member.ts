import { Failure } from "./ask.ts";
import { cluster } from "./cluster.ts";

/** How long a view waits for one member before it shows the results of the others. */
const timeoutMs = 2_500;

/**
 * Queries all reachable members and concatenates the results. A member that has just stopped responding is
 * left out, unless none responds. Any other failure rejects.
 */
export async function fromEachMember<T>(
  query: (base: string, id: string) => Promise<readonly T[]>,
): Promise<T[]> {
  const members = cluster.reachable;
  const silence = new Promise<undefined>((resolve) => setTimeout(() => resolve(undefined), timeoutMs));
  const queries = members.map(({ id, base }) => query(base, id));
  const results = await Promise.all(
    queries.map((result) =>
      Promise.race([result, silence]).catch((error: unknown) => {
        if (error instanceof Failure && error.isUnreachable) return undefined;
        throw error;
      }),
    ),
  );
  if (results.every((result) => result === undefined)) return [...(await queries[0]!)];
  return results.flatMap((result) => result ?? []);
}
