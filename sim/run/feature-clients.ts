import { ReturnedElementsClient } from "../checkers/applications/returned-elements.ts";
import { SimProcess } from "../machine/process.ts";
import type { SimSockets } from "../network/sockets.ts";
import type { FaultCounts } from "../world/fault-counts.ts";
import type { SimWorld } from "../world/world.ts";
import { CachingClient } from "./caching/caching-client.ts";
import { ExpiryClient } from "./expiry/expiry-client.ts";
import type { FeatureClient } from "./feature-client.ts";
import type { SimNode } from "./node.ts";
import { clientPort } from "./node-server.ts";
import { SearchClient } from "./search/search-client.ts";
import { TenantClient } from "./tenant-client.ts";

export const features = ["caching", "expiry", "returns", "search", "tenants"] as const;
export type Feature = (typeof features)[number];

/** Returns the features of a run. Half of the runs have no tenants, and so the default of `maxmemory-databases`. */
export function featuresOf(seed: number): readonly Feature[] {
  return features.filter((feature) => feature !== "tenants" || seed % 2 === 0);
}

export interface FeatureParts {
  readonly world: SimWorld;
  readonly sockets: SimSockets;
  readonly nodes: readonly SimNode[];
  readonly usesLeases: boolean;
  /** The coverage points that the run has reached. */
  readonly reached: FaultCounts;
}

export function clientOf(feature: Feature, { world, nodes, ...parts }: FeatureParts): FeatureClient {
  const { scheduler, knobs } = world;
  const random = world.fork();
  const pickAddress = (): string => `${random.pick(nodes).id}:${clientPort}`;
  switch (feature) {
    case "caching":
      return new CachingClient({ ...parts, scheduler, random, pickAddress, voters: knobs.voters });
    case "expiry":
      return new ExpiryClient({ ...parts, scheduler, random, pickAddress });
    case "returns":
      return new ReturnedElementsClient({
        ...{ ...parts, random, database: 7, process: new SimProcess(feature, scheduler, random) },
        pickAddress,
      });
    case "search":
      return new SearchClient({
        ...{ ...parts, scheduler, random, pickAddress },
        hasRestarted: (address) =>
          nodes.some(
            ({ id, alive }) =>
              address === `${id}:${clientPort}` && (alive?.directory?.identity.boot ?? 0) > 1,
          ),
      });
    case "tenants":
      return new TenantClient({
        ...{ ...parts, scheduler, random, pickAddress },
        ...{ nodes, policy: knobs.cache?.policy ?? "noeviction" },
      });
  }
}
