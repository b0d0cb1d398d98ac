import type { Address } from "../../base/address.ts";
import type { Random } from "../../platform/random.ts";
import type { MemberChanges } from "../../replica/contract.ts";
import type { ServerContext } from "../../server/context.ts";
import type { ResponseEncoder } from "../calls/answers.ts";
import type { Method } from "../calls/call.ts";
import type { Client } from "../calls/client.ts";
import type { DatabaseWatches } from "../watch/database-watches.ts";
import { Auth } from "./auth.ts";
import { clusterService } from "./cluster.ts";
import { electionService } from "./election.ts";
import { HealthService } from "./health.ts";
import { kvService } from "./kv.ts";
import { leaseService, newLease } from "./lease.ts";
import { lockService } from "./lock.ts";
import { maintenanceService } from "./maintenance.ts";
import type { Answering } from "./unary.ts";
import type { WaitQueueHost } from "./wait-queue.ts";
import { WatchService } from "./watch.ts";

/** The dependencies of the etcd services. */
export interface ServiceParts {
  readonly answers: ResponseEncoder;
  readonly server: ServerContext;
  readonly watches: DatabaseWatches;
  readonly random: Random;
  /** Submits the node's own requests, which belong to no connection. */
  readonly ownClient: Client;
  /**
   * Returns the interface for membership and leadership changes; undefined during startup and with --memory.
   */
  readonly changes: () => MemberChanges | undefined;
  /** The cluster secret, which clients do not know; "" if there is none. */
  readonly secret: string;
  /** Returns the address at which etcd clients reach this node. */
  readonly address: () => Address | undefined;
}

/** All services of etcd's API. */
export class Services implements Answering, WaitQueueHost {
  /** Methods by their paths in gRPC, such as /etcdserverpb.KV/Put. */
  readonly methods: ReadonlyMap<string, Method>;
  readonly auth: Auth;
  readonly health: HealthService;
  readonly answers: ResponseEncoder;
  readonly watches: DatabaseWatches;
  readonly ownClient: Client;
  readonly #parts: ServiceParts;
  readonly #watch: WatchService;

  constructor(parts: ServiceParts) {
    const { answers, watches, ownClient, server, random } = parts;
    this.answers = answers;
    this.watches = watches;
    this.ownClient = ownClient;
    this.#parts = parts;
    this.auth = new Auth(this, server, random, parts.secret);
    this.health = new HealthService(server.replica);
    this.#watch = new WatchService(
      answers,
      watches,
      server.clock,
      () => this.revision,
      server.settings.etcdProgressIntervalMs,
    );
    const services: Readonly<Record<string, Readonly<Record<string, Method>>>> = {
      "etcdserverpb.KV": kvService,
      "etcdserverpb.Watch": this.#watch.methods,
      "etcdserverpb.Lease": leaseService(this, server.leaseHolders),
      "v3lockpb.Lock": lockService(this),
      "v3electionpb.Election": electionService(this),
      "etcdserverpb.Cluster": clusterService(this, server, parts.address, random),
      "etcdserverpb.Maintenance": maintenanceService(this, server),
      "etcdserverpb.Auth": this.auth.methods,
      "grpc.health.v1.Health": this.health.methods,
    };
    this.methods = new Map(
      Object.entries(services).flatMap(([service, methods]) =>
        Object.entries(methods).map(([name, method]) => [`/${service}/${name}`, method] as const),
      ),
    );
  }

  get revision(): number {
    return this.#parts.server.replica.store.revision;
  }

  get changes(): MemberChanges | undefined {
    return this.#parts.changes();
  }

  newLease(): bigint {
    return newLease(this.#parts.random);
  }

  close(): void {
    this.#watch.close();
  }
}
