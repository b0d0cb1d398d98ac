import { ReturnedElementsClient } from "../checkers/applications/returned-elements.ts";
import type { Violation } from "../checkers/checker.ts";
import { SimProcess } from "../machine/process.ts";
import type { SimSockets } from "../network/sockets.ts";

import type { FaultCounts } from "../world/fault-counts.ts";
import type { SimWorld } from "../world/world.ts";
import { CachingClient } from "./caching/caching-client.ts";
import { ExpiryClient } from "./expiry/expiry-client.ts";
import type { SimNode } from "./node.ts";
import { clientPort } from "./node-server.ts";

/** A client that uses one feature on keys of its own, and checks the results itself. */
export interface FeatureClient {
  begin(): void;
  /** Tells the client to finish its work. */
  leave(): void;
  /** Whether it has finished and disconnected. */
  readonly isAtRest: boolean;
  finish(): readonly Violation[];
}

export const features = ["caching", "expiry", "returns"] as const;
export type Feature = (typeof features)[number];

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
  const hosts = nodes.map(({ id }) => id);
  switch (feature) {
    case "caching":
      return new CachingClient({ ...parts, scheduler, random, hosts, voters: knobs.voters });
    case "expiry":
      return new ExpiryClient({ ...parts, scheduler, random, hosts });
    case "returns":
      return new ReturnedElementsClient({
        ...{ ...parts, random, database: 7, process: new SimProcess(feature, scheduler, random) },
        pickAddress: () => `${random.pick(hosts)}:${clientPort}`,
        isUpgraded: () => nodes.some(({ alive }) => alive?.engine?.rules.guardedReturns),
      });
  }
}
