import { Failure } from "./ask.ts";
import { cluster } from "./cluster.ts";

/**
 * Queries all reachable members and concatenates the results. It rejects if one fails, because the result would look
 * complete. `Unreachable` names the members that are not queried.
 */
export async function fromEachMember<T>(
  query: (base: string, id: string) => Promise<readonly T[]>,
): Promise<T[]> {
  const results = cluster.reachable.map(({ id, base }) =>
    query(base, id).catch((error: unknown) => {
      // Unlike an error reply, the failure of a request names the member already.
      throw error instanceof Failure && error.status === 0
        ? new Failure(`${error.message} (at ${id})`)
        : error;
    }),
  );
  return (await Promise.all(results)).flat();
}
