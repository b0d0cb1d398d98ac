import { test } from "node:test";
import { engineVersionMax, introducedIn } from "../../src/engine/version.ts";
import {
  allCauses,
  assertSame,
  ExpiryRun,
  inTransactions,
  type Read,
  sliced,
} from "../support/replica/expiry-run.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** How many records await removal, under which engine version. With "many", counts have to scan the keys. */
const backlogs = [
  ["few", engineVersionMax, {}],
  ["many", engineVersionMax, { ...sliced, expiredPerTick: 2 }],
  ["many", introducedIn.immediateExpiry - 1, { ...sliced, expiredPerTick: 2 }],
] as const;

/** A hash that has lost only some fields still holds their memory, until they are removed. */
function isExactInBacklog(read: Read): boolean {
  return !read.join(" ").startsWith("MEMORY USAGE part:");
}

for (const cause of allCauses)
  for (const [name, version, other] of cause.startsWith("calendar") ? backlogs.slice(0, 1) : backlogs)
    test(`no read sees an expired ${cause} among ${name} that await removal, in engine version ${version}`, () => {
      const run = new ExpiryRun(cause, version);
      const reads = run.examples.filter(isExactInBacklog);
      using _ = lowerLimits(other);
      run.passTtl();
      run.store.engine.advance(run.store.now, 0);
      const early = run.send(reads)();
      const logged = version === engineVersionMax && inTransactions(run.store, reads);
      run.removeExpired();
      assertSame(reads, early, run.send(reads)());
      if (logged) assertSame(reads, logged, inTransactions(run.store, reads));
    });
