import { KvorumError } from "../base/errors.ts";
import type { ServerContext } from "./context.ts";

const pollMs = 100;
const diskHangs =
  "the disk does not complete writes: check the volume. The operation continues if the disk recovers";

/**
 * Settles like `work`, but rejects once the member has found that its disk hangs. A fixed timeout would not do,
 * because a large snapshot takes minutes on a healthy disk.
 */
export function unlessDiskHangs(
  { clock, replica }: Pick<ServerContext, "clock" | "replica">,
  work: Promise<void>,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = clock.every(pollMs, () => {
      if (replica.stall?.cause !== "disk") return;
      timer.cancel();
      reject(new KvorumError("ERR", diskHangs));
    });
    work.finally(() => timer.cancel()).then(resolve, reject);
  });
}
