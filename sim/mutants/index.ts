import { applications } from "./applications.ts";
import { caching } from "./caching.ts";
import { collections } from "./collections.ts";
import { connections } from "./connections.ts";
import { coordination } from "./coordination.ts";
import { elections } from "./elections.ts";
import { etcd } from "./etcd.ts";
import { forwarding } from "./forwarding.ts";
import { health } from "./health.ts";
import { liveness } from "./liveness.ts";
import { membership } from "./membership.ts";
import { merges } from "./merges.ts";
import type { Finder, Mutant } from "./mutant.ts";
import { pairs } from "./pairs.ts";
import { readLeases } from "./read-leases.ts";
import { reads } from "./reads.ts";
import { replication } from "./replication.ts";
import { replies } from "./replies.ts";
import { resources } from "./resources.ts";
import { search } from "./search.ts";
import { sessions } from "./sessions.ts";
import { shards } from "./shards.ts";
import { stateCheck } from "./state-check.ts";
import { storage } from "./storage.ts";
import { time } from "./time.ts";

/** The catalogue of planted bugs. */
export const mutants: readonly Mutant[] = [
  ...elections,
  ...liveness,
  ...health,
  ...forwarding,
  ...replication,
  ...storage,
  ...reads,
  ...replies,
  ...connections,
  ...resources,
  ...pairs,
  ...readLeases,
  ...sessions,
  ...membership,
  ...time,
  ...collections,
  ...coordination,
  ...applications,
  ...caching,
  ...search,
  ...etcd,
  ...stateCheck,
  ...shards,
  ...merges,
];

/** The bugs that this kind of test has to find. */
export function mutantsFoundBy(finder: Finder): readonly Mutant[] {
  return mutants.filter(({ foundBy }) => foundBy.includes(finder));
}
